//! Chooses the partition for records without a key.
//!
//! Records stick to one partition until its batch is closed, or until the partition becomes unhealthy. The second condition is
//! needed because the batches of a slow leader stay open longest, which would give that leader the most records (KIP-794).

use super::accumulator::RecordAccumulator;
use crate::cluster::{Brokers, ConnectionKind};
use crate::slot::{BatchSlot, PartitionSlot, TopicSlot};

/// How long after lingering a batch may wait for its outcome before its partition counts as slow.
const SLOW_PARTITION_MS: u64 = 1000;

/// In a topic with more partitions than this, only a sample of this many is compared, starting at the partition whose turn is
/// next. All partitions are compared if none in the sample is acceptable.
const PARTITION_SAMPLE_COUNT: usize = 16;

/// The most batches of one partition that count towards its load.
const MAX_COUNTED_BATCHES: usize = 64;

/// The current partition of one topic.
#[derive(Clone, Copy)]
pub(super) struct StickyPartitioner {
    /// Negative until a partition is chosen.
    index: i32,
    /// The low bits of the uptime at which the partition's health was last checked.
    checked_at: u16,
    /// Whether the partition was chosen in place of an unhealthy one. Starting a batch causes another switch, which then begins
    /// its search at this partition, so that the partition does not lose its turn.
    is_substitute: bool,
}

/// How bad a choice a partition is. Each field outweighs those after it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct PartitionCost {
    /// Whether the partition has no batch, and the pool has no slot for one.
    lacks_batch_slot: bool,
    health: PartitionHealth,
    /// Whether the only socket would have to connect to another leader.
    needs_reconnect: bool,
    load: PartitionLoad,
    /// How far the partition lies after the first candidate, so that equal partitions take turns.
    distance: usize,
}

/// How soon a partition is likely to store a record, best first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum PartitionHealth {
    Good,
    /// Its newest batch is still unsent after the linger time, or it has overflow batches.
    Backlogged,
    Slow,
    /// Its leader or its latest batch has failed.
    Failing,
    Leaderless,
}

/// How much a partition has queued. Each field outweighs those after it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct PartitionLoad {
    closed_batches: u32,
    needs_new_batch: bool,
}

/// Compares a topic's partitions for one switch of the sticky partition.
struct PartitionRanking<'a, 'b, 'm> {
    brokers: &'a Brokers<'b>,
    accumulator: &'a RecordAccumulator<'m>,
    first_candidate: usize,
    avoids_reconnects: bool,
    are_batch_slots_scarce: bool,
}

impl StickyPartitioner {
    pub const NEW: Self = StickyPartitioner { index: -1, checked_at: 0, is_substitute: false };

    /// The partition for the next record.
    pub fn partition(
        &mut self,
        brokers: &mut Brokers<'_>,
        accumulator: &RecordAccumulator<'_>,
        topic: TopicSlot,
    ) -> Option<i32> {
        let exists = usize::try_from(self.index).is_ok_and(|index| index < brokers.topics.partition_count(topic));
        if !exists {
            return self.switch_partition(brokers, accumulator, topic);
        }
        #[allow(clippy::cast_possible_truncation, reason = "the low bits show that time has passed")]
        let now = brokers.context.now() as u16;
        if self.checked_at != now {
            self.checked_at = now;
            self.switch_if_unhealthy(brokers, accumulator, topic);
        }
        Some(self.index)
    }

    /// Switches to the partition with the lowest cost, and returns it. Partitions of equal cost take turns.
    pub fn switch_partition(
        &mut self,
        brokers: &mut Brokers<'_>,
        accumulator: &RecordAccumulator<'_>,
        topic: TopicSlot,
    ) -> Option<i32> {
        let count = brokers.topics.partition_count(topic);
        let previous = usize::try_from(self.index).ok();
        let next = match previous {
            Some(index) if self.is_substitute => index,
            Some(index) => index + 1,
            None => brokers.context.random() as usize,
        };
        self.is_substitute = false;
        let first_candidate = next.checked_rem(count)?;
        // This choice remains if none of the topic's partitions has a slot, so that none can be ranked. It then gets a slot.
        self.index = first_candidate.try_into().ok()?;

        let pool = &accumulator.pool;
        let ranking = PartitionRanking {
            brokers,
            accumulator,
            first_candidate,
            // The first choice ignores which broker is connected. Otherwise all devices of a fleet would send to their bootstrap
            // broker.
            avoids_reconnects: brokers.sockets.len() == 1 && previous.is_some(),
            are_batch_slots_scarce: count >= pool.capacity() && pool.len() >= pool.capacity() / 2,
        };
        if let Some(best) = ranking.best_partition(topic, count) {
            self.index = best;
        }
        Some(self.index)
    }

    /// Switches to a healthier partition, if there is one. An unhealthy partition cannot send its batch, so the batch would stay
    /// open and keep attracting records.
    #[inline(never)]
    fn switch_if_unhealthy(
        &mut self,
        brokers: &mut Brokers<'_>,
        accumulator: &RecordAccumulator<'_>,
        topic: TopicSlot,
    ) {
        let old = *self;
        let Some(old_health) = old.health(brokers, accumulator, topic) else { return };
        if old_health == PartitionHealth::Good {
            return;
        }
        self.switch_partition(brokers, accumulator, topic);
        self.is_substitute = true;
        // In an outage of all partitions, switching would leave nearly empty batches behind.
        if self.health(brokers, accumulator, topic).is_some_and(|new_health| new_health >= old_health) {
            *self = old;
        }
    }

    fn health(
        self,
        brokers: &Brokers<'_>,
        accumulator: &RecordAccumulator<'_>,
        topic: TopicSlot,
    ) -> Option<PartitionHealth> {
        let slot = brokers.topics.find_partition(topic, self.index)?;
        Some(PartitionHealth::of(brokers, accumulator, slot))
    }
}

impl PartitionRanking<'_, '_, '_> {
    /// The index of the cheapest partition that has a slot, among the `count` partitions of a topic.
    fn best_partition(&self, topic: TopicSlot, count: usize) -> Option<i32> {
        let topics = &self.brokers.topics;
        let mut best = None;
        let mut has_acceptable = false;
        if count > PARTITION_SAMPLE_COUNT {
            for position in self.first_candidate..self.first_candidate + PARTITION_SAMPLE_COUNT {
                let index = position.checked_sub(count).unwrap_or(position);
                let Some(slot) = topics.find_partition(topic, index.try_into().ok()?) else { continue };
                has_acceptable |= self.keep_cheaper(&mut best, slot).is_acceptable();
            }
        }
        if !has_acceptable {
            for (slot, partition) in topics.partitions_of(topic) {
                if (partition.index as usize) < count {
                    self.keep_cheaper(&mut best, slot);
                }
            }
        }
        best.map(|(_, index)| index)
    }

    /// Replaces the cost and index in `best` if a partition is cheaper. Returns the partition's cost.
    fn keep_cheaper(&self, best: &mut Option<(PartitionCost, i32)>, slot: PartitionSlot) -> PartitionCost {
        let cost = self.cost(slot);
        if best.is_none_or(|(best_cost, _)| cost < best_cost) {
            *best = Some((cost, self.brokers.topics[slot].index));
        }
        cost
    }

    fn cost(&self, slot: PartitionSlot) -> PartitionCost {
        let PartitionRanking { brokers, accumulator, .. } = *self;
        let partition = &brokers.topics[slot];
        let is_pool_full = accumulator.pool.len() >= accumulator.pool.capacity();
        let health = PartitionHealth::of(brokers, accumulator, slot);
        // An unresponsive leader must not get a scarce batch slot for each of its partitions. So each partition counts the closed
        // batches of all partitions with the same leader.
        let load = if self.are_batch_slots_scarce && health == PartitionHealth::Good {
            let siblings = brokers.topics.partitions_led_by(partition.leader);
            let closed_batches = siblings.map(|(slot, _)| PartitionLoad::of(accumulator, slot).closed_batches).sum();
            PartitionLoad { closed_batches, needs_new_batch: false }
        } else {
            PartitionLoad::of(accumulator, slot)
        };
        PartitionCost {
            lacks_batch_slot: is_pool_full && accumulator.sequencers[slot].queue.is_empty(),
            health,
            needs_reconnect: self.avoids_reconnects
                && brokers.sockets.find_open_to_node(partition.leader, ConnectionKind::Data).is_none(),
            load,
            distance: (partition.index as usize).wrapping_sub(self.first_candidate),
        }
    }
}

impl PartitionCost {
    /// Whether the partition is good enough not to look beyond the sample.
    fn is_acceptable(&self) -> bool {
        !self.lacks_batch_slot && self.health <= PartitionHealth::Backlogged && !self.needs_reconnect
    }
}

impl PartitionHealth {
    fn of(brokers: &Brokers<'_>, accumulator: &RecordAccumulator<'_>, slot: PartitionSlot) -> Self {
        let leader = brokers.topics[slot].leader;
        if leader < 0 {
            return Self::Leaderless;
        }
        if !brokers.is_reachable(leader) {
            return Self::Failing;
        }
        let sequencer = &accumulator.sequencers[slot];
        let Some((oldest, newest)) = sequencer.queue.first().zip(sequencer.queue.last()) else { return Self::Good };
        if sequencer.last_error().is_some() {
            return Self::Failing;
        }
        // With one socket, switching would make the leaders take turns, and so make all of them slow.
        if brokers.sockets.len() == 1 {
            return Self::Good;
        }
        let pool = &accumulator.pool;
        let linger_ms = u64::from(accumulator.config().linger_ms);
        let age_ms = |batch: BatchSlot| brokers.context.now().saturating_sub(pool[batch].queued_at());
        if age_ms(oldest) > linger_ms + SLOW_PARTITION_MS {
            return Self::Slow;
        }
        let is_newest_overdue = pool[newest].is_queued() && age_ms(newest) >= linger_ms.max(1);
        if is_newest_overdue || accumulator.has_overflow(slot) { Self::Backlogged } else { Self::Good }
    }
}

impl PartitionLoad {
    fn of(accumulator: &RecordAccumulator<'_>, slot: PartitionSlot) -> Self {
        let mut load = PartitionLoad { closed_batches: 0, needs_new_batch: true };
        for (_, batch) in
            accumulator.pool.iter_queue_from(accumulator.sequencers[slot].queue.first()).take(MAX_COUNTED_BATCHES)
        {
            load.needs_new_batch = !batch.is_open();
            load.closed_batches += u32::from(!batch.is_open());
        }
        load
    }
}
