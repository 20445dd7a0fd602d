//! Code shared by the fuzz targets in `fuzz_targets/`. `docs/fuzzing.md` explains how to run them.
//!
//! This crate contains no code for single messages: each target compiles only what it runs, so that it starts soon.

mod codec;

pub use codec::decompress_any;
pub use kafka_view_fuzz_models::{Input, encode_checked, with_buffers};

use kafka_view::messages::Message;
use std::fmt::Debug;

/// Splits an input into a message, one of its versions, and a body.
///
/// Input: the number of the message in two bytes, the version in one, then the body.
pub fn choose_message(data: &[u8]) -> Option<(Message, i16, &[u8])> {
    let [high, low, version, body @ ..] = data else { return None };
    let message = Message::all().nth(usize::from(u16::from_be_bytes([*high, *low])))?;
    let version = i16::from(*version);
    message.schema().has_version(version).then_some((message, version, body))
}

/// Checks that `Debug` output is bounded and cannot control a terminal.
pub fn assert_bounded(value: impl Debug) {
    let text = format!("{value:?}");
    // A view prints at most 4 KiB. The rest is for what surrounds it.
    assert!(text.len() <= 4096 + 64, "{} bytes", text.len());
    assert!(!text.chars().any(char::is_control), "{text}");
}
