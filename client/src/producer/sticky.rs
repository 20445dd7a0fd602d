//! Chooses the partition for records without a key. They stay with it until its batch is closed, or it becomes unhealthy.
//!
//! The batches of a slow leader stay open longest, so closing alone would give that leader the most records (KIP-794).

use super::partitions::Partitions;
use crate::cluster::{Brokers, Lane, Partition};
use crate::slot::{BlockSlot, PartitionSlot, TopicSlot};

/// How long after lingering a batch may wait for its outcome before its partition counts as slow.
const SLOW_MS: u64 = 1000;

/// In a larger topic, only this many partitions are compared, starting with the next one, unless all of them are in trouble.
const SAMPLE: usize = 16;

/// The current partition of one topic.
#[derive(Clone, Copy)]
pub(super) struct Sticky {
    /// Negative until one is chosen.
    index: i32,
    /// The low bits of the time of the round in which its health was last checked.
    checked_at: u16,
    /// Whether it was chosen in place of an unhealthy one. Starting its first batch must not skip its turn.
    is_substitute: bool,
}

/// The prospects of a partition, best first.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
enum Health {
    Good,
    /// Its newest batch is still unsent after the linger time, or it has parked batches.
    Backlogged,
    Slow,
    /// Its leader or its latest batch has failed.
    Failing,
    Leaderless,
}

impl Sticky {
    pub const NONE: Self = Sticky { index: -1, checked_at: 0, is_substitute: false };

    /// The partition for the next record.
    pub fn choose(&mut self, brokers: &mut Brokers<'_>, partitions: &Partitions<'_>, topic: TopicSlot) -> Option<i32> {
        let [low, high, ..] = brokers.context.now().to_le_bytes();
        let now = u16::from_le_bytes([low, high]);
        if usize::try_from(self.index).map_or(true, |index| index >= brokers.topics.partition_count(topic)) {
            return self.advance(brokers, partitions, topic);
        }
        if core::mem::replace(&mut self.checked_at, now) != now {
            self.leave_if_unhealthy(brokers, partitions, topic);
        }
        Some(self.index)
    }

    /// Moves to the next of the topic's best partitions.
    pub fn advance(&mut self, brokers: &mut Brokers<'_>, partitions: &Partitions<'_>, topic: TopicSlot) -> Option<i32> {
        let (count, previous) = (brokers.topics.partition_count(topic), usize::try_from(self.index).ok());
        let step = usize::from(!core::mem::take(&mut self.is_substitute));
        let start =
            previous.map_or_else(|| brokers.context.random() as usize, |index| index + step).checked_rem(count)?;
        // Another leader costs the only socket a new connection. But the first choice is free, or a whole fleet would
        // stay with its bootstrap broker.
        let avoids_turns = brokers.links.len() == 1 && previous.is_some();
        // This one gets a slot if the topic has none.
        self.index = start.try_into().ok()?;
        let pool = &partitions.pool;
        let is_pool_full = pool.len() >= pool.capacity();
        let are_rows_scarce = count >= pool.capacity() && pool.len() >= pool.capacity() / 2;
        let (topics, mut best) = (&brokers.topics, (u32::MAX, 0));
        let mut consider = |slot| {
            let Partition { index, leader, .. } = topics[slot];
            let needs_turn = avoids_turns && brokers.links.to_node(leader, Lane::Data).is_none();
            let lacks_row = is_pool_full && partitions.sequencers[slot].queue.is_empty();
            let health = health(brokers, partitions, slot);
            // A silent leader must not get a scarce row for each of its partitions.
            let load = if are_rows_scarce && health == Health::Good {
                topics.led_by(leader).map(|(slot, _)| load(partitions, slot) / 2).sum()
            } else {
                load(partitions, slot)
            };
            // Each criterion outweighs those after it.
            let cost = u32::from(lacks_row) << 31 | (health as u32) << 28 | u32::from(needs_turn) << 27 | load;
            let rank = (cost, (index as usize).wrapping_sub(start));
            if rank < best && (index as usize) < count {
                (best, self.index) = (rank, index);
            }
            !lacks_row && health <= Health::Backlogged && !needs_turn
        };
        let sample = (start..count).chain(0..start).take(if count > SAMPLE { SAMPLE } else { 0 });
        let sample = sample.filter_map(|index| topics.find_partition(topic, index.try_into().ok()?));
        let mut has_fit = false;
        for slot in sample {
            has_fit |= consider(slot);
        }
        if !has_fit {
            topics.partitions_of(topic).for_each(|(slot, _)| _ = consider(slot));
        }
        Some(self.index)
    }

    /// Leaves the partition if a healthier one exists. Its batch cannot leave, and so would not close.
    #[inline(never)]
    fn leave_if_unhealthy(&mut self, brokers: &mut Brokers<'_>, partitions: &Partitions<'_>, topic: TopicSlot) {
        let current = *self;
        let Some(health) = current.health(brokers, partitions, topic).filter(|health| *health != Health::Good) else {
            return;
        };
        self.advance(brokers, partitions, topic);
        self.is_substitute = true;
        // In an outage of all partitions, moving would leave nearly empty batches behind.
        if self.health(brokers, partitions, topic).is_some_and(|next| next >= health) {
            *self = current;
        }
    }

    fn health(self, brokers: &Brokers<'_>, partitions: &Partitions<'_>, topic: TopicSlot) -> Option<Health> {
        Some(health(brokers, partitions, brokers.topics.find_partition(topic, self.index)?))
    }
}

fn health(brokers: &Brokers<'_>, partitions: &Partitions<'_>, slot: PartitionSlot) -> Health {
    let (leader, sequencer) = (brokers.topics[slot].leader, &partitions.sequencers[slot]);
    let (pool, linger_ms) = (&partitions.pool, u64::from(partitions.config().linger_ms));
    let age = |block: BlockSlot| brokers.context.now().saturating_sub(pool[block].since());
    match sequencer.queue.first().zip(sequencer.queue.last()) {
        _ if leader < 0 => Health::Leaderless,
        _ if !brokers.is_reachable(leader) => Health::Failing,
        Some(_) if sequencer.error().is_some() => Health::Failing,
        // With one socket, moving would make the leaders take turns, and so all of them slow.
        _ if brokers.links.len() == 1 => Health::Good,
        Some((oldest, _)) if age(oldest) > linger_ms + SLOW_MS => Health::Slow,
        Some((_, newest)) if pool[newest].is_queued() && age(newest) >= linger_ms.max(1) => Health::Backlogged,
        Some(_) if partitions.has_overflow(slot) => Health::Backlogged,
        _ => Health::Good,
    }
}

/// Grows with the closed batches of a partition. It is one less if a record can join an open batch.
fn load(partitions: &Partitions<'_>, slot: PartitionSlot) -> u32 {
    let queue = partitions.pool.iter(partitions.sequencers[slot].queue.first());
    queue.take(64).fold(1, |load, (_, block)| if block.is_open() { load & !1 } else { (load | 1) + 2 })
}
