//! Hands over records, and the errors that follow them.

use super::config::Reset;
use super::state::Consumer;
use crate::fetched::{ConsumeError, Problem};
use core::ops::Deref;
use kafka_view::records::Record;

/// A record with its origin. It dereferences to the [`Record`], and borrows from the consumer.
#[derive(Clone, Copy, Debug, PartialEq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub struct Fetched<'a> {
    /// The name of the topic.
    pub topic: &'a str,
    /// The index of the partition.
    pub partition: i32,
    /// The offset, timestamp, key, value and headers.
    pub record: Record<'a>,
}

impl<'a> Deref for Fetched<'a> {
    type Target = Record<'a>;

    #[inline]
    fn deref(&self) -> &Record<'a> {
        &self.record
    }
}

impl Consumer<'_> {
    /// Takes the next record, and moves the position past it. After `None`, advance the consumer.
    ///
    /// # Errors
    ///
    /// A partition's error follows its earlier records, and the other partitions go on. Unless [`Reset`] applies, the position
    /// stays, and the consumer tries again after a backoff.
    #[cfg_attr(target_pointer_width = "64", inline(always))]
    pub fn poll(&mut self) -> Result<Option<Fetched<'_>>, ConsumeError> {
        if self.is_ready() { self.take().map(Some) } else { Ok(None) }
    }

    /// Whether [`poll`](Self::poll) returns a record or an error. Like polling, it makes the consumer fetch.
    #[inline]
    pub fn is_ready(&mut self) -> bool {
        (self.wants_records, self.has_new_start) = (true, false);
        self.fetcher.field.buffer.front().is_some() || self.find_error()
    }

    /// Gives up the records of a [`ConsumeError::Unreadable`], and continues after them. Other errors change nothing.
    pub fn skip(&mut self, error: &ConsumeError) {
        let ConsumeError::Unreadable { topic, partition, first_offset, last_offset, .. } = *error else { return };
        let Some(slot) = self.fetcher.cluster.topics.find_partition(topic.slot, partition) else { return };
        if let (Some(partition), Some(cursor)) = (self.partitions.get(slot), self.fetcher.cursors.get_mut(slot)) {
            if partition.start.is_none() && partition.position.0 == first_offset {
                cursor.backoff.until = 0;
                self.move_to(slot, last_offset.saturating_add(1), -1);
            }
        }
    }

    /// Takes what [`is_ready`](Self::is_ready) found.
    #[cfg_attr(target_pointer_width = "64", inline(always))]
    pub(crate) fn take(&mut self) -> Result<Fetched<'_>, ConsumeError> {
        let fetcher = &mut self.fetcher;
        let slot = fetcher.field.buffer.front().filter(|_| fetcher.error.is_none()).unwrap_or(usize::MAX);
        let (Some(partition), Some(&found)) =
            (self.partitions.get_mut(slot), fetcher.cluster.topics.partitions().get(slot))
        else {
            return Err(fetcher.error.take().unwrap_or(fetcher.cluster.cause().into()));
        };
        let (offset, leader_epoch) = partition.position;
        match fetcher.field.buffer.pop(offset) {
            Ok((record, leader_epoch)) => {
                partition.position = (record.offset + 1, leader_epoch);
                Ok(Fetched { topic: fetcher.cluster.topics.name(found.topic), partition: found.index, record })
            }
            Err((cause, last_offset)) => {
                if let Some(cursor) = fetcher.cursors.get_mut(slot) {
                    cursor.restart(offset, leader_epoch);
                    fetcher.cluster.backoff(&mut cursor.backoff);
                }
                Err(Problem::Unreadable(cause, last_offset).at(&fetcher.cluster.topics, slot, offset))
            }
        }
    }

    /// Deals with the problems of partitions while no record is waiting, until one has to be reported.
    #[inline(never)]
    pub(super) fn find_error(&mut self) -> bool {
        self.settle_positions();
        for slot in 0..self.len() {
            if self.fetcher.error.is_none() {
                self.resolve_problem(slot);
            }
        }
        self.fetcher.has_error()
    }

    fn resolve_problem(&mut self, slot: usize) -> Option<()> {
        let cursor = self.fetcher.cursors.get_mut(slot)?;
        let unreadable =
            cursor.progress.failure.take().map(|(cause, last_offset)| Problem::Unreadable(cause, last_offset));
        let (problem, offset) = (cursor.problem.take().or(unreadable)?, cursor.progress.offset);
        cursor.socket = None;
        self.fetcher.cluster.backoff(&mut cursor.backoff);
        let is_reported = match (problem, self.config.reset.start()) {
            // The leader never had our epoch. The next Fetch compares an earlier one.
            (Problem::Truncated { end_offset, leader_epoch }, _) if end_offset >= offset => {
                self.move_to(slot, offset, leader_epoch);
                false
            }
            (Problem::Truncated { end_offset, leader_epoch }, _) if self.config.reset != Reset::Fail => {
                self.move_to(slot, end_offset, leader_epoch);
                self.config.report_resets
            }
            (Problem::OutOfRange, Some(start)) => {
                self.restart(slot, start);
                self.config.report_resets
            }
            _ => true,
        };
        self.fetcher.error = is_reported.then(|| problem.at(&self.fetcher.cluster.topics, slot, offset));
        Some(())
    }
}
