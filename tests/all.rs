//! All tests outside `src/`, except `no_alloc/`, which has its own allocator.
//!
//! They are one program, so the code of the messages is compiled and linked once. `cargo test -p kafka-view --test all builder::`
//! runs those in `records/builder.rs`.
#![allow(
    clippy::cast_possible_truncation,
    clippy::indexing_slicing,
    clippy::panic,
    clippy::unwrap_used,
    reason = "a test may panic, and its helpers are part of it"
)]

mod connection;
mod kafka;
mod manual;
mod messages;
#[path = "../examples/offset_server.rs"]
#[allow(dead_code, reason = "the tests do not call its `main`")]
mod offset_server;
#[path = "../examples/share_fetch/src/work.rs"]
mod readme;
mod records;
mod repo;

use test_support as support;
