//! Streams an acquired record that is larger than the record buffer. A program that does not use this links none of it.

use super::state::{EXPIRED, Receipt, SESSION_LOST, ShareConsumer};
use crate::cluster::{Lane, Ticket};
use crate::connection::Status;
use crate::error::{Error, Invalid};
use crate::fetched::{BY_ID, ConsumeError, Problem, Unreadable};
use crate::machine::{Machine, Socket};
use crate::time::Time;
use core::fmt;
use kafka_view::compression::Decompressor;
use kafka_view::events::Next;
use kafka_view::messages::fetch::{
    FetchPartition, FetchRequest, FetchResponseEvent as Event, FetchResponseView, FetchTopic,
};
use kafka_view::records::{BatchEvent, Record, RecordBatch, RecordPart};
use kafka_view::{ApiKey, ChunkedEvents, ErrorCode, Window};

const API: ApiKey = ApiKey::FETCH;

/// The next bytes of a record's key, value or header. An empty part is one empty piece; null has no piece.
#[derive(Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Piece<'a> {
    /// What the bytes belong to.
    pub part: RecordPart,
    /// The bytes.
    pub bytes: &'a [u8],
    /// The number of bytes of this part that follow.
    pub left: usize,
    /// The timestamp of the record, in milliseconds since the Unix epoch.
    pub timestamp: i64,
}

/// Fetches one acquired record again, and passes it on in pieces. Drive it in place of its consumer until it has a result.
///
/// **The pieces come before the checksum of their batch.** Act on them only once the result is `Ok`.
///
/// An uncompressed record can have any size. In a compressed batch, it and those before it must each fit into the
/// decompressor's memory. Messages of magic 0 and 1 are not supported. The receipt still has to be acknowledged.
pub struct PieceReader<'a, 'm, F> {
    consumer: &'a mut ShareConsumer<'m>,
    receipt: Receipt,
    request: Option<Ticket>,
    search: Search<F>,
    result: Option<Result<(), Failure>>,
}

/// Looks for the record in a Fetch response.
struct Search<F> {
    sink: F,
    offset: i64,
    /// The timestamp of the record, once it is found.
    found: Option<i64>,
    throttle_time_ms: i32,
}

#[derive(Clone, Copy)]
enum Failure {
    Client(Error),
    Unreadable(Unreadable),
    /// The response has no batch, for example because of a quota.
    Empty,
}

impl<'a, 'm, F: FnMut(Piece<'_>)> PieceReader<'a, 'm, F> {
    /// Starts to read the record of a receipt into `sink`. It makes one attempt, so no piece is repeated.
    pub fn new(consumer: &'a mut ShareConsumer<'m>, receipt: Receipt, sink: F) -> Self {
        consumer.wants_records = false;
        let search = Search { sink, offset: receipt.first_offset, found: None, throttle_time_ms: 0 };
        let result =
            (receipt.first_offset != receipt.last_offset).then_some(Err(Failure::Client(Invalid::Receipt.into())));
        PieceReader { consumer, receipt, request: None, search, result }
    }

    /// The consumer, whose [results](ShareConsumer::acknowledged) have to be taken in the meantime.
    pub fn consumer(&mut self) -> &mut ShareConsumer<'m> {
        self.consumer
    }

    /// Whether the record is complete and its checksum has matched, once that is known.
    #[must_use]
    pub fn result(&self) -> Option<Result<(), ConsumeError>> {
        let Receipt { topic, partition, first_offset: offset, .. } = self.receipt;
        let topics = &self.consumer.fetcher.cluster.topics;
        Some(self.result?.map_err(|failure| match failure {
            Failure::Client(error) => error.into(),
            Failure::Unreadable(cause) => Problem::Unreadable(cause, offset).of(topics, topic, partition, offset),
            Failure::Empty => Problem::OutOfRange.of(topics, topic, partition, offset),
        }))
    }

    /// Asks for the one batch, on the connection of the record's session.
    #[inline(never)]
    fn send(&mut self) -> Option<Ticket> {
        let (state, cluster) = (self.consumer.partitions.get(self.receipt.slot)?, &mut self.consumer.fetcher.cluster);
        let session = self.consumer.sessions.get(state.socket?)?;
        // This ends the retries for a batch that a quota never admits.
        if self.search.throttle_time_ms > 0 && cluster.is_due(session.held_until) {
            self.result = Some(Err(Failure::Client(EXPIRED)));
            return None;
        }
        let (node, _) = session.peer?;
        let socket = cluster.socket_to(node, Lane::Data)?;
        let version = cluster.version(socket, API, BY_ID..=BY_ID)?;
        let Receipt { partition, first_offset: fetch_offset, .. } = self.receipt;
        let partitions = [FetchPartition { partition, fetch_offset, partition_max_bytes: 1, ..Default::default() }];
        let topics = [FetchTopic { topic_id: state.topic_id, partitions: (&partitions).into(), ..Default::default() }];
        cluster.send(socket, &FetchRequest { topics: (&topics).into(), ..Default::default() }, version, 0)
    }

    fn read(&mut self, ticket: Ticket) -> Option<Result<(), Failure>> {
        let fetcher = &mut self.consumer.fetcher;
        // If the request is lost, so is the session.
        let Status::Arriving { version, len } = fetcher.cluster.status(ticket) else { return None };
        if fetcher.claim(ticket)? {
            fetcher.events = ChunkedEvents::new(len, version).ok();
        }
        let (connection, events) = (fetcher.cluster.connection(ticket.socket)?, fetcher.events.as_mut()?);
        let (window, mut result) = (connection.window(), None);
        match &mut fetcher.field.codecs {
            Some(codecs) => codecs.lend(&mut |codecs| result = self.search.read(events, window, Some(codecs))),
            None => result = self.search.read(events, window, None),
        }
        let result = result?;
        connection.throttle(self.search.throttle_time_ms);
        connection.finish(self.request.take()?.id);
        let is_throttled = matches!(result, Err(Failure::Empty)) && self.search.throttle_time_ms > 0;
        (!is_throttled).then_some(result)
    }

    fn has_session(&self) -> bool {
        let partition = self.consumer.partitions.get(self.receipt.slot);
        partition.is_some_and(|partition| partition.lease == self.receipt.lease && partition.socket.is_some())
    }
}

impl<F> PieceReader<'_, '_, F> {
    fn abandon(&mut self) {
        if let Some(ticket) = self.request.take() {
            self.consumer.fetcher.cluster.abandon(ticket);
        }
    }
}

impl<'m, F: FnMut(Piece<'_>)> Machine<'m> for PieceReader<'_, 'm, F> {
    fn advance(&mut self, now: Time) -> u64 {
        self.consumer.fetcher.begin(now, false);
        match (self.result, self.request) {
            (Some(_), _) => self.abandon(),
            (None, Some(ticket)) => self.result = self.read(ticket),
            (None, None) => self.request = self.send(),
        }
        let wake_at = self.consumer.finish_round();
        if self.result.is_none() && !self.has_session() {
            self.result = Some(Err(Failure::Client(SESSION_LOST)));
        }
        wake_at
    }

    fn socket(&mut self, index: usize) -> Option<Socket<'_, 'm>> {
        self.consumer.socket(index)
    }
}

impl<F> Drop for PieceReader<'_, '_, F> {
    fn drop(&mut self) {
        self.abandon();
    }
}

impl<F: FnMut(Piece<'_>)> Search<F> {
    /// Returns `None` while the window needs more bytes.
    #[inline(never)]
    fn read(
        &mut self,
        events: &mut ChunkedEvents<FetchResponseView<'static>>,
        window: &mut Window<'_>,
        mut decompressor: Option<&mut Decompressor<'_>>,
    ) -> Option<Result<(), Failure>> {
        let failure = loop {
            let next = match &mut decompressor {
                Some(decompressor) => events.next_with(window, decompressor),
                None => events.next(window),
            };
            let mut code = None;
            match &next {
                Ok(Next::More) => return None,
                Ok(Next::Event(Event::FetchResponse(part))) if part.is_start() => {
                    (code, self.throttle_time_ms) = (part.error_code(), part.throttle_time_ms().unwrap_or(0));
                }
                Ok(Next::Event(Event::PartitionData(part))) => code = part.error_code(),
                Ok(Next::Records(Ok(BatchEvent::End))) if self.found.is_some() => return Some(Ok(())),
                Ok(Next::Records(Ok(BatchEvent::End))) => break Failure::Unreadable(Unreadable::Inconsistent),
                Ok(Next::Records(Ok(BatchEvent::Whole(batch)))) => break Failure::Unreadable(unsupported(batch)),
                Ok(Next::Records(Ok(event))) if self.take(event) => events.skip_batch(),
                Ok(Next::Records(Err(error))) => break Failure::Unreadable(Unreadable::Batch(*error)),
                Ok(Next::End) => break Failure::Empty,
                Ok(_) => {}
                Err(error) => break Failure::Client(Error::reading(API, error)),
            }
            if let Some(code) = code.filter(|code| *code != ErrorCode::NONE) {
                break Failure::Client(Error::Broker(API, code));
            }
        };
        Some(Err(failure))
    }

    /// Returns whether the rest of the batch matters only for its checksum.
    fn take(&mut self, event: &BatchEvent<'_>) -> bool {
        match (event, self.found) {
            (&BatchEvent::Piece { part, bytes, left }, Some(timestamp)) => {
                (self.sink)(Piece { part, bytes, left, timestamp })
            }
            (_, Some(_)) => return true,
            (BatchEvent::LargeRecord { numbers, .. }, _) if numbers.offset == self.offset => {
                self.found = Some(numbers.timestamp)
            }
            (BatchEvent::Record(record), _) if record.offset == self.offset => {
                self.take_whole(record);
                return true;
            }
            _ => {}
        }
        false
    }

    fn take_whole(&mut self, record: &Record<'_>) {
        let timestamp = *self.found.insert(record.timestamp);
        let mut pass = |part, bytes: Option<&[u8]>| {
            if let Some(bytes) = bytes {
                (self.sink)(Piece { part, bytes, left: 0, timestamp });
            }
        };
        pass(RecordPart::Key, record.key);
        pass(RecordPart::Value, record.value);
        for header in record.headers {
            pass(RecordPart::HeaderKey, Some(header.key.as_bytes()));
            pass(RecordPart::HeaderValue, header.value);
        }
    }
}

/// Why a batch is not read record by record.
fn unsupported(batch: &RecordBatch<'_>) -> Unreadable {
    match batch.magic() {
        2 => Unreadable::Compressed(batch.codec()),
        _ => Unreadable::TooLarge { needed: batch.size() },
    }
}

impl fmt::Debug for Piece<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Piece({:?}, {} bytes, {} left)", self.part, self.bytes.len(), self.left)
    }
}

impl<F> fmt::Debug for PieceReader<'_, '_, F> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "PieceReader({:?})", self.receipt)
    }
}
