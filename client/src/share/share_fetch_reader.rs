//! Reads a ShareFetch response, which can have any size, as a stream of events.
//!
//! For each partition, the records come first and go into the record buffer as far as they fit. The acquired ranges follow,
//! and go into the range table. Once the reader has started on a response, it never waits for the application, because
//! heartbeat responses may follow on the same connection.

use super::application::ApplicationState;
use super::feedback::FetchSupply;
use super::idle_poll;
use super::locks::AcquisitionLocks;
use super::ranges::{AcquiredRange, RangeTableSpan};
use super::receipt::{MALFORMED, error_code_to_result};
use super::response_shape::ResponseShape;
use super::session::ShareSession;
use super::sessions::ShareSessions;
use super::slow_response::SlowResponseDetector;
use crate::cluster::{ArrivingResponse, Backoff, BrokerError, Brokers, SentRequest};
use crate::connection::chunked_response_decoder;
use crate::error::{Error, Resource};
use crate::fetched::{FetchPosition, INITIAL_FETCH_LEN, WhenBufferFull};
use crate::platform::{HostOnly, IS_HOST};
use crate::slot::{PartitionSlot, SocketSlot};
use core::task::{Poll, ready};
use kafka_view::events::Next;
use kafka_view::messages::share_fetch::{ShareFetchResponseEvent as Event, ShareFetchResponseView};
use kafka_view::{ApiKey, ChunkedEvents, ErrorCode, Uuid};

const API: ApiKey = ApiKey::SHARE_FETCH;

/// Transferring a response may take this fraction of the lock duration (a quarter), because the jobs need half of the duration.
pub(super) const RESPONSES_PER_LOCK_DURATION: u32 = 4;

/// Reads the ShareFetch responses of one lane.
pub(super) struct ShareFetchReader {
    summary: ShareFetchSummary,
    /// The rows of the range table that the response can still fill.
    free_rows: RangeTableSpan,
    /// The last acquired offset of the current partition, or -1.
    last_acquired_offset: i64,
    /// When the locks on the response's records expire.
    locked_until: u64,
    slow_response: SlowResponseDetector,
    /// The ID of the current topic.
    topic_id: Uuid,
    events: Option<ChunkedEvents<ShareFetchResponseView<'static>>>,
}

/// What the partitions of a ShareFetch response have shown so far. The reader acts on it at the end of the response.
struct ShareFetchSummary {
    supply: FetchSupply,
    /// Whether the response has an error for a partition that the session should not have.
    has_error_for_unknown_partition: bool,
    /// The latest error of a partition, with the backoff from that partition's earlier failures.
    partition_error: Option<(ErrorCode, Backoff)>,
    /// The number of acquired ranges that did not fit into the range table.
    dropped_range_count: u32,
    shape: HostOnly<ResponseShape>,
}

impl ShareFetchSummary {
    const EMPTY: Self = ShareFetchSummary {
        supply: FetchSupply::NONE,
        has_error_for_unknown_partition: false,
        partition_error: None,
        dropped_range_count: 0,
        shape: HostOnly::NONE,
    };
}

impl Default for ShareFetchReader {
    fn default() -> Self {
        ShareFetchReader {
            summary: ShareFetchSummary::EMPTY,
            free_rows: RangeTableSpan::EMPTY,
            last_acquired_offset: -1,
            locked_until: 0,
            slow_response: SlowResponseDetector::new(0, 0),
            topic_id: Uuid::ZERO,
            events: None,
        }
    }
}

impl ShareFetchReader {
    /// Whether the latest response has acquired records.
    pub fn has_acquired_records(&self) -> bool {
        self.summary.supply.offset_count > 0
    }

    /// What the latest response has supplied.
    pub fn supply(&self) -> &FetchSupply {
        &self.summary.supply
    }

    /// Reads what has arrived of the response to `request`. The result is the response's error code.
    pub fn poll_response(
        &mut self,
        brokers: &mut Brokers<'_>,
        sessions: &mut ShareSessions<'_>,
        app: &ApplicationState,
        request: SentRequest,
    ) -> Poll<Result<ErrorCode, Error>> {
        let socket = request.socket();
        request.poll_response(brokers, |brokers, arriving| {
            ready!(poll_room_for_whole_batches(brokers, sessions, app, socket));
            let is_new_response = ready!(sessions.fetcher.poll_claim_lane(&brokers.sockets, request));
            if is_new_response {
                self.start_response(brokers, sessions, socket, arriving);
            } else if IS_HOST {
                self.resume_response(sessions, socket);
            }
            let result = self.read_events(brokers, sessions, request);
            if result.is_pending() {
                self.fail_if_transfer_too_slow(brokers, sessions, app, socket, arriving)?;
            }
            result
        })
    }

    fn start_response(
        &mut self,
        brokers: &Brokers<'_>,
        sessions: &mut ShareSessions<'_>,
        socket: SocketSlot,
        arriving: ArrivingResponse,
    ) {
        sessions.sockets[socket].is_awaiting_whole_batches = false;
        self.summary = ShareFetchSummary::EMPTY;
        self.summary.shape = HostOnly::new(ResponseShape::default);
        self.free_rows = sessions.free_range_rows(socket);
        self.slow_response = SlowResponseDetector::new(arriving.len, brokers.context.now());
        self.events = chunked_response_decoder(arriving.len, arriving.version);
    }

    /// Finds free rows again, because the responses in other lanes may have added ranges since the previous step.
    fn resume_response(&mut self, sessions: &mut ShareSessions<'_>, socket: SocketSlot) {
        if sessions.partitions.active().all(|partition| !partition.unread.overlaps(&self.free_rows)) {
            return;
        }
        self.free_rows = sessions.free_range_rows(socket);
        if let Some(slot) = sessions.fetcher.response(socket).partition() {
            sessions.ranges.move_to_free_rows(&mut sessions.partitions[slot].unread, &mut self.free_rows);
        }
    }

    /// Fails a response whose locks would expire before it has arrived. Failing helps only if a retry can be much smaller, so a
    /// response of up to twice the smallest size is never failed.
    fn fail_if_transfer_too_slow(
        &mut self,
        brokers: &Brokers<'_>,
        sessions: &ShareSessions<'_>,
        app: &ApplicationState,
        socket: SocketSlot,
        arriving: ArrivingResponse,
    ) -> Result<(), Error> {
        let period_ms = sessions.lock_ms() / RESPONSES_PER_LOCK_DURATION;
        let smallest_response_len = sessions.fetcher.store.latest_batch_len().max(INITIAL_FETCH_LEN) as usize;
        if arriving.len / 2 <= smallest_response_len || period_ms == 0 {
            return Ok(());
        }
        let unread_len = brokers.sockets[socket].connection.unread_response_len();
        let now = brokers.context.now();
        let is_too_slow =
            self.slow_response.check_outlasts_locks(&app.job_time, unread_len, now, period_ms, self.locked_until);
        if is_too_slow { Err(Error::TimedOut) } else { Ok(()) }
    }

    fn read_events(
        &mut self,
        brokers: &mut Brokers<'_>,
        sessions: &mut ShareSessions<'_>,
        request: SentRequest,
    ) -> Poll<Result<ErrorCode, Error>> {
        let socket = request.socket();
        loop {
            ready!(sessions.fetcher.poll_records(&mut brokers.sockets, request, None, WhenBufferFull::Withhold));
            let next = self.events.as_mut().ok_or(MALFORMED)?.next_part(brokers.sockets[socket].connection.window());
            let (event, records_len) = match &next {
                Ok((Next::Event(event), records_len)) => (event, *records_len),
                Ok((Next::End, _)) => return Poll::Ready(Ok(self.finish_response(brokers, sessions, socket))),
                Ok(_) => return Poll::Pending,
                Err(error) => return Poll::Ready(Err(Error::from_read_error(API, error))),
            };
            sessions.fetcher.response(socket).records.start_records_field(records_len);
            if let Some(shape) = self.summary.shape.get_mut() {
                shape.add_records(records_len);
            }
            match event {
                Event::ShareFetchResponse(part) if part.is_start() => {
                    let code = part.error_code().unwrap_or_default();
                    let lock_ms = part.acquisition_lock_timeout_ms().unwrap_or(0);
                    let throttle_time_ms = part.throttle_time_ms().unwrap_or(0);
                    request.apply_throttle(brokers, throttle_time_ms);
                    self.summary.supply.throttle_ms = throttle_time_ms.max(0).unsigned_abs();
                    if !code.is_ok() {
                        return Poll::Ready(Ok(code));
                    }
                    sessions.set_lock_ms(lock_ms);
                    self.locked_until = estimate_lock_expiry(brokers, sessions, socket);
                    sessions.sockets[socket].is_socket_contended = brokers.sockets[socket].is_draining();
                }
                Event::ShareFetchableTopicResponse(part) => {
                    self.topic_id = part.topic_id().unwrap_or(self.topic_id);
                }
                Event::PartitionData(part) => {
                    let is_end = part.is_end();
                    if let (Some(index), Some(code), Some(ack_code)) =
                        (part.partition_index(), part.error_code(), part.acknowledge_error_code())
                    {
                        self.summary.supply.has_partition_error |= !code.is_ok();
                        match sessions.find_partition(&brokers.topics, socket, &self.topic_id, index) {
                            Some(slot) => {
                                sessions.on_ack_result(slot, error_code_to_result(ack_code));
                                self.start_partition(brokers, sessions, socket, slot, code);
                            }
                            None => self.summary.has_error_for_unknown_partition |= !code.is_ok(),
                        }
                    }
                    if let Some(slot) = sessions.fetcher.response(socket).partition().filter(|_| is_end) {
                        sessions.fetcher.response(socket).set_partition(None);
                        self.finish_partition(sessions, slot);
                    }
                }
                // Ranges are ignored if their partition is not being stored. The locks on those records are left to expire.
                Event::AcquiredRecords(part) => {
                    self.summary.supply.has_range = true;
                    if let (Some(slot), Some(acquired)) = (sessions.fetcher.response(socket).partition(), part.whole())
                    {
                        let range = AcquiredRange {
                            first: acquired.first_offset,
                            last: acquired.last_offset,
                            delivery_count: acquired.delivery_count,
                        };
                        self.store_acquired_range(brokers, sessions, slot, range)?;
                    }
                }
                _ => {}
            }
        }
    }

    /// Handles a partition's error `code`. Without an error, it prepares to store the partition's records, unless the partition
    /// still has unread records from an earlier response.
    fn start_partition(
        &mut self,
        brokers: &mut Brokers<'_>,
        sessions: &mut ShareSessions<'_>,
        socket: SocketSlot,
        slot: PartitionSlot,
        code: ErrorCode,
    ) {
        let partition = &mut sessions.partitions[slot];
        let cursor = &mut sessions.fetcher.cursors[slot];
        if !code.is_ok() {
            self.summary.partition_error = Some((code, cursor.backoff));
            let broker_error = BrokerError::new(API, code);
            broker_error.log_for_partition(brokers, socket, slot);
            cursor.on_error_code(brokers, broker_error, slot, Some(socket));
        } else if !partition.has_unread_records() {
            partition.unread = self.free_rows.empty_at_start();
            partition.locks = AcquisitionLocks::held_until(self.locked_until);
            cursor.seek(FetchPosition::at(partition.predicted_acquire_offset()));
            cursor.await_response_on(socket);
            cursor.backoff = Backoff::NONE;
            brokers.context.on_partition_fetched(slot);
            self.last_acquired_offset = -1;
            sessions.fetcher.response(socket).set_partition(Some(slot));
        }
    }

    fn store_acquired_range(
        &mut self,
        brokers: &Brokers<'_>,
        sessions: &mut ShareSessions<'_>,
        slot: PartitionSlot,
        range: AcquiredRange,
    ) -> Result<(), Error> {
        let is_valid = self.last_acquired_offset < range.first && range.first <= range.last && range.last < i64::MAX;
        self.last_acquired_offset = range.last;
        if !is_valid {
            return Err(MALFORMED);
        }
        self.summary.supply.add_range(range);
        if let Some(shape) = self.summary.shape.get_mut() {
            shape.add_acquired_offsets(range.offset_count());
        }
        let stored = sessions.ranges.push(&mut sessions.partitions[slot].unread, &mut self.free_rows, range);
        // Only a broker that exceeds `max_records` fills the table. The locks on the excess records are left to expire.
        if stored.is_err() {
            warn_if!(
                self.summary.dropped_range_count == 0,
                "{}: the response has too many ranges, so its offsets from {} on are dropped",
                brokers.topics.partition_name(slot),
                range.first
            );
            self.summary.dropped_range_count = self.summary.dropped_range_count.saturating_add(1);
        }
        Ok(())
    }

    /// Makes a partition's records available. If its first acquired records were dropped, they are fetched again.
    pub fn finish_partition(&self, sessions: &mut ShareSessions<'_>, slot: PartitionSlot) {
        sessions.fetcher.store.release_partition(slot);
        let cursor = &mut sessions.fetcher.cursors[slot];
        cursor.stop_awaiting_response();
        let stored_until = cursor.position().offset;
        let Some(range) = sessions.first_unread_range(slot) else { return };
        let has_dropped_records =
            sessions.partitions[slot].update_offset_prediction(range.first, self.last_acquired_offset, stored_until);
        if has_dropped_records {
            sessions.fetcher.seek(slot, FetchPosition::at(range.first));
        }
    }

    /// Acts on the summary of a complete response, and returns the response's error code.
    fn finish_response(
        &self,
        brokers: &mut Brokers<'_>,
        sessions: &mut ShareSessions<'_>,
        socket: SocketSlot,
    ) -> ErrorCode {
        let summary = &self.summary;
        if summary.dropped_range_count > 0 {
            let needed = sessions.config().max_records_for_more_ranges(summary.dropped_range_count);
            brokers.context.report_error(Resource::MaxRecords.too_small_error(needed as usize));
        }
        let has_records = self.has_acquired_records() || idle_poll::may_have_found_records(brokers, sessions, socket);
        brokers.sockets[socket].connection.on_long_poll_response(has_records);
        if self.has_acquired_records() {
            sessions.sockets[socket].latest_shape = summary.shape;
            // More records may follow soon, and an idle poll would delay each of them by a round trip.
            brokers.sockets[socket].postpone_idle_poll(brokers.context.now());
        } else if let Some((code, backoff)) = &summary.partition_error {
            // Handling the error may replace the connection, which would release acquired records. So it is handled only after a
            // response without records.
            brokers.on_leader_error(Some(socket), *code, backoff);
        }
        // An error for an unknown partition means that another connection of this member has reached the same broker, and has
        // replaced the session. The session is kept as long as it has locked records.
        let is_replaced =
            summary.has_error_for_unknown_partition && !sessions.has_locked_records(socket, brokers.context.now());
        if is_replaced { ErrorCode::SHARE_SESSION_NOT_FOUND } else { ErrorCode::NONE }
    }
}

/// Estimates when the locks expire on the records of the response that is starting to arrive on a socket.
fn estimate_lock_expiry(brokers: &Brokers<'_>, sessions: &ShareSessions<'_>, socket: SocketSlot) -> u64 {
    let session = &sessions.sockets[socket];
    let wait_ends_at = match session.idle_poll_state() {
        Some(_) => idle_poll::earliest_wait_expiry(brokers, sessions, socket),
        None => session.sent_at() + u64::from(session.wait_ms),
    };
    // The response may have waited in the socket while the application was busy.
    let acquired_at = brokers.context.now().min(wait_ends_at);
    acquired_at + u64::from(sessions.lock_ms())
}

/// Leaves a response with whole batches in its socket while a quick application works on another broker's records.
///
/// The batches would not fit beside those records, and would be transferred twice. The locks on the batches are already running,
/// so the wait ends a quarter of the lock duration after the request was sent.
fn poll_room_for_whole_batches(
    brokers: &mut Brokers<'_>,
    sessions: &mut ShareSessions<'_>,
    app: &ApplicationState,
    socket: SocketSlot,
) -> Poll<()> {
    let has_whole_batches = app.may_acquire_whole_batches() && sessions.sockets[socket].is_awaiting_whole_batches;
    // Concurrent jobs may need the session for their renewals at any time.
    if !has_whole_batches || app.wants_ack_results() || app.job_time.are_jobs_concurrent() {
        return Poll::Ready(());
    }
    if !sessions.has_buffered_records() && fits_beside_other_responses(brokers, sessions, socket) {
        return Poll::Ready(());
    }
    // Waiting would block both sides: a slow job starts only after the session has sent its acknowledgements, and the session can
    // send them only after it has read this response.
    if app.job_time.are_jobs_slow() && sessions.has_locked_records(socket, brokers.context.now()) {
        return Poll::Ready(());
    }
    brokers.context.poll_timer(sessions.sockets[socket].sent_at() + u64::from(sessions.lock_ms() / 4))
}

/// Whether the record store can hold the response on a socket together with the responses that are being read.
fn fits_beside_other_responses(brokers: &Brokers<'_>, sessions: &ShareSessions<'_>, socket: SocketSlot) -> bool {
    let response_len = |session: &ShareSession| {
        session.request().and_then(|(request, _)| request.response_len(&brokers.sockets)).unwrap_or(0)
    };
    let others = sessions.sockets.iter().filter(|session| !session.is_awaiting_whole_batches);
    let others_len = others.map(response_len).fold(0, usize::saturating_add);
    others_len <= sessions.fetcher.store.max_len().saturating_sub(response_len(&sessions.sockets[socket]))
}
