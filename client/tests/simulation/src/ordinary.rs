//! Ordinary use of a client with the defaults of a host.
//!
//! The [schedules](crate::schedule) send a few small records through a storm of faults, and look for false reports. Here a
//! seed draws a realistic workload and at most one event. The [properties](Property) look for stalls, wasted bytes, and
//! needless losses or duplicates.

mod clients;
mod event;
mod host;
mod ledger;
mod property;
mod shape;
mod trial;

pub use clients::{GROUP, MEMORY_LEN, MEMORY_LIMIT, run, run_long_backlog};
pub use host::Host;
pub use property::{Property, Verdict};
pub use shape::Role;
pub use trial::TOPIC;
