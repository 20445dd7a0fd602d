//! Tracks the topics of the assignment: which are assigned as a whole, and which have been recreated.
//!
//! A *whole topic* is one that was assigned with `assign_all`. Its partitions come from the metadata, so they are assigned later
//! than the topic, and more can follow.

use super::config::Start;
use crate::cluster::{PartitionScope, TopicCache};
use crate::error::Error;
use crate::fetched::saturating_i32;
use crate::slot::{PartitionSlot, Table, TopicSlot};
use kafka_view::Uuid;

/// The topics from which the application has assigned partitions.
pub(super) struct AssignedTopics<'m> {
    topics: Table<'m, TopicSlot, AssignedTopic>,
}

#[derive(Clone, Copy)]
pub(super) struct AssignedTopic {
    /// `None` if only individual partitions are assigned.
    whole: Option<WholeTopicAssignment>,
    /// The latest ID in the metadata, or zero.
    id: Uuid,
}

/// The assignment of all current and future partitions of a topic.
#[derive(Clone, Copy)]
struct WholeTopicAssignment {
    /// Where the partitions that are discovered next start reading.
    start: Start,
    /// The partitions below this index have been assigned.
    assigned_count: usize,
    /// Whether a commit waits for the topic's first partitions.
    is_commit_waiting: bool,
}

/// A partition of a whole topic that has appeared in the metadata.
pub(super) struct DiscoveredPartition {
    pub slot: PartitionSlot,
    pub start: Start,
    /// Whether a commit waits for the partition's start.
    pub is_commit_waiting: bool,
}

impl AssignedTopic {
    pub const NEW: Self = AssignedTopic { whole: None, id: Uuid::ZERO };
}

impl<'m> AssignedTopics<'m> {
    pub fn new(topics: Table<'m, TopicSlot, AssignedTopic>) -> Self {
        AssignedTopics { topics }
    }

    /// Assigns all partitions of a topic. The next `discover_partitions` reports all of them, also those already assigned.
    pub fn assign_whole_topic(&mut self, topic: TopicSlot, start: Start) {
        self.topics[topic].whole = Some(WholeTopicAssignment { start, assigned_count: 0, is_commit_waiting: false });
    }

    /// Stops assigning the new partitions of a topic.
    pub fn unassign_whole_topic(&mut self, topic: TopicSlot) {
        self.topics[topic].whole = None;
    }

    /// Narrows a topic's scope to `Selected` unless the topic is assigned as a whole. Retires the topic if nothing of it is
    /// assigned, and otherwise puts it back into use.
    pub fn update_scope_or_retire(&mut self, topics: &mut TopicCache<'_>, slot: TopicSlot) {
        let topic = &mut self.topics[slot];
        let scope = if topic.whole.is_some() { PartitionScope::All } else { PartitionScope::Selected };
        topics.retire_if_unused(slot, scope);
        if topics.is_retired(slot) {
            topic.id = Uuid::ZERO;
        }
    }

    /// Gives a slot to each new partition of a whole topic, and passes the partition to `assign`.
    pub fn discover_partitions(
        &mut self,
        topics: &mut TopicCache<'_>,
        mut assign: impl FnMut(DiscoveredPartition),
    ) -> Result<(), Error> {
        for topic in topics.slots() {
            let count = topics.partition_count(topic);
            let Some(whole) = self.topics[topic].whole.as_mut().filter(|whole| whole.assigned_count < count) else {
                continue;
            };
            let WholeTopicAssignment { start, assigned_count, is_commit_waiting } = *whole;
            // A partition that is added later has only new records, of which none may be missed.
            let later_start = if start == Start::Committed { Start::Committed } else { Start::Earliest };
            *whole = WholeTopicAssignment { start: later_start, assigned_count: count, is_commit_waiting: false };
            for index in assigned_count..count {
                let slot = topics.add_partition(topic, saturating_i32(index))?;
                assign(DiscoveredPartition { slot, start, is_commit_waiting });
            }
        }
        Ok(())
    }

    /// Whether a whole topic has yet to get its first partitions.
    pub fn is_awaiting_first_partitions(&self) -> bool {
        self.topics.iter().any(|topic| topic.whole.is_some_and(|whole| whole.assigned_count == 0))
    }

    /// Makes a commit wait for each whole topic that has no partitions yet, if `should_commit` returns true for the topic's
    /// start. The commit can then store the start offsets of those partitions.
    pub fn delay_commit_until_discovered(&mut self, should_commit: impl Fn(Start) -> bool) {
        for slot in self.topics.slots() {
            if let Some(whole) = &mut self.topics[slot].whole {
                whole.is_commit_waiting = whole.assigned_count == 0 && should_commit(whole.start);
            }
        }
    }

    /// Whether a commit waits for the first partitions of any topic.
    pub fn is_commit_waiting(&self) -> bool {
        self.topics.iter().any(|topic| topic.whole.is_some_and(|whole| whole.is_commit_waiting))
    }

    /// Stores a topic's ID from the metadata. Returns whether the ID shows that the topic has been recreated.
    pub fn update_id_and_detect_recreation(&mut self, topic: TopicSlot, new: Uuid) -> bool {
        let old = core::mem::replace(&mut self.topics[topic].id, new);
        old != new && old != Uuid::ZERO && new != Uuid::ZERO
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_change_between_known_ids_shows_a_new_topic() {
        let mut rows = [AssignedTopic::NEW];
        let mut assignment = AssignedTopics::new(Table::new(&mut rows).unwrap());
        let changes =
            [1, 1, 2, 0, 3].map(|byte| assignment.update_id_and_detect_recreation(TopicSlot::FIRST, Uuid([byte; 16])));
        assert_eq!(changes, [false, false, true, false, false]);
    }

    #[test]
    fn a_commit_waits_only_for_a_topic_without_partitions() {
        let mut rows = [AssignedTopic::NEW];
        let mut assignment = AssignedTopics::new(Table::new(&mut rows).unwrap());
        assignment.assign_whole_topic(TopicSlot::FIRST, Start::Latest);
        assignment.delay_commit_until_discovered(|start| start == Start::Latest);
        assert!(assignment.is_awaiting_first_partitions() && assignment.is_commit_waiting());
        assignment.unassign_whole_topic(TopicSlot::FIRST);
        assert!(!assignment.is_awaiting_first_partitions() && !assignment.is_commit_waiting());
    }
}
