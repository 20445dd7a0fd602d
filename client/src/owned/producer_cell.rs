//! A producer that owns what it borrows, for a [`Producer`](super::Producer) or a pipeline.

use super::config_strings::OwnedConfigStrings;
use super::error::{ClientError, ErrorFacts, ErrorKind, ResendMethod};
use super::explain::Explain;
use super::runtime::HostNetwork;
use super::settings::ClientSettings;
use crate::adapters::{self, ProducerCall};
use crate::error::Error;
use crate::producer::{self, Delivery, FailureContext, Memory, ProducerConfig};
use alloc::{boxed::Box, vec::Vec};

/// The producer, together with the configuration and the memory that it borrows.
#[ouroboros::self_referencing]
pub(super) struct ProducerCell<N: 'static> {
    strings: OwnedConfigStrings,
    #[borrows(strings)]
    #[not_covariant]
    pub config: ProducerConfig<'this>,
    #[borrows()]
    #[not_covariant]
    memory: Box<Memory<'this, Vec<u8>, 16, 512, 32, 32, 64>>,
    #[borrows(config, mut memory)]
    #[not_covariant]
    pub client: adapters::Producer<'this, N>,
}

impl<N: HostNetwork> ProducerCell<N> {
    pub(super) fn build(
        network: N,
        config: &ProducerConfig<'_>,
        settings: &ClientSettings,
        handler: Option<fn(&mut Delivery<'_, '_>)>,
    ) -> Result<Self, Error> {
        ProducerCell::try_new(
            OwnedConfigStrings::new(&config.client, None, &[])?,
            |strings| Ok(strings.producer_config(config)),
            Memory::on_heap(settings.memory_len),
            |config, memory| {
                let mut client = adapters::Producer::new(network, config, memory)?;
                settings.apply_to(&mut client.machine);
                Ok(match handler {
                    Some(handler) => client.on_delivery(handler),
                    None => client,
                })
            },
        )
    }
}

impl<N: HostNetwork> Explain for adapters::Producer<'_, N> {
    fn explain(&self, error: impl Into<ErrorKind>) -> ClientError {
        explain(error.into(), &self.machine, &self.network, &self.report.first_undelivered)
    }
}

impl<N: HostNetwork, H> Explain for ProducerCall<'_, '_, N, H> {
    fn explain(&self, error: impl Into<ErrorKind>) -> ClientError {
        explain(error.into(), self.machine, self.network, &self.report.first_undelivered)
    }
}

/// Explains an error. `undelivered` is the context of its records, if it is about records.
pub(super) fn explain(
    kind: ErrorKind,
    machine: &producer::Producer<'_>,
    network: &impl HostNetwork,
    undelivered: &FailureContext,
) -> ClientError {
    let network = network.diagnostics();
    let facts = match kind {
        ErrorKind::Produce(_) => ErrorFacts::of_delivery(kind, undelivered, machine, &network),
        _ => ErrorFacts::collect(kind, None, machine, &network),
    };
    ClientError::new(kind, ErrorFacts { resend_method: ResendMethod::Handler, ..facts })
}
