//! Reads the responses of a session. Those to ShareFetch can have any size.

use super::demand::Demand;
use super::locks::Locks;
use super::ranges::{Run, Span};
use super::receipt::SESSION_LOST;
use super::session::Purpose;
use super::sessions::Sessions;
use super::transit::Transit;
use super::watch;
use crate::cluster::{Arriving, Backoff, Brokers, Refusal, Ticket, Topics};
use crate::connection::response_events;
use crate::error::{Error, ProtocolError, Resource};
use crate::fetched::{INITIAL_LEN, Position};
use crate::slot::{PartitionSlot, SocketSlot};
use core::task::{Poll, ready};
use kafka_view::events::Next;
use kafka_view::messages::share_acknowledge::ShareAcknowledgeRequest;
use kafka_view::messages::share_fetch::{ShareFetchResponseEvent as Event, ShareFetchResponseView};
use kafka_view::{ApiKey, ChunkedEvents, ErrorCode, Uuid};

/// Errors name this API, whichever request carried the acknowledgements.
const API: ApiKey = ApiKey::SHARE_FETCH;
const MALFORMED: Error = Error::Protocol(ProtocolError::Malformed(API));

/// A response may take the lock duration divided by this, because the jobs need half of that duration.
const RESPONSES_PER_LOCK: u32 = 4;

/// It reads one ShareFetch response at a time: the one that has the record buffer.
pub(super) struct Responses {
    findings: Findings,
    /// The room for the response's ranges.
    room: Span,
    /// The last acquired offset of the current partition, or -1.
    last_offset: i64,
    /// When the locks of the response's records expire.
    locked_until: u64,
    transit: Transit,
    topic_id: Uuid,
    events: Option<ChunkedEvents<ShareFetchResponseView<'static>>>,
}

/// What counts at the end of a ShareFetch response.
struct Findings {
    has_acquired: bool,
    /// Whether it has an error for a partition that the session should not have.
    has_foreign_error: bool,
    /// The latest error of a partition, with that partition's earlier failures.
    refusal: Option<(ErrorCode, Backoff)>,
}

impl Findings {
    const NONE: Self = Findings { has_acquired: false, has_foreign_error: false, refusal: None };
}

impl Responses {
    pub const fn new() -> Self {
        let (findings, room, topic_id) = (Findings::NONE, Span::EMPTY, Uuid::ZERO);
        Responses {
            findings,
            room,
            last_offset: -1,
            locked_until: 0,
            transit: Transit::new(0, 0),
            topic_id,
            events: None,
        }
    }

    /// Reads what has arrived for a session. Once it has started, it never waits for the application, because heartbeats
    /// may follow.
    #[inline(never)]
    pub fn receive(
        &mut self,
        brokers: &mut Brokers<'_>,
        sessions: &mut Sessions<'_>,
        demand: &Demand,
        socket: SocketSlot,
    ) {
        let Some((ticket, purpose)) = sessions.sockets[socket].request() else { return };
        let response_len = ticket.response_len(&brokers.links);
        let is_watch = matches!(purpose, Purpose::Watch(_));
        if is_watch && response_len.is_none() {
            watch::note_silence(brokers, sessions, socket);
        }
        let code = match purpose {
            Purpose::Reread => return receive_records(brokers, sessions, ticket),
            Purpose::Acquire | Purpose::Watch(_) => ticket.poll(brokers, |brokers, arriving| {
                ready!(poll_turn(brokers, sessions, demand, socket));
                if ready!(sessions.fetcher.poll_claim(&brokers.links, ticket)) {
                    self.begin(brokers, sessions, socket, arriving);
                }
                match self.read(brokers, sessions, ticket) {
                    Poll::Pending if self.is_hopeless(brokers, sessions, demand, socket, arriving) => {
                        Poll::Ready(Err(Error::TimedOut))
                    }
                    result => result,
                }
            }),
            Purpose::Acknowledge | Purpose::Close => poll_results(brokers, sessions, ticket),
        };
        let Poll::Ready(mut code) = code else { return };
        let (sent_at, now) = (sessions.sockets[socket].sent_at(), brokers.context.now());
        match (code, response_len) {
            (Ok(ErrorCode::INVALID_REQUEST), _) if is_watch => {
                sessions.stop_watching();
                code = Err(SESSION_LOST);
            }
            (Ok(ErrorCode::NONE), _) if is_watch && self.findings.has_acquired => sessions.stop_watching(),
            _ if is_watch => {}
            (Err(_), _) => sessions.allowance.lost(sent_at, now),
            (Ok(ErrorCode::NONE), Some(len)) if purpose == Purpose::Acquire => {
                let target_ms = sessions.lock_ms() / RESPONSES_PER_LOCK;
                sessions.allowance.answered(len, sent_at, now, target_ms);
            }
            _ => {}
        }
        if let Some(code) = code.ok().filter(|code| !code.is_ok()) {
            Refusal::new(API, code).report(brokers, socket);
            brokers.refresh(); // a topic may have been deleted
        }
        // A response may break off among the ranges of a partition.
        let unfinished = sessions.partitions.active().find(|slot| sessions.fetcher.cursors[*slot].waits_for(socket));
        if let Some(slot) = unfinished {
            self.end_partition(sessions, slot);
        }
        sessions.fetcher.release(brokers, ticket);
        match code.and_then(to_result) {
            Err(error) => sessions.end(&mut brokers.context, socket, error),
            Ok(()) if purpose == Purpose::Close => sessions.end(&mut brokers.context, socket, SESSION_LOST),
            Ok(()) => end_request(brokers, sessions, socket),
        }
    }

    fn begin(&mut self, brokers: &Brokers<'_>, sessions: &mut Sessions<'_>, socket: SocketSlot, arriving: Arriving) {
        sessions.sockets[socket].set_awaits_batches(false);
        self.findings = Findings::NONE;
        self.room = sessions.room(socket);
        self.transit = Transit::new(arriving.len, brokers.context.now());
        self.events = response_events(arriving.len, arriving.version);
    }

    /// Whether to give up a response whose locks would expire in transit. That helps only if a smaller one is possible.
    fn is_hopeless(
        &mut self,
        brokers: &Brokers<'_>,
        sessions: &Sessions<'_>,
        demand: &Demand,
        socket: SocketSlot,
        arriving: Arriving,
    ) -> bool {
        let (unread_len, now) = (brokers.links[socket].connection.unread_len(), brokers.context.now());
        let period_ms = sessions.lock_ms() / RESPONSES_PER_LOCK;
        let smallest_len = sessions.fetcher.field.batch_len().max(INITIAL_LEN) as usize;
        arriving.len / 2 > smallest_len
            && period_ms > 0
            && self.transit.is_too_slow(&demand.pace, unread_len, now, period_ms, self.locked_until)
    }

    /// Reads a ShareFetch response. The result is its error code.
    fn read(
        &mut self,
        brokers: &mut Brokers<'_>,
        sessions: &mut Sessions<'_>,
        ticket: Ticket,
    ) -> Poll<Result<ErrorCode, Error>> {
        let socket = ticket.socket();
        loop {
            ready!(sessions.fetcher.poll_records(&mut brokers.links, socket, None, false));
            let next = self.events.as_mut().ok_or(MALFORMED)?.next_part(brokers.links[socket].connection.window());
            let (event, records_len) = match &next {
                Ok((Next::Event(event), records_len)) => (event, *records_len),
                Ok((Next::End, _)) => return Poll::Ready(Ok(self.conclude(brokers, sessions, socket))),
                Ok(_) => return Poll::Pending,
                Err(error) => return Poll::Ready(Err(Error::reading(API, error))),
            };
            sessions.fetcher.field.start(records_len);
            match event {
                Event::ShareFetchResponse(part) if part.is_start() => {
                    let (code, lock_ms) = (part.error_code().unwrap_or_default(), part.acquisition_lock_timeout_ms());
                    let throttle_time_ms = part.throttle_time_ms();
                    ticket.throttle(brokers, throttle_time_ms.unwrap_or(0));
                    if !code.is_ok() {
                        return Poll::Ready(Ok(code));
                    }
                    sessions.set_lock_ms(lock_ms.unwrap_or(0));
                    self.start_locks(brokers, sessions, socket);
                }
                Event::ShareFetchableTopicResponse(part) => self.topic_id = part.topic_id().unwrap_or(self.topic_id),
                Event::PartitionData(part) => {
                    let is_end = part.is_end();
                    if let (Some(index), Some(code), Some(ack_code)) =
                        (part.partition_index(), part.error_code(), part.acknowledge_error_code())
                    {
                        match settle(&brokers.topics, sessions, socket, (&self.topic_id, index), ack_code) {
                            Some(slot) => self.start_partition(brokers, sessions, socket, slot, code),
                            None => self.findings.has_foreign_error |= !code.is_ok(),
                        }
                    }
                    if let Some(slot) = sessions.fetcher.partition().filter(|_| is_end) {
                        sessions.fetcher.set_partition(None);
                        self.end_partition(sessions, slot);
                    }
                }
                // The records of a partition that was not asked for are left to their locks.
                Event::AcquiredRecords(part) => {
                    if let (Some(slot), Some(range)) = (sessions.fetcher.partition(), part.whole()) {
                        let run = Run {
                            first: range.first_offset,
                            last: range.last_offset,
                            delivery_count: range.delivery_count,
                        };
                        self.add_range(brokers, sessions, slot, run)?;
                    }
                }
                _ => {}
            }
        }
    }

    fn start_locks(&mut self, brokers: &Brokers<'_>, sessions: &mut Sessions<'_>, socket: SocketSlot) {
        let (lock_ms, max_wait_ms) = (sessions.lock_ms(), sessions.config().max_wait_ms);
        let watched_until = sessions.sockets[socket].watch().map(|_| watch::ends_at(brokers, sessions, socket));
        let session = &mut sessions.sockets[socket];
        // The response may have waited in the socket while the application was busy.
        let acquired_at =
            brokers.context.now().min(watched_until.unwrap_or(session.sent_at() + u64::from(max_wait_ms)));
        self.locked_until = acquired_at + u64::from(lock_ms);
        session.set_must_yield(brokers.links[socket].is_draining());
    }

    fn start_partition(
        &mut self,
        brokers: &mut Brokers<'_>,
        sessions: &mut Sessions<'_>,
        socket: SocketSlot,
        slot: PartitionSlot,
        code: ErrorCode,
    ) {
        let (partition, cursor) = (&mut sessions.partitions[slot], &mut sessions.fetcher.cursors[slot]);
        if !code.is_ok() {
            self.findings.refusal = Some((code, cursor.backoff));
            let refusal = Refusal::new(API, code);
            refusal.trace_for(brokers, socket, slot);
            cursor.refused(brokers, refusal);
        } else if partition.unread.is_empty() {
            (partition.unread, partition.locks) = (self.room.start(), Locks::held_until(self.locked_until));
            cursor.restart(Position::at(partition.guess()));
            cursor.wait_for(socket);
            (cursor.backoff, self.last_offset) = (Backoff::NONE, -1);
            sessions.fetcher.set_partition(Some(slot));
        }
    }

    fn add_range(
        &mut self,
        brokers: &mut Brokers<'_>,
        sessions: &mut Sessions<'_>,
        slot: PartitionSlot,
        run: Run,
    ) -> Result<(), Error> {
        let previous_last = core::mem::replace(&mut self.last_offset, run.last);
        if run.first <= previous_last || run.last < run.first || run.last == i64::MAX {
            return Err(MALFORMED);
        }
        self.findings.has_acquired = true;
        // Only a broker that exceeds `max_records` fills the table. The locks of the other records are left to expire.
        if sessions.ranges.push(&mut sessions.partitions[slot].unread, &mut self.room, run).is_err() {
            let error = Resource::MaxRecords.needs(sessions.config().ranges_per_session() + 1);
            warn_if!(
                brokers.take_topic_warning(brokers.topics[slot].topic, error),
                "{}: offsets {} to {} are dropped: {}",
                brokers.topics.describe(slot),
                run.first,
                run.last,
                error
            );
            brokers.context.report(error);
        }
        Ok(())
    }

    fn end_partition(&self, sessions: &mut Sessions<'_>, slot: PartitionSlot) {
        let cursor = &mut sessions.fetcher.cursors[slot];
        cursor.stop_waiting();
        let (stored, Some(range)) = (cursor.position().offset, sessions.next_range(slot)) else { return };
        if sessions.partitions[slot].update_guess(range.first, self.last_offset, stored) {
            sessions.fetcher.seek(slot, Position::at(range.first));
        }
    }

    /// Acts on the findings of a complete response, and returns its error code.
    fn conclude(&self, brokers: &mut Brokers<'_>, sessions: &Sessions<'_>, socket: SocketSlot) -> ErrorCode {
        let Findings { has_acquired, has_foreign_error, refusal } = &self.findings;
        let has_news =
            sessions.sockets[socket].watch().is_some_and(|it| watch::has_news(brokers, sessions, socket, it));
        brokers.links[socket].connection.end_long_poll(*has_acquired || has_news);
        // More jobs may follow, and a watch would cost each of them a round trip.
        if *has_acquired {
            brokers.links[socket].postpone_idle_poll(brokers.context.now());
        }
        // This may replace the connection, so it waits until no records are at stake.
        if let (Some((code, backoff)), false) = (refusal, has_acquired) {
            brokers.doubt_leader(Some(socket), *code, backoff);
        }
        // Another connection of this member has reached the same broker, and replaced the session.
        let is_replaced = *has_foreign_error && !sessions.holds_records(socket, brokers.context.now());
        if is_replaced { ErrorCode::SHARE_SESSION_NOT_FOUND } else { ErrorCode::NONE }
    }
}

/// Lets whole batches wait in their socket while a quick application takes another broker's records. They would not fit
/// beside those, and be transferred twice. Their locks are running, so this ends after a quarter of a lock.
fn poll_turn(brokers: &mut Brokers<'_>, sessions: &mut Sessions<'_>, demand: &Demand, socket: SocketSlot) -> Poll<()> {
    let waits = sessions.sockets[socket].awaits_batches()
        && sessions.fetcher.field.buffer.front().is_some()
        && !demand.wants_results()
        // A slow job does not start before the session's acknowledgements have left.
        && !(demand.pace.is_slow() && sessions.holds_records(socket, brokers.context.now()));
    if !waits {
        return Poll::Ready(());
    }
    brokers.context.poll_timer(sessions.sockets[socket].sent_at() + u64::from(sessions.lock_ms() / 4))
}

/// Reads a ShareAcknowledge response. The result is its error code.
fn poll_results(
    brokers: &mut Brokers<'_>,
    sessions: &mut Sessions<'_>,
    ticket: Ticket,
) -> Poll<Result<ErrorCode, Error>> {
    ticket.poll_whole::<ShareAcknowledgeRequest<'_>, _>(brokers, |response, known| {
        for topic in response.responses {
            for result in topic.partitions {
                settle(
                    known.topics,
                    sessions,
                    ticket.socket(),
                    (&topic.topic_id, result.partition_index),
                    result.error_code,
                );
            }
        }
        response.error_code
    })
}

/// Reads a Fetch response. If it has brought nothing, as under a quota that never admits the batch, its partitions pause
/// so that the others can go on.
fn receive_records(brokers: &mut Brokers<'_>, sessions: &mut Sessions<'_>, ticket: Ticket) {
    if sessions.fetcher.poll_fetch(brokers, ticket, None, false).is_pending() {
        return;
    }
    sessions.sockets[ticket.socket()].end_request();
    if sessions.fetcher.has_fetched_records() {
        return;
    }
    let until = brokers.context.after(sessions.config().client.max_backoff_ms);
    let mut walk = sessions.partitions.walk();
    while let Some(slot) = walk.next(&sessions.partitions) {
        if sessions.partitions[slot].is_at(ticket.socket()) && sessions.needs_reread(brokers, slot) {
            sessions.fetcher.cursors[slot].backoff.pause_until(until);
            brokers.context.wake_at(until);
        }
    }
}

/// Ends a request after which the session goes on.
fn end_request(brokers: &mut Brokers<'_>, sessions: &mut Sessions<'_>, socket: SocketSlot) {
    let is_fetch = matches!(sessions.sockets[socket].request(), Some((_, Purpose::Acquire)));
    // If the socket went to another broker now, each new session would start with the same partitions.
    if is_fetch && sessions.sockets[socket].is_growing() {
        brokers.links[socket].extend_turn(brokers.context.now());
    }
    sessions.sockets[socket].end_request();
    let mut walk = sessions.partitions.walk();
    while let Some(slot) = walk.next(&sessions.partitions) {
        let partition = &mut sessions.partitions[slot];
        if partition.is_at(socket) {
            partition.settle(Err(MALFORMED)); // unless the response had a result
            if let Some(Err(error)) = partition.acks.result() {
                warn_if!(
                    brokers.take_warning(socket, error),
                    "{}: acknowledgements for {}: {}",
                    brokers.describe(socket),
                    brokers.topics.describe(slot),
                    error
                );
            }
        }
    }
}

/// Gives a result to the session's partition with this topic ID and index. Returns its slot.
fn settle(
    topics: &Topics<'_>,
    sessions: &mut Sessions<'_>,
    socket: SocketSlot,
    (topic_id, index): (&Uuid, i32),
    code: ErrorCode,
) -> Option<PartitionSlot> {
    let slot = sessions.find(topics, socket, topic_id, index)?;
    sessions.wake(slot);
    sessions.partitions[slot].settle(to_result(code));
    Some(slot)
}

fn to_result(code: ErrorCode) -> Result<(), Error> {
    if code.is_ok() { Ok(()) } else { Err(Error::Broker(API, code)) }
}
