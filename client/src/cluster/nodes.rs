//! The brokers that a client knows, with their addresses and reconnect backoffs.
//!
//! The table may be smaller than the cluster. When it is full, a broker that the client needs replaces one that it does not
//! need. The client needs the leaders of its partitions, and the latest coordinator or `Target::Node`.

use super::connect_queue::{ConnectState, ConnectionKind};
use super::lookup::{Lookup, LookupStorage};
use super::topics::TopicCache;
use crate::address::Address;
use crate::config::Config;
use crate::error::{Error, Resource};
use crate::platform::SIZES;
use crate::slot::{List, ListStorage};
use core::fmt;
use heapless::String;
use kafka_view::Str;

const MAX_HOST_LEN: usize = SIZES.host_name_len;

/// The table of known brokers.
pub(crate) struct Nodes<'m> {
    nodes: List<'m, KnownNode>,
    /// The node ID of the latest coordinator or `Target::Node`, or -1. Like a leader, this broker is never replaced to make
    /// room.
    needed_non_leader: i32,
    by_id: Lookup<'m, i32>,
}

/// A broker in the table.
struct KnownNode {
    connect_state: ConnectState,
    id: i32,
    port: u16,
    /// Whether the broker has been stored since the last call of [`Nodes::remove_unlisted`].
    is_listed: bool,
    host: String<MAX_HOST_LEN, u8>,
}

impl KnownNode {
    const UNUSED: Self =
        KnownNode { connect_state: ConnectState::NEW, id: 0, port: 0, is_listed: false, host: String::new() };
}

/// What a socket is connected to.
#[derive(Clone, Copy, Debug, PartialEq, Hash)]
pub(super) enum SocketPeer {
    /// The entry of the bootstrap list with this index.
    Bootstrap(usize),
    /// The broker with this node ID.
    Node(i32, ConnectionKind),
    /// The socket no longer counts as a connection to its broker. It finishes its requests, and then closes.
    Retired,
}

/// A broker's ID and address in a Metadata or FindCoordinator response.
pub(super) struct AdvertisedNode<'a> {
    pub id: i32,
    pub host: Str<'a>,
    pub port: i32,
}

/// What [`Nodes::store`] has done with a broker.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum NodeUpdate {
    /// The broker's ID or port is invalid, or the table is full and the broker is not needed.
    Skipped,
    Stored,
    /// The broker was already stored, with another address.
    AddressChanged,
}

/// The storage for [`Nodes`]. It holds `N` brokers, or more after [`reserve`](Self::reserve).
pub(super) struct NodesStorage<const N: usize> {
    nodes: ListStorage<KnownNode, N>,
    by_id: LookupStorage,
}

impl<const N: usize> NodesStorage<N> {
    pub const fn new() -> Self {
        NodesStorage { nodes: ListStorage::new(), by_id: LookupStorage::new() }
    }

    /// On a host, reserves room on the heap for `capacity` brokers.
    #[cfg(feature = "alloc")]
    pub fn reserve(&mut self, capacity: usize) {
        self.nodes.reserve(capacity);
        self.by_id.reserve(capacity, capacity);
    }

    pub fn nodes(&mut self) -> Nodes<'_> {
        Nodes { nodes: self.nodes.list(), needed_non_leader: -1, by_id: self.by_id.lookup() }
    }
}

impl Nodes<'_> {
    pub(super) fn len(&self) -> usize {
        self.nodes.len()
    }

    pub(super) fn ids(&self) -> impl Iterator<Item = i32> {
        self.nodes.iter().map(|node| node.id)
    }

    pub(super) fn contains(&self, id: i32) -> bool {
        self.find(id).is_some()
    }

    fn row_of(&self, id: i32) -> Option<usize> {
        self.by_id.position(&id, &self.nodes, |node| node.id == id)
    }

    fn find(&self, id: i32) -> Option<&KnownNode> {
        self.nodes.get(self.row_of(id)?)
    }

    pub(super) fn connect_state(&self, id: i32) -> Option<&ConnectState> {
        self.find(id).map(|node| &node.connect_state)
    }

    pub(super) fn connect_state_mut(&mut self, id: i32) -> Option<&mut ConnectState> {
        let row = self.row_of(id)?;
        self.nodes.get_mut(row).map(|node| &mut node.connect_state)
    }

    /// The node ID and connect state of each broker.
    pub(super) fn connect_states(&mut self) -> impl Iterator<Item = (i32, &mut ConnectState)> {
        self.nodes.iter_mut().map(|node| (node.id, &mut node.connect_state))
    }

    /// The node ID and connect state of the broker at `position`, modulo the number of brokers.
    pub(super) fn nth_wrapping(&self, position: usize) -> Option<(i32, &ConnectState)> {
        let node = self.nodes.get(position.checked_rem(self.len())?)?;
        Some((node.id, &node.connect_state))
    }

    /// Where a peer listens. The address is empty if it is unknown.
    pub(super) fn address<'a>(&'a self, peer: SocketPeer, config: &Config<'a>) -> Address<'a> {
        match peer {
            SocketPeer::Bootstrap(entry) => config.bootstrap_address(entry),
            SocketPeer::Node(id, _) => {
                self.find(id).map(|node| Address { host: &node.host, port: node.port }).unwrap_or_default()
            }
            SocketPeer::Retired => Address::default(),
        }
    }

    /// The name of a peer, for logs.
    pub(super) fn describe<'a>(&'a self, peer: SocketPeer, config: &Config<'a>) -> PeerName<'a> {
        PeerName { peer, address: self.address(peer, config) }
    }

    /// Marks a broker as needed although it may lead no partition, so that a full table makes room for it and does not replace
    /// it. Only the broker of the latest call is marked.
    pub(super) fn mark_needed(&mut self, id: i32) {
        self.needed_non_leader = id;
    }

    /// Stores a broker if there is room, or if the broker is needed and can replace one that is not.
    ///
    /// A Metadata response lists the brokers before it names the leaders. So if the table is full, a new leader is not yet
    /// known to be needed when its address arrives, and only the next refresh stores it.
    pub(super) fn store(
        &mut self,
        advertised: &AdvertisedNode<'_>,
        topics: &TopicCache<'_>,
    ) -> Result<NodeUpdate, Error> {
        let AdvertisedNode { id, host, port } = *advertised;
        let Ok(port) = u16::try_from(port) else { return Ok(NodeUpdate::Skipped) };
        if id < 0 {
            return Ok(NodeUpdate::Skipped);
        }
        Resource::HostName.check(MAX_HOST_LEN, host.len())?;
        let existing_row = self.row_of(id);
        let is_new = existing_row.is_none();
        let row = if is_new { self.allocate_row(id, topics)? } else { existing_row };
        let Some(row) = row else { return Ok(NodeUpdate::Skipped) };
        let Some(node) = self.nodes.get_mut(row) else { return Ok(NodeUpdate::Skipped) };

        node.is_listed = true;
        let has_moved = !is_new && (node.port != port || node.host.as_bytes() != host.as_bytes());
        if is_new || has_moved {
            info!("broker {} is at {:?}, port {}", id, host, port);
            node.id = id;
            node.port = port;
            node.connect_state = ConnectState::NEW;
            node.host.clear();
            // The length has been checked above.
            let _ = node.host.push_str(host.to_str().unwrap_or_default());
            self.by_id.set(row, &id);
        }
        Ok(if has_moved { NodeUpdate::AddressChanged } else { NodeUpdate::Stored })
    }

    /// Finds a row for a new broker. In a full table, a needed broker gets the row of an unneeded one, and others get `None`.
    fn allocate_row(&mut self, id: i32, topics: &TopicCache<'_>) -> Result<Option<usize>, Error> {
        let old_len = self.len();
        if self.nodes.push(KnownNode::UNUSED).is_ok() {
            return Ok(Some(old_len));
        }
        let is_needed = |id| id == self.needed_non_leader || topics.is_leader(id);
        if !is_needed(id) {
            return Ok(None);
        }
        match self.nodes.iter().position(|node| !is_needed(node.id)) {
            Some(row) => Ok(Some(row)),
            None => Err(Resource::Brokers.needs(old_len + 1)),
        }
    }

    /// Removes the brokers that have not been stored since the last call.
    pub(super) fn remove_unlisted(&mut self) {
        let old_len = self.len();
        self.nodes.retain_mut(|node| {
            let was_listed = core::mem::take(&mut node.is_listed);
            if !was_listed {
                info!("broker {} has left the metadata", node.id);
            }
            was_listed
        });
        self.reindex(old_len);
    }

    pub(super) fn clear(&mut self) {
        let old_len = self.len();
        self.nodes.clear();
        self.reindex(old_len);
    }

    /// Updates the lookup after brokers have been removed from a table of `old_len` rows.
    fn reindex(&mut self, old_len: usize) {
        for row in self.len()..old_len {
            self.by_id.remove(row);
        }
        self.by_id.set_all(self.nodes.iter().map(|node| node.id));
    }
}

/// Formats a socket's peer with its address, such as `broker 1 at kafka-1:9092`.
pub(crate) struct PeerName<'a> {
    peer: SocketPeer,
    address: Address<'a>,
}

// A broker chooses its host name, so the name is escaped unless it is plain.
impl fmt::Display for PeerName<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.peer {
            SocketPeer::Bootstrap(_) => f.write_str("bootstrap server ")?,
            SocketPeer::Node(id, _) => write!(f, "broker {id} at ")?,
            SocketPeer::Retired => return f.write_str("a connection that is being replaced"),
        }
        let Address { host, port } = self.address;
        if host.bytes().all(|byte| byte.is_ascii_graphic()) {
            self.address.fmt(f)
        } else {
            write!(f, "{:?}:{port}", Str::from(host))
        }
    }
}

#[cfg(feature = "defmt")]
impl defmt::Format for PeerName<'_> {
    fn format(&self, f: defmt::Formatter<'_>) {
        let Address { host, port } = self.address;
        match self.peer {
            SocketPeer::Bootstrap(_) => defmt::write!(f, "bootstrap server {=str:?}:{=u16}", host, port),
            SocketPeer::Node(id, _) => defmt::write!(f, "broker {=i32} at {=str:?}:{=u16}", id, host, port),
            SocketPeer::Retired => defmt::write!(f, "a connection that is being replaced"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::topics::TopicCacheStorage;
    use super::*;
    use std::string::ToString;

    fn store(nodes: &mut Nodes<'_>, id: i32, host: &str) -> Result<NodeUpdate, Error> {
        nodes.store(&AdvertisedNode { id, host: host.into(), port: 1 }, &TopicCacheStorage::<0, 0>::new().topics())
    }

    #[test]
    fn only_a_needed_broker_displaces_another() {
        let mut storage = NodesStorage::<1>::new();
        let mut nodes = storage.nodes();
        let stored = [(1, "a"), (1, "a"), (1, "b"), (2, "c")].map(|(id, host)| store(&mut nodes, id, host).unwrap());
        assert_eq!(stored, [NodeUpdate::Stored, NodeUpdate::Stored, NodeUpdate::AddressChanged, NodeUpdate::Skipped]);
        nodes.mark_needed(2);
        assert_eq!(store(&mut nodes, 2, "c"), Ok(NodeUpdate::Stored));
        assert!(nodes.ids().eq([2]));
    }

    #[test]
    fn a_broker_that_the_next_response_leaves_out_is_forgotten() {
        let mut storage = NodesStorage::<2>::new();
        let mut nodes = storage.nodes();
        for ids in [&[1, 2][..], &[2]] {
            for id in ids {
                store(&mut nodes, *id, "a").unwrap();
            }
            nodes.remove_unlisted();
        }
        assert!(nodes.ids().eq([2]));
    }

    #[test]
    fn a_host_name_cannot_forge_a_line_of_the_log() {
        let name = |host| {
            PeerName { peer: SocketPeer::Node(1, ConnectionKind::Data), address: Address { host, port: 2 } }.to_string()
        };
        assert_eq!([name("a.b"), name("a\nb")], ["broker 1 at a.b:2", r#"broker 1 at "a\nb":2"#]);
    }
}
