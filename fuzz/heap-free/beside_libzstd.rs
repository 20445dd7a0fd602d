//! The properties that the target `zstd_decode` checks. `tests/heap-free` runs them without libFuzzer.

use crate::guard::armed;
use kafka_view::compression::{Codec, DecompressError, DecompressErrorKind as Kind, Decompressor, decompress};
use std::io::Write as _;
use zstd::stream::raw::CParameter;

/// The maximum size of the output, which is more than one block.
const LIMIT: usize = 140_000;

/// Input: a payload, if it starts with the first byte of a magic number. Otherwise, four bytes of settings for libzstd's
/// compressor, and the recipe of its content.
pub fn check(data: &[u8]) {
    match data.split_first_chunk::<4>() {
        None | Some(([0x28 | 0x50, ..], _)) => check_payload(data),
        Some((settings, recipe)) => check_round_trip(*settings, &content(recipe)),
    }
}

/// Where both decoders accept a payload, their output is equal.
fn check_payload(payload: &[u8]) {
    let mut buffer = vec![0xaa; LIMIT];
    let whole = armed(|| decompress(Codec::Zstd, payload, &mut buffer));
    // The two ways start with different bytes in their memory, so they disagree if stale bytes reach the output.
    // Their errors may differ, because less memory can reveal a false content size before a later fault in the block.
    assert_eq!(stream(payload).as_deref().ok(), whole.ok());
    let Ok(ours) = whole else { return };
    if let Ok(theirs) = zstd::bulk::decompress(payload, LIMIT) {
        assert_eq!(ours, theirs);
    }
    check_exact_buffer(payload, ours);
}

/// We accept everything that libzstd writes.
fn check_round_trip([level, window, flush_interval, flags]: [u8; 4], content: &[u8]) {
    let mut encoder = zstd::Encoder::new(Vec::new(), i32::from(level % 28) - 5).unwrap();
    encoder.window_log(10 + u32::from(window % 9)).unwrap();
    // Clearing the default tables of the high levels would take most of the time.
    encoder.set_parameter(CParameter::HashLog(10)).unwrap();
    encoder.set_parameter(CParameter::ChainLog(10)).unwrap();
    encoder.include_checksum(flags & 1 != 0).unwrap();
    encoder.set_pledged_src_size((flags & 2 != 0).then_some(content.len() as u64)).unwrap();
    for block in content.chunks(64 << (flush_interval % 13)) {
        encoder.flush().unwrap();
        encoder.write_all(block).unwrap();
    }
    let payload = encoder.finish().unwrap();
    check_exact_buffer(&payload, content);
    assert_eq!(stream(&payload).as_deref(), Ok(content));
}

/// Copies the recipe, except that the byte 255 starts a match, with one byte each for its offset and its length.
fn content(mut recipe: &[u8]) -> Vec<u8> {
    let mut content = Vec::new();
    while content.len() < LIMIT {
        recipe = match *recipe {
            [255, offset, len, ref rest @ ..] if !content.is_empty() => {
                let start = content.len().saturating_sub(1 + usize::from(offset).pow(2));
                let end = content.len() + usize::from(len).pow(2) / 16;
                while content.len() < end {
                    content.extend_from_within(start..content.len().min(start + end - content.len()));
                }
                rest
            }
            [literal, ref rest @ ..] => {
                content.push(literal);
                rest
            }
            [] => break,
        };
    }
    content.truncate(LIMIT);
    content
}

fn check_exact_buffer(payload: &[u8], content: &[u8]) {
    let mut buffer = vec![0x33; content.len()];
    assert_eq!(armed(|| decompress(Codec::Zstd, payload, &mut buffer)), Ok(content));
}

/// Reads the payload in pieces. The memory starts small, and grows as the errors say.
fn stream(payload: &[u8]) -> Result<Vec<u8>, DecompressError> {
    let mut memory_len = 2500;
    loop {
        match stream_through(payload, &mut vec![0x55; memory_len]) {
            Err(DecompressError { kind: Kind::MemoryTooSmall { needed }, .. }) => {
                assert!(needed > memory_len);
                memory_len = needed;
            }
            result => return result,
        }
    }
}

fn stream_through(mut payload: &[u8], memory: &mut [u8]) -> Result<Vec<u8>, DecompressError> {
    let mut content = Vec::new();
    let mut decompressor = armed(|| Decompressor::new(memory, LIMIT as u64));
    armed(|| decompressor.start(Codec::Zstd))?;
    while armed(|| decompressor.fill(&mut payload))? {
        content.extend_from_slice(decompressor.take(usize::MAX));
    }
    Ok(content)
}
