//! The requests to leaders: ListOffsets and Fetch, one at a time per socket.

mod sessions;

use super::due::DueIter;
use super::positions::Positions;
use crate::cluster::{Brokers, Channel, DEFAULT_WAIT_MS, Lane, Refusal, Ticket, Topics};
use crate::error::Error;
use crate::fetched::{Aborted, Allowance, Answers, FETCH_PARTITION_LEN, Limits, Position, Selection, Session};
use crate::platform::HostOnly;
use crate::slot::{PartitionSlot, Slot, SocketSlot, Table};
use core::task::{Poll, ready};
use kafka_view::ApiKey;
use kafka_view::messages::list_offsets::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};

/// The longest poll while other partitions wait for the same socket.
const SHARED_WAIT_MS: u32 = 50;

pub(super) struct Leaders<'m> {
    leaders: Table<'m, SocketSlot, Leader>,
    /// Counts Fetch requests.
    turn: u32,
    aborted: Aborted,
    /// No session is opened before this time.
    sessionless_until: HostOnly<u64>,
    /// Without a heap, the record buffer keeps responses small.
    allowance: HostOnly<Allowance>,
}

/// What the consumer has going with the leader at one socket.
pub(super) struct Leader {
    request: Option<(Ticket, Request)>,
    /// When its Fetch was sent, unless that is an idle poll.
    sent_at: HostOnly<u64>,
    session: HostOnly<Session>,
}

impl Leader {
    pub const IDLE: Self = Leader { request: None, sent_at: HostOnly::NONE, session: HostOnly::NONE };
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Request {
    ListOffsets,
    Fetch,
}

impl<'m> Leaders<'m> {
    pub fn new(leaders: Table<'m, SocketSlot, Leader>) -> Self {
        let allowance = HostOnly::new(|| Allowance::NEW);
        Leaders { leaders, turn: 0, aborted: Aborted::new(-1), sessionless_until: HostOnly::NONE, allowance }
    }

    pub fn is_busy(&self, socket: SocketSlot) -> bool {
        self.leaders[socket].request.is_some()
    }

    /// Sends what the partitions are ready for. It fetches only if the application `wants_records`.
    pub fn send(&mut self, brokers: &mut Brokers<'_>, positions: &mut Positions<'_>, wants_records: bool) {
        // An idle poll would delay the query, because a partition gets no ListOffsets while its Fetch is in flight.
        if positions.has_query() {
            for socket in brokers.links.slots() {
                brokers.links.interrupt(socket);
            }
        }
        self.review(brokers, positions);
        self.ask_all(brokers, positions, Request::ListOffsets, false);
        if wants_records {
            let is_lazy = positions.find_record().is_some() && !self.is_fetching_ahead(positions);
            self.ask_all(brokers, positions, Request::Fetch, is_lazy);
            if !is_lazy {
                self.poll_sessions(brokers, positions);
            }
        }
    }

    /// Whether more records may reach the buffer before it is empty. Otherwise the partitions at their end wait for that, so
    /// that no long poll is in the way of the next commit.
    fn is_fetching_ahead(&self, positions: &Positions<'_>) -> bool {
        let mut due = positions.due.iter();
        self.leaders.iter().any(|leader| leader.request.is_some())
            || due.any(|slot| positions.partitions[slot].is_read() && !positions.fetcher.cursors[slot].is_at_end())
    }

    /// Sends `request` to each leader that has a partition ready for it. If it `is_lazy`, one at its end does not count.
    fn ask_all(&mut self, brokers: &mut Brokers<'_>, positions: &mut Positions<'_>, request: Request, is_lazy: bool) {
        let mut due = DueIter::new();
        while let Some(slot) = due.next(&positions.due) {
            if next_request(positions, slot, brokers.context.now()) == Some(request)
                && !(is_lazy && positions.fetcher.cursors[slot].is_at_end())
            {
                self.ask(brokers, positions, slot, request);
            }
        }
    }

    /// Sends `request` for a partition, and for the others of its leader that are ready for it.
    fn ask(&mut self, brokers: &mut Brokers<'_>, positions: &mut Positions<'_>, slot: PartitionSlot, request: Request) {
        if request == Request::Fetch && positions.awaits_empty_buffer() {
            return;
        }
        let (leader, now) = (brokers.topics[slot].leader, brokers.context.now());
        let Some(socket) = brokers.socket_to(leader, Lane::Data).filter(|socket| !self.is_busy(*socket)) else {
            return;
        };
        if request == Request::Fetch && self.session(socket).is_some() {
            return self.continue_session(brokers, positions, socket);
        }
        let topics = &brokers.topics;
        let cost: &dyn Fn(_) -> _ = &|slot| cost(topics, positions, slot, (leader, request), now);
        let first = self.longest_waiting(positions, cost).unwrap_or(slot);
        let selection = Selection::new(topics, first, positions.fetcher.budget(), cost);
        let ticket = match request {
            Request::Fetch => self.fetch(brokers, positions, (socket, leader), &selection),
            Request::ListOffsets => list_offsets(brokers, positions, socket, &selection),
        };
        self.leaders[socket].request = ticket.map(|ticket| (ticket, request));
    }

    /// The partition that comes first in a request.
    ///
    /// Only the first partition with records gets a batch above the limits, so each takes its turn at the front.
    fn longest_waiting(
        &self,
        positions: &Positions<'_>,
        cost: &dyn Fn(PartitionSlot) -> usize,
    ) -> Option<PartitionSlot> {
        let mut first: Option<PartitionSlot> = None;
        let mut longest = 0;
        for slot in positions.due.iter() {
            let waited = self.turn.wrapping_sub(positions.partitions[slot].turn());
            // Of equals, the lowest slot comes first, because a request goes on through the table from there.
            let wins_tie = waited == longest && first.is_some_and(|first| slot.index() < first.index());
            if (waited > longest || wins_tie) && cost(slot) > 0 {
                first = Some(slot);
                longest = waited;
            }
        }
        first
    }

    /// Sends a Fetch that names all partitions that it is for. It may open a session.
    fn fetch(
        &mut self,
        brokers: &mut Brokers<'_>,
        positions: &mut Positions<'_>,
        (socket, leader): (SocketSlot, i32),
        selection: &Selection,
    ) -> Option<Ticket> {
        self.turn = self.turn.wrapping_add(1);
        // Partitions at their end give up their turn, so that those that were left out come next.
        let (mut has_led, mut previous) = (false, 0);
        for slot in selection.slots() {
            // Those from the start of the table have come later than those from its end.
            if slot.index() < core::mem::replace(&mut previous, slot.index()) {
                self.turn = self.turn.wrapping_add(1);
            }
            if positions.fetcher.cursors[*slot].is_at_end() || !core::mem::replace(&mut has_led, true) {
                positions.partitions[*slot].set_turn(self.turn);
            }
        }
        let mut limits = self.limits(positions);
        if selection.is_partial() {
            limits.max_wait_ms = limits.max_wait_ms.min(SHARED_WAIT_MS);
        } else {
            limits.idle_wait_ms = idle_wait_ms(brokers, positions, socket);
        }
        let step = HostOnly::from_option(|| self.open_session(brokers, (socket, leader), selection));
        self.leaders[socket].sent_at =
            HostOnly::from_option(|| limits.idle_wait_ms.is_none().then(|| brokers.context.now()));
        positions.fetcher.send_step(brokers, socket, selection, &limits, step)
    }

    /// Records are handed over while their response arrives, so its size matters only on a link that breaks. There, the
    /// responses of the other leaders wait in their sockets, and are lost as a whole.
    fn limits(&self, positions: &Positions<'_>) -> Limits {
        let (config, batch_len) = (positions.config(), positions.fetcher.field.batch_len());
        let allowance = self.allowance.get().filter(|allowance| allowance.has_broken());
        let link_limit = allowance.map_or(u32::MAX, |allowance| allowance.limit(batch_len).max(config.min_bytes));
        Limits {
            max_wait_ms: config.max_wait_ms,
            idle_wait_ms: None,
            min_bytes: config.min_bytes,
            max_bytes: config.max_bytes.min(link_limit).max(1),
            max_partition_bytes: config.max_partition_bytes,
            read_committed: config.read_committed,
        }
    }

    /// Reads what has arrived on a socket. A Fetch response that finds the buffer full waits there if it `can_wait`.
    /// `failed` gets each error of ListOffsets that is not transient.
    pub fn receive(
        &mut self,
        brokers: &mut Brokers<'_>,
        positions: &mut Positions<'_>,
        socket: SocketSlot,
        can_wait: bool,
        failed: impl FnMut(PartitionSlot, Error),
    ) {
        let ended = match self.leaders[socket].request {
            None => return,
            Some((ticket, Request::ListOffsets)) => poll_offsets(brokers, positions, ticket, failed),
            Some((ticket, Request::Fetch)) => {
                let aborted = positions.config().read_committed.then_some(&mut self.aborted);
                let response_len = self.allowance.get().and_then(|_| ticket.response_len(&brokers.links));
                let on_partition = |slot| positions.due.insert(slot);
                positions.fetcher.poll_response(brokers, ticket, aborted, can_wait, on_partition).map(|id| {
                    positions.on_request_ended(brokers, ticket);
                    self.measure(brokers, socket, response_len);
                    if let Some(session) = self.leaders[socket].session.get_mut() {
                        session.answered(id);
                    }
                })
            }
        };
        if ended.is_ready() {
            self.leaders[socket].request = None;
        }
    }

    /// Adjusts the allowance after a Fetch. `response_len` is `None` if the Fetch is lost.
    fn measure(&mut self, brokers: &Brokers<'_>, socket: SocketSlot, response_len: Option<usize>) {
        let (Some(allowance), Some(&sent_at)) = (self.allowance.get_mut(), self.leaders[socket].sent_at.get()) else {
            return;
        };
        match response_len {
            Some(len) => allowance.answered(len, sent_at, brokers.context.now(), u32::MAX),
            None => allowance.lost(sent_at, brokers.context.now()),
        }
    }
}

/// The request that a partition is ready for.
pub(super) fn next_request(positions: &Positions<'_>, slot: PartitionSlot, now: u64) -> Option<Request> {
    let (partition, cursor) = (&positions.partitions[slot], &positions.fetcher.cursors[slot]);
    match partition.next_listing() {
        Some(_) => cursor.is_resting(now).then_some(Request::ListOffsets),
        None => (partition.is_read() && cursor.is_free(now) && !cursor.is_in_step(now)).then_some(Request::Fetch),
    }
}

/// The bytes of a partition in a request to a leader, or 0 if it is not ready for that.
fn cost(
    topics: &Topics<'_>,
    positions: &Positions<'_>,
    slot: PartitionSlot,
    (leader, request): (i32, Request),
    now: u64,
) -> usize {
    let is_ready = next_request(positions, slot, now) == Some(request) && topics[slot].leader == leader;
    if is_ready { FETCH_PARTITION_LEN } else { 0 }
}

/// The wait of an idle poll, if no record is held, and no partition is about to need the socket.
#[inline(never)]
fn idle_wait_ms(brokers: &Brokers<'_>, positions: &Positions<'_>, socket: SocketSlot) -> Option<u32> {
    let (config, now) = (positions.config(), brokers.context.now());
    let wait_ms = brokers.idle_wait_if_ready(socket, config.idle_wait_ms, config.group.is_some())?;
    let mut due = positions.due.iter();
    let is_idle = config.max_wait_ms == DEFAULT_WAIT_MS
        && config.min_bytes == 1
        && !positions.has_query()
        && due.all(|slot| positions.is_settled(slot, now) && positions.partitions[slot].next_listing().is_none());
    is_idle.then_some(wait_ms)
}

#[inline(never)]
fn list_offsets(
    brokers: &mut Brokers<'_>,
    positions: &mut Positions<'_>,
    socket: SocketSlot,
    selection: &Selection,
) -> Option<Ticket> {
    let (channel, names) = (Channel::open(&mut brokers.links, socket, ApiKey::LIST_OFFSETS, 2..=7)?, &brokers.topics);
    let (mut partitions, mut topics) =
        (Selection::room::<ListOffsetsPartition<'_>>(), Selection::room::<ListOffsetsTopic<'_>>());
    let topics = selection.group(
        names,
        (&mut partitions, &mut topics),
        |entry, slot, found| {
            (entry.partition_index, entry.current_leader_epoch) = (found.index, found.leader_epoch);
            entry.timestamp = positions.partitions[slot].start_listing();
        },
        |entry, topic, run| (entry.name, entry.partitions) = (names.name(topic).into(), run.into()),
    );
    let isolation_level = positions.config().read_committed.into();
    let request = ListOffsetsRequest { replica_id: -1, isolation_level, topics: topics.into(), ..Default::default() };
    let ticket = channel.send(&mut brokers.links, &request, 0)?;
    brokers.links[socket].postpone_idle_poll(brokers.context.now());
    positions.fetcher.await_answers(socket, selection);
    Some(ticket)
}

/// Reads a ListOffsets response. Ready once the request has ended.
#[inline(never)]
fn poll_offsets(
    brokers: &mut Brokers<'_>,
    positions: &mut Positions<'_>,
    ticket: Ticket,
    mut failed: impl FnMut(PartitionSlot, Error),
) -> Poll<()> {
    let (socket, mut answers) = (ticket.socket(), Answers::default());
    // A lost request has no answers, so all of its partitions back off.
    let _ = ready!(ticket.poll_whole::<ListOffsetsRequest<'_>, _>(brokers, |response, known| {
        for topic in response.topics {
            let slot = known.topics.find(topic.name.as_bytes());
            for found in topic.partitions {
                answers.add(known.topics, slot, found.partition_index, found.error_code, Position::at(found.offset));
            }
        }
    }));
    for answer in answers.iter() {
        positions.due.insert(answer.slot);
        let cursor = &mut positions.fetcher.cursors[answer.slot];
        if !cursor.waits_for(socket) {
            continue;
        }
        if answer.code.is_ok() {
            positions.listed(answer.slot, answer.position.offset);
            continue;
        }
        let refusal = Refusal::new(ApiKey::LIST_OFFSETS, answer.code);
        refusal.trace_for(brokers, socket, answer.slot);
        if cursor.refused(brokers, refusal) {
            positions.listing_failed(answer.slot, refusal.error());
            failed(answer.slot, refusal.error());
        }
    }
    positions.on_request_ended(brokers, ticket);
    Poll::Ready(())
}
