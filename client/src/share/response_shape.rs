//! Makes up for the way in which Kafka divides the byte limit of a ShareFetch.
//!
//! Each partition of the session gets an equal share of the limit, even if it has no records. Apart from one or two batches per response,
//! a batch that exceeds its partition's share is left out. With many partitions, a response would thus stay far below the limit.
//!
//! So a request asks for enough bytes to give the busiest partition a larger share, and its record limit bounds the response instead.

use super::acquisition::AcquisitionLimits;
use super::window::LARGE_BATCH_LEN;

/// A partition's share is this multiple of the most that any partition has contributed to the latest response.
const SHARE_GROWTH_FACTOR: u32 = 4;

/// How the records of a ShareFetch response are distributed.
#[derive(Clone, Copy, Default)]
pub(super) struct ResponseShape {
    records_len: u32,
    max_partition_len: u32,
    acquired_count: u32,
}

impl ResponseShape {
    /// Counts a partition's `records` field of `len` bytes.
    pub fn add_records(&mut self, len: usize) {
        let len = u32::try_from(len).unwrap_or(u32::MAX);
        self.records_len = self.records_len.saturating_add(len);
        self.max_partition_len = self.max_partition_len.max(len);
    }

    pub fn add_acquired_offsets(&mut self, count: u32) {
        self.acquired_count = self.acquired_count.saturating_add(count);
    }

    /// The bytes per acquired record. A record costs its whole batch, however few of that batch's records are acquired.
    pub fn record_len(&self) -> Option<u32> {
        self.records_len.checked_div(self.acquired_count)
    }

    /// Whether the response had only one batch, of `batch_len` bytes, and that batch is large.
    pub fn is_one_large_batch(&self, batch_len: u32) -> bool {
        self.records_len == batch_len && batch_len > LARGE_BATCH_LEN
    }

    /// Raises the byte limit of the next request, up to `max_bytes`. The response should still fit into the original limit.
    pub fn widen_limits(&self, limits: &mut AcquisitionLimits, batch_len: u32, partitions: u32, max_bytes: u32) {
        let share = self.max_partition_len.saturating_mul(SHARE_GROWTH_FACTOR).min(limits.bytes);
        let bytes = share.saturating_mul(partitions).min(max_bytes);
        let has_room_for_second_batch = batch_len <= limits.bytes / 2;
        if bytes <= limits.bytes || !has_room_for_second_batch {
            return;
        }
        let Some(record_len) = self.record_len() else { return };
        let Some(fitting_records) = limits.bytes.checked_div(record_len) else { return };
        limits.records = limits.records.min(fitting_records.max(1));
        limits.bytes = bytes;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The limits after a response with one batch, of which `acquired` records were acquired.
    fn limits_after(batch_len: u32, acquired: u32, partitions: u32) -> (u32, u32) {
        let mut shape = ResponseShape::default();
        shape.add_records(batch_len as usize);
        shape.add_acquired_offsets(acquired);
        let mut limits = AcquisitionLimits::with_strict_record_limit(500, 40_000);
        shape.widen_limits(&mut limits, batch_len, partitions, 5_000_000);
        (limits.records, limits.bytes)
    }

    #[test]
    fn with_many_partitions_the_record_limit_bounds_the_response() {
        assert_eq!(limits_after(4000, 10, 2), (500, 40_000));
        assert_eq!(limits_after(4000, 10, 200), (100, 3_200_000));
        assert_eq!(limits_after(4000, 1, 200), (10, 3_200_000));
        assert_eq!(limits_after(4000, 10, 2000), (100, 5_000_000));
        assert_eq!(limits_after(30_000, 10, 200), (500, 40_000));
    }
}
