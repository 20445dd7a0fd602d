//! Keeps the work of a round and of a request independent of the number of partitions, on hosts with a heap.
//!
//! Each leader has a fetch session, so a partition without records takes no part in requests. It is idle, and so takes
//! no part in rounds either.

use super::{Leaders, Request, cost, idle_wait_ms, next_request};
use crate::cluster::{Brokers, Lane};
use crate::consumer::due::Readiness;
use crate::consumer::positions::Positions;
use crate::fetched::{Selection, Session, Step};
use crate::platform::HostOnly;
use crate::slot::{PartitionSlot, SocketSlot};

/// The bytes of a partition that a request removes from its session.
const FORGOTTEN_LEN: usize = 4;

/// How long to do without new sessions after a sign that they would not last. Each takes a place in the broker's cache.
const SESSIONLESS_MS: u32 = 10_000;

impl Leaders<'_> {
    /// The session of a socket, unless it is closed.
    pub(super) fn session(&self, socket: SocketSlot) -> Option<&Session> {
        HostOnly::from_option(|| self.leaders[socket].session.get()).get().copied().filter(|session| session.is_open())
    }

    /// Ends the sessions that cannot go on, and sets aside the partitions for which this round has nothing to do.
    pub(super) fn review(&mut self, brokers: &mut Brokers<'_>, positions: &mut Positions<'_>) {
        for _ in 0..positions.due.iter().count() {
            let Some(slot) = positions.due.pop() else { break };
            self.check_listing(brokers, positions, slot);
            let readiness = self.readiness(brokers, positions, slot);
            positions.due.reinsert(slot, readiness);
        }
        if self.allowance.get().is_none() {
            return;
        }
        for socket in brokers.links.slots() {
            // Brokers take turns with the sockets.
            if brokers.links[socket].is_draining() {
                self.avoid_sessions(brokers);
            }
            if !self.is_busy(socket) && self.session(socket).is_some_and(|it| !it.is_usable(&brokers.links, socket)) {
                self.close_session(brokers, positions, socket);
            }
        }
    }

    /// Spoils the session of a partition that has another leader now, or is gone.
    fn check_listing(&mut self, brokers: &Brokers<'_>, positions: &mut Positions<'_>, slot: PartitionSlot) {
        let cursor = &mut positions.fetcher.cursors[slot];
        let Some(listed) = cursor.listed() else { return };
        let session = self.leaders[listed.socket].session.get_mut();
        if let Some(session) = session.filter(|session| !session.matches(listed, brokers.topics.partition(slot))) {
            session.spoil();
            cursor.unlist();
        }
    }

    fn readiness(&self, brokers: &Brokers<'_>, positions: &Positions<'_>, slot: PartitionSlot) -> Readiness {
        let (now, cursor) = (brokers.context.now(), &positions.fetcher.cursors[slot]);
        let socket = match (next_request(positions, slot, now), cursor.listed()) {
            _ if !positions.is_settled(slot, now) => return Readiness::Due,
            _ if cursor.is_waiting() => return Readiness::Blocked,
            (Some(_), _) => match brokers.links.to_node(brokers.topics[slot].leader, Lane::Data) {
                Some(socket) => socket,
                None => return Readiness::Due,
            },
            // The session has to forget it.
            (None, Some(listed)) if !cursor.is_in_step(now) => listed.socket,
            (None, _) => return Readiness::Idle,
        };
        // A blocked partition would wait for the idle poll to end, instead of interrupting it.
        if self.is_busy(socket) && !brokers.links[socket].has_idle_poll() { Readiness::Blocked } else { Readiness::Due }
    }

    fn avoid_sessions(&mut self, brokers: &Brokers<'_>) {
        self.sessionless_until = HostOnly::new(|| brokers.context.after(SESSIONLESS_MS));
    }

    /// Starts a session with the Fetch for `selection`, if it can have one.
    pub(super) fn open_session(
        &mut self,
        brokers: &Brokers<'_>,
        (socket, leader): (SocketSlot, i32),
        selection: &Selection,
    ) -> Option<Step<'static>> {
        if self.sessionless_until.get().is_some_and(|until| *until > brokers.context.now()) {
            return None;
        }
        let place = &mut self.leaders[socket].session;
        let session = Session::open(&brokers.links, socket, leader, selection, place.get())?;
        *place = HostOnly::new(|| session);
        Some(session.step(None))
    }

    fn close_session(&mut self, brokers: &mut Brokers<'_>, positions: &mut Positions<'_>, socket: SocketSlot) {
        if let Some(session) = self.leaders[socket].session.get_mut() {
            session.close();
            for slot in brokers.topics.partition_slots() {
                let cursor = &mut positions.fetcher.cursors[slot];
                if cursor.listed().is_some_and(|listed| listed.socket == socket) {
                    cursor.unlist();
                    positions.due.insert(slot);
                }
            }
            brokers.context.wake();
        }
    }

    /// Fetches in the sessions that have no changed partition to ask for.
    pub(super) fn poll_sessions(&mut self, brokers: &mut Brokers<'_>, positions: &mut Positions<'_>) {
        if brokers.topics.revision().is_none() || positions.awaits_empty_buffer() {
            return;
        }
        for socket in brokers.links.slots() {
            let Some(node) = self.session(socket).filter(|_| !self.is_busy(socket)).map(Session::node) else {
                continue;
            };
            if brokers.socket_to(node, Lane::Data) == Some(socket) {
                self.continue_session(brokers, positions, socket);
            }
        }
    }

    /// Sends a Fetch with the partitions that have changed.
    pub(super) fn continue_session(
        &mut self,
        brokers: &mut Brokers<'_>,
        positions: &mut Positions<'_>,
        socket: SocketSlot,
    ) {
        let Some(&session) = self.session(socket).filter(|session| session.is_usable(&brokers.links, socket)) else {
            return self.close_session(brokers, positions, socket);
        };
        let (topics, fetcher, now) = (&brokers.topics, &positions.fetcher, brokers.context.now());
        let is_leaving = |slot: PartitionSlot| {
            let cursor = &fetcher.cursors[slot];
            cursor.listed().is_some_and(|listed| listed.socket == socket)
                && !cursor.is_in_step(now)
                && next_request(positions, slot, now) != Some(Request::Fetch)
        };
        let forgotten = Selection::among(topics, positions.due.iter(), fetcher.budget() / 2, &|slot| {
            if is_leaving(slot) { FORGOTTEN_LEN } else { 0 }
        });
        let has_forgotten = !forgotten.slots().is_empty();
        let budget = if has_forgotten { fetcher.budget() / 2 } else { fetcher.budget() };
        let cost: &dyn Fn(_) -> _ = &|slot| cost(topics, positions, slot, (session.node(), Request::Fetch), now);
        let first = self.longest_waiting(positions, cost);
        let selection = Selection::among(topics, positions.due.iter_from(first), budget, cost);
        if !session.can_name(&selection) || !session.can_name(&forgotten) {
            self.avoid_sessions(brokers);
            return self.close_session(brokers, positions, socket);
        }
        self.turn = self.turn.wrapping_add(1);
        selection.slots().iter().for_each(|slot| positions.partitions[*slot].set_turn(self.turn));
        let mut limits = self.limits(positions);
        // The broker would repeat the records of the partitions that have to wait for the next request. It sends one batch.
        if selection.is_partial() || forgotten.is_partial() {
            (limits.max_wait_ms, limits.max_bytes) = (0, 1);
        } else {
            limits.idle_wait_ms = idle_wait_ms(brokers, positions, socket);
        }
        let step = HostOnly::new(|| session.step(has_forgotten.then_some(&forgotten)));
        self.leaders[socket].sent_at = HostOnly::from_option(|| limits.idle_wait_ms.is_none().then_some(now));
        let ticket = positions.fetcher.send_step(brokers, socket, &selection, &limits, step);
        self.leaders[socket].request = ticket.map(|ticket| (ticket, Request::Fetch));
    }
}
