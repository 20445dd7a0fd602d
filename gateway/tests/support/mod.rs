//! A gateway as a process, a client, and a mock broker.

mod broker;
mod client;
mod frames;
mod gateway;
pub mod pki;
mod request;
mod rows;
mod scratch;
mod wait;
mod wire;

pub use broker::{Broker, Fault, Reply};
pub use client::{Client, ask, log_in, ports};
pub use frames::{body_of, content_of, framed, read_frame, respond};
pub use gateway::{Gateway, PASSWORD, configuration, numbers_after};
pub use request::{Request, TOPICS};
pub use rows::{Row, defaults, rows};
pub use scratch::{Scratch, as_editors_save};
pub use test_support::ports::free_ports;
pub use wait::{
    BEFORE_ROUTINE_PROBE, FixedTimer, PATIENCE, eventually, poll, require_unless_stalled, retry, wait_for_exit,
};
pub use wire::Wire;

use kafka_view::{ErrorCode, Uuid};

/// What a broker gets in place of a topic ID that is not the tenant's.
pub fn mask(id: Uuid) -> Uuid {
    Uuid(*ring::digest::digest(&ring::digest::SHA256, &id.0).as_ref().first_chunk().unwrap())
}

pub const NONE: ErrorCode = ErrorCode::NONE;
