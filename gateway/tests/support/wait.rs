//! Waits with a deadline.

use kafka_view::ErrorCode;
use std::thread;
use std::time::{Duration, Instant};

/// Waits for a condition, for less than the minute between the gateway's routine probes.
#[track_caller]
pub fn eventually(mut is_true: impl FnMut() -> bool) {
    let start = Instant::now();
    while !is_true() {
        assert!(start.elapsed() < Duration::from_secs(30), "the condition stays false");
        thread::sleep(Duration::from_millis(100));
    }
}

/// Asks until there is no error.
pub fn retry<T>(mut ask: impl FnMut() -> Result<T, ErrorCode>) -> T {
    let mut error = ErrorCode::NONE;
    for _ in 0..200 {
        match ask() {
            Ok(value) => return value,
            Err(code) => error = code,
        }
        thread::sleep(Duration::from_millis(50));
    }
    panic!("{error}");
}
