//! The memory of a cluster, which every client's memory contains.
//!
//! Only the memory and its storage types are generic over sizes. The tables that the cluster borrows from them are not generic,
//! so the client's code is compiled only once.

use super::brokers::Brokers;
use super::context::Context;
use super::nodes::KnownBrokersStorage;
use super::socket_pool::{SocketInitializer, SocketPoolStorage};
use super::topics::TopicCacheStorage;
use crate::config::Config;
use crate::error::{Error, Resource};
#[cfg(feature = "alloc")]
use crate::limits;
use crate::slot::InvalidSlotFlag;
use oorandom::Rand32;

/// The memory of one [`Cluster`](super::Cluster): bytes for its sockets, and its tables.
///
/// The sockets share the bytes evenly. Each uses [`Config::request_buffer_len`] for requests, and the rest of its share for
/// responses. The tables need room only for what is used as a [`Target`](super::Target), however large the cluster is.
pub struct Memory<
    'm,
    B,
    const SOCKETS: usize = 1,
    const PARTITIONS: usize = 4,
    const TOPICS: usize = 1,
    const BROKERS: usize = 4,
> {
    tables: ClusterStorage<'m, SOCKETS, PARTITIONS, TOPICS, BROKERS>,
    invalid_slot: InvalidSlotFlag,
    bytes: B,
}

impl<B: AsMut<[u8]>, const S: usize, const P: usize, const T: usize, const N: usize> Memory<'_, B, S, P, T, N> {
    /// Memory with the bytes of an array, a slice or a `Vec`.
    pub fn new(bytes: B) -> Self {
        Memory { tables: ClusterStorage::new(), invalid_slot: InvalidSlotFlag::new(), bytes }
    }
}

impl<'m, B: AsMut<[u8]>, const S: usize, const P: usize, const T: usize, const N: usize> Memory<'m, B, S, P, T, N> {
    /// Tells the client how many sockets its network has. Fewer than `S` are an error.
    pub(crate) fn set_network_socket_count(&mut self, sockets: usize) -> Result<(), Error> {
        self.tables.set_network_socket_count(sockets)
    }

    /// On a host, reserves room on the heap up to the [`limits`](crate::limits). The client's other tables must
    /// reserve room too.
    #[cfg(feature = "alloc")]
    pub(crate) fn reserve(&mut self) {
        self.tables.reserve();
    }

    /// Sets how many sockets the application allows.
    #[cfg(feature = "alloc")]
    pub(crate) fn limit_sockets(&mut self, sockets: usize) {
        self.tables.max_sockets = Some(sockets);
    }

    pub(crate) fn parts(&'m mut self) -> BorrowedClusterMemory<'m, S, P, T, N> {
        BorrowedClusterMemory { tables: &mut self.tables, invalid_slot: &self.invalid_slot, bytes: self.bytes.as_mut() }
    }
}

/// The fields of a cluster's [`Memory`], borrowed for the client's lifetime. Every client is built from these.
pub(crate) struct BorrowedClusterMemory<'m, const S: usize, const P: usize, const T: usize, const N: usize> {
    tables: &'m mut ClusterStorage<'m, S, P, T, N>,
    /// All tables of the client share this flag.
    pub invalid_slot: &'m InvalidSlotFlag,
    /// The bytes of the memory. A client splits off what it needs for itself, and the sockets get the rest.
    pub bytes: &'m mut [u8],
}

impl<'m, const S: usize, const P: usize, const T: usize, const N: usize> BorrowedClusterMemory<'m, S, P, T, N> {
    pub(super) fn into_brokers(self, config: &'m Config<'m>, entropy: [u8; 32]) -> Result<Brokers<'m>, Error> {
        self.tables.build_brokers(config, self.bytes, self.invalid_slot, entropy)
    }
}

/// The documentation that every `on_heap` shares.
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

/// The documentation of every `set_max_sockets`.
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

/// The storage for a cluster's tables.
struct ClusterStorage<'m, const SOCKETS: usize, const PARTITIONS: usize, const TOPICS: usize, const BROKERS: usize> {
    sockets: SocketPoolStorage<'m, SOCKETS>,
    topics: TopicCacheStorage<TOPICS, PARTITIONS>,
    nodes: KnownBrokersStorage<BROKERS>,
    /// The number of sockets that the pool may grow to. `None` means `SOCKETS`, because the caller may not have more.
    max_sockets: Option<usize>,
}

impl<'m, const S: usize, const P: usize, const T: usize, const N: usize> ClusterStorage<'m, S, P, T, N> {
    pub fn new() -> Self {
        const { assert!(S > 0 && N > 0, "a client needs a socket and a broker") };
        ClusterStorage {
            sockets: SocketPoolStorage::new(),
            topics: TopicCacheStorage::new(),
            nodes: KnownBrokersStorage::new(),
            max_sockets: None,
        }
    }

    #[cfg(feature = "alloc")]
    pub fn reserve(&mut self) {
        self.sockets.reserve(limits::SOCKETS);
        self.topics.reserve(limits::TOPICS, limits::PARTITIONS, limits::BROKERS);
        self.nodes.reserve(limits::BROKERS);
    }

    /// Lets the pool grow to the number of sockets that the network has, but not beyond the application's limit.
    ///
    /// # Errors
    ///
    /// The network has fewer than `SOCKETS`.
    pub fn set_network_socket_count(&mut self, sockets: usize) -> Result<(), Error> {
        // A network that does not state its number of sockets may have only `SOCKETS`.
        if sockets != usize::MAX {
            self.max_sockets = Some(self.max_sockets.map_or(sockets, |allowed| allowed.min(sockets)));
        }
        Resource::Sockets.check_capacity(sockets, S)
    }

    /// Checks the settings, divides `bytes` among the sockets, and builds the `Brokers` on these tables.
    fn build_brokers(
        &'m mut self,
        config: &'m Config<'m>,
        bytes: &'m mut [u8],
        invalid_slot: &'m InvalidSlotFlag,
        entropy: [u8; 32],
    ) -> Result<Brokers<'m>, Error> {
        let bootstrap_len = config.validate_and_count_servers(S, bytes.len())?;
        // Member IDs come from the random number generator, so they reveal its seed. The seed is the sum of both halves of the
        // entropy, so it says nothing about the half that is kept secret for SCRAM nonces.
        let [secret, mask]: [u128; 2] = zerocopy::transmute!(entropy);
        let [seed, stream]: [u64; 2] = zerocopy::transmute!(secret.wrapping_add(mask));
        let settings = SocketInitializer { config, buffer_len: bytes.len() / S, secret: secret.to_ne_bytes() };
        let sockets = self.sockets.build_pool(settings, bytes, self.max_sockets.unwrap_or(S), invalid_slot)?;
        let context = Context::new(config, Rand32::new_inc(seed, stream), invalid_slot);
        Ok(Brokers::new(context, sockets, self.topics.topics(), self.nodes.nodes(), bootstrap_len))
    }
}

/// Runs a unit test with one closed socket, and room for four partitions of two topics.
#[cfg(test)]
pub(crate) fn with_brokers<T>(test: impl FnOnce(&mut Brokers<'_>) -> T) -> T {
    let config = Config::new("bootstrap");
    let mut tables = ClusterStorage::<1, 4, 2, 2>::new();
    let mut bytes = std::vec![0; 2 * config.request_buffer_len];
    let mut brokers = tables.build_brokers(&config, &mut bytes, InvalidSlotFlag::for_test(), [0; 32]).unwrap();
    brokers.begin_step(0);
    test(&mut brokers)
}
