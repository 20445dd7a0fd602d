//! The owned partition consumer.

use super::config_strings::OwnedConfigStrings;
use crate::adapters::{self, Network};
use crate::consumer::{ConsumeError, ConsumerConfig, Fetched, Memory, PartitionStatus, Start};
use crate::error::Error;
use alloc::{boxed::Box, vec::Vec};
use core::time::Duration;

/// A consumer of assigned partitions that owns its memory and configuration.
///
/// It has no background task, so it makes progress only during calls of its methods.
pub struct Consumer<N: 'static> {
    cell: ConsumerCell<N>,
}

/// The consumer, together with the configuration and the memory that it borrows.
#[ouroboros::self_referencing]
struct ConsumerCell<N: 'static> {
    strings: OwnedConfigStrings,
    #[borrows(strings)]
    #[not_covariant]
    config: ConsumerConfig<'this>,
    #[borrows()]
    #[not_covariant]
    memory: Box<Memory<'this, Vec<u8>, 8, 256, 32, 32>>,
    #[borrows(config, mut memory)]
    #[not_covariant]
    client: adapters::Consumer<'this, N>,
}

impl<N: Network> Consumer<N> {
    /// Creates a consumer with `memory_len` bytes, and without partitions. See [`adapters::Consumer::new`].
    pub fn new(network: N, config: &ConsumerConfig<'_>, memory_len: usize) -> Result<Self, Error> {
        let cell = ConsumerCell::try_new(
            OwnedConfigStrings::new(&config.client, config.group, &[])?,
            |strings| Ok(strings.consumer_config(config)),
            Memory::on_heap(memory_len),
            |config, memory| adapters::Consumer::new(network, config, memory),
        )?;
        Ok(Consumer { cell })
    }
}

forward! {
    impl Consumer {
        fn assign(topic: &str, partition: i32, start: Start) -> Result<(), Error>;
        fn assign_all(topic: &str, start: Start) -> Result<(), Error>;
        fn unassign(topic: &str, partition: i32) -> Result<(), Error>;
        fn unassign_all(topic: &str);
        fn pause(topic: &str, partition: i32) -> Result<(), Error>;
        fn resume(topic: &str, partition: i32) -> Result<(), Error>;
        fn skip(error: &ConsumeError);
    } waiting {
        async fn recv() -> Result<Fetched<'_>, ConsumeError>;
        async fn recv_timeout(timeout: Duration) -> Result<Option<Fetched<'_>>, ConsumeError>;
        async fn commit() -> Result<(), Error>;
        async fn commit_offset(topic: &str, partition: i32, offset: i64) -> Result<(), Error>;
        async fn offsets() -> Result<Vec<PartitionStatus<'_>>, Error> => Vec::from_iter;
    }
}
