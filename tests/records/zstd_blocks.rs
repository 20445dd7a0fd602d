//! Compares our zstd decoder with libzstd, on what libzstd and real producers write, and on blocks that they never write.
//!
//! `tests/heap-free` runs these tests too, so they cover the window on the heap and the one in the caller's memory. With
//! `zstd-native`, they check only the frame reader.

use kafka_view::compression::{Codec, DecompressErrorKind as Kind, Decompressor, decompress};
use kafka_view::records::HEADER_LEN;
use proptest::prelude::*;
use proptest::test_runner::{Config, RngSeed, TestRunner};
use std::io::Write as _;
use test_support::cases::one_of;
use test_support::content::{KINDS, ZSTD_BATCHES, content};
use zstd::stream::raw::CParameter;

pub const MAX_BLOCK_SIZE: usize = 128 << 10;

fn whole(payload: &[u8], len: usize) -> Result<Vec<u8>, Kind> {
    decompress(Codec::Zstd, payload, &mut vec![0xaa; len]).map(<[u8]>::to_vec).map_err(|error| error.kind)
}

pub fn streamed(payload: &[u8], memory_len: usize) -> Result<Vec<u8>, Kind> {
    read(&mut Decompressor::new(&mut vec![0x55; memory_len], u64::MAX), Codec::Zstd, payload)
}

pub fn read(decompressor: &mut Decompressor<'_>, codec: Codec, mut payload: &[u8]) -> Result<Vec<u8>, Kind> {
    let mut content = Vec::new();
    decompressor.start(codec).unwrap();
    while decompressor.fill(&mut payload).map_err(|error| error.kind)? {
        content.extend_from_slice(decompressor.take(usize::MAX));
    }
    Ok(content)
}

/// Memory of exactly the content's size is enough, and a smaller buffer is an error.
#[track_caller]
fn assert_content(payload: &[u8], content: &[u8]) {
    let len = content.len();
    assert!(zstd::bulk::decompress(payload, len + MAX_BLOCK_SIZE).unwrap() == content, "libzstd disagrees");
    assert!(whole(payload, len + MAX_BLOCK_SIZE).unwrap() == content);
    assert!(streamed(payload, len).unwrap() == content);
    if len > 0 {
        assert_eq!(whole(payload, len - 1), Err(Kind::TooLarge { needed: len }));
    }
}

#[test]
fn batches_of_real_producers() {
    for (_, batch) in ZSTD_BATCHES {
        let payload = &batch[HEADER_LEN..];
        assert_content(payload, &zstd::decode_all(payload).unwrap());
    }
}

#[test]
fn what_libzstd_writes_at_every_level() {
    let len = prop_oneof![4 => 0..300usize, 4 => 300..10_000usize, 1 => 10_000..200_000usize];
    // A mask shrinks the alphabet, which gives other Huffman trees.
    let part = (prop::sample::select(&KINDS[..]), len, prop::sample::select(&[0xff, 0x3f, 0x07u8][..]), any::<bool>());
    let frame = (prop::collection::vec(part, 1..5), 10..=21u32, any::<bool>(), any::<bool>());
    for level in (-7..=22).chain([*zstd::compression_level_range().start()]) {
        let rng_seed = RngSeed::Fixed(level as u64);
        let config = Config { cases: 40 / one_of(20), rng_seed, failure_persistence: None, ..Config::default() };
        let result = TestRunner::new(config).run(&frame, |(parts, window_log, has_checksum, has_size)| {
            let len: usize = parts.iter().map(|(_, len, ..)| len).sum();
            let mut encoder = zstd::Encoder::new(Vec::new(), level)?;
            encoder.window_log(window_log)?;
            // The default tables of the highest levels take hundreds of megabytes.
            encoder.set_parameter(CParameter::HashLog(16))?;
            encoder.set_parameter(CParameter::ChainLog(16))?;
            encoder.include_checksum(has_checksum)?;
            encoder.set_pledged_src_size(has_size.then_some(len as u64))?;
            let mut expected = Vec::new();
            for (kind, len, mask, ends_block) in parts {
                let part: Vec<u8> = content(kind, len).iter().map(|byte| byte & mask).collect();
                encoder.write_all(&part)?;
                expected.extend(part);
                if ends_block {
                    encoder.flush()?;
                }
            }
            assert_content(&encoder.finish()?, &expected);
            Ok(())
        });
        result.unwrap_or_else(|error| panic!("level {level}: {error}"));
    }
}

/// The memory has the size from the manual's table.
#[test]
fn the_window_slides() {
    let content = content("mixed", 700_000);
    for window_log in [10, 16, 18] {
        let mut encoder = zstd::Encoder::new(Vec::new(), 3).unwrap();
        encoder.window_log(window_log).unwrap();
        encoder.include_checksum(true).unwrap();
        encoder.write_all(&content).unwrap();
        let two_frames = encoder.finish().unwrap().repeat(2);
        let window = 1 << window_log;
        assert!(streamed(&two_frames, window + window / 32 + MAX_BLOCK_SIZE).unwrap() == content.repeat(2));
    }
}

#[test]
fn the_memory_doubles_for_a_caller_who_takes_nothing() {
    let payload = zstd::bulk::compress(&[7; 1000], 1).unwrap().repeat(200);
    let mut memory = Vec::new();
    for _ in 0..10 {
        let mut decompressor = Decompressor::new(&mut memory, u64::MAX);
        decompressor.start(Codec::Zstd).unwrap();
        let mut input = &payload[..];
        while decompressor.fill(&mut input) == Ok(true) {}
        match decompressor.fill(&mut input).map_err(|error| error.kind) {
            Err(Kind::MemoryTooSmall { needed }) => memory = vec![0; needed],
            result => return assert_eq!((result, decompressor.unread().len()), (Ok(false), 200_000)),
        }
    }
    panic!("ten steps reached only {} bytes", memory.len());
}

/// A consumer stops after `MemoryTooSmall`, but continues after a corrupt batch.
#[test]
fn impossible_sizes_do_not_ask_for_memory() {
    let a_mebibyte_of_literals = frame(&[&[0xfd, 0xff, 0xff, 1, 0]]);
    assert_eq!(streamed(&a_mebibyte_of_literals, 100), Err(Kind::InvalidData));
    let states_10_bytes_and_has_200 = b"\x28\xb5\x2f\xfd\x20\x0a\x43\x06\0x";
    assert_eq!(streamed(states_10_bytes_and_has_200, 100), Err(Kind::SizeMismatch));
}

/// A frame of compressed blocks, with a window of 2 MiB.
fn frame(blocks: &[&[u8]]) -> Vec<u8> {
    let mut frame = b"\x28\xb5\x2f\xfd\0\x58".to_vec();
    for (index, block) in blocks.iter().enumerate() {
        let header = block.len() << 3 | 2 << 1 | usize::from(index + 1 == blocks.len());
        frame.extend(&header.to_le_bytes()[..3]);
        frame.extend(*block);
    }
    frame
}

/// A block with raw literals and one sequence, whose match has three bytes.
fn sequence(literals: &str, offset_value: usize) -> Vec<u8> {
    let len = literals.len() as u8;
    let offset_code = offset_value.ilog2() as u8;
    // The highest bit of the value doubles as the end of the padding.
    let bitstream = &offset_value.to_le_bytes()[..=usize::from(offset_code / 8)];
    [&[len << 3], literals.as_bytes(), &[1, ALL_RLE, len, offset_code, 0], bitstream].concat()
}

/// A block with fewer than 4096 raw literals, and no sequences.
fn only_literals(literals: &[u8]) -> Vec<u8> {
    let header = (literals.len() << 4 | 0b0100).to_le_bytes();
    [&header[..2], literals, &[0]].concat()
}

/// A frame with `history`, followed by a match that copies the first three bytes of `history`.
pub fn match_across(history: &[u8], window_descriptor: u8) -> Vec<u8> {
    // No block may be larger than the smallest window.
    let mut blocks: Vec<_> = history.chunks(1000).map(only_literals).collect();
    blocks.push(sequence("", history.len() + 3));
    let mut payload = frame(&blocks.iter().map(Vec::as_slice).collect::<Vec<_>>());
    payload[5] = window_descriptor;
    payload
}

/// The descriptor and size of a window for each mantissa, with bases of 1 KiB and 128 KiB. libzstd writes only mantissa 0.
pub fn windows_of_every_mantissa() -> Vec<(u8, usize)> {
    let mut windows = Vec::new();
    for (exponent, eighth) in [(0, 128), (7, 16 << 10)] {
        for mantissa in 0..8 {
            windows.push((exponent << 3 | mantissa, eighth * usize::from(8 + mantissa)));
        }
    }
    windows
}

/// `Symbol_Compression_Modes`.
const ALL_RLE: u8 = 0x54;
const ALL_REPEAT: u8 = 0xfc;
/// The literals 0, 1 and 1, with codes of one bit.
const WITH_TREE: &[u8] = &[0x32, 0xc0, 0, 128, 0x10, 0b1011, 0];
const TREELESS: &[u8] = &[0x33, 0x40, 0, 0b1011, 0];
/// Repeats the tables of `sequence("a", 1)`.
const REPEATS_TABLES: &[u8] = &[1 << 3, b'b', 1, ALL_REPEAT, 1];

#[test]
fn repeat_offsets() {
    // After this block, the offsets are 7, 1 and 4.
    let first = sequence("abcdefgh", 7 + 3);
    let cases = [("x", 1, "xfgh"), ("x", 2, "xxxx"), ("x", 3, "xbcd"), ("", 1, "ddd"), ("", 2, "hbc"), ("", 3, "fgh")];
    for (literals, offset_value, output) in cases {
        let payload = frame(&[&first, &sequence(literals, offset_value)]);
        assert_content(&payload, format!("abcdefghbcd{output}").as_bytes());
    }
}

/// A window on the heap is rounded up to a power of two, and to 128 KiB. Only `tests/heap-free` tells all these sizes apart.
#[test]
fn a_match_may_span_a_window_of_any_mantissa() {
    for (descriptor, window_size) in windows_of_every_mantissa() {
        let history = content("noise", window_size);
        let expected = [&history[..], &history[..3]].concat();
        let payload = match_across(&history, descriptor);
        assert!(zstd::decode_all(&payload[..]).unwrap() == expected, "libzstd disagrees on {window_size}");
        assert_content(&payload, &expected);
    }
}

#[test]
fn every_width_of_the_number_of_sequences() {
    let cases: [(usize, &[u8]); 5] =
        [(127, &[127]), (128, &[128, 128]), (0x7eff, &[254, 255]), (0x7f00, &[255, 0, 0]), (0x8000, &[255, 0, 1])];
    for (count, field) in cases {
        let rle_literals_header = (count << 4 | 0b1101).to_le_bytes();
        let block = [&rle_literals_header[..3], b"x", field, &[ALL_RLE, 1, 0, 0, 1]].concat();
        assert_content(&frame(&[&block]), &vec![b'x'; 4 * count]);
    }
}

#[test]
fn only_the_same_frame_shares_tables_and_history() {
    let cases: [(&[u8], &[u8], &[u8]); 3] = [
        (WITH_TREE, TREELESS, &[0, 1, 1, 0, 1, 1]),
        (&sequence("a", 1), REPEATS_TABLES, b"aaaabbbb"),
        (&sequence("a", 1), &sequence("b", 2 + 3), b"aaaababa"),
    ];
    for (first, second, content) in cases {
        assert_content(&frame(&[first, second]), content);
        assert_eq!(whole(&[frame(&[first]), frame(&[second])].concat(), 100), Err(Kind::InvalidData));

        let mut memory = [0; 100];
        let mut decompressor = Decompressor::new(&mut memory, 100);
        read(&mut decompressor, Codec::Zstd, &frame(&[first])).unwrap();
        assert_eq!(read(&mut decompressor, Codec::Zstd, &frame(&[second])), Err(Kind::InvalidData));
    }
}

#[test]
fn invalid_blocks() {
    let cases: [(&str, &[u8]); 13] = [
        ("no sequences section", &[8, b'a']),
        ("a byte after zero sequences", &[8, b'a', 0, 0]),
        ("a reserved bit", &[8, b'a', 1, ALL_RLE | 1, 1, 0, 0, 1]),
        ("too few literals", &[8, b'a', 1, ALL_RLE, 2, 0, 0, 1]),
        ("an unknown code", &[8, b'a', 1, ALL_RLE, 1, 0, 53, 1]),
        ("no end of the padding", &[8, b'a', 1, ALL_RLE, 1, 0, 0, 0]),
        ("a bit too many", &[8, b'a', 1, ALL_RLE, 1, 0, 0, 2]),
        ("a bit too few", &[8, b'a', 1, ALL_RLE, 1, 0, 32, 1]),
        ("the largest offset", &[8, b'a', 1, ALL_RLE, 1, 31, 0, 255, 255, 255, 255]),
        ("an offset of zero", &sequence("", 3)),
        ("more than 128 KiB", &[8, b'a', 1, ALL_RLE, 1, 0, 52, 255, 255, 1]),
        ("an accuracy log of 10", &[8, b'a', 1, 0x94, 0xf5, 0x7f, 0, 0, 0, 4]),
        ("an incomplete Huffman tree", &[0x32, 0xc0, 0, 129, 0x31, 0b1111, 0]),
    ];
    for (name, block) in cases {
        let payload = frame(&[&sequence("abc", 1), block]);
        assert!(zstd::decode_all(&payload[..]).is_err(), "libzstd accepts {name}");
        assert_eq!(whole(&payload, 1 << 20).err(), Some(Kind::InvalidData), "{name}");
    }
}
