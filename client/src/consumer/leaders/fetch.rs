//! Chooses the partitions and the limits of each Fetch, and tells the other parts what its response contains.
//!
//! A *full* Fetch lists every partition that it is for, and may open a fetch session. An *incremental* Fetch continues a
//! session, and lists only the partitions that have changed.

use super::{LeaderApi, LeaderRequest, LeaderRequests};
use crate::cluster::{Brokers, ConnectionKind, DEFAULT_MAX_WAIT_MS};
use crate::consumer::positions::Positions;
use crate::fetched::{
    FetchEvent, FetchLimits, FetchSessionFields, PartitionSelection, WhenBufferFull, round_up_to_batches,
    target_response_ms,
};
use crate::slot::{PartitionSlot, Slot, SocketSlot};
use core::task::{Poll, ready};

/// The highest `max_wait_ms` of a Fetch while partitions that did not fit into the request wait for the same socket.
const SHARED_SOCKET_WAIT_MS: u32 = 50;

/// A broker truncates the last batch of each partition, so a partition's limit spans at least this many batches.
const MIN_BATCHES_PER_PARTITION: u32 = 16;

/// A broker's default `message.max.bytes`, rounded down. It stands in for the size of a batch until the first has arrived.
const DEFAULT_MAX_BATCH_LEN: u32 = 1 << 20;

/// The bytes of a partition that a request removes from its session.
const FORGOTTEN_PARTITION_LEN: usize = 4;

impl LeaderRequests<'_> {
    /// Sends a Fetch that lists all partitions that it is for. It opens a session if it can.
    pub(super) fn send_full_fetch(
        &mut self,
        brokers: &mut Brokers<'_>,
        positions: &mut Positions<'_>,
        socket: SocketSlot,
        leader: i32,
        selection: &PartitionSelection,
    ) -> Option<LeaderRequest> {
        self.record_fetch_turns(positions, selection);
        let mut limits = self.fetch_limits(positions, selection);
        if selection.is_partial() {
            limits.max_wait_ms = limits.max_wait_ms.min(SHARED_SOCKET_WAIT_MS);
        } else {
            limits.idle_wait_ms = idle_wait_ms(brokers, positions, socket).map(|wait_ms| self.cap_wait_ms(wait_ms));
        }
        let session = self.sessions.get_mut().and_then(|sessions| sessions.open(brokers, socket, leader, selection));
        self.send_fetch(brokers, positions, socket, selection, &limits, session.as_ref())
    }

    /// Moves the partitions that have had their turn in a full Fetch to the back of the line for the first place in a request.
    ///
    /// The first partition with a backlog has had its turn. So has each partition without a backlog, which lets the partitions
    /// that did not fit into this request come first in the next one.
    fn record_fetch_turns(&mut self, positions: &mut Positions<'_>, selection: &PartitionSelection) {
        self.fetch_turn = self.fetch_turn.wrapping_add(1);
        let mut has_seen_backlog = false;
        let mut previous_index = 0;
        for &slot in selection.slots() {
            // Where the selection wraps around, the lower slots get a later turn, because they came later in the request.
            if slot.index() < previous_index {
                self.fetch_turn = self.fetch_turn.wrapping_add(1);
            }
            previous_index = slot.index();
            let has_backlog = !positions.fetcher.cursors[slot].is_at_end();
            if !has_backlog || !has_seen_backlog {
                positions.partitions[slot].last_fetch_turn = self.fetch_turn;
            }
            has_seen_backlog |= has_backlog;
        }
    }

    /// Sends the next Fetch in each session that has no request in flight. If none of a session's partitions has changed, no due
    /// partition would cause that Fetch.
    pub(super) fn continue_unchanged_sessions(&mut self, brokers: &mut Brokers<'_>, positions: &mut Positions<'_>) {
        if self.sessions.get().is_none() || positions.should_drain_before_fetch() {
            return;
        }
        for socket in brokers.sockets.slots() {
            let Some(session) = self.session(socket).filter(|_| !self.has_request_in_flight(socket)) else { continue };
            if brokers.socket_to(session.leader_id(), ConnectionKind::Data) == Some(socket) {
                self.send_incremental_fetch(brokers, positions, socket);
            }
        }
    }

    /// Sends a Fetch that lists the partitions that have changed in the socket's session, or closes the session.
    pub(super) fn send_incremental_fetch(
        &mut self,
        brokers: &mut Brokers<'_>,
        positions: &mut Positions<'_>,
        socket: SocketSlot,
    ) {
        let Some(&session) = self.session(socket).filter(|session| session.can_continue(&brokers.sockets, socket))
        else {
            if let Some(sessions) = self.sessions.get_mut() {
                sessions.close(brokers, &mut positions.due, socket);
            }
            return;
        };
        let topics = &brokers.topics;
        let now = brokers.context.now();
        let budget = positions.fetcher.topics_byte_budget();
        let are_limits_capped = self.caps.get().is_some() && positions.config().max_partition_bytes.is_none();
        if let Some(sessions) = self.sessions.get_mut().filter(|_| are_limits_capped) {
            let batch_len = positions.fetcher.store.latest_batch_len();
            sessions.renew_limits_below(batch_len, topics, &positions.fetcher.cursors, &mut positions.due, socket);
        }

        let forgotten = PartitionSelection::from_candidates(topics, positions.due.iter(), budget / 2, &|slot| {
            if self.should_remove_from_session(positions, slot, socket, now) { FORGOTTEN_PARTITION_LEN } else { 0 }
        });
        let has_forgotten = !forgotten.slots().is_empty();
        let budget = if has_forgotten { budget / 2 } else { budget };
        let partition_len: &dyn Fn(_) -> _ =
            &|slot| self.partition_len_in_request(topics, positions, slot, session.leader_id(), LeaderApi::Fetch, now);
        let first = self.longest_waiting_partition(positions, partition_len);
        let changed =
            PartitionSelection::from_candidates(topics, positions.due.iter_from(first), budget, partition_len);

        if !session.can_identify_topics(&changed) || !session.can_identify_topics(&forgotten) {
            if let Some(sessions) = self.sessions.get_mut() {
                sessions.suspend_new_sessions(&brokers.context);
                sessions.close(brokers, &mut positions.due, socket);
            }
            return;
        }

        self.fetch_turn = self.fetch_turn.wrapping_add(1);
        for &slot in changed.slots() {
            positions.partitions[slot].last_fetch_turn = self.fetch_turn;
        }
        let mut limits = self.fetch_limits(positions, &changed);
        if changed.is_partial() || forgotten.is_partial() {
            // For the partitions whose changes did not fit, the broker still has the old offsets, and would send the same records
            // again. So ask for only one batch, without waiting.
            limits.max_wait_ms = 0;
            limits.max_bytes = 1;
        } else {
            limits.idle_wait_ms = idle_wait_ms(brokers, positions, socket).map(|wait_ms| self.cap_wait_ms(wait_ms));
        }
        let fields = session.request_fields(has_forgotten.then_some(&forgotten));
        self.in_flight[socket] = self.send_fetch(brokers, positions, socket, &changed, &limits, Some(&fields));
    }

    /// Whether to remove a partition from the socket's session: the session would fetch records that the partition cannot use,
    /// and the partition is not ready to be fetched from another position.
    fn should_remove_from_session(
        &self,
        positions: &Positions<'_>,
        slot: PartitionSlot,
        socket: SocketSlot,
        now: u64,
    ) -> bool {
        self.outdated_session_socket(positions, slot, now) == Some(socket)
            && self.next_request_api(positions, slot, now) != Some(LeaderApi::Fetch)
    }

    fn send_fetch(
        &mut self,
        brokers: &mut Brokers<'_>,
        positions: &mut Positions<'_>,
        socket: SocketSlot,
        selection: &PartitionSelection,
        limits: &FetchLimits,
        session: Option<&FetchSessionFields<'_>>,
    ) -> Option<LeaderRequest> {
        let sent_request = positions.fetcher.send_fetch_in_session(brokers, socket, selection, limits, session)?;
        if let (Some(sessions), Some(fields)) = (self.sessions.get_mut(), session) {
            sessions.on_request_sent(
                &brokers.topics,
                &mut positions.fetcher.cursors,
                socket,
                selection,
                fields,
                limits.max_partition_bytes,
            );
        }
        let sent_at = limits.idle_wait_ms.is_none().then_some(brokers.context.now());
        Some(LeaderRequest { sent_request, api: LeaderApi::Fetch, sent_at })
    }

    /// The configured limits, lowered to what arrives within a few seconds.
    fn fetch_limits(&self, positions: &Positions<'_>, selection: &PartitionSelection) -> FetchLimits {
        let config = positions.config();
        let batch_len = positions.fetcher.store.latest_batch_len();
        let mut max_bytes = config.max_bytes;
        let mut partition_bytes = positions.fetcher.buffered_partition_bytes();
        if let Some(sizer) = self.link_sizer.get().filter(|_| !config.batch_mode.is_streamed()) {
            max_bytes = max_bytes.min(sizer.max_bytes(batch_len).max(config.min_bytes));
            let partition_count = u32::try_from(selection.slots().len()).unwrap_or(u32::MAX);
            let equal_share = max_bytes.checked_div(partition_count).unwrap_or(0);
            let expected_batch_len = if batch_len > 0 { batch_len } else { partition_bytes.min(DEFAULT_MAX_BATCH_LEN) };
            partition_bytes =
                partition_bytes.max(equal_share).max(expected_batch_len.saturating_mul(MIN_BATCHES_PER_PARTITION));
        }
        if let Some(caps) = self.caps.get() {
            partition_bytes = round_up_to_batches(caps.partition_bytes, batch_len).max(batch_len);
        }
        FetchLimits {
            max_wait_ms: self.cap_wait_ms(config.max_wait_ms),
            idle_wait_ms: None,
            min_bytes: config.min_bytes,
            max_bytes: max_bytes.max(1),
            max_partition_bytes: config.max_partition_bytes.unwrap_or(partition_bytes),
            read_committed: config.read_committed,
        }
    }

    fn cap_wait_ms(&self, wait_ms: u32) -> u32 {
        self.caps.get().map_or(wait_ms, |caps| caps.wait_ms.min(wait_ms))
    }

    /// Reads what has arrived of a Fetch response. Ready once the request has ended.
    pub(super) fn poll_fetch_response(
        &mut self,
        brokers: &mut Brokers<'_>,
        positions: &mut Positions<'_>,
        request: LeaderRequest,
        when_full: WhenBufferFull,
    ) -> Poll<()> {
        let sent_request = request.sent_request;
        let socket = sent_request.socket();
        let now = brokers.context.now();
        let lane = positions.fetcher.store.lane(socket);
        let aborted = positions.config().read_committed.then(|| self.aborted_transactions.at(lane));
        // Only the sizer needs the length, which is gone once the response has been read. A lost request has none.
        let response_len = self.link_sizer.get().and_then(|_| sent_request.response_len(&brokers.sockets));

        let result =
            ready!(positions.fetcher.poll_response(brokers, sent_request, aborted, when_full, |event, cursors| {
                match (event, self.sessions.get_mut()) {
                    (FetchEvent::PartitionProgress { slot }, _) => positions.due.insert(slot),
                    (FetchEvent::Session { id }, Some(sessions)) => sessions.on_session_id(socket, id),
                    (FetchEvent::PartitionStart { slot, end }, Some(sessions)) => {
                        sessions.on_partition_start(cursors, socket, slot, end, now);
                    }
                    (_, None) => {}
                }
            }));

        positions.on_request_ended(brokers, sent_request);
        if let (Some(sizer), Some(sent_at)) = (self.link_sizer.get_mut(), request.sent_at) {
            let target_ms = target_response_ms(brokers.sockets[socket].connection.round_trip_ms());
            match response_len {
                Some(len) => sizer.on_response(len, sent_at, now, target_ms),
                None => sizer.on_request_lost(sent_at, now),
            }
            if positions.fetcher.response(socket).has_wasted_batches() {
                sizer.on_response_wasted(positions.fetcher.buffered_partition_bytes());
            }
        }
        if let Some(sessions) = self.sessions.get_mut() {
            sessions.on_request_ended(socket, result);
            if !positions.fetcher.response(socket).has_records() {
                let cursors = &mut positions.fetcher.cursors;
                sessions.back_off_inside_open_transactions(brokers, cursors, &mut positions.due, socket);
            }
        }
        Poll::Ready(())
    }
}

/// The wait for the next Fetch if that Fetch can be an idle poll, which is an extra long poll that saves traffic.
///
/// It is `None` if the settings rule out idle polls, if records are buffered, or if a partition is about to need the socket.
#[inline(never)]
fn idle_wait_ms(brokers: &Brokers<'_>, positions: &Positions<'_>, socket: SocketSlot) -> Option<u32> {
    let config = positions.config();
    let now = brokers.context.now();
    let wait_ms = brokers.idle_poll_wait_ms(socket, config.idle_wait_ms, config.group)?;
    let has_default_limits = config.max_wait_ms == DEFAULT_MAX_WAIT_MS && config.min_bytes == 1;
    let needs_only_fetch =
        |slot| positions.waits_only_for_leader(slot, now) && positions.partitions[slot].next_offset_lookup().is_none();
    let is_idle = has_default_limits && !positions.has_offsets_query() && positions.due.iter().all(needs_only_fetch);
    is_idle.then_some(wait_ms)
}
