//! Fuzzes the strict check: it fails where the table walk fails, and finds something exactly when encoding differs.
#![no_main]

use kafka_view::{DecodeError, schema};
use kafka_view_fuzz::choose_message;
use libfuzzer_sys::{Corpus, fuzz_target};
use test_support::strict::{assert_agrees, findings};

fuzz_target!(|data: &[u8]| -> Corpus {
    let Some((message, version, body)) = choose_message(data) else { return Corpus::Reject };
    let kind_and_offset = |error: DecodeError| (error.kind, error.offset);
    match (findings(message, version, body), schema::skip(message.schema(), body, version)) {
        (Ok(found), Ok(_)) => assert_agrees(message, version, body, &found),
        (found, skipped) => assert_eq!(found.err().map(kind_and_offset), skipped.err().map(kind_and_offset)),
    }
    Corpus::Keep
});
