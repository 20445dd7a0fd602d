//! The request engine. Every request of every client goes through these stages:
//!
//! 1. [`Brokers`] supplies a socket, and [`RequestSender::for_api`] chooses the version.
//! 2. [`RequestSender::send`] returns a [`SentRequest`].
//! 3. [`SentRequest::poll_response`] or [`SentRequest::poll_whole_response`] waits for the response, or finds that the
//!    request is lost.
//! 4. A [`BrokerError`](super::BrokerError) says what to do about an error code.
//!
//! A protocol error fails the connection, which reports the error and starts the broker's reconnect backoff. A [`RetryingRequest`]
//! adds a retry backoff, for a request that is repeated as a whole.

use super::backoff::Backoff;
use super::brokers::Brokers;
use super::context::Context;
use super::nodes::KnownBrokers;
use super::socket_pool::SocketPool;
use super::topics::TopicCache;
use crate::connection::{RecordsSplice, Status};
use crate::error::Error;
use crate::platform::HAS_STD;
use crate::slot::SocketSlot;
use core::ops::RangeInclusive;
use core::task::{Poll, ready};
use kafka_view::{ApiKey, ErrorCode, Request};

/// Sends one request on a socket that is ready, in the version that has been chosen for its broker.
#[derive(Clone, Copy)]
pub(crate) struct RequestSender {
    pub socket: SocketSlot,
    pub version: i16,
}

impl RequestSender {
    /// Chooses the highest of `versions` that the broker supports. If it supports none, the connection fails.
    ///
    /// Also returns `None` if the socket had an idle poll, which this interrupts.
    pub fn for_api(
        sockets: &mut SocketPool<'_>,
        socket: SocketSlot,
        api: ApiKey,
        versions: RangeInclusive<i16>,
    ) -> Option<Self> {
        let was_interrupted = sockets.interrupt_idle_poll(socket);
        if was_interrupted {
            return None;
        }
        let connection = &mut sockets[socket].connection;
        match connection.choose_version(api, versions) {
            Ok(version) => Some(RequestSender { socket, version }),
            Err(error) => {
                connection.fail(error);
                None
            }
        }
    }

    /// Sends a request. `wait_ms` extends the timeout, for a long poll. If the request cannot be sent, the connection fails.
    pub fn send<R: Request>(self, sockets: &mut SocketPool<'_>, request: &R, wait_ms: u32) -> Option<SentRequest> {
        trace!("socket {:?} sends {} {}", self.socket, R::API_KEY, self.version);
        let sent = sockets[self.socket].connection.send(request, self.version, wait_ms);
        self.on_send_result(sockets, sent)
    }

    /// Like `send`, without copying the request's records.
    pub fn send_spliced<R: Request>(
        self,
        sockets: &mut SocketPool<'_>,
        request: &R,
        splices: &mut [RecordsSplice],
        wait_ms: u32,
    ) -> Option<SentRequest> {
        trace!("socket {:?} sends {} {}", self.socket, R::API_KEY, self.version);
        let sent = sockets[self.socket].connection.send_spliced(request, self.version, splices, wait_ms);
        self.on_send_result(sockets, sent)
    }

    /// Wraps the correlation ID of a request that was sent, or fails the connection.
    fn on_send_result(self, sockets: &mut SocketPool<'_>, sent: Result<i32, Error>) -> Option<SentRequest> {
        match sent {
            Ok(id) => Some(SentRequest::new(self.socket, id)),
            Err(error) => {
                sockets[self.socket].connection.fail(error);
                None
            }
        }
    }
}

/// A handle to a request in flight: its socket and its correlation ID.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct SentRequest {
    socket: SocketSlot,
    id: i32,
}

/// The version and length of a response whose body is next in its socket's window.
#[derive(Clone, Copy)]
pub(crate) struct ArrivingResponse {
    pub version: i16,
    pub len: usize,
}

/// The topic and broker tables, for the callback that reads a whole response. The callback cannot get all of `Brokers`, because
/// the response borrows one of its sockets.
pub(crate) struct MetadataTables<'a, 'm> {
    pub topics: &'a mut TopicCache<'m>,
    pub nodes: &'a mut KnownBrokers<'m>,
}

/// A request whose response is decoded in one piece, rather than streamed through the window.
pub(crate) trait RequestWithWholeResponse: Request {
    fn throttle_time_ms(response: &Self::Response<'_>) -> i32;
}

macro_rules! whole_responses {
    ($($module:ident::$request:ident,)+) => { $(
        impl RequestWithWholeResponse for kafka_view::messages::$module::$request<'_> {
            fn throttle_time_ms(response: &Self::Response<'_>) -> i32 {
                response.throttle_time_ms
            }
        }
    )+ };
}

whole_responses! {
    consumer_group_heartbeat::ConsumerGroupHeartbeatRequest,
    describe_configs::DescribeConfigsRequest,
    find_coordinator::FindCoordinatorRequest,
    init_producer_id::InitProducerIdRequest,
    list_offsets::ListOffsetsRequest,
    offset_commit::OffsetCommitRequest,
    offset_fetch::OffsetFetchRequest,
    produce::ProduceRequest,
    share_acknowledge::ShareAcknowledgeRequest,
    share_group_heartbeat::ShareGroupHeartbeatRequest,
}

impl SentRequest {
    pub fn new(socket: SocketSlot, id: i32) -> Self {
        SentRequest { socket, id }
    }

    /// The oldest request on a socket and its version, if that request is for `api`.
    pub fn oldest_of_api(sockets: &SocketPool<'_>, socket: SocketSlot, api: ApiKey) -> Option<(Self, i16)> {
        sockets[socket].connection.oldest_request_of_api(api).map(|(id, version)| (SentRequest { socket, id }, version))
    }

    pub fn socket(self) -> SocketSlot {
        self.socket
    }

    pub(super) fn correlation_id(self) -> i32 {
        self.id
    }

    /// Whether the request has been finished, or its connection has closed.
    pub fn is_finished_or_lost(self, sockets: &SocketPool<'_>) -> bool {
        sockets[self.socket].connection.status(self.id) == Status::Lost
    }

    /// Whether the request was sent on the connection that `socket` has now.
    pub fn was_sent_on_connection(self, sockets: &SocketPool<'_>, socket: SocketSlot) -> bool {
        self.socket == socket && sockets[socket].connection.has_sent(self.id)
    }

    /// The length of the response's body, once the body is next in its socket's window.
    pub fn response_len(self, sockets: &SocketPool<'_>) -> Option<usize> {
        match sockets[self.socket].connection.status(self.id) {
            Status::Arriving { len, .. } => Some(len),
            Status::Pending | Status::Lost => None,
        }
    }

    /// Whether part of the request has yet to be written.
    pub fn is_being_written(self, sockets: &SocketPool<'_>) -> bool {
        // Only the latest request on a socket can be partly written.
        let next_request = SentRequest { id: self.id.wrapping_add(1), ..self };
        let is_latest = next_request.is_finished_or_lost(sockets);
        is_latest && sockets[self.socket].connection.is_writing()
    }

    /// Whether the request is lost, and the broker cannot have executed it, because its last byte never reached the network.
    pub fn was_cut_short(self, sockets: &SocketPool<'_>) -> bool {
        sockets[self.socket].connection.was_cut_short(self.id)
    }

    /// Calls `read` whenever part of the response has arrived. The request ends when `read` returns a result.
    ///
    /// # Errors
    ///
    /// The request is lost, or `read` has returned an error, which also fails the connection. So `read` should return a
    /// broker's error code as part of `T`, not as an error.
    pub fn poll_response<'m, T>(
        self,
        brokers: &mut Brokers<'m>,
        read: impl FnOnce(&mut Brokers<'m>, ArrivingResponse) -> Poll<Result<T, Error>>,
    ) -> Poll<Result<T, Error>> {
        let result = match brokers.sockets[self.socket].connection.status(self.id) {
            Status::Pending => return Poll::Pending,
            Status::Lost => Err(brokers.context.last_error_or_timeout()),
            Status::Arriving { version, len } => {
                brokers.context.on_response(HAS_STD && self.retries_last_error(brokers));
                ready!(read(brokers, ArrivingResponse { version, len }))
            }
        };
        self.finish_or_fail_connection(&mut brokers.sockets, result.as_ref().err());
        Poll::Ready(result)
    }

    /// Whether this request repeats one whose error code is the client's last error.
    fn retries_last_error(self, brokers: &Brokers<'_>) -> bool {
        match brokers.context.last_error() {
            // The next request of these APIs may be for other partitions than the one that has failed.
            Some(Error::Broker(ApiKey::FETCH | ApiKey::SHARE_FETCH | ApiKey::LIST_OFFSETS, _)) => false,
            Some(Error::Broker(api, _)) => {
                Self::oldest_of_api(&brokers.sockets, self.socket, api).is_some_and(|(request, _)| request == self)
            }
            _ => false,
        }
    }

    /// Decodes a response that fits into the window once all of it has arrived, and passes it to `read`. Applies the
    /// response's throttle time.
    pub fn poll_whole_response<R: RequestWithWholeResponse, T>(
        self,
        brokers: &mut Brokers<'_>,
        read: impl FnOnce(&R::Response<'_>, MetadataTables<'_, '_>) -> T,
    ) -> Poll<Result<T, Error>> {
        self.poll_response(brokers, |brokers, _| {
            let response = brokers.sockets[self.socket].connection.response::<R>(self.id)?;
            let Some(response) = &response else { return Poll::Pending };
            let value = read(response, MetadataTables { topics: &mut brokers.topics, nodes: &mut brokers.nodes });
            self.apply_throttle(brokers, R::throttle_time_ms(response));
            Poll::Ready(Ok(value))
        })
    }

    /// Finishes the request, or fails its connection with `error`.
    fn finish_or_fail_connection(self, sockets: &mut SocketPool<'_>, error: Option<&Error>) {
        // If the request is lost, its socket may already carry a new connection, which must not be affected.
        if !self.is_finished_or_lost(sockets) {
            let connection = &mut sockets[self.socket].connection;
            match error {
                Some(error) => connection.fail(*error),
                None => connection.finish(self.id),
            }
        }
    }

    /// Holds back the socket's next requests for the `throttle_time_ms` of the response (KIP-219).
    pub fn apply_throttle(self, brokers: &mut Brokers<'_>, throttle_time_ms: i32) {
        if throttle_time_ms > 0 {
            // This error is only the warning limiter's key. It names a fixed API, so that throttling of any API counts as the
            // same warning.
            let key = Error::Broker(ApiKey::API_VERSIONS, ErrorCode::THROTTLING_QUOTA_EXCEEDED);
            warn_if!(
                brokers.admit_broker_warning(self.socket, key),
                "{}: a quota holds back requests for {} ms",
                brokers.peer_name(self.socket),
                throttle_time_ms
            );
        }
        brokers.sockets[self.socket].connection.throttle(throttle_time_ms);
    }

    /// Ends the request. The unread part of its response is skipped whenever it arrives.
    pub fn abandon(self, sockets: &mut SocketPool<'_>) {
        self.finish_or_fail_connection(sockets, None);
    }
}

/// A request that is retried: one attempt at a time, with a backoff between attempts.
#[derive(Debug)]
pub(crate) struct RetryingRequest {
    sent_request: Option<SentRequest>,
    backoff: Backoff,
}

impl RetryingRequest {
    pub const NEW: Self = RetryingRequest { sent_request: None, backoff: Backoff::NONE };

    /// The attempt in flight. Its response blocks the socket until the response is polled.
    pub fn sent_request(&self) -> Option<SentRequest> {
        self.sent_request
    }

    /// Ready when no attempt is in flight, and the backoff has ended.
    pub fn poll_can_send(&self, context: &mut Context<'_>) -> Poll<()> {
        if self.sent_request.is_some() { Poll::Pending } else { context.poll_timer(self.backoff.ends_at()) }
    }

    /// Stores the result of [`RequestSender::send`]. Returns whether an attempt has started.
    pub fn start_attempt(&mut self, sent_request: Option<SentRequest>) -> bool {
        debug_assert!(self.sent_request.is_none(), "the previous attempt should have ended");
        self.sent_request = sent_request;
        sent_request.is_some()
    }

    /// Polls the attempt in flight with `poll`, and forgets the attempt once it has ended. Pending if there is no attempt.
    pub fn poll_attempt<T>(&mut self, poll: impl FnOnce(SentRequest) -> Poll<T>) -> Poll<(SocketSlot, T)> {
        let Some(sent_request) = self.sent_request else { return Poll::Pending };
        let result = ready!(poll(sent_request));
        self.sent_request = None;
        Poll::Ready((sent_request.socket, result))
    }

    /// Resets the backoff, so that the next attempt can start at once.
    pub fn reset_backoff(&mut self) {
        self.backoff = Backoff::NONE;
    }

    /// Starts a backoff that is longer than the previous one.
    pub fn back_off(&mut self, context: &mut Context<'_>) {
        context.back_off(&mut self.backoff);
    }

    /// Like `back_off`, for a request that any broker can answer. After a few failures, another broker gets the request.
    pub fn back_off_or_change_broker(&mut self, brokers: &mut Brokers<'_>) {
        brokers.back_off_or_change_broker(&mut self.backoff);
    }

    /// The backoff, for a request with a schedule of its own.
    pub fn backoff(&mut self) -> &mut Backoff {
        &mut self.backoff
    }

    /// Forgets the attempt in flight without counting a failure, and ends the backoff. All connections must have been closed.
    pub fn on_disconnected(&mut self) {
        self.sent_request = None;
        self.backoff.end_pause();
    }

    /// Abandons the attempt in flight, if there is one.
    pub fn abandon(&mut self, sockets: &mut SocketPool<'_>) {
        if let Some(sent_request) = self.sent_request.take() {
            sent_request.abandon(sockets);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::memory::with_brokers;
    use super::super::nodes::SocketPeer;
    use super::*;
    use crate::error::{NetworkError, ProtocolError};
    use kafka_view::messages::init_producer_id::InitProducerIdRequest;

    const SOCKET: SocketSlot = SocketSlot::FIRST;
    const API: ApiKey = ApiKey::INIT_PRODUCER_ID;

    /// Writes the pending request, and receives `body` as its response.
    fn answer(brokers: &mut Brokers<'_>, id: u8, body: &[u8]) {
        let mut socket = brokers.socket_for_io(SOCKET);
        socket.written(usize::MAX);
        let frame = [&[0, 0, 0, 4 + body.len() as u8, 0, 0, 0, id], body].concat();
        socket.input()[..frame.len()].copy_from_slice(&frame);
        socket.received(frame.len());
        brokers.sockets[SOCKET].connection.advance_login_and_timers(0);
    }

    /// Connects to a broker that has only version 0 of the API. Its ApiVersions request has the correlation ID `id`.
    fn connect(brokers: &mut Brokers<'_>, id: u8) {
        brokers.sockets[SOCKET].open(SocketPeer::Bootstrap(0));
        brokers.socket_for_io(SOCKET).connected();
        brokers.sockets[SOCKET].connection.advance_login_and_timers(0);
        answer(brokers, id, &[0, 0, 0, 0, 0, 1, 0, API.0 as u8, 0, 0, 0, 0]);
    }

    fn send(brokers: &mut Brokers<'_>) -> RetryingRequest {
        let mut request = RetryingRequest::NEW;
        let sender = RequestSender::for_api(&mut brokers.sockets, SOCKET, API, 0..=4).unwrap();
        assert!(request.start_attempt(sender.send(&mut brokers.sockets, &InitProducerIdRequest::idempotent(), 0)));
        request
    }

    fn poll(request: &mut RetryingRequest, brokers: &mut Brokers<'_>) -> Poll<Result<i64, Error>> {
        let poll = |sent_request: SentRequest| {
            sent_request.poll_whole_response::<InitProducerIdRequest<'_>, _>(brokers, |id, _| id.producer_id)
        };
        request.poll_attempt(poll).map(|(_, result)| result)
    }

    #[test]
    fn a_response_is_read_once_and_throttles_its_socket() {
        with_brokers(|brokers| {
            connect(brokers, 0);
            let mut request = send(brokers);
            assert!(poll(&mut request, brokers).is_pending());
            assert!(request.poll_can_send(&mut brokers.context).is_pending());
            answer(brokers, 1, &[0, 0, 0, 50, 0, 0, 0, 0, 0, 0, 0, 0, 0, 7, 0, 0]);
            assert_eq!([(); 2].map(|()| poll(&mut request, brokers)), [Poll::Ready(Ok(7)), Poll::Pending]);
            let connection = &mut brokers.sockets[SOCKET].connection;
            let is_ready = [49, 50].map(|now| {
                connection.advance_login_and_timers(now);
                connection.is_ready()
            });
            assert_eq!(is_ready, [false, true]);
        });
    }

    #[test]
    fn a_malformed_response_or_a_missing_version_fails_the_connection() {
        with_brokers(|brokers| {
            connect(brokers, 0);
            let mut request = send(brokers);
            let malformed = Error::from(ProtocolError::Malformed(API));
            answer(brokers, 1, &[0]);
            assert_eq!(poll(&mut request, brokers), Poll::Ready(Err(malformed)));
            assert_eq!(brokers.sockets[SOCKET].connection.error(), Some(malformed));
        });
        with_brokers(|brokers| {
            connect(brokers, 0);
            assert!(RequestSender::for_api(&mut brokers.sockets, SOCKET, API, 1..=4).is_none());
            assert_eq!(brokers.sockets[SOCKET].connection.error(), Some(Error::Unsupported(API)));
        });
    }

    #[test]
    fn a_lost_request_has_its_cause_and_leaves_the_next_connection_alone() {
        with_brokers(|brokers| {
            connect(brokers, 0);
            let mut request = send(brokers);
            brokers.socket_for_io(SOCKET).closed();
            brokers.update_reconnect_backoff(SOCKET);
            connect(brokers, 2);
            assert_eq!(poll(&mut request, brokers), Poll::Ready(Err(NetworkError::Closed.into())));
            assert!(brokers.sockets[SOCKET].connection.is_ready());
        });
    }
}
