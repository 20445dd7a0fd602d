//! One connection to one broker.

mod call;
mod incoming;
mod login;
mod outgoing;
mod state;
mod versions;

pub(crate) use outgoing::{Payload, Splice};
pub use state::{Connection, Status};
pub(crate) use state::{MAX_IN_FLIGHT, Phase};
