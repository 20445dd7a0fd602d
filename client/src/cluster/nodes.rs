//! The brokers that a client knows, with their addresses and reconnect backoffs.
//!
//! The table may be smaller than the cluster. When it is full, a broker that the client needs replaces one that it does not
//! need. The client needs the leaders of its partitions, and the latest coordinator or `Target::Node`.

use super::connect_queue::{BrokerConnectState, ConnectionKind};
use super::lookup::{RowLookup, RowLookupStorage};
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
pub(crate) struct KnownBrokers<'m> {
    nodes: List<'m, KnownBroker>,
    /// The node ID of the latest coordinator or `Target::Node`, or -1. Like a leader, this broker is never replaced to make
    /// room.
    protected_node_id: i32,
    by_id: RowLookup<'m, i32>,
}

/// A broker in the table.
struct KnownBroker {
    connect_state: BrokerConnectState,
    id: i32,
    port: u16,
    /// Whether the broker has been stored since the last call of [`KnownBrokers::remove_unlisted`].
    is_in_latest_metadata: bool,
    host: String<MAX_HOST_LEN, u8>,
}

impl KnownBroker {
    const UNUSED: Self = KnownBroker {
        connect_state: BrokerConnectState::NEW,
        id: 0,
        port: 0,
        is_in_latest_metadata: false,
        host: String::new(),
    };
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

impl SocketPeer {
    pub fn node_id(self) -> Option<i32> {
        match self {
            SocketPeer::Node(id, _) => Some(id),
            SocketPeer::Bootstrap(_) | SocketPeer::Retired => None,
        }
    }
}

/// A broker's ID and address in a Metadata or FindCoordinator response.
pub(super) struct AdvertisedBroker<'a> {
    pub id: i32,
    pub host: Str<'a>,
    pub port: i32,
}

/// What [`KnownBrokers::insert_or_update`] has done with a broker.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum BrokerStoreOutcome {
    /// The broker's ID or port is invalid, or the table is full and the broker is not needed.
    Skipped,
    Stored,
    /// The broker was already stored, with another address.
    AddressChanged,
}

/// The storage for [`KnownBrokers`]. It holds `N` brokers, or more after [`reserve`](Self::reserve).
pub(super) struct KnownBrokersStorage<const N: usize> {
    nodes: ListStorage<KnownBroker, N>,
    by_id: RowLookupStorage,
}

impl<const N: usize> KnownBrokersStorage<N> {
    pub const fn new() -> Self {
        KnownBrokersStorage { nodes: ListStorage::new(), by_id: RowLookupStorage::new() }
    }

    /// On a host, reserves room on the heap for `capacity` brokers.
    #[cfg(feature = "alloc")]
    pub fn reserve(&mut self, capacity: usize) {
        self.nodes.reserve(capacity);
        self.by_id.reserve(capacity, capacity);
    }

    pub fn nodes(&mut self) -> KnownBrokers<'_> {
        KnownBrokers { nodes: self.nodes.list(), protected_node_id: -1, by_id: self.by_id.lookup() }
    }
}

impl KnownBrokers<'_> {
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
        self.by_id.find_row(&id, &self.nodes, |node| node.id == id)
    }

    fn find(&self, id: i32) -> Option<&KnownBroker> {
        self.nodes.get(self.row_of(id)?)
    }

    pub(super) fn connect_state(&self, id: i32) -> Option<&BrokerConnectState> {
        self.find(id).map(|node| &node.connect_state)
    }

    pub(super) fn connect_state_mut(&mut self, id: i32) -> Option<&mut BrokerConnectState> {
        let row = self.row_of(id)?;
        self.nodes.get_mut(row).map(|node| &mut node.connect_state)
    }

    /// The node ID and connect state of each broker.
    pub(super) fn connect_states(&mut self) -> impl Iterator<Item = (i32, &mut BrokerConnectState)> {
        self.nodes.iter_mut().map(|node| (node.id, &mut node.connect_state))
    }

    /// The node ID and connect state of the broker at `position`, modulo the number of brokers.
    pub(super) fn nth_wrapping(&self, position: usize) -> Option<(i32, &BrokerConnectState)> {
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
    pub(super) fn peer_name<'a>(&'a self, peer: SocketPeer, config: &Config<'a>) -> PeerName<'a> {
        PeerName { peer, address: self.address(peer, config) }
    }

    /// Marks a broker as needed although it may lead no partition, so that a full table makes room for it and does not replace
    /// it. Only the broker of the latest call is marked.
    pub(super) fn protect_from_eviction(&mut self, id: i32) {
        self.protected_node_id = id;
    }

    /// Stores a broker if there is room, or if the broker is needed and can replace one that is not.
    ///
    /// A Metadata response lists the brokers before it names the leaders. So if the table is full, a new leader is not yet
    /// known to be needed when its address arrives, and only the next refresh stores it.
    pub(super) fn insert_or_update(
        &mut self,
        advertised: &AdvertisedBroker<'_>,
        topics: &TopicCache<'_>,
    ) -> Result<BrokerStoreOutcome, Error> {
        let AdvertisedBroker { id, host, port } = *advertised;
        let Ok(port) = u16::try_from(port) else { return Ok(BrokerStoreOutcome::Skipped) };
        if id < 0 {
            return Ok(BrokerStoreOutcome::Skipped);
        }
        Resource::HostName.check_capacity(MAX_HOST_LEN, host.len())?;
        let existing_row = self.row_of(id);
        let is_new = existing_row.is_none();
        let row = if is_new { self.allocate_row(id, topics)? } else { existing_row };
        let Some(row) = row else { return Ok(BrokerStoreOutcome::Skipped) };
        let Some(node) = self.nodes.get_mut(row) else { return Ok(BrokerStoreOutcome::Skipped) };

        node.is_in_latest_metadata = true;
        let has_moved = !is_new && (node.port != port || node.host.as_bytes() != host.as_bytes());
        if is_new || has_moved {
            info!("broker {} is at {:?}, port {}", id, host, port);
            node.id = id;
            node.port = port;
            node.connect_state = BrokerConnectState::NEW;
            node.host.clear();
            // The length has been checked above.
            let _ = node.host.push_str(host.to_str().unwrap_or_default());
            self.by_id.set_key(row, &id);
        }
        Ok(if has_moved { BrokerStoreOutcome::AddressChanged } else { BrokerStoreOutcome::Stored })
    }

    /// Finds a row for a new broker. In a full table, a needed broker gets the row of an unneeded one, and others get `None`.
    fn allocate_row(&mut self, id: i32, topics: &TopicCache<'_>) -> Result<Option<usize>, Error> {
        let old_len = self.len();
        if self.nodes.push(KnownBroker::UNUSED).is_ok() {
            return Ok(Some(old_len));
        }
        let is_needed = |id| id == self.protected_node_id || topics.leads_any_partition(id);
        if !is_needed(id) {
            return Ok(None);
        }
        match self.nodes.iter().position(|node| !is_needed(node.id)) {
            Some(row) => Ok(Some(row)),
            None => Err(Resource::Brokers.too_small_error(old_len + 1)),
        }
    }

    /// Removes the brokers that have not been stored since the last call.
    pub(super) fn remove_unlisted(&mut self) {
        let old_len = self.len();
        self.nodes.retain_mut(|node| {
            let was_listed = core::mem::take(&mut node.is_in_latest_metadata);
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
            self.by_id.remove_key(row);
        }
        self.by_id.set_all_keys(self.nodes.iter().map(|node| node.id));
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

    fn store(nodes: &mut KnownBrokers<'_>, id: i32, host: &str) -> Result<BrokerStoreOutcome, Error> {
        nodes.insert_or_update(
            &AdvertisedBroker { id, host: host.into(), port: 1 },
            &TopicCacheStorage::<0, 0>::new().topics(),
        )
    }

    #[test]
    fn only_a_needed_broker_displaces_another() {
        let mut storage = KnownBrokersStorage::<1>::new();
        let mut nodes = storage.nodes();
        let stored = [(1, "a"), (1, "a"), (1, "b"), (2, "c")].map(|(id, host)| store(&mut nodes, id, host).unwrap());
        assert_eq!(
            stored,
            [
                BrokerStoreOutcome::Stored,
                BrokerStoreOutcome::Stored,
                BrokerStoreOutcome::AddressChanged,
                BrokerStoreOutcome::Skipped
            ]
        );
        nodes.protect_from_eviction(2);
        assert_eq!(store(&mut nodes, 2, "c"), Ok(BrokerStoreOutcome::Stored));
        assert!(nodes.ids().eq([2]));
    }

    #[test]
    fn a_broker_that_the_next_response_leaves_out_is_forgotten() {
        let mut storage = KnownBrokersStorage::<2>::new();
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
