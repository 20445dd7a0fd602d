//! Limits for tests that wait on the host's clock.

use kafka_view_client::Client;
use std::time::{Duration, Instant};

/// Only a test that hangs takes this long, even on a busy machine.
pub const PATIENCE: Duration = Duration::from_secs(120);

/// For timers that must not expire during a test.
pub const HOUR_MS: u32 = 3_600_000;

const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// Raises the timeouts, so that the client does not take a busy machine for a dead broker.
pub fn patient(client: Client) -> Client {
    let patience_ms = PATIENCE.as_millis() as u32;
    client.configure_group(|config| config.session_timeout_ms = HOUR_MS).configure(move |config| {
        config.connect_timeout_ms = patience_ms;
        config.request_timeout_ms = patience_ms;
    })
}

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
