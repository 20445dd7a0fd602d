//! Compares the two back ends. `tests/records/compression.rs` covers the format, with the one that is selected.

extern crate std;

use super::*;
use alloc::vec::Vec;
use alloc::{format, vec};
use flate2::write::GzEncoder;
use proptest::collection::vec as list;
use proptest::prelude::*;
use proptest::test_runner::{Config, RngSeed};
use std::io::Write as _;

/// The output up to the end or to the first error.
type Outcome = (Vec<u8>, Result<(), Kind>);

fn text(len: usize) -> Vec<u8> {
    (0u64..).flat_map(|i| format!("reading {} of {};", i * i % 9973, i % 7).into_bytes()).take(len).collect()
}

fn member(level: u32, content: &[u8]) -> Vec<u8> {
    let mut member = GzEncoder::new(Vec::new(), flate2::Compression::new(level));
    member.write_all(content).unwrap();
    member.finish().unwrap()
}

fn read<I: Inflater>(payload: &[u8], memory: usize, limit: usize) -> Outcome {
    let (mut members, mut memory, mut content) = (Members::<I>::new(), vec![0; memory], Vec::new());
    let (mut input, mut output) = (Input::new(payload, 0), Output::new(&mut memory, limit as u64));
    loop {
        match members.fill(&mut input, &mut output) {
            Ok(true) => content.extend(output.take(usize::MAX)),
            end => return (content, end.map(|_| ()).map_err(|halt| halt.into_error(payload.len()).kind)),
        }
    }
}

fn read_with_both(payload: &[u8], memory: usize, limit: usize) -> [Outcome; 2] {
    [read::<native::Decoder>(payload, memory, limit), read::<portable::Decoder>(payload, memory, limit)]
}

#[track_caller]
fn assert_both(payload: &[u8], memory: usize, limit: usize, content: &[u8], expected: Result<(), Kind>) {
    for (output, result) in read_with_both(payload, memory, limit) {
        assert_eq!((output.len(), result), (content.len(), expected));
        assert!(output == content);
    }
}

/// Both accept the payload with the same output, or both refuse it.
///
/// One may see a fault earlier, such as a block without a code for its end. The other then reads on, up to another error.
#[track_caller]
fn assert_agree(payload: &[u8]) {
    let [native, portable] = read_with_both(payload, 2000, 2000);
    let is_earlier = |a: &Outcome, b: &Outcome| a.1 == Err(Kind::InvalidData) && b.1.is_err() && b.0.starts_with(&a.0);
    let agree = native == portable || is_earlier(&native, &portable) || is_earlier(&portable, &native);
    assert!(agree, "{:?}, {:?}: {payload:02x?}", native.1, portable.1);
}

#[test]
fn both_have_the_same_limits() {
    for (level, len) in
        [0, 1, 9].into_iter().flat_map(|level| [1, 999, HISTORY + STEP, 100_000].map(|len| (level, len)))
    {
        let content = text(len);
        let payload = member(level, &content);
        assert_both(&payload.repeat(2), HISTORY + STEP, 2 * len, &content.repeat(2), Ok(()));
        assert_both(&payload, len, len, &content, Ok(()));
        assert_both(&payload, len, len - 1, &content[..len - 1], Err(Kind::TooLarge { needed: len }));
        let memory = len.min(HISTORY) - 1;
        assert_both(&payload, memory, len, &content[..memory], Err(Kind::MemoryTooSmall { needed: HISTORY + STEP }));
    }
}

#[test]
fn both_stop_a_bomb_at_the_limit() {
    let bomb = member(9, &vec![0; 4 << 20]);
    assert_both(&bomb, HISTORY + STEP, 100_000, &vec![0; 100_000], Err(Kind::TooLarge { needed: 4 << 20 }));
    assert_both(&member(6, &[]).repeat(1000), 0, 0, &[], Ok(()));
}

#[test]
fn a_member_cannot_refer_to_the_previous_one() {
    // A fixed block that copies three bytes from a distance of one.
    let second = [&member(6, &[])[..HEADER], &[0x03, 0x02, 0x00], &crc32(b"aaa").to_le_bytes(), &[3, 0, 0, 0]].concat();
    let content = vec![b'a'; 100_000];
    assert_both(&[member(6, &content), second].concat(), 40_000, usize::MAX, &content, Err(Kind::InvalidData));
}

#[test]
fn both_agree_on_damage() {
    for payload in [member(0, &text(40)), member(6, &text(40)), member(6, &text(900))] {
        for at in 0..payload.len() {
            assert_agree(&payload[..at]);
            for bit in 0..8 {
                let mut damaged = payload.clone();
                damaged[at] ^= 1 << bit;
                assert_agree(&damaged);
            }
        }
    }
}

/// The native back end sizes its buffers for the input, in powers of two.
#[cfg(feature = "alloc")]
#[test]
fn both_deflate_to_a_similar_size() {
    let noise = |len| (0u32..).map(|i| twox_hash::XxHash32::oneshot(i, &[]) as u8).take(len).collect::<Vec<_>>();
    for len in (9..=17).flat_map(|bits| [512, 262, 261, 0].map(|less| (1usize << bits) - less)) {
        let distant_match = [noise(len - len / 4), noise(len / 4)].concat();
        for content in [text(len), noise(len), distant_match] {
            let [native, portable] = [native::deflate, portable::deflate].map(|deflate| {
                let mut stream = vec![0; len + len / 1000 + 40 - HEADER - TRAILER];
                let mut sink = Sink::new(&mut stream);
                deflate(&content, &mut sink);
                let written = sink.finish().unwrap();
                assert!(miniz_oxide::inflate::decompress_to_vec(&stream[..written]).unwrap() == content);
                written
            });
            assert!(native <= portable + portable / 8, "{len} bytes: {native} and {portable}");
        }
    }
}

#[cfg(feature = "alloc")]
#[test]
fn input_that_may_exceed_the_brokers_limit_compresses_as_without_native() {
    let content = text(1_000_000);
    let [member, stream] = [super::compress, portable::deflate].map(|write| {
        let mut bytes = vec![0; content.len()];
        let mut sink = Sink::new(&mut bytes);
        write(&content, &mut sink);
        let written = sink.finish().unwrap();
        bytes.truncate(written);
        bytes
    });
    assert!(member[HEADER..member.len() - TRAILER] == stream);
}

proptest! {
    #![proptest_config(Config { cases: 3000, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Config::default() })]

    /// The checksum would hide a difference, so each stream gets the trailer that suits it.
    #[test]
    fn both_agree_on_any_stream(level in 0..10u32, len in 0..900usize, changes in list((any::<usize>(), any::<u8>()), 1..4)) {
        let mut payload = member(level, &text(len));
        payload.truncate(payload.len() - TRAILER);
        for (at, byte) in changes {
            let at = HEADER + at % (payload.len() - HEADER);
            payload[at] = byte;
        }
        for (content, _) in read_with_both(&payload, 2000, 2000) {
            assert_agree(&[&payload[..], &crc32(&content).to_le_bytes(), &(content.len() as u32).to_le_bytes()].concat());
        }
    }
}
