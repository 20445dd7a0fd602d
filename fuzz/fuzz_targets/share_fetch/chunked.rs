//! Checks `ChunkedAcquiredReader`.

use super::generate::Response;
use super::log::Record;
use super::model::{Model, Outcome};
use super::{AMPLE, acks, assert_broker_error};
use kafka_view::compression::Decompressor;
use kafka_view::events::{ChunkedEvents, Next};
use kafka_view::messages::share_fetch::{ShareFetchResponseEvent as Event, ShareFetchResponseView};
use kafka_view::records::{BatchEvent, RecordPart};
use kafka_view::share::{AcknowledgeType as Type, Acknowledgements, ChunkedAcquiredReader, ShareError};
use kafka_view::{ErrorScope, ReadError, Window};
use std::mem::take;
use test_support::chunks::{Chunks, Peer};

/// Reads a response as the reader's documentation shows, and compares each partition with its model.
pub fn check<const N: usize>(
    response: &Response,
    models: &[Model],
    chunks: Chunks,
    window: &mut [u8],
    memory: &mut [u8],
) {
    let is_window_ample = window.len() >= response.body.len();
    let mut window = Window::new(window);
    let mut decompressor = Decompressor::new(memory, super::OUTPUT_LIMIT);
    let mut peer = Peer::new(&response.body, chunks);
    let mut events = ChunkedEvents::<ShareFetchResponseView<'_>>::new(response.body.len(), response.version)
        .expect("the version exists");
    let mut reader = ChunkedAcquiredReader::<N>::new();
    let mut acks = Acknowledgements::<AMPLE>::new();
    let mut partitions = response.partitions.iter().zip(models);
    let mut candidates = Candidates::default();
    let mut outcome = Outcome::default();
    let mut request_error = None;
    let mut partition_error = None;
    loop {
        let next = match events.next_with(&mut window, &mut decompressor) {
            Err(ReadError::WindowTooSmall { .. }) if !is_window_ample => return,
            next => next.expect("the response is valid"),
        };
        match reader.observe(&events, &next) {
            Ok(Some(event)) => candidates.add(event),
            Ok(None) => {}
            Err(ShareError::Broker(error)) if error.scope == ErrorScope::Request => request_error = Some(error),
            Err(ShareError::Broker(error)) => partition_error = Some(error),
            Err(error) => outcome.errors.push(error),
        }
        while let Some(range) = reader.next_range(&mut acks) {
            for record in candidates.records.iter().filter(|record| range.offsets().contains(&record.offset)) {
                outcome.deliveries.push((record.clone(), range.delivery_count));
            }
            acks.add(range.offsets(), Type::ACCEPT).expect("there is room");
        }
        match next {
            Next::Event(Event::PartitionData(part)) if part.is_end() => {
                let (partition, model) = partitions.next().expect("the response has another partition");
                assert_eq!((reader.topic_id().0, reader.partition_index()), (partition.topic_id, partition.index));
                let scope = ErrorScope::Partition { index: partition.index };
                assert_broker_error(partition_error.take(), scope, partition.error_code);
                outcome.acks = acks::list(&acks);
                check_partition(model, &take(&mut outcome), N == AMPLE, is_window_ample);
                acks.clear();
                candidates.records.clear();
            }
            Next::More => peer.send(&mut window),
            Next::End => break,
            _ => {}
        }
    }
    assert!(partitions.next().is_none());
    assert_broker_error(request_error, ErrorScope::Request, response.error_code);
}

fn check_partition(model: &Model, outcome: &Outcome, has_ample_runs: bool, is_window_ample: bool) {
    model.assert_safe(outcome);
    let lacks_memory = !is_window_ample && outcome.errors.iter().any(ShareError::is_configuration);
    if lacks_memory || !model.applies_to_chunks() {
        return;
    }
    let has_batch_error = outcome.errors.iter().any(|error| *error != ShareError::InvalidRange);
    assert_eq!(has_batch_error, model.corrupt_entries() > 0, "{:?}", outcome.errors);
    if has_ample_runs {
        model.assert_equal(outcome);
    } else if !has_batch_error {
        // Confirmed ranges may span gaps, but contain the same records.
        let deliveries = model.calls.iter().filter_map(|call| call.result.as_ref().ok()?.as_ref());
        assert!(deliveries.eq(&outcome.deliveries), "{:?}", outcome.deliveries);
    }
}

/// The unconfirmed records of a partition. Large ones are put together from their pieces.
#[derive(Default)]
struct Candidates {
    records: Vec<Record>,
    part: Vec<u8>,
}

impl Candidates {
    fn add(&mut self, event: BatchEvent<'_>) {
        match event {
            BatchEvent::Record(record) => self.begin_record(record.into()),
            BatchEvent::LargeRecord { numbers, .. } => self.begin_record(numbers.into()),
            BatchEvent::Piece { part, bytes, left } => {
                self.part.extend(bytes);
                if left == 0 {
                    self.end_part(part);
                }
            }
            _ => panic!("{event:?} belongs to no candidate"),
        }
    }

    fn begin_record(&mut self, record: Record) {
        // An offset that comes again voids the candidates from that offset on.
        self.records.truncate(self.records.partition_point(|earlier| earlier.offset < record.offset));
        self.records.push(record);
        self.part.clear();
    }

    fn end_part(&mut self, part: RecordPart) {
        let record = self.records.last_mut().expect("a piece follows its record");
        let bytes = take(&mut self.part);
        match part {
            RecordPart::Key => record.key = Some(bytes),
            RecordPart::Value => record.value = Some(bytes),
            RecordPart::HeaderKey => record.headers.push((bytes, None)),
            RecordPart::HeaderValue => record.headers.last_mut().expect("a value follows its key").1 = Some(bytes),
        }
    }
}
