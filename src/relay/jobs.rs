//! Counts the jobs of share groups, and keeps each acknowledgement in doubt until the broker confirms it.

mod acknowledgement_tap;
mod confirmation_tap;
mod counts;
mod memory;
mod pending;

pub use acknowledgement_tap::AcknowledgementTap;
pub use confirmation_tap::ConfirmationTap;
pub use counts::{JobCounter, JobCounts};
pub use memory::JobMemory;
