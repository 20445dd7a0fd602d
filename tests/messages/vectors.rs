//! Compares view, value, table and cursor on bytes from Kafka's serializers, generated values, and damaged bytes.
//!
//! The modules in `vectors/` use the same vectors, and `cli/tests/vectors.rs` compares the command's JSON with them.

use crate::support::by_view;
use crate::support::cases;
use crate::support::json::{Unknown, agree, sorted, unknown_of};
use crate::support::strict::{assert_agrees, findings};
use crate::support::tree::Node;
use crate::support::vectors;
use kafka_view::messages::Message;
use kafka_view::{DecodeError, DecodeErrorKind, EncodeError, EncodeErrorKind, schema};
use serde_json::Value;
use std::sync::LazyLock;
use test_support::any_message::AnyMessage;

mod debug;
mod generated;
mod strict;

/// A line of a vector file.
struct Vector {
    message: Message,
    version: i16,
    bytes: Vec<u8>,
    json: Value,
    unknown: Vec<Unknown>,
    line: String,
}

/// `KAFKA_VIEW_THIN=n` takes the first of every `n` vectors of a message, for emulated machines.
fn thinned() -> usize {
    std::env::var("KAFKA_VIEW_THIN").map_or(1, |thin| thin.parse().expect("KAFKA_VIEW_THIN is a number above 0"))
}

/// The minimum number of cases, which is `n` without `KAFKA_VIEW_THIN`.
fn least(n: usize) -> usize {
    if thinned() == 1 { n } else { n / thinned() / 2 }
}

/// For a slow test, which takes one case in `n` unless it is thorough, or the vectors were thinned already.
fn one_of(n: usize) -> usize {
    if thinned() == 1 { cases::one_of(n) } else { 1 }
}

/// The vectors of all messages.
static VECTORS: LazyLock<Vec<Vector>> = LazyLock::new(|| {
    let (mut vectors, mut seen) = (Vec::new(), std::collections::HashMap::new());
    for (message, row, line) in vectors::OF_MESSAGES.iter() {
        let of_message = seen.entry(message.name()).or_insert(0_usize);
        *of_message += 1;
        if (*of_message - 1) % thinned() != 0 {
            continue;
        }
        vectors.push(Vector {
            message: *message,
            version: vectors::version_of(row),
            bytes: vectors::bytes_of(row),
            json: row["json"].clone(),
            unknown: unknown_of(row),
            line: line.chars().take(300).collect(),
        });
    }
    assert_eq!(seen.len(), Message::all().len(), "every message has vectors");
    vectors
});

/// Encodes the value of a body in another version, into a buffer of `len` bytes.
fn encode(message: Message, bytes: &[u8], version: i16, other: i16, len: usize) -> Result<Vec<u8>, EncodeError> {
    let mut buf = vec![0xaa; len];
    let n = AnyMessage::from(message).encode(bytes, version, other, &mut buf)?;
    assert!(buf[n..].iter().all(|b| *b == 0xaa), "written past the end");
    buf.truncate(n);
    Ok(buf)
}

/// Encodes the value of a body in another version without copying its records, and joins the pieces.
fn in_pieces(message: Message, bytes: &[u8], version: i16, other: i16) -> Vec<u8> {
    let (message, mut joined) = (AnyMessage::from(message), Vec::new());
    let mut encode = |buf: &mut [u8]| message.pieces(bytes, version, other, buf, &mut |piece| joined.extend(piece));
    let Err(EncodeError { kind: EncodeErrorKind::BufferTooSmall { needed }, .. }) = encode(&mut []) else {
        return joined; // no byte, or nothing but records
    };
    encode(&mut vec![0xaa; needed]).unwrap();
    joined
}

/// `Debug` output of the view, the value and each event of the cursor.
fn debug_of(message: Message, bytes: &[u8], version: i16) -> Vec<String> {
    let (message, mut shown) = (AnyMessage::from(message), Vec::new());
    message.debug(bytes, version, &mut |value| shown.push(format!("{value:?}"))).unwrap();
    assert_eq!(message.are_equal(bytes, bytes, version), Ok(true));
    shown
}

#[test]
fn values_and_bytes() {
    for v in VECTORS.iter() {
        let line = &v.line;
        let by_view = by_view::decode(v.message, v.version, &v.bytes).unwrap_or_else(|error| panic!("{error}: {line}"));
        assert_eq!(by_view.json, v.json, "{line}");
        assert_eq!(sorted(by_view.unknown.clone()), sorted(v.unknown.clone()), "{line}");
        assert_eq!(by_view.rest, 0, "{line}");
        assert_eq!(by_table_alone(v.message, v.version, &v.bytes), Ok(v.bytes.len()), "{line}");
        round_trip(v);
    }
    println!("{} vectors of {} messages", VECTORS.len(), Message::all().len());
    assert!(VECTORS.len() >= least(3400 + 455), "{}", VECTORS.len());
}

/// Returns the length of a message by its table, with and without events.
fn by_table_alone(message: Message, version: i16, bytes: &[u8]) -> Result<usize, DecodeError> {
    let skipped = schema::skip(message.schema(), bytes, version);
    let mut walk = schema::Walk::new(message.schema(), bytes, version)?;
    match (walk.find_map(Result::err), &skipped) {
        (None, Ok(used)) => assert_eq!(*used, bytes.len() - walk.rest().len()),
        // The number of missing bytes may differ, because one of them knows the size of an element.
        (Some(by_walk), Err(by_skip)) => assert_eq!((by_walk.kind, by_walk.offset), (by_skip.kind, by_skip.offset)),
        (by_walk, _) => panic!("walk {by_walk:?}, skip {skipped:?}"),
    }
    skipped
}

/// Encodes the value of a vector: the same bytes in its own version, a body that decodes in the others.
fn round_trip(v: &Vector) {
    let (message, bytes, len, line) = (v.message, v.bytes.as_slice(), v.bytes.len(), &v.line);
    assert_eq!(AnyMessage::from(message).encoded_len(bytes, v.version, v.version), Ok(len), "{line}");
    assert_eq!(encode(message, bytes, v.version, v.version, len + 3).as_deref(), Ok(bytes), "{line}");
    for short in [0, len / 2, len.saturating_sub(1)].into_iter().filter(|short| *short < len) {
        let error = encode(message, bytes, v.version, v.version, short).unwrap_err();
        assert_eq!(error.kind, EncodeErrorKind::BufferTooSmall { needed: len }, "{line}");
    }
    let tree = Node::read(message, v.version, bytes).unwrap();
    let step = one_of(4);
    let is_sampled = |other: &i16| usize::from(other.abs_diff(v.version)) % step == 0;
    for other in v.message.schema().versions().filter(is_sampled) {
        // Encoding through the table produces the same bytes, or the same error.
        let by_table = tree.encode(message, other);
        let len = match AnyMessage::from(message).encoded_len(bytes, v.version, other) {
            Ok(len) => len,
            Err(error) => {
                assert_eq!(by_table.unwrap_err().kind, error.kind, "{line} in {other}");
                continue;
            }
        };
        let encoded = encode(message, bytes, v.version, other, len).unwrap();
        assert_eq!(encoded.len(), len, "{line}");
        assert_eq!(
            hex::encode(in_pieces(message, bytes, v.version, other)),
            hex::encode(&encoded),
            "{line} in {other}"
        );
        assert_eq!(by_table.map(hex::encode), Ok(hex::encode(&encoded)), "{line} in {other}");
        assert_eq!(AnyMessage::from(message).decode(&encoded, other), Ok(()), "{line} in {other}");
        // Fields of both versions are equal. A field that one version lacks has its default.
        let decoded = by_view::decode(v.message, other, &encoded).unwrap().json;
        assert!(agree(&v.json, &decoded), "{line} in {other}: {decoded}");
    }
    debug_of(message, bytes, v.version).iter().for_each(|shown| debug::assert_bounded(shown));
}

#[test]
fn every_prefix_is_incomplete() {
    let mut prefixes = 0;
    for v in VECTORS.iter() {
        for cut in (0..v.bytes.len()).step_by(one_of(15)) {
            check_prefix(v.message, v.version, &v.bytes, cut);
            prefixes += 1;
        }
    }
    println!("{prefixes} prefixes");
    assert!(prefixes >= least(223_000) / one_of(15));
}

/// Checks that a truncated body is incomplete at its end, and misses at most the bytes that were cut off.
fn check_prefix(message: Message, version: i16, whole: &[u8], cut: usize) {
    let bytes = &whole[..cut];
    let by_table = by_table_alone(message, version, bytes).map(|_| ());
    let typed = AnyMessage::from(message);
    for verdict in [typed.decode(bytes, version), typed.check_events(bytes, version), by_table] {
        let what = || format!("{cut} of {message:?} {version} {}: {verdict:?}", hex::encode(whole));
        let error = verdict.expect_err("a truncated body");
        assert_eq!((error.kind, error.offset as usize), (DecodeErrorKind::Incomplete, cut), "{}", what());
        assert!((1..=whole.len() - cut).contains(&(error.missing as usize)), "{}", what());
    }
}

#[test]
fn every_byte_change_of_small_ones() {
    let (mut accepted, mut changes, one_of) = (0, 0, one_of(100));
    for v in VECTORS.iter().filter(|v| v.bytes.len() <= 64) {
        for (at, byte) in vectors::byte_changes(&v.bytes) {
            changes += 1;
            if changes % one_of == 0 {
                let mut bytes = v.bytes.clone();
                bytes[at] = byte;
                accepted += usize::from(check_any(v.message, v.version, &bytes));
            }
        }
    }
    println!("{changes} changes, {accepted} accepted");
    assert!(changes > least(600_000) && accepted > least(400_000) / one_of, "{changes} {accepted}");
}

/// Checks that view, cursor and table agree, and the strict check with encoding. Returns whether the bytes decode.
fn check_any(message: Message, version: i16, bytes: &[u8]) -> bool {
    let typed = AnyMessage::from(message);
    let by_table = by_table_alone(message, version, bytes);
    let [by_view, by_cursor] = [typed.decode(bytes, version), typed.check_events(bytes, version)];
    let what = || format!("{message:?} {version} {}: {by_view:?} {by_cursor:?} {by_table:?}", hex::encode(bytes));
    let place = |error: DecodeError| (error.kind, error.offset);
    for verdict in [by_view, by_cursor] {
        let expected = match by_table {
            Ok(used) if used == bytes.len() => Ok(()),
            Ok(used) => Err((DecodeErrorKind::TrailingBytes, u32::try_from(used).unwrap())),
            Err(error) => Err(place(error)),
        };
        assert_eq!(verdict.map_err(place), expected, "{}", what());
    }
    let found = findings(message, version, bytes);
    assert_eq!(found.as_ref().err().copied().map(place), by_table.err().map(place), "{}", what());
    if by_view.is_err() {
        return false;
    }
    // The value encodes to a body that decodes to an equal value.
    let len = typed.encoded_len(bytes, version, version).unwrap();
    let encoded = encode(message, bytes, version, version, len).unwrap();
    assert_eq!(typed.are_equal(&encoded, bytes, version), Ok(true), "{}", what());
    assert_agrees(message, version, bytes, &found.unwrap());
    true
}
