//! Commits resets before they are reported. An application that exits on the error would otherwise get it at every start.
//!
//! The group's offset is replaced only if it is no longer in the log. The new offset is where the reset policy continues, so
//! `Reset::Latest` also commits past the records that the log still has.

use super::config::Reset;
use super::due::DueIter;
use super::positions::Positions;
use crate::cluster::Brokers;
use crate::coordination::Offsets;
use crate::fetched::{Position, Problem, ResetCause};
use crate::slot::PartitionSlot;
use core::task::Poll;

/// Advances the commits of the unreported resets. All are reported after the last commit, so that one restart is enough.
pub(super) fn commit(brokers: &mut Brokers<'_>, positions: &mut Positions<'_>, offsets: &mut Offsets<'_>) {
    if brokers.context.poll_timer(positions.report_resets_at).is_ready() {
        return;
    }
    let mut is_pending = false;
    let mut due = DueIter::new();
    while let Some(slot) = due.next(&positions.due) {
        is_pending |= poll_commit(brokers, positions, offsets, slot).is_pending();
    }
    if !is_pending {
        positions.report_resets_at = 0;
    }
}

/// Ready unless the partition has a reset whose commit has yet to end. A refused commit is not repeated.
fn poll_commit(
    brokers: &mut Brokers<'_>,
    positions: &mut Positions<'_>,
    offsets: &mut Offsets<'_>,
    slot: PartitionSlot,
) -> Poll<()> {
    let policy = positions.config().reset;
    let Some(Problem::Reset { cause, from, has_commit }) = positions.fetcher.cursors[slot].problem_mut() else {
        return Poll::Ready(());
    };
    if offsets.is_wanted(slot) {
        return Poll::Pending;
    }
    let Some(committed) = offsets.committed(slot).filter(|_| !*has_commit) else { return Poll::Ready(()) };
    let Some(position) = positions.partitions[slot].position() else { return Poll::Pending };
    if !is_invalid(committed, *cause, *from, position, policy) {
        return Poll::Ready(());
    }
    *has_commit = true;
    offsets.commit_reset(slot, position);
    brokers.context.wake();
    Poll::Pending
}

/// Whether a reset from one position to another shows that the log lacks the `committed` offset.
fn is_invalid(committed: i64, cause: ResetCause, from: i64, to: Position, policy: Reset) -> bool {
    match cause {
        ResetCause::OutOfRange => committed == from || policy == Reset::Earliest && committed < to.offset,
        ResetCause::Truncated => committed > to.offset,
    }
}
