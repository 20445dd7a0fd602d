//! Finds a broker for the requests that any can answer. A probe is a connection that is opened for them.

use super::context::Context;
use super::links::Links;
use super::nodes::{Nodes, Peer};
use super::queue::{Candidate, Lane, Queue};
use crate::config::Config;
use crate::error::Error;
use crate::slot::SocketSlot;

/// How many addresses are considered for one probe.
const CHOICES: usize = 4;

pub(super) struct Probes {
    choice: Choice,
    /// The peer that got the latest request.
    asked: Peer,
    /// Counts probes from a random start, to rotate through the addresses.
    count: usize,
    bootstrap_len: usize,
    /// When the latest probe has been silent for so long that others are tried.
    late_at: u64,
    candidate: Candidate,
    /// Whether the known brokers may be probed. Without a cluster ID, nothing would show that an address has changed hands.
    uses_nodes: bool,
}

/// Which broker may get the next request.
#[derive(Clone, Copy, PartialEq)]
enum Choice {
    Any,
    /// Only a new probe, because the latest peer does not help.
    Another,
}

impl Probes {
    pub fn new(bootstrap_len: usize, random: u32) -> Self {
        let (count, candidate) = (random as usize, Candidate::NEW);
        Probes {
            choice: Choice::Any,
            asked: Peer::Retired,
            count,
            bootstrap_len,
            late_at: 0,
            candidate,
            uses_nodes: false,
        }
    }

    pub fn candidate(&mut self) -> &mut Candidate {
        &mut self.candidate
    }

    /// The peer that got the latest request.
    pub fn asked(&self) -> Peer {
        self.asked
    }

    /// Probes the known brokers too, because the cluster ID is known.
    pub fn use_nodes(&mut self) {
        self.uses_nodes = true;
    }

    /// Starts again from the bootstrap list.
    pub fn restart(&mut self) {
        self.asked = Peer::Retired;
        self.uses_nodes = false;
    }

    /// The least busy socket that can take a request. Ask in every round until there is one.
    pub fn socket(
        &mut self,
        links: &mut Links<'_>,
        nodes: &Nodes<'_>,
        context: &mut Context<'_>,
    ) -> Option<SocketSlot> {
        let pending =
            links.iter().filter(|link| link.is_probe() && link.connection.is_open() && !link.is_established()).count();
        // A silent address must not hold up the connected brokers, or the other addresses.
        let is_late = pending > 0 && context.poll_timer(self.late_at).is_ready();
        let mut needs_probe = pending == 0 || is_late && links.has_free() && pending < self.bootstrap_len + nodes.len();
        let (mut best, mut least) = (None, usize::MAX);
        for socket in links.slots() {
            let link = &links[socket];
            let may_answer = link.is_probe() || self.choice == Choice::Any || is_late;
            if may_answer && link.is_established() && link.peer() != Peer::Retired {
                needs_probe = false;
                // An idle poll would have to be interrupted.
                let load = if link.has_idle_poll() { usize::MAX - 1 } else { link.connection.in_flight() };
                if link.is_ready() && load < least {
                    (best, least, self.asked) = (Some(socket), load, link.peer());
                }
            }
        }
        self.candidate.withdraw();
        if needs_probe {
            self.want(links, nodes, context);
        }
        best
    }

    /// Asks for a socket for the next probe, unless its broker is connected, or there is no other broker to change to.
    fn want(&mut self, links: &mut Links<'_>, nodes: &Nodes<'_>, context: &mut Context<'_>) {
        let (peer, count) = self.next(links, nodes, context.config());
        let connected = if let Some(Peer::Node(id, lane)) = peer { links.to_node(id, lane) } else { None };
        match (peer, connected) {
            (Some(_), None) => return self.candidate.want(Lane::Data),
            (Some(_), Some(socket)) if !links[socket].is_probe() => {
                links[socket].use_as_probe();
                self.count = count;
            }
            // There is no other broker, or it is silent, so the latest one has to do.
            _ => self.choice = Choice::Any,
        }
        context.wake();
    }

    /// Takes the next peer for a probe that has got a socket.
    pub fn start(&mut self, links: &Links<'_>, nodes: &Nodes<'_>, context: &mut Context<'_>) -> Option<Peer> {
        let (config, peer) = (context.config(), self.next(links, nodes, context.config()));
        self.count = peer.1;
        self.late_at = context.after(config.connect_timeout_ms.min(config.request_timeout_ms) / 4);
        let peer = peer.0?;
        context.wake();
        // A broker that has got a socket in this round does not need a second one.
        (!matches!(peer, Peer::Node(id, lane) if links.to_node(id, lane).is_some())).then_some(peer)
    }

    /// The peer of the next probe, and the count after it.
    ///
    /// It alternates between known brokers and the bootstrap list, so that either can be out of date.
    fn next(&self, links: &Links<'_>, nodes: &Nodes<'_>, config: &Config<'_>) -> (Option<Peer>, usize) {
        let mut count = self.count;
        for _ in 0..CHOICES {
            count = count.wrapping_add(if self.uses_nodes && nodes.len() > 0 { 1 } else { 2 });
            let (peer, is_dialed) = match nodes.nth(count / 2).filter(|_| self.uses_nodes && count % 2 == 1) {
                Some((id, candidate)) => {
                    (Peer::Node(id, Lane::Data), candidate.is_waiting() || links.to_node(id, Lane::Data).is_some())
                }
                None => (Peer::Bootstrap((count / 2).checked_rem(self.bootstrap_len).unwrap_or(0)), false),
            };
            let is_passed = match self.choice {
                Choice::Another => nodes.address(peer, config) == nodes.address(self.asked, config),
                Choice::Any => is_dialed,
            };
            if !is_passed {
                return (Some(peer), count);
            }
        }
        (None, count)
    }

    /// Takes the failure of a probe, or the news that it has answered a request.
    pub fn update(&mut self, news: &Result<(), Error>, context: &mut Context<'_>) {
        self.candidate.update(news, context);
        self.choice = Choice::Any;
    }

    /// Leaves the next request to another broker than the latest.
    pub fn change_broker(&mut self, links: &mut Links<'_>, queue: &Queue) {
        if core::mem::replace(&mut self.choice, Choice::Another) == Choice::Any {
            debug!("asking another broker");
            queue.put_first(&mut self.candidate);
            links.end_probes(None);
        }
    }

    /// Gives up a change of broker that cannot get a socket.
    pub fn stay(&mut self, context: &mut Context<'_>) {
        if core::mem::replace(&mut self.choice, Choice::Any) == Choice::Another {
            context.wake();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::link::Link;
    use super::super::nodes::FoundNode;
    use super::super::topics::Topics;
    use super::*;
    use crate::slot::Table;
    use heapless::Vec;

    #[test]
    fn probes_alternate_between_brokers_and_the_bootstrap_list_and_pass_the_latest_address() {
        let (mut rows, mut table, mut context) = ([Link::unused()], Vec::<_, 1>::new(), Context::at(0));
        let (mut links, mut nodes) = (Links::new(Table::new(&mut rows).unwrap()), Nodes::new(&mut table));
        let found = FoundNode { id: 7, host: "a".into(), port: 9092 };
        nodes.store(&found, &Topics::new(&mut Vec::<_, 0>::new(), &mut Vec::<_, 0>::new())).unwrap();
        let (mut probes, node) = (Probes::new(2, 0), Peer::Node(7, Lane::Data));
        let peers = [(); 2].map(|()| probes.start(&links, &nodes, &mut context).unwrap());
        assert_eq!(peers, [Peer::Bootstrap(1), Peer::Bootstrap(0)], "the cluster ID is unknown");
        probes.use_nodes();
        let peers = [(); 4].map(|()| probes.start(&links, &nodes, &mut context).unwrap());
        assert_eq!(peers, [node, Peer::Bootstrap(1), node, Peer::Bootstrap(0)]);

        // The broker has the address of the first bootstrap server.
        probes.asked = node;
        probes.change_broker(&mut links, &Queue::NEW);
        assert_eq!([(); 2].map(|()| probes.start(&links, &nodes, &mut context).unwrap()), [Peer::Bootstrap(1); 2]);
    }
}
