//! Exponential backoff with jitter.

use crate::config::Config;

/// After this many failures in a row, a retry loop changes something.
pub(crate) const ROUNDS: u8 = 4;

/// The pause after consecutive failures.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Backoff {
    until: u64,
    failures: u32,
    /// Like `failures`, but it goes on counting when the pauses start over, so that a slow loop is noticed too.
    rounds: u8,
}

impl Backoff {
    pub const NONE: Self = Backoff { until: 0, failures: 0, rounds: 0 };

    /// When the pause ends.
    pub fn until(&self) -> u64 {
        self.until
    }

    pub fn failures(&self) -> u32 {
        self.failures
    }

    /// Whether one more failure shows that repeating the same thing does not help.
    pub fn is_stuck(&self) -> bool {
        self.rounds % ROUNDS == ROUNDS - 1
    }

    /// Starts the next pause. It is never 0, so that a failure cannot cause a busy loop.
    pub(super) fn extend(&mut self, now: u64, config: &Config<'_>, random: u32) {
        let pause = config.backoff_ms.saturating_mul(1 << self.failures.min(20)).min(config.max_backoff_ms).max(1);
        self.until = now + u64::from(pause - random % (pause / 2 + 1));
        (self.failures, self.rounds) = (self.failures.wrapping_add(1), self.rounds.wrapping_add(1));
    }

    /// Lengthens or shortens the current pause.
    pub fn pause_until(&mut self, time: u64) {
        self.until = time;
    }

    /// Makes the next pause a short one.
    pub fn start_over(&mut self) {
        self.failures = 0;
    }

    /// Starts over if the latest pause ended more than `quiet_ms` ago.
    pub fn start_over_after(&mut self, quiet_ms: u64, now: u64) {
        if now > self.until + quiet_ms {
            self.start_over();
        }
    }

    /// Keeps the current pause, but does not let it lengthen the next.
    pub fn forgive(&mut self) {
        self.failures = self.failures.wrapping_sub(1);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pauses<const N: usize>(config: &Config<'_>, random: impl Fn(u32) -> u32) -> [u64; N] {
        let mut backoff = Backoff::NONE;
        core::array::from_fn(|_| {
            backoff.extend(0, config, random(backoff.failures()));
            backoff.until()
        })
    }

    #[test]
    fn the_pause_doubles_up_to_its_limit_and_jitter_takes_off_half_at_most() {
        assert_eq!(pauses(&Config::new(""), |_| 0), [100, 200, 400, 800, 1000, 1000]);
        assert_eq!(pauses(&Config::new(""), |failures| 50 << failures), [50, 100, 200, 400]);
        assert_eq!(pauses(&Config { backoff_ms: 0, ..Config::new("") }, |_| 7), [1, 1]);
    }

    #[test]
    fn a_slow_loop_gets_stuck_too() {
        let mut backoff = Backoff::NONE;
        let stuck: [_; 5] = core::array::from_fn(|_| {
            backoff.start_over();
            backoff.extend(0, &Config::new(""), 0);
            backoff.is_stuck()
        });
        assert_eq!(stuck, [false, false, true, false, false]);
    }
}
