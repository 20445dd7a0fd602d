//! Fuzzes a records field that arrives in chunks of any size, with and without decompression.
//!
//! If the window has room for each batch, the batches, records and errors are those of the whole field. Through a
//! smaller window some records may not fit, but reading still reaches the end.
#![no_main]

use kafka_view::records::HEADER_LEN;
use libfuzzer_sys::fuzz_target;
use test_support::chunks::{Chunks, assert_same, seen_at_once, seen_in_chunks};

/// Memory for decompression: gzip needs 32 KiB, lz4 up to 64 KiB for a block. Both ways refuse larger blocks.
const CODEC_MEMORY: usize = 70_000;

// Input: how much larger than a batch header the window is, or 0 for a large one; a bit for decompression and seven for
// the chunks; the field.
fuzz_target!(|data: &[u8]| {
    let [window, how, field @ ..] = data else { return };
    let (codecs, chunks) = ((how & 1 == 1).then_some(CODEC_MEMORY), Chunks::of_byte(how >> 1));
    if *window > 0 {
        seen_in_chunks(field, codecs, chunks, HEADER_LEN + usize::from(*window));
        return;
    }
    let seen = seen_in_chunks(field, codecs, chunks, field.len() + 200);
    assert_same(&seen, &seen_at_once(field, codecs), format_args!("{chunks:?}"));
});
