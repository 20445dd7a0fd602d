//! Tests compression: our own decompressor and the codecs' own libraries read what we write.

use crate::support::cases::one_of;
use crate::support::content::{CODECS, KINDS, content, events};
use crate::support::rng::Rng;
use kafka_view::compression::{Codec, CompressError, compress, decompress};
use kafka_view::records::{BatchSettings, Batches, BuildError, HEADER_LEN, RecordBatch, RecordBatchBuilder};
use proptest::prelude::*;
use std::io::Read as _;

/// A size that is always sufficient, as documented.
const fn sufficient(len: usize) -> usize {
    len + len / 1000 + 40
}

fn compressed(codec: Codec, input: &[u8]) -> Vec<u8> {
    let mut out = vec![0xaa; sufficient(input.len())];
    let len = compress(codec, input, &mut out).unwrap();
    out.truncate(len);
    out
}

/// Decompresses with the codec's own library.
fn by_library(codec: Codec, mut input: &[u8]) -> Vec<u8> {
    let mut out = Vec::new();
    match codec {
        Codec::Gzip => _ = flate2::read::GzDecoder::new(input).read_to_end(&mut out).unwrap(),
        Codec::Snappy => {
            input = input.strip_prefix(b"\x82SNAPPY\0\0\0\0\x01\0\0\0\x01").unwrap();
            while let Some((length, rest)) = input.split_first_chunk() {
                let (chunk, rest) = rest.split_at(u32::from_be_bytes(*length) as usize);
                let chunk = snap::raw::Decoder::new().decompress_vec(chunk).unwrap();
                assert!(!chunk.is_empty() && chunk.len() <= 32 << 10);
                out.extend(chunk);
                input = rest;
            }
        }
        Codec::Lz4 => _ = lzzzz::lz4f::decompress_to_vec(input, &mut out).unwrap(),
        Codec::Zstd => out = zstd::decode_all(input).unwrap(),
        _ => out.extend(input),
    }
    out
}

/// Compresses with each codec, and checks what both decompressors return.
fn assert_round_trips(input: &[u8]) {
    for codec in CODECS {
        let payload = compressed(codec, input);
        let mut out = vec![0; input.len()];
        assert!(decompress(codec, &payload, &mut out) == Ok(input), "{codec}, {} bytes", input.len());
        assert!(by_library(codec, &payload) == input, "{codec}, {} bytes", input.len());
    }
}

/// Blocks of snappy have 32 KiB and those of lz4 64 KiB. The shortest inputs have no place for a match.
#[test]
fn sizes_around_the_limits_of_blocks() {
    for kind in KINDS.into_iter().step_by(one_of(3)) {
        for limit in [32 << 10, 64 << 10, 128 << 10, 192 << 10] {
            for len in [limit - 1, limit, limit + 1, limit + 13] {
                assert_round_trips(&content(kind, len));
            }
        }
        for len in (0..80).step_by(one_of(4)) {
            assert_round_trips(&content(kind, len));
        }
    }
}

/// Huffman coding saves a few bytes on 255 equally frequent values, and a few short matches cost about as many. So a block is
/// stored raw after its table was built, and the same block again is only shorter if it relies on that table.
#[test]
fn zstd_blocks_after_a_raw_block() {
    let mut rng = Rng::new(1);
    let mut block: Vec<u8> = (0..255).cycle().take(128 << 10).collect();
    (1..block.len()).for_each(|i| block.swap(i, rng.below(i + 1)));
    for matches in 1..=16 {
        let to = matches * 8000;
        block.copy_within(to - 4000..to - 3995, to + rng.below(3000));
        let input = block.repeat(2);
        assert!(by_library(Codec::Zstd, &compressed(Codec::Zstd, &input)) == input, "{matches} matches");
    }
}

/// Matches of all lengths and distances, near the limits of their encodings.
#[test]
fn matches_of_all_lengths() {
    let noise = content("noise", 70_000);
    for len in (4..90).chain(250..300).step_by(one_of(4)).chain([65_000]) {
        for distance in [len, 2047, 2048, 65_535 - len] {
            if distance >= len {
                assert_round_trips(&[&noise[..distance], &noise[..len], &noise[60_000..60_020]].concat());
            }
        }
        // Overlapping matches repeat a short pattern.
        for pattern in 1..5 {
            let repeated: Vec<u8> = noise[..pattern].iter().copied().cycle().take(len).collect();
            assert_round_trips(&[&repeated, &noise[..20]].concat());
        }
    }
    // Literals of all lengths, between matches.
    for len in (1..20).chain(55..65).chain(250..290).chain([65_400]) {
        assert_round_trips(&[&[b'a'; 40], &noise[..len], &[b'a'; 40], &noise[..len], &[b'b'; 40]].concat());
    }
}

#[derive(Clone, Debug)]
enum Piece {
    Bytes(Vec<u8>),
    /// Repeats `len` bytes from `back` bytes before.
    Again {
        back: usize,
        len: usize,
    },
}

fn pieces() -> impl Strategy<Value = Vec<Piece>> {
    let bytes = proptest::collection::vec(proptest::num::u8::ANY, 0..100).prop_map(Piece::Bytes);
    let again = (1..70_000usize, 1..3000usize).prop_map(|(back, len)| Piece::Again { back, len });
    let near = (1..20usize, 1..300usize).prop_map(|(back, len)| Piece::Again { back, len });
    proptest::collection::vec(prop_oneof![bytes, again, near], 0..200)
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 100 / one_of(3), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn round_trips(pieces in pieces()) {
        let mut input: Vec<u8> = Vec::new();
        for piece in pieces {
            match piece {
                Piece::Bytes(bytes) => input.extend(bytes),
                Piece::Again { back, len } => {
                    let from = input.len().saturating_sub(back);
                    (from..from + len).for_each(|at| input.push(input.get(at).copied().unwrap_or(7)));
                }
            }
        }
        assert_round_trips(&input);
    }
}

/// Whatever the size of the buffer, the output is there or the error has its exact length, and nothing is written beyond.
#[test]
fn every_size_of_the_output() {
    let inputs = [content("mixed", 700), content("noise", 300), content("zeros", 200), vec![]];
    for codec in CODECS {
        for input in &inputs {
            let payload = compressed(codec, input);
            for size in 0..sufficient(input.len()) {
                let mut out = vec![0x55; sufficient(input.len())];
                let result = compress(codec, input, &mut out[..size]);
                assert!(out[size..].iter().all(|&byte| byte == 0x55), "{codec}");
                if size < payload.len() {
                    assert_eq!(result, Err(CompressError::BufferTooSmall { needed: payload.len() }), "{codec}, {size}");
                } else {
                    assert_eq!((result, &out[..payload.len()]), (Ok(payload.len()), &payload[..]), "{codec}, {size}");
                }
            }
        }
        // Also with several blocks, and with a stored one.
        let input = [content("mixed", 100_000), content("noise", 100_000)].concat();
        let payload = compressed(codec, &input);
        for size in (0..payload.len()).step_by(9973).chain([payload.len() - 1]) {
            let error = compress(codec, &input, &mut vec![0; size]).unwrap_err();
            assert_eq!(error, CompressError::BufferTooSmall { needed: payload.len() }, "{codec}, {size}");
        }
    }
}

#[test]
fn unknown_codecs() {
    let error = compress(Codec::Unknown(5), b"abc", &mut [0; 100]).unwrap_err();
    assert_eq!(error, CompressError::Unavailable(Codec::Unknown(5)));
    assert_eq!(error.to_string(), "unknown codec 5 cannot be used to compress");
}

/// The ratio on realistic records is that of the codecs' own libraries, which search in the same way.
#[test]
fn ratio() {
    let batch = events(2000);
    let payload = &batch[HEADER_LEN..];
    let by_snap = payload.chunks(32 << 10).map(|chunk| snap::raw::Encoder::new().compress_vec(chunk).unwrap().len());
    let by_lz4 = payload.chunks(64 << 10).map(|chunk| lzzzz::lz4::compress_to_vec(chunk, &mut Vec::new(), 1).unwrap());
    let by_zlib = {
        let mut gzip = flate2::read::GzEncoder::new(payload, flate2::Compression::default());
        std::io::copy(&mut gzip, &mut std::io::sink()).unwrap() as usize
    };
    let by_zstd = zstd::bulk::compress(payload, 3).unwrap().len();
    let theirs =
        [(Codec::Snappy, by_snap.sum()), (Codec::Lz4, by_lz4.sum()), (Codec::Gzip, by_zlib), (Codec::Zstd, by_zstd)];
    for (codec, theirs) in theirs {
        let ours = compressed(codec, payload).len();
        let ratio = |len: usize| payload.len() as f64 / len as f64;
        println!("{codec}: {:.2}, its own library {:.2}", ratio(ours), ratio(theirs));
        let most = match codec {
            // ruzstd finds fewer matches than libzstd.
            Codec::Zstd if cfg!(any(kafka_view_portable, not(feature = "zstd-native"))) => 160,
            // Small targets search with a small table.
            Codec::Snappy | Codec::Lz4 if cfg!(kafka_view_small) => 120,
            _ => 103,
        };
        assert!(ours * 100 <= theirs * most, "{codec}: {ours} bytes, {theirs} by its own library");
    }
}

fn first(bytes: &[u8]) -> RecordBatch<'_> {
    Batches::new(bytes).next().unwrap().unwrap()
}

/// A batch keeps its header and its records, and becomes smaller.
#[test]
fn batches() {
    let bytes = events(300);
    let plain = first(&bytes);
    for codec in CODECS {
        let mut out = vec![0; plain.size()];
        let size = plain.compress(codec, &mut out).unwrap().size();
        let batch = first(&out[..size]);
        assert_eq!((batch.codec(), batch.size(), batch.verify_crc()), (codec, size, Ok(())));
        assert!(codec == Codec::None || 2 * size < plain.size(), "{codec}: {size}");
        assert_eq!(BatchSettings::of(&batch), BatchSettings::of(&plain));
        assert_eq!(batch.records_count(), plain.records_count());
        let mut payload = vec![0; plain.size()];
        assert!(batch.decompress(&mut payload) == Ok(plain.payload()));
        for small in (0..size).step_by(997).chain(0..HEADER_LEN + 2).step_by(one_of(4)).chain([size - 1]) {
            let error = plain.compress(codec, &mut out[..small]).unwrap_err();
            assert_eq!(error, BuildError::BufferTooSmall { needed: size }, "{codec}, {small}");
        }
    }
}

/// Records that compression does not shorten stay as they are, and fit into a buffer of the same size.
#[test]
fn incompressible_batches() {
    let value = content("noise", 500);
    for len in [0, 1, 10, 500] {
        let mut bytes = vec![0; 1000];
        let mut builder = RecordBatchBuilder::new(&mut bytes, BatchSettings::default()).unwrap();
        builder.push(&kafka_view::records::NewRecord { value: Some(&value[..len]), ..Default::default() }).unwrap();
        let plain = builder.finish().unwrap();
        for codec in CODECS {
            let mut out = vec![0; plain.size()];
            assert_eq!(plain.compress(codec, &mut out), Ok(plain), "{codec}, {len}");
            for size in 0..plain.size() {
                let result = plain.compress(codec, &mut out[..size]);
                assert_eq!(result, Err(BuildError::BufferTooSmall { needed: plain.size() }), "{codec}, {size}");
            }
        }
    }
    // Compaction may leave a batch without records.
    let mut bytes = [0; HEADER_LEN];
    let settings = BatchSettings { last_offset: Some(3), ..Default::default() };
    let empty = RecordBatchBuilder::new(&mut bytes, settings).unwrap().finish().unwrap();
    assert_eq!(empty.compress(Codec::Gzip, &mut [0; HEADER_LEN]), Ok(empty));
}

#[test]
fn batches_that_cannot_be_compressed() {
    let bytes = events(20);
    let plain = first(&bytes);
    let (mut out, mut again) = (vec![0; bytes.len()], vec![0; bytes.len()]);
    let batch = plain.compress(Codec::Lz4, &mut out).unwrap();
    assert_eq!(batch.compress(Codec::Zstd, &mut again), Err(BuildError::Compressed(Codec::Lz4)));
    let unknown = CompressError::Unavailable(Codec::Unknown(7));
    assert_eq!(plain.compress(Codec::Unknown(7), &mut again), Err(BuildError::Compress(unknown)));
    for codec in (0..8).map(Codec::from_id) {
        assert_eq!(codec.can_compress(), compress(codec, b"", &mut again).is_ok(), "{codec}");
    }
    let message = b"\0\0\0\0\0\0\0\0\0\0\0\x16\0\0\0\0\x01\0\0\0\0\0\0\0\0\0\xff\xff\xff\xff\xff\xff\xff\xff";
    assert_eq!(first(message).compress(Codec::Lz4, &mut again), Err(BuildError::Magic));
}
