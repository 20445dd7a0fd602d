//! Queues of the partitions that need attention, so that the work of a step does not grow with the number of partitions.
//!
//! The usual events mark one partition as *changed*: a new batch, a request, a response, or a delivery that was taken. The
//! next step checks each changed partition, and records whether it has an outcome to deliver or a batch for its leader.
//! Rare events, such as a lost request, new metadata or a timeout, cause a *full scan*, which checks every partition.

use crate::cluster::{SentRequest, SocketPool};
use crate::connection::MAX_IN_FLIGHT;
use crate::error::Error;
use crate::slot::{
    InvalidSlotFlag, List, ListStorage, PartitionQueue, PartitionQueueLink, PartitionSlot, ReadyPartitionSet,
    SocketSlot, Table, TableStorage,
};
use crate::time::NEVER;

/// For this long after a response, the next response counts as imminent.
pub(super) const IMMINENT_RESPONSE_MS: u64 = 100;

/// The partitions that have changed, that have an outcome, or that wait to send a batch.
pub(super) struct ReadyQueues<'m> {
    pub changed: ReadyPartitionSet<'m>,
    /// The partitions whose oldest batch may have its outcome.
    pub deliverable: ReadyPartitionSet<'m>,
    /// One queue per leader. The list has room for as many queues as there are partitions, so every leader gets a queue, even an
    /// unknown leader such as -1.
    leaders: List<'m, LeaderQueue>,
    /// The links of all queues in `leaders`.
    leader_links: Table<'m, PartitionSlot, PartitionQueueLink>,
    in_flight: Table<'m, SocketSlot, InFlightProduces>,
    full_scan_at: u64,
    response_imminent_until: u64,
}

/// The partitions that have a batch for one leader. An empty queue can be reused for another leader.
///
/// Requests are filled from the front, and a partition rejoins at the back, so no partition starves if not all fit.
struct LeaderQueue {
    node: i32,
    partitions: PartitionQueue,
    /// When the first of the batches stops lingering.
    due_at: u64,
}

/// A Produce request that has been sent. If it ends with unanswered batches, a full scan has to find those batches.
#[derive(Clone, Copy)]
struct InFlightProduce {
    sent_request: SentRequest,
    unanswered_batches: usize,
}

/// The Produce requests of one socket, in no particular order.
type InFlightProduces = [Option<InFlightProduce>; MAX_IN_FLIGHT];

/// The tables of [`ReadyQueues`].
pub(super) struct ReadyQueuesStorage<const SOCKETS: usize, const PARTITIONS: usize> {
    changed: TableStorage<PartitionQueueLink, PARTITIONS>,
    deliverable: TableStorage<PartitionQueueLink, PARTITIONS>,
    leaders: ListStorage<LeaderQueue, PARTITIONS>,
    leader_links: TableStorage<PartitionQueueLink, PARTITIONS>,
    in_flight: TableStorage<InFlightProduces, SOCKETS>,
}

impl<const SOCKETS: usize, const PARTITIONS: usize> ReadyQueuesStorage<SOCKETS, PARTITIONS> {
    pub fn new() -> Self {
        ReadyQueuesStorage {
            changed: TableStorage::filled(PartitionQueueLink::NONE),
            deliverable: TableStorage::filled(PartitionQueueLink::NONE),
            leaders: ListStorage::new(),
            leader_links: TableStorage::filled(PartitionQueueLink::NONE),
            in_flight: TableStorage::filled([None; MAX_IN_FLIGHT]),
        }
    }

    #[cfg(feature = "alloc")]
    pub fn reserve(&mut self) {
        use crate::limits;
        self.changed.reserve(limits::PARTITIONS, || PartitionQueueLink::NONE);
        self.deliverable.reserve(limits::PARTITIONS, || PartitionQueueLink::NONE);
        self.leaders.reserve(limits::PARTITIONS);
        self.leader_links.reserve(limits::PARTITIONS, || PartitionQueueLink::NONE);
        self.in_flight.reserve(limits::SOCKETS, || [None; MAX_IN_FLIGHT]);
    }
}

impl<'m> ReadyQueues<'m> {
    pub fn new<const S: usize, const P: usize>(
        storage: &'m mut ReadyQueuesStorage<S, P>,
        invalid_slot: &'m InvalidSlotFlag,
    ) -> Result<Self, Error> {
        Ok(ReadyQueues {
            changed: ReadyPartitionSet::new(storage.changed.table(invalid_slot)?),
            deliverable: ReadyPartitionSet::new(storage.deliverable.table(invalid_slot)?),
            leaders: storage.leaders.list(),
            leader_links: storage.leader_links.table(invalid_slot)?,
            in_flight: storage.in_flight.table(invalid_slot)?,
            full_scan_at: NEVER,
            response_imminent_until: 0,
        })
    }

    // Full scans

    /// Asks for a full scan by the uptime `time`.
    pub fn request_full_scan_by(&mut self, time: u64) {
        self.full_scan_at = self.full_scan_at.min(time);
    }

    pub fn next_full_scan_at(&self) -> u64 {
        self.full_scan_at
    }

    /// Forgets the requests that have ended, and returns whether this step has to check every partition. If so, all requests for
    /// scans are cleared, and the caller has to request again each later scan that it still needs.
    pub fn begin_full_scan_if_due(&mut self, sockets: &SocketPool<'_>, now: u64) -> bool {
        self.remove_ended_requests(sockets);
        let is_due = self.full_scan_at <= now;
        if is_due {
            self.full_scan_at = NEVER;
        }
        is_due
    }

    // Outcomes

    /// The next partition for which `has_outcome` is true, in round-robin order. It is marked as changed, because the caller is
    /// going to take the outcome. Partitions without an outcome are removed from `deliverable` on the way.
    pub fn next_deliverable(&mut self, has_outcome: impl Fn(PartitionSlot) -> bool) -> Option<PartitionSlot> {
        loop {
            let slot = self.deliverable.pop()?;
            if has_outcome(slot) {
                // The partition's next batch may have its outcome too.
                self.deliverable.insert(slot);
                self.changed.insert(slot);
                return Some(slot);
            }
        }
    }

    // Batches that wait for their leader

    /// Appends a partition to its leader's queue, unless it is queued already. A request is due by `due_at`.
    pub fn enqueue_for_leader(&mut self, slot: PartitionSlot, node: i32, due_at: u64) {
        let index = self.queue_index_for(node);
        // If all queues are in use, every partition is queued already.
        let Some(leader) = self.leaders.get_mut(index) else { return };
        if leader.partitions.first().is_none() || due_at < leader.due_at {
            leader.due_at = due_at;
        }
        leader.node = node;
        leader.partitions.push(&mut self.leader_links, slot);
    }

    /// The index of the node's queue, or else of an empty queue.
    fn queue_index_for(&mut self, node: i32) -> usize {
        let mut first_empty = None;
        for (index, leader) in self.leaders.iter().enumerate() {
            if leader.node == node {
                return index;
            }
            if first_empty.is_none() && leader.partitions.first().is_none() {
                first_empty = Some(index);
            }
        }
        if let Some(index) = first_empty {
            return index;
        }
        let index = self.leaders.len();
        let _ = self.leaders.push(LeaderQueue { node, partitions: PartitionQueue::EMPTY, due_at: NEVER });
        index
    }

    /// The number of leader queues, including empty ones.
    pub fn leader_queue_count(&self) -> usize {
        self.leaders.len()
    }

    /// The node of the queue at `index`, and when a request is due, unless the queue is empty.
    pub fn leader_and_due_time(&self, index: usize) -> Option<(i32, u64)> {
        let leader = self.leaders.get(index)?;
        leader.partitions.first()?;
        Some((leader.node, leader.due_at))
    }

    /// The partition that has waited longest in the queue at `index`.
    pub fn first_for_leader(&self, index: usize) -> Option<PartitionSlot> {
        self.leaders.get(index)?.partitions.first()
    }

    pub fn pop_for_leader(&mut self, index: usize) {
        if let Some(leader) = self.leaders.get_mut(index) {
            leader.partitions.pop(&mut self.leader_links);
        }
    }

    /// Removes the partitions that no longer wait for their queue's leader, and marks them as changed. The other partitions
    /// keep their order.
    pub fn prune_leader_queues(&mut self, mut waits_for: impl FnMut(PartitionSlot, i32) -> bool) {
        for leader in self.leaders.iter_mut() {
            leader.partitions.retain(&mut self.leader_links, |slot| {
                let is_waiting = waits_for(slot, leader.node);
                if !is_waiting {
                    self.changed.insert(slot);
                }
                is_waiting
            });
        }
    }

    /// Makes a request due for every leader that has a batch.
    pub fn end_lingering(&mut self) {
        for leader in self.leaders.iter_mut() {
            leader.due_at = 0;
        }
    }

    // Requests in flight

    pub fn on_request_sent(&mut self, sent_request: SentRequest, batches: usize) {
        let vacant = self.in_flight[sent_request.socket()].iter_mut().find(|entry| entry.is_none());
        debug_assert!(vacant.is_some(), "each step removes the requests that have ended");
        if let Some(entry) = vacant {
            *entry = Some(InFlightProduce { sent_request, unanswered_batches: batches });
        }
    }

    /// Notes that a response has answered the batch of one partition.
    pub fn on_batch_answered(&mut self, sent_request: SentRequest, slot: PartitionSlot, now: u64) {
        for request in self.in_flight[sent_request.socket()].iter_mut().flatten() {
            if request.sent_request == sent_request {
                request.unanswered_batches -= 1;
            }
        }
        self.changed.insert(slot);
        self.response_imminent_until = now + IMMINENT_RESPONSE_MS;
    }

    /// Forgets the requests that have ended, and requests a full scan if one of them left a batch unanswered.
    fn remove_ended_requests(&mut self, sockets: &SocketPool<'_>) {
        for socket in self.in_flight.slots() {
            for entry in &mut self.in_flight[socket] {
                let Some(request) = entry.take_if(|request| request.sent_request.is_finished_or_lost(sockets)) else {
                    continue;
                };
                if request.unanswered_batches > 0 {
                    self.full_scan_at = 0;
                }
            }
        }
    }

    /// Whether a request is in flight, and the latest response is recent.
    pub fn is_response_imminent(&self, now: u64) -> bool {
        now < self.response_imminent_until && self.in_flight.iter().flatten().any(Option::is_some)
    }

    pub fn is_changed_or_enqueued(&self, slot: PartitionSlot) -> bool {
        self.changed.contains(slot) || self.leader_links[slot].is_queued()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::slot::Slot;
    use std::vec::Vec;

    /// The node of each leader that is due at `now`, with the index of its first partition.
    fn due(ready: &ReadyQueues<'_>, now: u64) -> Vec<(i32, usize)> {
        let mut due = Vec::new();
        for index in 0..ready.leader_queue_count() {
            if let Some((node, _)) = ready.leader_and_due_time(index).filter(|(_, due_at)| *due_at <= now) {
                due.push((node, ready.first_for_leader(index).unwrap().index()));
            }
        }
        due
    }

    #[test]
    fn a_leader_is_due_with_its_earliest_batch_and_its_queue_is_reused() {
        let mut storage = ReadyQueuesStorage::<1, 3>::new();
        let mut ready = ReadyQueues::new(&mut storage, InvalidSlotFlag::for_test()).unwrap();
        ready.enqueue_for_leader(Slot::at(0), 7, 30);
        ready.enqueue_for_leader(Slot::at(1), 8, 40);
        ready.enqueue_for_leader(Slot::at(2), 7, 20);
        assert_eq!(due(&ready, 19), []);
        assert_eq!(due(&ready, 20), [(7, 0)]);
        assert_eq!(due(&ready, 40), [(7, 0), (8, 1)]);

        ready.prune_leader_queues(|_, node| node == 7);
        assert_eq!(ready.changed.pop(), Some(Slot::at(1)));
        ready.enqueue_for_leader(Slot::at(1), 9, 50);
        assert_eq!(due(&ready, 49), [(7, 0)]);
        assert_eq!(due(&ready, 50), [(7, 0), (9, 1)]);
        assert_eq!(ready.leaders.len(), 2);
    }

    #[test]
    fn each_partition_can_have_its_own_leader() {
        let mut storage = ReadyQueuesStorage::<1, 3>::new();
        let mut ready = ReadyQueues::new(&mut storage, InvalidSlotFlag::for_test()).unwrap();
        for (index, node) in [(0, -1), (1, 5), (2, 6), (2, 7)] {
            ready.enqueue_for_leader(Slot::at(index), node, 0);
        }
        assert_eq!(due(&ready, 0), [(-1, 0), (5, 1), (6, 2)]);
        assert_eq!(ready.next_full_scan_at(), NEVER);
    }

    #[test]
    fn without_partitions_nothing_is_ready() {
        let mut storage = ReadyQueuesStorage::<1, 0>::new();
        let mut ready = ReadyQueues::new(&mut storage, InvalidSlotFlag::for_test()).unwrap();
        assert_eq!(due(&ready, 0), []);
        assert_eq!(ready.changed.pop(), None);
        assert_eq!(ready.next_deliverable(|_| true), None);
    }
}
