//! Fuzzes requests and responses, with and without their frames: all rows lie within the message.
#![no_main]

use kafka_view::ApiKey;
use kafka_view::schema::MessageKind;
use kafka_view_cli::testing::Text;
use kafka_view_cli::testing::explain::{StartsWith, What, explain};
use kafka_view_fuzz::Input;
use kafka_view_fuzz_command::assert_printable;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|data: &[u8]| explained(data));

/// Input: kind, API, version, start of the message; the message.
fn explained(data: &[u8]) {
    let mut input = Input(data);
    let [what, api, version, front] = input.chunk();
    let kind = if what & 1 == 0 { MessageKind::Request } else { MessageKind::Response };
    let what = match what & 6 {
        0 => What::Requests,
        _ => What::Known { kind, api: ApiKey(api.into()), version: version.into() },
    };
    let front = [StartsWith::Frame, StartsWith::Header, StartsWith::Body][usize::from(front % 3)];
    let explained = explain(input.0, 0, what, front);
    assert!(explained.start <= explained.end && explained.end <= input.0.len());
    for row in &explained.rows {
        assert!(row.decompressed || row.offset + row.size <= explained.end, "{row:?}");
    }
    let mut out = Vec::new();
    let mut text = Text { out: &mut out, colour: false, width: Some(80) };
    text.message(input.0, &explained).expect("writing to memory succeeds");
    assert_printable(out);
}
