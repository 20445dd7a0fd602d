//! The memory of a cluster. Only these types are generic over sizes.

use super::brokers::Brokers;
use super::context::Context;
use super::link::Link;
use super::links::Links;
use super::nodes::{Node, Nodes};
use super::topics::{Partition, Topic, Topics};
use crate::bytes::take;
use crate::config::Config;
use crate::error::Error;
#[cfg(feature = "alloc")]
use crate::slot::limits;
use crate::slot::{List, OnHeap, Reserved};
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
    bytes: B,
}

impl<B: AsMut<[u8]>, const S: usize, const P: usize, const T: usize, const N: usize> Memory<'_, B, S, P, T, N> {
    /// Memory with the bytes of an array, a slice or a `Vec`.
    pub fn new(bytes: B) -> Self {
        Memory { tables: Tables::new(), bytes }
    }
}

impl<'m, B: AsMut<[u8]>, const S: usize, const P: usize, const T: usize, const N: usize> Memory<'m, B, S, P, T, N> {
    pub(super) fn parts(&mut self) -> (&mut Tables<'m, S, P, T, N>, &mut [u8]) {
        (&mut self.tables, self.bytes.as_mut())
    }
}

#[cfg(feature = "alloc")]
impl Memory<'_, alloc::vec::Vec<u8>, 4, 1024, 64, 64> {
    /// Memory on the heap: tables for a host, and `len` bytes.
    #[must_use]
    #[inline(never)] // the tables pass through its frame
    pub fn on_heap(len: usize) -> alloc::boxed::Box<Self> {
        let mut memory = alloc::boxed::Box::new(Self::new(alloc::vec![0; len]));
        memory.tables.reserve();
        memory
    }
}

pub(crate) struct Tables<'m, const SOCKETS: usize, const PARTITIONS: usize, const TOPICS: usize, const BROKERS: usize> {
    links: [Link<'m>; SOCKETS],
    partitions: Vec<Option<Partition>, PARTITIONS>,
    topics: Vec<Topic, TOPICS>,
    nodes: Vec<Node, BROKERS>,
    heap: OnHeap<HeapTables>,
}

/// They replace the tables that the const parameters size.
struct HeapTables {
    partitions: Reserved<Option<Partition>>,
    topics: Reserved<Topic>,
    nodes: Reserved<Node>,
}

impl<'m, const S: usize, const P: usize, const T: usize, const N: usize> Tables<'m, S, P, T, N> {
    #[inline]
    pub fn new() -> Self {
        const { assert!(S > 0 && N > 0, "a client needs a socket and a broker") };
        let links = core::array::from_fn(|_| Link::unused());
        Tables { links, partitions: Vec::new(), topics: Vec::new(), nodes: Vec::new(), heap: OnHeap::NONE }
    }

    /// On a host, reserves room on the heap up to the [`limits`].
    #[cfg(feature = "alloc")]
    pub fn reserve(&mut self) {
        self.heap = OnHeap::new(|| {
            Some(HeapTables {
                partitions: Reserved::new(limits::PARTITIONS),
                topics: Reserved::new(limits::TOPICS),
                nodes: Reserved::new(limits::BROKERS),
            })
        });
    }

    /// Checks the settings, and divides `bytes` among the sockets.
    #[inline]
    pub(super) fn brokers(
        &'m mut self,
        config: &'m Config<'m>,
        mut bytes: &'m mut [u8],
        entropy: [u8; 32],
    ) -> Result<Brokers<'m>, Error> {
        let bootstrap_len = config.check(S, bytes.len())?;
        // Member IDs reveal the generator's seed. It depends on all of the entropy, and says nothing about the secret half.
        let [secret, mask]: [u128; 2] = zerocopy::transmute!(entropy);
        let [seed, stream]: [u64; 2] = zerocopy::transmute!(secret.wrapping_add(mask));
        let share = bytes.len() / S;
        for (index, link) in self.links.iter_mut().enumerate() {
            link.connection.set_up(config, take(&mut bytes, share), (secret ^ index as u128).to_ne_bytes());
        }
        let (partitions, topics, nodes) = match self.heap.get_mut() {
            Some(heap) => (Some(&mut heap.partitions), Some(&mut heap.topics), Some(&mut heap.nodes)),
            None => (None, None, None),
        };
        Ok(Brokers::new(
            Context::new(config, Rand32::new_inc(seed, stream)),
            Links::new(&mut self.links)?,
            Topics::new(List::new(&mut self.topics, topics), List::new(&mut self.partitions, partitions)),
            Nodes::new(List::new(&mut self.nodes, nodes)),
            bootstrap_len,
        ))
    }
}

/// Runs a unit test with one closed socket, and room for four partitions of two topics.
#[cfg(test)]
pub(crate) fn with_brokers<T>(test: impl FnOnce(&mut Brokers<'_>) -> T) -> T {
    let (config, mut tables) = (Config::new("bootstrap"), Tables::<1, 4, 2, 2>::new());
    let mut bytes = std::vec![0; 2 * config.request_buffer_len];
    let mut brokers = tables.brokers(&config, &mut bytes, [0; 32]).unwrap();
    brokers.begin(0);
    test(&mut brokers)
}
