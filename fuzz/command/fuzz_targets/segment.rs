//! Fuzzes log segments, printed as a table and as lines of JSON.
#![no_main]

use kafka_view::storage::Topic;
use kafka_view_cli::testing::Text;
use kafka_view_cli::testing::records::{self, Options};
use kafka_view_fuzz::Input;
use kafka_view_fuzz_command::assert_printable;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|data: &[u8]| segment(data));

/// Input: how to print the segment, in one byte; the segment.
fn segment(data: &[u8]) {
    let mut input = Input(data);
    let how = input.byte();
    let topics = [Topic::ConsumerOffsets, Topic::ShareGroupState, Topic::TransactionState, Topic::ClusterMetadata];
    let topic = (how & 0x40 != 0).then_some(topics[usize::from(how >> 3 & 3)]);
    let options = Options { records: how & 1 != 0, json: how & 2 != 0, verify: how & 4 != 0, topic };
    let mut out = Vec::new();
    let mut text = Text { out: &mut out, colour: false, width: Some(80) };
    let mut last = 0;
    let result = records::print(&mut &*input.0, options, &mut text, &mut std::io::sink(), |position| {
        assert!(position >= last);
        last = position;
    });
    if let Err(error) = result {
        assert!(!error.to_string().is_empty());
    }
    assert_printable(out);
}
