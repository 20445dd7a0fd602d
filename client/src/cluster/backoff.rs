//! Exponential backoff with jitter.

use crate::config::Config;

/// The pause after consecutive failures.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Backoff {
    pub until: u64,
    pub failures: u32,
}

impl Backoff {
    pub const NONE: Self = Backoff { until: 0, failures: 0 };

    /// Starts the next pause. It is never 0, so that a failure cannot cause a busy loop.
    #[inline(never)]
    pub(super) fn extend(&mut self, now: u64, config: &Config<'_>, random: &mut Random) {
        let pause = config.backoff_ms.saturating_mul(1 << self.failures.min(20)).min(config.max_backoff_ms).max(1);
        self.until = now + u64::from(pause - random.next() % (pause / 2 + 1));
        self.failures = self.failures.wrapping_add(1);
    }
}

/// The SFC32 generator, for jitter and IDs. It is not for secrets.
pub(super) struct Random([u32; 4]);

impl Random {
    pub fn new(seed: [u8; 16]) -> Self {
        let mut random = Random(zerocopy::transmute!(seed));
        // Seeds that differ in one bit, such as serial numbers, have to diverge first.
        for _ in 0..16 {
            random.next();
        }
        random
    }

    #[inline(never)]
    pub fn next(&mut self) -> u32 {
        let [a, b, c, counter] = self.0;
        let result = a.wrapping_add(b).wrapping_add(counter);
        self.0 = [b ^ (b >> 9), c.wrapping_mul(9), c.rotate_left(21).wrapping_add(result), counter.wrapping_add(1)];
        result
    }
}
