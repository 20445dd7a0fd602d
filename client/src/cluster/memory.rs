//! The memory of a cluster, which every client's memory contains. Only these types are generic over sizes.

use super::brokers::Brokers;
use super::context::Context;
use super::link::Link;
use super::links::{HeapLinks, Links, SetUp};
use super::nodes::{HeapNodes, Node, Nodes};
use super::state::Cluster;
use super::topics::{HeapTopics, Partition, Topic, Topics};
use crate::bytes::take;
use crate::config::Config;
use crate::error::{Error, Resource};
use crate::platform::HostOnly;
use crate::slot::{InvalidSlotFlag, TableStorage, slots};
use heapless::Vec;
use oorandom::Rand32;

/// The memory of one [`Cluster`](super::Cluster): bytes for its sockets, and its tables.
///
/// The sockets share the bytes evenly. Each takes [`Config::request_buffer_len`], and receives in the rest of its share.
/// The tables count only what is used as a [`Target`](super::Target), whatever the size of the cluster.
pub struct Memory<
    'm,
    B,
    const SOCKETS: usize = 1,
    const PARTITIONS: usize = 4,
    const TOPICS: usize = 1,
    const BROKERS: usize = 4,
> {
    tables: Tables<'m, SOCKETS, PARTITIONS, TOPICS, BROKERS>,
    invalid_slot: InvalidSlotFlag,
    bytes: B,
}

impl<B: AsMut<[u8]>, const S: usize, const P: usize, const T: usize, const N: usize> Memory<'_, B, S, P, T, N> {
    /// Memory with the bytes of an array, a slice or a `Vec`.
    pub fn new(bytes: B) -> Self {
        Memory { tables: Tables::new(), invalid_slot: InvalidSlotFlag::new(), bytes }
    }
}

impl<'m, B: AsMut<[u8]>, const S: usize, const P: usize, const T: usize, const N: usize> Memory<'m, B, S, P, T, N> {
    /// Lets the client use the sockets of its network. It needs at least `S`.
    pub(crate) fn offer_sockets(&mut self, sockets: usize) -> Result<(), Error> {
        self.tables.offer_sockets(sockets)
    }

    /// On a host, reserves room on the heap up to the [`limits`](crate::limits). So must the client's other tables.
    #[cfg(feature = "alloc")]
    pub(crate) fn reserve(&mut self) {
        self.tables.reserve();
    }

    #[cfg(feature = "alloc")]
    pub(crate) fn limit_sockets(&mut self, sockets: usize) {
        self.tables.set_max_sockets(sockets);
    }

    pub(crate) fn parts(&'m mut self) -> MemoryParts<'m, S, P, T, N> {
        MemoryParts { tables: &mut self.tables, invalid_slot: &self.invalid_slot, bytes: self.bytes.as_mut() }
    }
}

/// A cluster's [`Memory`], which is the core of every client's, borrowed for the client's lifetime.
pub(crate) struct MemoryParts<'m, const S: usize, const P: usize, const T: usize, const N: usize> {
    tables: &'m mut Tables<'m, S, P, T, N>,
    /// All tables of the client share it.
    pub invalid_slot: &'m InvalidSlotFlag,
    /// The client takes what it needs, and leaves the rest to the sockets.
    pub bytes: &'m mut [u8],
}

impl<'m, const S: usize, const P: usize, const T: usize, const N: usize> MemoryParts<'m, S, P, T, N> {
    pub fn into_cluster(self, config: &'m Config<'m>, entropy: [u8; 32]) -> Result<Cluster<'m>, Error> {
        Ok(Cluster::with_brokers(self.tables.brokers(config, self.bytes, self.invalid_slot, entropy)?))
    }
}

/// The part of its reference that every `on_heap` shares.
#[cfg(feature = "alloc")]
macro_rules! on_heap_limits {
    () => {
        "On a host, the tables exceed the const parameters. They hold 16,384 partitions, 2,048 topics and 512 leaders, and only
the part in use is resident. Beyond that, the error is [`TooSmall`](crate::Error::TooSmall).

When all `SOCKETS` are in use, the client adds one for each further broker, up to 128 in all. Each allocates its buffers
once, in addition to `len`. More brokers take turns. A sans-IO client needs [`set_max_sockets`](Self::set_max_sockets)
for this."
    };
}

/// The reference of every `set_max_sockets`.
#[cfg(feature = "alloc")]
macro_rules! set_max_sockets {
    () => {
        "Sets how many sockets the client of an [`on_heap`](Self::on_heap) memory may use: at least `SOCKETS`, and at most 128.

By default, a sans-IO client uses `SOCKETS`, and the others as many as
[their network has](crate::adapters::Network::SOCKETS)."
    };
}

#[cfg(feature = "alloc")]
pub(crate) use {on_heap_limits, set_max_sockets};

#[cfg(feature = "alloc")]
impl Memory<'_, alloc::vec::Vec<u8>, 4, 1024, 64, 64> {
    /// Memory on the heap: tables for a host, and `len` bytes. Each socket has a quarter of `len`.
    ///
    #[doc = on_heap_limits!()]
    #[must_use]
    #[inline(never)] // the tables pass through its frame
    pub fn on_heap(len: usize) -> alloc::boxed::Box<Self> {
        let mut memory = alloc::boxed::Box::new(Self::new(alloc::vec![0; len]));
        memory.reserve();
        memory
    }

    #[doc = set_max_sockets!()]
    pub fn set_max_sockets(&mut self, sockets: usize) {
        self.limit_sockets(sockets);
    }
}

struct Tables<'m, const SOCKETS: usize, const PARTITIONS: usize, const TOPICS: usize, const BROKERS: usize> {
    links: TableStorage<Link<'m>, SOCKETS>,
    partitions: Vec<Option<Partition>, PARTITIONS>,
    topics: Vec<Topic, TOPICS>,
    nodes: Vec<Node, BROKERS>,
    heap: HostOnly<HeapTables>,
}

/// What `Memory::on_heap` has beyond its const parameters.
struct HeapTables {
    links: HeapLinks,
    topics: HeapTopics,
    nodes: HeapNodes,
    /// Without it, the client keeps to `SOCKETS`, because its caller may have no more.
    max_sockets: Option<usize>,
}

impl<'m, const S: usize, const P: usize, const T: usize, const N: usize> Tables<'m, S, P, T, N> {
    pub fn new() -> Self {
        const { assert!(S > 0 && N > 0, "a client needs a socket and a broker") };
        let links = TableStorage::from_fn(Link::unused);
        Tables { links, partitions: Vec::new(), topics: Vec::new(), nodes: Vec::new(), heap: HostOnly::NONE }
    }

    #[cfg(feature = "alloc")]
    pub fn reserve(&mut self) {
        self.links.reserve(crate::limits::SOCKETS, Link::unused);
        self.heap = HostOnly::from_option(|| {
            let (links, topics, nodes) = (HeapLinks::new(), HeapTopics::new(), HeapNodes::new());
            Some(HeapTables { links, topics, nodes, max_sockets: None })
        });
    }

    #[cfg(feature = "alloc")]
    pub fn set_max_sockets(&mut self, sockets: usize) {
        if let Some(heap) = self.heap.get_mut() {
            heap.max_sockets = Some(sockets);
        }
    }

    /// Lets the client use the sockets of its network, as far as the application allows.
    ///
    /// # Errors
    ///
    /// They are fewer than `SOCKETS`.
    pub fn offer_sockets(&mut self, sockets: usize) -> Result<(), Error> {
        // A network that does not name its sockets may have only those of the memory's type.
        if let Some(heap) = self.heap.get_mut().filter(|_| sockets != usize::MAX) {
            heap.max_sockets = Some(heap.max_sockets.map_or(sockets, |allowed| allowed.min(sockets)));
        }
        Resource::Sockets.check(sockets, S)
    }

    /// Checks the settings, and divides `bytes` among the sockets.
    fn brokers(
        &'m mut self,
        config: &'m Config<'m>,
        mut bytes: &'m mut [u8],
        invalid_slot: &'m InvalidSlotFlag,
        entropy: [u8; 32],
    ) -> Result<Brokers<'m>, Error> {
        let bootstrap_len = config.check(S, bytes.len())?;
        // Member IDs reveal the generator's seed. It depends on all of the entropy, and says nothing about the secret half.
        let [secret, mask]: [u128; 2] = zerocopy::transmute!(entropy);
        let [seed, stream]: [u64; 2] = zerocopy::transmute!(secret.wrapping_add(mask));
        let set_up = SetUp { config, buffer_len: bytes.len() / S, secret: secret.to_ne_bytes() };
        let mut links = Links::new(self.links.table(invalid_slot)?);
        for socket in slots(S) {
            set_up.apply(&mut links[socket], socket, take(&mut bytes, set_up.buffer_len));
        }
        let (mut topics, mut nodes) =
            (Topics::new(&mut self.topics, &mut self.partitions), Nodes::new(&mut self.nodes));
        if let Some(heap) = self.heap.get_mut() {
            links.grow_on(&mut heap.links, heap.max_sockets.unwrap_or(S), set_up);
            topics.move_to(&mut heap.topics);
            nodes.move_to(&mut heap.nodes);
        }
        Ok(Brokers::new(
            Context::new(config, Rand32::new_inc(seed, stream), invalid_slot),
            links,
            topics,
            nodes,
            bootstrap_len,
        ))
    }
}

/// Runs a unit test with one closed socket, and room for four partitions of two topics.
#[cfg(test)]
pub(crate) fn with_brokers<T>(test: impl FnOnce(&mut Brokers<'_>) -> T) -> T {
    let (config, mut tables) = (Config::new("bootstrap"), Tables::<1, 4, 2, 2>::new());
    let mut bytes = std::vec![0; 2 * config.request_buffer_len];
    let mut brokers = tables.brokers(&config, &mut bytes, InvalidSlotFlag::for_test(), [0; 32]).unwrap();
    brokers.begin(0);
    test(&mut brokers)
}
