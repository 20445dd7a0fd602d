//! The position, committed offset and end offset that a consumer reports for each partition.

/// The offsets of an assigned partition, as far as the consumer knows them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub struct PartitionStatus<'a> {
    /// The name of the topic.
    pub topic: &'a str,
    /// The index of the partition.
    pub partition: i32,
    /// Where reading continues.
    pub position: Option<i64>,
    /// The group's offset.
    pub committed: Option<i64>,
    /// How far the consumer can read. This is the first offset of the oldest open transaction, which Kafka calls the last stable
    /// offset. Without such a transaction, or without `read_committed`, it is the high watermark.
    ///
    /// A paused partition is not fetched, so its end is `None`. In a partition consumer, `offsets` and `query_offsets` look up
    /// the end of a paused partition too, and the partition then keeps that value.
    pub end: Option<i64>,
    /// The offset after the newest replicated record, even if a transaction is open. It is known whenever `end` is.
    pub high_watermark: Option<i64>,
}

impl PartitionStatus<'_> {
    /// How many offsets the group is behind the high watermark. This includes the offsets that are [held back](Self::held_back).
    #[must_use]
    pub fn lag(&self) -> Option<i64> {
        Some(self.high_watermark?.saturating_sub(self.committed?).max(0))
    }

    /// How many offsets cannot be read until an open transaction ends. It is 0 if no transaction is open.
    #[must_use]
    pub fn held_back(&self) -> Option<i64> {
        Some(self.high_watermark?.saturating_sub(self.end?).max(0))
    }
}
