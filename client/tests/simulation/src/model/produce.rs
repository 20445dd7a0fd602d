//! InitProducerId and Produce.

use super::cluster::{Cluster, HOUR, Partition};
use super::fault::Fault;
use super::log::{Batch, Entry};
use super::profile::Quirk;
use super::request::{Reply, Request, code, each, require};
use kafka_view::compression::Codec;
use kafka_view::messages::init_producer_id::{InitProducerIdRequestView, InitProducerIdResponse};
use kafka_view::messages::produce::*;
use kafka_view::records::{RecordBatch, RecordBatchMut, TimestampType};
use kafka_view::{ErrorCode, Records};

/// Kafka's messages have a similar length.
const RECORD_ERROR: &str =
    "This record either lacks the key that its topic requires, or has a timestamp that is too far ahead.";

impl Cluster {
    pub(super) fn init_producer_id(&mut self, request: &Request<'_>) -> Reply {
        assert_eq!(request.decode::<InitProducerIdRequestView>().transactional_id, None);
        let (producer_id, producer_epoch) = request.check().map_or((-1, -1), |()| (self.producer_ids, 0));
        self.producer_ids += 1;
        request.reply(&InitProducerIdResponse {
            throttle_time_ms: request.throttle_ms(),
            error_code: code(&request.check()),
            producer_id,
            producer_epoch,
            ..Default::default()
        })
    }

    pub(super) fn produce(&mut self, request: &Request<'_>) -> Reply {
        let view: ProduceRequestView = request.decode();
        if self.sweeps_eagerly {
            self.sweep_producers();
        }
        let mut seen = Vec::new();
        let results = each(view.topic_data, |topic| {
            let partitions = each(topic.partition_data, |data| {
                assert!(!seen.contains(&(topic.name, data.index)), "Kafka ignores one of two entries for a partition");
                seen.push((topic.name, data.index));
                let at = self.find(topic.name, data.index);
                let result = at.and_then(|at| self.produce_to(request, at, data.records.unwrap_or_default()));
                let (base_offset, log_append_time_ms) = result.unwrap_or((-1, -1));
                let response = PartitionProduceResponse {
                    index: data.index,
                    error_code: code(&result),
                    base_offset,
                    log_append_time_ms: if self.quirk == Some(Quirk::OmitsAppendTime) {
                        -1
                    } else {
                        log_append_time_ms
                    },
                    log_start_offset: result.and(at).map_or(-1, |at| self.partitions[at].log.start),
                    ..Default::default()
                };
                (response, at.map_or(Vec::new(), |at| self.record_errors(at)))
            });
            (topic.name, partitions)
        });
        let mut results = each(&results, |(name, partitions)| {
            let partitions = each(partitions, |(response, errors)| PartitionProduceResponse {
                record_errors: errors.into(),
                ..*response
            });
            (*name, partitions)
        });
        if view.acks == 0 {
            let is_ok = results.iter().flat_map(|(_, partitions)| partitions).all(|it| it.error_code.is_ok());
            return if is_ok { Reply::Nothing } else { Reply::Close };
        }
        // Kafka answers in the order of a hash map.
        results.iter_mut().for_each(|(_, partitions)| partitions.reverse());
        let topics = each(results.iter().rev(), |(name, partitions)| TopicProduceResponse {
            name: *name,
            partition_responses: partitions.into(),
            ..Default::default()
        });
        request.reply(&ProduceResponse {
            responses: (&topics).into(),
            throttle_time_ms: request.throttle_ms(),
            ..Default::default()
        })
    }

    /// Names the invalid records of a partition's latest batch, as `LogValidator` does.
    fn record_errors(&self, at: usize) -> Vec<BatchIndexAndErrorMessage<'static>> {
        let partition = &self.partitions[at];
        let Some((batch, ErrorCode::INVALID_RECORD | ErrorCode::INVALID_TIMESTAMP)) = partition.produced.last() else {
            return Vec::new();
        };
        let invalid = batch.entries.iter().filter(|entry| partition.validate(entry, self.unix_ms()).is_err());
        each(invalid, |entry| BatchIndexAndErrorMessage {
            batch_index: entry.offset as i32,
            batch_index_error_message: Some(RECORD_ERROR.into()),
            ..Default::default()
        })
    }

    fn check_quirk(&self, batch: &RecordBatch<'_>) -> Result<(), ErrorCode> {
        match self.quirk {
            Some(Quirk::RefusesCodecs(code)) => require(batch.codec() == Codec::None, code),
            Some(Quirk::ExpiresProducerId) => require(batch.producer_id() != 0, ErrorCode::INVALID_PRODUCER_ID_MAPPING),
            Some(Quirk::FencesRaisedEpochs) => require(batch.producer_epoch() <= 0, ErrorCode::PRODUCER_FENCED),
            _ => Ok(()),
        }
    }

    fn produce_to(&mut self, request: &Request<'_>, at: usize, records: Records<'_>) -> Result<(i64, i64), ErrorCode> {
        let [view] = each(records.batches(), Result::unwrap)[..] else { return Err(ErrorCode::INVALID_RECORD) };
        view.verify_crc().expect("a produced batch should have the right checksum");
        let batch = Batch::new(&view);
        assert!(batch.entries.iter().map(|entry| entry.offset).eq(0..=batch.last), "offsets should count from 0");

        let now = self.unix_ms();
        let has_replicas = require(self.under_replicated != Some(at), ErrorCode::NOT_ENOUGH_REPLICAS);
        let admitted = self.check_leader(request, at, -1).and(has_replicas).and(self.check_quirk(&view));
        let partition = &mut self.partitions[at];
        let result = match (admitted, request.fault) {
            (Ok(()), _)
                if self.quirk == Some(Quirk::KeepsOnlyNextSequence) && partition.log.has_first_sequence(&view) =>
            {
                partition.log.replicate();
                Err(ErrorCode::DUPLICATE_SEQUENCE_NUMBER)
            }
            // Only a request that waits for the replicas notices after its append that the partition has moved.
            (
                Ok(()),
                Fault::ErrorAfterAppend(
                    code @ (ErrorCode::NOT_LEADER_OR_FOLLOWER | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
                ),
            ) if request.decode::<ProduceRequestView>().acks == 1 => Err(code),
            // This code says that the batch was in the log before, so it can only answer a repeat.
            (Err(code @ ErrorCode::DUPLICATE_SEQUENCE_NUMBER), _) => {
                let is_repeat = partition.log.has_first_sequence(&view);
                let appended = partition.append(&batch, now).inspect(|_| partition.log.replicate());
                if is_repeat { appended.and(Err(code)) } else { appended }
            }
            (Err(code), _) => Err(code),
            (Ok(()), Fault::ErrorAfterAppend(code)) => partition.append(&batch, now).and(Err(code)),
            (Ok(()), _) => partition.append(&batch, now).inspect(|_| partition.log.replicate()),
        };
        trace!(
            "  c{} p{at}: producer {} epoch {} sequence {} count {}, {} ms old: {result:?}",
            request.connection,
            view.producer_id(),
            view.producer_epoch(),
            view.base_sequence(),
            batch.entries.len(),
            now - view.max_timestamp()
        );
        if view.codec() != Codec::None {
            event!("compressed", "{} bytes", batch.bytes.len());
        }
        partition.produced.push((batch, code(&result)));
        self.changes += 1;
        result
    }
}

impl Partition {
    fn validate(&self, entry: &Entry, now: i64) -> Result<(), ErrorCode> {
        require(!self.topic.is_compacted || entry.key.is_some(), ErrorCode::INVALID_RECORD)?;
        require(self.topic.log_append_time || entry.timestamp <= now + HOUR, ErrorCode::INVALID_TIMESTAMP)
    }

    /// Returns the offset and the append time. As in `UnifiedLog.append`, validation precedes the search for duplicates.
    fn append(&mut self, batch: &Batch, now: i64) -> Result<(i64, i64), ErrorCode> {
        let (topic, view) = (self.topic, batch.view());
        require(batch.bytes.len() <= topic.max_message_bytes, ErrorCode::MESSAGE_TOO_LARGE)?;
        require(view.producer_id() < 0 || view.base_sequence() >= 0, ErrorCode::INVALID_RECORD)?;
        for entry in &batch.entries {
            self.validate(entry, now)?;
        }
        let repeated = self.log.check_sequence(&view);
        if let Err(code @ ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER) = repeated {
            self.log.note_out_of_order(&view);
            return Err(code);
        }
        if let Some(original) = repeated? {
            event!("duplicate recognized", "offset {}", original.first);
            // Kafka reports this timestamp even if the topic has CreateTime.
            return Ok((original.first, original.view().max_timestamp()));
        }
        let mut batch = batch.clone();
        if topic.log_append_time {
            RecordBatchMut::new(&mut batch.bytes).unwrap().set_max_timestamp(TimestampType::LogAppend, now);
        }
        Ok((self.log.append(batch), if topic.log_append_time { now } else { -1 }))
    }
}
