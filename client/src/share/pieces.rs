//! Streams an acquired record that is larger than the record buffer.
//!
//! The reader fetches the record's batch on the connection of the record's session, and passes the record's bytes on as they
//! arrive. A program that does not use the reader links none of this code.

use super::receipt::{LOCK_EXPIRED, Receipt, SESSION_LOST};
use super::sessions::ShareSessions;
use super::state::ShareConsumer;
use crate::cluster::{Brokers, ConnectionKind, RequestSender, SentRequest};
use crate::error::{Error, Invalid, ProtocolError};
use crate::fetched::{ConsumeError, FIRST_FETCH_VERSION_WITH_TOPIC_IDS, PartitionError, Unreadable};
use crate::machine::{Machine, Socket};
use crate::time::Time;
use core::fmt;
use core::task::{Poll, ready};
use kafka_view::DecodeErrorKind::Compressed;
use kafka_view::compression::Decompressor;
use kafka_view::events::Next;
use kafka_view::messages::fetch::{
    FetchPartition, FetchRequest, FetchResponseEvent as Event, FetchResponseView, FetchTopic,
};
use kafka_view::records::{BatchEvent, Record, RecordPart};
use kafka_view::{ApiKey, ChunkedEvents, DecodeError, ErrorCode, ReadError, Window};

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

/// Fetches one acquired record again, and passes it on in pieces. Drive the reader instead of its consumer until the reader has a
/// result.
///
/// **The pieces come before the checksum of their batch.** Act on them only once the result is `Ok`.
///
/// An uncompressed record can have any size. In a compressed batch, the record and each record before it must fit into the
/// decompressor's memory. Messages of magic 0 and 1 are not supported. The receipt still has to be acknowledged.
pub struct PieceReader<'a, 'm, F> {
    consumer: &'a mut ShareConsumer<'m>,
    receipt: Receipt,
    state: PieceFetchState,
    extractor: RecordPieceExtractor<F>,
}

/// The state of the Fetch for the record.
#[derive(Clone, Copy)]
enum PieceFetchState {
    Unsent,
    Sent(SentRequest),
    Done(Result<(), PieceFailure>),
}

/// Looks for the record in a Fetch response, and passes its pieces to `sink`.
struct RecordPieceExtractor<F> {
    sink: F,
    offset: i64,
    /// The timestamp of the record, once it is found.
    record_timestamp: Option<i64>,
    throttle_time_ms: i32,
}

/// Why the record could not be read.
#[derive(Clone, Copy)]
enum PieceFailure {
    Client(Error),
    Unreadable(Unreadable),
    /// The response has no batch, for example because of a quota.
    NoBatch,
}

impl<'a, 'm, F: FnMut(Piece<'_>)> PieceReader<'a, 'm, F> {
    /// Starts to read the record of a receipt into `sink`. The reader makes one attempt, so no piece is repeated.
    pub fn new(consumer: &'a mut ShareConsumer<'m>, receipt: Receipt, sink: F) -> Self {
        consumer.set_wants_records(false);
        let (offset, last) = receipt.offsets().into_inner();
        let state =
            if offset == last { PieceFetchState::Unsent } else { PieceFetchState::failed(Invalid::Receipt.into()) };
        PieceReader {
            consumer,
            receipt,
            state,
            extractor: RecordPieceExtractor { sink, offset, record_timestamp: None, throttle_time_ms: 0 },
        }
    }

    /// The consumer, whose [results](ShareConsumer::acknowledged) you still have to take while the reader runs.
    pub fn consumer(&mut self) -> &mut ShareConsumer<'m> {
        self.consumer
    }

    /// The result, once it is known. `Ok` means that the record is complete, and that the checksum of its batch has matched.
    #[must_use]
    pub fn result(&self) -> Option<Result<(), ConsumeError>> {
        let PieceFetchState::Done(result) = self.state else { return None };
        let topics = self.consumer.topics();
        Some(result.map_err(|failure| match failure {
            PieceFailure::Client(error) => error.into(),
            PieceFailure::Unreadable(cause) => {
                self.receipt.as_consume_error(topics, PartitionError::Unreadable(cause, self.extractor.offset))
            }
            PieceFailure::NoBatch => self.receipt.as_consume_error(topics, PartitionError::OutOfRange),
        }))
    }
}

impl<F> PieceReader<'_, '_, F> {
    /// Ends the attempt, and skips what is left of its response.
    fn abandon_fetch(&mut self) {
        if let PieceFetchState::Sent(sent_request) = self.state {
            sent_request.abandon(&mut self.consumer.brokers().sockets);
        }
        self.state = PieceFetchState::failed(SESSION_LOST);
    }
}

impl<'m, F: FnMut(Piece<'_>)> Machine<'m> for PieceReader<'_, 'm, F> {
    fn advance(&mut self, now: Time) -> u64 {
        let wake_at = self.consumer.step(now, |brokers, sessions| {
            self.state = match self.state {
                PieceFetchState::Unsent => self.extractor.send_fetch(brokers, sessions, &self.receipt),
                PieceFetchState::Sent(sent_request) => {
                    self.extractor.receive_fetch_response(brokers, sessions, sent_request)
                }
                done @ PieceFetchState::Done(_) => done,
            };
        });
        let is_done = matches!(self.state, PieceFetchState::Done(_));
        if !is_done && self.consumer.sessions().socket_for_receipt(&self.receipt).is_none() {
            self.abandon_fetch();
        }
        wake_at
    }

    fn socket(&mut self, index: usize) -> Option<Socket<'_, 'm>> {
        self.consumer.socket(index)
    }
}

impl<F> Drop for PieceReader<'_, '_, F> {
    fn drop(&mut self) {
        self.abandon_fetch();
    }
}

impl PieceFetchState {
    fn failed(error: Error) -> Self {
        PieceFetchState::Done(Err(PieceFailure::Client(error)))
    }
}

impl<F: FnMut(Piece<'_>)> RecordPieceExtractor<F> {
    /// Fetches only the record's batch, on the connection of the record's session.
    fn send_fetch(
        &self,
        brokers: &mut Brokers<'_>,
        sessions: &ShareSessions<'_>,
        receipt: &Receipt,
    ) -> PieceFetchState {
        let Some(socket) = sessions.socket_for_receipt(receipt) else { return PieceFetchState::failed(SESSION_LOST) };
        let session = &sessions.sockets[socket];
        // A throttled Fetch is retried. Stop once the locks have expired, because the quota may never admit the batch.
        if self.throttle_time_ms > 0 && brokers.context.poll_timer(session.receipts_expire_at()).is_ready() {
            return PieceFetchState::failed(LOCK_EXPIRED);
        }
        let partition = receipt.partition();
        let topic_id = sessions.partitions[receipt.slot()].topic_id();
        let partitions =
            [FetchPartition { partition, fetch_offset: self.offset, partition_max_bytes: 1, ..Default::default() }];
        let topics = [FetchTopic { topic_id, partitions: (&partitions).into(), ..Default::default() }];
        let request = FetchRequest { topics: (&topics).into(), ..Default::default() };
        let socket =
            session.connection().and_then(|connection| brokers.socket_to(connection.node, ConnectionKind::Data));
        let sender = socket.and_then(|socket| {
            RequestSender::for_api(
                &mut brokers.sockets,
                socket,
                API,
                FIRST_FETCH_VERSION_WITH_TOPIC_IDS..=FIRST_FETCH_VERSION_WITH_TOPIC_IDS,
            )
        });
        let Some(sender) = sender else { return PieceFetchState::Unsent };
        match sender.send(&mut brokers.sockets, &request, 0) {
            Some(sent_request) => PieceFetchState::Sent(sent_request),
            None => PieceFetchState::Unsent,
        }
    }

    fn receive_fetch_response(
        &mut self,
        brokers: &mut Brokers<'_>,
        sessions: &mut ShareSessions<'_>,
        sent_request: SentRequest,
    ) -> PieceFetchState {
        let result = sent_request.poll_response(brokers, |brokers, arriving| {
            let (events, codecs) =
                ready!(sessions.fetcher.poll_lend_decoders(&brokers.sockets, sent_request, arriving));
            let events = events.ok_or(ProtocolError::Malformed(API))?;
            let mut result = Poll::Pending;
            let window = brokers.sockets[sent_request.socket()].connection.window();
            match codecs {
                Some(codecs) => {
                    codecs.lend(&mut |codecs| result = self.stream_record_from_response(events, window, Some(codecs)))
                }
                None => result = self.stream_record_from_response(events, window, None),
            }
            let result = ready!(result);
            sent_request.apply_throttle(brokers, self.throttle_time_ms);
            Poll::Ready(Ok(result))
        });
        match result {
            Poll::Pending => PieceFetchState::Sent(sent_request),
            Poll::Ready(Ok(Err(PieceFailure::NoBatch))) if self.throttle_time_ms > 0 => PieceFetchState::Unsent,
            Poll::Ready(Ok(result)) => PieceFetchState::Done(result),
            // The session ends with its connection.
            Poll::Ready(Err(_)) => PieceFetchState::failed(SESSION_LOST),
        }
    }

    /// Reads the response up to the end of its first batch.
    fn stream_record_from_response(
        &mut self,
        events: &mut ChunkedEvents<FetchResponseView<'static>>,
        window: &mut Window<'_>,
        mut decompressor: Option<&mut Decompressor<'_>>,
    ) -> Poll<Result<(), PieceFailure>> {
        let failure = loop {
            let next = match &mut decompressor {
                Some(decompressor) => events.next_with(window, decompressor),
                None => events.next(window),
            };
            let mut code = None;
            match &next {
                Ok(Next::More) => return Poll::Pending,
                Ok(Next::Event(Event::FetchResponse(part))) if part.is_start() => {
                    code = part.error_code();
                    self.throttle_time_ms = part.throttle_time_ms().unwrap_or(0);
                }
                Ok(Next::Event(Event::PartitionData(part))) => code = part.error_code(),
                Ok(Next::Records(Ok(BatchEvent::End))) if self.record_timestamp.is_some() => {
                    return Poll::Ready(Ok(()));
                }
                Ok(Next::Records(Ok(BatchEvent::End))) => break PieceFailure::Unreadable(Unreadable::Inconsistent),
                Ok(Next::Records(Ok(event))) => {
                    let is_record_complete = self.emit_pieces_of_event(event);
                    if is_record_complete {
                        events.skip_batch();
                    }
                }
                Ok(Next::Records(Err(ReadError::Decode(DecodeError { kind: Compressed(codec), .. })))) => {
                    break PieceFailure::Unreadable(Unreadable::Compressed(*codec));
                }
                Ok(Next::Records(Err(error))) => break PieceFailure::Unreadable(Unreadable::Batch(*error)),
                Ok(Next::End) => break PieceFailure::NoBatch,
                Ok(_) => {}
                Err(error) => break PieceFailure::Client(Error::from_read_error(API, error)),
            }
            if let Some(code) = code.filter(|code| *code != ErrorCode::NONE) {
                break PieceFailure::Client(Error::Broker(API, code));
            }
        };
        Poll::Ready(Err(failure))
    }

    /// Passes the event's bytes to `sink` if they belong to the wanted record. Returns whether the record is complete, so that
    /// only the checksum is left to read.
    fn emit_pieces_of_event(&mut self, event: &BatchEvent<'_>) -> bool {
        match (event, self.record_timestamp) {
            (&BatchEvent::Piece { part, bytes, left }, Some(timestamp)) => {
                (self.sink)(Piece { part, bytes, left, timestamp })
            }
            (_, Some(_)) => return true,
            (BatchEvent::LargeRecord { numbers, .. }, _) if numbers.offset == self.offset => {
                self.record_timestamp = Some(numbers.timestamp)
            }
            (BatchEvent::Record(record), _) if record.offset == self.offset => {
                self.emit_whole_record(record);
                return true;
            }
            _ => {}
        }
        false
    }

    fn emit_whole_record(&mut self, record: &Record<'_>) {
        let timestamp = record.timestamp;
        self.record_timestamp = Some(timestamp);
        let mut emit = |part, bytes: Option<&[u8]>| {
            if let Some(bytes) = bytes {
                (self.sink)(Piece { part, bytes, left: 0, timestamp });
            }
        };
        emit(RecordPart::Key, record.key);
        emit(RecordPart::Value, record.value);
        for header in record.headers {
            emit(RecordPart::HeaderKey, Some(header.key.as_bytes()));
            emit(RecordPart::HeaderValue, header.value);
        }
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
