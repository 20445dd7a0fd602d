//! Reduces the responses to ListOffsets, OffsetFetch and OffsetCommit to one form.

use super::progress::Position;
use super::selection::MAX_PARTITIONS;
use crate::cluster::Topics;
use crate::slot::{PartitionSlot, TopicSlot};
use kafka_view::ErrorCode;

#[derive(Default)]
pub(crate) struct Answers(heapless::Vec<Answer, MAX_PARTITIONS>);

pub(crate) struct Answer {
    pub slot: PartitionSlot,
    pub code: ErrorCode,
    pub position: Position,
}

impl Answers {
    /// Adds the answer for a partition, unless the client does not use that.
    pub fn add(
        &mut self,
        topics: &Topics<'_>,
        topic: Option<TopicSlot>,
        index: i32,
        code: ErrorCode,
        position: Position,
    ) {
        if let Some(slot) = topic.and_then(|topic| topics.find_partition(topic, index)) {
            let _ = self.0.push(Answer { slot, code, position }); // there is room for all that were asked for
        }
    }

    pub fn iter(&self) -> impl Iterator<Item = &Answer> {
        self.0.iter()
    }
}
