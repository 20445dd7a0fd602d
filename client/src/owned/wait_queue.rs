//! The queue of senders that wait for memory in a shared producer.
//!
//! A sender is a pending call of `send`. Each partition has its own queue, and only the first sender in that queue may try to
//! send. So a stuck partition does not delay the other partitions.
//!
//! A large record needs the memory of many batches, but other partitions would take each batch's memory as soon as it is free. So
//! the oldest large record gets priority: later senders of all partitions have to wait, for as long as waiting can free more
//! memory.

use crate::time::NEVER;
use core::task::Waker;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::vec::Vec;

/// The interval between liveness checks. A sender that one check wakes is unresponsive if it is not polled before the next check.
const LIVENESS_CHECK_INTERVAL_MS: u64 = 250;

/// Decides which waiting senders may try to send, and wakes them.
#[derive(Default)]
pub(super) struct WaitQueue {
    partitions: HashMap<PartitionHash, PartitionWaiters>,
    /// The arrival number for the next sender. Senders are numbered in the order of their arrival, across all partitions.
    next_arrival_number: u64,
    /// The arrival numbers of the large records that are first in their partition, and have found the memory full.
    large_record_arrivals: BTreeSet<u64>,
    priority: LargeRecordPriority,
    next_liveness_check_at: u64,
}

/// A hash of the topic and the partition.
pub(super) type PartitionHash = u64;

/// Identifies a waiting sender, and gives its position in the queue.
#[derive(Clone, Copy)]
pub(super) struct WaiterId {
    partition: PartitionHash,
    arrival: u64,
}

/// The senders that wait for one partition.
#[derive(Default)]
struct PartitionWaiters {
    by_arrival: BTreeMap<u64, WaitingSender>,
    /// A new sender must not overtake senders whose arrival numbers are below this value, because they have waited for memory.
    ///
    /// Senders with higher numbers have only waited for their turn, and may be overtaken. Otherwise a steady stream of senders
    /// would keep the queue from ever emptying, and each record would cost a task switch.
    no_overtaking_below: u64,
}

/// A pending call of `send`.
struct WaitingSender {
    waker: Waker,
    /// Whether a liveness check has woken the sender, and it has not been polled since.
    has_unanswered_wake: bool,
}

/// Whether the oldest large record holds back the later senders.
#[derive(Clone, Copy, PartialEq)]
enum LargeRecordPriority {
    /// No record has priority, and no record can get it before this uptime.
    Off { until: u64 },
    /// The record has priority. Its latest attempt found the memory full, and its sender has not been woken to retry since.
    AwaitingMemory,
    /// The record has priority. Its sender has been woken, but has not tried again yet.
    Retrying,
}

impl Default for LargeRecordPriority {
    fn default() -> Self {
        LargeRecordPriority::Off { until: 0 }
    }
}

impl WaitQueue {
    pub fn is_empty(&self) -> bool {
        self.partitions.is_empty()
    }

    /// Whether a sender that is not in the queue may try to send.
    pub fn can_skip_queue(&self, partition: PartitionHash) -> bool {
        self.prioritized_arrival_number().is_none()
            && self.partitions.get(&partition).is_none_or(PartitionWaiters::can_be_overtaken)
    }

    /// Whether a waiting sender may try to send. It must be first in its partition. If an earlier record has priority, the
    /// sender's own record must also be large.
    pub fn can_try_to_send(&self, id: WaiterId) -> bool {
        let is_held_back = self.prioritized_arrival_number().is_some_and(|arrival| id.arrival > arrival);
        self.is_first_in_partition(id) && (!is_held_back || self.large_record_arrivals.contains(&id.arrival))
    }

    /// Adds a sender after the others of its partition.
    pub fn push_sender(&mut self, partition: PartitionHash, waker: &Waker) -> WaiterId {
        let id = WaiterId { partition, arrival: self.next_arrival_number };
        self.next_arrival_number += 1;
        self.register_waker(id, waker);
        id
    }

    /// Stores the waker of a sender that is being polled. A sender that was removed as unresponsive gets its position back.
    pub fn register_waker(&mut self, id: WaiterId, waker: &Waker) {
        let sender = WaitingSender { waker: waker.clone(), has_unanswered_wake: false };
        self.partitions.entry(id.partition).or_default().by_arrival.insert(id.arrival, sender);
    }

    /// Removes the senders whose futures are no longer polled, and returns the uptime of the next check.
    ///
    /// A task may stop polling one `send` while it awaits a second one, which would then wait in the queue forever. To detect
    /// this, one check wakes a sender, and the next check removes the sender unless it has been polled in between.
    pub fn remove_unresponsive_senders(&mut self, now: u64) -> u64 {
        if self.is_empty() {
            return NEVER;
        }
        if now < self.next_liveness_check_at {
            return self.next_liveness_check_at;
        }
        self.next_liveness_check_at = now + LIVENESS_CHECK_INTERVAL_MS;
        let mut unresponsive = Vec::new();
        for (partition, waiters) in &mut self.partitions {
            // Only the first sender can block the queue, so the others are checked only if the first is unresponsive.
            let is_stalled = waiters.by_arrival.first_key_value().is_some_and(|(_, first)| first.has_unanswered_wake);
            let count = if is_stalled { usize::MAX } else { 1 };
            for (arrival, sender) in waiters.by_arrival.iter_mut().take(count) {
                if sender.has_unanswered_wake {
                    unresponsive.push(WaiterId { partition: *partition, arrival: *arrival });
                } else {
                    sender.has_unanswered_wake = true;
                    sender.waker.wake_by_ref();
                }
            }
        }
        for id in unresponsive {
            self.remove(id);
        }
        self.next_liveness_check_at
    }

    /// Notes that a waiting sender has found the memory full. New senders may then no longer overtake it. If its record is the
    /// oldest large one, the record gets priority, unless priority is suspended.
    pub fn on_memory_full(&mut self, id: WaiterId, size: RecordSizeClass, now: u64) {
        if let Some(waiters) = self.partitions.get_mut(&id.partition) {
            waiters.no_overtaking_below = u64::MAX;
        }
        if size == RecordSizeClass::Large && self.is_first_in_partition(id) {
            self.large_record_arrivals.insert(id.arrival);
        }
        let is_suspended = matches!(self.priority, LargeRecordPriority::Off { until } if now < until);
        if self.large_record_arrivals.first() == Some(&id.arrival) && !is_suspended {
            self.priority = LargeRecordPriority::AwaitingMemory;
        }
    }

    /// Removes a sender, and wakes the senders that it has held back.
    pub fn remove(&mut self, id: WaiterId) {
        let was_first = self.is_first_in_partition(id);
        let had_priority = self.prioritized_arrival_number() == Some(id.arrival);
        self.large_record_arrivals.remove(&id.arrival);
        let Some(waiters) = self.partitions.get_mut(&id.partition) else { return };
        waiters.by_arrival.remove(&id.arrival);
        match waiters.by_arrival.first_key_value() {
            Some((_, next)) if was_first => next.waker.wake_by_ref(),
            Some(_) => {}
            None => {
                self.partitions.remove(&id.partition);
            }
        }
        if had_priority {
            if self.large_record_arrivals.is_empty() {
                self.priority = LargeRecordPriority::default();
            }
            self.wake_first_senders();
        }
    }

    /// Wakes the first sender of each partition, oldest first, because there may be room.
    pub fn wake_first_senders(&mut self) {
        if self.priority == LargeRecordPriority::AwaitingMemory {
            self.priority = LargeRecordPriority::Retrying;
        }
        for waiters in self.partitions.values_mut() {
            waiters.no_overtaking_below = self.next_arrival_number;
        }
        let mut first_senders =
            Vec::from_iter(self.partitions.values().filter_map(|waiters| waiters.by_arrival.first_key_value()));
        first_senders.sort_unstable_by_key(|(arrival, _)| **arrival);
        for (_, sender) in first_senders {
            sender.waker.wake_by_ref();
        }
    }

    /// Whether a large record holds back the other partitions until more memory is free.
    pub fn is_large_record_waiting(&self) -> bool {
        self.priority == LargeRecordPriority::AwaitingMemory
    }

    /// Lets the senders of other partitions overtake the large records until the uptime `until`, and wakes those senders.
    pub fn suspend_large_record_priority(&mut self, until: u64) {
        self.priority = LargeRecordPriority::Off { until };
        self.wake_first_senders();
    }

    pub fn wake_all(&self) {
        for sender in self.partitions.values().flat_map(|waiters| waiters.by_arrival.values()) {
            sender.waker.wake_by_ref();
        }
    }

    /// The arrival number of the large record that holds back all later senders, if there is one.
    fn prioritized_arrival_number(&self) -> Option<u64> {
        match self.priority {
            LargeRecordPriority::Off { .. } => None,
            LargeRecordPriority::AwaitingMemory | LargeRecordPriority::Retrying => {
                self.large_record_arrivals.first().copied()
            }
        }
    }

    fn is_first_in_partition(&self, id: WaiterId) -> bool {
        self.partitions.get(&id.partition).and_then(PartitionWaiters::first_arrival_number) == Some(id.arrival)
    }
}

impl PartitionWaiters {
    fn first_arrival_number(&self) -> Option<u64> {
        self.by_arrival.keys().next().copied()
    }

    fn can_be_overtaken(&self) -> bool {
        self.first_arrival_number().is_none_or(|first| first >= self.no_overtaking_below)
    }
}

/// Whether a record is large enough to get priority.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum RecordSizeClass {
    Small,
    Large,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_sender_overtakes_only_those_that_have_not_waited_for_memory() {
        let mut queue = WaitQueue::default();
        let first = queue.push_sender(0, Waker::noop());
        let second = queue.push_sender(0, Waker::noop());
        queue.on_memory_full(first, RecordSizeClass::Small, 0);
        assert!(!queue.can_skip_queue(0) && queue.can_skip_queue(1));
        queue.wake_first_senders();
        let third = queue.push_sender(0, Waker::noop());
        for id in [first, second] {
            assert!(queue.can_try_to_send(id) && !queue.can_try_to_send(third) && !queue.can_skip_queue(0));
            queue.remove(id);
        }
        assert!(queue.can_try_to_send(third) && queue.can_skip_queue(0));
        queue.remove(third);
        assert!(queue.is_empty());
    }

    #[test]
    fn a_large_record_holds_back_later_senders_again_after_a_suspension() {
        let mut queue = WaitQueue::default();
        let earlier = queue.push_sender(0, Waker::noop());
        let large = queue.push_sender(1, Waker::noop());
        let later = queue.push_sender(2, Waker::noop());
        queue.on_memory_full(large, RecordSizeClass::Large, 0);
        assert!(queue.can_try_to_send(earlier) && !queue.can_try_to_send(later) && !queue.can_skip_queue(3));
        queue.suspend_large_record_priority(100);
        for (now, can_try) in [(99, true), (100, false)] {
            queue.on_memory_full(large, RecordSizeClass::Large, now);
            assert_eq!(queue.can_try_to_send(later), can_try);
        }
        queue.remove(large);
        assert!(queue.can_try_to_send(later) && queue.can_skip_queue(3));
    }
}
