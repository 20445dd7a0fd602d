//! Decides which broker gets which socket. If there are too few, brokers take turns.

use super::backoff::Backoff;
use super::nodes::{Lane, Node};
use super::state::{Cluster, Peer, Slot, Usage};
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
        let Slot { usage, connection } = self.slots.get_mut(index)?;
        let address = match usage.peer {
            _ if connection.phase != Phase::Connecting => Address::default(),
            Peer::Bootstrap(entry) => self.config.bootstrap_address(entry),
            Peer::Node(id, _) => find(self.nodes, id).map(|node| Node::address(node)).unwrap_or_default(),
        };
        Some(Socket { connection, address, payload: Payload::default() })
    }
}

impl Cluster<'_> {
    /// Starts a round: updates the connections and the metadata.
    pub(crate) fn begin(&mut self, now: Time) {
        (self.now, self.wake_at) = (now.uptime(), NEVER);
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
        if self.now >= self.refresh.expires_at {
            self.refresh();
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

    /// The least busy socket that can take a request. Ask in every round until there is one.
    #[inline(never)]
    pub(crate) fn any_socket(&mut self) -> Option<usize> {
        let (mut best, mut least, mut needs_probe) = (None, usize::MAX, true);
        for (socket, slot) in self.slots.iter().enumerate() {
            if slot.connection.is_open() && (slot.usage.is_probe || slot.is_established() && !self.is_rebootstrapping) {
                needs_probe = false;
                if slot.is_ready() && slot.connection.in_flight() < least {
                    (best, least) = (Some(socket), slot.connection.in_flight());
                }
            }
        }
        self.probe.wants = needs_probe.then_some(Lane::Data);
        best
    }

    /// Keeps a socket from being given to another broker, until it closes.
    pub(crate) fn pin(&mut self, socket: usize, is_pinned: bool) {
        if let Some(slot) = self.slots.get_mut(socket) {
            slot.usage.is_pinned = is_pinned;
        }
    }

    /// Gets the next metadata over a new connection to the bootstrap list.
    pub(super) fn rebootstrap(&mut self) {
        self.is_rebootstrapping = true;
        self.slots.iter_mut().for_each(|slot| slot.usage.is_probe = false);
    }

    #[inline(never)]
    pub(crate) fn find_socket(&self, node: i32, lane: Lane) -> Option<usize> {
        self.slots.iter().position(|slot| slot.connection.is_open() && slot.usage.peer == Peer::Node(node, lane))
    }

    fn update_socket(&mut self, socket: usize) {
        let Some(Slot { usage, connection }) = self.slots.get_mut(socket) else { return };
        connection.update(self.now);
        if connection.phase == Phase::Ready && usage.turn_ends_at == 0 {
            usage.turn_ends_at = self.now + TURN_MS;
        }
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
            self.is_rebootstrapping = false;
        }
        if let Peer::Node(id, _) = usage.peer {
            if let Some(node) = find(self.nodes, id) {
                update(&mut node.candidate.backoff);
            }
        }
        if let Some(error) = error {
            self.refresh.expires_at = 0;
            self.report(error);
        }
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
            let usage = Usage::new(peer.unwrap_or_else(|| self.next_probe()), peer.is_none());
            if let Some(slot) = self.slots.get_mut(socket) {
                slot.usage = usage;
                slot.connection.open();
            }
        }
    }

    /// Alternates between known brokers and the bootstrap list, so that either can be out of date.
    fn next_probe(&mut self) -> Peer {
        let uses_nodes = !self.nodes.is_empty() && !self.is_rebootstrapping;
        self.probes = self.probes.wrapping_add(if uses_nodes { 1 } else { 2 });
        let position = |len| (self.probes / 2).checked_rem(len).unwrap_or(0);
        match self.nodes.get(position(self.nodes.len())).filter(|_| uses_nodes && self.probes % 2 == 1) {
            Some(node) if node.candidate.wants.is_none() && self.find_socket(node.id, Lane::Data).is_none() => {
                Peer::Node(node.id, Lane::Data)
            }
            _ => Peer::Bootstrap(position(self.bootstrap_len)),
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
            if is_unused && !slot.usage.is_probe && matches!(slot.usage.peer, Peer::Bootstrap(_)) {
                slot.connection.close(); // replaced by a newer probe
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
        let cannot_rebootstrap = is_contended && are_all_pinned && core::mem::take(&mut self.is_rebootstrapping);
        if cannot_rebootstrap || was_draining.is_some() && was_draining != victim {
            self.wake_at = self.now; // a socket that refused requests in this round accepts them again
        }
    }
}

impl Slot<'_> {
    fn is_established(&self) -> bool {
        self.connection.is_open() && self.usage.turn_ends_at != 0
    }

    fn is_ready(&self) -> bool {
        self.connection.is_ready() && !self.usage.is_draining
    }
}

#[inline(never)]
fn find(nodes: &mut [Node], id: i32) -> Option<&mut Node> {
    nodes.iter_mut().find(|node| node.id == id)
}
