//! InitProducerId and Produce.

use super::cluster::{Cluster, HOUR, Partition};
use super::fault::Fault;
use super::log::Batch;
use super::request::{Reply, Request, code, each, require};
use kafka_view::compression::Codec;
use kafka_view::messages::init_producer_id::{InitProducerIdRequestView, InitProducerIdResponse};
use kafka_view::messages::produce::*;
use kafka_view::records::{RecordBatchMut, TimestampType};
use kafka_view::{ErrorCode, Records};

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
        let mut results = each(view.topic_data, |topic| {
            let partitions = each(topic.partition_data, |data| {
                assert!(!seen.contains(&(topic.name, data.index)), "Kafka ignores one of two entries for a partition");
                seen.push((topic.name, data.index));
                let at = self.find(topic.name, data.index);
                let result = at.and_then(|at| self.produce_to(request, at, data.records.unwrap_or_default()));
                let (base_offset, log_append_time_ms) = result.unwrap_or((-1, -1));
                PartitionProduceResponse {
                    index: data.index,
                    error_code: code(&result),
                    base_offset,
                    log_append_time_ms,
                    log_start_offset: result.and(at).map_or(-1, |at| self.partitions[at].log.start),
                    ..Default::default()
                }
            });
            (topic.name, partitions)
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

    fn produce_to(&mut self, request: &Request<'_>, at: usize, records: Records<'_>) -> Result<(i64, i64), ErrorCode> {
        let [view] = each(records.batches(), Result::unwrap)[..] else { return Err(ErrorCode::INVALID_RECORD) };
        view.verify_crc().expect("a produced batch should have the right checksum");
        let batch = Batch::new(&view);
        assert!(batch.entries.iter().map(|entry| entry.offset).eq(0..=batch.last), "offsets should count from 0");

        let now = self.unix_ms();
        let has_replicas = require(self.under_replicated != Some(at), ErrorCode::NOT_ENOUGH_REPLICAS);
        let admitted = self.check_leader(request, at, -1).and(has_replicas);
        let partition = &mut self.partitions[at];
        let result = match (admitted, request.fault) {
            // Only a request that waits for the replicas notices after its append that the partition has moved.
            (
                Ok(()),
                Fault::ErrorAfterAppend(
                    code @ (ErrorCode::NOT_LEADER_OR_FOLLOWER | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
                ),
            ) if request.decode::<ProduceRequestView>().acks == 1 => Err(code),
            // This code says that the batch is in the log, so the model has to make it true.
            (Err(code @ ErrorCode::DUPLICATE_SEQUENCE_NUMBER), _) => {
                partition.append(&batch, now).inspect(|_| partition.log.replicate()).and(Err(code))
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
    /// Returns the offset and the append time. As in `UnifiedLog.append`, validation precedes the search for duplicates.
    fn append(&mut self, batch: &Batch, now: i64) -> Result<(i64, i64), ErrorCode> {
        let (topic, view) = (self.topic, batch.view());
        require(batch.bytes.len() <= topic.max_message_bytes, ErrorCode::MESSAGE_TOO_LARGE)?;
        require(view.producer_id() < 0 || view.base_sequence() >= 0, ErrorCode::INVALID_RECORD)?;
        for entry in &batch.entries {
            require(!topic.is_compacted || entry.key.is_some(), ErrorCode::INVALID_RECORD)?;
            require(topic.log_append_time || entry.timestamp <= now + HOUR, ErrorCode::INVALID_TIMESTAMP)?;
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
