//! The memory of a cluster. Only these types are generic over sizes.

use super::backoff::Backoff;
use super::nodes::{Candidate, Node, Peer};
use super::state::{Cause, Cluster, Refresh, Slot, Usage};
use super::topics::{Partition, Topic, Topics};
use crate::bytes::take;
use crate::config::Config;
use crate::connection::Connection;
use crate::error::Error;
use core::array::from_fn;
use heapless::Vec;
use oorandom::Rand32;

/// The memory of one [`Cluster`]: bytes for its sockets, and its tables.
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

#[cfg(feature = "alloc")]
impl Memory<'_, alloc::vec::Vec<u8>, 4, 1024, 64, 64> {
    /// Memory on the heap: tables for a host, and `len` bytes.
    #[must_use]
    #[inline(never)] // the tables pass through its frame
    pub fn on_heap(len: usize) -> alloc::boxed::Box<Self> {
        alloc::boxed::Box::new(Self::new(alloc::vec![0; len]))
    }
}

pub(crate) struct Tables<'m, const SOCKETS: usize, const PARTITIONS: usize, const TOPICS: usize, const BROKERS: usize> {
    slots: [Slot<'m>; SOCKETS],
    partitions: Vec<Partition, PARTITIONS>,
    topics: Vec<Topic, TOPICS>,
    nodes: Vec<Node, BROKERS>,
}

impl<const S: usize, const P: usize, const T: usize, const N: usize> Tables<'_, S, P, T, N> {
    #[inline]
    pub fn new() -> Self {
        const { assert!(S > 0 && N > 0, "a client needs a socket and a broker") };
        Tables {
            slots: from_fn(|_| Slot {
                usage: Usage::new(Peer::Retired, false),
                connection: Connection::unused(),
                events: None,
            }),
            partitions: Vec::new(),
            topics: Vec::new(),
            nodes: Vec::new(),
        }
    }
}

impl<'m> Cluster<'m> {
    /// Creates a client that connects on demand. `entropy` must be unpredictable: it seeds jitter and SCRAM nonces.
    ///
    /// # Errors
    ///
    /// A setting is invalid, or the memory is too small.
    pub fn new<const S: usize, const P: usize, const T: usize, const N: usize>(
        config: &'m Config<'m>,
        memory: &'m mut Memory<'m, impl AsMut<[u8]>, S, P, T, N>,
        entropy: [u8; 32],
    ) -> Result<Self, Error> {
        Self::with_tables(config, &mut memory.tables, memory.bytes.as_mut(), entropy)
    }

    #[inline]
    pub(crate) fn with_tables<const S: usize, const P: usize, const T: usize, const N: usize>(
        config: &'m Config<'m>,
        tables: &'m mut Tables<'m, S, P, T, N>,
        mut bytes: &'m mut [u8],
        entropy: [u8; 32],
    ) -> Result<Self, Error> {
        let bootstrap_len = config.check(S, bytes.len())?;
        // Member IDs reveal the generator's seed. It depends on all of the entropy, and says nothing about the secret half.
        let [secret, mask]: [u128; 2] = zerocopy::transmute!(entropy);
        let [seed, stream]: [u64; 2] = zerocopy::transmute!(secret.wrapping_add(mask));
        let mut random = Rand32::new_inc(seed, stream);
        let share = bytes.len() / S;
        for (index, slot) in tables.slots.iter_mut().enumerate() {
            slot.connection.set_up(config, take(&mut bytes, share), (secret ^ index as u128).to_ne_bytes());
        }
        Ok(Cluster {
            now: 0,
            wake_at: 0,
            config,
            slots: &mut tables.slots,
            nodes: &mut tables.nodes,
            topics: Topics::new(&mut tables.topics, &mut tables.partitions),
            probe: Candidate::NEW,
            probes: random.rand_u32() as usize,
            probe_late_at: 0,
            asked: Peer::Retired,
            is_changing_broker: false,
            is_bound: false,
            is_replaced: false,
            cluster_id: None,
            routed: None,
            bootstrap_len,
            turns: 0,
            kept_node: -1,
            last_error: None,
            unreported_error: None,
            random,
            refresh: Refresh {
                is_wanted: false,
                next_topic: 0,
                request: None,
                topic: None,
                backoff: Backoff::NONE,
                expires_at: 0,
                cause: Cause::Age,
                for_missing_topics: 0,
                for_other_causes: 0,
                has_earlier_epoch: false,
                earlier_epochs: 0,
                due_at: 0,
            },
        })
    }
}
