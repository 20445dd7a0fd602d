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
    /// The high watermark, or with `read_committed` the last stable offset. A paused partition is not fetched, so its end is
    /// `None`. In a partition consumer, `offsets` and `query_offsets` look up the end of a paused partition too, and the
    /// partition then keeps that value.
    pub end: Option<i64>,
}

impl PartitionStatus<'_> {
    /// How many offsets the group is behind the end.
    #[must_use]
    pub fn lag(&self) -> Option<i64> {
        Some(self.end?.saturating_sub(self.committed?).max(0))
    }
}
