//! Fuzzes message bodies in chunks of any size: events, values and errors are those of the whole body.
#![no_main]

use kafka_view_fuzz::choose_message;
use libfuzzer_sys::{Corpus, fuzz_target};
use test_support::chunks::{Chunks, compare_all};

// The first byte of the body also selects the size of the chunks.
fuzz_target!(|data: &[u8]| -> Corpus {
    let Some((message, version, [size, body @ ..])) = choose_message(data) else { return Corpus::Reject };
    compare_all(message, body, version, &[Chunks::of_byte(*size)]);
    Corpus::Keep
});
