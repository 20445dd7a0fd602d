//! The memory of a group consumer: a partition consumer's memory, and the tables for the owned partitions.

use super::config::GroupConfig;
use super::heartbeats::HeartbeatManager;
use super::ownership::{OwnedPartitions, PartitionOwnership};
use crate::cluster::PartitionScope;
use crate::consumer::{self, Consumer};
use crate::error::Error;
#[cfg(feature = "alloc")]
use crate::limits;
use crate::slot::{ListStorage, TableStorage};

/// The bytes and tables of one [`GroupConsumer`](super::GroupConsumer). `PARTITIONS` counts the partitions that the member owns
/// at one time, which are all partitions of its topics while it is alone in its group.
///
/// The bytes are divided as in a [partition consumer's](consumer::Memory). One socket is enough. The consumer works best with
/// one for each leader and one for the coordinator.
pub struct Memory<
    'm,
    B,
    const SOCKETS: usize = 1,
    const PARTITIONS: usize = 4,
    const TOPICS: usize = 1,
    const BROKERS: usize = 4,
> {
    consumer: consumer::Memory<'m, B, SOCKETS, PARTITIONS, TOPICS, BROKERS>,
    partitions: TableStorage<PartitionOwnership, PARTITIONS>,
    /// Room for the partition indexes in a heartbeat.
    indexes: ListStorage<i32, PARTITIONS>,
}

impl<'m, B: AsMut<[u8]>, const S: usize, const P: usize, const T: usize, const N: usize> Memory<'m, B, S, P, T, N> {
    /// Memory with the bytes of an array, a slice or a `Vec`.
    pub fn new(bytes: B) -> Self {
        Self::from_consumer_memory(consumer::Memory::new(bytes))
    }

    fn from_consumer_memory(consumer: consumer::Memory<'m, B, S, P, T, N>) -> Self {
        Memory { consumer, partitions: TableStorage::filled(PartitionOwnership::UNOWNED), indexes: ListStorage::new() }
    }

    /// Lets the client use the sockets of its network. The network needs at least `S` sockets.
    pub(crate) fn offer_sockets(&mut self, sockets: usize) -> Result<(), Error> {
        self.consumer.offer_sockets(sockets)
    }

    /// Divides the memory among the parts of a consumer, and adds its topics.
    pub(super) fn divide(
        &'m mut self,
        config: &'m GroupConfig<'m>,
        entropy: [u8; 32],
    ) -> Result<(Consumer<'m>, OwnedPartitions<'m>, HeartbeatManager<'m>), Error> {
        let mut consumer = Consumer::new(&config.consumer, &mut self.consumer, entropy)?;
        // Adding the topics in the caller would keep another copy of the consumer on the stack.
        for topic in config.topics {
            consumer.brokers().topics.find_or_add_topic(topic, PartitionScope::Selected)?;
        }
        let partitions = self.partitions.table(consumer.context().invalid_slot_flag())?;
        let heartbeats = HeartbeatManager::new(config, self.indexes.list(), consumer.context());
        Ok((consumer, OwnedPartitions::new(partitions), heartbeats))
    }
}

#[cfg(feature = "alloc")]
impl Memory<'_, alloc::vec::Vec<u8>, 8, 256, 32, 32> {
    /// Memory on the heap, with the tables and the decompressor of a [partition consumer's](consumer::Memory::on_heap). With
    /// default settings, 4 MiB suit batches of 1 MiB.
    ///
    #[doc = crate::cluster::on_heap_limits!()]
    #[must_use]
    #[inline(never)] // the tables pass through its frame
    pub fn on_heap(len: usize) -> alloc::boxed::Box<Self> {
        let mut memory = alloc::boxed::Box::new(Self::from_consumer_memory(*consumer::Memory::on_heap(len)));
        memory.partitions.reserve(limits::PARTITIONS, || PartitionOwnership::UNOWNED);
        memory.indexes.reserve(limits::PARTITIONS);
        memory
    }

    #[doc = crate::cluster::set_max_sockets!()]
    pub fn set_max_sockets(&mut self, sockets: usize) {
        self.consumer.set_max_sockets(sockets);
    }
}
