//! Compares `ChunkedEvents::feed` with `next` on a ShareFetch response. Fuzz targets use this file, too.

use super::chunks::{ResponseEvents, Seen};
use super::rng::Rng;
use kafka_view::compression::Decompressor;
use kafka_view::events::Next;
use kafka_view::messages::share_fetch::ShareFetchResponseEvent;
use kafka_view::records::{BatchEvent, RecordPart};
use kafka_view::{ReadError, Window};
use std::io::Read;

/// The memory of a reader, and the seed of its options, its skips and its pieces.
#[derive(Clone, Copy, Debug)]
pub struct Setup {
    pub window_len: usize,
    /// The memory for decompression, if any.
    pub codecs: Option<usize>,
    pub seed: u64,
}

/// An event, without what depends on where the pieces end.
#[derive(Debug, PartialEq)]
pub enum Entry {
    /// A struct, and the position after it.
    Struct(String, usize),
    Batch(Seen),
    LargeRecord {
        size: usize,
        offset: i64,
    },
    /// The joined pieces of a part of a large record, or of a raw field. `bytes` is empty if they were skipped.
    Content {
        part: Option<RecordPart>,
        len: usize,
        bytes: Vec<u8>,
    },
    /// How much an item needs is known only as far as it has arrived, so this has no size.
    RecordsTooLarge,
    StructTooLarge,
    Invalid(ReadError),
    End,
}

/// Reads a body of version 1 both ways, and panics at the first difference. Returns the events.
pub fn compare_feed_with_next(body: &[u8], setup: Setup) -> Vec<Entry> {
    let mut rng = Rng::new(setup.seed);
    let mut events = ResponseEvents::new(body.len(), 1).unwrap();
    if rng.one_in(2) {
        events = events.allow_large_records();
    }
    if rng.one_in(2) {
        events = events.allow_whole_batches();
    }
    if rng.one_in(16) {
        events = events.raw();
    }
    let expected = by_next(events.clone(), body, setup);
    let fed = by_feed(events, body, setup, &mut rng);
    let same = fed.iter().zip(&expected).take_while(|(fed, expected)| fed == expected).count();
    assert_eq!(fed.get(same), expected.get(same), "the first {same} events are the same: {setup:?}");
    expected
}

/// Reads through a window that is always filled up.
fn by_next(mut events: ResponseEvents, mut body: &[u8], setup: Setup) -> Vec<Entry> {
    let mut buffer = vec![0; setup.window_len];
    let mut window = Window::new(&mut buffer);
    let mut memory = vec![0; setup.codecs.unwrap_or(0)];
    let mut decompressor = Decompressor::new(&mut memory, 1 << 24);
    let mut transcript = Transcript::new(setup.seed);
    loop {
        let result = match setup.codecs {
            Some(_) => events.next_with(&mut window, &mut decompressor),
            None => events.next(&mut window),
        };
        match result {
            Ok(Next::More) => {
                let len = body.read(window.space()).unwrap();
                window.filled(len);
            }
            Ok(next) => transcript.add(&mut events, next),
            Err(error) => transcript.fail(error),
        }
        if let Some(Entry::End | Entry::Invalid(_) | Entry::StructTooLarge) = transcript.entries.last() {
            return transcript.entries;
        }
    }
}

/// Reads pieces of random lengths, some of which are empty.
fn by_feed(mut events: ResponseEvents, mut body: &[u8], setup: Setup, rng: &mut Rng) -> Vec<Entry> {
    let mut buffer = vec![0; setup.window_len];
    let mut window = Window::new(&mut buffer);
    let mut memory = vec![0; setup.codecs.unwrap_or(0)];
    let mut decompressor = Decompressor::new(&mut memory, 1 << 24);
    let mut transcript = Transcript::new(setup.seed);
    let most = [3, 70, 700, 3000, 100_000][rng.below(5)];
    while !body.is_empty() {
        let piece = body.split_off(..body.len().min(rng.below(most))).unwrap();
        let result = match setup.codecs {
            Some(_) => events.feed_with(piece, &mut window, &mut decompressor, |e, next| transcript.add(e, next)),
            None => events.feed(piece, &mut window, |e, next| transcript.add(e, next)),
        };
        if let Err(error) = result {
            transcript.fail(error);
        }
    }
    transcript.entries
}

/// Collects events, and skips the rest of a batch or a field after some of them.
struct Transcript {
    entries: Vec<Entry>,
    /// The number of bytes that later pieces add to the last entry.
    content_left: usize,
    rng: Rng,
}

impl Transcript {
    fn new(seed: u64) -> Self {
        Transcript { entries: Vec::new(), content_left: 0, rng: Rng::new(!seed) }
    }

    fn add(&mut self, events: &mut ResponseEvents, next: Next<'_, ShareFetchResponseEvent<'_>>) {
        let entry = match next {
            Next::Bytes { bytes, left } => return self.add_piece(events, None, bytes, left),
            Next::Records(Ok(BatchEvent::Piece { part, bytes, left })) => {
                return self.add_piece(events, Some(part), bytes, left);
            }
            Next::Event(event) => Entry::Struct(format!("{event:?}"), events.position()),
            Next::Records(Ok(BatchEvent::Begin(header))) => {
                Entry::Batch(Seen::Begin(header.base_offset(), header.size()))
            }
            Next::Records(Ok(BatchEvent::Record(record))) => Entry::Batch(Seen::record(&record)),
            Next::Records(Ok(BatchEvent::LargeRecord { size, numbers })) => {
                Entry::LargeRecord { size, offset: numbers.offset }
            }
            Next::Records(Ok(BatchEvent::Whole(batch))) => Entry::Batch(Seen::Whole(batch.as_bytes().to_vec())),
            Next::Records(Ok(BatchEvent::End)) => Entry::Batch(Seen::End),
            Next::Records(Err(ReadError::WindowTooSmall { .. })) => Entry::RecordsTooLarge,
            Next::Records(Err(error)) => Entry::Batch(Seen::Error(error)),
            Next::End => Entry::End,
            other => panic!("{other:?}"),
        };
        assert_eq!(self.content_left, 0, "a piece is missing before {entry:?}");
        let is_begin = matches!(entry, Entry::Batch(Seen::Begin(..)));
        self.entries.push(entry);
        // A tap that only verifies checksums skips each batch at its start.
        if is_begin && self.rng.one_in(5) || self.rng.one_in(60) {
            events.skip_batch();
        } else if self.rng.one_in(100) {
            events.skip();
        }
    }

    fn add_piece(&mut self, events: &mut ResponseEvents, part: Option<RecordPart>, piece: &[u8], left: usize) {
        let len = piece.len() + left;
        if self.content_left == 0 {
            self.entries.push(Entry::Content { part, len, bytes: Vec::new() });
            // Only the first piece is the same event both ways, so only it can cause a skip.
            match self.rng.below(20) {
                0 => return events.skip(),
                1 if part.is_some() => return events.skip_batch(),
                _ => self.content_left = len,
            }
        }
        assert_eq!(len, self.content_left);
        let Some(Entry::Content { bytes, .. }) = self.entries.last_mut() else { unreachable!() };
        bytes.extend(piece);
        self.content_left = left;
    }

    fn fail(&mut self, error: ReadError) {
        self.entries.push(match error {
            ReadError::WindowTooSmall { .. } => Entry::StructTooLarge,
            error => Entry::Invalid(error),
        });
    }
}
