//! The cluster, the record buffer, and how far each partition has been fetched.

use super::buffer::RecordBuffer;
use super::codecs::Codecs;
use super::consume_error::{ConsumeError, Problem};
use super::field::FieldReader;
use super::progress::Progress;
use super::selection::Selection;
use crate::bytes::take;
use crate::cluster::{Backoff, Cluster, Partition, Tables, Ticket};
use crate::config::{Config, IS_HOST, MIN_BUFFER_LEN};
use crate::connection::Status;
use crate::error::{Error, Resource};
use crate::time::{NEVER, Time};
use kafka_view::messages::fetch::FetchResponseView;
use kafka_view::{ApiKey, ChunkedEvents, ErrorCode};

pub(crate) const DEFAULT_WINDOW_LEN: usize = if IS_HOST { 256 << 10 } else { 512 };

/// An upper bound for the bytes of a request without its client ID, group and topics.
pub(crate) const REQUEST_LEN: usize = 72;

#[repr(C)] // Small offsets for the busiest fields make Thumb code shorter.
pub(crate) struct Fetcher<'m> {
    /// Indexed by the slot of the partition.
    pub cursors: &'m mut [Cursor],
    /// The response that may write to the buffer. Other responses with records wait in their sockets.
    pub(super) reading: Option<Ticket>,
    /// The slots of its current topic and partition.
    pub(super) topic: Option<usize>,
    pub slot: Option<usize>,
    /// Whether it has had any records.
    pub has_records: bool,
    /// The bytes for the topics of a request, and of a response that is read as a whole.
    budget: usize,
    /// When to report a topic or partition that does not exist.
    missing_at: u64,
    pub cluster: Cluster<'m>,
    pub field: FieldReader<'m>,
    /// What the next poll returns.
    pub error: Option<ConsumeError>,
    pub events: Option<ChunkedEvents<FetchResponseView<'static>>>,
}

#[derive(Clone, Copy)]
pub(crate) struct Cursor {
    /// The socket that owes an answer for the partition. Without it, an answer is ignored.
    pub socket: Option<usize>,
    pub progress: Progress,
    /// What to report after the buffered records.
    pub problem: Option<Problem>,
    pub backoff: Backoff,
    /// The high watermark or last stable offset, or -1.
    pub end: i64,
    /// See [`Aborted`](super::Aborted).
    pub(super) focus: i64,
}

impl Cursor {
    pub const NEW: Self = Cursor {
        socket: None,
        progress: Progress::new(0, -1),
        problem: None,
        backoff: Backoff::NONE,
        end: -1,
        focus: -1,
    };

    /// Whether a request for the partition may be sent.
    #[inline(never)]
    pub fn is_free(&self, now: u64) -> bool {
        self.socket.is_none() && self.problem.is_none() && self.progress.failure.is_none() && self.backoff.until <= now
    }

    /// Continues at another offset. The caller discards the buffered records.
    #[inline(never)]
    pub fn restart(&mut self, offset: i64, leader_epoch: i32) {
        (self.socket, self.problem, self.progress) = (None, None, Progress::new(offset, leader_epoch));
    }

    /// Takes the error of a partition in a response. The position stays. Returns whether it will be reported.
    #[inline(never)]
    pub fn refused(&mut self, cluster: &mut Cluster<'_>, api: ApiKey, code: ErrorCode) -> bool {
        cluster.refused(self.socket.take(), code, &self.backoff);
        if code == ErrorCode::OFFSET_OUT_OF_RANGE && api == ApiKey::FETCH {
            self.problem = Some(Problem::OutOfRange);
            return true;
        }
        let error = Error::Broker(api, code);
        let may_pass = may_pass(error);
        cluster.note(error);
        if !may_pass {
            self.problem = Some(Problem::Refused(code));
        }
        cluster.backoff(&mut self.backoff);
        !may_pass
    }
}

/// Whether a consumer retries without a report. The Java consumer makes the same two exceptions for a partition.
fn may_pass(error: Error) -> bool {
    match error {
        Error::Broker(_, ErrorCode::UNKNOWN_SERVER_ERROR) => true,
        Error::Broker(_, ErrorCode::CORRUPT_MESSAGE) => false,
        _ => error.is_retriable(),
    }
}

/// Takes a broker's error for a whole request, which the consumer repeats after a backoff.
#[inline(never)]
pub(crate) fn report_refusal(cluster: &mut Cluster<'_>, error: Error) {
    if may_pass(error) { cluster.note(error) } else { cluster.report(error) }
}

impl<'m> Fetcher<'m> {
    /// Splits `bytes` into the sockets' buffers, `reserved` bytes for the caller, and the record buffer.
    #[inline]
    pub fn split(
        config: &Config<'_>,
        window_len: usize,
        sockets: usize,
        reserved: usize,
        mut bytes: &'m mut [u8],
    ) -> Result<[&'m mut [u8]; 3], Error> {
        Resource::Window.check(window_len, MIN_BUFFER_LEN)?;
        let for_sockets = config.request_buffer_len.saturating_add(window_len).saturating_mul(sockets);
        Resource::Memory
            .check(bytes.len(), for_sockets.saturating_add(reserved).saturating_add(RecordBuffer::MIN_LEN))?;
        Ok([take(&mut bytes, for_sockets), take(&mut bytes, reserved), take(&mut bytes, i32::MAX as usize)])
    }

    #[inline]
    pub fn new<const S: usize, const P: usize, const T: usize, const N: usize>(
        config: &'m Config<'m>,
        group: &str,
        tables: &'m mut Tables<'m, S, P, T, N>,
        cursors: &'m mut [Cursor; P],
        [for_sockets, for_records]: [&'m mut [u8]; 2],
        codecs: Option<&'m mut dyn Codecs>,
        entropy: [u8; 32],
    ) -> Result<Self, Error> {
        let shortest = (for_sockets.len() / S - config.request_buffer_len).min(config.request_buffer_len);
        Ok(Fetcher {
            cursors,
            reading: None,
            topic: None,
            slot: None,
            has_records: false,
            budget: shortest.saturating_sub(REQUEST_LEN + config.client_id.len() + group.len()),
            missing_at: NEVER,
            cluster: Cluster::with_tables(config, tables, for_sockets, entropy)?,
            field: FieldReader::new(for_records, codecs),
            error: None,
            events: None,
        })
    }

    /// Starts a round. Unless `has_chosen_partitions`, a slot may hold a revoked partition, which need not exist.
    #[inline(never)]
    pub fn begin(&mut self, now: Time, has_chosen_partitions: bool) {
        self.cluster.begin(now);
        self.check_topics(has_chosen_partitions);
        for cursor in self.cursors.iter().take(self.cluster.topics.partitions().len()) {
            self.cluster.is_due(cursor.backoff.until);
        }
    }

    /// Looks for what the cluster lacks, and reports it unless it appears soon: it may just have been created.
    fn check_topics(&mut self, has_chosen_partitions: bool) {
        const UNKNOWN: ErrorCode = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
        let (cluster, mut missing) = (&mut self.cluster, None);
        for slot in 0..cluster.topics.len() {
            let Some(topic) = cluster.topics.get_mut(slot) else { break };
            if topic.is_retired {
                topic.error = None;
                continue;
            }
            let (count, error) = (topic.partition_count, topic.error);
            let is_beyond = |found: &&Partition| {
                has_chosen_partitions && found.topic == slot && (1..=found.index as usize).contains(&count)
            };
            if error == Some(Error::Broker(ApiKey::METADATA, UNKNOWN)) {
                missing = Some((slot, -1));
            } else {
                topic.error = None;
                missing =
                    cluster.topics.partitions().iter().find(is_beyond).map(|found| (slot, found.index)).or(missing);
            }
            if let Some(error) = error {
                cluster.report(error);
            }
            if count == 0 || error.is_some() {
                cluster.refresh();
            }
        }
        let Some((topic, partition)) = missing else {
            self.missing_at = NEVER;
            return;
        };
        self.missing_at = self.missing_at.min(cluster.now() + u64::from(cluster.config.request_timeout_ms));
        if cluster.is_due(self.missing_at) && self.error.is_none() {
            (self.error, self.missing_at) =
                (Some(Problem::Refused(UNKNOWN).of(&cluster.topics, topic, partition, -1)), NEVER);
        }
    }

    /// Whether the next poll returns an error.
    #[inline(never)]
    pub fn has_error(&mut self) -> bool {
        if self.error.is_none() {
            self.error = self.cluster.take_error().map(ConsumeError::Client);
        }
        self.error.is_some()
    }

    /// See [`Selection::new`].
    pub fn select(&self, first: usize, cost: &dyn Fn(usize, &Partition) -> usize) -> Selection {
        Selection::new(&self.cluster.topics, first, self.budget, cost)
    }

    /// Gives the buffer to a response. Returns whether the response is new, or `None` if another one has the buffer.
    #[inline(never)]
    pub fn claim(&mut self, ticket: Ticket) -> Option<bool> {
        if let Some(owner) = self.reading.filter(|owner| self.cluster.status(*owner) != Status::Lost) {
            return (owner == ticket).then_some(false);
        }
        (self.reading, self.topic, self.slot, self.has_records) = (Some(ticket), None, None, false);
        self.field.start(0);
        Some(true)
    }

    /// Ends a request. The partitions that got no answer back off.
    #[inline(never)]
    pub fn finish(&mut self, ticket: Ticket) {
        self.cluster.abandon(ticket);
        if self.reading == Some(ticket) {
            (self.reading, self.slot) = (None, None);
            self.cluster.wake_at(0); // for a response that waits for the buffer
        }
        for cursor in self.cursors.iter_mut().take(self.cluster.topics.partitions().len()) {
            if cursor.socket == Some(ticket.socket) {
                cursor.socket = None;
                self.cluster.backoff(&mut cursor.backoff);
            }
        }
    }
}
