//! Every reader of records reads the batches of real producers, without allocating.

use crate::guard::armed;
use crate::readme::work;
use kafka_view::compression::Decompressor;
use kafka_view::events::{ChunkedEvents, Next};
use kafka_view::messages::share_fetch::{
    AcquiredRecords, PartitionData, ShareFetchResponse, ShareFetchResponseView, ShareFetchableTopicResponse,
};
use kafka_view::records::{BatchEvent, BatchHeader, Batches, ChunkedPayload, Record, RecordBatch};
use kafka_view::share::{AcknowledgeType, Acknowledgements, AcquiredRecord, ChunkedAcquiredReader, ShareError};
use kafka_view::{Window, frame};
use std::io::Read as _;
use test_support::content::{ZSTD_BATCHES, zstd_batch};

/// Holds each compressed block of the batches, but not the larger batches as a whole.
const WINDOW_LEN: usize = 22_000;

/// A batch, and its content as libzstd decompresses it.
struct Case {
    batch: RecordBatch<'static>,
    content: Vec<u8>,
}

impl Case {
    fn new(bytes: &'static [u8]) -> Self {
        let batch = Batches::new(bytes).next().unwrap().unwrap();
        Case { batch, content: zstd::decode_all(batch.payload()).unwrap() }
    }

    fn all() -> impl Iterator<Item = Self> {
        ZSTD_BATCHES.into_iter().map(|(_, bytes)| Case::new(bytes))
    }

    fn records(&self) -> impl Iterator<Item = Record<'_>> {
        self.batch.records_in(&self.content).unwrap().map(Result::unwrap)
    }
}

/// A response without its length, with a partition for each batch. All records are acquired.
fn response<const N: usize>(cases: [&Case; N]) -> Vec<u8> {
    let acquired = cases.map(|Case { batch, .. }| {
        [AcquiredRecords { first_offset: batch.base_offset(), last_offset: batch.last_offset(), ..Default::default() }]
    });
    let partitions: [_; N] = std::array::from_fn(|index| PartitionData {
        partition_index: index as i32,
        records: Some(cases[index].batch.as_bytes().into()),
        acquired_records: (&acquired[index]).into(),
        ..Default::default()
    });
    let topics = [ShareFetchableTopicResponse { partitions: (&partitions).into(), ..Default::default() }];
    let response = ShareFetchResponse { responses: (&topics).into(), ..Default::default() };
    let mut out = vec![0; 1 << 20];
    let len = frame::encode_response(&response, 1, 0, &mut out).unwrap();
    out[frame::PREFIX..len].to_vec()
}

#[derive(Debug, Default, PartialEq)]
struct Outcome {
    accepted: usize,
    released: usize,
    reports: usize,
}

/// Runs the example's `work`, which must deliver these records, and may report only configuration errors.
fn deliver<'a>(response: &[u8], memory_len: usize, mut expected: impl Iterator<Item = Record<'a>>) -> Outcome {
    let mut memory = vec![0; memory_len];
    let mut outcome = Outcome::default();
    let process = |acquired: &AcquiredRecord<'_>| {
        assert_eq!(Some(acquired.record), expected.next());
        AcknowledgeType::ACCEPT
    };
    let report = |_, _, error: ShareError| {
        assert!(error.is_configuration());
        outcome.reports += 1;
    };
    let result = armed(|| {
        work(response, 1, &mut Decompressor::new(&mut memory, 16 << 20), process, report, |topic| {
            for range in topic.partitions.iter().flat_map(|partition| partition.acknowledgement_batches.iter()) {
                let count = (range.first_offset..=range.last_offset).count();
                match range.acknowledge_types.iter().next().map(AcknowledgeType) {
                    Some(AcknowledgeType::ACCEPT) => outcome.accepted += count,
                    Some(AcknowledgeType::RELEASE) => outcome.released += count,
                    other => panic!("{other:?}"),
                }
            }
        })
    });
    assert_eq!(result.is_err(), outcome.reports > 0, "{result:?}");
    outcome
}

#[test]
fn the_readmes_loop() {
    for case in Case::all() {
        let outcome = deliver(&response([&case]), case.content.len(), case.records());
        assert_eq!(outcome, Outcome { accepted: case.records().count(), released: 0, reports: 0 });
    }
}

#[test]
fn the_readmes_loop_releases_what_does_not_fit_and_continues() {
    let large = Case::new(zstd_batch("java-busy"));
    let small = Case::new(zstd_batch("librdkafka-16k"));
    let outcome = deliver(&response([&large, &small]), 20_000, small.records());
    assert_eq!(outcome, Outcome { accepted: small.records().count(), released: large.records().count(), reports: 1 });
}

/// Receives one TCP segment.
fn receive(socket: &mut &[u8], window: &mut Window<'_>) {
    let len = socket.take(1460).read(window.space()).unwrap();
    assert!(len > 0);
    window.filled(len);
}

#[test]
fn a_response_in_chunks() {
    for case in Case::all() {
        let response = response([&case]);
        let mut socket = &response[5..]; // after the correlation ID and an empty tag section
        let mut received = vec![0; WINDOW_LEN];
        let mut memory = vec![0; case.content.len()];
        let mut expected = case.records();
        let mut confirmed = 0;
        armed(|| {
            let mut window = Window::new(&mut received);
            let mut decompressor = Decompressor::new(&mut memory, 16 << 20);
            let mut events = ChunkedEvents::<ShareFetchResponseView>::new(socket.len(), 1).unwrap();
            let mut reader = ChunkedAcquiredReader::<4>::new();
            let mut acks = Acknowledgements::<4>::new();
            loop {
                let next = events.next_with(&mut window, &mut decompressor).unwrap();
                if let Some(BatchEvent::Record(record)) = reader.observe(&events, &next).unwrap() {
                    assert_eq!(Some(record), expected.next());
                }
                while let Some(range) = reader.next_range(&mut acks) {
                    confirmed += range.offsets().count();
                }
                match next {
                    Next::More => receive(&mut socket, &mut window),
                    Next::End => break,
                    _ => {}
                }
            }
        });
        assert_eq!((expected.next(), confirmed), (None, case.records().count()));
    }
}

/// The client's heap-free consumers read batches this way.
#[test]
fn a_payload_in_chunks() {
    for case in Case::all() {
        let (header, mut socket) = BatchHeader::decode_prefix(case.batch.as_bytes()).unwrap();
        let mut received = vec![0; WINDOW_LEN];
        let mut memory = vec![0; case.content.len()];
        let mut content = Vec::with_capacity(case.content.len());
        armed(|| {
            let mut window = Window::new(&mut received);
            let mut decompressor = Decompressor::new(&mut memory, 16 << 20);
            let mut payload = ChunkedPayload::new(&header);
            while let Some(piece) = payload.decompress(&mut window, &mut decompressor).unwrap() {
                content.extend_from_slice(piece);
                if piece.is_empty() {
                    receive(&mut socket, &mut window);
                }
            }
            payload.verify_crc().unwrap();
        });
        assert!(content == case.content);
    }
}
