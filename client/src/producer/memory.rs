//! The memory of a producer, and how it is divided among the producer's parts.

use super::accumulator::RecordAccumulator;
use super::config::ProducerConfig;
use super::dispatch::{ProduceDispatcher, ProducePayload};
use super::partitioner::{Partitioner, TopicPartitionerState};
use super::pool::{BatchPool, BatchRow, VACANT_BATCH_ROW};
use super::ready::ReadyPartitions;
use super::ready_queues::{ReadyQueues, ReadyQueuesStorage};
use super::response::{PartialProduceResponse, ProduceResponseReader};
use super::sequencer::PartitionSequencer;
use crate::bytes::split_off_front;
use crate::cluster::{self, Cluster};
use crate::error::{Error, Resource};
use crate::platform::HostOnly;
use crate::slot::TableStorage;
#[cfg(feature = "alloc")]
use crate::{
    cluster::{on_heap_limits, set_max_sockets},
    limits,
};

/// The least memory per batch with which a producer starts.
const MIN_BLOCK_LEN: usize = 96;

/// A batch takes at most this fraction of the memory, so that others can be filled while it is in flight.
const MAX_BATCH_LEN_DIVISOR: usize = 4;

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
/// A large record always leaves one block free. If its compressed copy then fits neither beside the record nor into one block,
/// the record is sent uncompressed.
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
    batches: TableStorage<BatchRow, BATCHES>,
    sequencers: TableStorage<PartitionSequencer, PARTITIONS>,
    topics: TableStorage<TopicPartitionerState, TOPICS>,
    payloads: TableStorage<ProducePayload, SOCKETS>,
    host: HostOnly<ProducerHostStorage<SOCKETS, PARTITIONS>>,
}

/// The memory for the parts of a producer that a microcontroller does without.
struct ProducerHostStorage<const SOCKETS: usize, const PARTITIONS: usize> {
    ready_queues: ReadyQueuesStorage<SOCKETS, PARTITIONS>,
    partial_responses: TableStorage<Option<PartialProduceResponse>, SOCKETS>,
    /// After `on_heap`, the compression scratch is allocated separately instead of being taken from the bytes.
    #[cfg(feature = "alloc")]
    heap_scratch: Option<alloc::vec::Vec<u8>>,
    /// How many of the bytes are meant for the scratch, which then needs no allocation.
    #[cfg(feature = "alloc")]
    included_scratch_len: usize,
}

impl<B: AsMut<[u8]>, const S: usize, const P: usize, const T: usize, const N: usize, const Q: usize>
    Memory<'_, B, S, P, T, N, Q>
{
    /// Memory with the bytes of an array, a slice or a `Vec`.
    pub fn new(bytes: B) -> Self {
        const { assert!(Q >= 2, "a producer needs two batches") };
        Memory {
            cluster: cluster::Memory::new(bytes),
            batches: TableStorage::filled(VACANT_BATCH_ROW),
            sequencers: TableStorage::filled(PartitionSequencer::NEW),
            topics: TableStorage::filled(TopicPartitionerState::NEW),
            payloads: TableStorage::filled(ProducePayload::EMPTY),
            host: HostOnly::new(|| ProducerHostStorage {
                ready_queues: ReadyQueuesStorage::new(),
                partial_responses: TableStorage::from_fn(|| None),
                #[cfg(feature = "alloc")]
                heap_scratch: None,
                #[cfg(feature = "alloc")]
                included_scratch_len: 0,
            }),
        }
    }
}

#[cfg(feature = "alloc")]
impl Memory<'_, alloc::vec::Vec<u8>, 16, 512, 32, 32, 64> {
    /// Memory on the heap: tables for a host, and `len` bytes for batches, of which there can be any number.
    ///
    /// The sockets' buffers are allocated in addition to `len`, unless you raise their size. With compression, so is the room for
    /// the compressed batches of the 16 requests that can be written at a time. Each request gets a quarter of `len`, up to 1
    /// MiB, which is then also the limit for a batch.
    ///
    #[doc = on_heap_limits!()]
    #[must_use]
    pub fn on_heap(len: usize) -> alloc::boxed::Box<Self> {
        Self::with_heap_tables(alloc::vec![0; with_socket_buffers(len)], len, 0)
    }

    #[doc = set_max_sockets!()]
    pub fn set_max_sockets(&mut self, sockets: usize) {
        self.cluster.limit_sockets(sockets);
    }
}

#[cfg(feature = "alloc")]
impl<B: AsMut<[u8]>> Memory<'_, B, 16, 512, 32, 32, 64> {
    /// Like `on_heap`, but `allocate` supplies all bytes that have to be zeroed. The gateway maps them, because `calloc` makes
    /// them resident when it reuses freed memory.
    #[doc(hidden)]
    pub fn on_heap_with<E>(
        len: usize,
        config: &ProducerConfig<'_>,
        allocate: impl FnOnce(usize) -> Result<B, E>,
    ) -> Result<alloc::boxed::Box<Self>, E> {
        let region_len = (len / MAX_BATCH_LEN_DIVISOR).min(MAX_SCRATCH_LEN);
        let scratch_len = if config.compression.is_some() { 16 * region_len } else { 0 };
        Ok(Self::with_heap_tables(allocate(with_socket_buffers(len).saturating_add(scratch_len))?, len, scratch_len))
    }

    #[inline(never)] // the tables pass through its frame
    fn with_heap_tables(bytes: B, len: usize, included_scratch_len: usize) -> alloc::boxed::Box<Self> {
        let mut memory = alloc::boxed::Box::new(Self::new(bytes));
        memory.cluster.reserve();
        // Every batch is longer than its header, so `len` bytes can never hold more batches than this.
        memory.batches.reserve(len / kafka_view::records::HEADER_LEN, || VACANT_BATCH_ROW);
        memory.sequencers.reserve(limits::PARTITIONS, || PartitionSequencer::NEW);
        memory.topics.reserve(limits::TOPICS, || TopicPartitionerState::NEW);
        memory.payloads.reserve(limits::SOCKETS, || ProducePayload::EMPTY);
        if let Some(host) = memory.host.get_mut() {
            host.ready_queues.reserve();
            host.partial_responses.reserve(limits::SOCKETS, || None);
            host.heap_scratch = Some(alloc::vec::Vec::new());
            host.included_scratch_len = included_scratch_len;
        }
        memory
    }
}

#[cfg(feature = "alloc")]
fn with_socket_buffers(len: usize) -> usize {
    let for_sockets = if crate::platform::IS_HOST { ProducerConfig::new("").memory_len(16, 0, 0) } else { 0 };
    len.saturating_add(for_sockets)
}

/// The parts that a `Producer` and an `OutboxProducer` have in common.
pub(super) struct ProducerParts<'m> {
    pub cluster: Cluster<'m>,
    pub partitioner: Partitioner<'m>,
    pub accumulator: RecordAccumulator<'m>,
    pub dispatcher: ProduceDispatcher<'m>,
    pub responses: ProduceResponseReader<'m>,
}

impl<'m, B: AsMut<[u8]>, const S: usize, const P: usize, const T: usize, const N: usize, const Q: usize>
    Memory<'m, B, S, P, T, N, Q>
{
    /// Lets the client use the sockets of its network. The network must have at least `S`.
    pub(crate) fn offer_sockets(&mut self, sockets: usize) -> Result<(), Error> {
        self.cluster.set_network_socket_count(sockets)
    }

    /// Whether the memory comes from `on_heap` on a host.
    pub(super) fn can_grow(&self) -> bool {
        #[cfg(feature = "alloc")]
        if let Some(host) = self.host.get() {
            return host.heap_scratch.is_some();
        }
        false
    }

    /// Divides the memory among the parts of a producer, and returns them with `spare_len` bytes for its owner.
    pub(super) fn divide_into_parts(
        &'m mut self,
        config: &'m ProducerConfig<'m>,
        spare_len: usize,
        entropy: [u8; 32],
    ) -> Result<(ProducerParts<'m>, &'m mut [u8]), Error> {
        config.validate()?;
        let mut core = self.cluster.parts();
        let invalid_slot = core.invalid_slot;
        let mut bytes = core.bytes;
        #[cfg(feature = "alloc")]
        let included_scratch = split_off_front(&mut bytes, self.host.get().map_or(0, |host| host.included_scratch_len));
        Resource::Memory
            .check_capacity(bytes.len(), config.memory_len(S, Q, MIN_BLOCK_LEN).saturating_add(spare_len))?;
        let spare = split_off_front(&mut bytes, spare_len);
        core.bytes = split_off_front(&mut bytes, config.memory_len(S, Q, 0));
        let block_len = bytes.len().checked_div(config.block_count(S, Q)).unwrap_or(0);

        let mut ready_queues = None;
        let mut partial_responses = None;
        #[cfg(feature = "alloc")]
        let mut heap_scratch = None;
        if let Some(host) = self.host.get_mut() {
            ready_queues = Some(ReadyQueues::new(&mut host.ready_queues, invalid_slot)?);
            partial_responses = Some(host.partial_responses.table(invalid_slot)?);
            #[cfg(feature = "alloc")]
            {
                heap_scratch = host.heap_scratch.as_mut();
            }
        }

        let mut max_batch_len = block_len.max(bytes.len() / MAX_BATCH_LEN_DIVISOR);
        let mut scratch: &mut [u8] = &mut [];
        #[cfg(feature = "alloc")]
        if let Some(heap_scratch) = heap_scratch.filter(|_| config.compression.is_some()) {
            max_batch_len = max_batch_len.min(MAX_SCRATCH_LEN);
            scratch = included_scratch;
            if scratch.is_empty() {
                let len = max_batch_len * S;
                *heap_scratch =
                    zerocopy::FromZeros::new_vec_zeroed(len).map_err(|_| Resource::Memory.too_small_error(len))?;
                scratch = heap_scratch;
            }
            max_batch_len = max_batch_len.min(scratch.len().checked_div(S).unwrap_or(0));
            scratch = split_off_front(&mut scratch, max_batch_len * S);
        }
        if config.compression.is_some() && scratch.is_empty() {
            max_batch_len = block_len;
            scratch = split_off_front(&mut bytes, S * block_len);
        }

        let pool = BatchPool::new(self.batches.table(invalid_slot)?, bytes, max_batch_len);
        let responses = ProduceResponseReader::new(partial_responses);
        let ready = ReadyPartitions::new(ready_queues);
        let parts = ProducerParts {
            cluster: Cluster::with_memory(&config.client, core, entropy)?,
            partitioner: Partitioner::new(self.topics.table(invalid_slot)?),
            accumulator: RecordAccumulator::new(config, pool, self.sequencers.table(invalid_slot)?, ready),
            dispatcher: ProduceDispatcher::new(
                self.payloads.table(invalid_slot)?,
                scratch,
                responses.preferred_version(config),
            ),
            responses,
        };
        Ok((parts, spare))
    }
}
