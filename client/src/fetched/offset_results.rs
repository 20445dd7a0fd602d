//! Copies the results out of a ListOffsets, OffsetFetch or OffsetCommit response, in one form for all three.

use super::progress::FetchPosition;
use super::selection::MAX_PARTITIONS;
use crate::cluster::TopicCache;
use crate::slot::{PartitionSlot, TopicSlot};
use kafka_view::ErrorCode;

/// The results for the partitions of one response.
#[derive(Default)]
pub(crate) struct OffsetResults(heapless::Vec<OffsetResult, MAX_PARTITIONS>);

/// The error code and the offset that a response has for one partition.
pub(crate) struct OffsetResult {
    pub slot: PartitionSlot,
    pub code: ErrorCode,
    pub position: FetchPosition,
}

impl OffsetResults {
    /// Adds the result for a partition, unless the client does not use the partition.
    pub fn add(
        &mut self,
        topics: &TopicCache<'_>,
        topic: Option<TopicSlot>,
        index: i32,
        code: ErrorCode,
        position: FetchPosition,
    ) {
        if let Some(slot) = topic.and_then(|topic| topics.find_partition(topic, index)) {
            let _ = self.0.push(OffsetResult { slot, code, position }); // every requested partition fits
        }
    }

    pub fn iter(&self) -> impl Iterator<Item = &OffsetResult> {
        self.0.iter()
    }
}
