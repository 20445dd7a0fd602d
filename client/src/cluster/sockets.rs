//! Decides which broker gets which socket. If there are too few, brokers take turns.

use super::backoff::Backoff;
use super::nodes::{Lane, Node, Peer, address};
use super::state::{Cause, Cluster, Slot, Usage};
use crate::address::Address;
use crate::connection::{Payload, Phase};
use crate::machine::{Machine, Socket};
use crate::time::{NEVER, Time};

/// How long after its login a connection accepts requests while another broker waits for its socket.
const TURN_MS: u64 = 200;

impl<'m> Machine<'m> for Cluster<'m> {
    fn advance(&mut self, now: Time) -> u64 {
        self.begin(now);
        self.end()
    }

    #[inline(never)]
    fn socket(&mut self, index: usize) -> Option<Socket<'_, 'm>> {
        let Slot { usage, connection, .. } = self.slots.get_mut(index)?;
        let address = match connection.phase {
            Phase::Connecting => address(usage.peer, self.nodes, self.config),
            _ => Address::default(),
        };
        Some(Socket { connection, address, payload: Payload::default() })
    }
}

impl Cluster<'_> {
    /// Starts a round: updates the connections and the metadata.
    pub(crate) fn begin(&mut self, now: Time) {
        (self.now, self.wake_at, self.is_replaced) = (now.uptime(), NEVER, false);
        for socket in 0..self.slots.len() {
            self.update_socket(socket);
        }
        self.update_metadata();
    }

    /// Ends a round: opens the connections that were asked for. Returns when to start the next.
    pub(crate) fn end(&mut self) -> u64 {
        let is_contended = self.open_wanted();
        self.rotate(is_contended);
        self.probe.wants = None;
        self.nodes.iter_mut().for_each(|node| node.candidate.wants = None);
        self.slots.iter().fold(self.wake_at, |at, slot| at.min(slot.connection.deadline())).max(self.now)
    }

    /// A socket that can take a request for a broker. Ask in every round until there is one.
    #[inline(never)]
    pub(crate) fn socket_to(&mut self, node: i32, lane: Lane) -> Option<usize> {
        if self.now >= self.refresh.due_at {
            self.start_refresh();
        }
        if !self.is_bound {
            return None;
        }
        if let Some(socket) = self.find_socket(node, lane) {
            let slot = self.slots.get_mut(socket)?;
            slot.usage.is_wanted = true;
            return slot.is_ready().then_some(socket);
        }
        match find(self.nodes, node) {
            Some(node) => node.candidate.wants = node.candidate.wants.or(Some(lane)),
            None => self.refresh(),
        }
        None
    }

    /// Like `socket_to`, for a coordinator. If the leaders leave a socket free, it is one without long polls.
    pub(crate) fn control_socket(&mut self, node: i32) -> Option<usize> {
        let leads = |node: &&Node| self.topics.partitions().iter().any(|partition| partition.leader == node.id);
        let has_spare = self.nodes.iter().filter(leads).count().max(1) < self.slots.len();
        self.socket_to(node, if has_spare { Lane::Control } else { Lane::Data })
    }

    /// Whether a broker is known, and has not failed recently. Only another attempt shows that it is back.
    #[inline(never)]
    pub(crate) fn is_reachable(&self, id: i32) -> bool {
        let since = self.now.saturating_sub(self.config.request_timeout_ms.into());
        self.nodes.iter().any(|node| node.id == id && node.candidate.backoff.until <= since)
    }

    /// Whether another broker is waiting for the socket.
    pub(crate) fn is_draining(&self, socket: usize) -> bool {
        self.slots.get(socket).is_some_and(|slot| slot.usage.is_draining)
    }

    /// Keeps a socket from being given to another broker, until it closes.
    pub(crate) fn pin(&mut self, socket: usize, is_pinned: bool) {
        if let Some(slot) = self.slots.get_mut(socket) {
            slot.usage.is_pinned = is_pinned;
        }
    }

    #[inline(never)]
    pub(crate) fn find_socket(&self, node: i32, lane: Lane) -> Option<usize> {
        self.slots.iter().position(|slot| slot.connection.is_open() && slot.usage.peer == Peer::Node(node, lane))
    }

    fn update_socket(&mut self, socket: usize) {
        let Some(slot) = self.slots.get_mut(socket) else { return };
        slot.connection.update(self.now);
        if slot.connection.phase == Phase::Ready && slot.usage.turn_ends_at == 0 {
            self.establish(socket);
        }
        let Some(Slot { usage, connection, .. }) = self.slots.get_mut(socket) else { return };
        let error = connection.take_error();
        if !core::mem::take(&mut connection.has_answered) && error.is_none() {
            return;
        }
        let mut update = |backoff: &mut Backoff| match error {
            Some(_) => backoff.extend(self.now, self.config, &mut self.random),
            None if backoff.failures > 0 => (*backoff, self.last_error) = (Backoff::NONE, None),
            None => {}
        };
        if usage.is_probe {
            update(&mut self.probe.backoff);
            self.is_changing_broker = false;
        }
        if let Peer::Node(id, _) = usage.peer {
            if let Some(node) = find(self.nodes, id) {
                update(&mut node.candidate.backoff);
            }
        }
        if let Some(error) = error {
            (self.refresh.due_at, self.refresh.cause) = (0, Cause::Failure);
            self.report(error);
        }
    }

    /// Puts a socket into use after its login, once it is known to lead to the right cluster.
    fn establish(&mut self, socket: usize) -> Option<()> {
        if self.is_bound {
            self.check_cluster(socket)?;
        }
        let usage = self.slots.get(socket)?.usage;
        if usage.is_probe {
            self.end_probes();
        }
        let slot = self.slots.get_mut(socket)?;
        // The check does not show that the broker serves other requests.
        (slot.usage, slot.connection.has_answered) = (Usage { turn_ends_at: self.now + TURN_MS, ..usage }, false);
        Some(())
    }

    /// Connects free sockets, for the longest waiting first. Returns whether a broker is left waiting.
    fn open_wanted(&mut self) -> bool {
        loop {
            let nodes = self.nodes.iter_mut().map(|node| (Some(node.id), &mut node.candidate));
            let (mut next, mut longest) = (None, 0);
            for (id, candidate) in nodes.chain(Some((None, &mut self.probe))) {
                let (Some(lane), waited) = (candidate.wants, self.turns.wrapping_sub(candidate.turn)) else { continue };
                if candidate.backoff.until > self.now {
                    self.wake_at = self.wake_at.min(candidate.backoff.until);
                } else if next.is_none() || waited > longest {
                    (next, longest) = (Some((id.map(|id| Peer::Node(id, lane)), candidate)), waited);
                }
            }
            let Some((peer, candidate)) = next else { return false };
            let Some(socket) = self.slots.iter().position(|slot| slot.connection.is_closed()) else { return true };
            self.turns = self.turns.wrapping_add(1);
            (candidate.turn, candidate.wants) = (self.turns, None);
            let Some(usage) = peer.map(|peer| Usage::new(peer, false)).or_else(|| self.start_probe()) else { continue };
            if let Some(slot) = self.slots.get_mut(socket) {
                (slot.usage, slot.events) = (usage, None);
                slot.connection.open();
            }
        }
    }

    /// Frees a socket if a broker is waiting: an unused one, or else the one whose turn ends first.
    fn rotate(&mut self, mut is_contended: bool) {
        let (mut victim, mut earliest, mut was_draining, mut are_all_pinned) = (None, NEVER, None, true);
        for (socket, slot) in self.slots.iter_mut().enumerate() {
            let is_unused = !core::mem::take(&mut slot.usage.is_wanted) && slot.connection.is_idle();
            if core::mem::take(&mut slot.usage.is_draining) {
                was_draining = Some(socket);
            }
            if slot.usage.peer == Peer::Retired && (is_unused || !slot.is_established()) {
                slot.connection.close();
            }
            is_contended &= slot.connection.is_open();
            are_all_pinned &= slot.usage.is_pinned;
            let free_at = if is_unused { 0 } else { slot.usage.turn_ends_at };
            if slot.is_established() && !slot.usage.is_pinned && free_at < earliest {
                (victim, earliest) = (Some(socket), free_at);
            }
        }
        let victim = victim.filter(|_| is_contended && self.is_due(earliest));
        if let Some(slot) = victim.and_then(|socket| self.slots.get_mut(socket)) {
            slot.usage.is_draining = true;
            if slot.connection.is_idle() {
                slot.connection.close();
            }
        }
        let cannot_change = is_contended && are_all_pinned && core::mem::take(&mut self.is_changing_broker);
        if cannot_change || was_draining.is_some() && was_draining != victim {
            self.wake_at = self.now; // a socket that refused requests in this round accepts them again
        }
    }
}

impl Slot<'_> {
    pub(super) fn is_established(&self) -> bool {
        self.connection.is_open() && self.usage.turn_ends_at != 0
    }

    pub(super) fn is_ready(&self) -> bool {
        self.connection.is_ready() && self.usage.turn_ends_at != 0 && !self.usage.is_draining
    }
}

#[inline(never)]
fn find(nodes: &mut [Node], id: i32) -> Option<&mut Node> {
    nodes.iter_mut().find(|node| node.id == id)
}
