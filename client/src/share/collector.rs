//! Hands acquired records over to the application, and accepts their acknowledgements.
//!
//! `matching.rs` decides what happens to each acquired offset, and the collector carries that out. It issues a [`Receipt`] for
//! each record, and acknowledges gaps and released records itself.

use super::acks::{AckResult, MAX_ACK_RANGES};
use super::application::ApplicationState;
use super::locks::LockState;
use super::matching::{self, AcquiredOffsetAction, RecordBufferFront};
use super::ranges::AcquiredRange;
use super::receipt::{Acknowledged, LOCK_EXPIRED, Receipt, SESSION_LOST};
use super::sessions::ShareSessions;
use crate::cluster::{Brokers, TopicCache};
use crate::error::Error;
use crate::fetched::{ConsumeError, FetchPosition, PartitionError, Unreadable};
use crate::slot::PartitionSlot;
use core::ops::Deref;
use core::task::Poll;
use kafka_view::ApiKey;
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
    /// The receipt with which to acknowledge the record.
    pub receipt: Receipt,
    /// The offset, timestamp, key, value and headers.
    pub record: Record<'a>,
}

impl<'a> Deref for Acquired<'a> {
    type Target = Record<'a>;

    fn deref(&self) -> &Record<'a> {
        &self.record
    }
}

/// Collects the records, errors and acknowledgement results that a share consumer returns to the application.
pub(super) struct ShareRecordCollector {
    /// The receipt for the latest [`ConsumeError::Unreadable`] that the application has received.
    unreadable_receipt: Option<Receipt>,
    /// The receipt for the [`ConsumeError::Unreadable`] that the next poll returns.
    next_unreadable_receipt: Option<Receipt>,
    failed_ack: Option<UnsentFailedAck>,
}

/// An acknowledgement that has failed without being sent, and whose result the application has yet to receive.
struct UnsentFailedAck {
    receipt: Receipt,
    kind: AcknowledgeType,
    error: Error,
}

/// How the search for the application's next record continues after one [`AcquiredOffsetAction`].
#[derive(Clone, Copy, PartialEq)]
enum RecordSearchStep {
    /// An acquired record is at the front of the buffer.
    RecordReady,
    Continue,
    Blocked,
}

/// Records.
impl ShareRecordCollector {
    pub const NEW: Self =
        ShareRecordCollector { unreadable_receipt: None, next_unreadable_receipt: None, failed_ack: None };

    /// Skips other members' records and offsets without a record. Ready if an acquired record is next in the buffer.
    pub fn poll_record(
        &mut self,
        brokers: &mut Brokers<'_>,
        sessions: &mut ShareSessions<'_>,
        app: &mut ApplicationState,
    ) -> Poll<()> {
        if app.is_closing() {
            return Poll::Pending;
        }
        while let Some(slot) = sessions.fetcher.store.next_record_partition() {
            match self.process_next_offset(brokers, sessions, app, slot, RecordBufferFront::RecordOfPartition) {
                RecordSearchStep::RecordReady => return Poll::Ready(()),
                RecordSearchStep::Continue => {}
                RecordSearchStep::Blocked => return Poll::Pending,
            }
        }
        let mut active = sessions.partitions.active_cursor();
        while let Some(slot) = active.next(&sessions.partitions) {
            let mut progress = RecordSearchStep::Continue;
            while progress == RecordSearchStep::Continue {
                progress = self.process_next_offset(brokers, sessions, app, slot, RecordBufferFront::Empty);
            }
        }
        Poll::Pending
    }

    /// Carries out the action for the next acquired offset of a partition.
    fn process_next_offset(
        &mut self,
        brokers: &mut Brokers<'_>,
        sessions: &mut ShareSessions<'_>,
        app: &mut ApplicationState,
        slot: PartitionSlot,
        front: RecordBufferFront,
    ) -> RecordSearchStep {
        match matching::action_for_next_offset(brokers, sessions, app, slot, front) {
            AcquiredOffsetAction::HandOver => RecordSearchStep::RecordReady,
            AcquiredOffsetAction::MatchAgain => RecordSearchStep::Continue,
            AcquiredOffsetAction::Wait => RecordSearchStep::Blocked,
            AcquiredOffsetAction::AcknowledgeInternally { last, kind } => {
                acknowledge_offsets_internally(sessions, app, slot, last, kind)
            }
            AcquiredOffsetAction::ReportUnreadable { last, cause } => {
                self.report_unreadable(brokers, sessions, app, slot, last, cause);
                RecordSearchStep::Blocked
            }
            AcquiredOffsetAction::ReportExpired => self.report_expired_locks(&brokers.topics, sessions, slot),
        }
    }

    /// Makes the next poll return an error in place of a partition's next unread records, up to and including `last`.
    fn report_unreadable(
        &mut self,
        brokers: &Brokers<'_>,
        sessions: &mut ShareSessions<'_>,
        app: &mut ApplicationState,
        slot: PartitionSlot,
        last: i64,
        cause: Unreadable,
    ) {
        self.next_unreadable_receipt = issue_receipt_and_start_job(brokers, sessions, app, slot, last);
        if let Some(receipt) = &self.next_unreadable_receipt {
            let error = PartitionError::Unreadable(cause, *receipt.offsets().end());
            sessions.fetcher.next_error.set(receipt.as_consume_error(&brokers.topics, error));
        }
        // Otherwise this step would acquire more records, whose locks would run during the job.
        app.set_wants_records(false);
    }

    /// Drops the first unread range of a partition, and reports it to the application as a release that has failed.
    fn report_expired_locks(
        &mut self,
        topics: &TopicCache<'_>,
        sessions: &mut ShareSessions<'_>,
        slot: PartitionSlot,
    ) -> RecordSearchStep {
        if self.failed_ack.is_some() {
            return RecordSearchStep::Blocked;
        }
        warn!("{}: locks have expired before their records were polled", topics.partition_name(slot));
        let receipt = take_unread_as_receipt(topics, sessions, slot, i64::MAX);
        self.failed_ack =
            receipt.map(|receipt| UnsentFailedAck { receipt, kind: AcknowledgeType::RELEASE, error: LOCK_EXPIRED });
        RecordSearchStep::Continue
    }

    /// Removes and returns the record that `poll_record` has found, or the next error.
    #[inline(never)]
    pub fn take_record<'a>(
        &mut self,
        brokers: &'a Brokers<'_>,
        sessions: &'a mut ShareSessions<'_>,
        app: &mut ApplicationState,
    ) -> Result<Acquired<'a>, ConsumeError> {
        let receipt = match next_buffered_offset(sessions) {
            Some((slot, offset)) => issue_receipt_and_start_job(brokers, sessions, app, slot, offset),
            None => None,
        };
        let Some(receipt) = receipt else {
            self.unreadable_receipt = self.next_unreadable_receipt.take().or(self.unreadable_receipt);
            return Err(sessions.fetcher.next_error.take(&brokers.context));
        };
        let offset = *receipt.offsets().start();
        match sessions.fetcher.store.pop_record(offset) {
            Ok((record, _)) => {
                app.job_time.on_record_taken(receipt.slot(), &record);
                Ok(Acquired {
                    topic: receipt.topic(&brokers.topics),
                    partition: receipt.partition(),
                    delivery_count: receipt.delivery_count(),
                    receipt,
                    record,
                })
            }
            Err((cause, _)) => {
                sessions.fetcher.cursors[receipt.slot()].seek(FetchPosition::at(offset));
                self.unreadable_receipt = Some(receipt);
                Err(receipt.as_consume_error(&brokers.topics, PartitionError::Unreadable(cause, offset)))
            }
        }
    }

    pub fn take_unreadable_receipt(&mut self) -> Option<Receipt> {
        self.unreadable_receipt.take()
    }
}

/// Acknowledgements.
impl ShareRecordCollector {
    /// Queues the application's acknowledgement. If the record's session has ended, the acknowledgement gets a failed result.
    pub fn acknowledge(
        &mut self,
        sessions: &mut ShareSessions<'_>,
        receipt: Receipt,
        kind: AcknowledgeType,
    ) -> Result<(), Error> {
        let Some(socket) = sessions.socket_for_receipt(&receipt) else {
            if self.failed_ack.is_some() {
                return Err(Error::Full);
            }
            self.failed_ack = Some(UnsentFailedAck { receipt, kind, error: SESSION_LOST });
            return Ok(());
        };
        let is_renewal = kind == AcknowledgeType::RENEW;
        if is_renewal && !sessions.sockets[socket].can_renew_locks() {
            return Err(Error::Unsupported(ApiKey::SHARE_FETCH));
        }
        sessions.activate_partition(receipt.slot());
        let partition = &mut sessions.partitions[receipt.slot()];
        partition.acks.queue(receipt.offsets(), kind)?;
        if is_renewal {
            partition.on_receipt_renewed();
        } else {
            partition.on_receipt_acknowledged();
        }
        Ok(())
    }

    pub fn has_ack_result(&self, sessions: &ShareSessions<'_>) -> bool {
        self.failed_ack.is_some()
            || sessions.partitions.active().any(|partition| partition.acks.unreported_result().is_some())
    }

    pub fn take_ack_result<'a>(
        &mut self,
        topics: &'a TopicCache<'_>,
        sessions: &mut ShareSessions<'_>,
    ) -> Option<Acknowledged<'a>> {
        if let Some(UnsentFailedAck { receipt, kind, error }) = self.failed_ack.take() {
            let ack = AckResult { offsets: receipt.offsets(), kind, result: Err(error) };
            return Some(build_acknowledged(receipt.topic(topics), receipt.partition(), ack));
        }
        let partitions = &mut sessions.partitions;
        let slot = partitions.active_slots().find(|slot| partitions[*slot].acks.unreported_result().is_some())?;
        let ack = partitions[slot].acks.take_result()?;
        Some(build_acknowledged(topics.name(topics[slot].topic), topics[slot].index, ack))
    }

    /// Whether the application has received the result of every acknowledgement.
    pub fn is_flushed(&self, sessions: &ShareSessions<'_>) -> bool {
        self.failed_ack.is_none() && sessions.partitions.active().all(|partition| partition.acks.is_flushed())
    }
}

fn build_acknowledged(topic: &str, partition: i32, ack: AckResult) -> Acknowledged<'_> {
    let (first_offset, last_offset) = ack.offsets.into_inner();
    Acknowledged { topic, partition, first_offset, last_offset, kind: ack.kind, result: ack.result }
}

/// The partition and the acquired offset of the record at the front of the buffer, unless an error comes first.
fn next_buffered_offset(sessions: &mut ShareSessions<'_>) -> Option<(PartitionSlot, i64)> {
    let slot = sessions.fetcher.store.next_record_partition()?;
    if !sessions.fetcher.next_error.is_empty() {
        return None;
    }
    Some((slot, sessions.first_unread_range(slot)?.first))
}

/// Acknowledges a partition's first unread range, up to and including `last`, without showing the offsets to the application.
fn acknowledge_offsets_internally(
    sessions: &mut ShareSessions<'_>,
    app: &ApplicationState,
    slot: PartitionSlot,
    last: i64,
    mut kind: AcknowledgeType,
) -> RecordSearchStep {
    let next_range = sessions.first_unread_range(slot);
    let partition = &mut sessions.partitions[slot];
    let queued = partition.acks.queued();
    // The application may just have finished an earlier delivery of this offset. A release must not replace its acknowledgement.
    let may_overlap_queue = |range: AcquiredRange| queued.iter().any(|(offsets, _)| *offsets.end() >= range.first);
    if kind == AcknowledgeType::RELEASE && next_range.is_some_and(may_overlap_queue) {
        return RecordSearchStep::Blocked;
    }
    // A gap after every record would fill the queue. Once the queue is half full, gaps are accepted instead. That affects no
    // record, and lets the accepted ranges around a gap merge. Concurrent jobs need the whole queue for the ranges between them.
    let is_gap = kind == AcknowledgeType::GAP;
    let has_running_jobs = app.job_time.are_jobs_concurrent() && partition.has_unacked_receipts();
    if is_gap && (has_running_jobs || queued.len() > MAX_ACK_RANGES / 2) {
        kind = AcknowledgeType::ACCEPT;
    }
    let Some(skipped) = sessions.ranges.take_offsets_through(&mut partition.unread, last) else {
        return RecordSearchStep::Blocked;
    };
    if let Some(socket) = partition.socket().filter(|_| is_gap) {
        sessions.flow_mut(socket).window.on_gap(skipped.offset_count());
    }
    let partition = &mut sessions.partitions[slot];
    if partition.locks.state() == LockState::SessionLost {
        return RecordSearchStep::Continue;
    }
    match partition.acks.queue(skipped.first..=skipped.last, kind) {
        Ok(()) => RecordSearchStep::Continue,
        Err(_) => RecordSearchStep::Blocked,
    }
}

/// Issues a receipt for a partition's first unread range, up to and including `last`, and counts the start of a job. The
/// application has to acknowledge the receipt.
#[inline(always)]
fn issue_receipt_and_start_job(
    brokers: &Brokers<'_>,
    sessions: &mut ShareSessions<'_>,
    app: &mut ApplicationState,
    slot: PartitionSlot,
    last: i64,
) -> Option<Receipt> {
    let partition = &mut sessions.partitions[slot];
    if let Some(socket) = partition.socket().filter(|_| partition.locks.state() != LockState::SessionLost) {
        partition.on_receipt_issued();
        sessions.sockets[socket].on_receipt_issued(partition.locks.expires_at());
    }
    let receipt = take_unread_as_receipt(&brokers.topics, sessions, slot, last)?;
    app.on_job_started(&receipt, brokers.context.now());
    Some(receipt)
}

/// Removes the offsets of a partition's first unread range, up to and including `last`, and returns their receipt.
#[inline(always)]
fn take_unread_as_receipt(
    topics: &TopicCache<'_>,
    sessions: &mut ShareSessions<'_>,
    slot: PartitionSlot,
    last: i64,
) -> Option<Receipt> {
    let partition = &mut sessions.partitions[slot];
    let range = sessions.ranges.take_offsets_through(&mut partition.unread, last)?;
    Some(Receipt::new(topics, slot, partition.receipt_generation(), range))
}
