//! Fuzzes both directions of a connection: each byte is shown exactly once, and text and JSON report the same faults.
#![no_main]

use kafka_view_cli::testing::Text;
use kafka_view_cli::testing::conversation::{Conversation, Dir, json, print};
use kafka_view_fuzz_command::assert_printable;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|data: &[u8]| conversation(data));

/// Input: the length of the client's stream in two bytes, that stream, the broker's stream.
fn conversation(data: &[u8]) {
    let Some((length, rest)) = data.split_first_chunk() else { return };
    let length = usize::from(u16::from_be_bytes(*length)).min(rest.len());
    let (c2s, s2c) = rest.split_at(length);
    // Refused only if the two streams are swapped.
    let Ok(conversation) = Conversation::new(c2s, s2c, None) else { return };
    let mut at = [0; 2];
    for entry in conversation {
        let at = &mut at[usize::from(entry.dir == Dir::S2c)];
        assert_eq!(entry.span.start, *at);
        assert!(entry.span.end > *at);
        *at = entry.span.end;
    }
    assert_eq!(at, [c2s.len(), s2c.len()]);

    let again = || Conversation::new(c2s, s2c, None).expect("it was accepted before");
    let mut out = Vec::new();
    let faults = json(&mut again(), &mut out).expect("writing to memory succeeds");
    let mut text = Text { out: &mut out, colour: false, width: None };
    assert_eq!(print(&mut again(), &mut text).expect("writing to memory succeeds"), faults);
    assert_printable(out);
}
