//! Checks `ChunkedAcquiredReader`.

use super::acks::{self, Ack};
use super::arrivals::Arrivals;
use super::batches;
use super::fault::Fault;
use super::log::Record;
use super::model::{Model, Outcome};
use super::response::Acquired;
use super::settings::{Settings, Skip};
use kafka_view::compression::{Codec, Decompressor};
use kafka_view::events::{ChunkedEvents, Next};
use kafka_view::messages::share_fetch::{ShareFetchResponseEvent as Event, ShareFetchResponseView};
use kafka_view::records::{BatchEvent, RecordPart};
use kafka_view::share::{AcknowledgeType as Type, Acknowledgements, AcquiredRange, ChunkedAcquiredReader, ShareError};
use kafka_view::{ErrorCode, ErrorScope, ReadError, Window};
use std::mem::take;
use test_support::chunks::Peer;

/// More ranges than a generated partition needs.
const AMPLE: usize = 2048;

pub fn check(
    body: &[u8],
    failure: Option<Fault>,
    models: &[Model<'_>],
    decompressor: &mut Decompressor<'_>,
    settings: &Settings,
) {
    let check_events =
        if settings.capacity_choice.is_multiple_of(2) { check_events::<AMPLE> } else { check_events::<2> };
    check_events(body, failure, models, decompressor, settings);
}

/// Reads a response as the reader's documentation shows, and compares each partition with its model.
fn check_events<const N: usize>(
    body: &[u8],
    failure: Option<Fault>,
    mut models: &[Model<'_>],
    decompressor: &mut Decompressor<'_>,
    settings: &Settings,
) {
    let window_len = settings.window_len.unwrap_or(body.len());
    let mut memory = vec![0; window_len];
    let mut window = Window::new(&mut memory);
    let mut peer = Peer::new(body, settings.chunks);
    let mut events =
        ChunkedEvents::<ShareFetchResponseView<'_>>::new(body.len(), settings.version).expect("the version exists");
    if settings.allows_large_records() {
        events = events.allow_large_records();
    }
    if settings.allows_whole_batches() {
        events = events.allow_whole_batches();
    }
    let mut reader = ChunkedAcquiredReader::<N>::default();
    let mut acks = Acknowledgements::<AMPLE>::new();
    let mut observed = Observed::default();
    let mut request_error = None;
    let mut event_count = 0;
    let mut received_len = 0;
    loop {
        let next = match settings.memory_len {
            0 => events.next(&mut window),
            _ => events.next_with(&mut window, decompressor),
        };
        let next = match next {
            Err(ReadError::WindowTooSmall { needed }) => {
                let position = received_len - window.unread().len();
                assert_window_too_small(needed, window_len, &body[position..], models);
                return;
            }
            next => next.expect("the response is valid"),
        };
        match next {
            Next::Records(Ok(BatchEvent::Whole(batch))) => {
                assert!(settings.allows_whole_batches() && batch.codec() != Codec::None, "{batch:?}");
                assert!(batch.magic() < 2 || settings.memory_len == 0 || !batch.codec().can_decompress(), "{batch:?}");
            }
            Next::Records(Ok(BatchEvent::LargeRecord { .. } | BatchEvent::Piece { .. })) => {
                assert!(settings.allows_large_records());
            }
            _ => {}
        }
        match (reader.observe(&events, &next), &next) {
            (result, Next::Records(event)) => observed.add(event, result, &models[0]),
            (Err(error), Next::Event(Event::ShareFetchResponse(_))) => {
                assert_eq!(request_error.replace(Fault::of(error)), None);
            }
            (Err(ShareError::Broker(error)), _) => observed.refuse(error.scope, error.code, ErrorCode::NONE),
            (Err(ShareError::Acknowledge(error)), _) => observed.refuse(error.scope, ErrorCode::NONE, error.code),
            (
                Err(ShareError::FetchAndAcknowledge { partition_index: index, error_code, acknowledge_error_code }),
                _,
            ) => {
                assert!(!error_code.is_ok() && !acknowledge_error_code.is_ok());
                observed.refuse(ErrorScope::Partition { index }, error_code, acknowledge_error_code);
            }
            (Err(ShareError::InvalidRange), _) => observed.outcome.invalid_ranges += 1,
            (result, _) => assert_eq!(result, Ok(None)),
        }
        while let Some(range) = reader.next_range(&mut acks) {
            observed.confirm(range);
            acks.add(range.offsets(), Type::ACCEPT).expect("there is room");
        }
        match next {
            // Skipping a batch without records may or may not drop a payload.
            Next::Records(Ok(BatchEvent::Begin(header))) if header.records_count() == Some(0) => {}
            Next::Records(_) => {
                if settings.skip == Some(Skip::Batch { after: event_count }) {
                    events.skip_batch();
                    observed.arrivals.skip_batch(&models[0].log.entries);
                    observed.has_skipped = true;
                } else if settings.skip == Some(Skip::Field { after: event_count }) {
                    events.skip();
                    observed.has_skipped = true;
                }
                event_count += 1;
            }
            Next::Event(Event::PartitionData(part)) if part.is_end() => {
                let model = models.split_off_first().expect("the response has another partition");
                assert_eq!(reader.topic_id().0, model.partition.topic_id);
                assert_eq!(reader.partition_index(), model.partition.index);
                observed.outcome.acks = acks::list(&acks);
                take(&mut observed).compare(model, N, window_len);
                acks.clear();
            }
            Next::More => {
                let unread_len = window.unread().len();
                peer.send(&mut window);
                received_len += window.unread().len() - unread_len;
            }
            Next::End => break,
            _ => {}
        }
    }
    assert!(models.is_empty());
    assert_eq!(request_error, failure);
}

/// Checks a `WindowTooSmall` that stops the whole response. `rest` is the part of the body that has not been consumed.
///
/// In a records field, this error must come as `Next::Records` instead, so that the response continues.
fn assert_window_too_small(needed: usize, window_len: usize, rest: &[u8], models: &[Model<'_>]) {
    assert!(needed > window_len, "{needed} bytes fit into a window of {window_len}");
    assert!(needed <= rest.len(), "{needed} bytes are needed, but only {} are left", rest.len());
    let is_in_records = models.iter().any(|model| model.partition.records.as_ptr_range().contains(&rest.as_ptr()));
    assert!(!is_in_records, "a records field has stopped the response");
}

/// What the events and the reader have returned for a partition.
#[derive(Default)]
struct Observed {
    /// The scope, the code of the fetch, and the code of the acknowledgements.
    refusal: Option<(ErrorScope, i16, i16)>,
    arrivals: Arrivals,
    has_skipped: bool,
    candidates: Candidates,
    order_faults: usize,
    outcome: Outcome,
}

impl Observed {
    /// Adds an event of the records field, and the result of `observe` for it.
    fn add(
        &mut self,
        event: &Result<BatchEvent<'_>, ReadError>,
        result: Result<Option<BatchEvent<'_>>, ShareError>,
        model: &Model<'_>,
    ) {
        let fault = self.arrivals.add(event, &model.log.entries);
        match result {
            Err(ShareError::BatchOrder) => self.order_faults += 1,
            _ => assert_eq!(result.err().map(Fault::of), fault, "{event:?}"),
        }
        match result {
            Ok(Some(candidate)) => self.candidates.add(candidate),
            Err(ShareError::Batch(error)) if !self.arrivals.has_passed_a_fault() => {
                batches::assert_reported(model.partition.records, error);
            }
            _ => {}
        }
    }

    fn refuse(&mut self, scope: ErrorScope, fetch: ErrorCode, acknowledge: ErrorCode) {
        assert_eq!(self.refusal.replace((scope, fetch.0, acknowledge.0)), None);
    }

    fn confirm(&mut self, range: AcquiredRange) {
        for record in self.candidates.records.iter().filter(|record| range.offsets().contains(&record.offset)) {
            self.outcome.deliveries.push((record.clone(), range.delivery_count));
        }
    }

    /// `capacity` is the number of runs that the reader remembers.
    fn compare(&self, model: &Model<'_>, capacity: usize, window_len: usize) {
        let scope = ErrorScope::Partition { index: model.partition.index };
        let codes = (model.partition.error_code, model.partition.acknowledge_error_code);
        assert_eq!(self.refusal, (codes != (0, 0)).then_some((scope, codes.0, codes.1)));
        if !self.has_skipped {
            self.arrivals.assert_match(&model.log.entries, window_len);
        }
        if !self.arrivals.has_passed_a_fault() {
            model.assert_safe(&self.outcome);
        }

        let prediction = self.arrivals.predict(&model.log.entries);
        assert_eq!(self.candidates.offsets, prediction.candidates);
        assert_eq!(self.order_faults, prediction.order_faults);
        let expected = acknowledged(&model.ranges, &prediction.known);
        if capacity == AMPLE {
            assert_eq!(self.outcome.acks, expected);
        } else if prediction.failures < capacity {
            acks::assert_only_gaps_differ(&expected, &self.outcome.acks);
        }

        let in_memory = model.outcome();
        assert_eq!(self.outcome.invalid_ranges, in_memory.invalid_ranges);
        if capacity == AMPLE && !self.has_skipped && self.arrivals.are_complete() && model.applies_to_chunks() {
            assert_eq!(self.outcome, in_memory);
        } else {
            model.assert_safe(&in_memory);
        }
    }
}

/// Gives each acquired offset its known type, and releases the others.
fn acknowledged(ranges: &[Acquired], known: &[Ack]) -> Vec<Ack> {
    let mut acks = Vec::new();
    for range in ranges {
        let mut done = range.first - 1;
        while done < range.last {
            let (last, kind) = match known.get(known.partition_point(|(offsets, _)| *offsets.end() <= done)) {
                Some((offsets, kind)) if offsets.contains(&(done + 1)) => (*offsets.end(), *kind),
                Some((offsets, _)) => (offsets.start() - 1, Type::RELEASE),
                None => (range.last, Type::RELEASE),
            };
            acks::append(&mut acks, (done + 1..=last.min(range.last), kind));
            done = last;
        }
    }
    acks
}

/// The unconfirmed records of a partition. Large ones are put together from their pieces.
#[derive(Default)]
struct Candidates {
    records: Vec<Record>,
    part: Vec<u8>,
    /// The offsets of all candidates so far, including the void ones.
    offsets: Vec<i64>,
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
        self.offsets.push(record.offset);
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
