//! The error of the clients that a [`Client`](super::Client) creates.
//!
//! An error is a `kind`, together with the `facts` that the client and its network knew when the error happened. `wording` turns
//! both into a message, and `client_error` is the public type.

mod client_error;
mod facts;
mod kind;
mod source;
mod wording;

pub use client_error::ClientError;
pub(super) use facts::{ErrorFacts, ResendMethod};
pub use kind::ErrorKind;
pub(super) use wording::count_records;
