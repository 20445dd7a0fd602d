//! Predicts what a member finds in a partition, with a loop over its parsed batches and records.

use super::acks::{self, Ack};
use super::fault::Fault;
use super::log::{Batch, Item, Log, Record, int64};
use super::response::{Acquired, Partition};
use kafka_view::share::AcknowledgeType as Type;
use std::collections::VecDeque;

/// The model of a partition.
pub struct Model<'a> {
    pub partition: &'a Partition<'a>,
    pub log: Log<'a>,
    /// The valid ranges, without overlaps.
    pub ranges: Vec<Acquired>,
    pub findings: Vec<Finding>,
}

/// What a member finds next.
#[derive(Debug, PartialEq)]
pub enum Finding {
    /// Offsets that the reader acknowledges, because it returns no record for them.
    Missing(Ack),
    Record(Delivery),
    Fault(Fault),
    /// The released offsets have reached a truncated batch at this position. Only `ShareDelivery` reports that.
    Truncated {
        start: usize,
    },
}

/// A record and its delivery count.
pub type Delivery = (Record, i16);

/// The result of reading a partition to its end, and accepting every record.
#[derive(Debug, Default, PartialEq)]
pub struct Outcome {
    pub deliveries: Vec<Delivery>,
    pub acks: Vec<Ack>,
    pub invalid_ranges: usize,
}

impl<'a> Model<'a> {
    pub fn new(partition: &'a Partition<'a>, log: Log<'a>) -> Self {
        let pending = disjoint_ranges(&partition.ranges);
        let ranges = pending.iter().flatten().copied().collect();
        let mut member = Member { pending, missing: Type::GAP, findings: Vec::new() };
        member.read(&log.entries);
        member.release_rest(log.truncated, partition.records.len());
        Model { partition, log, ranges, findings: member.findings }
    }

    pub fn outcome(&self) -> Outcome {
        let mut outcome = Outcome::default();
        for finding in &self.findings {
            match finding {
                Finding::Missing(ack) => acks::append(&mut outcome.acks, ack.clone()),
                Finding::Record(delivery @ (record, _)) => {
                    acks::append(&mut outcome.acks, (record.offset..=record.offset, Type::ACCEPT));
                    outcome.deliveries.push(delivery.clone());
                }
                Finding::Fault(Fault::InvalidRange) => outcome.invalid_ranges += 1,
                Finding::Fault(_) | Finding::Truncated { .. } => {}
            }
        }
        outcome
    }

    /// Checks what every reader promises, so that a mistake which a model shares with the library still shows.
    pub fn assert_safe(&self, outcome: &Outcome) {
        let acquired: Vec<_> = self.ranges.iter().map(|range| (range.first..=range.last, Type::ACCEPT)).collect();
        assert_eq!(acks::offsets(&outcome.acks), acks::offsets(&acquired), "each acquired offset is acknowledged");
        assert!(outcome.deliveries.is_sorted_by(|one, next| one.0.offset < next.0.offset));
        let items = || self.batches().filter(|batch| !batch.is_control).flat_map(|batch| &batch.items);
        let mut later_items = items();
        for (record, delivery_count) in &outcome.deliveries {
            assert!(later_items.any(|item| item.record() == Ok(record)), "no intact batch contains {record:?}");
            let range = self.ranges.iter().find(|range| (range.first..=range.last).contains(&record.offset));
            assert_eq!(range.map(|range| range.delivery_count), Some(*delivery_count));
        }
        if self.is_ordered() {
            for offset in items().flat_map(Item::offset) {
                let is_delivered =
                    outcome.deliveries.binary_search_by_key(&offset, |(record, _)| record.offset).is_ok();
                let is_kept = matches!(acks::type_at(&outcome.acks, offset), None | Some(Type::RELEASE));
                assert!(is_delivered || is_kept, "the record at {offset} is lost");
            }
        }
    }

    /// Whether a reader that cannot look ahead, and does not know the ranges yet, has to agree with the model.
    pub fn applies_to_chunks(&self) -> bool {
        self.is_ordered() && self.batches().all(|batch| batch.first_fault().is_none())
    }

    /// Whether all offsets ascend, and each record lies within its batch.
    fn is_ordered(&self) -> bool {
        let mut previous = -1;
        for batch in self.batches() {
            if batch.base_offset <= previous || batch.last_offset < batch.base_offset {
                return false;
            }
            for offset in batch.items.iter().flat_map(Item::offset) {
                if offset <= previous || offset > batch.last_offset {
                    return false;
                }
                previous = offset;
            }
            previous = batch.last_offset;
        }
        true
    }

    fn batches(&self) -> impl Iterator<Item = &Batch<'a>> {
        self.log.entries.iter().flatten()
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
fn trusted_batches<'a>(mut entries: &'a [Option<Batch<'a>>]) -> Vec<Result<&'a Batch<'a>, Fault>> {
    let mut batches = Vec::new();
    let mut previous_last = -1;
    while let Some(entry) = entries.split_off_first() {
        let next = entries.iter().enumerate().find_map(|(position, entry)| Some((position, entry.as_ref()?)));
        batches.push(match (entry, next) {
            (None, _) => Err(Fault::Malformed),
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
    findings: Vec<Finding>,
}

impl Member {
    fn read(&mut self, entries: &[Option<Batch<'_>>]) {
        for batch in trusted_batches(entries) {
            if self.pending_through(i64::MAX).is_none() {
                break;
            }
            if let Err(fault) = batch.and_then(|batch| self.read_batch(batch)) {
                self.findings.push(Finding::Fault(fault));
                self.missing = Type::RELEASE;
            }
        }
    }

    /// Releases the offsets after the last whole batch.
    fn release_rest(&mut self, mut truncated: Option<&[u8]>, field_len: usize) {
        while let Some(range) = self.take_through(i64::MAX) {
            self.findings.push(Finding::Missing((range.first..=range.last, Type::RELEASE)));
            if let Some(entry) = truncated.take_if(|entry| int64(entry, 0) <= range.last) {
                self.findings.push(Finding::Truncated { start: field_len - entry.len() });
            }
        }
    }

    fn read_batch(&mut self, batch: &Batch<'_>) -> Result<(), Fault> {
        for item in &batch.items {
            if batch.is_control || self.pending_through(batch.last_offset).is_none() {
                break;
            }
            // Offsets are trusted to ascend within a batch. A record after one with a higher offset is never delivered.
            let offset = item.offset()?;
            self.pass_missing(offset.saturating_sub(1).min(batch.last_offset));
            if self.pending_through(batch.last_offset).is_none() {
                break;
            }
            let Some(range) = self.take_through(offset) else { continue };
            match item.record() {
                Ok(record) => self.findings.push(Finding::Record((record.clone(), range.delivery_count))),
                Err(fault) => self.release_record(offset, fault)?,
            }
        }
        self.pass_missing(batch.last_offset);
        Ok(())
    }

    /// A record that is too large for the memory is released alone. Any other fault ends its batch.
    fn release_record(&mut self, offset: i64, fault: Fault) -> Result<(), Fault> {
        self.findings.push(Finding::Missing((offset..=offset, Type::RELEASE)));
        if fault != Fault::Memory {
            return Err(fault);
        }
        self.findings.push(Finding::Fault(fault));
        Ok(())
    }

    /// Acknowledges the pending offsets up to and including `last`.
    fn pass_missing(&mut self, last: i64) {
        while let Some(range) = self.take_through(last) {
            self.findings.push(Finding::Missing((range.first..=range.last, self.missing)));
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
            self.findings.push(Finding::Fault(Fault::InvalidRange));
        }
        self.pending[0].filter(|range| range.first <= last)
    }
}
