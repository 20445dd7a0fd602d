//! The settings of an outbox.

use crate::error::{Error, Invalid};
use crate::platform::SIZES;
use crate::producer::ProducerConfig;

/// How to store and forward. Start with [`OutboxConfig::new`], and assign to the fields.
#[derive(Clone, Copy, Debug)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub struct OutboxConfig<'a> {
    /// The producer that forwards the records. It has to stay idempotent and without a delivery timeout. `linger_ms` is how long
    /// a record waits for other records before its round starts.
    pub producer: ProducerConfig<'a>,
    /// What `send` does when the storage is full. Default: it waits.
    pub when_full: WhenFull,
    /// How many bytes of the producer's `Memory` are used for reading and writing the storage. A record has to fit, together with
    /// its topic's name and about 40 more bytes. Default: 516 on microcontrollers, and 1,152 KiB on hosts. Small records touch
    /// only 128 KiB of that.
    pub buffer_len: usize,
}

/// What an outbox does with a record for which the storage has no room.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum WhenFull {
    /// Backpressure: `send` waits, and `try_send` fails with [`OutboxError::Full`](super::OutboxError::Full).
    Wait,
    /// The records of the oldest sector are discarded to make room, and count as [dropped](super::Status::dropped).
    DropOldest,
}

impl<'a> OutboxConfig<'a> {
    /// The default settings, with a [bootstrap list](crate::Config::bootstrap).
    #[must_use]
    pub const fn new(bootstrap: &'a str) -> Self {
        let mut producer = ProducerConfig::new(bootstrap);
        producer.delivery_timeout_ms = None;
        OutboxConfig { producer, when_full: WhenFull::Wait, buffer_len: SIZES.default_outbox_buffer_len }
    }

    /// Like [`ProducerConfig::memory_len`], with the outbox's buffer.
    #[must_use]
    pub const fn memory_len(&self, sockets: usize, batches: usize, block_len: usize) -> usize {
        self.producer.memory_len(sockets, batches, block_len).saturating_add(self.buffer_len)
    }

    pub(super) fn check_producer_settings(&self) -> Result<(), Error> {
        match self.producer {
            ProducerConfig { idempotent: true, delivery_timeout_ms: None, .. } => Ok(()),
            _ => Err(Invalid::Outbox.into()),
        }
    }
}
