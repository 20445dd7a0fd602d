//! Fuzzes OffsetFetch in every version: the decoders, `committed_offsets`, `requested_groups` and `answer` agree with a naive model.
//!
//! The model writes a message field by field, sometimes damages it, and reads it again, all without the library.

mod answer;
mod group;
mod request;
pub(crate) mod response;

use crate::{BodyWriter, Input};

/// Input: choices for a request or a response.
pub fn check(data: &[u8]) {
    let Message { is_request, version, choice, body } = Message::new(Input(data));
    if is_request {
        request::check(&body, version, choice);
    } else {
        response::check(&body, version, choice);
    }
}

/// What an input chooses, in this order.
struct Message {
    is_request: bool,
    version: i16,
    /// Chooses the number of items to take with `next`, and the groups that fail in an answer.
    choice: u8,
    body: Vec<u8>,
}

impl Message {
    fn new(mut input: Input<'_>) -> Self {
        let is_request = input.bool();
        let version = i16::from(input.byte() % 11);
        let choice = input.byte();
        let mut writer = BodyWriter::new(input, version >= 6);
        if is_request {
            request::fields(&mut writer, version);
        } else {
            response::fields(&mut writer, version);
        }
        Message { is_request, version, choice, body: writer.finish() }
    }
}

/// The seeds must still generate long arrays after a change to the generator.
#[test]
fn seeds_have_more_than_255_partitions_with_classic_and_compact_lengths() {
    let mut versions = Vec::new();
    for seed in test_support::seeds::samples("offset_fetch") {
        let Message { is_request: false, version, body, .. } = Message::new(Input(&seed)) else { continue };
        let mut reader = crate::BodyReader::new(&body, version >= 6);
        if response::fields(&mut reader, version).items.len() > 255 && reader.finish().is_ok() {
            versions.push(version);
        }
    }
    assert!(versions.contains(&5) && versions.contains(&9), "{versions:?}");
}
