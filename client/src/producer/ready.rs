//! Tells a step which partitions need attention: those to check, those with an outcome, and those with a batch to send.
//!
//! A host can have thousands of partitions, so it keeps them in [`ReadyQueues`]. The queues would cost a microcontroller
//! 2 KB of flash, so it scans its few partitions in each step instead. Only this file knows the difference.

use super::ready_queues::ReadyQueues;
use crate::cluster::{Brokers, Context, SentRequest};
use crate::platform::HostOnly;
use crate::slot::{PartitionSlot, Slot};
use crate::time::NEVER;
use core::ops::Range;

/// The partitions that have changed, that have an outcome, or that wait to send a batch.
pub(super) struct ReadyPartitions<'m> {
    queues: HostOnly<ReadyQueues<'m>>,
}

/// A leader for which a Produce request is due.
#[derive(Clone, Copy)]
pub(super) struct DueLeader {
    pub node: i32,
    /// Where the search found the leader. The next search continues after it.
    position: usize,
}

/// A walk through the partitions that may have a batch for one leader. The caller has to check each of them.
pub(super) struct LeaderPartitionWalk {
    leader: DueLeader,
    /// The slots that a scan has yet to visit. They wrap around at `slot_count`.
    unscanned: Range<usize>,
    slot_count: usize,
}

impl<'m> ReadyPartitions<'m> {
    pub fn new(queues: Option<ReadyQueues<'m>>) -> Self {
        ReadyPartitions { queues: HostOnly::from_option(|| queues) }
    }

    // Full scans

    /// Makes the next step check every partition.
    pub fn request_full_scan(&mut self) {
        self.request_full_scan_by(0);
    }

    /// Asks for a full scan by the uptime `time`.
    pub fn request_full_scan_by(&mut self, time: u64) {
        if let Some(queues) = self.queues.get_mut() {
            queues.request_full_scan_by(time);
        }
    }

    /// When a step is needed for a requested full scan.
    pub fn next_full_scan_at(&self) -> u64 {
        self.queues.get().map_or(NEVER, ReadyQueues::next_full_scan_at)
    }

    /// Returns whether this step has to check every partition. If so, all requests for scans are cleared, and the caller has to
    /// request again each later scan that it still needs.
    pub fn begin_full_scan_if_due(&mut self, brokers: &Brokers<'_>) -> bool {
        self.queues
            .get_mut()
            .is_none_or(|queues| queues.begin_full_scan_if_due(&brokers.sockets, brokers.context.now()))
    }

    // Changes and outcomes

    /// Makes the next step check a partition.
    pub fn mark_changed(&mut self, slot: PartitionSlot) {
        if let Some(queues) = self.queues.get_mut() {
            queues.changed.insert(slot);
        }
    }

    /// The next partition to check, apart from a full scan.
    pub fn pop_changed(&mut self) -> Option<PartitionSlot> {
        self.queues.get_mut()?.changed.pop()
    }

    /// Notes that a partition's oldest batch has its outcome.
    pub fn mark_deliverable(&mut self, slot: PartitionSlot) {
        if let Some(queues) = self.queues.get_mut() {
            queues.deliverable.insert(slot);
        }
    }

    /// A partition for which `has_outcome` is true. It is marked as changed, because the caller is going to take the outcome.
    pub fn next_deliverable(
        &mut self,
        brokers: &Brokers<'_>,
        has_outcome: impl Fn(PartitionSlot) -> bool,
    ) -> Option<PartitionSlot> {
        match self.queues.get_mut() {
            Some(queues) => queues.next_deliverable(has_outcome),
            None => brokers.topics.partition_slots().find(|slot| has_outcome(*slot)),
        }
    }

    // Batches that wait for their leader

    /// Notes that a partition has a batch for the leader `node`, and that a request is due by `due_at`.
    pub fn enqueue_for_leader(&mut self, slot: PartitionSlot, node: i32, due_at: u64) {
        if let Some(queues) = self.queues.get_mut() {
            queues.enqueue_for_leader(slot, node, due_at);
        }
    }

    /// Removes each partition from its leader's queue unless `waits_for` is true for the partition and that leader. The removed
    /// partitions are marked as changed.
    pub fn prune_leader_queues(&mut self, waits_for: impl FnMut(PartitionSlot, i32) -> bool) {
        if let Some(queues) = self.queues.get_mut() {
            queues.prune_leader_queues(waits_for);
        }
    }

    /// Makes a request due for every leader that has a batch.
    pub fn end_lingering(&mut self) {
        if let Some(queues) = self.queues.get_mut() {
            queues.end_lingering();
        }
    }

    /// The next leader after `previous` for which a request is due. For each leader that it skips because the request is due
    /// later, it schedules a wake-up.
    ///
    /// `due_at` says when a partition's next batch is due, if it may be sent.
    pub fn next_due_leader(
        &self,
        brokers: &mut Brokers<'_>,
        previous: Option<DueLeader>,
        due_at: impl Fn(PartitionSlot) -> Option<u64>,
    ) -> Option<DueLeader> {
        let start = previous.map_or(0, |previous| previous.position + 1);
        let end = self.queues.get().map_or(brokers.topics.partition_slot_count(), ReadyQueues::leader_queue_count);
        for position in start..end {
            let waiting = match self.queues.get() {
                Some(queues) => queues.leader_and_due_time(position),
                None => {
                    let slot = PartitionSlot::at(position);
                    due_at(slot).map(|due_at| (brokers.topics[slot].leader, due_at))
                }
            };
            let Some((node, due_at)) = waiting else { continue };
            if brokers.context.poll_timer(due_at).is_ready() {
                return Some(DueLeader { node, position });
            }
        }
        None
    }

    /// The partition that has waited longest for a leader, if that is known.
    pub fn longest_waiting_partition(&self, leader: DueLeader) -> Option<PartitionSlot> {
        self.queues.get()?.first_for_leader(leader.position)
    }

    /// Starts a walk through a leader's partitions. No partition starves if a request cannot hold all of them: a host's queue
    /// visits the longest waiting partition first, and a microcontroller's scan starts at a random slot.
    pub fn start_leader_walk(&self, brokers: &mut Brokers<'_>, leader: DueLeader) -> LeaderPartitionWalk {
        let slot_count = brokers.topics.partition_slot_count();
        let start = match self.queues.get() {
            Some(_) => 0,
            None => (brokers.context.random() as usize).checked_rem(slot_count).unwrap_or(0),
        };
        LeaderPartitionWalk { leader, unscanned: start..start + slot_count, slot_count }
    }

    /// The current partition of a walk.
    pub fn current_in_walk(&self, walk: &LeaderPartitionWalk) -> Option<PartitionSlot> {
        if self.queues.get().is_some() {
            return self.longest_waiting_partition(walk.leader);
        }
        let index = walk.unscanned.clone().next()?;
        Some(PartitionSlot::at(index.checked_sub(walk.slot_count).unwrap_or(index)))
    }

    /// Moves a walk to its next partition. On a host, this removes the current partition from its leader's queue.
    pub fn advance_walk(&mut self, walk: &mut LeaderPartitionWalk) {
        match self.queues.get_mut() {
            Some(queues) => queues.pop_for_leader(walk.leader.position),
            None => walk.unscanned.start += 1,
        }
    }

    /// Notes that a partition of a walk has nothing to send. On a host, the partition was enqueued with a batch, so it must have
    /// changed since, and another step is requested to check it.
    pub fn on_nothing_to_send(&mut self, slot: PartitionSlot, context: &mut Context<'_>) {
        if let Some(queues) = self.queues.get_mut() {
            queues.changed.insert(slot);
            context.wake_now();
        }
    }

    // Requests in flight

    pub fn on_request_sent(&mut self, request: SentRequest, batches: usize) {
        if let Some(queues) = self.queues.get_mut() {
            queues.on_request_sent(request, batches);
        }
    }

    /// Notes that a response has answered the batch of one partition.
    pub fn on_batch_answered(&mut self, request: SentRequest, slot: PartitionSlot, now: u64) {
        if let Some(queues) = self.queues.get_mut() {
            queues.on_batch_answered(request, slot, now);
        }
    }

    /// Whether a response is known to be imminent, which will free memory.
    pub fn is_response_imminent(&self, now: u64) -> bool {
        self.queues.get().is_some_and(|queues| queues.is_response_imminent(now))
    }

    // For assertions

    /// Whether a full scan will happen by the uptime `time`.
    pub fn will_scan_by(&self, time: u64) -> bool {
        self.queues.get().is_none_or(|queues| queues.next_full_scan_at() <= time)
    }

    /// Whether a step will check a partition, or send its batch, by the uptime `time`.
    pub fn will_visit_partition_by(&self, slot: PartitionSlot, time: u64) -> bool {
        self.will_scan_by(time) || self.queues.get().is_some_and(|queues| queues.is_changed_or_enqueued(slot))
    }
}
