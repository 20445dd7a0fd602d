//! The memory of a partition consumer.

use super::assignment::{Assignment, Topic};
use super::config::ConsumerConfig;
use super::due::DuePartitions;
use super::leaders::{Leader, Leaders};
use super::partition::Partition;
use super::positions::Positions;
use crate::cluster::{self, Cluster};
use crate::coordination::{GroupOffset, Offsets};
use crate::error::Error;
use crate::fetched::{Cursor, Fetcher, HeapExtras, Layout};
#[cfg(feature = "alloc")]
use crate::limits;
use crate::slot::{ReadyLink, ReadySet, TableStorage};

/// The bytes and tables of one [`Consumer`](super::Consumer).
///
/// Each socket takes `request_buffer_len + window_len` bytes. The rest is the record buffer, which needs 69 bytes more than
/// the largest record. A batch that does not fit into it, once decompressed, is fetched several times.
pub struct Memory<
    'm,
    B,
    const SOCKETS: usize = 1,
    const PARTITIONS: usize = 4,
    const TOPICS: usize = 1,
    const BROKERS: usize = 4,
> {
    cluster: cluster::Memory<'m, B, SOCKETS, PARTITIONS, TOPICS, BROKERS>,
    cursors: TableStorage<Cursor, PARTITIONS>,
    partitions: TableStorage<Partition, PARTITIONS>,
    due: TableStorage<ReadyLink, PARTITIONS>,
    blocked: TableStorage<ReadyLink, PARTITIONS>,
    offsets: TableStorage<GroupOffset, PARTITIONS>,
    topics: TableStorage<Topic, TOPICS>,
    requests: TableStorage<Leader, SOCKETS>,
    extras: HeapExtras<'m>,
}

impl<B: AsMut<[u8]>, const S: usize, const P: usize, const T: usize, const N: usize> Memory<'_, B, S, P, T, N> {
    /// Memory with the bytes of an array, a slice or a `Vec`.
    pub fn new(bytes: B) -> Self {
        Memory {
            cluster: cluster::Memory::new(bytes),
            cursors: TableStorage::filled(Cursor::NEW),
            partitions: TableStorage::filled(Partition::VACANT),
            due: TableStorage::filled(ReadyLink::NONE),
            blocked: TableStorage::filled(ReadyLink::NONE),
            offsets: TableStorage::filled(GroupOffset::NEW),
            topics: TableStorage::filled(Topic::NEW),
            requests: TableStorage::from_fn(|| Leader::IDLE),
            extras: HeapExtras::default(),
        }
    }
}

#[cfg(feature = "alloc")]
impl Memory<'_, alloc::vec::Vec<u8>, 8, 256, 32, 32> {
    /// Memory on the heap: tables for a host, and `len` bytes. With default settings, 4 MiB suit batches of 1 MiB.
    ///
    /// With the feature `std`, it includes a decompressor with another `len` bytes, for the codecs that are enabled. From
    /// 2 MiB on, it also adds 1 MiB to each window, so that any batch within a broker's default limit fits as one compressed
    /// block.
    ///
    #[doc = crate::cluster::on_heap_limits!()]
    #[must_use]
    #[inline(never)] // the tables pass through its frame
    pub fn on_heap(len: usize) -> alloc::boxed::Box<Self> {
        let extras = HeapExtras::new(len);
        let bytes = alloc::vec![0; len.saturating_add(8 * extras.window_len())];
        let mut memory = alloc::boxed::Box::new(Memory { extras, ..Self::new(bytes) });
        memory.cluster.reserve();
        memory.cursors.reserve(limits::PARTITIONS, || Cursor::NEW);
        memory.partitions.reserve(limits::PARTITIONS, || Partition::VACANT);
        memory.due.reserve(limits::PARTITIONS, || ReadyLink::NONE);
        memory.blocked.reserve(limits::PARTITIONS, || ReadyLink::NONE);
        memory.offsets.reserve(limits::PARTITIONS, || GroupOffset::NEW);
        memory.topics.reserve(limits::TOPICS, || Topic::NEW);
        memory.requests.reserve(limits::SOCKETS, || Leader::IDLE);
        memory
    }

    #[doc = crate::cluster::set_max_sockets!()]
    pub fn set_max_sockets(&mut self, sockets: usize) {
        self.cluster.limit_sockets(sockets);
    }
}

type Parts<'m> = (Cluster<'m>, Assignment<'m>, Positions<'m>, Leaders<'m>, Offsets<'m>);

impl<'m, B: AsMut<[u8]>, const S: usize, const P: usize, const T: usize, const N: usize> Memory<'m, B, S, P, T, N> {
    /// Lets the client use the sockets of its network. It needs at least `S`.
    pub(crate) fn offer_sockets(&mut self, sockets: usize) -> Result<(), Error> {
        self.cluster.offer_sockets(sockets)
    }

    /// Divides the memory among the parts of a consumer.
    pub(super) fn divide(&'m mut self, config: &'m ConsumerConfig<'m>, entropy: [u8; 32]) -> Result<Parts<'m>, Error> {
        let (window_len, group) =
            (config.window_len.saturating_add(self.extras.window_len()), config.group.unwrap_or_default());
        let mut core = self.cluster.parts();
        let invalid_slot = core.invalid_slot;
        let layout = Layout::new(&config.client, window_len, S, 0, core.bytes)?;
        core.bytes = layout.sockets;
        let fetcher = Fetcher::new(
            &config.client,
            window_len,
            group,
            self.cursors.table(invalid_slot)?,
            layout.records,
            self.extras.codecs(),
        );
        let due = DuePartitions::new(
            ReadySet::new(self.due.table(invalid_slot)?),
            ReadySet::new(self.blocked.table(invalid_slot)?),
        );
        Ok((
            core.into_cluster(&config.client, entropy)?,
            Assignment::new(self.topics.table(invalid_slot)?),
            Positions::new(config, self.partitions.table(invalid_slot)?, fetcher, due),
            Leaders::new(self.requests.table(invalid_slot)?),
            Offsets::new(self.offsets.table(invalid_slot)?),
        ))
    }
}
