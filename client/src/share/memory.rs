//! The memory of a share consumer, and how it is divided among the sockets, the record buffer and the acquired ranges.

use super::config::ShareConfig;
use super::flow::BrokerFlow;
use super::partition::SharePartition;
use super::partitions::SharePartitions;
use super::ranges::{AcquiredRangeTable, RANGE_ROW_LEN};
use super::session::ShareSession;
use super::sessions::ShareSessions;
use crate::cluster::{self, Cluster};
use crate::error::{Error, Resource};
use crate::fetched::{ConsumerBufferLayout, FetchCursor, Fetcher, HeapDecompressor, RecordStore};
#[cfg(feature = "alloc")]
use crate::limits;
use crate::slot::{FixedCapacityVec, PartitionQueueLink, ReadyPartitionSet, TableStorage};

/// For this many bytes that `on_heap` adds to a window, it adds one byte for acquired ranges.
const WINDOW_BYTES_PER_RANGE_BYTE: usize = if crate::platform::IS_HOST { 2 } else { 4 };

/// The bytes and tables of one [`ShareConsumer`](super::ShareConsumer). `PARTITIONS` counts the partitions that are assigned at
/// one time.
///
/// [`ShareConfig::memory_len`] returns the bytes that the sockets need. The rest is the record buffer, which needs 69 bytes more
/// than the largest record that is read as a whole.
///
/// The consumer works best with a socket for each leader and one for heartbeats. With fewer sockets, brokers take turns between
/// deliveries.
pub struct Memory<
    'm,
    B,
    const SOCKETS: usize = 2,
    const PARTITIONS: usize = 4,
    const TOPICS: usize = 1,
    const BROKERS: usize = 4,
> {
    cluster: cluster::Memory<'m, B, SOCKETS, PARTITIONS, TOPICS, BROKERS>,
    cursors: TableStorage<FetchCursor, PARTITIONS>,
    partitions: TableStorage<SharePartition, PARTITIONS>,
    active_partitions: TableStorage<PartitionQueueLink, PARTITIONS>,
    sessions: TableStorage<ShareSession, SOCKETS>,
    flows: TableStorage<BrokerFlow, BROKERS>,
    heap_decompressor: HeapDecompressor<'m>,
    /// On a host, `on_heap` allocates the range table separately, because it allows many more sockets than `SOCKETS`. Otherwise
    /// this is `None`, and the table is part of the memory's bytes.
    heap_ranges: Option<FixedCapacityVec<u8>>,
}

impl<B: AsMut<[u8]>, const S: usize, const P: usize, const T: usize, const N: usize> Memory<'_, B, S, P, T, N> {
    /// Memory with the bytes of an array, a slice or a `Vec`.
    pub fn new(bytes: B) -> Self {
        Memory {
            cluster: cluster::Memory::new(bytes),
            cursors: TableStorage::filled(FetchCursor::NEW),
            // Copying a constant takes less stack than building each row.
            partitions: TableStorage::from_fn(|| const { SharePartition::new() }),
            active_partitions: TableStorage::filled(PartitionQueueLink::NONE),
            sessions: TableStorage::from_fn(|| ShareSession::NONE),
            flows: TableStorage::filled(BrokerFlow::UNUSED),
            heap_decompressor: HeapDecompressor::default(),
            heap_ranges: None,
        }
    }
}

#[cfg(feature = "alloc")]
impl Memory<'_, alloc::vec::Vec<u8>, 8, 128, 32, 32> {
    /// Memory on the heap: tables for a host, and `len` bytes. With default settings, 4 MiB suit batches of 1 MiB.
    ///
    /// With the feature `std`, it includes a decompressor with another `len` bytes, for the codecs that are enabled. From
    /// 2 MiB on, it also adds 1 MiB to each window, so that any batch within a broker's default limit fits as one compressed
    /// block, and room for the offset ranges of whole batches.
    ///
    /// On a host with `std`, the consumer allocates whole batches as they arrive, up to `len` bytes or its
    /// [`memory_limit`](crate::Config::memory_limit). It uses the record buffer only for larger batches. For a consumer that never
    /// allocates, use [`new`](Self::new).
    ///
    #[doc = crate::cluster::on_heap_limits!()]
    #[must_use]
    #[inline(never)] // the tables pass through its frame
    pub fn on_heap(len: usize) -> alloc::boxed::Box<Self> {
        let heap_decompressor = HeapDecompressor::new(len);
        let extra_window_len = heap_decompressor.extra_window_len();
        let heap_ranges = crate::platform::IS_HOST.then(|| FixedCapacityVec::new(0));
        let extra_ranges_len = if heap_ranges.is_some() { 0 } else { extra_window_len / WINDOW_BYTES_PER_RANGE_BYTE };
        let bytes = alloc::vec![0; len.saturating_add(8 * (extra_window_len + extra_ranges_len))];
        let mut memory = alloc::boxed::Box::new(Memory { heap_decompressor, heap_ranges, ..Self::new(bytes) });
        memory.sessions.reserve(limits::SOCKETS, || ShareSession::NONE);
        memory.flows.reserve(limits::BROKERS, || BrokerFlow::UNUSED);
        memory.cluster.reserve();
        memory.cursors.reserve(limits::PARTITIONS, || FetchCursor::NEW);
        memory.partitions.reserve(limits::PARTITIONS, SharePartition::new);
        memory.active_partitions.reserve(limits::PARTITIONS, || PartitionQueueLink::NONE);
        memory
    }

    #[doc = crate::cluster::set_max_sockets!()]
    pub fn set_max_sockets(&mut self, sockets: usize) {
        self.cluster.limit_sockets(sockets);
    }
}

impl ShareConfig<'_> {
    /// The bytes that a [`Memory`] with these `SOCKETS` needs for a record buffer of `buffer_len` bytes.
    #[must_use]
    pub const fn memory_len(&self, sockets: usize, buffer_len: usize) -> usize {
        let ranges_len = self.ranges_per_session().saturating_mul(RANGE_ROW_LEN);
        let per_socket = self.client.request_buffer_len.saturating_add(self.window_len).saturating_add(ranges_len);
        per_socket.saturating_mul(sockets).saturating_add(buffer_len)
    }
}

impl<'m, B: AsMut<[u8]>, const S: usize, const P: usize, const T: usize, const N: usize> Memory<'m, B, S, P, T, N> {
    /// Lets the client use the sockets of its network. The network needs at least `S` sockets.
    pub(crate) fn offer_sockets(&mut self, sockets: usize) -> Result<(), Error> {
        self.cluster.set_network_socket_count(sockets)
    }

    /// Divides the memory among the parts of a consumer.
    pub(super) fn divide(
        &'m mut self,
        config: &'m ShareConfig<'m>,
        entropy: [u8; 32],
    ) -> Result<(Cluster<'m>, ShareSessions<'m>), Error> {
        let client = &config.client;
        let extra_window_len = self.heap_decompressor.extra_window_len();
        let spare_ranges = S * (extra_window_len / WINDOW_BYTES_PER_RANGE_BYTE / RANGE_ROW_LEN);
        let ranges_len = |sockets: usize| {
            config
                .ranges_per_session()
                .saturating_mul(sockets)
                .saturating_add(spare_ranges)
                .saturating_mul(RANGE_ROW_LEN)
        };
        let window_len = config.window_len.saturating_add(extra_window_len);
        let mut core = self.cluster.parts();
        let invalid_slot = core.invalid_slot;
        let active_partitions = ReadyPartitionSet::new(self.active_partitions.table(invalid_slot)?);
        let partitions = SharePartitions::new(self.partitions.table(invalid_slot)?, active_partitions);
        let sessions = self.sessions.table(invalid_slot)?;
        let flows = self.flows.table(invalid_slot)?;
        let reserved_len = if self.heap_ranges.is_some() { 0 } else { ranges_len(S) };
        let mut layout = ConsumerBufferLayout::new(client, window_len, S, reserved_len, core.bytes)?;
        if let Some(bytes) = &mut self.heap_ranges {
            let len = ranges_len(sessions.capacity());
            *bytes = FixedCapacityVec::zeroed(len).ok_or(Resource::Memory.too_small_error(len))?;
            layout.reserved = bytes;
        }
        core.bytes = layout.sockets;
        let cluster = Cluster::with_memory(client, core, entropy)?;
        let store = RecordStore::growing(layout.records, &mut self.heap_decompressor, client.memory_limit);
        let fetcher = Fetcher::new(client, window_len, config.group, self.cursors.table(invalid_slot)?, store);
        let ranges = AcquiredRangeTable::new(layout.reserved);
        Ok((cluster, ShareSessions::new(config, partitions, sessions, flows, ranges, fetcher)))
    }
}
