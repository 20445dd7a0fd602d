//! Predicts what a member finds in a partition, with a loop over its parsed batches and records.

use super::acks::{self, Ack};
use super::generate::{Acquired, Partition};
use super::log::{self, Batch, Item, Log, Record};
use kafka_view::share::{AcknowledgeType as Type, ShareError};
use kafka_view::{DecodeErrorKind, ReadError};
use std::collections::VecDeque;

/// The model of a partition.
pub struct Model {
    entries: Vec<Option<Batch>>,
    ranges: Vec<Acquired>,
    /// The calls of `next_record`, up to the first one that returns `None`.
    pub calls: Vec<Call>,
    /// The index of the call that first releases offsets of a truncated batch. Only `ShareDelivery` reports that.
    pub truncated_call: Option<usize>,
}

pub struct Call {
    /// The offsets that the reader acknowledges during the call.
    pub acks: Vec<Ack>,
    pub result: Result<Option<Delivery>, Fault>,
}

/// A record and its delivery count.
pub type Delivery = (Record, i16);

/// The kinds of [`ShareError`] that the model tells apart.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Fault {
    Checksum,
    Unreadable,
    BatchOrder,
    InvalidRange,
}

impl From<ShareError> for Fault {
    fn from(error: ShareError) -> Self {
        match error {
            ShareError::Batch(ReadError::Decode(error)) if error.kind == DecodeErrorKind::CrcMismatch => {
                Fault::Checksum
            }
            ShareError::Batch(_) => Fault::Unreadable,
            ShareError::BatchOrder => Fault::BatchOrder,
            ShareError::InvalidRange => Fault::InvalidRange,
            _ => panic!("reading records cannot fail with {error:?}"),
        }
    }
}

/// The result of reading a partition to its end, and accepting every record.
#[derive(Default)]
pub struct Outcome {
    pub deliveries: Vec<Delivery>,
    pub acks: Vec<Ack>,
    pub errors: Vec<ShareError>,
}

impl Model {
    pub fn new(partition: &Partition, memory: &mut [u8]) -> Self {
        let Log { entries, truncated_offset } = log::parse(&partition.records, memory);
        let pending = disjoint_ranges(&partition.ranges);
        let ranges = pending.iter().flatten().copied().collect();
        let mut member = Member { pending, missing: Type::GAP, acks: Vec::new(), calls: Vec::new() };
        member.read(&entries);
        let truncated_call = member.release_rest(truncated_offset);
        Model { entries, ranges, calls: member.calls, truncated_call }
    }

    /// Checks that a reader has delivered and acknowledged the same as the model.
    pub fn assert_equal(&self, outcome: &Outcome) {
        let mut deliveries = Vec::new();
        let mut acks = Vec::new();
        for call in &self.calls {
            acks.extend_from_slice(&call.acks);
            if let Ok(Some(delivery @ (record, _))) = &call.result {
                acks.push((record.offset..=record.offset, Type::ACCEPT));
                deliveries.push(delivery.clone());
            }
        }
        assert_eq!(outcome.deliveries, deliveries);
        assert_eq!(outcome.acks, acks::merged(acks));
    }

    /// Checks what holds even for a reader that releases more than the model, for example for lack of memory.
    pub fn assert_safe(&self, outcome: &Outcome) {
        let acquired: Vec<_> = self.ranges.iter().map(|range| (range.first..=range.last, Type::ACCEPT)).collect();
        assert_eq!(acks::offsets(&outcome.acks), acks::offsets(&acquired), "each acquired offset is acknowledged");
        assert!(outcome.deliveries.is_sorted_by(|one, next| one.0.offset < next.0.offset));
        let items: Vec<_> = self.batches().filter(|batch| !batch.is_control).flat_map(|batch| &batch.items).collect();
        for (record, delivery_count) in &outcome.deliveries {
            let is_intact = items.iter().any(|item| matches!(item, Item::Record(intact) if intact == record));
            assert!(is_intact, "no intact batch contains {record:?}");
            let range = self.ranges.iter().find(|range| (range.first..=range.last).contains(&record.offset));
            assert_eq!(range.map(|range| range.delivery_count), Some(*delivery_count));
        }
        if self.is_ordered() {
            for offset in items.iter().filter_map(|item| item.offset()) {
                let is_delivered =
                    outcome.deliveries.binary_search_by_key(&offset, |(record, _)| record.offset).is_ok();
                let is_kept = matches!(acks::type_at(&outcome.acks, offset), None | Some(Type::RELEASE));
                assert!(is_delivered || is_kept, "the record at {offset} is lost");
            }
        }
        let invalid = self.calls.iter().filter(|call| matches!(call.result, Err(Fault::InvalidRange))).count();
        assert_eq!(outcome.errors.iter().filter(|error| **error == ShareError::InvalidRange).count(), invalid);
    }

    /// Whether a reader that cannot look ahead, and does not know the ranges yet, has to agree with the model.
    pub fn applies_to_chunks(&self) -> bool {
        let is_valid = |batch: &Batch| batch.items.iter().all(|item| matches!(item, Item::Record(_)));
        self.is_ordered() && self.batches().all(|batch| is_valid(batch) && !batch.is_wrapper)
    }

    /// The number of entries with an invalid length, magic or checksum.
    pub fn corrupt_entries(&self) -> usize {
        self.entries.len() - self.batches().filter(|batch| batch.is_intact).count()
    }

    /// Whether all offsets ascend, and each record lies within its batch.
    fn is_ordered(&self) -> bool {
        let mut previous = -1;
        for batch in self.batches() {
            if batch.base_offset <= previous || batch.last_offset < batch.base_offset {
                return false;
            }
            for offset in batch.items.iter().filter_map(Item::offset) {
                if offset <= previous || offset > batch.last_offset {
                    return false;
                }
                previous = offset;
            }
            previous = batch.last_offset;
        }
        true
    }

    fn batches(&self) -> impl Iterator<Item = &Batch> {
        self.entries.iter().flatten()
    }
}

/// Removes empty ranges, and the offsets that an earlier range contains. `None` is a range that is negative, reversed or out of order.
fn disjoint_ranges(ranges: &[Acquired]) -> VecDeque<Option<Acquired>> {
    let mut disjoint = VecDeque::new();
    let mut previous_first = 0;
    let mut covered = -1;
    for range in ranges {
        if i128::from(range.last) + 1 == i128::from(range.first) {
            continue;
        }
        if range.first < previous_first || range.last < range.first {
            disjoint.push_back(None);
            continue;
        }
        previous_first = range.first;
        if range.last > covered {
            disjoint.push_back(Some(Acquired { first: range.first.max(covered + 1), ..*range }));
            covered = range.last;
        }
    }
    disjoint
}

/// Replaces the batches that cannot be trusted with faults. Two batches that contradict each other become one fault.
fn trusted_batches(mut entries: &[Option<Batch>]) -> Vec<Result<&Batch, Fault>> {
    let mut batches = Vec::new();
    let mut previous_last = -1;
    while let Some(entry) = entries.split_off_first() {
        let next = entries.iter().enumerate().find_map(|(position, entry)| Some((position, entry.as_ref()?)));
        batches.push(match (entry, next) {
            (None, _) => Err(Fault::Unreadable),
            (Some(batch), _) if !batch.is_intact => Err(Fault::Checksum),
            (Some(batch), _) if batch.base_offset <= previous_last => Err(Fault::BatchOrder),
            (Some(batch), Some((position, next))) if next.base_offset <= batch.last_offset => {
                entries = &entries[position + 1..];
                Err(Fault::BatchOrder)
            }
            (Some(batch), _) => {
                previous_last = batch.last_offset;
                Ok(batch)
            }
        });
    }
    batches
}

/// A member that reads only as far as its acquired offsets reach, so it notices no fault beyond them.
struct Member {
    /// The offsets that are neither delivered nor acknowledged yet.
    pending: VecDeque<Option<Acquired>>,
    /// How to acknowledge offsets without a record: released after a fault, and otherwise as gaps.
    missing: Type,
    acks: Vec<Ack>,
    calls: Vec<Call>,
}

impl Member {
    fn read(&mut self, entries: &[Option<Batch>]) {
        for batch in trusted_batches(entries) {
            if self.pending_through(i64::MAX).is_none() {
                break;
            }
            if let Err(fault) = batch.and_then(|batch| self.read_batch(batch)) {
                self.end_call(Err(fault));
                self.missing = Type::RELEASE;
            }
        }
    }

    /// Releases the offsets after the last whole batch. Returns the index of the first call that reaches `truncated_offset`.
    fn release_rest(&mut self, truncated_offset: Option<i64>) -> Option<usize> {
        let mut truncated_call = None;
        while let Some(range) = self.take_through(i64::MAX) {
            self.acks.push((range.first..=range.last, Type::RELEASE));
            if truncated_offset.is_some_and(|offset| offset <= range.last) {
                truncated_call.get_or_insert(self.calls.len());
            }
        }
        self.end_call(Ok(None));
        truncated_call
    }

    fn read_batch(&mut self, batch: &Batch) -> Result<(), Fault> {
        for item in &batch.items {
            if batch.is_control || self.pending_through(batch.last_offset).is_none() {
                break;
            }
            // Offsets are trusted to ascend within a batch. A record after one with a higher offset is never delivered.
            let offset = item.offset().ok_or(Fault::Unreadable)?;
            self.pass_missing(offset.saturating_sub(1).min(batch.last_offset));
            if self.pending_through(batch.last_offset).is_none() {
                break;
            }
            match (item, self.take_through(offset)) {
                (Item::Record(record), Some(range)) => self.end_call(Ok(Some((record.clone(), range.delivery_count)))),
                (Item::Record(_) | Item::Damaged { is_whole: true, .. }, None) => {}
                (_, Some(_)) => {
                    self.acks.push((offset..=offset, Type::RELEASE));
                    return Err(Fault::Unreadable);
                }
                (_, None) => return Err(Fault::Unreadable),
            }
        }
        self.pass_missing(batch.last_offset);
        Ok(())
    }

    /// Acknowledges the pending offsets up to and including `last`.
    fn pass_missing(&mut self, last: i64) {
        while let Some(range) = self.take_through(last) {
            self.acks.push((range.first..=range.last, self.missing));
        }
        self.missing = Type::GAP;
    }

    /// Removes the offsets up to and including `last` from the first pending range, and returns them.
    fn take_through(&mut self, last: i64) -> Option<Acquired> {
        let range = self.pending_through(last)?;
        self.pending.pop_front();
        if last < range.last {
            self.pending.push_front(Some(Acquired { first: last + 1, ..range }));
        }
        Some(Acquired { last: last.min(range.last), ..range })
    }

    /// Returns the first pending range, unless it starts after `last`. Reports the invalid ranges before it.
    fn pending_through(&mut self, last: i64) -> Option<Acquired> {
        while self.pending.front()?.is_none() {
            self.pending.pop_front();
            self.end_call(Err(Fault::InvalidRange));
        }
        self.pending[0].filter(|range| range.first <= last)
    }

    fn end_call(&mut self, result: Result<Option<Delivery>, Fault>) {
        self.calls.push(Call { acks: std::mem::take(&mut self.acks), result });
    }
}
