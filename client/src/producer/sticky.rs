//! Chooses the partition for records without a key. They stay with it until its batch is closed, or it becomes unhealthy.

use super::partitions::Partitions;
use crate::cluster::{Brokers, Lane};
use crate::slot::{PartitionSlot, TopicSlot};

/// How long after lingering a batch may wait for its outcome before its partition counts as slow.
const SLOW_MS: u64 = 1000;

/// The current partition of one topic.
#[derive(Clone, Copy)]
pub(super) struct Sticky(Option<i32>);

/// The prospects of a partition, best first.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
enum Health {
    Good,
    Slow,
    /// Its leader or its latest batch has failed.
    Failing,
    Leaderless,
}

impl Sticky {
    pub const NONE: Self = Sticky(None);

    /// The current partition, if it is among the topic's `count`.
    #[inline]
    pub fn current(self, count: usize) -> Option<i32> {
        self.0.filter(|index| (*index as usize) < count)
    }

    /// Moves to the next of the topic's best partitions.
    pub fn advance(&mut self, brokers: &mut Brokers<'_>, partitions: &Partitions<'_>, topic: TopicSlot) -> Option<i32> {
        let count = brokers.topics.partition_count(topic);
        let start =
            self.0.map_or_else(|| brokers.context.random() as usize, |index| index as usize + 1).checked_rem(count)?;
        // Another leader costs the only socket a new connection. But the first choice is free, or a whole fleet would
        // stay with its bootstrap broker.
        let avoids_turns = brokers.links.len() == 1 && self.0.is_some();
        // This one gets a slot if the topic has none.
        self.0 = start.try_into().ok();
        let mut best = (u32::MAX, 0);
        for (slot, partition) in brokers.topics.partitions() {
            let index = partition.index as usize;
            if partition.topic == topic && index < count {
                let needs_turn = avoids_turns && brokers.links.to_node(partition.leader, Lane::Data).is_none();
                // Each criterion outweighs those after it.
                let cost = (health(brokers, partitions, slot) as u32) << 28
                    | u32::from(needs_turn) << 27
                    | load(partitions, slot);
                let rank = (cost, index.wrapping_sub(start));
                if rank < best {
                    (best, self.0) = (rank, Some(partition.index));
                }
            }
        }
        self.0
    }

    /// Leaves the partition if a healthier one exists. Its batch cannot leave, and so would not close.
    pub fn leave_if_unhealthy(&mut self, brokers: &mut Brokers<'_>, partitions: &Partitions<'_>, topic: TopicSlot) {
        let current = *self;
        let Some(health) = current.health(brokers, partitions, topic).filter(|health| *health != Health::Good) else {
            return;
        };
        self.advance(brokers, partitions, topic);
        // In an outage of all partitions, moving would fill the memory with nearly empty batches.
        if self.health(brokers, partitions, topic).is_some_and(|next| next >= health) {
            *self = current;
        }
    }

    fn health(self, brokers: &Brokers<'_>, partitions: &Partitions<'_>, topic: TopicSlot) -> Option<Health> {
        Some(health(brokers, partitions, brokers.topics.find_partition(topic, self.0?)?))
    }
}

fn health(brokers: &Brokers<'_>, partitions: &Partitions<'_>, slot: PartitionSlot) -> Health {
    let (leader, sequencer) = (brokers.topics[slot].leader, &partitions.sequencers[slot]);
    let slow_ms = u64::from(partitions.config().linger_ms) + SLOW_MS;
    match sequencer.queue.first().map(|oldest| partitions.pool[oldest].since()) {
        _ if leader < 0 => Health::Leaderless,
        _ if !brokers.is_reachable(leader) => Health::Failing,
        Some(_) if sequencer.error().is_some() => Health::Failing,
        // With one socket, moving would make the leaders take turns, and so all of them slow.
        Some(since) if since + slow_ms < brokers.context.now() && brokers.links.len() > 1 => Health::Slow,
        _ => Health::Good,
    }
}

/// Grows with the closed batches of a partition. It is one less if a record can join an open batch.
fn load(partitions: &Partitions<'_>, slot: PartitionSlot) -> u32 {
    let queue = partitions.pool.iter(partitions.sequencers[slot].queue.first());
    queue.fold(1, |load, (_, block)| if block.is_open() { load & !1 } else { (load | 1) + 2 })
}
