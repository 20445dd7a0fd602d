//! Predicts which offsets `ChunkedAcquiredReader` confirms.
//!
//! That depends on what the member skips, and on the records that came from a corrupt batch before its checksum. So the
//! prediction starts from the events that have arrived, after comparing them with the log.
//!
//! [`Prediction`] follows the reader's own rules, so it finds a mistake in their implementation, but not a wrong rule. Three checks
//! are independent of those rules: [`Arrivals::assert_match`] compares the events with the log, `Model::assert_safe` checks every
//! outcome, and `chunked` compares a completely read partition with `Model::outcome` where that model applies.

use super::acks::Ack;
use super::fault::Fault;
use super::log::{self, Batch};
use kafka_view::ReadError;
use kafka_view::compression::Codec;
use kafka_view::records::BatchEvent;
use kafka_view::share::AcknowledgeType as Type;

/// The events of a records field, by entry.
#[derive(Default)]
pub struct Arrivals(Vec<Arrival>);

#[derive(Debug, Default)]
struct Arrival {
    stage: Stage,
    /// The offsets of the records that have begun.
    offsets: Vec<i64>,
    /// The indices in `offsets` of the records that were too large for the window, and came as an error.
    unread: Vec<usize>,
    /// Whether one of the unread records is malformed.
    has_passed_a_fault: bool,
    /// Whether the last of the records came in pieces. It then counts as complete only if the entry has no interruption.
    ends_in_pieces: bool,
    interruption: Option<Interruption>,
}

#[derive(Debug, Default, PartialEq)]
enum Stage {
    /// Not even the header could be read.
    #[default]
    Unread,
    Open,
    Verified,
    Corrupt,
}

/// Why the remaining records of an entry have not arrived.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Interruption {
    Fault(Fault),
    Skip,
}

impl Arrivals {
    /// Adds an event, and returns the fault that a reader has to report for it.
    pub fn add(&mut self, event: &Result<BatchEvent<'_>, ReadError>, entries: &[Option<Batch<'_>>]) -> Option<Fault> {
        if matches!(event, Err(ReadError::Decode(error)) if error.is_incomplete()) {
            return None;
        }
        if self.open().is_none() {
            self.0.push(Arrival::default());
        }
        let entry = entries[self.0.len() - 1].as_ref();
        self.0.last_mut().expect("an entry has begun").add(event, entry)
    }

    /// Notes a call of `skip_batch`, which has no effect after the last record of a batch.
    pub fn skip_batch(&mut self, entries: &[Option<Batch<'_>>]) {
        let count = entries[..self.0.len()].last().and_then(|entry| Some(entry.as_ref()?.stated_count().unwrap_or(1)));
        if let (Some(arrival), Some(count)) = (self.open(), count) {
            let is_read = arrival.offsets.len() as i32 == count && !arrival.ends_in_pieces;
            if !is_read {
                arrival.interruption.get_or_insert(Interruption::Skip);
            }
        }
    }

    /// Whether the window, the decompressor and the member have let all intact records arrive.
    pub fn are_complete(&self) -> bool {
        self.0.iter().all(|arrival| {
            arrival.unread.is_empty()
                && matches!(arrival.interruption, None | Some(Interruption::Fault(Fault::Malformed)))
        })
    }

    /// Whether an unread record was malformed. The log and the plain loops end its batch there, but the events continue.
    pub fn has_passed_a_fault(&self) -> bool {
        self.0.iter().any(|arrival| arrival.has_passed_a_fault)
    }

    /// Compares the events with the log. They must not have been skipped.
    pub fn assert_match(&self, entries: &[Option<Batch<'_>>], window_len: usize) {
        assert_eq!(self.0.len(), entries.len());
        for (arrival, entry) in self.0.iter().zip(entries) {
            match entry {
                Some(batch) => arrival.assert_matches(batch, window_len),
                None => assert_eq!(arrival.stage, Stage::Unread),
            }
        }
    }

    pub fn predict(&self, entries: &[Option<Batch<'_>>]) -> Prediction {
        let mut prediction = Prediction::new();
        for (arrival, entry) in self.0.iter().zip(entries) {
            match entry {
                Some(batch) if arrival.stage != Stage::Unread => prediction.add(batch, arrival),
                _ => prediction.give_up_after(prediction.seen),
            }
        }
        prediction
    }

    fn open(&mut self) -> Option<&mut Arrival> {
        self.0.last_mut().filter(|arrival| arrival.stage == Stage::Open)
    }
}

impl Arrival {
    fn add(&mut self, event: &Result<BatchEvent<'_>, ReadError>, entry: Option<&Batch<'_>>) -> Option<Fault> {
        if let (Err(ReadError::WindowTooSmall { needed }), Some(batch)) = (event, entry)
            && let Some(record) = batch.plain_record(self.offsets.len())
        {
            assert_eq!(*needed, record.len());
            self.has_passed_a_fault |= log::read_record(batch.bytes, record).is_none();
            self.unread.push(self.offsets.len());
            self.offsets.push(batch.offset_of(record).expect("invalid numbers are another error"));
            return Some(Fault::Window);
        }
        match event.map_err(Fault::of) {
            Ok(BatchEvent::Begin(_)) => self.stage = Stage::Open,
            Ok(BatchEvent::Record(record)) => {
                self.offsets.push(record.offset);
                self.ends_in_pieces = false;
            }
            Ok(BatchEvent::LargeRecord { numbers, .. }) => {
                self.offsets.push(numbers.offset);
                self.ends_in_pieces = true;
            }
            Ok(BatchEvent::Whole(batch)) => {
                let has_valid_codec =
                    batch.magic() == 2 || matches!(batch.codec(), Codec::Gzip | Codec::Snappy | Codec::Lz4);
                let fault = if has_valid_codec { Fault::Codec } else { Fault::Malformed };
                self.interruption = Some(Interruption::Fault(fault));
                return Some(fault);
            }
            Ok(BatchEvent::End) => self.stage = Stage::Verified,
            Ok(_) => {}
            Err(Fault::Checksum) => self.stage = Stage::Corrupt,
            Err(fault) => self.interruption = Some(Interruption::Fault(fault)),
        }
        event.err().map(Fault::of)
    }

    fn assert_matches(&self, batch: &Batch<'_>, window_len: usize) {
        assert_eq!(self.stage, if batch.is_intact { Stage::Verified } else { Stage::Corrupt });
        if !batch.is_intact || self.has_passed_a_fault {
            return;
        }
        let expected = Vec::from_iter(batch.leading_records().map(|record| record.offset));
        match self.interruption {
            None => assert_eq!((&self.offsets, None), (&expected, batch.first_fault())),
            Some(Interruption::Fault(Fault::Codec)) => assert!(batch.is_compressed()),
            Some(Interruption::Fault(Fault::Window)) => {
                assert!((batch.is_compressed() || batch.stated_count().is_none()) && batch.bytes.len() > window_len)
            }
            Some(_) => {
                assert!(batch.first_fault().is_some(), "{self:?}");
                let begun = self.offsets.strip_prefix(&expected[..]).expect("the records before a fault arrive");
                assert!(begun.len() <= usize::from(self.ends_in_pieces), "{self:?}");
            }
        }
    }
}

/// What a reader with unlimited room knows about the offsets of a partition.
pub struct Prediction {
    /// Confirmed records as `ACCEPT`, and offsets without a record as `GAP`. All other offsets are released.
    pub known: Vec<Ack>,
    /// The offsets of the records that `observe` returns.
    pub candidates: Vec<i64>,
    /// The number of batches that contradict the one before.
    pub order_faults: usize,
    /// The number of entries that were given up, at least in part, and of unread records.
    pub failures: usize,
    /// The last offset that has passed.
    seen: i64,
    /// The same, before the latest verified batch.
    before_previous: i64,
    /// The last offset in the header of that batch.
    previous_last: i64,
    /// Whether records may have been missed after `seen`.
    has_missed: bool,
}

impl Prediction {
    fn new() -> Self {
        Prediction {
            known: Vec::new(),
            candidates: Vec::new(),
            order_faults: 0,
            failures: 0,
            seen: -1,
            before_previous: -1,
            previous_last: -1,
            has_missed: false,
        }
    }

    fn add(&mut self, batch: &Batch<'_>, arrival: &Arrival) {
        if batch.base_offset <= self.previous_last {
            self.order_faults += 1;
            self.previous_last = self.before_previous;
            self.give_up_after(self.before_previous);
            return;
        }
        let before_batch = self.seen;
        let mut before_record = self.seen;
        for (index, &offset) in arrival.offsets.iter().enumerate() {
            before_record = self.seen;
            if !batch.is_control && self.seen < offset && offset <= batch.last_offset {
                self.pass_missing(offset - 1);
                if arrival.unread.contains(&index) {
                    self.failures += 1;
                } else {
                    self.known.push((offset..=offset, Type::ACCEPT));
                    self.candidates.push(offset);
                }
                self.seen = offset;
            }
        }
        if arrival.stage != Stage::Verified {
            self.give_up_after(before_batch);
            return;
        }
        match arrival.interruption {
            None => self.pass_missing(batch.last_offset),
            Some(Interruption::Skip) if batch.is_control => self.pass_missing(batch.last_offset),
            Some(_) if arrival.ends_in_pieces => self.give_up_after(before_record),
            Some(_) => self.give_up_after(self.seen),
        }
        self.before_previous = before_batch;
        self.previous_last = self.previous_last.max(batch.last_offset);
    }

    /// Passes offsets without a record. They are a gap, unless records were missed or the member still holds a void candidate.
    fn pass_missing(&mut self, last: i64) {
        let has_void_candidate = self.candidates.last().is_some_and(|offset| *offset > self.seen);
        if self.seen < last && !self.has_missed && !has_void_candidate {
            self.known.push((self.seen + 1..=last, Type::GAP));
        }
        self.seen = self.seen.max(last);
        self.has_missed = false;
    }

    fn give_up_after(&mut self, last: i64) {
        self.known.retain(|(offsets, _)| *offsets.end() <= last);
        self.seen = last;
        self.has_missed = true;
        self.failures += 1;
    }
}
