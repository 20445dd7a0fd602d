//! The owned producer.

use super::config_strings::OwnedConfigStrings;
use crate::adapters::{self, Network};
use crate::error::Error;
use crate::producer::{Delivery, Memory, ProduceError, ProducerConfig, Record};
use alloc::{boxed::Box, vec::Vec};
use core::time::Duration;
use kafka_view::records::RecordBatch;

/// A producer that owns its memory and configuration.
///
/// It has no background task, so it makes progress only during calls of its methods. Wait with `run_for` instead of sleeping, and
/// `flush` before you drop it.
pub struct Producer<N: 'static, H: 'static = fn(&mut Delivery<'_, '_>)> {
    cell: ProducerCell<N, H>,
}

/// The producer, together with the configuration and the memory that it borrows.
#[ouroboros::self_referencing]
struct ProducerCell<N: 'static, H: 'static> {
    strings: OwnedConfigStrings,
    #[borrows(strings)]
    #[not_covariant]
    config: ProducerConfig<'this>,
    #[borrows()]
    #[not_covariant]
    memory: Box<Memory<'this, Vec<u8>, 16, 512, 32, 32, 64>>,
    #[borrows(config, mut memory)]
    #[not_covariant]
    client: adapters::Producer<'this, N, H>,
}

impl<N: Network> Producer<N> {
    /// Creates a producer with `memory_len` bytes, which connects on demand. See [`adapters::Producer::new`].
    pub fn new(network: N, config: &ProducerConfig<'_>, memory_len: usize) -> Result<Self, Error> {
        Self::build(network, config, memory_len, |producer| producer)
    }
}

impl<N: Network, H: FnMut(&mut Delivery<'_, '_>)> Producer<N, H> {
    /// Like [`new`](Producer::new), and passes every outcome to `handler`. See [`adapters::Producer::on_delivery`].
    pub fn with_handler(network: N, config: &ProducerConfig<'_>, memory_len: usize, handler: H) -> Result<Self, Error> {
        Self::build(network, config, memory_len, |producer| producer.on_delivery(handler))
    }

    fn build(
        network: N,
        config: &ProducerConfig<'_>,
        memory_len: usize,
        add_handler: impl for<'m> FnOnce(adapters::Producer<'m, N>) -> adapters::Producer<'m, N, H>,
    ) -> Result<Self, Error> {
        let cell = ProducerCell::try_new(
            OwnedConfigStrings::new(&config.client, None, &[])?,
            |strings| Ok(strings.producer_config(config)),
            Memory::on_heap(memory_len),
            |config, memory| adapters::Producer::new(network, config, memory).map(add_handler),
        )?;
        Ok(Producer { cell })
    }
}

forward! {
    impl Producer where H: FnMut(&mut Delivery<'_, '_>) {
        fn try_send(record: &Record<'_>) -> Result<(), Error>;
    } waiting {
        async fn ready() -> Result<(), Error>;
        async fn send(topic: &str, key: Option<&[u8]>, value: &[u8]) -> Result<(), ProduceError>;
        async fn send_record(record: &Record<'_>) -> Result<(), ProduceError>;
        async fn send_all<'r>(records: impl IntoIterator<Item = Record<'r>, IntoIter: Send> + Send) -> Result<(), ProduceError>;
        async fn send_batch(topic: &str, partition: i32, batch: RecordBatch<'_>, id: u32) -> Result<(), ProduceError>;
        async fn flush() -> Result<(), ProduceError>;
        async fn flush_timeout(timeout: Duration) -> Result<bool, ProduceError>;
        async fn disconnect() -> ();
        async fn run_for(duration: Duration) -> Result<(), ProduceError>;
    }
}
