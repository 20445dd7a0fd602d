//! Chooses the partition for records without a key. They stay with it until its batch is closed, or it becomes unhealthy.

use super::state::Producer;
use crate::cluster::Lane;

/// How long after lingering a batch may wait for its outcome before its partition counts as slow.
const SLOW_MS: u64 = 1000;

/// The prospects of a partition, best first.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
enum Health {
    Good,
    Slow,
    /// Its leader or its latest batch has failed.
    Failing,
    Leaderless,
}

impl Producer<'_> {
    /// Moves a topic's records without a key to the next of its best partitions.
    #[inline(never)]
    pub(super) fn next_sticky(&mut self, topic: usize) -> Option<i32> {
        let count = self.partition_count(topic);
        let previous = self.topics.get(topic)?.sticky;
        let start =
            previous.map_or_else(|| self.cluster.random() as usize, |index| index as usize + 1).checked_rem(count)?;
        // Another leader costs the only socket a new connection. But the first choice is free, or a whole fleet would
        // stay with its bootstrap broker.
        let avoids_turns = self.has_one_socket() && previous.is_some();
        // This one gets a slot if the topic has none.
        let mut chosen = start.try_into().ok();
        let mut best = (u32::MAX, 0);
        for (slot, partition) in self.cluster.topics.partitions().iter().enumerate() {
            let index = partition.index as usize;
            if partition.topic == topic && index < count {
                let needs_turn = avoids_turns && self.cluster.find_socket(partition.leader, Lane::Data).is_none();
                // Each criterion outweighs those after it.
                let cost = (self.health(slot)? as u32) << 28 | u32::from(needs_turn) << 27 | self.load(slot)?;
                let rank = (cost, index.wrapping_sub(start));
                if rank < best {
                    (best, chosen) = (rank, Some(partition.index));
                }
            }
        }
        self.topics.get_mut(topic)?.sticky = chosen;
        chosen
    }

    /// Leaves each sticky partition for which a healthier one exists. Its batch cannot leave, and so would not close.
    #[inline(never)]
    pub(super) fn leave_unhealthy_partitions(&mut self) {
        for topic in 0..self.cluster.topics.len() {
            self.leave_if_unhealthy(topic);
        }
    }

    fn leave_if_unhealthy(&mut self, topic: usize) -> Option<()> {
        let current = self.topics.get(topic)?.sticky?;
        let health = self.health_of(topic, current).filter(|health| *health != Health::Good)?;
        let next = self.next_sticky(topic)?;
        // In an outage of all partitions, moving would fill the memory with nearly empty batches.
        if self.health_of(topic, next)? >= health {
            self.topics.get_mut(topic)?.sticky = Some(current);
        }
        Some(())
    }

    #[inline(never)]
    fn health_of(&self, topic: usize, index: i32) -> Option<Health> {
        self.health(self.cluster.topics.find_partition(topic, index)?)
    }

    #[inline(never)]
    fn health(&self, slot: usize) -> Option<Health> {
        let (leader, partition) = (self.cluster.topics.partitions().get(slot)?.leader, self.partitions.get(slot)?);
        let slow_ms = u64::from(self.config.linger_ms) + SLOW_MS;
        Some(match self.pool.blocks.get(partition.queue.first) {
            _ if leader < 0 => Health::Leaderless,
            _ if !self.cluster.is_reachable(leader) => Health::Failing,
            Some(_) if partition.error.is_some() => Health::Failing,
            // With one socket, moving would make the leaders take turns, and so all of them slow.
            Some(oldest) if oldest.since + slow_ms < self.cluster.now() && !self.has_one_socket() => Health::Slow,
            _ => Health::Good,
        })
    }

    /// Grows with the closed batches of a partition. It is one less if a record can join an open batch.
    fn load(&self, slot: usize) -> Option<u32> {
        let queue = self.pool.iter(self.partitions.get(slot)?.queue.first);
        Some(queue.fold(1, |load, (_, block)| if block.is_open() { load & !1 } else { (load | 1) + 2 }))
    }

    fn has_one_socket(&self) -> bool {
        self.splices.len() == 1
    }
}
