//! Fetch.

mod sessions;

pub use sessions::Fetches;

use super::cluster::Cluster;
use super::fault::Fault;
use super::log::Batch;
use super::profile::Quirk;
use super::request::{Reply, Request, each, require};
use kafka_view::ErrorCode;
use kafka_view::messages::fetch::*;
use sessions::Wanted;

/// Kafka's `index.interval.bytes`.
const INDEX_INTERVAL_LEN: usize = 4096;

#[derive(Default)]
struct Read {
    data: PartitionData<'static>,
    records: Vec<u8>,
    aborted: Option<Vec<AbortedTransaction<'static>>>,
    /// `DelayedFetch` does not wait for an offset beyond the last stable offset.
    is_beyond_stable_end: bool,
}

impl Cluster {
    pub(super) fn fetch(&mut self, request: &Request<'_>) -> Reply {
        let view: FetchRequestView = request.decode();
        assert_eq!(view.replica_id, -1);
        let context = match request.check() {
            Err(code) if request.version >= 7 => Err(code),
            _ => self.fetches.context(request, &view),
        };
        let mut context = match context {
            Ok(context) => context,
            Err(error_code) => return request.reply(&FetchResponse { error_code, ..Default::default() }),
        };
        // A throttled response is empty.
        let throttle_time_ms = request.throttle_ms();
        if throttle_time_ms > 0 {
            let session_id = self.fetches.throttled(context);
            return request.reply(&FetchResponse { throttle_time_ms, session_id, ..Default::default() });
        }
        let (mut total, mut is_urgent) = (0, context.partitions.is_empty());
        let reads = each(&context.partitions, |wanted| {
            let at = self.find_either(wanted.topic.as_str().into(), wanted.topic_id, wanted.index);
            let read = at.and_then(|at| self.read(request, &view, at, wanted, total));
            let mut read = read.unwrap_or_else(|code| self.failed_read(at.ok(), wanted.offset, code));
            read.data.partition_index = wanted.index;
            total += read.records.len();
            let (code, diverging) = (read.data.error_code, read.data.diverging_epoch.end_offset);
            is_urgent |= !code.is_ok() || diverging >= 0 || read.is_beyond_stable_end;
            trace!(
                "  c{} {at:?} from {} after epoch {}: {code:?}, {} bytes, diverging at {diverging}",
                request.connection,
                wanted.offset,
                wanted.last_fetched_epoch,
                read.records.len()
            );
            read
        });
        let deadline = request.started_at + view.max_wait_ms as u64;
        if !is_urgent && total < view.min_bytes as usize && self.now < deadline && request.fault != Fault::NoWait {
            request.note_wait(view.max_wait_ms, self.now);
            self.fetches.suspend(context);
            return Reply::Wait(deadline);
        }
        if let Some(Err(throttle_time_ms)) = self.fetch_quota.as_mut().map(|quota| quota.admit(total, self.now)) {
            let session_id = self.fetches.throttled(context);
            return request.reply(&FetchResponse { throttle_time_ms, session_id, ..Default::default() });
        }
        let is_incremental = context.is_incremental();
        let mut answers = Vec::new();
        for (wanted, read) in context.partitions.iter_mut().zip(&reads) {
            if wanted.take_news(&read.data, read.records.len()) || !is_incremental {
                let aborted_transactions = read.aborted.as_ref().map(Into::into);
                let data = PartitionData { records: Some(read.records[..].into()), aborted_transactions, ..read.data };
                answers.push(((wanted.topic.clone(), wanted.topic_id), data));
            }
        }
        self.fetches.partitions_named += answers.len();
        self.fetches.record_bytes += total;
        let runs = each(answers.chunk_by(|a, b| a.0 == b.0), |run| (&run[0].0, each(run, |answer| answer.1)));
        let topics = each(&runs, |((topic, topic_id), partitions)| FetchableTopicResponse {
            topic: topic.as_str().into(),
            topic_id: *topic_id,
            partitions: partitions.into(),
            ..Default::default()
        });
        let session_id = self.fetches.finish(context);
        let reply = request.reply(&FetchResponse { session_id, responses: (&topics).into(), ..Default::default() });
        if let Reply::Frame(frame) = &reply {
            self.fetches.response_bytes += frame.len();
        }
        reply
    }

    /// `Partition.readRecords`, after `total` bytes from other partitions.
    fn read(
        &self,
        request: &Request<'_>,
        view: &FetchRequestView<'_>,
        at: usize,
        wanted: &Wanted,
        total: usize,
    ) -> Result<Read, ErrorCode> {
        if let Some(leadership) = self.lost_leadership(request.node, at) {
            let data = PartitionData { high_watermark: leadership.high_watermark, ..Default::default() };
            return Ok(Read { data, ..Default::default() });
        }
        self.check_leader(request, at, wanted.current_leader_epoch)?;
        let (log, offset) = (&self.partitions[at].log, wanted.offset);
        let mut read = Read::default();
        read.data.high_watermark = log.high_watermark;
        let has_transactions = self.quirk != Some(Quirk::OmitsLastStableOffset);
        read.data.last_stable_offset = if has_transactions { log.readable_end(true) } else { -1 };
        read.data.log_start_offset = log.start;
        require(offset >= log.start, ErrorCode::OFFSET_OUT_OF_RANGE)?;
        if wanted.last_fetched_epoch >= 0 {
            let (epoch, end_offset) =
                log.end_of_epoch(wanted.last_fetched_epoch).ok_or(ErrorCode::OFFSET_OUT_OF_RANGE)?;
            if epoch < wanted.last_fetched_epoch || end_offset < offset {
                read.data.diverging_epoch = EpochEndOffset { epoch, end_offset, ..Default::default() };
                return Ok(read);
            }
        }
        require(offset <= log.end(), ErrorCode::OFFSET_OUT_OF_RANGE)?;

        let read_committed = view.isolation_level == IsolationLevel::READ_COMMITTED.0;
        let end = log.readable_end(read_committed);
        read.is_beyond_stable_end = end < offset.min(log.high_watermark);
        let batches = log.batches_from(offset);
        let batches = &batches[..batches.partition_point(|batch| batch.last < end)];
        let limit = (view.max_bytes as usize).saturating_sub(total).min(wanted.max_bytes as usize);
        // The first batch of a response may exceed the limits (KIP-74). A last batch is cut at them.
        let mut listed_end = offset;
        if let Some(first) = batches.first().filter(|first| total == 0 || first.bytes.len() <= limit) {
            read.records = transmit(request, batches_starting_within(batches, limit));
            read.records.truncate(limit.max(first.bytes.len()));
            // Kafka lists the aborted transactions up to the next entry of its offset index.
            let listed = batches_starting_within(batches, read.records.len() + INDEX_INTERVAL_LEN);
            listed_end = listed.last().unwrap().last + 1;
        }
        read.aborted = (read_committed && has_transactions).then(|| {
            each(log.aborted(offset, listed_end), |(producer_id, first_offset)| AbortedTransaction {
                producer_id,
                first_offset,
                ..Default::default()
            })
        });
        Ok(read)
    }

    fn failed_read(&mut self, at: Option<usize>, offset: i64, error_code: ErrorCode) -> Read {
        if let (Some(at), ErrorCode::OFFSET_OUT_OF_RANGE) = (at, error_code) {
            self.partitions[at].out_of_range.push(offset);
        }
        Read { data: PartitionData { error_code, high_watermark: -1, ..Default::default() }, ..Default::default() }
    }
}

/// The batches that start within the first `len` bytes, and at least one.
fn batches_starting_within(batches: &[Batch], len: usize) -> &[Batch] {
    let ends = batches.iter().scan(0, |end, batch| {
        *end += batch.bytes.len();
        Some(*end)
    });
    &batches[..batches.len().min(1 + ends.take_while(|end| *end < len).count())]
}

/// Concatenates batches, and damages one if that is the request's fault.
pub(super) fn transmit(request: &Request<'_>, batches: &[Batch]) -> Vec<u8> {
    /// The checksum and the bytes that it covers start here.
    const CRC_AT: usize = 17;
    let mut bytes = Vec::new();
    let arbitrary = request.started_at as usize;
    for (at, batch) in batches.iter().enumerate() {
        let start = bytes.len();
        bytes.extend_from_slice(&batch.bytes);
        if request.fault == Fault::Corrupt && at == arbitrary % batches.len() {
            let byte = CRC_AT + arbitrary * 31 % (batch.bytes.len() - CRC_AT);
            event!("batch corrupted", "byte {byte} at offset {}", batch.first);
            bytes[start + byte] ^= 1 << (arbitrary % 8);
        }
        if request.fault == Fault::CutFirstBatch {
            bytes.pop();
            break;
        }
    }
    bytes
}
