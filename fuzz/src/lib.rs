//! Code shared by the fuzz targets in `fuzz_targets/`. `docs/fuzzing.md` explains how to run them.
//!
//! This crate contains no code for single messages: each target compiles only what it runs, so that it starts soon.

mod body;
mod body_reader;
mod body_writer;
mod choices;
mod codec;
mod input;
mod iterators;
mod messages;

pub use body::Body;
pub use body_reader::BodyReader;
pub use body_writer::{BodyWriter, push_varint};
pub use choices::mutate_choices;
pub use codec::decompress_any;
pub use input::Input;
pub use iterators::assert_yields;
pub use messages::{decode_checked, encode_checked};

use kafka_view::messages::Message;
use std::cell::Cell;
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

/// Lends buffers that are kept between executions, because allocating them takes longer than most targets.
///
/// They hold bytes of earlier inputs.
pub fn with_buffers<const N: usize, T>(sizes: [usize; N], run: impl FnOnce([&mut [u8]; N]) -> T) -> T {
    thread_local! { static MEMORY: Cell<Vec<u8>> = const { Cell::new(Vec::new()) } }
    let mut memory = MEMORY.take();
    let all = sizes.iter().sum();
    if memory.len() < all {
        memory.resize(all, 0);
    }
    let mut rest = &mut memory[..];
    let buffers = sizes.map(|size| rest.split_off_mut(..size).expect("the memory has the size of all buffers"));
    let result = run(buffers);
    MEMORY.set(memory);
    result
}

/// Checks that `Debug` output is bounded and cannot control a terminal.
pub fn assert_bounded(value: impl Debug) {
    let text = format!("{value:?}");
    // A view prints at most 4 KiB. The rest is for what surrounds it.
    assert!(text.len() <= 4096 + 64, "{} bytes", text.len());
    assert!(!text.chars().any(char::is_control), "{text}");
}
