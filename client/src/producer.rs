//! The sans-IO producer, and the types that all producers use.
//!
//! Each accepted record ends in one [`Outcome`], which also states the guarantee.

// `state` is the public facade, and `outbox_producer` is the facade for the outbox. The `partitioner` routes a record to a
// `producer_batch`, which waits in the `accumulator`. `dispatch` sends the batch, `response` reads the broker's answer, and
// `delivery` hands the outcome to the application. The `sequencer` enforces the rules of idempotence, `retry` decides how a
// failed batch is resent, the `pool` owns the batches' memory, and the `window` limits the size of requests.
mod accumulator;
mod arena;
mod attendance;
mod backlog;
mod config;
mod delivery;
mod dispatch;
mod encoded_batch;
mod expiry_clock;
mod flushed;
mod memory;
mod outbox_producer;
mod outcome;
mod overflow;
mod partitioner;
mod pool;
mod producer_batch;
mod producer_id;
mod ready;
mod ready_queues;
mod record;
mod rejection;
mod response;
mod retry;
mod sequence_state;
mod sequencer;
mod state;
mod sticky;
mod window;

pub(crate) use attendance::Attendance;
pub(crate) use backlog::QueueLimit;
pub use config::{Acks, Compression, ProducerConfig};
pub use delivery::Delivery;
#[cfg(feature = "std")]
pub(crate) use delivery::StoredBatchCopy;
pub(crate) use encoded_batch::ProducerFields;
pub use flushed::Flushed;
pub use memory::Memory;
pub(crate) use outbox_producer::{BatchFailure, BatchSizing, OutboxFailureReason, OutboxProducer};
pub use outcome::{Outcome, ProduceError};
pub use record::Record;
pub(crate) use retry::{MAX_REFUSED_PROBES, RetryHistory};
pub use state::Producer;
#[cfg(feature = "std")]
pub(crate) use {config::DEFAULT_DELIVERY_TIMEOUT_MS, delivery::FailureContext, outcome::GiveUpReason};
