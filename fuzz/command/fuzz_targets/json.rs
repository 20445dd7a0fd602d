//! Fuzzes message bodies: view and table produce the same JSON, which encodes to an equal message.
#![no_main]

use command_support::by_view;
use kafka_view::DecodeError;
use kafka_view_cli::testing::json;
use kafka_view_fuzz::choose_message;
use libfuzzer_sys::{Corpus, fuzz_target};

fuzz_target!(|data: &[u8]| -> Corpus { to_json_and_back(data) });

fn to_json_and_back(data: &[u8]) -> Corpus {
    let Some((message, version, body)) = choose_message(data) else { return Corpus::Reject };
    let by_view = by_view::decode(message, version, body);
    let by_table = json::decode(message, version, body);
    let (Ok(by_view), Ok(by_table)) = (&by_view, &by_table) else {
        let kind_and_offset = |error: &DecodeError| (error.kind, error.offset);
        assert_eq!(by_view.as_ref().map_err(kind_and_offset), by_table.as_ref().map_err(kind_and_offset));
        return Corpus::Keep;
    };
    assert_eq!(by_view, by_table);
    match json::encode(message, version, &by_view.json, &by_view.unknown) {
        Ok(bytes) => {
            let again = json::decode(message, version, &bytes).expect("an encoded message decodes");
            assert_eq!((&again.json, &again.unknown, again.rest), (&by_view.json, &by_view.unknown, 0));
        }
        // To encode unknown tagged fields, they must be in ascending order. A view keeps any order.
        Err(error) => assert!(!by_view.unknown.is_empty(), "{error}"),
    }
    Corpus::Keep
}
