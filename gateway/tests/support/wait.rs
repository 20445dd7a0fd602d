//! Waiting, in ways that a busy machine does not break.

use kafka_view::ErrorCode;
use std::fmt::Display;
use std::process::{Child, ExitStatus};
use std::thread;
use std::time::{Duration, Instant};

/// Less than the minute between the gateway's routine probes, so that a test cannot pass because of one.
const TIMEOUT: Duration = Duration::from_secs(30);

/// The setting for a timer of the gateway that must not end during a test's first steps. Those take a fraction of a second, so only
/// a stall exceeds it.
pub const LONG_TIMER: Duration = Duration::from_secs(8);

const MAX_PAUSE: Duration = Duration::from_millis(100);

/// Waits for a condition.
#[track_caller]
pub fn eventually(mut is_true: impl FnMut() -> bool) {
    poll(TIMEOUT, || is_true().then_some(()).ok_or("the condition stays false"));
}

/// Asks until there is no error.
#[track_caller]
pub fn retry<T>(ask: impl FnMut() -> Result<T, ErrorCode>) -> T {
    poll(TIMEOUT, ask)
}

#[track_caller]
pub fn wait_for_exit(process: &mut Child) -> ExitStatus {
    poll(TIMEOUT, || process.try_wait().unwrap().ok_or("the process does not exit"))
}

/// Repeats an attempt until it succeeds. After the timeout, panics with the last error.
#[track_caller]
pub fn poll<T, E: Display>(timeout: Duration, mut attempt: impl FnMut() -> Result<T, E>) -> T {
    let start = Instant::now();
    loop {
        match attempt() {
            Ok(value) => return value,
            Err(error) => assert!(start.elapsed() < timeout, "{error}"),
        }
        thread::sleep((start.elapsed() / 4).clamp(Duration::from_millis(2), MAX_PAUSE));
    }
}
