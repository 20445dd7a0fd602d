//! Fuzzes messages as JSON text: if it encodes, the bytes decode to JSON that encodes to the same bytes.
#![no_main]

use kafka_view_cli::testing::json;
use kafka_view_fuzz::choose_message;
use libfuzzer_sys::{Corpus, fuzz_target};

fuzz_target!(|data: &[u8]| -> Corpus { to_bytes_and_back(data) });

fn to_bytes_and_back(data: &[u8]) -> Corpus {
    let Some((message, version, text)) = choose_message(data) else { return Corpus::Reject };
    let Ok(value) = serde_json::from_slice(text) else { return Corpus::Keep };
    let bytes = match json::encode(message, version, &value, &[]) {
        Ok(bytes) => bytes,
        Err(error) => {
            assert!(!error.to_string().is_empty());
            return Corpus::Keep;
        }
    };
    let decoded = json::decode(message, version, &bytes).expect("an encoded message decodes");
    assert_eq!((decoded.rest, decoded.unknown.is_empty()), (0, true));
    assert_eq!(json::encode(message, version, &decoded.json, &[]), Ok(bytes));
    Corpus::Keep
}
