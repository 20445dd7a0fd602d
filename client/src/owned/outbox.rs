//! The owned outbox: a `handle` that sends a `command` for each call to a `thread`, on which the `worker` runs the outbox.

mod command;
mod copied_record;
mod handle;
mod refusals;
mod thread;
mod worker;

pub use handle::Outbox;
