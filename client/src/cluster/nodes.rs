//! The brokers that a client knows.

use super::lookup::{Index, Lookup};
use super::queue::{Candidate, Lane};
use super::topics::Topics;
use crate::address::Address;
use crate::config::Config;
use crate::error::{Error, Resource};
#[cfg(feature = "alloc")]
use crate::limits;
use crate::platform::SIZES;
use crate::slot::{List, Reserved};
use core::fmt;
use heapless::{String, VecView};
use kafka_view::Str;

const MAX_HOST_LEN: usize = SIZES.host_name_len;

pub(crate) struct Nodes<'m> {
    nodes: List<'m, Node>,
    /// The latest coordinator or explicit target. Like a leader, it keeps its entry.
    kept: i32,
    by_id: Lookup<'m, i32>,
}

/// The memory of [`Nodes`] in `Memory::on_heap`.
pub(super) struct HeapNodes {
    nodes: Reserved<Node>,
    by_id: Index,
}

#[cfg(feature = "alloc")]
impl HeapNodes {
    pub fn new() -> Self {
        HeapNodes { nodes: Reserved::new(limits::BROKERS), by_id: Index::new(limits::BROKERS, limits::BROKERS) }
    }
}

pub(super) struct Node {
    candidate: Candidate,
    id: i32,
    port: u16,
    /// Whether the metadata that is arriving has named it.
    is_listed: bool,
    host: String<MAX_HOST_LEN, u8>,
}

impl Node {
    const UNUSED: Self = Node { candidate: Candidate::NEW, id: 0, port: 0, is_listed: false, host: String::new() };
}

/// What a socket is connected to.
#[derive(Clone, Copy, Debug, PartialEq, Hash)]
pub(super) enum Peer {
    /// An entry of the bootstrap list.
    Bootstrap(usize),
    Node(i32, Lane),
    /// The socket finishes its requests, and then closes.
    Retired,
}

/// A broker in a response.
pub(crate) struct FoundNode<'a> {
    pub id: i32,
    pub host: Str<'a>,
    pub port: i32,
}

/// What the table has done with a [`FoundNode`].
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Stored {
    /// It is invalid, or not needed and without room.
    No,
    Yes,
    /// It had another address.
    Moved,
}

impl<'m> Nodes<'m> {
    pub(super) fn new(nodes: &'m mut VecView<Node>) -> Self {
        Nodes { nodes: List::new(nodes), kept: -1, by_id: Lookup::SEARCH }
    }

    pub(super) fn move_to(&mut self, heap: &'m mut HeapNodes) {
        self.nodes.move_to(&mut heap.nodes);
        self.by_id = Lookup::new(&mut heap.by_id);
    }

    pub(super) fn len(&self) -> usize {
        self.nodes.len()
    }

    pub(super) fn ids(&self) -> impl Iterator<Item = i32> {
        self.nodes.iter().map(|node| node.id)
    }

    fn position(&self, id: i32) -> Option<usize> {
        self.by_id.position(&id, &self.nodes, |node| node.id == id)
    }

    fn find(&self, id: i32) -> Option<&Node> {
        self.nodes.get(self.position(id)?)
    }

    pub(super) fn candidate(&self, id: i32) -> Option<&Candidate> {
        self.find(id).map(|node| &node.candidate)
    }

    pub(super) fn candidate_mut(&mut self, id: i32) -> Option<&mut Candidate> {
        let position = self.position(id)?;
        self.nodes.get_mut(position).map(|node| &mut node.candidate)
    }

    pub(super) fn candidates(&mut self) -> impl Iterator<Item = (i32, &mut Candidate)> {
        self.nodes.iter_mut().map(|node| (node.id, &mut node.candidate))
    }

    /// The entry at a position, which wraps around.
    pub(super) fn nth(&self, position: usize) -> Option<(i32, &Candidate)> {
        self.nodes.get(position.checked_rem(self.len())?).map(|node| (node.id, &node.candidate))
    }

    /// Where a peer listens. The address is empty if that is unknown.
    pub(super) fn address<'a>(&'a self, peer: Peer, config: &Config<'a>) -> Address<'a> {
        match peer {
            Peer::Bootstrap(entry) => config.bootstrap_address(entry),
            Peer::Node(id, _) => {
                self.find(id).map(|node| Address { host: &node.host, port: node.port }).unwrap_or_default()
            }
            Peer::Retired => Address::default(),
        }
    }

    /// The name of a peer, for logs.
    pub(super) fn describe<'a>(&'a self, peer: Peer, config: &Config<'a>) -> PeerName<'a> {
        PeerName { peer, address: self.address(peer, config) }
    }

    /// Gives a broker the same right to an entry as a leader, in place of the previous one.
    pub fn keep(&mut self, id: i32) {
        self.kept = id;
    }

    /// Stores the broker if there is room, or if it is needed and another is not.
    ///
    /// A response lists brokers before leaders. So in a cluster larger than the table, a new leader takes two refreshes.
    pub fn store(&mut self, found: &FoundNode<'_>, topics: &Topics<'_>) -> Result<Stored, Error> {
        let (id @ 0.., Ok(port)) = (found.id, u16::try_from(found.port)) else { return Ok(Stored::No) };
        Resource::HostName.check(MAX_HOST_LEN, found.host.len())?;
        let known = self.position(id);
        let (nodes, is_needed) = (&mut self.nodes, |id| id == self.kept || topics.has_leader(id));
        let index = match known {
            Some(index) => index,
            None => match nodes.push(Node::UNUSED).map_err(|_| Resource::Brokers.needs(nodes.len() + 1)) {
                Ok(()) => nodes.len() - 1,
                Err(full) if is_needed(id) => nodes.iter().position(|node| !is_needed(node.id)).ok_or(full)?,
                Err(_) => return Ok(Stored::No),
            },
        };
        let Some(node) = nodes.get_mut(index) else { return Ok(Stored::No) };
        node.is_listed = true;
        let has_moved = known.is_some() && (node.port != port || node.host.as_bytes() != found.host.as_bytes());
        if known.is_none() || has_moved {
            info!("broker {} is at {:?}, port {}", id, found.host, port);
            (node.id, node.port, node.candidate) = (id, port, Candidate::NEW);
            self.by_id.set(index, &id);
            node.host.clear();
            let _ = node.host.push_str(found.host.to_str().unwrap_or_default()); // its length has been checked
        }
        Ok(if has_moved { Stored::Moved } else { Stored::Yes })
    }

    /// Forgets the brokers that have not been stored since the last call.
    pub(super) fn retain_listed(&mut self) {
        let old_len = self.len();
        self.nodes.retain_mut(|node| {
            if !node.is_listed {
                info!("broker {} has left the metadata", node.id);
            }
            core::mem::take(&mut node.is_listed)
        });
        self.renumber(old_len);
    }

    pub(super) fn clear(&mut self) {
        let old_len = self.len();
        self.nodes.clear();
        self.renumber(old_len);
    }

    /// Tells the lookup where the brokers are after some were removed.
    fn renumber(&mut self, old_len: usize) {
        (self.len()..old_len).for_each(|row| self.by_id.remove(row));
        self.nodes.iter().enumerate().for_each(|(row, node)| self.by_id.set(row, &node.id));
    }
}

pub(crate) struct PeerName<'a> {
    peer: Peer,
    address: Address<'a>,
}

// A broker chooses its host name, so the name is escaped unless it is plain.
impl fmt::Display for PeerName<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.peer {
            Peer::Bootstrap(_) => f.write_str("bootstrap server ")?,
            Peer::Node(id, _) => write!(f, "broker {id} at ")?,
            Peer::Retired => return f.write_str("a connection that is being replaced"),
        }
        let Address { host, port } = self.address;
        match host.bytes().all(|byte| byte.is_ascii_graphic()) {
            true => self.address.fmt(f),
            false => write!(f, "{:?}:{port}", Str::from(host)),
        }
    }
}

#[cfg(feature = "defmt")]
impl defmt::Format for PeerName<'_> {
    fn format(&self, f: defmt::Formatter<'_>) {
        let Address { host, port } = self.address;
        match self.peer {
            Peer::Bootstrap(_) => defmt::write!(f, "bootstrap server {=str:?}:{=u16}", host, port),
            Peer::Node(id, _) => defmt::write!(f, "broker {=i32} at {=str:?}:{=u16}", id, host, port),
            Peer::Retired => defmt::write!(f, "a connection that is being replaced"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use heapless::Vec;
    use std::string::ToString;

    fn store(nodes: &mut Nodes<'_>, id: i32, host: &str) -> Result<Stored, Error> {
        let (mut topics, mut partitions) = (Vec::<_, 0>::new(), Vec::<_, 0>::new());
        nodes.store(&FoundNode { id, host: host.into(), port: 1 }, &Topics::new(&mut topics, &mut partitions))
    }

    #[test]
    fn only_a_needed_broker_displaces_another() {
        let mut table = Vec::<_, 1>::new();
        let mut nodes = Nodes::new(&mut table);
        let stored = [(1, "a"), (1, "a"), (1, "b"), (2, "c")].map(|(id, host)| store(&mut nodes, id, host).unwrap());
        assert_eq!(stored, [Stored::Yes, Stored::Yes, Stored::Moved, Stored::No]);
        nodes.keep(2);
        assert_eq!(store(&mut nodes, 2, "c"), Ok(Stored::Yes));
        assert!(nodes.ids().eq([2]));
    }

    #[test]
    fn a_broker_that_the_next_response_leaves_out_is_forgotten() {
        let mut table = Vec::<_, 2>::new();
        let mut nodes = Nodes::new(&mut table);
        for ids in [&[1, 2][..], &[2]] {
            ids.iter().for_each(|id| assert!(store(&mut nodes, *id, "a").is_ok()));
            nodes.retain_listed();
        }
        assert!(nodes.ids().eq([2]));
    }

    #[test]
    fn a_host_name_cannot_forge_a_line_of_the_log() {
        let name = |host| PeerName { peer: Peer::Node(1, Lane::Data), address: Address { host, port: 2 } }.to_string();
        assert_eq!([name("a.b"), name("a\nb")], ["broker 1 at a.b:2", r#"broker 1 at "a\nb":2"#]);
    }
}
