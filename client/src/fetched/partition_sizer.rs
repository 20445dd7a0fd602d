//! Chooses the `partition_max_bytes` of a Fetch from the sizes of recent batches and of the record buffer.
//!
//! A broker truncates the last batch at that limit, and the truncated part is transferred in vain. So the limit should span many
//! batches. A long response needs no memory, because it waits in its socket until the buffer has room. Sometimes a response is
//! not allowed to wait, and the batches that exceed the buffer are skipped. The limit then falls back to the size of the buffer.

/// The number of batches that the limit should span. Only the last of them is truncated.
const BATCHES_PER_FETCH: usize = 16;

/// A broker's default `message.max.bytes`, rounded down. franz-go and librdkafka fill batches of this size.
const DEFAULT_MAX_BATCH_LEN: usize = 1 << 20;

/// The bytes to ask of each partition, adjusted after each response.
pub(super) struct PartitionFetchSizer {
    buffer_len: usize,
    partition_max_bytes: usize,
    /// The size of the largest recent batch. It decays with each response, so that small batches get small responses.
    max_batch_len: usize,
    current_response: ResponseUsage,
}

/// What has become of the batches in a response.
#[derive(Clone, Copy, PartialEq)]
enum ResponseUsage {
    NoBatches,
    AllRead,
    /// Some batches were skipped, and will be fetched again.
    PartlyWasted,
}

impl PartitionFetchSizer {
    pub fn new(buffer_len: usize) -> Self {
        let max_batch_len = buffer_len.min(DEFAULT_MAX_BATCH_LEN);
        let limit = buffer_len.max(BATCHES_PER_FETCH * max_batch_len);
        PartitionFetchSizer {
            buffer_len,
            partition_max_bytes: limit,
            max_batch_len,
            current_response: ResponseUsage::NoBatches,
        }
    }

    pub fn partition_max_bytes(&self) -> usize {
        self.partition_max_bytes
    }

    /// Records a batch of `len` bytes in the current response.
    pub fn on_batch(&mut self, len: usize) {
        self.max_batch_len = self.max_batch_len.max(len);
        if self.current_response == ResponseUsage::NoBatches {
            self.current_response = ResponseUsage::AllRead;
        }
    }

    /// Records that the current response has batches that will be fetched again.
    pub fn on_batches_wasted(&mut self) {
        self.current_response = ResponseUsage::PartlyWasted;
    }

    /// Doubles the limit, up to [`BATCHES_PER_FETCH`] batches. If batches were skipped, the limit returns to the buffer's size.
    pub fn on_response_end(&mut self) {
        let limit = match self.current_response {
            ResponseUsage::NoBatches => return,
            ResponseUsage::AllRead => {
                self.partition_max_bytes.saturating_mul(2).min(self.max_batch_len.saturating_mul(BATCHES_PER_FETCH))
            }
            ResponseUsage::PartlyWasted => 0,
        };
        self.partition_max_bytes = limit.max(self.buffer_len);
        self.max_batch_len -= self.max_batch_len / 8;
        self.current_response = ResponseUsage::NoBatches;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_limit_follows_the_batches_and_starts_over_after_waste() {
        use ResponseUsage::{AllRead, PartlyWasted};
        let mut sizer = PartitionFetchSizer::new(1000);
        let mut respond = |batch_len, usage| {
            sizer.on_batch(batch_len);
            if usage == PartlyWasted {
                sizer.on_batches_wasted();
            }
            sizer.on_response_end();
            sizer.partition_max_bytes()
        };
        assert_eq!(respond(1000, AllRead), 16_000);
        assert_eq!(respond(1000, PartlyWasted), 1000);
        assert_eq!([(); 5].map(|()| respond(1000, AllRead)), [2000, 4000, 8000, 16_000, 16_000]);
        assert_eq!([(); 30].map(|()| respond(10, AllRead)).last(), Some(&1000));
    }
}
