//! Matches the records in the buffer with the offsets that this member has acquired.
//!
//! The two can differ. A batch may contain other members' records, and an acquired offset may have no record, or a record that
//! is unreadable or did not fit into the buffer. This file decides what happens to the next acquired offset of a partition.

use super::application::ApplicationState;
use super::locks::LockState;
use super::ranges::AcquiredRange;
use super::sessions::ShareSessions;
use crate::cluster::{Brokers, TopicCache};
use crate::fetched::{FetchPosition, PartitionError, Unreadable};
use crate::slot::PartitionSlot;
use kafka_view::share::AcknowledgeType;

/// What the record buffer holds while a partition's next offset is matched.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum RecordBufferFront {
    /// The next record belongs to the partition.
    RecordOfPartition,
    Empty,
}

/// What happens to the next acquired offsets of a partition. An action applies to the first unread range, up to and including
/// `last` if the action has that field.
pub(super) enum AcquiredOffsetAction {
    /// The record for the next offset is at the front of the buffer, and the application can have it.
    HandOver,
    /// Records have been dropped from the buffer, so the offset has to be matched again.
    MatchAgain,
    Wait,
    /// The consumer acknowledges the offsets itself, and the application does not see them.
    AcknowledgeInternally {
        last: i64,
        kind: AcknowledgeType,
    },
    /// The application gets an error in place of the records.
    ReportUnreadable {
        last: i64,
        cause: Unreadable,
    },
    /// The records are on their first delivery and their locks have expired, so another member may have them by now.
    ReportExpired,
}

/// Decides what happens to the next acquired offset of a partition.
pub(super) fn action_for_next_offset(
    brokers: &mut Brokers<'_>,
    sessions: &mut ShareSessions<'_>,
    app: &ApplicationState,
    slot: PartitionSlot,
    front: RecordBufferFront,
) -> AcquiredOffsetAction {
    let fetcher = &mut sessions.fetcher;
    // The application has to receive its error first.
    if !fetcher.next_error.is_empty() {
        return AcquiredOffsetAction::Wait;
    }
    // A response may be adding ranges or records to the partition.
    if fetcher.cursors[slot].is_awaiting_response() {
        return wait_for_broker(brokers, sessions, slot, front);
    }
    if let Some(error) = fetcher.cursors[slot].take_broker_error() {
        let offset = fetcher.cursors[slot].position().offset;
        fetcher.next_error.set(error.as_consume_error(&brokers.topics, slot, offset));
        return AcquiredOffsetAction::Wait;
    }
    let Some(range) = sessions.first_unread_range(slot) else {
        sessions.fetcher.store.discard_partition(slot);
        return if front == RecordBufferFront::RecordOfPartition {
            AcquiredOffsetAction::MatchAgain
        } else {
            AcquiredOffsetAction::Wait
        };
    };
    let partition = &sessions.partitions[slot];
    let locks = &partition.locks;
    let should_release = locks.is_given_up() && !range.is_redelivered();
    if should_release
        && locks.state() == LockState::LeftToExpire
        && brokers.context.poll_timer(locks.expires_at()).is_ready()
    {
        AcquiredOffsetAction::ReportExpired
    } else if locks.is_awaiting_renewal() || !partition.acks.queued().has_room() {
        wait_for_broker(brokers, sessions, slot, front)
    } else if should_release {
        AcquiredOffsetAction::AcknowledgeInternally { last: i64::MAX, kind: AcknowledgeType::RELEASE }
    } else if front == RecordBufferFront::RecordOfPartition {
        match_buffered_record(sessions, slot, range.first)
    } else {
        action_for_missing_record(&brokers.topics, sessions, app, slot, range)
    }
}

/// Waits for the partition's broker. If that broker has stalled, the partition's records would hold up those of other brokers. They
/// are then dropped, and fetched again if the connection recovers.
fn wait_for_broker(
    brokers: &Brokers<'_>,
    sessions: &mut ShareSessions<'_>,
    slot: PartitionSlot,
    front: RecordBufferFront,
) -> AcquiredOffsetAction {
    if front != RecordBufferFront::RecordOfPartition || !sessions.is_stalled(brokers, slot) {
        return AcquiredOffsetAction::Wait;
    }
    let Some(range) = sessions.first_unread_range(slot) else { return AcquiredOffsetAction::Wait };
    sessions.fetcher.seek(slot, FetchPosition::at(range.first));
    AcquiredOffsetAction::MatchAgain
}

/// Compares the next record in the buffer with the next acquired offset.
fn match_buffered_record(sessions: &mut ShareSessions<'_>, slot: PartitionSlot, acquired: i64) -> AcquiredOffsetAction {
    let buffer = &mut sessions.fetcher.store;
    match buffer.peek_offset() {
        Some(buffered) if buffered == acquired => return AcquiredOffsetAction::HandOver,
        Some(buffered) if buffered > acquired => return action_for_gap(sessions, slot, buffered),
        Some(_) => {
            let skipped = buffer.skip_record(); // the record is another member's
            if skipped.is_ok() {
                return AcquiredOffsetAction::MatchAgain;
            }
        }
        None => {}
    }
    let decompression_error = buffer.peek_error();
    sessions.fetcher.seek(slot, FetchPosition::at(acquired));
    if let Some((cause, last)) = decompression_error {
        sessions.fetcher.cursors[slot].set_error(PartitionError::Unreadable(cause, last));
        return AcquiredOffsetAction::MatchAgain;
    }
    AcquiredOffsetAction::ReportUnreadable { last: acquired, cause: Unreadable::Inconsistent }
}

/// Decides what happens to the first offset of a range when the buffer has no record for that offset.
fn action_for_missing_record(
    topics: &TopicCache<'_>,
    sessions: &mut ShareSessions<'_>,
    app: &ApplicationState,
    slot: PartitionSlot,
    range: AcquiredRange,
) -> AcquiredOffsetAction {
    let has_moved = !sessions.is_attached_to_leader(topics, slot);
    let cursor = &mut sessions.fetcher.cursors[slot];
    let read_until = cursor.position().offset;
    if read_until > range.first {
        return action_for_gap(sessions, slot, read_until);
    }
    if let Some((cause, last)) = cursor.unreadable_error().filter(|(_, last)| *last >= range.first) {
        // Like a record, the error is reported only after the current job has ended, because the locks are checked again then.
        return if app.wants_records() {
            AcquiredOffsetAction::ReportUnreadable { last, cause }
        } else {
            AcquiredOffsetAction::Wait
        };
    }
    let is_deleted = cursor.take_error_unless_unreadable().is_some();
    if is_deleted || (has_moved && !range.is_redelivered()) {
        // Of a redelivered range, release only the deleted record. The later ones may still exist, and be on their last delivery.
        let last = if range.is_redelivered() { range.first } else { i64::MAX };
        return AcquiredOffsetAction::AcknowledgeInternally { last, kind: AcknowledgeType::RELEASE };
    }
    cursor.seek(FetchPosition::at(range.first)); // a Fetch reads the record
    AcquiredOffsetAction::Wait
}

/// Decides what happens to the acquired offsets below `next_record`, which have no record.
fn action_for_gap(sessions: &ShareSessions<'_>, slot: PartitionSlot, next_record: i64) -> AcquiredOffsetAction {
    let last = next_record - 1;
    // A batch's checksum does not cover its base offset. If batches contradict each other, the gap may not be real, and
    // acknowledging it could lose records for good.
    if sessions.fetcher.cursors[slot].has_inconsistent_offsets() {
        return AcquiredOffsetAction::ReportUnreadable { last, cause: Unreadable::Inconsistent };
    }
    AcquiredOffsetAction::AcknowledgeInternally { last, kind: AcknowledgeType::GAP }
}
