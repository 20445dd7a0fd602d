//! Exponential backoff with jitter.

use crate::config::Config;
use oorandom::Rand32;

/// After this many failures in a row, a retry loop changes something.
pub(super) const ROUNDS: u8 = 4;

/// The pause after consecutive failures.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Backoff {
    pub until: u64,
    pub failures: u32,
    /// Like `failures`, but it goes on counting when the pauses start over, so that a slow loop is noticed too.
    rounds: u8,
}

impl Backoff {
    pub const NONE: Self = Backoff { until: 0, failures: 0, rounds: 0 };

    /// Whether one more failure shows that repeating the same thing does not help.
    pub(super) fn is_stuck(&self) -> bool {
        self.rounds % ROUNDS == ROUNDS - 1
    }

    /// Starts the next pause. It is never 0, so that a failure cannot cause a busy loop.
    #[inline(never)]
    pub(super) fn extend(&mut self, now: u64, config: &Config<'_>, random: &mut Rand32) {
        let pause = config.backoff_ms.saturating_mul(1 << self.failures.min(20)).min(config.max_backoff_ms).max(1);
        self.until = now + u64::from(pause - random.rand_u32() % (pause / 2 + 1));
        (self.failures, self.rounds) = (self.failures.wrapping_add(1), self.rounds.wrapping_add(1));
    }
}
