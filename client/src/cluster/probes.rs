//! Finds a broker for the requests that any can answer. A probe is a connection that is opened for them.

use super::nodes::{Lane, Peer, address};
use super::state::{Cluster, Usage};

/// How many addresses are considered for one probe.
const CHOICES: usize = 4;

impl Cluster<'_> {
    /// The least busy socket that can take a request. Ask in every round until there is one.
    #[inline(never)]
    pub(crate) fn any_socket(&mut self) -> Option<usize> {
        let (mut pending, mut has_spare) = (0, false);
        for slot in self.slots.iter() {
            pending += usize::from(slot.usage.is_probe && slot.connection.is_open() && !slot.is_established());
            has_spare |= slot.connection.is_closed();
        }
        // A silent address must not hold up the connected brokers, or the other addresses.
        let is_late = pending > 0 && self.is_due(self.probe_late_at);
        let mut needs_probe = pending == 0 || is_late && has_spare && pending < self.bootstrap_len + self.nodes.len();
        let (mut best, mut least) = (None, usize::MAX);
        for (socket, slot) in self.slots.iter().enumerate() {
            let may_answer = slot.usage.is_probe || !self.is_changing_broker || is_late;
            if may_answer && slot.is_established() && slot.usage.peer != Peer::Retired {
                needs_probe = false;
                if slot.is_ready() && slot.connection.in_flight() < least {
                    (best, least, self.asked) = (Some(socket), slot.connection.in_flight(), slot.usage.peer);
                }
            }
        }
        self.probe.wants = None;
        if needs_probe {
            self.want_probe();
        }
        best
    }

    /// Asks for a socket for the next probe, unless its broker is connected, or there is no other broker to change to.
    fn want_probe(&mut self) {
        let (peer, probes) = self.next_probe();
        let connected = self.slots.iter_mut().find(|slot| slot.connection.is_open() && Some(slot.usage.peer) == peer);
        match (peer, connected) {
            (None, _) => self.is_changing_broker = false,
            // The only other broker is silent, so the latest one has to do.
            (Some(Peer::Node(..)), Some(slot)) if slot.usage.is_probe => self.is_changing_broker = false,
            (Some(Peer::Node(..)), Some(slot)) => (slot.usage.is_probe, self.probes) = (true, probes),
            _ => return self.probe.wants = Some(Lane::Data),
        }
        self.wake_at = self.now;
    }

    /// Takes the next peer for a probe that has got a socket.
    pub(super) fn start_probe(&mut self) -> Option<Usage> {
        let peer;
        (peer, self.probes) = self.next_probe();
        let patience_ms = self.config.connect_timeout_ms.min(self.config.request_timeout_ms) / 4;
        self.probe_late_at = self.now + u64::from(patience_ms);
        // A broker that has got a socket in this round does not need a second one.
        let is_connected = matches!(peer?, Peer::Node(id, lane) if self.find_socket(id, lane).is_some());
        self.wake_at = self.now;
        (!is_connected).then_some(Usage::new(peer?, true))
    }

    /// The peer of the next probe, and the value of `probes` after it.
    ///
    /// It alternates between known brokers and the bootstrap list, so that either can be out of date.
    #[inline(never)]
    fn next_probe(&self) -> (Option<Peer>, usize) {
        let mut probes = self.probes;
        for _ in 0..CHOICES {
            probes = probes.wrapping_add(if self.nodes.is_empty() { 2 } else { 1 });
            let position = |len| (probes / 2).checked_rem(len).unwrap_or(0);
            let (peer, is_dialed) = match self.nodes.get(position(self.nodes.len())).filter(|_| probes % 2 == 1) {
                Some(node) => (
                    Peer::Node(node.id, Lane::Data),
                    node.candidate.wants.is_some() || self.find_socket(node.id, Lane::Data).is_some(),
                ),
                None => (Peer::Bootstrap(position(self.bootstrap_len)), false),
            };
            let is_passed = match self.is_changing_broker {
                true => address(peer, self.nodes, self.config) == address(self.asked, self.nodes, self.config),
                false => is_dialed,
            };
            if !is_passed {
                return (Some(peer), probes);
            }
        }
        (None, probes)
    }

    /// Makes room for a newer probe. Only those that lead to a known broker stay open.
    #[inline(never)]
    pub(super) fn end_probes(&mut self) {
        for slot in self.slots.iter_mut() {
            slot.usage.is_probe = false;
            if let Peer::Bootstrap(_) = slot.usage.peer {
                slot.usage.peer = Peer::Retired;
            }
        }
    }
}
