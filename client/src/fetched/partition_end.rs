//! Where a partition ends, and how far a consumer may read it.

/// The end of a partition, as its leader has last reported it. An offset is negative while it is unknown.
#[derive(Clone, Copy)]
pub(crate) struct PartitionEnd {
    readable: i64,
    high_watermark: i64,
}

impl PartitionEnd {
    pub const UNKNOWN: Self = PartitionEnd::at(-1);

    /// The end for a consumer that no transaction holds back.
    pub const fn at(high_watermark: i64) -> Self {
        PartitionEnd { readable: high_watermark, high_watermark }
    }

    /// Ends reading at the last stable offset. A broker without transactions may report -1, which changes nothing.
    pub fn set_last_stable_offset(&mut self, offset: i64) {
        if offset >= 0 {
            self.readable = offset;
        }
    }

    /// Changes the high watermark, but not how far the consumer may read.
    pub fn set_high_watermark(&mut self, offset: i64) {
        self.high_watermark = offset;
    }

    /// The last stable offset with `read_committed`, and otherwise the high watermark.
    pub fn readable(&self) -> Option<i64> {
        (self.readable >= 0).then_some(self.readable)
    }

    /// The high watermark. The last stable offset may have been looked up later, and then raises it.
    pub fn high_watermark(&self) -> Option<i64> {
        Some(self.readable()?.max(self.high_watermark))
    }

    /// Whether a transaction is open, and began before `offset`.
    pub fn has_open_transaction_before(&self, offset: i64) -> bool {
        self.readable >= 0 && self.readable < self.high_watermark.min(offset)
    }
}
