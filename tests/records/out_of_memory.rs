//! A zstd window that cannot be allocated says nothing about the records.
//!
//! `cargo test -p kafka-view` runs this with the feature `zstd`, and `cargo test --workspace` with `zstd-native`.

use super::share::{batch, response};
use crate::readme::work;
use crate::support::chunks::{Chunks, Peer};
use crate::support::small_heap::{RECORD_COUNT, large_window_batch, with_small_heap};
use kafka_view::compression::{Codec, DecompressErrorKind, Decompressor};
use kafka_view::events::{ChunkedEvents, Next};
use kafka_view::messages::share_fetch::ShareFetchResponseView;
use kafka_view::share::{AcknowledgeType, AcquiredRecord, ChunkedAcquiredReader, ShareError};
use kafka_view::{ReadError, Window};

const MEMORY: usize = 256 << 10;
const LIMIT: u64 = 1 << 30;

/// The large batch, and one more record after it.
fn body() -> Vec<u8> {
    response(&[large_window_batch(), batch(&[RECORD_COUNT], Codec::None)].concat(), &[(0, RECORD_COUNT)])
}

/// Returns the offsets that the example's `work` has processed, and its result.
fn run_readme() -> (Vec<i64>, Result<(), ShareError>) {
    let content = [&[0; 5], &body()[..]].concat(); // a correlation ID and an empty tag section
    let mut memory = vec![0; MEMORY];
    let mut processed = Vec::new();
    let process = |record: &AcquiredRecord<'_>| {
        processed.push(record.offset);
        AcknowledgeType::ACCEPT
    };
    let result = work(&content, 1, &mut Decompressor::new(&mut memory, LIMIT), process, |_, _, _| (), |_| ());
    (processed, result)
}

#[track_caller]
fn assert_stops_the_member(error: ShareError) {
    let ShareError::Batch(ReadError::Decompress(cause)) = error else { panic!("{error}") };
    assert_eq!(cause.kind, DecompressErrorKind::OutOfMemory);
    assert!(error.is_configuration());
}

#[test]
fn the_batch_is_intact() {
    assert_eq!(run_readme(), (Vec::from_iter(0..=RECORD_COUNT), Ok(())));
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux's memory limits")]
fn the_readmes_loop_finishes_the_response_and_returns_a_configuration_error() {
    with_small_heap(|| {
        let (processed, result) = run_readme();
        assert_stops_the_member(result.unwrap_err());
        assert_eq!(processed.last(), Some(&RECORD_COUNT));
    });
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux's memory limits")]
fn a_chunked_reader_returns_a_configuration_error() {
    with_small_heap(|| {
        let body = body();
        let mut peer = Peer::new(&body, Chunks::Of(100));
        let mut buffer = [0; 512];
        let mut window = Window::new(&mut buffer);
        let mut memory = vec![0; MEMORY];
        let mut decompressor = Decompressor::new(&mut memory, LIMIT);
        let mut events = ChunkedEvents::<ShareFetchResponseView<'_>>::new(body.len(), 1).unwrap();
        let mut acquired = ChunkedAcquiredReader::<4>::new();
        let mut errors = Vec::new();
        loop {
            let next = events.next_with(&mut window, &mut decompressor).unwrap();
            errors.extend(acquired.observe(&events, &next).err());
            match next {
                Next::More => peer.send(&mut window),
                Next::End => break,
                _ => {}
            }
        }
        let [error] = errors[..] else { panic!("{errors:?}") };
        assert_stops_the_member(error);
    });
}

#[test]
fn only_a_lack_of_memory_a_limit_or_a_codec_stops_a_member() {
    use DecompressErrorKind::*;
    for kind in [Unavailable(Codec::Zstd), TooLarge { needed: 1 }, MemoryTooSmall { needed: 1 }, OutOfMemory] {
        assert!(kind.is_configuration(), "{kind}");
    }
    for kind in [Truncated, InvalidHeader, InvalidData, Unsupported, ChecksumMismatch, SizeMismatch, Interrupted] {
        assert!(!kind.is_configuration(), "{kind}");
    }
}
