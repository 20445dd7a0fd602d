//! How much memory the decoder needs, and how much it asks for.

use crate::zstd_blocks::{MAX_BLOCK_SIZE, match_across, read, streamed, windows_of_every_mantissa};
use kafka_view::compression::{Codec, DecompressErrorKind as Kind, Decompressor, compress};
use kafka_view::records::HEADER_LEN;
use test_support::content::{ZSTD_BATCHES, content, zstd_batch};

/// Starts without memory, and grows it as the errors say. Returns each size that they ask for.
fn sizes_asked_for(payload: &[u8]) -> Vec<usize> {
    let mut sizes = Vec::new();
    loop {
        let len = sizes.last().copied().unwrap_or(0);
        match streamed(payload, len) {
            Ok(_) => return sizes,
            Err(Kind::MemoryTooSmall { needed }) if needed > len => sizes.push(needed),
            Err(kind) => panic!("with {len} bytes: {kind}"),
        }
    }
}

/// A frame without a content size, whose blocks each repeat a byte for 128 KiB.
fn runs(window_log: u8, block_count: usize) -> Vec<u8> {
    let header = [0x28, 0xb5, 0x2f, 0xfd, 0, (window_log - 10) << 3];
    [&header[..], &[2, 0, 0x10, 7].repeat(block_count), &[1, 0, 0]].concat()
}

/// Each step costs a share consumer one of its five deliveries.
#[test]
fn growing_the_memory_takes_one_step() {
    for (name, batch) in ZSTD_BATCHES {
        let sizes = sizes_asked_for(&batch[HEADER_LEN..]);
        assert_eq!(sizes.len(), 1, "{name}: {sizes:?}");
    }
    assert_eq!(sizes_asked_for(&runs(21, 8)), [1 << 20]);
    assert_eq!(sizes_asked_for(&runs(27, 128)), [16 << 20]);
}

#[test]
fn the_error_asks_for_little_more_than_the_window() {
    let window = 2 << 20;
    assert_eq!(sizes_asked_for(&runs(21, 100)), [window + window / 32 + MAX_BLOCK_SIZE]);
}

#[test]
fn the_memory_doubles_if_the_last_block_has_not_arrived() {
    let payload = runs(27, 9);
    let result = streamed(&payload[..payload.len() - 3], 1 << 20);
    assert!(matches!(result, Err(Kind::MemoryTooSmall { needed: 2_100_000..2_300_000 })));
}

#[test]
fn the_error_asks_for_a_stated_size() {
    for len in [1, 1000, 500_000] {
        assert_eq!(sizes_asked_for(&zstd::bulk::compress(&content("text", len), 1).unwrap()), [len]);
    }
}

#[test]
fn the_error_asks_for_no_more_than_the_limit() {
    let result = read(&mut Decompressor::new(&mut [], 175), Codec::Zstd, &zstd_batch("java-one")[HEADER_LEN..]);
    assert_eq!(result, Err(Kind::MemoryTooSmall { needed: 175 }));
}

#[test]
fn a_declared_window_needs_no_memory_but_has_a_limit() {
    assert!(streamed(&runs(27, 1), MAX_BLOCK_SIZE).unwrap() == [7; MAX_BLOCK_SIZE]);
    assert_eq!(streamed(&runs(28, 1), MAX_BLOCK_SIZE), Err(Kind::Unsupported));
}

/// The memory still holds the bytes, so only the declared window forbids the match.
#[test]
fn a_match_may_not_exceed_a_window_of_any_mantissa() {
    for (descriptor, window_size) in windows_of_every_mantissa() {
        let error = |distance| streamed(&match_across(&vec![7; distance], descriptor), 2 * window_size).err();
        assert_eq!(error(window_size), None, "a window of {window_size}");
        assert_eq!(error(window_size + 1), Some(Kind::InvalidData), "a window of {window_size}");
    }
}

#[test]
fn decoding_continues_after_the_output_is_taken() {
    let text = content("text", 5000);
    let payload = zstd::encode_all(&text[..], 3).unwrap().repeat(2);
    let mut input = &payload[..];
    let mut memory = [0; 9000];
    let mut decompressor = Decompressor::new(&mut memory, u64::MAX);
    decompressor.start(Codec::Zstd).unwrap();
    assert_eq!(decompressor.fill(&mut input), Ok(true));
    assert!(matches!(decompressor.fill(&mut input).unwrap_err().kind, Kind::MemoryTooSmall { .. }));
    assert_eq!(decompressor.take(usize::MAX), text);
    assert_eq!(decompressor.fill(&mut input), Ok(true));
    assert_eq!(decompressor.take(usize::MAX), text);
    assert_eq!(decompressor.fill(&mut input), Ok(false));
}

#[test]
fn gzip_and_zstd_share_the_space_for_their_tables() {
    assert!(size_of::<Decompressor<'_>>() < 10_850, "{}", size_of::<Decompressor<'_>>());
    let text = content("text", 200_000);
    let zstd = zstd::encode_all(&text[..], 3).unwrap();
    let mut gzip = vec![0; text.len()];
    let len = compress(Codec::Gzip, &text, &mut gzip).unwrap();
    gzip.truncate(len);

    let mut memory = vec![0; text.len()];
    let mut decompressor = Decompressor::new(&mut memory, u64::MAX);
    for (codec, payload) in [(Codec::Gzip, &gzip), (Codec::Zstd, &zstd), (Codec::Zstd, &zstd), (Codec::Gzip, &gzip)] {
        assert!(read(&mut decompressor, codec, payload).unwrap() == text);
        // The next payload finds this one unfinished.
        assert_eq!(read(&mut decompressor, codec, &payload[..payload.len() - 20]), Err(Kind::Truncated));
    }
}
