//! The sans-IO producer, and the types that all producers use.
//!
//! Each accepted record ends in one [`Outcome`], which also states the guarantee.

// `state` is the facade. A record passes `partitioner`, waits as part of a `block` in `partitions`, and goes on through
// `dispatch`, `response` and `delivery`. `sequencer` has the rules of idempotence, `pool` the memory, and `window`
// the size of requests. `outbox_producer` is the facade for the outbox.
mod arena;
mod batch;
mod block;
mod config;
mod delivery;
mod dispatch;
mod identity;
mod memory;
mod numbering;
mod outbox_producer;
mod outcome;
mod overflow;
mod partitioner;
mod partitions;
mod pool;
mod ready;
mod ready_queues;
mod record;
mod response;
mod sequencer;
mod state;
mod sticky;
mod window;

pub(crate) use batch::Numbers;
pub(crate) use block::MAX_REFUSED_PROBES;
pub use config::{Acks, Compression, ProducerConfig};
pub use delivery::Delivery;
pub use memory::Memory;
pub(crate) use outbox_producer::{Failure, Fit, OutboxProducer, Reason};
pub use outcome::{Outcome, ProduceError};
pub use record::Record;
pub use state::Producer;
