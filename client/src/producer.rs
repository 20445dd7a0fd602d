//! The sans-IO producer, and the types that all producers use.
//!
//! Each accepted record ends in one [`Outcome`], which also states the guarantee.

// A record passes `accept`, `assign` if its partition is not known yet, `dispatch`, `response`, `settle` and `delivery`.
// `sequencer` has the rules of idempotence, and `sticky` those for records without a key.
mod accept;
mod assign;
mod batch;
mod config;
mod delivery;
mod dispatch;
mod identity;
mod memory;
mod outcome;
mod pool;
mod record;
mod response;
mod sequencer;
mod settle;
mod state;
mod sticky;

pub use config::{Acks, Compression, ProducerConfig};
pub use delivery::Delivery;
pub use memory::Memory;
pub use outcome::{Outcome, ProduceError};
pub use record::Record;
pub use state::Producer;
