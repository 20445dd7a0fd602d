//! Waiting, in ways that a busy machine does not break.

use kafka_view::ErrorCode;
use std::fmt::Display;
use std::process::{Child, ExitStatus};
use std::thread;
use std::time::{Duration, Instant};

/// The limit of a wait. Only a failing test reaches it.
///
/// It is less than the five minutes after which a spool refreshes its topics, and than the timeouts in the tests' configurations.
/// So a test cannot pass because of those timers.
pub const PATIENCE: Duration = Duration::from_secs(240);

/// Less than the minute between the gateway's routine probes, so that only a health check can cause the probe that a test waits for.
pub const BEFORE_ROUTINE_PROBE: Duration = Duration::from_secs(55);

const MAX_PAUSE: Duration = Duration::from_millis(100);

/// Waits for a condition.
#[track_caller]
pub fn eventually(mut is_true: impl FnMut() -> bool) {
    poll(PATIENCE, || is_true().then_some(()).ok_or("the condition stays false"));
}

/// Asks until there is no error.
#[track_caller]
pub fn retry<T>(ask: impl FnMut() -> Result<T, ErrorCode>) -> T {
    poll(PATIENCE, ask)
}

#[track_caller]
pub fn wait_for_exit(process: &mut Child) -> ExitStatus {
    poll(PATIENCE, || process.try_wait().unwrap().ok_or("the process does not exit"))
}

/// Repeats an attempt until it succeeds. After the timeout, panics with the last error.
#[track_caller]
pub fn poll<T, E: Display>(timeout: Duration, mut attempt: impl FnMut() -> Result<T, E>) -> T {
    let start = Instant::now();
    loop {
        match attempt() {
            Ok(value) => return value,
            Err(error) => assert!(start.elapsed() < timeout, "gave up after {timeout:?}: {error}"),
        }
        thread::sleep((start.elapsed() / 4).clamp(Duration::from_millis(2), MAX_PAUSE));
    }
}

/// Follows a timer of the gateway that no setting can lengthen.
///
/// A stalled machine can outlast any such timer, and the gateway is then right to act on it. A test accepts that outcome only if the
/// time has really passed. If the rest of the test then proves nothing, it must not pass: [`poll`] waits for a run without a stall.
pub struct FixedTimer {
    earliest_expiry: Instant,
}

impl FixedTimer {
    /// Call this before the step that starts the gateway's timer.
    pub fn start(duration: Duration) -> Self {
        FixedTimer { earliest_expiry: Instant::now() + duration }
    }

    pub fn may_have_expired(&self) -> bool {
        Instant::now() >= self.earliest_expiry
    }

    /// Asserts a condition that holds until the timer expires. If the timer may explain a failure, returns an error for [`poll`].
    #[track_caller]
    pub fn require(&self, is_true: bool, failure: &'static str) -> Result<(), &'static str> {
        require_unless_stalled(is_true, self.may_have_expired(), failure)
    }
}

/// Like [`FixedTimer::require`], for a test that has to read the timer before it can check the condition.
#[track_caller]
pub fn require_unless_stalled(
    is_true: bool,
    may_have_stalled: bool,
    failure: &'static str,
) -> Result<(), &'static str> {
    assert!(is_true || may_have_stalled, "{failure}");
    is_true.then_some(()).ok_or(failure)
}
