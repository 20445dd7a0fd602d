//! The caller's clocks.

use core::time::Duration;

/// A reading of the caller's clocks. Deadlines are values of `uptime_ms`, and `u64::MAX` means never.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub struct Time {
    /// Milliseconds since any fixed moment. It never decreases.
    pub uptime_ms: u64,
    /// Milliseconds since 1970, or `None` while the date is unknown. It may jump. A date before September 2001 counts as
    /// unknown, because a clock that has not been set starts in 1970 or 2000.
    pub unix_ms: Option<i64>,
}

impl Time {
    /// Combines the readings of a monotonic clock and a wall clock.
    #[must_use]
    pub const fn new(uptime_ms: u64, unix_ms: Option<i64>) -> Self {
        Time { uptime_ms, unix_ms }
    }

    /// The uptime, in a range where adding timeouts cannot overflow.
    pub(crate) const fn uptime(self) -> u64 {
        self.uptime_ms & (u64::MAX >> 2)
    }

    /// The milliseconds since 1970, if the wall clock has been set.
    pub(crate) fn date(self) -> Option<i64> {
        self.unix_ms.filter(|unix_ms| *unix_ms >= MIN_UNIX_MS)
    }
}

/// A wall clock that shows a time before this one (September 2001) has not been set.
pub(crate) const MIN_UNIX_MS: i64 = 1_000_000_000_000;

/// The deadline of something that is not scheduled.
pub(crate) const NEVER: u64 = u64::MAX;

/// If the application calls the client more than this long after a deadline, the delay is attributed to the application rather
/// than to a slow broker.
pub(crate) const LATE_CALL_THRESHOLD_MS: u64 = 1000;

/// A duration in milliseconds, rounded up.
pub(crate) fn millis(duration: Duration) -> u64 {
    let subsec_ms = duration.subsec_nanos().div_ceil(1_000_000);
    duration.as_secs().saturating_mul(1000).saturating_add(subsec_ms.into())
}
