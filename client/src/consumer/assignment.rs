//! The topics that the application has assigned as a whole, and which of them have been recreated.

use super::config::Start;
use crate::cluster::{Coverage, Topics};
use crate::error::Error;
use crate::fetched::signed;
use crate::slot::{PartitionSlot, Table, TopicSlot};
use kafka_view::Uuid;

pub(super) struct Assignment<'m> {
    topics: Table<'m, TopicSlot, Topic>,
}

#[derive(Clone, Copy)]
pub(super) struct Topic {
    whole: Option<Whole>,
    /// The latest ID in the metadata, or zero.
    id: Uuid,
}

/// A topic of which all partitions are read.
#[derive(Clone, Copy)]
struct Whole {
    /// Where new partitions start.
    start: Start,
    /// The partitions below this index have been assigned.
    count: usize,
    /// Whether a commit waits for the first partitions.
    is_awaited: bool,
}

/// A partition that a whole topic has gained.
pub(super) struct Gained {
    pub slot: PartitionSlot,
    pub start: Start,
    /// Whether a commit waits for its start.
    pub is_awaited: bool,
}

impl Topic {
    pub const NEW: Self = Topic { whole: None, id: Uuid::ZERO };
}

impl<'m> Assignment<'m> {
    pub fn new(topics: Table<'m, TopicSlot, Topic>) -> Self {
        Assignment { topics }
    }

    /// Assigns all partitions of a topic anew, or with `None` only those that are assigned on their own.
    pub fn set_whole(&mut self, topic: TopicSlot, start: Option<Start>) {
        self.topics[topic].whole = start.map(|start| Whole { start, count: 0, is_awaited: false });
    }

    /// Retires a topic of which nothing is assigned, or takes it back into use.
    pub fn update_use(&mut self, topics: &mut Topics<'_>, slot: TopicSlot) {
        let topic = &mut self.topics[slot];
        topics.update_use(slot, if topic.whole.is_some() { Coverage::Whole } else { Coverage::Chosen });
        if topics.is_retired(slot) {
            topic.id = Uuid::ZERO;
        }
    }

    /// Passes on the partitions that the metadata has added to whole topics.
    pub fn take_gained(&mut self, topics: &mut Topics<'_>, mut assign: impl FnMut(Gained)) -> Result<(), Error> {
        for topic in topics.slots() {
            let count = topics.partition_count(topic);
            let Some(whole) = self.topics[topic].whole.as_mut().filter(|whole| whole.count < count) else { continue };
            let later = if whole.start == Start::Committed { Start::Committed } else { Start::Earliest };
            let Whole { start, count: first, is_awaited } =
                core::mem::replace(whole, Whole { start: later, count, is_awaited: false });
            for index in first..count {
                assign(Gained { slot: topics.add_partition(topic, signed(index))?, start, is_awaited });
            }
        }
        Ok(())
    }

    /// Whether a whole topic has yet to get its first partitions.
    pub fn expects_partitions(&self) -> bool {
        self.topics.iter().any(|topic| topic.whole.is_some_and(|whole| whole.count == 0))
    }

    /// Makes a commit wait for the first partitions of each topic whose start `is_awaited`.
    pub fn await_starts(&mut self, is_awaited: impl Fn(Start) -> bool) {
        self.topics.for_each(|topic| {
            if let Some(whole) = &mut topic.whole {
                whole.is_awaited = whole.count == 0 && is_awaited(whole.start);
            }
        });
    }

    pub fn is_awaited(&self) -> bool {
        self.topics.iter().any(|topic| topic.whole.is_some_and(|whole| whole.is_awaited))
    }

    /// Takes a topic's ID from the metadata. Returns whether it shows that the topic has been recreated.
    pub fn update_id(&mut self, topic: TopicSlot, new: Uuid) -> bool {
        let old = core::mem::replace(&mut self.topics[topic].id, new);
        old != new && old != Uuid::ZERO && new != Uuid::ZERO
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_change_between_known_ids_shows_a_new_topic() {
        let mut rows = [Topic::NEW];
        let mut assignment = Assignment::new(Table::new(&mut rows).unwrap());
        let changes = [1, 1, 2, 0, 3].map(|byte| assignment.update_id(TopicSlot::FIRST, Uuid([byte; 16])));
        assert_eq!(changes, [false, false, true, false, false]);
    }

    #[test]
    fn a_commit_waits_only_for_a_topic_without_partitions() {
        let mut rows = [Topic::NEW];
        let mut assignment = Assignment::new(Table::new(&mut rows).unwrap());
        assignment.set_whole(TopicSlot::FIRST, Some(Start::Latest));
        assignment.await_starts(|start| start == Start::Latest);
        assert!(assignment.expects_partitions() && assignment.is_awaited());
        assignment.set_whole(TopicSlot::FIRST, None);
        assert!(!assignment.expects_partitions() && !assignment.is_awaited());
    }
}
