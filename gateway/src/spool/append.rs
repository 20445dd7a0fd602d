//! Validates a client's batch as the cluster would, and appends it to the outbox.

use super::codec::{CodecSelector, fits_with_codec};
use super::notes::{TopicNotes, UNSEQUENCED_NOTE, batch_note, codec_note};
use super::outbox_file::OutboxFile;
use super::pending_retries::PendingRetries;
use super::queue::AppendRequest;
use super::refusal::{AppendResult, Refusal};
use super::sequences::{BatchSequence, ProducerStates, SequenceCheck};
use super::worker_config::WorkerConfig;
use crate::upstream::{Network, TopicFacts};
use kafka_view::ErrorCode;
use kafka_view::compression::{Codec, DecompressErrorKind};
use kafka_view::records::{
    BatchHeader, BatchSettings, Batches, HEADER_LEN, NewRecord, Record, RecordBatch, RecordBatchBuilder, RecordIter,
    TimestampType, partition_for_key,
};
use kafka_view_client::adapters::{self, FileStorage};
use kafka_view_client::outbox::{OutboxError, Status};
use kafka_view_client::producer;
use memmap2::MmapMut;
use std::io;
use std::time::Instant;
use tracing::warn;

/// The outbox of a topic.
pub type TopicOutbox<'m> = adapters::Outbox<'m, &'m mut OutboxFile, Network, TopicNotes>;

/// The maximum size of a record. Such a record still fits into an outbox's default buffer together with its topic name, and with
/// the header that says why the cluster refused it.
pub const MAX_RECORD_LEN: usize = 1120 << 10;

/// The most bytes that a batch may decompress to.
const MAX_DECOMPRESSED_LEN: usize = 8 << 20;

/// The memory for decompressing is released after a batch that has used more than this.
const MAX_RETAINED_BUFFER_LEN: usize = 256 << 10;

/// An upper bound for the bytes that the outbox adds to each record, not counting the topic name.
const RECORD_OVERHEAD: usize = 40;
/// An upper bound for the bytes that the outbox adds to each sector, not counting the producer states in its summary note.
const SECTOR_OVERHEAD: usize = 16 << 10;

const NO_PARTITION: Refusal = Refusal::new(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, "The topic has no such partition.");
const DAMAGED: Refusal = Refusal::new(ErrorCode::CORRUPT_MESSAGE, "The batch is damaged.");
const UNREADABLE: Refusal = Refusal::new(ErrorCode::INVALID_RECORD, "The records cannot be read.");
const WRONG_OFFSET: Refusal = Refusal::new(ErrorCode::INVALID_RECORD, "The offsets are not consecutive.");
const NO_KEY: Refusal = Refusal::new(ErrorCode::INVALID_RECORD, "A compacted topic needs a key in each record.");
const NEGATIVE_TIMESTAMP: Refusal = Refusal::new(ErrorCode::INVALID_TIMESTAMP, "A timestamp is below -1.");
const LARGE_RECORD: Refusal = Refusal::new(ErrorCode::MESSAGE_TOO_LARGE, "A record is too large.");
const DECOMPRESSED_TOO_LARGE: Refusal =
    Refusal::new(ErrorCode::MESSAGE_TOO_LARGE, "The batch decompresses to more than 8 MiB.");
const LARGER_THAN_SPOOL: Refusal = Refusal::new(ErrorCode::MESSAGE_TOO_LARGE, "The batch exceeds the gateway's spool.");

/// Validates and appends the batches of one topic. Its state survives when the outbox is reopened.
pub struct BatchAppender {
    topic: String,
    /// The listener's setting `compress`, which overrides the producers' codec.
    configured_codec: Option<Codec>,
    /// The topic's setting `repartition`.
    repartitions: bool,
    codec_selector: CodecSelector,
    pending_retries: PendingRetries,
    /// The buffer for decompressed records. It comes from `mmap`, because `malloc` would retain megabytes per thread after a
    /// free.
    decompression_buffer: Option<MmapMut>,
}

/// Why a batch is not in the outbox.
pub enum AppendError {
    Refused(Refusal),
    /// The topic's partition count or settings are the reason, so newer ones could let the batch pass.
    RefusedByFacts(Refusal),
    /// The outbox has no room for the batch, which needs this many free bytes.
    Full(u64),
    Storage(OutboxError<io::Error>),
}

impl From<Refusal> for AppendError {
    fn from(refusal: Refusal) -> Self {
        AppendError::Refused(refusal)
    }
}

impl From<OutboxError<io::Error>> for AppendError {
    fn from(error: OutboxError<io::Error>) -> Self {
        match error {
            OutboxError::Full => AppendError::Full(FileStorage::SECTOR_LEN),
            error => AppendError::Storage(error),
        }
    }
}

impl BatchAppender {
    pub fn new(topic: String) -> Self {
        BatchAppender {
            topic,
            configured_codec: None,
            repartitions: false,
            codec_selector: CodecSelector::default(),
            pending_retries: PendingRetries::default(),
            decompression_buffer: None,
        }
    }

    /// Takes the settings that affect appending.
    pub fn configure(&mut self, config: &WorkerConfig) {
        self.configured_codec = config.forwarding.compress.map(|compress| compress.codec());
        self.repartitions = config.role.repartitions();
    }

    /// Notes a backlog that comes from a file. Which of its records need their codec is not stored, so all of them may.
    pub fn on_records_imported(&mut self, status: &Status) {
        self.codec_selector.on_codec_needed(status.accepted);
    }

    /// Validates a batch and appends it, unless it is a duplicate. In both cases, the caller must sync before confirming the
    /// batch.
    pub async fn append(
        &mut self,
        outbox: &mut TopicOutbox<'_>,
        facts: &TopicFacts,
        request: &AppendRequest,
    ) -> Result<(), AppendError> {
        let result = self.validate_and_append(outbox, facts, request).await;
        // Forget a permanently refused batch now. `finalize_batch_result` runs only after the sync, and the producer's next batch may be
        // checked before that.
        if let (Some(batch_sequence), Err(AppendError::Refused(refusal) | AppendError::RefusedByFacts(refusal))) =
            (&request.sequence, &result)
            && !refusal.is_retriable()
        {
            self.pending_retries.forget_first_batch(batch_sequence);
        }
        result
    }

    async fn validate_and_append(
        &mut self,
        outbox: &mut TopicOutbox<'_>,
        facts: &TopicFacts,
        request: &AppendRequest,
    ) -> Result<(), AppendError> {
        // A wrong sequence number is reported only if the batch is otherwise valid.
        let sequence_check = self.check_sequence(&outbox.machine().handler().producers, request.sequence);
        let batch = validate_batch(request)?;
        // Unlike Kafka, the spool confirms a retry even if the topic's settings have since changed to reject the batch.
        if sequence_check == Ok(SequenceCheck::Duplicate) {
            return Ok(());
        }
        // librdkafka keeps writing to partitions that it has once seen.
        let is_missing = request.partition >= facts.partitions;
        let is_moved = self.repartitions && is_missing && facts.partitions > 0;
        if !is_moved && !(0..facts.partitions).contains(&request.partition) {
            return Err(AppendError::RefusedByFacts(NO_PARTITION));
        }
        let mut plain = self.decompression_buffer.take();
        let (records, plain_len) = decompress(&batch, &mut plain)?;
        let largest_len = self.validate_records(&batch, records.clone(), facts)?;
        let stored = if let SequenceCheck::Resume(stored) = sequence_check? { stored } else { 0 };
        let old_codec = outbox.machine().handler().codec;
        let status = outbox.status();
        let codec = self.choose_codec(&batch, records.clone(), old_codec, &status, facts)?;
        let count = usize::try_from(batch.records_count().unwrap_or(0)).unwrap_or(0);
        check_batch_fits(outbox, plain_len + count * (RECORD_OVERHEAD + self.topic.len()), largest_len)?;

        if codec != old_codec {
            outbox.machine_mut().note(&codec_note(codec)).await?;
        }
        if codec == batch.codec() {
            self.codec_selector.on_codec_used();
        }
        if largest_len > max_uncompressed_len(facts) {
            self.codec_selector.on_codec_needed(status.accepted + count as u64);
        }
        if is_moved {
            let topic = &self.topic;
            warn!(
                "a producer writes to a partition that {topic} does not have: keep repartition until it has restarted"
            );
        }
        if let Some(batch_sequence) = &request.sequence {
            let missing = i32::try_from(count - stored).unwrap_or(i32::MAX);
            outbox.machine_mut().note(&batch_note(batch_sequence, missing)).await?;
        } else if outbox.machine().handler().producers.has_open_batch() {
            outbox.machine_mut().note(UNSEQUENCED_NOTE).await?;
        }
        let mut headers = Vec::new();
        for record in records.skip(stored).flatten() {
            headers.clear();
            headers.extend(record.headers.iter());
            let partition =
                if is_moved { move_partition(request.partition, record.key, facts) } else { request.partition };
            let copy = new_record(&self.topic, record.key, record.value).partition(partition);
            outbox.try_send(&copy.timestamp(record.timestamp).headers(&headers)).await?;
        }
        drop(headers);
        if plain_len <= MAX_RETAINED_BUFFER_LEN || batch.codec() == Codec::None {
            self.decompression_buffer = plain;
        }
        Ok(())
    }

    /// Returns the topic's codec after a valid batch. A record that meets the size limit only with its own codec makes the topic
    /// switch to that codec, as soon as no waiting record needs the current one.
    fn choose_codec(
        &self,
        batch: &RecordBatch<'_>,
        records: RecordIter<'_>,
        current: Codec,
        status: &Status,
        facts: &TopicFacts,
    ) -> Result<Codec, Refusal> {
        let codec = self.codec_selector.codec_after_batch(current, batch.codec(), status.records > 0);
        if codec == batch.codec() || batch.codec() == Codec::None || self.configured_codec.is_some() {
            return Ok(codec);
        }
        let mut large_records =
            records.flatten().filter(|record| len_as_only_record(*record) > max_uncompressed_len(facts));
        if large_records.all(|record| fits_with_codec(record, codec, max_batch_len(facts))) {
            Ok(codec)
        } else if self.codec_selector.is_codec_needed(status) {
            Err(Refusal::OTHER_CODEC)
        } else {
            Ok(batch.codec())
        }
    }

    /// Checks a batch's sequence numbers against its producer's earlier batches, including a refused one that awaits its retry.
    fn check_sequence(
        &mut self,
        producers: &ProducerStates,
        batch: Option<BatchSequence>,
    ) -> Result<SequenceCheck, Refusal> {
        let Some(batch) = batch else { return Ok(SequenceCheck::New) };
        if !producers.has_producer(&batch) {
            self.pending_retries.check_unknown_producer(&batch)?;
        }
        producers.check_sequence(&batch)
    }

    /// Records the final result for a batch, and returns the result that its client gets.
    pub fn finalize_batch_result(&mut self, batch: Option<BatchSequence>, result: AppendResult) -> AppendResult {
        let Some(batch) = batch else { return result };
        self.pending_retries.finalize_batch_result(&batch, result, Instant::now())
    }

    /// Applies the rules of Kafka's `LogValidator`. Returns the size of the largest record.
    ///
    /// The topic's limits for timestamps are left to the cluster, because the gateway's clock may be wrong.
    fn validate_records(
        &self,
        batch: &RecordBatch<'_>,
        records: RecordIter<'_>,
        facts: &TopicFacts,
    ) -> Result<usize, AppendError> {
        // The gateway rebatches the records, so the topic's size limit applies to each record rather than to the client's batch.
        let is_compressed = self.configured_codec.unwrap_or(batch.codec()) != Codec::None;
        let may_shrink = is_compressed && batch.size() <= max_batch_len(facts);
        let max_len = if may_shrink { MAX_RECORD_LEN } else { max_uncompressed_len(facts).min(MAX_RECORD_LEN) };
        let mut largest = 0;
        for (record, index) in records.zip(0..) {
            let record = record.map_err(|error| UNREADABLE.with_detail(format!("Record {index}: {error}")))?;
            let len = len_as_only_record(record);
            if record.offset_delta != index {
                let detail = format!("Record {index} has the offset delta {}.", record.offset_delta);
                return Err(WRONG_OFFSET.with_detail(detail).into());
            } else if len > max_len {
                let detail = format!("Record {index} has {len} bytes, and the limit is {max_len}.");
                let refusal = LARGE_RECORD.with_detail(detail);
                return Err(if len > MAX_RECORD_LEN { refusal.into() } else { AppendError::RefusedByFacts(refusal) });
            } else if facts.is_compacted && record.key.is_none() {
                return Err(AppendError::RefusedByFacts(NO_KEY.with_detail(format!("Record {index} has none."))));
            } else if record.timestamp < -1 {
                return Err(NEGATIVE_TIMESTAMP.with_detail(format!("Record {index} has {}.", record.timestamp)).into());
            }
            largest = largest.max(len);
        }
        Ok(largest)
    }
}

fn max_batch_len(facts: &TopicFacts) -> usize {
    usize::try_from(facts.max_message_bytes).unwrap_or(0)
}

/// The size of the largest record that the topic accepts without compression.
fn max_uncompressed_len(facts: &TopicFacts) -> usize {
    max_batch_len(facts).saturating_sub(HEADER_LEN)
}

/// The partition for a record whose own partition does not exist. A key goes where the outbox would move it.
fn move_partition(missing: i32, key: Option<&[u8]>, facts: &TopicFacts) -> i32 {
    let by_key = key.and_then(|key| partition_for_key(key, facts.partitions as usize));
    by_key.unwrap_or(missing % facts.partitions)
}

/// Checks that a whole batch fits into the outbox. `len` is an upper bound for all of its entries.
///
/// If only a part of the batch were appended, the retry of a non-idempotent producer would duplicate that part.
fn check_batch_fits(outbox: &mut TopicOutbox<'_>, len: usize, largest_record_len: usize) -> Result<(), AppendError> {
    let len = len as u64;
    let summary_len = outbox.machine().handler().producers.encoded_len();
    let waste_per_sector = (largest_record_len + summary_len + SECTOR_OVERHEAD) as u64;
    let sectors = len / (FileStorage::SECTOR_LEN - waste_per_sector) + 1;
    let needed = len + sectors * waste_per_sector;
    let status = outbox.status();
    if needed <= status.free_bytes {
        Ok(())
    } else if status.records == 0 {
        Err(LARGER_THAN_SPOOL.with_detail(format!("It needs {needed} bytes.")).into())
    } else {
        Err(AppendError::Full(needed))
    }
}

/// Reads the sequence numbers from the header of a batch. Returns `None` if the producer is not idempotent, or the header is
/// invalid.
pub fn read_batch_sequence(batch: &[u8], partition: i32) -> Option<BatchSequence> {
    let (header, _) = BatchHeader::decode_prefix(batch).ok().filter(|(header, _)| header.producer_id() >= 0)?;
    Some(BatchSequence {
        producer_id: header.producer_id().into(),
        partition: partition.into(),
        epoch: header.producer_epoch().into(),
        base_sequence: Some(header.base_sequence()).filter(|sequence| *sequence >= 0)?.into(),
        count: header.records_count()?.into(),
    })
}

/// Returns the request's single batch, if its header and its checksum are valid.
fn validate_batch(request: &AppendRequest) -> Result<RecordBatch<'_>, Refusal> {
    let Some(buffered) = &request.batch else {
        return Err(Refusal::new(ErrorCode::MESSAGE_TOO_LARGE, "The batch exceeds the gateway's limits.buffer."));
    };
    let corrupt = |error| DAMAGED.with_detail(format!("{error}"));
    let mut batches = Batches::new(&buffered.bytes);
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
        _ => Ok(batch.assume_intact()),
    }
}

/// Returns the records of a batch, and their uncompressed length.
fn decompress<'a>(batch: &RecordBatch<'a>, plain: &'a mut Option<MmapMut>) -> Result<(RecordIter<'a>, usize), Refusal> {
    let unreadable = |error: &dyn std::fmt::Display| UNREADABLE.with_detail(error.to_string());
    let bytes = match batch.codec() {
        Codec::None => batch.payload(),
        _ => {
            let memory = match plain.take() {
                Some(memory) => memory,
                None => MmapMut::map_anon(MAX_DECOMPRESSED_LEN).map_err(|_| Refusal::OUT_OF_MEMORY)?,
            };
            batch.decompress(plain.insert(memory)).map_err(|error| match error.kind {
                DecompressErrorKind::TooLarge { .. } => DECOMPRESSED_TOO_LARGE,
                DecompressErrorKind::OutOfMemory => Refusal::OUT_OF_MEMORY,
                _ => unreadable(&error),
            })?
        }
    };
    Ok((batch.records_in(bytes).map_err(|error| unreadable(&error))?, bytes.len()))
}

/// The encoded length of a record if it is the only one in its batch.
fn len_as_only_record(record: Record<'_>) -> usize {
    let alone = NewRecord { offset: None, timestamp: 0, ..record.into() };
    RecordBatchBuilder::size_of(BatchSettings::default(), [alone]).map_or(usize::MAX, |len| len - HEADER_LEN)
}

/// A record whose key and value may each be null.
fn new_record<'a>(topic: &'a str, key: Option<&'a [u8]>, value: Option<&'a [u8]>) -> producer::Record<'a> {
    let record = producer::Record::new(topic, value.unwrap_or_default());
    let record = if value.is_some() { record } else { record.without_value() };
    key.map_or(record, |key| record.key(key))
}
