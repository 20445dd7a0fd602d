//! Sends ListOffsets and Fetch requests to the leaders of the partitions, and reads the responses.
//!
//! Each socket has at most one such request in flight. This file decides which request each partition is ready for. `fetch`
//! and `list_offsets` build the requests, and apply their responses.

mod fetch;
mod list_offsets;

use super::due::{DuePartitionIter, PartitionReadiness};
use super::fetch_sessions::{FetchSession, FetchSessions};
use super::positions::Positions;
use crate::cluster::{Brokers, ConnectionKind, SentRequest, TopicCache};
use crate::error::Error;
use crate::fetched::{
    AbortedTransactions, FETCH_PARTITION_LEN, LinkFetchSizer, PartitionSelection, PerLane, WhenBufferFull,
};
use crate::platform::HostOnly;
use crate::slot::{PartitionSlot, Slot, SocketSlot, Table};

/// The consumer's requests to partition leaders.
pub(super) struct LeaderRequests<'m> {
    in_flight: Table<'m, SocketSlot, Option<LeaderRequest>>,
    /// A counter that grows with each Fetch. Its distance from a partition's `last_fetch_turn` shows how long the partition has
    /// waited to come first in a request.
    fetch_turn: u32,
    /// The aborted transactions of the partition that is being read.
    aborted_transactions: PerLane<AbortedTransactions>,
    /// A microcontroller has too few partitions to profit from sessions.
    sessions: HostOnly<FetchSessions<'m>>,
    /// On a microcontroller, the small record buffer already keeps responses small.
    link_sizer: HostOnly<LinkFetchSizer>,
    caps: HostOnly<FetchCaps>,
}

/// Upper bounds for each Fetch, while records are queued ahead of their jobs.
#[derive(Clone, Copy)]
pub(crate) struct FetchCaps {
    /// It applies unless the application has configured `max_partition_bytes`.
    pub partition_bytes: u32,
    pub wait_ms: u32,
}

/// A request in flight to a leader.
#[derive(Clone, Copy)]
pub(super) struct LeaderRequest {
    sent_request: SentRequest,
    api: LeaderApi,
    /// When a Fetch was sent. It is `None` for an idle poll, whose duration says nothing about the link.
    sent_at: Option<u64>,
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum LeaderApi {
    /// The isolation level applies to all partitions of a request.
    ListOffsets {
        read_committed: bool,
    },
    Fetch,
}

/// Which partitions cause a request to their leader.
#[derive(Clone, Copy, PartialEq)]
enum RequestTrigger {
    AnyPartition,
    /// Only a partition that is known to have more records. The other partitions join a request, but do not cause one.
    PartitionWithBacklog,
}

impl<'m> LeaderRequests<'m> {
    pub fn new(in_flight: Table<'m, SocketSlot, Option<LeaderRequest>>, sessions: Option<FetchSessions<'m>>) -> Self {
        LeaderRequests {
            in_flight,
            fetch_turn: 0,
            aborted_transactions: PerLane::default(),
            sessions: HostOnly::from_option(|| sessions),
            link_sizer: HostOnly::new(|| LinkFetchSizer::NEW),
            caps: HostOnly::NONE,
        }
    }

    #[cfg(feature = "tokio")]
    pub fn set_fetch_caps(&mut self, caps: Option<FetchCaps>) {
        self.caps = HostOnly::from_option(|| caps);
    }

    /// Whether the socket has a request to a leader in flight.
    pub fn has_request_in_flight(&self, socket: SocketSlot) -> bool {
        self.in_flight[socket].is_some()
    }

    /// The request that a partition is ready for.
    pub fn next_request_api(&self, positions: &Positions<'_>, slot: PartitionSlot, now: u64) -> Option<LeaderApi> {
        let partition = &positions.partitions[slot];
        let cursor = &positions.fetcher.cursors[slot];
        if let Some(lookup) = partition.next_offset_lookup() {
            let read_committed = positions.config().read_committed && !lookup.ignores_isolation();
            return cursor.can_send_request(now).then_some(LeaderApi::ListOffsets { read_committed });
        }
        let is_in_session =
            self.sessions.get().is_some_and(|sessions| sessions.is_partition_up_to_date(slot, cursor, now));
        (partition.is_fetchable() && cursor.can_fetch(now) && !is_in_session).then_some(LeaderApi::Fetch)
    }

    /// Sends the requests that the partitions are ready for. Fetch requests are sent only if `wants_records` is true.
    pub fn send_ready_requests(
        &mut self,
        brokers: &mut Brokers<'_>,
        positions: &mut Positions<'_>,
        wants_records: bool,
    ) {
        // An idle poll would delay the query, because a partition gets no ListOffsets while its Fetch is in flight.
        if positions.has_offsets_query() {
            for socket in brokers.sockets.slots() {
                brokers.sockets.interrupt_idle_poll(socket);
            }
        }
        self.reclassify_due_partitions(brokers, positions);
        self.close_broken_sessions(brokers, positions);
        for read_committed in [false, true] {
            let api = LeaderApi::ListOffsets { read_committed };
            self.send_to_all_leaders(brokers, positions, api, RequestTrigger::AnyPartition);
        }
        if !wants_records {
            return;
        }
        // If no more records are expected for now, the next Fetch waits until the buffered records are delivered. That Fetch
        // would be a long poll, which would delay the commit of those records.
        if positions.next_record_slot().is_some() && !self.expects_more_records(positions) {
            self.send_to_all_leaders(brokers, positions, LeaderApi::Fetch, RequestTrigger::PartitionWithBacklog);
        } else {
            self.send_to_all_leaders(brokers, positions, LeaderApi::Fetch, RequestTrigger::AnyPartition);
            self.continue_unchanged_sessions(brokers, positions);
        }
    }

    /// Reads what has arrived of the Fetch or ListOffsets response on a socket.
    ///
    /// `on_lookup_failed` gets each error of ListOffsets that is not transient.
    pub fn read_response(
        &mut self,
        brokers: &mut Brokers<'_>,
        positions: &mut Positions<'_>,
        socket: SocketSlot,
        when_full: WhenBufferFull,
        on_lookup_failed: impl FnMut(PartitionSlot, Error),
    ) {
        let Some(request) = self.in_flight[socket] else { return };
        let response = match request.api {
            LeaderApi::ListOffsets { .. } => {
                list_offsets::poll_response(brokers, positions, request.sent_request, on_lookup_failed)
            }
            LeaderApi::Fetch => self.poll_fetch_response(brokers, positions, request, when_full),
        };
        if response.is_ready() {
            self.in_flight[socket] = None;
        }
    }

    /// The fetch session of a socket, unless it is closed.
    fn session(&self, socket: SocketSlot) -> Option<&FetchSession> {
        self.sessions.get()?.session(socket)
    }

    /// Classifies each due partition again, so that later steps leave out those that are blocked or idle.
    fn reclassify_due_partitions(&mut self, brokers: &Brokers<'_>, positions: &mut Positions<'_>) {
        for _ in 0..positions.due.iter().count() {
            let Some(slot) = positions.due.pop() else { break };
            if let Some(sessions) = self.sessions.get_mut() {
                sessions.invalidate_if_partition_changed(&brokers.topics, slot, &positions.fetcher.cursors[slot]);
            }
            let readiness = self.partition_readiness(brokers, positions, slot);
            positions.due.reinsert(slot, readiness);
        }
    }

    fn partition_readiness(
        &self,
        brokers: &Brokers<'_>,
        positions: &Positions<'_>,
        slot: PartitionSlot,
    ) -> PartitionReadiness {
        let now = brokers.context.now();
        let cursor = &positions.fetcher.cursors[slot];
        if !positions.waits_only_for_leader(slot, now) {
            return PartitionReadiness::Due;
        }
        if cursor.is_awaiting_response() {
            return PartitionReadiness::Blocked;
        }
        let needed_socket = if self.next_request_api(positions, slot, now).is_some() {
            brokers.sockets.find_open_to_node(brokers.topics[slot].leader, ConnectionKind::Data)
        } else if let Some(socket) = self.outdated_session_socket(positions, slot, now) {
            Some(socket) // the session has to forget the partition
        } else {
            return PartitionReadiness::Idle;
        };
        // If the socket is busy with an idle poll, the partition stays due, so that it can interrupt the poll instead of waiting.
        let is_blocked = needed_socket.is_some_and(|socket| {
            self.has_request_in_flight(socket) && !brokers.sockets[socket].has_idle_poll_in_flight()
        });
        if is_blocked { PartitionReadiness::Blocked } else { PartitionReadiness::Due }
    }

    /// The socket whose session contains the partition, if that session would fetch records that the partition cannot use.
    fn outdated_session_socket(&self, positions: &Positions<'_>, slot: PartitionSlot, now: u64) -> Option<SocketSlot> {
        let sessions = self.sessions.get()?;
        sessions
            .session_socket_of(slot)
            .filter(|_| !sessions.is_partition_up_to_date(slot, &positions.fetcher.cursors[slot], now))
    }

    /// Closes the sessions that cannot continue.
    fn close_broken_sessions(&mut self, brokers: &mut Brokers<'_>, positions: &mut Positions<'_>) {
        let Some(sessions) = self.sessions.get_mut() else { return };
        for socket in brokers.sockets.slots() {
            // A draining socket is about to connect to another broker. So there are more brokers than sockets, and a new session
            // would soon lose its connection.
            if brokers.sockets[socket].is_draining() {
                sessions.suspend_new_sessions(&brokers.context);
            }
            let is_broken =
                sessions.session(socket).is_some_and(|session| !session.can_continue(&brokers.sockets, socket));
            if is_broken && self.in_flight[socket].is_none() {
                sessions.close(brokers, &mut positions.due, socket);
            }
        }
    }

    /// Whether more records may reach the buffer without a long poll.
    fn expects_more_records(&self, positions: &Positions<'_>) -> bool {
        let has_backlog =
            |slot| positions.partitions[slot].is_fetchable() && !positions.fetcher.cursors[slot].is_at_end();
        self.in_flight.iter().any(Option::is_some) || positions.due.iter().any(has_backlog)
    }

    /// Sends a request to each leader that has a partition that is ready for it.
    fn send_to_all_leaders(
        &mut self,
        brokers: &mut Brokers<'_>,
        positions: &mut Positions<'_>,
        api: LeaderApi,
        trigger: RequestTrigger,
    ) {
        let mut due = DuePartitionIter::new();
        while let Some(slot) = due.next(&positions.due) {
            let is_trigger = trigger == RequestTrigger::AnyPartition || !positions.fetcher.cursors[slot].is_at_end();
            if is_trigger && self.next_request_api(positions, slot, brokers.context.now()) == Some(api) {
                self.send_to_leader_of(brokers, positions, slot, api);
            }
        }
    }

    /// Sends a request for a partition, and for the other partitions of its leader that are ready for it.
    fn send_to_leader_of(
        &mut self,
        brokers: &mut Brokers<'_>,
        positions: &mut Positions<'_>,
        slot: PartitionSlot,
        api: LeaderApi,
    ) {
        if api == LeaderApi::Fetch && positions.should_drain_before_fetch() {
            return;
        }
        let leader = brokers.topics[slot].leader;
        let now = brokers.context.now();
        let Some(socket) = brokers.socket_to(leader, ConnectionKind::Data) else { return };
        if self.has_request_in_flight(socket) {
            return;
        }
        if api == LeaderApi::Fetch && self.session(socket).is_some() {
            self.send_incremental_fetch(brokers, positions, socket);
            return;
        }
        let topics = &brokers.topics;
        let partition_len: &dyn Fn(_) -> _ =
            &|slot| self.partition_len_in_request(topics, positions, slot, leader, api, now);
        let first = self.longest_waiting_partition(positions, partition_len).unwrap_or(slot);
        let selection = PartitionSelection::new(topics, first, positions.fetcher.topics_byte_budget(), partition_len);
        self.in_flight[socket] = match api {
            LeaderApi::Fetch => self.send_full_fetch(brokers, positions, socket, leader, &selection),
            LeaderApi::ListOffsets { read_committed } => {
                list_offsets::send(brokers, positions, socket, &selection, read_committed)
                    .map(|sent_request| LeaderRequest { sent_request, api, sent_at: None })
            }
        };
    }

    /// The bytes that a partition occupies in a request to `leader`, or 0 if the partition does not belong in that request.
    fn partition_len_in_request(
        &self,
        topics: &TopicCache<'_>,
        positions: &Positions<'_>,
        slot: PartitionSlot,
        leader: i32,
        api: LeaderApi,
        now: u64,
    ) -> usize {
        let belongs = self.next_request_api(positions, slot, now) == Some(api) && topics[slot].leader == leader;
        if belongs { FETCH_PARTITION_LEN } else { 0 }
    }

    /// Returns the partition that has waited longest to come first, among those for which `partition_len` is not 0.
    ///
    /// A broker exceeds the limits of a Fetch only for the first partition with records (KIP-74). So the partitions take
    /// turns at the front, and none with a large batch starves.
    fn longest_waiting_partition(
        &self,
        positions: &Positions<'_>,
        partition_len: &dyn Fn(PartitionSlot) -> usize,
    ) -> Option<PartitionSlot> {
        let mut first: Option<PartitionSlot> = None;
        let mut longest_wait = 0;
        for slot in positions.due.iter() {
            let wait = self.fetch_turn.wrapping_sub(positions.partitions[slot].last_fetch_turn);
            // The lowest slot wins a tie, because a request continues through the slots from its first partition.
            let wins_tie = wait == longest_wait && first.is_some_and(|first| slot.index() < first.index());
            if (wait > longest_wait || wins_tie) && partition_len(slot) > 0 {
                first = Some(slot);
                longest_wait = wait;
            }
        }
        first
    }
}
