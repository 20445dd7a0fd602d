//! Tests the codecs with the encoders of their authors, Kafka's own batches, damaged bytes, and false sizes.
//!
//! Everything is decompressed in two ways that must agree: into one buffer, and through windows of several sizes.

use crate::support::boundaries::numbers;
use crate::support::cases::{is_thorough, one_of};
use crate::support::content::{KINDS, content};
use crate::support::rng::Rng;
use crate::support::varints::varint;
use crate::support::vectors::{bytes_of, record_json, rows};
use flate2::write::GzEncoder;
use kafka_view::compression::{Codec, DecompressError, DecompressErrorKind as Kind, Decompressor, decompress};
use kafka_view::records::{Batches, RecordBatch, RecordReader};
use kafka_view::{DecodeErrorKind, ReadError};
use lzzzz::lz4f::{self, BlockChecksum, BlockMode, BlockSize, ContentChecksum};
use serde_json::Value;
use std::io::Write as _;
use std::path::PathBuf;

// Encoders.

/// Compresses the whole input.
type Encode = Box<dyn Fn(&[u8]) -> Vec<u8>>;

/// A way to compress, and the properties of its output.
struct Way {
    name: String,
    codec: Codec,
    encode: Encode,
    /// Whether the stream states its decompressed size.
    tells_size: bool,
    /// Whether a truncated stream may look complete, because the format has no end mark.
    is_open: bool,
    /// A window size that is always sufficient.
    window: usize,
}

fn gzip(level: u32, bytes: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), flate2::Compression::new(level));
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}

/// Compresses like `snappy-java`, whose default is chunks of 32 KiB.
fn xerial(chunk: usize, versions: [u8; 8], bytes: &[u8]) -> Vec<u8> {
    let mut out = b"\x82SNAPPY\0".to_vec();
    out.extend(versions);
    for chunk in bytes.chunks(chunk) {
        let block = raw_snappy(chunk);
        out.extend((block.len() as u32).to_be_bytes());
        out.extend(block);
    }
    out
}

const BIG: [u8; 8] = [0, 0, 0, 1, 0, 0, 0, 1];
const LITTLE: [u8; 8] = [1, 0, 0, 0, 1, 0, 0, 0];

fn raw_snappy(bytes: &[u8]) -> Vec<u8> {
    snap::raw::Encoder::new().compress_vec(bytes).unwrap()
}

fn lz4(mode: BlockMode, block: BlockSize, checksums: bool, tells: bool, level: i32, bytes: &[u8]) -> Vec<u8> {
    let mut builder = lz4f::PreferencesBuilder::new();
    builder.block_mode(mode).block_size(block).compression_level(level);
    if checksums {
        builder.content_checksum(ContentChecksum::Enabled).block_checksum(BlockChecksum::Enabled);
    }
    if tells {
        builder.content_size(bytes.len());
    }
    let mut encoder = lz4f::WriteCompressor::new(Vec::new(), builder.build()).unwrap();
    encoder.write_all(bytes).unwrap();
    encoder.into_inner()
}

fn zstd(level: i32, tells: bool, checksum: bool, window_log: u32, bytes: &[u8]) -> Vec<u8> {
    let mut encoder = zstd::Encoder::new(Vec::new(), level).unwrap();
    encoder.include_checksum(checksum).unwrap();
    if window_log != 0 {
        encoder.window_log(window_log).unwrap();
    }
    if tells {
        encoder.set_pledged_src_size(Some(bytes.len() as u64)).unwrap();
    }
    encoder.include_contentsize(tells).unwrap();
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}

fn ways() -> Vec<Way> {
    let mut ways = Vec::new();
    let mut add = |name: String, codec, window, encode: Encode| {
        let tells_size = codec != Codec::Zstd && codec != Codec::Lz4 || name.contains("size");
        let is_open = name.contains("xerial");
        ways.push(Way { name, codec, encode, tells_size, is_open, window });
    };
    for level in [0, 1, 6, 9] {
        add(format!("gzip {level}"), Codec::Gzip, 33 << 10, Box::new(move |bytes| gzip(level, bytes)));
    }
    add("snappy raw".to_owned(), Codec::Snappy, 8 << 20, Box::new(raw_snappy));
    for (chunk, versions) in [(32 << 10, BIG), (1000, LITTLE), (5000, [0; 8])] {
        let name = format!("snappy xerial {chunk}");
        add(name, Codec::Snappy, chunk, Box::new(move |bytes| xerial(chunk, versions, bytes)));
    }
    for (mode, name, history) in [(BlockMode::Independent, "independent", 0), (BlockMode::Linked, "linked", 64 << 10)] {
        for (block, size) in
            [(BlockSize::Max64KB, 64 << 10), (BlockSize::Max256KB, 256 << 10)].into_iter().step_by(one_of(2))
        {
            for (checksums, tells, level) in [(false, false, 0), (true, true, 0), (true, false, 9)] {
                let more = if tells { " size" } else { "" };
                let name = format!("lz4 {name} {size} {checksums} {level}{more}");
                add(
                    name,
                    Codec::Lz4,
                    history + size,
                    Box::new(move |bytes| lz4(mode, block, checksums, tells, level, bytes)),
                );
            }
        }
    }
    for (level, tells, checksum, window_log) in
        [(1, false, false, 0), (3, true, true, 0), (9, false, true, 10), (19, true, false, 17)]
    {
        let more = if tells { " size" } else { "" };
        let name = format!("zstd {level} {checksum} {window_log}{more}");
        add(name, Codec::Zstd, 1, Box::new(move |bytes| zstd(level, tells, checksum, window_log, bytes)));
    }
    ways
}

/// The ways that are closest to those of producers. Thorough tests take all, and so does the code for microcontrollers.
fn some_ways() -> impl Iterator<Item = Way> {
    const USUAL: [&str; 8] = [
        "gzip 1",
        "gzip 6",
        "snappy raw",
        "snappy xerial 32768",
        "lz4 independent 65536 false 0",
        "lz4 linked 65536 true 0 size",
        "zstd 1 false 0",
        "zstd 3 true 0 size",
    ];
    let mut ways = ways();
    if !is_thorough() && !kafka_view::IS_MICROCONTROLLER {
        ways.retain(|way| USUAL.contains(&way.name.as_str()));
        assert_eq!(ways.len(), USUAL.len());
    }
    ways.into_iter()
}

// The two ways to decompress.

fn whole(codec: Codec, input: &[u8], len: usize) -> Result<Vec<u8>, DecompressError> {
    decompress(codec, input, &mut vec![0xaa; len]).map(<[u8]>::to_vec)
}

/// Decompresses through a window. Returns the output up to the first error.
fn streamed(codec: Codec, mut input: &[u8], window: usize, limit: u64) -> (Vec<u8>, Result<(), DecompressError>) {
    let mut window = vec![0x55; window];
    let mut out = Vec::new();
    let mut stream = Decompressor::new(&mut window, limit);
    if let Err(error) = stream.start(codec) {
        return (out, Err(error));
    }
    loop {
        assert_eq!(stream.position(), out.len() as u64);
        match stream.fill(&mut input) {
            Ok(true) => {
                let new = stream.unread().to_vec();
                assert!(!new.is_empty());
                assert_eq!(stream.take(new.len()), new);
                out.extend(new);
                assert!(out.len() as u64 <= limit);
            }
            Ok(false) => {
                assert_eq!(stream.fill(&mut input), Ok(false));
                return (out, Ok(()));
            }
            Err(error) => {
                assert_eq!(stream.fill(&mut input), Err(error), "the error is repeated");
                return (out, Err(error));
            }
        }
    }
}

/// A block that ran out of space would be decoded twice, and its first attempt would be left at the end of the memory.
#[test]
fn lz4_blocks_are_decoded_once() {
    let text = content("text", 300_000);
    let payload = lz4(BlockMode::Independent, BlockSize::Max64KB, false, false, 0, &text);
    let mut memory = vec![0; 100 << 10];
    let mut decompressor = Decompressor::new(&mut memory, 1 << 20);
    decompressor.start(Codec::Lz4).unwrap();
    let mut input = &payload[..];
    let mut out = Vec::new();
    while decompressor.fill(&mut input).unwrap() {
        // A part of a record stays unread.
        out.extend_from_slice(decompressor.take(decompressor.unread().len() - 100));
    }
    out.extend_from_slice(decompressor.unread());
    assert!(out == text);
    assert!(memory[65 << 10..].iter().all(|&byte| byte == 0));
}

/// Without `start`, there is no payload to read. Once this returned the compressed bytes, or said that all was read.
#[test]
fn a_payload_must_be_started() {
    let interrupted = |result: Result<bool, DecompressError>| result.unwrap_err().kind == Kind::Interrupted;
    let payload = b"\x03\x08one";
    let mut memory = [0; 64];
    let mut decompressor = Decompressor::new(&mut memory, 100);
    assert!(interrupted(decompressor.fill(&mut &payload[..])) && decompressor.unread().is_empty());
    decompressor.start(Codec::Snappy).unwrap();
    let mut input = &payload[..];
    while decompressor.fill(&mut input).unwrap() {}
    assert_eq!((decompressor.take(9), input), (&b"one"[..], &b""[..]));
    assert!(interrupted(decompressor.fill(&mut &payload[..])));
}

#[test]
fn round_trips() {
    let sizes = [0, 1, 2, 5, 13, 100, 1000, 65_535, 65_536, 65_537, 200_000, 1_500_000 / one_of(5)];
    for way in some_ways() {
        for kind in KINDS.into_iter().step_by(one_of(3)) {
            for len in sizes.into_iter().rev().step_by(one_of(2)) {
                // To save time, use megabytes only for one way of each codec, and for frames of linked blocks.
                let many = ["gzip 6", "snappy raw", "snappy xerial 32768", "linked 65536 true 0", "zstd 3"];
                if len > 200_000 && !many.iter().any(|name| way.name.contains(name)) {
                    continue;
                }
                let name = format!("{}, {kind}, {len}", way.name);
                let content = content(kind, len);
                let input = (way.encode)(&content);
                assert!(whole(way.codec, &input, len) == Ok(content.clone()), "{name}");
                assert!(whole(way.codec, &input, len + 100) == Ok(content.clone()), "{name}");
                for window in [way.window, way.window + 1, 3 * way.window + 12_345].into_iter().step_by(one_of(3)) {
                    let (out, result) = streamed(way.codec, &input, window, len as u64);
                    assert_eq!(result, Ok(()), "{name}, window {window}");
                    assert!(out == content, "{name}, window {window}");
                }
                too_small(&way, &input, &content, &name);
            }
        }
    }
}

/// Checks the errors for a buffer, a limit and a window that are too small.
fn too_small(way: &Way, input: &[u8], content: &[u8], name: &str) {
    let len = content.len();
    for limit in [0, len / 2, len.saturating_sub(1)] {
        if limit == len {
            continue;
        }
        let error = whole(way.codec, input, limit).unwrap_err();
        let Kind::TooLarge { needed } = error.kind else { panic!("{name}: {error}") };
        assert!(limit < needed && needed <= len, "{name}: {needed} with {limit}");
        assert!(!way.tells_size || needed == len, "{name}: {needed}");
        let (out, result) = streamed(way.codec, input, 8 << 20, limit as u64);
        assert_eq!(result, Err(error), "{name}");
        assert!(content.starts_with(&out), "{name}");
    }
    let (out, result) = streamed(way.codec, input, way.window / 3, u64::MAX);
    assert!(content.starts_with(&out), "{name}");
    let Err(error) = result else { return assert!(out == content, "{name}") };
    let Kind::MemoryTooSmall { needed } = error.kind else { panic!("{name}: {error}") };
    assert!(needed > way.window / 3, "{name}: {needed}");
    let (out, result) = streamed(way.codec, input, needed, u64::MAX);
    assert!(result.is_ok() && out == content, "{name}: {needed} bytes are not enough: {result:?}");
}

/// The window that an error asks for. For snappy frames, that is at least a full chunk of Java's, and 4 KiB to spare.
fn stated_window(way: &Way) -> usize {
    match way.codec {
        Codec::Snappy if way.is_open => way.window.max(32 << 10) + (4 << 10),
        _ => way.window,
    }
}

/// Each format needs a window of exactly the expected size.
#[test]
fn windows() {
    let content = content("mixed", (1 << 20) / one_of(4));
    for way in some_ways() {
        let input = (way.encode)(&content);
        let (_, result) = streamed(way.codec, &input, way.window, u64::MAX);
        assert_eq!(result, Ok(()), "{}", way.name);
        let needed = match way.codec {
            Codec::Zstd => continue,
            Codec::Snappy if !way.is_open => content.len(),
            _ => way.window,
        };
        let smaller = if way.codec == Codec::Lz4 { 1000 } else { needed - 1 };
        let needed = if way.codec == Codec::Snappy && way.is_open { stated_window(&way) } else { needed };
        let (_, result) = streamed(way.codec, &input, smaller, u64::MAX);
        assert_eq!(result.unwrap_err().kind, Kind::MemoryTooSmall { needed }, "{}", way.name);
    }
}

/// If the window is too small, the error states the size for the next piece, not for just one more byte.
#[test]
fn small_windows_grow_by_whole_pieces() {
    let content = content("text", 300_000 / one_of(3));
    for way in ways().iter().filter(|way| way.codec != Codec::Gzip) {
        let input = (way.encode)(&content);
        let (mut window, mut told) = (Vec::new(), 0);
        // The output is never taken, so the window has to grow.
        loop {
            let mut stream = Decompressor::new(&mut window, u64::MAX);
            stream.start(way.codec).unwrap();
            let mut rest = &input[..];
            match std::iter::repeat_with(|| stream.fill(&mut rest)).find(|filled| *filled != Ok(true)).unwrap() {
                Ok(_) => break assert!(stream.unread() == content, "{}", way.name),
                Err(DecompressError { kind: Kind::MemoryTooSmall { needed }, .. }) => {
                    assert!(needed > window.len(), "{}", way.name);
                    window = vec![0; needed];
                    told += 1;
                }
                Err(error) => panic!("{}: {error}", way.name),
            }
        }
        // Each piece has at least a thousand bytes, except at the end.
        assert!(told <= content.len() / 1000 + 1, "{}: {told}", way.name);
        assert!(!way.name.starts_with("zstd 3") || told < 20, "{}: {told}", way.name);
    }
}

#[test]
fn cut_streams() {
    for way in some_ways() {
        for (kind, len) in [("text", 300), ("mixed", 2000), ("zeros", 70_000)] {
            let content = content(kind, len);
            let input = (way.encode)(&content);
            for cut in (0..input.len()).step_by(one_of(41)) {
                let (out, result) = streamed(way.codec, &input[..cut], 140_000, u64::MAX);
                let name = format!("{}, {kind}, {cut} of {}", way.name, input.len());
                assert!(content.starts_with(&out), "{name}");
                assert_eq!(whole(way.codec, &input[..cut], len).is_ok(), result.is_ok(), "{name}");
                match result {
                    Ok(()) => assert!(way.is_open && out.len() % way.window == 0, "{name}"),
                    Err(error) => assert_eq!((error.kind, error.offset as usize), (Kind::Truncated, cut), "{name}"),
                }
            }
        }
    }
}

/// Checks that both ways return the same output or the same error. Neither may panic or exceed the limit.
fn ways_agree(codec: Codec, input: &[u8], limit: usize) {
    let by_window = streamed(codec, input, limit, limit as u64);
    match whole(codec, input, limit) {
        Ok(out) => assert!(by_window == (out, Ok(())), "{codec}: {}", hex::encode(input)),
        Err(error) => assert_eq!(by_window.1, Err(error), "{codec}: {}", hex::encode(input)),
    }
}

#[test]
fn changed_bytes() {
    let content = [content("text", 200), content("mixed", 300), content("zeros", 300)].concat();
    for way in ways() {
        let good = (way.encode)(&content);
        for at in (0..good.len()).step_by(one_of(3)) {
            for change in [1, 2, 4, 8, 16, 32, 64, 128, 255] {
                let mut input = good.clone();
                input[at] ^= change;
                ways_agree(way.codec, &input, 2000);
            }
        }
    }
}

/// Run it with `KAFKA_VIEW_THOROUGH=1 cargo test --release -p kafka-view --test all a_million -- --ignored`.
/// `KAFKA_VIEW_ROUNDS` sets the number of changes.
#[test]
#[ignore = "takes minutes"]
fn a_million_changes_each() {
    let rounds = std::env::var("KAFKA_VIEW_ROUNDS").map_or(1_000_000, |rounds| rounds.parse().unwrap());
    for codec in [Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd] {
        let seeds: Vec<_> = ways()
            .iter()
            .filter(|way| way.codec == codec)
            .flat_map(|way| KINDS.map(|kind| [10, 200, 3000].map(|len| (way.encode)(&content(kind, len)))))
            .flatten()
            .collect();
        let mut rng = Rng::new(codec.id().into());
        let (mut good, mut bad) = (0, 0);
        for _ in 0..rounds {
            let mut input = rng.pick(&seeds).unwrap().clone();
            for _ in 0..=rng.below(4) {
                let at = rng.below(input.len());
                match rng.below(5) {
                    0 => input[at] ^= 1 << rng.below(8),
                    1 => input[at] = [0, 1, 0x7f, 0x80, 0xff][rng.below(5)],
                    2 => input[at] = rng.byte(),
                    3 => input.truncate(at.max(1)),
                    _ => {
                        let other = rng.pick(&seeds).unwrap();
                        let from = rng.below(other.len());
                        let piece = other[from..(from + rng.below(40)).min(other.len())].to_vec();
                        input.splice(at..(at + rng.below(40)).min(input.len()), piece);
                        if input.is_empty() {
                            input.push(0);
                        }
                    }
                }
            }
            match streamed(codec, &input, 1 << 17, 100_000).1 {
                Ok(()) => good += 1,
                Err(_) => bad += 1,
            }
        }
        println!("{codec}: {good} good, {bad} bad");
    }
}

/// Writes seeds for the codecs' fuzz targets into the folder `KAFKA_VIEW_SEEDS`.
#[test]
#[ignore = "needs KAFKA_VIEW_SEEDS"]
fn fuzz_seeds() {
    let folder = PathBuf::from(std::env::var_os("KAFKA_VIEW_SEEDS").expect("KAFKA_VIEW_SEEDS names a folder"));
    for (i, way) in ways().iter().enumerate() {
        let folder = folder.join(way.codec.to_string());
        std::fs::create_dir_all(&folder).unwrap();
        for kind in KINDS {
            std::fs::write(folder.join(format!("{i}-{kind}")), (way.encode)(&content(kind, 1500))).unwrap();
        }
    }
}

// Special cases of each format.

/// Members with the optional parts of a header, which encoders leave out.
#[test]
fn gzip_headers_and_members() {
    let deflate = |bytes: &[u8]| {
        let whole = gzip(6, bytes);
        whole[10..].to_vec()
    };
    let member = |flags: u8, parts: &[u8], bytes: &[u8]| {
        let mut member = vec![0x1f, 0x8b, 8, flags, 0, 0, 0, 0, 0, 255];
        member.extend(parts);
        member.extend(deflate(bytes));
        member
    };
    let parts = b"\x05\0extraname\0comment\0";
    let mut with_crc = b"\x1f\x8b\x08\x1e\0\0\0\0\0\xff".to_vec();
    with_crc.extend(parts);
    let mut crc = flate2::Crc::new();
    crc.update(&with_crc);
    with_crc.extend((crc.sum() as u16).to_le_bytes());
    let crc_at = with_crc.len() - 2;
    with_crc.extend(deflate(b"three"));

    let input = [member(0, b"", b"one"), member(0x1d, parts, b"two"), with_crc.clone(), member(0, b"", b"")].concat();
    assert_eq!(whole(Codec::Gzip, &input, 100), Ok(b"onetwothree".to_vec()));
    assert_eq!(streamed(Codec::Gzip, &input, 11, 100), (b"onetwothree".to_vec(), Ok(())));

    let error = |input: &[u8]| whole(Codec::Gzip, input, 100).map_err(|error| (error.kind, error.offset as usize));
    assert_eq!(error(&[]), Err((Kind::Truncated, 0)));
    let one = member(0, b"", b"one");
    assert_eq!(error(&[&one[..], b"anything behind it"].concat()), Err((Kind::InvalidHeader, one.len())));
    assert_eq!(error(&member(0x20, b"", b"one")), Err((Kind::InvalidHeader, 0)));
    with_crc[crc_at] ^= 1;
    assert_eq!(error(&with_crc), Err((Kind::ChecksumMismatch, crc_at)));
    let mut wrong = one.clone();
    let end = one.len();
    wrong[end - 8] ^= 1;
    assert_eq!(error(&wrong), Err((Kind::ChecksumMismatch, end - 8)));
    let mut wrong = one;
    wrong[end - 4] ^= 1;
    assert_eq!(error(&wrong), Err((Kind::SizeMismatch, end - 4)));

    // A member that refers back into the previous one.
    let far = [gzip(6, b"abcdefgh"), vec![0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 255, 0x03 | 0x80, 0x02, 0, 0]].concat();
    assert!(matches!(error(&far), Err((Kind::InvalidData | Kind::Truncated, _))));
}

#[test]
fn a_gzip_header_may_have_an_extra_field_of_any_length() {
    let member = gzip(6, b"one");
    for len in numbers::<u16>() {
        let mut input = [&member[..10], &len.to_le_bytes(), &vec![0xff; len.into()], &member[10..]].concat();
        input[3] = 4; // FEXTRA
        assert_eq!(whole(Codec::Gzip, &input, 100), Ok(b"one".to_vec()), "{len} bytes");
    }
}

/// Everything before a fault is returned.
#[test]
fn returns_the_output_before_a_fault() {
    let content = content("text", 300_000);
    for way in some_ways() {
        let mut input = (way.encode)(&content);
        let middle = input.len() / 2;
        input[middle..].fill(0xff);
        let (out, result) = streamed(way.codec, &input, 1 << 20, u64::MAX);
        assert!(result.is_err(), "{}", way.name);
        assert!(content.starts_with(&out[..out.len().min(90_000)]), "{}", way.name);
        // A raw snappy block comes at once, and zstd and lz4 hold back a block.
        let least = match way.codec {
            Codec::Gzip => 100_000,
            Codec::Snappy if way.is_open => 100_000,
            Codec::Lz4 if !way.name.contains("262144") => 64 << 10,
            Codec::Zstd => 100_000,
            _ => 0,
        };
        assert!(out.len() >= least, "{}: {}", way.name, out.len());
    }
}

#[test]
fn snappy_frames() {
    let codec = Codec::Snappy;
    let one = xerial(10, BIG, b"one of several chunks");
    let two = [one.clone(), xerial(10, LITTLE, b" and another frame"), xerial(10, BIG, b"")].concat();
    assert_eq!(whole(codec, &two, 100), Ok(b"one of several chunks and another frame".to_vec()));
    assert_eq!(streamed(codec, &two, 10, 100).0, b"one of several chunks and another frame");
    assert_eq!(whole(codec, &one[..16], 100), Ok(Vec::new()));

    let error = |input: &[u8]| whole(codec, input, 100).map_err(|error| (error.kind, error.offset as usize));
    let header = &one[..16];
    assert_eq!(error(&xerial(10, [0; 8], b"x")), Ok(b"x".to_vec()), "Kafka ignores the versions");
    assert_eq!(error(&header[..12]), Err((Kind::Truncated, 12)));
    assert_eq!(error(&[header, &[0xff; 4]].concat()), Err((Kind::InvalidHeader, 16)));
    assert_eq!(error(&[header, &[0x7f, 0xff, 0xff, 0xff]].concat()), Err((Kind::Truncated, 20)));
    assert_eq!(error(&[header, &[0, 0, 0, 0], &[0, 0, 0, 1, 0]].concat()), Err((Kind::InvalidHeader, 20)));
    // A chunk that declares more than it contains, followed by another chunk.
    assert_eq!(error(&[header, &[0, 0, 0, 3, 9, 0, b'a'], &[0, 0, 0, 1, 0]].concat()), Err((Kind::InvalidData, 23)));
    // A chunk that declares four gigabytes but is empty.
    assert_eq!(
        error(&[header, &[0, 0, 0, 5], &[0xff, 0xff, 0xff, 0xff, 0x0f], &[0; 5]].concat()).unwrap_err().0,
        Kind::SizeMismatch
    );
    assert_eq!(error(&[0xff, 0xff, 0xff, 0xff, 0x1f, 0]), Err((Kind::InvalidHeader, 0)));
    assert_eq!(error(&[]), Err((Kind::Truncated, 0)));
    // A copy from before the start, a copy with offset 0, a copy past the end, a literal past the end.
    assert_eq!(error(&[5, 0, b'a', 1, 2]), Err((Kind::InvalidData, 3)));
    assert_eq!(error(&[5, 0, b'a', 1, 0]), Err((Kind::InvalidData, 3)));
    assert_eq!(error(&[5, 0, b'a', 5, 1]), Err((Kind::InvalidData, 3)));
    assert_eq!(error(&[1, 4, b'a', b'b']), Err((Kind::InvalidData, 1)));
}

#[test]
fn an_empty_snappy_chunk_does_not_end_the_frame() {
    let frame = xerial(10, BIG, b"one");
    let (header, chunk) = frame.split_at(16);
    let empty = &[0, 0, 0, 1, 0];
    let input = [header, empty, chunk, empty, chunk, empty].concat();
    assert_eq!(whole(Codec::Snappy, &input, 100), Ok(b"oneone".to_vec()));
    assert_eq!(streamed(Codec::Snappy, &input, 10, 100), (b"oneone".to_vec(), Ok(())));
}

/// Elements of every kind and length, with every small offset.
#[test]
fn snappy_elements() {
    for offset in 1..70usize {
        for len in 1..=64usize {
            let start: Vec<u8> = (0..offset as u8).collect();
            let mut copied = start.clone();
            (0..len).for_each(|_| copied.push(copied[copied.len() - offset]));
            let literal = |bytes: &[u8], width: usize| {
                let len = bytes.len() - 1;
                let mut element = match width {
                    0 if len < 60 => vec![(len as u8) << 2],
                    width => [&[(59 + width.max(1) as u8) << 2], &(len as u32).to_le_bytes()[..width.max(1)]].concat(),
                };
                element.extend(bytes);
                element
            };
            let mut copies = vec![
                [&[(len as u8 - 1) << 2 | 2], &(offset as u16).to_le_bytes()[..]].concat(),
                [&[(len as u8 - 1) << 2 | 3], &(offset as u32).to_le_bytes()[..]].concat(),
            ];
            if (4..12).contains(&len) {
                copies.push(vec![(len as u8 - 4) << 2 | 1, offset as u8]);
            }
            // Near the end and far from it, because the decoder has a separate path for each.
            for (width, copy) in copies.iter().enumerate() {
                for behind in [1, 20, 100] {
                    let (tail, size) = (vec![7; behind], copied.len() + behind);
                    let preamble = if size < 128 { vec![size as u8] } else { vec![size as u8 | 128, 1] };
                    let block = [preamble, literal(&start, 2 * width), copy.clone(), literal(&tail, width)].concat();
                    let wanted = [&copied[..], &tail].concat();
                    assert_eq!(whole(Codec::Snappy, &block, size), Ok(wanted), "{offset} {len} {behind}");
                    // Without the first literal, the copy reaches before the start. (One byte after it would be too
                    // short for the declared size.)
                    if behind == 1 {
                        continue;
                    }
                    let early =
                        [&[size as u8 & 127 | 128, (size >> 7) as u8][..], copy, &literal(&tail, width)].concat();
                    let error = whole(Codec::Snappy, &early, size).unwrap_err();
                    assert_eq!((error.kind, error.offset), (Kind::InvalidData, 2), "{offset} {len} {behind}");
                }
            }
        }
    }
}

fn xxh32(bytes: &[u8]) -> u32 {
    twox_hash::XxHash32::oneshot(0, bytes)
}

/// Builds a frame from flags, block size, other header fields, and stored blocks.
fn lz4_frame(flags: u8, size: u8, more: &[u8], blocks: &[&[u8]]) -> Vec<u8> {
    let mut frame = vec![4, 0x22, 0x4d, 0x18, flags, size];
    frame.extend(more);
    frame.push((xxh32(&frame[4..]) >> 8) as u8);
    for block in blocks {
        frame.extend((block.len() as u32 | 1 << 31).to_le_bytes());
        frame.extend(*block);
    }
    frame.extend([0; 4]);
    frame
}

const SKIPPABLE: &[u8] = b"\x5f\x2a\x4d\x18\x03\0\0\0any";

#[test]
fn lz4_frames() {
    let codec = Codec::Lz4;
    let one = lz4_frame(0x60, 0x40, b"", &[b"one", b" two"]);
    let sized = lz4_frame(0x68, 0x70, &5u64.to_le_bytes(), &[b"three"]);
    let input = [SKIPPABLE, &one, SKIPPABLE, &sized, &lz4_frame(0x60, 0x40, b"", &[]), SKIPPABLE].concat();
    assert_eq!(whole(codec, &input, 100), Ok(b"one twothree".to_vec()));
    assert_eq!(streamed(codec, &input, 5, 100), (b"one twothree".to_vec(), Ok(())));

    let error = |input: &[u8]| whole(codec, input, 100).map_err(|error| (error.kind, error.offset as usize));
    assert_eq!(error(&[]), Err((Kind::Truncated, 0)));
    assert_eq!(error(&SKIPPABLE[..9]), Err((Kind::Truncated, 9)));
    assert_eq!(error(&[&one[..], b"anything"].concat()), Err((Kind::InvalidHeader, one.len())));
    assert_eq!(error(b"\x02\x21\x4c\x18old ones"), Err((Kind::InvalidHeader, 0)));
    assert_eq!(error(&lz4_frame(0xa0, 0x40, b"", &[])), Err((Kind::InvalidHeader, 4)));
    assert_eq!(error(&lz4_frame(0x62, 0x40, b"", &[])), Err((Kind::InvalidHeader, 4)));
    assert_eq!(error(&lz4_frame(0x60, 0x30, b"", &[])), Err((Kind::InvalidHeader, 5)));
    assert_eq!(error(&lz4_frame(0x60, 0xc0, b"", &[])), Err((Kind::InvalidHeader, 5)));
    assert_eq!(error(&lz4_frame(0x61, 0x40, &[1, 2, 3, 4], &[])), Err((Kind::Unsupported, 4)));
    assert_eq!(error(&lz4_frame(0x68, 0x40, &[0; 8], &[b"three"])), Ok(b"three".to_vec()), "a size of 0 is unknown");
    // False content sizes: too large, too small, impossible, above the limit.
    assert_eq!(error(&lz4_frame(0x68, 0x40, &6u64.to_le_bytes(), &[b"three"])).unwrap_err().0, Kind::SizeMismatch);
    assert_eq!(error(&lz4_frame(0x68, 0x40, &4u64.to_le_bytes(), &[b"three"])).unwrap_err().0, Kind::SizeMismatch);
    assert_eq!(error(&lz4_frame(0x68, 0x40, &u64::MAX.to_le_bytes(), &[b"three"])).unwrap_err().0, Kind::Truncated);
    let large = lz4_frame(0x68, 0x40, &101u64.to_le_bytes(), &[b"three"]);
    assert_eq!(error(&large), Err((Kind::TooLarge { needed: 101 }, 6)));
    // A stored block above the frame's block size, a block that decompresses to more, a copy from before the frame.
    assert_eq!(error(&lz4_frame(0x60, 0x40, b"", &[&[0; 65_537]])), Err((Kind::InvalidHeader, 7)));
    let mut bomb = lz4_frame(0x60, 0x40, b"", &[]);
    let block = [&[0x1f, 0, 1, 0][..], &[255; 300], &[0, 0x50], &[0; 5]].concat();
    bomb.truncate(7);
    bomb.extend((block.len() as u32).to_le_bytes());
    bomb.extend(&block);
    bomb.extend([0; 4]);
    assert_eq!(whole(codec, &bomb, 1 << 20).unwrap_err().kind, Kind::InvalidData);
    let mut far = [&one[..], &lz4_frame(0x40, 0x40, b"", &[])].concat();
    far.truncate(one.len() + 7);
    far.extend(b"\x09\0\0\0\x00\x03\0\x50hello\0\0\0\0");
    assert_eq!(error(&far), Err((Kind::InvalidData, one.len() + 7)));
}

#[test]
fn an_lz4_block_may_fill_each_block_size_but_not_exceed_it() {
    for (descriptor, size) in [(0x40, 64 << 10), (0x50, 256 << 10), (0x60, 1 << 20), (0x70, 4 << 20)] {
        let stored = |block: &[u8]| lz4_frame(0x60, descriptor, b"", &[block]);
        let compressed = |content: &[u8]| {
            let mut block = Vec::new();
            lzzzz::lz4::compress_to_vec(content, &mut block, 1).unwrap();
            let mut frame = stored(&block);
            frame[10] &= 0x7f; // clears the flag of a stored block
            frame
        };
        let full = vec![7; size];
        for input in [stored(&full), compressed(&full)] {
            assert!(whole(Codec::Lz4, &input, size).unwrap() == full, "{size}");
            let (out, result) = streamed(Codec::Lz4, &input, size, u64::MAX);
            assert_eq!(result, Ok(()), "{size}");
            assert!(out == full, "{size}");
        }

        let too_long = vec![7; size + 1];
        let error = |input: &[u8]| whole(Codec::Lz4, input, 2 * size).err().map(|error| error.kind);
        assert_eq!(error(&stored(&too_long)), Some(Kind::InvalidHeader), "{size}");
        assert_eq!(error(&compressed(&too_long)), Some(Kind::InvalidData), "{size}");
        for input in [stored(&too_long), compressed(&too_long)] {
            let (_, result) = streamed(Codec::Lz4, &input, 2 * size, u64::MAX);
            assert_eq!(result.err().map(|error| error.kind), error(&input), "{size}");
        }
    }
}

/// KAFKA-3160: the header's checksum was once computed over the magic as well.
#[test]
fn lz4_header_checksum() {
    let mut frame = lz4_frame(0x60, 0x40, b"", &[b"value"]);
    let right = std::mem::replace(&mut frame[6], (xxh32(b"\x04\x22\x4d\x18\x60\x40") >> 8) as u8);
    assert_ne!(right, frame[6]);
    let decompress_with_magic = |magic, mut input: &[u8]| {
        let mut buf = [0; 100];
        let mut decompressor = Decompressor::new(&mut buf, 100);
        decompressor.start_with_magic(magic, Codec::Lz4).unwrap();
        decompressor.fill(&mut input).map(|_| decompressor.unread().to_vec())
    };
    for magic in [1, 2] {
        let error = decompress_with_magic(magic, &frame).unwrap_err();
        assert_eq!((error.kind, error.offset), (Kind::ChecksumMismatch, 6));
    }
    assert_eq!(decompress_with_magic(0, &frame), Ok(b"value".to_vec()));
    frame[6] = right;
    for magic in [0, 1, 2] {
        assert_eq!(decompress_with_magic(magic, &frame), Ok(b"value".to_vec()));
    }
}

/// Builds a frame from flags, other header fields, and blocks.
fn zstd_frame(flags: u8, more: &[u8], blocks: &[(u8, u32, &[u8])]) -> Vec<u8> {
    let mut frame = vec![0x28, 0xb5, 0x2f, 0xfd, flags];
    frame.extend(more);
    for (i, (kind, size, bytes)) in blocks.iter().enumerate() {
        let last = u32::from(i + 1 == blocks.len());
        frame.extend(&(size << 3 | u32::from(*kind) << 1 | last).to_le_bytes()[..3]);
        frame.extend(*bytes);
    }
    frame
}

#[test]
fn zstd_frames() {
    let codec = Codec::Zstd;
    let one = zstd_frame(0x20, &[7], &[(0, 3, b"one"), (1, 4, b" ")]);
    let open = zstd_frame(0, &[0], &[(0, 5, b"three")]);
    let checked = zstd(1, false, true, 0, b" four");
    let input = [SKIPPABLE, &one, SKIPPABLE, &open, &checked, SKIPPABLE].concat();
    assert_eq!(whole(codec, &input, 100), Ok(b"one    three four".to_vec()));
    assert_eq!(streamed(codec, &input, 2, 100), (b"one    three four".to_vec(), Ok(())));

    let error = |input: &[u8]| whole(codec, input, 100).map_err(|error| (error.kind, error.offset as usize));
    assert_eq!(error(&[]), Err((Kind::Truncated, 0)));
    assert_eq!(error(&[&one[..], b"anything"].concat()), Err((Kind::InvalidHeader, one.len())));
    assert_eq!(error(&zstd_frame(0x28, &[0], &[(0, 0, b"")])), Err((Kind::InvalidHeader, 4)));
    assert_eq!(error(&zstd_frame(0x21, &[1, 0], &[(0, 0, b"")])), Err((Kind::Unsupported, 5)));
    assert_eq!(error(&zstd_frame(0x21, &[0, 1], &[(0, 1, b"x")])), Ok(b"x".to_vec()), "dictionary 0 means none");
    assert_eq!(error(&zstd_frame(0, &[18 << 3], &[(0, 0, b"")])), Err((Kind::Unsupported, 5)));
    assert_eq!(error(&zstd_frame(0, &[17 << 3], &[(0, 1, b"x")])), Ok(b"x".to_vec()), "a window of 128 MiB");
    assert_eq!(error(&zstd_frame(0, &[0], &[(3, 1, b"x")])), Err((Kind::InvalidData, 6)));
    // False content sizes.
    assert_eq!(error(&zstd_frame(0x20, &[6], &[(0, 5, b"three")])).unwrap_err().0, Kind::SizeMismatch);
    assert_eq!(error(&zstd_frame(0x20, &[4], &[(0, 5, b"three")])).unwrap_err().0, Kind::SizeMismatch);
    assert_eq!(error(&zstd_frame(0xe0, &[0xff; 8], &[(0, 5, b"three")])).unwrap_err().0, Kind::Truncated);
    assert_eq!(error(&zstd_frame(0x60, &[0, 0], &[(0, 5, b"three")])), Err((Kind::TooLarge { needed: 256 }, 5)));
    let mut wrong = checked;
    let end = wrong.len();
    wrong[end - 1] ^= 1;
    assert_eq!(error(&wrong), Err((Kind::ChecksumMismatch, end - 4)));
}

/// Twenty megabytes of zeros stop at the limit, with an error that says so.
#[test]
fn bombs() {
    let content = vec![0; 20 << 20];
    for way in some_ways() {
        if way.name.contains(" 9") || way.name.contains("gzip 0") || way.name.contains(" 19") {
            continue;
        }
        let input = (way.encode)(&content);
        let error = whole(way.codec, &input, 1 << 20).unwrap_err();
        assert!(matches!(error.kind, Kind::TooLarge { needed } if needed > 1 << 20), "{}: {error}", way.name);
        let (out, result) = streamed(way.codec, &input, way.window.min(1 << 20), 1 << 20);
        assert!(out.len() <= 1 << 20 && result.is_err(), "{}", way.name);
    }
}

#[test]
fn no_codec() {
    assert_eq!(whole(Codec::None, b"as it is", 8), Ok(b"as it is".to_vec()));
    assert_eq!(whole(Codec::None, b"as it is", 7).unwrap_err().kind, Kind::TooLarge { needed: 8 });
    assert_eq!(streamed(Codec::None, b"as it is", 0, 7).1.unwrap_err().kind, Kind::TooLarge { needed: 8 });
    for window in [1, 3, 100] {
        assert_eq!(streamed(Codec::None, b"as it is", window, 8), (b"as it is".to_vec(), Ok(())));
    }
    for codec in [Codec::Unknown(5), Codec::Unknown(7)] {
        assert_eq!(whole(codec, b"", 8).unwrap_err().kind, Kind::Unavailable(codec));
        assert!(!codec.can_decompress());
    }
    for id in 0..5 {
        assert!(Codec::from_id(id).can_decompress());
    }
}

// Records.

/// Reads the records of a batch through a window, up to the first error.
fn through_window(batch: &RecordBatch<'_>, window: usize, limit: u64) -> (Vec<Value>, Option<ReadError>) {
    let mut window = vec![0; window];
    let mut decompressor = Decompressor::new(&mut window, limit);
    let mut records = match RecordReader::new(batch, &mut decompressor) {
        Ok(records) => records,
        Err(error) => return (Vec::new(), Some(error)),
    };
    let mut read = Vec::new();
    loop {
        match records.next_record() {
            Ok(Some(record)) => read.push(record_json(&record)),
            Ok(None) => {
                assert_eq!(records.next_record(), Ok(None));
                return (read, None);
            }
            Err(error) => {
                assert_eq!(records.next_record(), Ok(None));
                return (read, Some(error));
            }
        }
    }
}

/// Reads the records of a batch from one buffer, up to the first error.
fn by_buffer(batch: &RecordBatch<'_>, limit: usize) -> (Vec<Value>, Option<ReadError>) {
    let mut buf = vec![0; limit];
    let mut read = Vec::new();
    let records = match batch.decompress(&mut buf) {
        Ok(payload) => batch.records_in(payload),
        Err(error) => return (read, Some(error.into())),
    };
    let records = match records {
        Ok(records) => records,
        Err(error) => return (read, Some(error.into())),
    };
    for record in records {
        match record {
            Ok(record) => read.push(record_json(&record)),
            Err(error) => return (read, Some(error.into())),
        }
    }
    (read, None)
}

/// Every compressed batch from Kafka, real clients and a real broker.
#[test]
fn kafkas_batches() {
    let mut seen = [0; 5];
    for row in ["records/batches.jsonl", "records/captured.jsonl"].iter().flat_map(|file| rows(file)) {
        let name = &row["name"];
        let bytes = bytes_of(&row);
        let batches = Batches::new(&bytes).filter_map(Result::ok).filter(|batch| batch.magic() == 2);
        let expected = row["expect"]["batches"].as_array().unwrap().iter().filter(|expected| expected["magic"] == 2);
        for (batch, expected) in batches.zip(expected) {
            assert_eq!(batch.verify_crc(), Ok(()), "{name}");
            let mut wanted = expected["records"].as_array().unwrap().clone();
            for record in &mut wanted {
                let record = record.as_object_mut().unwrap();
                record.retain(|key, _| !matches!(key.as_str(), "sequence" | "control_type"));
            }
            assert_eq!(by_buffer(&batch, 1 << 20), (wanted.clone(), None), "{name}");
            for window in [40 << 10, 200 << 10] {
                assert_eq!(through_window(&batch, window, 1 << 20), (wanted.clone(), None), "{name}");
            }
            seen[usize::from(batch.codec().id())] += 1;
        }
    }
    println!("{seen:?}");
    assert!(seen[1..].iter().all(|&n| n >= 9), "{seen:?}");
}

/// Inputs that broke other decoders.
#[test]
fn bugs() {
    let mut seen = 0;
    for row in rows("bugs.jsonl") {
        let bytes = bytes_of(&row);
        let limit = row["limit"].as_u64().unwrap_or(1 << 20);
        let expected = &row["expect"];
        let Some(Ok(batch)) = Batches::new(&bytes).next() else { continue };
        if batch.magic() != 2 || batch.codec() == Codec::None || !batch.codec().can_decompress() {
            continue;
        }
        let wanted: Vec<_> = expected["value"]["batches"][0]["records"].as_array().cloned().unwrap_or_default();
        for (read, error) in [through_window(&batch, 1 << 20, limit), by_buffer(&batch, limit as usize)] {
            let name = format!("{}: {error:?}", row["id"]);
            assert_eq!(read, wanted, "{name}");
            assert_eq!(error.is_none(), expected["outcome"] == "ok", "{name}");
            match expected["reason"].as_str() {
                // Reading record by record may find an invalid record before the limit is exceeded.
                Some("decompress-limit") => match error {
                    Some(ReadError::Decompress(error)) => {
                        assert!(matches!(error.kind, Kind::TooLarge { .. }), "{name}")
                    }
                    error => assert!(error.is_some() && expected["or"][0]["reason"] == "record-truncated", "{name}"),
                },
                Some("decompress-corrupt") => assert!(matches!(error, Some(ReadError::Decompress(_))), "{name}"),
                _ => {}
            }
        }
        seen += 1;
    }
    assert!(seen >= 11, "{seen}");
}

/// The payload of a batch whose values have these lengths, and the number of records.
fn payload(lengths: impl IntoIterator<Item = usize>) -> (Vec<u8>, i32) {
    let (mut payload, mut count) = (Vec::new(), 0);
    for len in lengths {
        let mut record = vec![0, 0];
        record.extend(varint(count.into()));
        record.extend(varint(-1));
        record.extend(varint(len as i64));
        record.extend(content("text", len));
        record.extend(varint(0));
        payload.extend(varint(record.len() as i64));
        payload.extend(record);
        count += 1;
    }
    (payload, count)
}

/// A batch with this payload.
fn batch(codec: Codec, count: i32, payload: &[u8]) -> Vec<u8> {
    let mut batch = vec![0; 8];
    batch.extend((49 + payload.len() as i32).to_be_bytes());
    batch.extend([0, 0, 0, 0, 2, 0, 0, 0, 0, 0, codec.id()]);
    batch.extend(count.wrapping_sub(1).to_be_bytes());
    batch.extend([0; 16]);
    batch.extend([0xff; 14]);
    batch.extend(count.to_be_bytes());
    batch.extend(payload);
    let crc = kafka_view::records::crc32c(&batch[21..]);
    batch[17..21].copy_from_slice(&crc.to_be_bytes());
    batch
}

/// Reads a batch of megabytes through a window of kilobytes.
#[test]
fn larger_than_memory() {
    let (payload, count) = payload((0..600 / one_of(3)).map(|i| (i * 7919) % 3000));
    let plain = batch(Codec::None, count, &payload);
    let plain = Batches::new(&plain).next().unwrap().unwrap();
    let (wanted, error) = through_window(&plain, 4000, u64::MAX);
    assert_eq!((wanted.len(), error), (600 / one_of(3), None));
    for way in some_ways() {
        let bytes = batch(way.codec, count, &(way.encode)(&payload));
        let batch = Batches::new(&bytes).next().unwrap().unwrap();
        assert!(through_window(&batch, way.window + 4000, u64::MAX) == (wanted.clone(), None), "{}", way.name);
        assert!(by_buffer(&batch, payload.len()) == (wanted.clone(), None), "{}", way.name);
    }
}

/// If a record is larger than the window, the error states the size needed, and a window of that size is sufficient.
#[test]
fn large_records() {
    let (payload, count) = payload([10, 100, 150_000, 5]);
    for way in ways() {
        let bytes = batch(way.codec, count, &(way.encode)(&payload));
        let batch = Batches::new(&bytes).next().unwrap().unwrap();
        let window = if way.codec == Codec::Lz4 { way.window } else { 40 << 10 };
        let (read, error) = through_window(&batch, window, u64::MAX);
        let Some(ReadError::Decompress(error)) = error else {
            assert!(window > 150_000, "{}", way.name);
            continue;
        };
        let Kind::MemoryTooSmall { needed } = error.kind else { panic!("{}: {error}", way.name) };
        assert!(read.len() == 2 || way.name.contains("raw"), "{}", way.name);
        assert!(
            needed > 150_000 && needed < 150_100 + stated_window(&way).min(payload.len()) + 1000,
            "{}: {needed}",
            way.name
        );
        let (read, error) = through_window(&batch, needed, u64::MAX);
        assert_eq!((read.len(), error), (4, None), "{}", way.name);
    }
}

/// Java's batches grow as it learns the compression ratio, and each error costs a share member a delivery.
#[test]
fn growing_snappy_batches_need_at_most_two_sizes() {
    for (record_len, spread) in [(140, 1), (150, 40), (100, 1900), (5000, 1)] {
        let mut sizes = vec![16 << 10];
        for len in (5000..110_000).step_by(3000) {
            let (payload, count) =
                payload((0..len / (record_len + spread / 2)).map(|i| record_len + (len + i) * 7919 % spread));
            let mut frame = vec![0; 2 * len];
            let frame_len = kafka_view::compression::compress(Codec::Snappy, &payload, &mut frame).unwrap();
            let bytes = batch(Codec::Snappy, count, &frame[..frame_len]);
            let batch = Batches::new(&bytes).next().unwrap().unwrap();
            while let (_, Some(error)) = through_window(&batch, *sizes.last().unwrap(), u64::MAX) {
                let ReadError::Decompress(DecompressError { kind: Kind::MemoryTooSmall { needed }, .. }) = error else {
                    panic!("{error}")
                };
                assert!(payload.len() > sizes[0], "a batch that fits needs no full chunk");
                assert!(
                    error
                        .to_string()
                        .contains(&format!("up to {needed} bytes are needed for the next record or block"))
                );
                sizes.push(needed);
                assert!(sizes.len() <= 3, "{sizes:?}");
            }
        }
        assert!(sizes.len() > 1);
    }
}

/// A record with a false length. The errors never ask for a window above what the limit allows.
#[test]
fn lengths_that_lie() {
    const LIMIT: u64 = 300_000;
    // The history of gzip and lz4, and the largest block or chunk of all ways.
    const HISTORY: usize = 64 << 10;
    const STEP: usize = 4 << 20;
    let (good, count) = payload((0..200).map(|i| (i * 7919) % 1000));
    assert!((good.len() as u64) < LIMIT);
    let mut seen = [0; 2];
    for lie in [i32::MAX, 1 << 30, 300_000, 200_000].into_iter().step_by(one_of(3)) {
        let mut payload = good.clone();
        payload.extend(varint(lie.into()));
        payload.extend(content("noise", 180_000));
        for way in some_ways() {
            let bytes = batch(way.codec, count + 1, &(way.encode)(&payload));
            let batch = Batches::new(&bytes).next().unwrap().unwrap();
            let mut window = 1000;
            // Enlarging the window as the errors ask comes to an end.
            let (read, error) = loop {
                let (read, error) = through_window(&batch, window, LIMIT);
                match error.unwrap() {
                    ReadError::Decompress(DecompressError { kind: Kind::MemoryTooSmall { needed }, .. }) => {
                        assert!(
                            needed > window && needed <= LIMIT as usize + HISTORY + STEP,
                            "{} {lie} {needed}",
                            way.name
                        );
                        window = needed;
                    }
                    error => break (read, error),
                }
            };
            assert_eq!(read.len(), count as usize, "{} {lie} {error}", way.name);
            match error {
                ReadError::Decompress(DecompressError { kind: Kind::TooLarge { needed }, .. }) => {
                    assert!(needed as u64 > LIMIT, "{} {lie} {needed}", way.name);
                    seen[0] += 1;
                }
                ReadError::Decompressed(error) => {
                    assert_eq!((error.kind, error.offset as usize), (DecodeErrorKind::InvalidLength, good.len()));
                    seen[1] += 1;
                }
                error => panic!("{} {lie} {error}", way.name),
            }
        }
    }
    assert!(seen.iter().all(|&n| n > 10 / one_of(10)), "{seen:?}");
}

/// Invalid records in a payload that decompresses.
#[test]
fn wrong_records() {
    let (good, _) = payload([3, 5, 2]);
    let kind = |count: i32, payload: &[u8]| {
        let results = [Codec::None, Codec::Snappy].map(|codec| {
            let compressed = if codec == Codec::None { payload.to_vec() } else { raw_snappy(payload) };
            let bytes = batch(codec, count, &compressed);
            let batch = Batches::new(&bytes).next().unwrap().unwrap();
            let (read, error) = through_window(&batch, 1000, 1000);
            let (also, other) = by_buffer(&batch, 1000);
            // With the whole payload at hand, an impossible count is noticed before the first record.
            assert!(read == also || count > payload.len() as i32, "{count}");
            let decode = |error| match error {
                None => None,
                Some(ReadError::Decode(error) | ReadError::Decompressed(error)) => Some((error.kind, error.offset)),
                Some(error) => panic!("{error}"),
            };
            assert_eq!(decode(error).map(|e| e.0), decode(other).map(|e| e.0));
            (read.len(), decode(error))
        });
        assert_eq!(results[0], results[1]);
        results[0]
    };
    let end = good.len() as u32;
    assert_eq!(kind(3, &good), (3, None));
    assert_eq!(kind(4, &good), (3, Some((DecodeErrorKind::RecordCount, end))));
    assert_eq!(kind(2, &good), (2, Some((DecodeErrorKind::RecordCount, end - 9))));
    assert_eq!(kind(0, &good), (0, Some((DecodeErrorKind::RecordCount, 0))));
    // The error is at the count in the header.
    for negative in [-1, i32::MIN] {
        assert_eq!(kind(negative, &good), (0, Some((DecodeErrorKind::RecordCount, 57))));
        assert_eq!(kind(negative, &[]), (0, Some((DecodeErrorKind::RecordCount, 57))));
    }
    assert_eq!(kind(i32::MAX, &good).1.unwrap().0, DecodeErrorKind::RecordCount);
    assert_eq!(kind(3, &good[..good.len() - 1]), (2, Some((DecodeErrorKind::InvalidLength, end - 9))));
    let mut wrong = good.clone();
    wrong[0] = 1;
    assert_eq!(kind(3, &wrong), (0, Some((DecodeErrorKind::InvalidLength, 0))));
    wrong[0] -= 1;
    assert_eq!(kind(3, &wrong).1.unwrap().0, DecodeErrorKind::RecordSize);
    wrong[..6].fill(0xff);
    assert_eq!(kind(3, &wrong), (0, Some((DecodeErrorKind::InvalidVarint, 0))));
    assert_eq!(kind(1, &[0x80]), (0, Some((DecodeErrorKind::InvalidLength, 0))));
    assert_eq!(kind(0, &[]), (0, None));
}

/// Compaction can leave a batch without records, with any codec.
#[test]
fn empty_batches() {
    for id in 0..8 {
        let bytes = batch(Codec::from_id(id), 0, &[]);
        let batch = Batches::new(&bytes).next().unwrap().unwrap();
        assert_eq!(through_window(&batch, 0, 0), (Vec::new(), None));
        assert_eq!(by_buffer(&batch, 0), (Vec::new(), None));
        assert_eq!(batch.records().unwrap().next(), None);
    }
    let bytes = batch(Codec::Snappy, 1, &[]);
    let batch = Batches::new(&bytes).next().unwrap().unwrap();
    let (_, Some(ReadError::Decompress(error))) = through_window(&batch, 0, 0) else { panic!() };
    assert_eq!(error.kind, Kind::Truncated);
}
