//! Streams an acquired record that is larger than the record buffer. A program that does not use this links none of it.

use super::receipt::{EXPIRED, Receipt, SESSION_LOST};
use super::sessions::Sessions;
use super::state::ShareConsumer;
use crate::cluster::{Brokers, Channel, Lane, Ticket};
use crate::error::{Error, Invalid, ProtocolError};
use crate::fetched::{BY_ID, ConsumeError, Problem, Unreadable};
use crate::machine::{Machine, Socket};
use crate::slot::SocketSlot;
use crate::time::Time;
use core::fmt;
use core::task::{Poll, ready};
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
    progress: Progress,
    search: Search<F>,
}

#[derive(Clone, Copy)]
enum Progress {
    Unsent,
    Sent(Ticket),
    Done(Result<(), Failure>),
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
        consumer.set_wants_records(false);
        let (offset, last) = receipt.offsets().into_inner();
        let progress = if offset == last { Progress::Unsent } else { Progress::failed(Invalid::Receipt.into()) };
        PieceReader { consumer, receipt, progress, search: Search { sink, offset, found: None, throttle_time_ms: 0 } }
    }

    /// The consumer, whose [results](ShareConsumer::acknowledged) have to be taken in the meantime.
    pub fn consumer(&mut self) -> &mut ShareConsumer<'m> {
        self.consumer
    }

    /// Whether the record is complete and its checksum has matched, once that is known.
    #[must_use]
    pub fn result(&self) -> Option<Result<(), ConsumeError>> {
        let (Progress::Done(result), topics) = (self.progress, self.consumer.topics()) else { return None };
        Some(result.map_err(|failure| match failure {
            Failure::Client(error) => error.into(),
            Failure::Unreadable(cause) => self.receipt.error(topics, Problem::Unreadable(cause, self.search.offset)),
            Failure::Empty => self.receipt.error(topics, Problem::OutOfRange),
        }))
    }
}

impl<F> PieceReader<'_, '_, F> {
    /// Ends the attempt, and skips what is left of its response.
    fn abandon(&mut self) {
        if let Progress::Sent(ticket) = core::mem::replace(&mut self.progress, Progress::failed(SESSION_LOST)) {
            ticket.abandon(&mut self.consumer.brokers().links);
        }
    }
}

impl<'m, F: FnMut(Piece<'_>)> Machine<'m> for PieceReader<'_, 'm, F> {
    fn advance(&mut self, now: Time) -> u64 {
        let wake_at = self.consumer.round(now, |brokers, sessions| {
            self.progress = match self.progress {
                Progress::Unsent => self.search.send(brokers, sessions, &self.receipt),
                Progress::Sent(ticket) => self.search.receive(brokers, sessions, ticket),
                done @ Progress::Done(_) => done,
            };
        });
        if !matches!(self.progress, Progress::Done(_)) && session_of(self.consumer.sessions(), &self.receipt).is_none()
        {
            self.abandon();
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

impl Progress {
    fn failed(error: Error) -> Self {
        Progress::Done(Err(Failure::Client(error)))
    }
}

fn session_of(sessions: &Sessions<'_>, receipt: &Receipt) -> Option<SocketSlot> {
    let (slot, lease) = receipt.lease();
    sessions.partitions.checked(slot)?.socket_for(lease)
}

impl<F: FnMut(Piece<'_>)> Search<F> {
    /// Asks for the one batch, on the connection of the record's session.
    fn send(&self, brokers: &mut Brokers<'_>, sessions: &Sessions<'_>, receipt: &Receipt) -> Progress {
        let Some(session) = session_of(sessions, receipt).map(|socket| &sessions.sockets[socket]) else {
            return Progress::failed(SESSION_LOST);
        };
        // This ends the retries for a batch that a quota never admits.
        if self.throttle_time_ms > 0 && brokers.context.poll_timer(session.held_until()).is_ready() {
            return Progress::failed(EXPIRED);
        }
        let (partition, topic_id) = (receipt.partition(), sessions.partitions[receipt.lease().0].topic_id());
        let partitions =
            [FetchPartition { partition, fetch_offset: self.offset, partition_max_bytes: 1, ..Default::default() }];
        let topics = [FetchTopic { topic_id, partitions: (&partitions).into(), ..Default::default() }];
        let request = FetchRequest { topics: (&topics).into(), ..Default::default() };
        let socket = session.peer().and_then(|peer| brokers.socket_to(peer.node, Lane::Data));
        let channel = socket.and_then(|socket| Channel::open(&mut brokers.links, socket, API, BY_ID..=BY_ID));
        channel
            .and_then(|channel| channel.send(&mut brokers.links, &request, 0))
            .map_or(Progress::Unsent, Progress::Sent)
    }

    fn receive(&mut self, brokers: &mut Brokers<'_>, sessions: &mut Sessions<'_>, ticket: Ticket) -> Progress {
        let result = ticket.poll(brokers, |brokers, arriving| {
            let (events, codecs) = ready!(sessions.fetcher.poll_lend(&brokers.links, ticket, arriving));
            let (events, mut result) = (events.ok_or(ProtocolError::Malformed(API))?, Poll::Pending);
            let window = brokers.links[ticket.socket()].connection.window();
            match codecs {
                Some(codecs) => codecs.lend(&mut |codecs| result = self.read(events, window, Some(codecs))),
                None => result = self.read(events, window, None),
            }
            let result = ready!(result);
            ticket.throttle(brokers, self.throttle_time_ms);
            Poll::Ready(Ok(result))
        });
        match result {
            Poll::Pending => Progress::Sent(ticket),
            Poll::Ready(Ok(Err(Failure::Empty))) if self.throttle_time_ms > 0 => Progress::Unsent,
            Poll::Ready(Ok(result)) => Progress::Done(result),
            // The session ends with its connection.
            Poll::Ready(Err(_)) => Progress::failed(SESSION_LOST),
        }
    }

    fn read(
        &mut self,
        events: &mut ChunkedEvents<FetchResponseView<'static>>,
        window: &mut Window<'_>,
        mut decompressor: Option<&mut Decompressor<'_>>,
    ) -> Poll<Result<(), Failure>> {
        let failure = loop {
            let next = match &mut decompressor {
                Some(decompressor) => events.next_with(window, decompressor),
                None => events.next(window),
            };
            let mut code = None;
            match &next {
                Ok(Next::More) => return Poll::Pending,
                Ok(Next::Event(Event::FetchResponse(part))) if part.is_start() => {
                    (code, self.throttle_time_ms) = (part.error_code(), part.throttle_time_ms().unwrap_or(0));
                }
                Ok(Next::Event(Event::PartitionData(part))) => code = part.error_code(),
                Ok(Next::Records(Ok(BatchEvent::End))) if self.found.is_some() => return Poll::Ready(Ok(())),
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
        Poll::Ready(Err(failure))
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
