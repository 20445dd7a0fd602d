//! Compares the two back ends. `tests/records/compression.rs` covers the format, with the one that is selected.

use super::block_decoder::BlockDecoder;
use super::format::{BLOCK_HEADER_SIZE, MAX_BLOCK_SIZE, MAX_WINDOW_SIZE, header};
use super::on_heap::OnHeap;
use super::{native, portable};
use crate::compression::decompress_error::DecompressErrorKind as Kind;
use crate::compression::output::Output;
use crate::compression::sink::Sink;
use crate::compression::{Codec, Decompressor};
use crate::message::{Decode, Encode};
use crate::messages::share_fetch::{
    AcquiredRecords, PartitionData, ShareFetchResponse, ShareFetchResponseView, ShareFetchableTopicResponse,
};
use crate::records::Batches;
use crate::share::Acknowledgements;
use crate::window::Input;
use alloc::vec::Vec;
use alloc::{format, vec};

fn text(len: usize) -> Vec<u8> {
    (0u64..).flat_map(|i| format!("reading {} of {};", i * i % 9973, i % 7).into_bytes()).take(len).collect()
}

/// The frame that each back end writes.
fn frames(content: &[u8]) -> [Vec<u8>; 2] {
    [native::compress, portable::compress].map(|compress| {
        let mut frame = vec![0; content.len() + 100];
        let mut sink = Sink::new(&mut frame);
        compress(content, &mut sink).unwrap();
        let len = sink.finish().unwrap();
        frame.truncate(len);
        frame
    })
}

fn read<D: BlockDecoder>(frames: &mut OnHeap<D>, payload: &[u8], limit: usize) -> Result<Vec<u8>, Kind> {
    let (mut memory, mut content) = ([0; 1000], Vec::new());
    let (mut input, mut output) = (Input::new(payload, 0), Output::new(&mut memory, limit as u64));
    while frames.fill(&mut input, &mut output).map_err(|halt| halt.into_error(payload.len()).kind)? {
        content.extend(output.take(usize::MAX));
    }
    Ok(content)
}

fn read_with_both(payload: &[u8], limit: usize) -> [Result<Vec<u8>, Kind>; 2] {
    [
        read::<native::Decoder>(&mut OnHeap::new(), payload, limit),
        read::<portable::Decoder>(&mut OnHeap::new(), payload, limit),
    ]
}

#[track_caller]
fn assert_both(payload: &[u8], limit: usize, expected: Result<Vec<u8>, Kind>) {
    for result in read_with_both(payload, limit) {
        assert!(result == expected, "{:?}", result.map(|content| content.len()));
    }
}

/// A block that repeats the byte 7.
fn run(len: u32, is_last: bool) -> [u8; 4] {
    (7 << 24 | len << 3 | 2 | u32::from(is_last)).to_le_bytes()
}

#[test]
fn each_reads_what_both_write_up_to_the_limit() {
    for len in [0, 1, 2, 999, 1000, 1001, (128 << 10) - 1, 128 << 10, (128 << 10) + 1, 300_000] {
        let content = text(len);
        let frames = frames(&content);
        assert_both(&frames.concat(), 2 * len, Ok(content.repeat(2)));
        for frame in frames.iter().filter(|_| len > 0) {
            assert_both(frame, len - 1, Err(Kind::TooLarge { needed: len }));
        }
    }
}

#[test]
fn damage_never_gives_other_content() {
    let content = text(600);
    for frame in frames(&content) {
        for at in 0..frame.len() {
            assert_both(&frame[..at], 1000, Err(Kind::Truncated));
            for bit in 0..8 {
                let mut damaged = frame.clone();
                damaged[at] ^= 1 << bit;
                assert!(read_with_both(&damaged, 1000).iter().flatten().all(|read| *read == content), "{at}.{bit}");
            }
        }
    }
}

#[test]
fn windows_and_blocks_have_the_same_limits() {
    let frame = |window, len| [&header(0, window)[..], &run(len, true)].concat();
    assert_both(&frame(MAX_WINDOW_SIZE, 128 << 10), usize::MAX, Ok(vec![7; 128 << 10]));
    assert_both(&frame(MAX_WINDOW_SIZE + 1, 1), usize::MAX, Err(Kind::Unsupported));
    assert_both(&frame(MAX_WINDOW_SIZE, (128 << 10) + 1), usize::MAX, Err(Kind::InvalidData));
}

/// libzstd reports an error after 16 calls without progress.
#[test]
fn empty_blocks_are_progress() {
    let frame =
        [&header(0, MAX_BLOCK_SIZE)[..], &[0; 40 * BLOCK_HEADER_SIZE], &run(0, false).repeat(40), &run(1, true)]
            .concat();
    assert_both(&frame.repeat(40), 40, Ok(vec![7; 40]));
}

#[test]
fn the_output_limit_bounds_the_heap_of_libzstd() {
    let bomb = [&header(0, MAX_WINDOW_SIZE)[..], &run(128 << 10, false).repeat(10_000)].concat();
    for limit in [100, (1 << 20) + 1] {
        assert_both(&bomb, limit, Err(Kind::TooLarge { needed: limit + 1 }));
        let mut frames = OnHeap::<native::Decoder>::new();
        read(&mut frames, &bomb, limit).unwrap_err();
        let heap = frames.into_decoder().unwrap().heap();
        assert!(heap < 2 * limit + 700_000, "{heap} bytes for a limit of {limit}");
    }
}

#[test]
fn compressing_with_libzstd_takes_a_bounded_heap() {
    for (len, most) in [(100, 50_000), (16 << 10, 400_000), (8 << 20, 2_200_000)] {
        let mut context = zstd_safe::CCtx::create();
        native::compress_with(&mut context, &vec![0; len], &mut Sink::new(&mut [])).unwrap();
        assert!(context.sizeof() < most, "{} bytes for {len}", context.sizeof());
    }
}

#[test]
fn an_idle_decompressor_keeps_its_decoder_unless_the_window_is_large() {
    let mut memory = [0; 100];
    let mut decompressor = Decompressor::new(&mut memory, u64::MAX);
    for (window, is_kept) in [(2 << 20, !crate::wire::SMALL), (4 << 20, false), (MAX_BLOCK_SIZE, !crate::wire::SMALL)] {
        let frame = [&header(0, window)[..], &run(5, false), &run(5, true)].concat();
        for payload in [&frame[..], &frame[..frame.len() - 1]] {
            let mut input = payload;
            decompressor.start(Codec::Zstd).unwrap();
            while decompressor.fill(&mut input) == Ok(true) {}
            assert_eq!(decompressor.has_zstd_decoder(), is_kept, "after a payload with a window of {window}");
        }
        decompressor.start(Codec::Zstd).unwrap();
        assert_eq!(decompressor.fill(&mut &frame[..]), Ok(true));
        decompressor.start(Codec::None).unwrap();
        assert_eq!(decompressor.has_zstd_decoder(), is_kept, "after replacing a payload with a window of {window}");
    }
}

#[test]
fn a_failed_or_unfinished_payload_does_not_affect_the_next_one() {
    fn check<D: BlockDecoder>() {
        let content = text(3000);
        let mut kept = OnHeap::<D>::new();
        for frame in frames(&content) {
            for at in 0..frame.len() {
                let mut damaged = frame.clone();
                damaged[at] ^= 0x21;
                // The limit stops the third payload while the decoder has output ready.
                for (payload, limit) in [(&damaged[..], 3000), (&frame[..at], 3000), (&frame[..], at)] {
                    let expected = read(&mut OnHeap::<D>::new(), payload, limit);
                    assert!(read(&mut kept, payload, limit) == expected, "{at}");
                    kept.end_payload();
                    assert!(read(&mut kept, &frame, 3000).as_ref() == Ok(&content), "{at}");
                    kept.end_payload();
                }
            }
        }
    }
    check::<native::Decoder>();
    check::<portable::Decoder>();
}

#[test]
fn a_reused_context_compresses_like_a_new_one() {
    for len in [20_000, 100, 0, 5000, 300_000, 100] {
        let content = text(len);
        let mut frame = vec![0; len + 100];
        let mut sink = Sink::new(&mut frame);
        native::compress_with(&mut zstd_safe::CCtx::create(), &content, &mut sink).unwrap();
        let frame_len = sink.finish().unwrap();
        assert!(frames(&content)[0] == frame[..frame_len], "{len}");
    }
}

/// The reader stops at the last acquired record, before the end of the payload.
#[test]
fn a_share_consumer_leaves_no_large_window_behind() {
    let batch = include_bytes!("../../../tests/data/zstd/java-level19.batch");
    let offset = Batches::new(batch).next().unwrap().unwrap().base_offset();
    let ranges = [AcquiredRecords { first_offset: offset, last_offset: offset, ..Default::default() }];
    let partitions =
        [PartitionData { records: Some(batch[..].into()), acquired_records: (&ranges).into(), ..Default::default() }];
    let topics = [ShareFetchableTopicResponse { partitions: (&partitions).into(), ..Default::default() }];
    let mut body = Vec::new();
    ShareFetchResponse { responses: (&topics).into(), ..Default::default() }.append_to(1, &mut body).unwrap();
    let (_, partition) = ShareFetchResponseView::decode(&body, 1).unwrap().partitions().unwrap().next().unwrap();

    let mut memory = [0; 1000];
    let mut decompressor = Decompressor::new(&mut memory, u64::MAX);
    let mut reader = partition.acquired(&mut decompressor).unwrap();
    let mut acks = Acknowledgements::<2>::new();
    assert!(reader.next_record(&mut acks).unwrap().is_some());
    assert!(reader.next_record(&mut acks).unwrap().is_none());
    assert!(!decompressor.has_zstd_decoder());
}
