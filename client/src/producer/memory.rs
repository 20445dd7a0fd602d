//! The memory of a producer.

use super::config::ProducerConfig;
use super::dispatch::{Dispatcher, Request};
use super::partitioner::{Partitioner, Topic};
use super::partitions::Partitions;
use super::pool::{Pool, Row, VACANT};
use super::ready::ReadyPartitions;
use super::ready_queues::{ReadyQueues, ReadyQueuesStorage};
use super::response::{NO_READINGS, Readings, Responses};
use super::sequencer::Sequencer;
use crate::bytes::take;
use crate::cluster::{self, Cluster};
use crate::error::{Error, Resource};
use crate::platform::HostOnly;
use crate::slot::TableStorage;
#[cfg(feature = "alloc")]
use crate::{
    cluster::{on_heap_limits, set_max_sockets},
    limits,
    platform::IS_HOST,
};

const MIN_BLOCK_LEN: usize = 96;

/// A batch takes at most this fraction of the memory, so that others can be filled while it is in flight.
const BATCH_DIVISOR: usize = 4;

/// On the heap, the most bytes for the compressed batches of one request.
#[cfg(feature = "alloc")]
const MAX_SCRATCH_LEN: usize = 1 << 20;

/// The memory of one producer: bytes, and tables of these sizes.
///
/// | parameter | counts |
/// |---|---|
/// | `SOCKETS` | connections at a time; if there are more leaders, they take turns |
/// | `PARTITIONS` | the partitions of all topics; of a topic that does not fit, those that get records |
/// | `TOPICS` | the topics that have batches at the same time; an idle topic gives up its place |
/// | `BROKERS` | the leaders of the partitions |
/// | `BATCHES` | batches that are open, queued or in flight: at least 2, and best twice the busy partitions |
///
/// When `BATCHES` is used up, a partition that has a batch still queues records, as far as the bytes allow.
///
/// Each socket takes twice [`request_buffer_len`](crate::Config::request_buffer_len) of the bytes. The batches share the
/// rest, and each takes what its records need. A *block* is their share when all are in use, and
/// [`memory_len`](ProducerConfig::memory_len) counts in blocks.
///
/// | | without compression | with compression |
/// |---|---|---|
/// | each socket also takes | | one block |
/// | a batch of several records grows to | a quarter of the rest, or one block if that is more | one block |
/// | a larger record takes | its size | twice its size, for the compressed copy |
///
/// One block always stays free of a large record. If its copy then fits neither beside it nor into one block, it is sent
/// uncompressed.
///
/// ```
/// use kafka_view_client::producer::Memory;
///
/// let mut bytes = [0; 4096];
/// let memory = Memory::<_, 1, 4>::new(&mut bytes); // one socket, four partitions
/// ```
pub struct Memory<
    'm,
    B,
    const SOCKETS: usize = 1,
    const PARTITIONS: usize = 4,
    const TOPICS: usize = 1,
    const BROKERS: usize = 4,
    const BATCHES: usize = 6,
> {
    cluster: cluster::Memory<'m, B, SOCKETS, PARTITIONS, TOPICS, BROKERS>,
    blocks: TableStorage<Row, BATCHES>,
    sequencers: TableStorage<Sequencer, PARTITIONS>,
    topics: TableStorage<Topic, TOPICS>,
    requests: TableStorage<Request, SOCKETS>,
    readings: TableStorage<Readings, SOCKETS>,
    ready: HostOnly<ReadyQueuesStorage<SOCKETS, PARTITIONS>>,
    heap: HostOnly<Heap>,
}

/// What `on_heap` has beyond the const parameters and the bytes.
struct Heap {
    #[cfg(feature = "alloc")]
    scratch: alloc::vec::Vec<u8>,
}

impl<B: AsMut<[u8]>, const S: usize, const P: usize, const T: usize, const N: usize, const Q: usize>
    Memory<'_, B, S, P, T, N, Q>
{
    /// Memory with the bytes of an array, a slice or a `Vec`.
    pub fn new(bytes: B) -> Self {
        const { assert!(Q >= 2, "a producer needs two batches") };
        Memory {
            cluster: cluster::Memory::new(bytes),
            blocks: TableStorage::filled(VACANT),
            sequencers: TableStorage::filled(Sequencer::NEW),
            topics: TableStorage::filled(Topic::NEW),
            requests: TableStorage::from_fn(|| Request::NONE),
            readings: TableStorage::from_fn(|| NO_READINGS),
            ready: HostOnly::new(ReadyQueuesStorage::new),
            heap: HostOnly::NONE,
        }
    }
}

#[cfg(feature = "alloc")]
impl Memory<'_, alloc::vec::Vec<u8>, 16, 512, 32, 32, 64> {
    /// Memory on the heap: tables for a host, and `len` bytes for batches, of which there can be any number.
    ///
    /// The sockets' buffers come on top, unless you raise their size. So does, with compression, the room for the 16
    /// requests that can be written at a time. Each has a quarter of `len`, up to 1 MiB, which is then also the limit for a batch.
    ///
    #[doc = on_heap_limits!()]
    #[must_use]
    #[inline(never)] // the tables pass through its frame
    pub fn on_heap(len: usize) -> alloc::boxed::Box<Self> {
        let for_sockets = if IS_HOST { ProducerConfig::new("").memory_len(16, 0, 0) } else { 0 };
        let mut memory = alloc::boxed::Box::new(Self::new(alloc::vec![0; len.saturating_add(for_sockets)]));
        memory.cluster.reserve();
        // No batch is as short as its header.
        memory.blocks.reserve(len / kafka_view::records::HEADER_LEN, || VACANT);
        memory.sequencers.reserve(limits::PARTITIONS, || Sequencer::NEW);
        memory.topics.reserve(limits::TOPICS, || Topic::NEW);
        memory.requests.reserve(limits::SOCKETS, || Request::NONE);
        memory.readings.reserve(limits::SOCKETS, || NO_READINGS);
        if let Some(ready) = memory.ready.get_mut() {
            ready.reserve();
        }
        memory.heap = HostOnly::new(|| Heap { scratch: alloc::vec::Vec::new() });
        memory
    }

    #[doc = set_max_sockets!()]
    pub fn set_max_sockets(&mut self, sockets: usize) {
        self.cluster.limit_sockets(sockets);
    }
}

type Parts<'m> = (Cluster<'m>, Partitioner<'m>, Partitions<'m>, Dispatcher<'m>, Responses<'m>);

impl<'m, B: AsMut<[u8]>, const S: usize, const P: usize, const T: usize, const N: usize, const Q: usize>
    Memory<'m, B, S, P, T, N, Q>
{
    /// Lets the client use the sockets of its network. It needs at least `S`.
    pub(crate) fn offer_sockets(&mut self, sockets: usize) -> Result<(), Error> {
        self.cluster.offer_sockets(sockets)
    }

    /// Divides the memory among the parts of a producer, and returns them with `spare_len` bytes for its owner.
    pub(super) fn divide(
        &'m mut self,
        config: &'m ProducerConfig<'m>,
        spare_len: usize,
        entropy: [u8; 32],
    ) -> Result<(Parts<'m>, &'m mut [u8]), Error> {
        config.check()?;
        let mut core = self.cluster.parts();
        let invalid_slot = core.invalid_slot;
        let mut bytes = core.bytes;
        Resource::Memory.check(bytes.len(), config.memory_len(S, Q, MIN_BLOCK_LEN).saturating_add(spare_len))?;
        let spare = take(&mut bytes, spare_len);
        core.bytes = take(&mut bytes, config.memory_len(S, Q, 0));
        let block_len = bytes.len().checked_div(config.blocks(S, Q)).unwrap_or(0);
        let mut batch_len = block_len.max(bytes.len() / BATCH_DIVISOR);
        let scratch = match (self.heap.get_mut(), config.compression) {
            (_, None) => &mut [][..],
            #[cfg(feature = "alloc")]
            (Some(heap), Some(_)) => {
                batch_len = batch_len.min(MAX_SCRATCH_LEN);
                let len = batch_len * S;
                heap.scratch = zerocopy::FromZeros::new_vec_zeroed(len).map_err(|_| Resource::Memory.needs(len))?;
                &mut heap.scratch[..]
            }
            (_, Some(_)) => {
                batch_len = block_len;
                take(&mut bytes, S * block_len)
            }
        };
        let pool = Pool::new(self.blocks.table(invalid_slot)?, bytes, batch_len);
        let queues = self.ready.get_mut().map(|storage| ReadyQueues::new(storage, invalid_slot)).transpose()?;
        let parts = (
            core.into_cluster(&config.client, entropy)?,
            Partitioner::new(self.topics.table(invalid_slot)?),
            Partitions::new(config, pool, self.sequencers.table(invalid_slot)?, ReadyPartitions::new(queues)),
            Dispatcher::new(self.requests.table(invalid_slot)?, scratch),
            Responses::new(self.readings.table(invalid_slot)?),
        );
        Ok((parts, spare))
    }
}
