//! Fetch, without sessions.

use super::cluster::Cluster;
use super::fault::Fault;
use super::log::Batch;
use super::request::{Reply, Request, each, require};
use kafka_view::ErrorCode;
use kafka_view::messages::fetch::*;

/// What the brokers remember of Fetch requests.
#[derive(Default)]
pub struct Fetches {}

#[derive(Default)]
struct Read {
    data: PartitionData<'static>,
    records: Vec<u8>,
    aborted: Option<Vec<AbortedTransaction<'static>>>,
}

impl Cluster {
    pub(super) fn fetch(&mut self, request: &Request<'_>) -> Reply {
        let view: FetchRequestView = request.decode();
        assert_eq!((view.replica_id, view.session_id), (-1, 0));
        // A throttled response is empty.
        let throttle_time_ms = request.throttle_ms();
        match request.check() {
            Err(error_code) if request.version >= 7 => {
                return request.reply(&FetchResponse { error_code, ..Default::default() });
            }
            _ if throttle_time_ms > 0 => {
                return request.reply(&FetchResponse { throttle_time_ms, ..Default::default() });
            }
            _ => {}
        }
        let (mut total, mut is_urgent) = (0, false);
        let reads = each(view.topics, |topic| {
            each(topic.partitions, |wanted| {
                let at = self.find_either(topic.topic, topic.topic_id, wanted.partition);
                let read = at.and_then(|at| self.read(request, &view, at, &wanted, total));
                let mut read = read.unwrap_or_else(|code| self.failed_read(at.ok(), wanted.fetch_offset, code));
                read.data.partition_index = wanted.partition;
                total += read.records.len();
                let (code, diverging) = (read.data.error_code, read.data.diverging_epoch.end_offset);
                is_urgent |= !code.is_ok() || diverging >= 0;
                trace!(
                    "  c{} {at:?} from {} after epoch {}: {code:?}, {} bytes, diverging at {diverging}",
                    request.connection,
                    wanted.fetch_offset,
                    wanted.last_fetched_epoch,
                    read.records.len()
                );
                read
            })
        });
        let deadline = request.started_at + view.max_wait_ms as u64;
        if !is_urgent && total < view.min_bytes as usize && self.now < deadline && request.fault != Fault::NoWait {
            return Reply::Wait(deadline);
        }
        let partitions = each(&reads, |reads| {
            each(reads, |read| PartitionData {
                records: Some(read.records[..].into()),
                aborted_transactions: read.aborted.as_ref().map(Into::into),
                ..read.data
            })
        });
        let topics = each(view.topics.iter().zip(&partitions), |(topic, partitions)| FetchableTopicResponse {
            topic: topic.topic,
            topic_id: topic.topic_id,
            partitions: partitions.into(),
            ..Default::default()
        });
        request.reply(&FetchResponse { responses: (&topics).into(), ..Default::default() })
    }

    /// `Partition.readRecords`, after `total` bytes from other partitions.
    fn read(
        &self,
        request: &Request<'_>,
        view: &FetchRequestView<'_>,
        at: usize,
        wanted: &FetchPartitionView<'_>,
        total: usize,
    ) -> Result<Read, ErrorCode> {
        self.check_leader(request, at, wanted.current_leader_epoch)?;
        let (log, offset) = (&self.partitions[at].log, wanted.fetch_offset);
        let mut read = Read::default();
        read.data.high_watermark = log.high_watermark;
        read.data.last_stable_offset = log.readable_end(true);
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
        let batches = log.batches_from(offset);
        let batches = &batches[..batches.partition_point(|batch| batch.last < end)];
        let limit = (view.max_bytes as usize).saturating_sub(total).min(wanted.partition_max_bytes as usize);
        // The first batch of a response may exceed the limits (KIP-74). A last batch is cut at them.
        if let Some(first) = batches.first().filter(|first| total == 0 || first.bytes.len() <= limit) {
            read.records = transmit(request, batches);
            read.records.truncate(limit.max(first.bytes.len()));
        }
        read.aborted = read_committed.then(|| {
            each(log.aborted(offset, end), |(producer_id, first_offset)| AbortedTransaction {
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
    }
    bytes
}
