//! A producer that owns what it borrows.

use super::config_strings::OwnedConfigStrings;
use crate::adapters::{self, Network};
use crate::error::Error;
use crate::producer::{Delivery, Memory, ProducerConfig};
use alloc::{boxed::Box, vec::Vec};

/// The producer, together with the configuration and the memory that it borrows.
#[ouroboros::self_referencing]
pub(super) struct ProducerCell<N: 'static, H: 'static> {
    strings: OwnedConfigStrings,
    #[borrows(strings)]
    #[not_covariant]
    config: ProducerConfig<'this>,
    #[borrows()]
    #[not_covariant]
    memory: Box<Memory<'this, Vec<u8>, 16, 512, 32, 32, 64>>,
    #[borrows(config, mut memory)]
    #[not_covariant]
    pub client: adapters::Producer<'this, N, H>,
}

impl<N: Network, H: FnMut(&mut Delivery<'_, '_>)> ProducerCell<N, H> {
    pub(super) fn build(
        network: N,
        config: &ProducerConfig<'_>,
        memory_len: usize,
        handler: Option<H>,
    ) -> Result<Self, Error> {
        ProducerCell::try_new(
            OwnedConfigStrings::new(&config.client, None, &[])?,
            |strings| Ok(strings.producer_config(config)),
            Memory::on_heap(memory_len),
            |config, memory| Ok(adapters::Producer::new(network, config, memory)?.with_handler(handler)),
        )
    }
}
