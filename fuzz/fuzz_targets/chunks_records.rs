//! Fuzzes a records field that arrives in chunks of any size, with and without decompression.
//!
//! If the window has room for each batch, the batches, records and errors are those of the whole field. Through a
//! smaller window some records may not fit, but reading still reaches the end. With any window, `feed` gives the events of
//! `next`, also if batches and fields are skipped.
#![no_main]

use kafka_view::records::HEADER_LEN;
use libfuzzer_sys::fuzz_target;
use test_support::chunks::{Chunks, assert_same, response, seen_at_once, seen_in_chunks};
use test_support::feeding::{Setup, compare_feed_with_next};

/// Memory for decompression: gzip needs 32 KiB, lz4 up to 64 KiB for a block. Both ways refuse larger blocks.
const CODEC_MEMORY: usize = 70_000;

// Input: how much larger than a batch header the window is, or 0 for a large one; a bit for decompression and seven for
// the chunks; the field. The first two bytes and the field's length also select the options, pieces and skips of `feed`.
fuzz_target!(|data: &[u8]| {
    let [window, how, field @ ..] = data else { return };
    let (codecs, chunks) = ((how & 1 == 1).then_some(CODEC_MEMORY), Chunks::of_byte(how >> 1));
    let window_len = if *window > 0 { HEADER_LEN + usize::from(*window) } else { field.len() + 200 };
    let seen = seen_in_chunks(field, codecs, chunks, window_len);
    if *window == 0 {
        assert_same(&seen, &seen_at_once(field, codecs), format_args!("{chunks:?}"));
    }
    let seed = (field.len() as u64) << 16 | u64::from(u16::from_be_bytes([*window, *how]));
    compare_feed_with_next(&response(&[field, field], 0), Setup { window_len, codecs, seed });
});
