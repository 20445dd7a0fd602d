//! One connection to one broker.

mod call;
mod incoming;
mod login;
mod outgoing;
mod requests;
mod responses;
mod state;
mod timers;
mod versions;

pub(crate) use outgoing::{Payload, Splice};
pub use responses::Status;
pub use state::Connection;
pub(crate) use state::{MAX_IN_FLIGHT, Phase};
