//! Commits the new position after an offset reset, before the application gets the error that reports the reset.
//!
//! Otherwise an application that exits on the error would get the same error at every start. The group's offset is replaced
//! only if the log no longer contains it. The new offset is where the reset policy continues, so `Reset::Latest` also commits
//! past the records that the log still has.

use super::config::Reset;
use super::due::DuePartitionIter;
use super::positions::Positions;
use crate::cluster::Brokers;
use crate::coordination::GroupOffsetManager;
use crate::fetched::{PartitionError, ResetCause};
use crate::slot::PartitionSlot;
use core::task::Poll;

/// Starts a commit for each unreported reset that needs one, and lets the resets be reported once all commits have ended.
///
/// All resets wait for the last commit, so that an application that exits on the first error has to restart only once.
pub(super) fn commit_reset_positions(
    brokers: &mut Brokers<'_>,
    positions: &mut Positions<'_>,
    offsets: &mut GroupOffsetManager<'_>,
) {
    if brokers.context.poll_timer(positions.report_resets_at).is_ready() {
        return;
    }
    let mut is_pending = false;
    let mut due = DuePartitionIter::new();
    while let Some(slot) = due.next(&positions.due) {
        is_pending |= poll_reset_commit(brokers, positions, offsets, slot).is_pending();
    }
    if !is_pending {
        positions.report_resets_at = 0;
    }
}

/// Commits the new position of a partition with an unreported reset, if the log no longer contains the group's offset.
///
/// Pending while the new position is being looked up, or a commit of the partition is in progress. A refused commit is not
/// repeated.
fn poll_reset_commit(
    brokers: &mut Brokers<'_>,
    positions: &mut Positions<'_>,
    offsets: &mut GroupOffsetManager<'_>,
    slot: PartitionSlot,
) -> Poll<()> {
    let policy = positions.config().reset;
    let Some(PartitionError::Reset { cause, old_offset, is_commit_started }) =
        positions.fetcher.cursors[slot].error_mut()
    else {
        return Poll::Ready(());
    };
    if offsets.has_pending_commit(slot) {
        return Poll::Pending;
    }
    if *is_commit_started {
        return Poll::Ready(());
    }
    let Some(committed) = offsets.committed(slot) else { return Poll::Ready(()) };
    let Some(position) = positions.partitions[slot].position() else { return Poll::Pending };
    let log_lacks_committed = match cause {
        ResetCause::OutOfRange => {
            committed == *old_offset || (policy == Reset::Earliest && committed < position.offset)
        }
        ResetCause::Truncated => committed > position.offset,
    };
    if !log_lacks_committed {
        return Poll::Ready(());
    }
    *is_commit_started = true;
    offsets.commit_reset_position(slot, position);
    brokers.context.wake_now();
    Poll::Pending
}
