//! Why a sensor gives up.

use core::fmt;
use kafka_view_client::adapters::FlashError;
use kafka_view_client::outbox::OutboxError;
use kafka_view_tls::ConfigError;

/// A failure that another wake would not repair. `E` is the error of the flash driver.
#[derive(Debug)]
pub enum Failure<E> {
    /// The root CA or the random seed is unusable.
    Tls(ConfigError),
    /// A setting is invalid, or the flash has failed or holds something else.
    Outbox(OutboxError<FlashError<E>>),
}

impl<E> From<ConfigError> for Failure<E> {
    fn from(error: ConfigError) -> Self {
        Failure::Tls(error)
    }
}

impl<E> From<OutboxError<FlashError<E>>> for Failure<E> {
    fn from(error: OutboxError<FlashError<E>>) -> Self {
        Failure::Outbox(error)
    }
}

impl<E: fmt::Debug> fmt::Display for Failure<E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Failure::Tls(error) => error.fmt(f),
            Failure::Outbox(error) => error.fmt(f),
        }
    }
}
