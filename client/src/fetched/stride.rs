//! How many bytes a host asks of each partition.
//!
//! A broker cuts the last batch at that limit, and the cut part is transferred in vain. So the limit spans many batches. It
//! needs no memory, because the response waits in its socket. But if responses cannot wait, a long one is wasted too.

/// The waste is at most one batch in this many.
const BATCHES: usize = 16;

/// A broker's default `message.max.bytes`, rounded down. franz-go and librdkafka fill such batches.
const USUAL_BATCH_LEN: usize = 1 << 20;

pub(super) struct Stride {
    buffer_len: usize,
    limit: usize,
    /// The largest batch of the recent responses. It fades, so that small batches get small responses.
    batch_len: usize,
    /// What the current response has had.
    outcome: Outcome,
}

#[derive(Clone, Copy, PartialEq, PartialOrd)]
enum Outcome {
    Empty,
    Read,
    /// Batches were left unread.
    Wasted,
}

impl Stride {
    pub fn new(buffer_len: usize) -> Self {
        let batch_len = buffer_len.min(USUAL_BATCH_LEN);
        Stride { buffer_len, limit: buffer_len.max(BATCHES * batch_len), batch_len, outcome: Outcome::Empty }
    }

    pub fn limit(&self) -> usize {
        self.limit
    }

    /// Takes the size of a batch in the current response.
    pub fn batch(&mut self, len: usize) {
        self.batch_len = self.batch_len.max(len);
        if self.outcome == Outcome::Empty {
            self.outcome = Outcome::Read;
        }
    }

    /// Notes that the current response has batches that will be fetched again.
    pub fn waste(&mut self) {
        self.outcome = Outcome::Wasted;
    }

    pub fn end_response(&mut self) {
        let limit = match core::mem::replace(&mut self.outcome, Outcome::Empty) {
            Outcome::Empty => return,
            Outcome::Read => self.limit.saturating_mul(2).min(self.batch_len.saturating_mul(BATCHES)),
            Outcome::Wasted => 0,
        };
        self.limit = limit.max(self.buffer_len);
        self.batch_len -= self.batch_len / 8;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_limit_follows_the_batches_and_starts_over_after_waste() {
        let mut stride = Stride::new(1000);
        let mut respond = |batch_len, is_wasted| {
            stride.batch(batch_len);
            if is_wasted {
                stride.waste();
            }
            stride.end_response();
            stride.limit()
        };
        assert_eq!([respond(1000, false), respond(1000, true)], [16_000, 1000]);
        assert_eq!([(); 5].map(|()| respond(1000, false)), [2000, 4000, 8000, 16_000, 16_000]);
        assert_eq!([(); 30].map(|()| respond(10, false)).last(), Some(&1000));
    }
}
