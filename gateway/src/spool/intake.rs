//! Checks a client's batch as the cluster would, and appends it to the outbox.

use super::codec::CodecChoice;
use super::ledger::{Ledger, PLAIN_NOTE, batch_note, codec_note};
use super::queue::Job;
use super::refused::new_record;
use super::sequences::{Stamp, Turn};
use super::stragglers::Stragglers;
use super::verdict::{Refusal, Verdict};
use crate::upstream::{Network, TopicFacts};
use kafka_view::ErrorCode;
use kafka_view::compression::{Codec, DecompressErrorKind};
use kafka_view::records::{
    BatchHeader, BatchSettings, Batches, HEADER_LEN, NewRecord, Record, RecordBatch, RecordBatchBuilder, RecordIter,
    TimestampType,
};
use kafka_view_client::adapters::{self, FileStorage};
use kafka_view_client::outbox::OutboxError;
use memmap2::MmapMut;
use std::io;
use std::time::Instant;

pub type Outbox<'m> = adapters::Outbox<'m, FileStorage, Network, Ledger>;

/// The most bytes of a record. With its topic and a reason for refusing it, it fits into an outbox's default buffer.
pub const MAX_RECORD_LEN: usize = 1120 << 10;

/// The most bytes that a batch may decompress to.
const MAX_PLAIN_LEN: usize = 8 << 20;

/// The memory for decompressing is kept while no more of it has been used.
const KEPT_LEN: usize = 256 << 10;

/// Upper bounds for what the outbox adds to a record besides its topic, and to a sector besides the table of sequences.
const RECORD_OVERHEAD: usize = 40;
const SECTOR_OVERHEAD: usize = 16 << 10;

const DAMAGED: Refusal = Refusal::new(ErrorCode::CORRUPT_MESSAGE, "The batch is damaged.");
const UNREADABLE: Refusal = Refusal::new(ErrorCode::INVALID_RECORD, "The records cannot be read.");
const WRONG_OFFSET: Refusal = Refusal::new(ErrorCode::INVALID_RECORD, "The offsets are not consecutive.");
const NO_KEY: Refusal = Refusal::new(ErrorCode::INVALID_RECORD, "A compacted topic needs a key in each record.");
const NEGATIVE_TIMESTAMP: Refusal = Refusal::new(ErrorCode::INVALID_TIMESTAMP, "A timestamp is below -1.");
const LARGE_RECORD: Refusal = Refusal::new(ErrorCode::MESSAGE_TOO_LARGE, "A record is too large.");
const LARGE_PLAIN: Refusal = Refusal::new(ErrorCode::MESSAGE_TOO_LARGE, "The batch decompresses to more than 8 MiB.");
const LARGER_THAN_SPOOL: Refusal = Refusal::new(ErrorCode::MESSAGE_TOO_LARGE, "The batch exceeds the gateway's spool.");

/// What outlives an outbox that is opened again.
pub struct Intake {
    topic: String,
    /// Whether the listener has `compress`.
    pub compresses: bool,
    codec_choice: CodecChoice,
    stragglers: Stragglers,
    /// The memory for decompressing. It is mapped, because `malloc` would keep megabytes for each thread.
    plain: Option<MmapMut>,
}

/// Why a batch is not in the outbox.
pub enum NotTaken {
    Refused(Refusal),
    /// It needs this many free bytes.
    Full(u64),
    Storage(OutboxError<io::Error>),
}

impl From<Refusal> for NotTaken {
    fn from(refusal: Refusal) -> Self {
        NotTaken::Refused(refusal)
    }
}

impl From<OutboxError<io::Error>> for NotTaken {
    fn from(error: OutboxError<io::Error>) -> Self {
        match error {
            OutboxError::Full => NotTaken::Full(FileStorage::SECTOR_LEN),
            error => NotTaken::Storage(error),
        }
    }
}

impl Intake {
    pub fn new(topic: String) -> Self {
        Intake {
            topic,
            compresses: false,
            codec_choice: CodecChoice::default(),
            stragglers: Stragglers::default(),
            plain: None,
        }
    }

    /// Appends a batch, unless the outbox has it already. Either way, it counts only after a sync.
    pub async fn take(&mut self, outbox: &mut Outbox<'_>, facts: &TopicFacts, job: &Job) -> Result<(), NotTaken> {
        let result = self.check_and_append(outbox, facts, job).await;
        // This cannot wait for the answer, because the producer's next batch may share the sync.
        if let (Some(stamp), Err(NotTaken::Refused(refusal))) = (&job.stamp, &result)
            && !refusal.is_delay()
        {
            self.stragglers.forget(stamp);
        }
        result
    }

    async fn check_and_append(
        &mut self,
        outbox: &mut Outbox<'_>,
        facts: &TopicFacts,
        job: &Job,
    ) -> Result<(), NotTaken> {
        let (stamp, sequences) = (job.stamp, &outbox.machine().handler().sequences);
        let as_first =
            stamp.filter(|stamp| !sequences.knows(stamp)).map_or(Ok(()), |stamp| self.stragglers.check_unknown(&stamp));
        let batch = whole_batch(job)?;
        let turn = as_first.and_then(|()| stamp.map_or(Ok(Turn::New), |stamp| sequences.turn(&stamp)));
        // Unlike Kafka, it confirms a retry even if the topic's settings have since turned against it.
        if turn == Ok(Turn::Duplicate) {
            return Ok(());
        }
        if !(0..facts.partitions).contains(&job.partition) {
            return Err(Refusal::new(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, "The topic has no such partition.").into());
        }
        let (is_open, summary_len) = (sequences.is_open(), sequences.byte_len());
        let mut plain = self.plain.take();
        let (records, plain_len) = decompress(&batch, &mut plain)?;
        let old_codec = outbox.machine().handler().codec;
        let codec = self.codec_choice.next(old_codec, batch.codec(), outbox.status().records > 0);
        let largest = self.check_records(&batch, records.clone(), facts, codec)?;
        let stored = if let Turn::Resume(stored) = turn? { stored } else { 0 };

        // A batch that ends in the middle would be sent again whole by a producer that is not idempotent.
        let count = usize::try_from(batch.records_count().unwrap_or(0)).unwrap_or(0);
        let (len, status) = ((plain_len + count * (RECORD_OVERHEAD + self.topic.len())) as u64, outbox.status());
        let waste = (largest + summary_len + SECTOR_OVERHEAD) as u64;
        let needed = len + (len / (FileStorage::SECTOR_LEN - waste) + 1) * waste;
        match status.records {
            _ if needed <= status.free_bytes => {}
            0 => return Err(LARGER_THAN_SPOOL.with_detail(format!("It needs {needed} bytes.")).into()),
            _ => return Err(NotTaken::Full(needed)),
        }
        if codec != old_codec {
            outbox.machine_mut().note(&codec_note(codec)).await?;
        }
        if codec == batch.codec() {
            self.codec_choice.mark_used();
        }
        match stamp {
            Some(stamp) => {
                let missing = i32::try_from(count - stored).unwrap_or(i32::MAX);
                outbox.machine_mut().note(&batch_note(&stamp, missing)).await?;
            }
            None if is_open => outbox.machine_mut().note(PLAIN_NOTE).await?,
            None => {}
        }
        let mut headers = Vec::new();
        for record in records.skip(stored).flatten() {
            headers.clear();
            headers.extend(record.headers.iter());
            let copy = new_record(&self.topic, record.key, record.value).partition(job.partition);
            outbox.try_send(&copy.timestamp(record.timestamp).headers(&headers)).await?;
        }
        drop(headers);
        if plain_len <= KEPT_LEN || batch.codec() == Codec::None {
            self.plain = plain;
        }
        Ok(())
    }

    /// Takes the final verdict on a batch, and returns the one for its client.
    pub fn answer(&mut self, stamp: Option<Stamp>, verdict: Verdict) -> Verdict {
        let Some(stamp) = stamp else { return verdict };
        self.stragglers.answer(&stamp, verdict, Instant::now())
    }

    /// Applies the rules of Kafka's `LogValidator`. Returns the size of the largest record.
    ///
    /// The topic's limits for timestamps are left to the cluster, because the gateway's clock may be wrong.
    fn check_records(
        &self,
        batch: &RecordBatch<'_>,
        records: RecordIter<'_>,
        facts: &TopicFacts,
        topic_codec: Codec,
    ) -> Result<usize, Refusal> {
        // The gateway builds batches of its own, so only a single record can be too large for the topic.
        let limit = usize::try_from(facts.max_message_bytes).unwrap_or(0);
        let keeps_codec = topic_codec != Codec::None && topic_codec == batch.codec();
        let may_shrink = (self.compresses || keeps_codec) && batch.size() <= limit;
        let max_len = if may_shrink { MAX_RECORD_LEN } else { limit.saturating_sub(HEADER_LEN).min(MAX_RECORD_LEN) };
        let mut largest = 0;
        for (record, index) in records.zip(0..) {
            let record = record.map_err(|error| UNREADABLE.with_detail(format!("Record {index}: {error}")))?;
            let len = len_alone(record);
            if record.offset_delta != index {
                return Err(
                    WRONG_OFFSET.with_detail(format!("Record {index} has the offset delta {}.", record.offset_delta))
                );
            } else if len > max_len {
                return Err(
                    LARGE_RECORD.with_detail(format!("Record {index} has {len} bytes, and the limit is {max_len}."))
                );
            } else if facts.is_compacted && record.key.is_none() {
                return Err(NO_KEY.with_detail(format!("Record {index} has none.")));
            } else if record.timestamp < -1 {
                return Err(NEGATIVE_TIMESTAMP.with_detail(format!("Record {index} has {}.", record.timestamp)));
            }
            largest = largest.max(len);
        }
        Ok(largest)
    }
}

/// The numbers of an idempotent producer's batch. Its header is enough.
pub fn stamp(batch: &[u8], partition: i32) -> Option<Stamp> {
    let (header, _) = BatchHeader::decode_prefix(batch).ok().filter(|(header, _)| header.producer_id() >= 0)?;
    Some(Stamp {
        producer_id: header.producer_id().into(),
        partition: partition.into(),
        epoch: header.producer_epoch().into(),
        sequence: Some(header.base_sequence()).filter(|sequence| *sequence >= 0)?.into(),
        count: header.records_count()?.into(),
    })
}

/// The one batch of a job, if its header and its checksum are valid.
fn whole_batch(job: &Job) -> Result<RecordBatch<'_>, Refusal> {
    let Some(held) = &job.batch else {
        return Err(Refusal::new(ErrorCode::MESSAGE_TOO_LARGE, "The batch exceeds the gateway's limits.buffer."));
    };
    let corrupt = |error| DAMAGED.with_detail(format!("{error}"));
    let mut batches = Batches::new(&held.bytes);
    let batch = batches.next().ok_or(Refusal::new(ErrorCode::INVALID_RECORD, "The partition has no batch."))?;
    let batch = batch.map_err(corrupt)?;
    let count = batch.records_count().unwrap_or(0);
    let rules = [
        (batches.rest().is_empty(), "A partition takes one batch per request."),
        (batch.magic() == 2, "The gateway takes only batches of format 2."),
        (batch.base_offset() == 0, "The base offset must be 0."),
        (count > 0 && count - 1 == batch.last_offset_delta(), "The number of records does not fit their offsets."),
        (!batch.is_control() && !batch.is_transactional(), "The gateway's spool has no transactions."),
        (batch.producer_id() < 0 || batch.base_sequence() >= 0, "The sequence number must not be negative."),
    ];
    batch.verify_crc().map_err(corrupt)?;
    if let Some((_, reason)) = rules.into_iter().find(|(holds, _)| !holds) {
        return Err(Refusal::new(ErrorCode::INVALID_RECORD, reason));
    }
    match batch.timestamp_type() {
        TimestampType::LogAppend => {
            Err(Refusal::new(ErrorCode::INVALID_TIMESTAMP, "Only a broker sets LogAppendTime."))
        }
        _ => Ok(batch),
    }
}

/// The records of a batch, and their bytes.
fn decompress<'a>(batch: &RecordBatch<'a>, plain: &'a mut Option<MmapMut>) -> Result<(RecordIter<'a>, usize), Refusal> {
    let unreadable = |error: &dyn std::fmt::Display| UNREADABLE.with_detail(error.to_string());
    let bytes = match batch.codec() {
        Codec::None => batch.payload(),
        _ => {
            let memory = plain.take().map_or_else(|| MmapMut::map_anon(MAX_PLAIN_LEN), Ok);
            batch.decompress(plain.insert(memory.map_err(|_| Refusal::MEMORY)?)).map_err(|error| match error.kind {
                DecompressErrorKind::TooLarge { .. } => LARGE_PLAIN,
                _ => unreadable(&error),
            })?
        }
    };
    Ok((batch.records_in(bytes).map_err(|error| unreadable(&error))?, bytes.len()))
}

/// The bytes of a record as the only one of a batch.
fn len_alone(record: Record<'_>) -> usize {
    let alone = NewRecord { offset: None, timestamp: 0, ..record.into() };
    RecordBatchBuilder::size_of(BatchSettings::default(), [alone]).map_or(usize::MAX, |len| len - HEADER_LEN)
}
