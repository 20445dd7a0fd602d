//! Limits for tests that wait on the host's clock.

use std::time::{Duration, Instant};

/// Only a test that hangs takes this long, even on a busy machine.
pub const PATIENCE: Duration = Duration::from_secs(120);

const POLL_INTERVAL: Duration = Duration::from_millis(5);

pub struct Deadline(Instant);

impl Deadline {
    pub fn start() -> Self {
        Deadline(Instant::now() + PATIENCE)
    }

    #[track_caller]
    pub fn check(&self) {
        assert!(Instant::now() < self.0, "the expected state was not reached in time");
    }
}

/// Waits for another thread.
#[track_caller]
pub fn wait_until(condition: impl Fn() -> bool) {
    let deadline = Deadline::start();
    while !condition() {
        deadline.check();
        std::thread::sleep(POLL_INTERVAL);
    }
}

/// Waits for another task or thread.
pub async fn until(condition: impl Fn() -> bool) {
    let deadline = Deadline::start();
    while !condition() {
        deadline.check();
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
