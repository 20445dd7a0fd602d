//! Decides what happens to prefetched records whose locks run short.
//!
//! A release, an expired lock and a lost session each use up a delivery, and after the last one the broker archives the
//! record. The protocol does not expose the group's limit, which is at least 2. So the consumer gives up only first deliveries, and
//! hands over every redelivered record, whatever has become of its lock.

use super::state::{ACK_RANGES, Locks, ShareConsumer};
use kafka_view::share::AcknowledgeType;

impl ShareConsumer<'_> {
    /// Notices locks that would expire during the next job, or soon in the current one.
    #[inline(never)]
    pub(super) fn check_locks(&mut self, slot: usize) -> Option<()> {
        let (range, partition) = (*self.next_range(slot)?, self.partitions.get(slot)?);
        let is_arriving = self.fetcher.cursors.get(slot)?.socket.is_some();
        let margin_ms = if self.wants_records {
            self.pace.needed_ms(partition.locked_until, self.lock_ms)
        } else {
            self.lock_ms / 8
        };
        let cluster = &mut self.fetcher.cluster;
        if !matches!(partition.locks, Locks::Held | Locks::Short)
            || is_arriving
            || !cluster.is_due(partition.locked_until.saturating_sub(margin_ms.into()))
        {
            return None;
        }
        let can_renew = !cluster.is_due(partition.locked_until)
            && self.sessions.get(partition.socket?)?.can_renew
            && partition.unread.len() <= ACK_RANGES;
        // First deliveries that would outlast a lock go to other members. A paused consumer renews nothing.
        let is_working = self.wants_records || self.used().iter().any(|partition| partition.held > 0);
        let others = u32::try_from(range.last.get() - range.first.get()).unwrap_or(u32::MAX);
        let keeps = is_working && (range.is_redelivered() || !self.pace.outlasts(others, self.lock_ms));
        self.partitions.get_mut(slot)?.locks = if can_renew && keeps { Locks::Short } else { Locks::Ending };
        Some(())
    }

    /// Puts the renewal of a partition's unread records in flight.
    pub(super) fn renew_unread(&mut self, slot: usize) -> Option<()> {
        let partition = self.partitions.get_mut(slot)?;
        for range in self.ranges.get(partition.unread.clone())? {
            partition.sent.add(range.first.get()..=range.last.get(), AcknowledgeType::RENEW).ok()?;
        }
        (partition.locks, partition.locked_until) =
            (Locks::Renewing, self.fetcher.cluster.now() + u64::from(self.lock_ms));
        Some(())
    }
}
