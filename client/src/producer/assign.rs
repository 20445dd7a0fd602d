//! Chooses partitions, also for the records that were accepted before their topic's metadata.

use super::batch::Batch;
use super::state::Producer;
use crate::bytes::copy;
use crate::error::Error;
use kafka_view::records::partition_for_key;
use kafka_view::{ApiKey, ErrorCode};

const NO_SUCH_PARTITION: Error = Error::Broker(ApiKey::METADATA, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);

impl Producer<'_> {
    #[inline]
    pub(super) fn partition_count(&self, topic: usize) -> usize {
        self.cluster.topics.get(topic).map_or(0, |topic| topic.partition_count)
    }

    #[inline]
    pub(super) fn partition_for(&mut self, topic: usize, key: Option<&[u8]>) -> Option<i32> {
        match key {
            Some(key) => partition_for_key(key, self.partition_count(topic)),
            None => {
                let exists = |index: &i32| (*index as usize) < self.partition_count(topic);
                self.topics.get(topic)?.sticky.filter(exists).or_else(|| self.next_sticky(topic))
            }
        }
    }

    /// Finds or takes the slot of a partition, if the topic has that partition.
    #[inline]
    pub(super) fn slot_for(&mut self, topic: usize, partition: Option<i32>) -> Option<Result<usize, Error>> {
        let partition = partition.filter(|partition| (*partition as usize) < self.partition_count(topic))?;
        Some(self.cluster.topics.add_partition(topic, partition))
    }

    /// Moves unassigned batches to their partitions, or refuses them.
    #[inline(never)]
    pub(super) fn assign(&mut self) {
        let is_current = !self.cluster.is_refreshing();
        for topic in 0..self.cluster.topics.len() {
            while self.assign_first(topic, is_current).is_some() {}
            if self.topics.get(topic).is_some_and(|topic| topic.unassigned.is_empty()) {
                self.cluster.topics.retire_if_unknown(topic);
            }
        }
    }

    /// Returns `None` if nothing more can be moved in this round.
    fn assign_first(&mut self, topic: usize, is_current: bool) -> Option<()> {
        let first = self.topics.get(topic)?.unassigned.first;
        let count = self.partition_count(topic);
        let (block, memory) = self.pool.get(first).filter(|(block, _)| block.is_queued())?;
        if core::mem::take(&mut block.needs_backoff) {
            self.cluster.refresh(); // the same metadata would refuse it again
            self.cluster.wake_at(0);
            return None;
        }
        let is_mixed = block.partition.is_none() && block.batch.can_split();
        let partition = block.partition.or_else(|| partition_for_key(block.batch.first(memory).key()?, count));
        let partition = partition.or_else(|| self.next_sticky(topic)).filter(|_| count > 0);
        let Some(slot) = self.slot_for(topic, partition) else {
            let error = self.cluster.topics.get(topic)?.error.or((count > 0).then_some(NO_SUCH_PARTITION));
            self.wait_or_refuse(first, error, is_current, count > 0);
            return None;
        };
        let index = match is_mixed {
            _ if slot.is_err() && !is_current => None,
            true => self.extract(first, partition, count, slot.is_ok()),
            false => Some(first),
        };
        let Some(index) = index else {
            self.wait_or_refuse(first, None, false, false);
            return None;
        };
        if index == first || self.pool.blocks.get(first)?.batch.front.count == 0 {
            self.pool.pop(&mut self.topics.get_mut(topic)?.unassigned);
            if index != first {
                self.pool.free(first);
            }
        }
        self.pool.blocks.get_mut(index)?.partition = partition;
        match slot {
            Ok(slot) => self.pool.push(&mut self.partitions.get_mut(slot)?.queue, index),
            Err(error) => {
                self.pool.push_front(&mut self.topics.get_mut(topic)?.unassigned, index);
                self.pool.give_up(index, error);
                self.cluster.wake_at(0);
            }
        }
        Some(())
    }

    /// Moves the records of one partition, and optionally those without a key, into a new batch.
    fn extract(&mut self, from: usize, partition: Option<i32>, count: usize, with_keyless: bool) -> Option<usize> {
        let to = self.pool.allocate(1, 0).ok()?;
        let mut rest = self.pool.blocks.get(from)?.batch;
        // With the same base timestamp, no record grows, so all fit.
        let mut moved = Batch::new(rest.base_timestamp);
        let [source, target] = self.pool.pair(from, to)?;
        // The first record always moves, so the new batch is not empty.
        let with_keyless = with_keyless || rest.first(source).key().is_none();
        rest.retain(source, &mut |entry| {
            if entry.key().map_or(!with_keyless, |key| partition_for_key(key, count) != partition) {
                return true;
            }
            let place = moved.push(target, usize::MAX, entry.id, entry.timestamp, entry.content.len());
            place.map(|place| copy(place, entry.content)).is_none()
        });
        let [source, target] = self.pool.blocks.get_disjoint_mut([from, to]).ok()?;
        source.batch = rest;
        (target.batch, target.since, target.had_grace) = (moved, source.since, source.had_grace);
        // The remaining records may need this block.
        target.is_flushed = true;
        Some(to)
    }

    /// Decides on a batch that has no partition yet. `error` is what the metadata says against it.
    fn wait_or_refuse(&mut self, index: usize, error: Option<Error>, is_current: bool, topic_exists: bool) {
        let is_final = is_current && error.is_some_and(|error| topic_exists || !error.is_retriable());
        // A missing topic may be on its way, but is more likely a typo than an outage.
        let patience_ms = if is_current && error.is_some() { self.config.client.request_timeout_ms } else { u32::MAX };
        if is_final || self.has_expired(index, patience_ms) {
            self.pool.give_up(index, error.unwrap_or(self.cluster.cause()));
            self.cluster.wake_at(0);
        } else if is_current {
            self.cluster.refresh();
        }
    }
}
