//! Matches the buffered records with the acquired offsets, and hands them over.

use super::state::{ACK_RANGES, AcquiredRange, EXPIRED, Locks, Receipt, ShareConsumer, SharePartition};
use crate::fetched::{ConsumeError, Problem, Unreadable};
use core::ops::Deref;
use kafka_view::records::Record;
use kafka_view::share::AcknowledgeType;

/// A record that this member has acquired. It dereferences to the [`Record`], and borrows from the consumer.
#[derive(Clone, Copy, Debug, PartialEq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub struct Acquired<'a> {
    /// The name of the topic.
    pub topic: &'a str,
    /// The index of the partition.
    pub partition: i32,
    /// The number of deliveries so far, including this one.
    pub delivery_count: i16,
    /// What to acknowledge it with.
    pub receipt: Receipt,
    /// The offset, timestamp, key, value and headers.
    pub record: Record<'a>,
}

impl<'a> Deref for Acquired<'a> {
    type Target = Record<'a>;

    #[inline]
    fn deref(&self) -> &Record<'a> {
        &self.record
    }
}

/// What a look at the next acquired offset of a partition has led to, unless it has to wait.
#[derive(PartialEq)]
enum Step {
    /// Its record is next in the buffer.
    Ready,
    Again,
}

impl ShareConsumer<'_> {
    /// Takes the next record. Unless you acknowledge it before its lock expires, it is delivered again.
    /// After `None`, advance the consumer. It may have records, but first send what must not wait for another job.
    ///
    /// # Errors
    ///
    /// After [`ConsumeError::Unreadable`], you hold the records: see [`unreadable`](Self::unreadable). After other errors, the
    /// consumer tries again with a backoff.
    pub fn poll(&mut self) -> Result<Option<Acquired<'_>>, ConsumeError> {
        if self.is_ready() { self.take().map(Some) } else { Ok(None) }
    }

    /// Whether [`poll`](Self::poll) returns a record or an error. If not, the consumer acquires records.
    #[inline(never)]
    pub fn is_ready(&mut self) -> bool {
        let has_record = self.prepare() && !self.is_held_back && !self.pace.needs_round();
        self.wants_records = !(has_record || self.fetcher.has_error());
        !self.wants_records
    }

    /// Takes the receipt for the latest [`ConsumeError::Unreadable`]. Reject it, or release it to a member that can read it.
    /// A record that is [too large](Unreadable::TooLarge) can be [read in pieces](super::PieceReader).
    pub fn unreadable(&mut self) -> Option<Receipt> {
        self.unreadable.take()
    }

    /// Takes what [`is_ready`](Self::is_ready) found.
    #[inline(never)]
    pub(crate) fn take(&mut self) -> Result<Acquired<'_>, ConsumeError> {
        let slot = self.fetcher.field.buffer.front().filter(|_| self.fetcher.error.is_none()).unwrap_or(usize::MAX);
        let first = self.next_range(slot).map(|range| range.first.get());
        let Some(receipt) = first.and_then(|first| self.hand_over(slot, first)) else {
            self.unreadable = self.next_unreadable.take().or(self.unreadable);
            return Err(self.fetcher.error.take().unwrap_or(self.fetcher.cluster.cause().into()));
        };
        let (topics, offset) = (&self.fetcher.cluster.topics, receipt.first_offset);
        match self.fetcher.field.buffer.pop(offset) {
            Ok((record, _)) => {
                let Receipt { partition, delivery_count, .. } = receipt;
                Ok(Acquired { topic: topics.name(receipt.topic), partition, delivery_count, receipt, record })
            }
            Err((cause, _)) => {
                if let Some(cursor) = self.fetcher.cursors.get_mut(slot) {
                    cursor.restart(offset, -1);
                }
                self.unreadable = Some(receipt);
                Err(Problem::Unreadable(cause, offset).at(topics, slot, offset))
            }
        }
    }

    #[inline(never)]
    pub(super) fn next_range(&self, slot: usize) -> Option<&AcquiredRange> {
        self.ranges.get(self.partitions.get(slot)?.unread.clone())?.first()
    }

    /// Passes other members' records and offsets without a record. Returns whether an acquired record is next in the buffer.
    #[inline(never)]
    pub(super) fn prepare(&mut self) -> bool {
        if self.is_closing {
            return false;
        }
        while let Some(slot) = self.fetcher.field.buffer.front() {
            match self.step(slot, true) {
                Some(Step::Again) => {}
                step => return step.is_some(),
            }
        }
        for slot in 0..self.len() {
            while self.step(slot, false).is_some() {}
        }
        false
    }

    /// Deals with the next acquired offset of a partition. Either the next record is the partition's, or the buffer is empty.
    #[inline(never)]
    fn step(&mut self, slot: usize, is_buffered: bool) -> Option<Step> {
        self.check_cursor(slot)?;
        let Some(&range) = self.next_range(slot) else {
            self.fetcher.field.buffer.discard(slot);
            return is_buffered.then_some(Step::Again);
        };
        let partition = self.partitions.get(slot)?;
        let gives_up = matches!(partition.locks, Locks::Ending | Locks::Lost) && !range.is_redelivered();
        if gives_up && partition.locks == Locks::Ending && self.fetcher.cluster.is_due(partition.locked_until) {
            self.expire(slot)
        } else if partition.locks.await_renewal() || !partition.queued.has_room() {
            None
        } else if gives_up {
            self.pass(slot, i64::MAX, AcknowledgeType::RELEASE)
        } else if is_buffered {
            self.match_record(slot, range.first.get())
        } else {
            self.find_record(slot, range)
        }
    }

    /// Returns `None` if an error comes first, or while a response is adding ranges or records to the partition.
    fn check_cursor(&mut self, slot: usize) -> Option<()> {
        let fetcher = &mut self.fetcher;
        let cursor =
            fetcher.cursors.get_mut(slot).filter(|cursor| cursor.socket.is_none() && fetcher.error.is_none())?;
        if let Some(problem) = cursor.problem.take_if(|problem| matches!(problem, Problem::Refused(_))) {
            fetcher.error = Some(problem.at(&fetcher.cluster.topics, slot, -1));
            return None;
        }
        Some(())
    }

    /// Compares the next record in the buffer with the acquired offset `first`.
    fn match_record(&mut self, slot: usize, first: i64) -> Option<Step> {
        let buffer = &mut self.fetcher.field.buffer;
        match buffer.peek_offset() {
            Some(next) if next == first => Some(Step::Ready),
            Some(next) if next > first => self.pass_gap(slot, next),
            Some(_) if buffer.skip().is_some() => Some(Step::Again), // it is another member's
            _ => {
                buffer.discard(slot);
                self.fetcher.cursors.get_mut(slot)?.restart(first, -1);
                self.fail(slot, Unreadable::Inconsistent, first)
            }
        }
    }

    /// Decides on the first offset of a range, for which the buffer has no record.
    fn find_record(&mut self, slot: usize, range: AcquiredRange) -> Option<Step> {
        let (first, is_at_leader) = (range.first.get(), self.is_at_leader(slot));
        let cursor = self.fetcher.cursors.get_mut(slot)?;
        let next = cursor.progress.offset;
        if next > first {
            self.pass_gap(slot, next)
        } else if let Some((cause, last)) = cursor.progress.failure.filter(|(_, last)| *last >= first) {
            // Like any record, it waits for the end of the current job, when its lock is checked again.
            if self.wants_records { self.fail(slot, cause, last) } else { None }
        } else if cursor.problem.take().is_some() || !(is_at_leader || range.is_redelivered()) {
            // The record is deleted, or has a new leader. Redelivered ones after it may still be there.
            self.pass(slot, if range.is_redelivered() { first } else { i64::MAX }, AcknowledgeType::RELEASE)
        } else {
            cursor.restart(first, -1); // for a Fetch
            None
        }
    }

    /// Passes the offsets below `next`, which have no record.
    fn pass_gap(&mut self, slot: usize, next: i64) -> Option<Step> {
        match self.fetcher.cursors.get(slot)?.progress.failure {
            // No checksum covers a base offset. If batches contradict each other, a gap could hide records for good.
            Some((cause @ Unreadable::Inconsistent, _)) => self.fail(slot, cause, next - 1),
            _ => self.pass(slot, next - 1, AcknowledgeType::GAP),
        }
    }

    /// Takes the offsets of the next range, through `last` at most.
    #[inline(never)]
    fn take_offsets(&mut self, slot: usize, last: i64) -> Option<Receipt> {
        let (partition, found) = (self.partitions.get_mut(slot)?, self.fetcher.cluster.topics.partitions().get(slot)?);
        let range = self.ranges.get_mut(partition.unread.start)?;
        let (first_offset, last_offset) = (range.first.get(), range.last.get().min(last));
        range.first.set(last_offset + 1);
        partition.unread.start += usize::from(last_offset == range.last.get());
        Some(Receipt {
            slot,
            lease: partition.lease.wrapping_sub((partition.locks == Locks::Lost).into()),
            topic: found.topic,
            partition: found.index,
            delivery_count: range.delivery_count.get(),
            first_offset,
            last_offset,
        })
    }

    /// Takes offsets that the application has to acknowledge.
    fn hand_over(&mut self, slot: usize, last: i64) -> Option<Receipt> {
        let partition = self.partitions.get_mut(slot)?;
        if partition.locks != Locks::Lost {
            let session = self.sessions.get_mut(partition.socket?)?;
            (partition.held, session.held_until) =
                (partition.held.saturating_add(1), session.held_until.max(partition.locked_until));
        }
        self.pace.hand_over(self.fetcher.cluster.now());
        self.take_offsets(slot, last)
    }

    /// Acknowledges offsets that the application does not see.
    fn pass(&mut self, slot: usize, last: i64, mut kind: AcknowledgeType) -> Option<Step> {
        // The application may just have finished an earlier delivery of this offset. A release must not replace that.
        let (first, queued) = (self.next_range(slot)?.first.get(), &self.partitions.get(slot)?.queued);
        if kind == AcknowledgeType::RELEASE && queued.iter().any(|(offsets, _)| *offsets.end() >= first) {
            return None;
        }
        let Receipt { first_offset, last_offset, .. } = self.take_offsets(slot, last)?;
        let SharePartition { queued, locks, .. } = self.partitions.get_mut(slot)?;
        if *locks == Locks::Lost {
            return Some(Step::Again);
        }
        // There can be a gap after every record. Accepting one affects no record, and lets its neighbors merge.
        if kind == AcknowledgeType::GAP && queued.len() > ACK_RANGES / 2 {
            kind = AcknowledgeType::ACCEPT;
        }
        queued.add(first_offset..=last_offset, kind).ok().map(|()| Step::Again)
    }

    #[inline(never)]
    fn fail(&mut self, slot: usize, cause: Unreadable, last: i64) -> Option<Step> {
        let receipt = self.hand_over(slot, last)?;
        let error = Problem::Unreadable(cause, receipt.last_offset).at(
            &self.fetcher.cluster.topics,
            slot,
            receipt.first_offset,
        );
        (self.fetcher.error, self.next_unreadable) = (Some(error), Some(receipt));
        self.wants_records = false; // or this round would acquire more, whose locks would run during the job
        None
    }

    /// Reports first deliveries whose locks have expired, and which another member may have by now.
    fn expire(&mut self, slot: usize) -> Option<Step> {
        self.unsent.is_none().then_some(())?;
        self.unsent = Some((self.take_offsets(slot, i64::MAX)?, AcknowledgeType::RELEASE, EXPIRED));
        Some(Step::Again)
    }
}
