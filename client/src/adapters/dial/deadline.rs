//! How long an attempt to connect may go without progress.
//!
//! Each step gets the whole timeout: the DNS lookup, the TCP handshake, and each wait for the broker's next bytes. After an attempt
//! has timed out, the next attempts get longer. A host that does not answer the TCP handshake is the exception: it is probably
//! down, and waiting longer would only delay the failover.

use core::sync::atomic::{AtomicU32, Ordering::Relaxed};
use core::time::Duration;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Instant;

/// The timeout grows to at most four times the configured one.
const MAX_DOUBLINGS: u32 = 2;

/// Remembers how often the timeout has doubled since a broker last answered. All attempts of one network share it.
#[derive(Default)]
pub struct ConnectPatience {
    doublings: Arc<AtomicU32>,
}

/// The deadline of one attempt. Clones share it, so that the code that connects can report progress to the code that waits.
#[derive(Clone)]
pub struct ConnectDeadline {
    configured_timeout: Duration,
    doublings: u32,
    shared_doublings: Arc<AtomicU32>,
    step: Arc<Mutex<Step>>,
}

#[derive(Clone, Copy)]
struct Step {
    kind: StepKind,
    started_at: Instant,
}

#[derive(Clone, Copy, PartialEq)]
enum StepKind {
    TcpHandshake,
    Other,
}

impl ConnectPatience {
    pub fn start_attempt(&self, configured_timeout: Duration) -> ConnectDeadline {
        ConnectDeadline {
            configured_timeout,
            doublings: self.doublings.load(Relaxed),
            shared_doublings: Arc::clone(&self.doublings),
            step: Arc::new(Mutex::new(Step { kind: StepKind::Other, started_at: Instant::now() })),
        }
    }
}

impl ConnectDeadline {
    /// The timeout of the current step.
    pub fn timeout(&self) -> Duration {
        match self.step().kind {
            StepKind::TcpHandshake => self.configured_timeout,
            StepKind::Other => self.configured_timeout.saturating_mul(1 << self.doublings),
        }
    }

    /// The time until the attempt fails, unless it makes progress.
    pub fn remaining(&self) -> Duration {
        let elapsed = self.step().started_at.elapsed();
        self.timeout().saturating_sub(elapsed)
    }

    /// Notes that the host's addresses are known, and that the TCP handshake begins.
    pub fn on_resolved(&self) {
        *self.step() = Step { kind: StepKind::TcpHandshake, started_at: Instant::now() };
    }

    /// Notes that the host has accepted the connection, or has sent bytes.
    pub fn on_progress(&self) {
        *self.step() = Step { kind: StepKind::Other, started_at: Instant::now() };
    }

    /// Gives the next attempts more time. Attempts that time out together count once.
    pub fn on_timed_out(&self) {
        if self.step().kind == StepKind::Other {
            self.shared_doublings.fetch_max(MAX_DOUBLINGS.min(self.doublings + 1), Relaxed);
        }
    }

    /// Returns the next attempts to the configured timeout.
    pub fn on_succeeded(&self) {
        self.shared_doublings.store(0, Relaxed);
    }

    fn step(&self) -> MutexGuard<'_, Step> {
        self.step.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TIMEOUT: Duration = Duration::from_secs(10);

    /// Lets two attempts time out together, and returns their timeout in seconds.
    fn time_out(patience: &ConnectPatience, steps: impl Fn(&ConnectDeadline)) -> u64 {
        let attempts = [(); 2].map(|()| patience.start_attempt(TIMEOUT));
        for attempt in &attempts {
            steps(attempt);
            attempt.on_timed_out();
        }
        attempts[0].timeout().as_secs()
    }

    #[test]
    fn the_timeout_doubles_up_to_its_cap_until_an_attempt_succeeds() {
        let patience = ConnectPatience::default();
        assert_eq!([(); 4].map(|()| time_out(&patience, ConnectDeadline::on_progress)), [10, 20, 40, 40]);
        patience.start_attempt(TIMEOUT).on_succeeded();
        assert_eq!([(); 2].map(|()| time_out(&patience, |_| ())), [10, 20]);
    }

    #[test]
    fn a_dead_host_neither_earns_nor_gets_more_time() {
        let patience = ConnectPatience::default();
        assert_eq!([(); 2].map(|()| time_out(&patience, ConnectDeadline::on_resolved)), [10, 10]);
        assert_eq!(time_out(&patience, ConnectDeadline::on_progress), 10);
        assert_eq!(time_out(&patience, ConnectDeadline::on_resolved), 10);
    }

    #[test]
    fn progress_restarts_the_timeout() {
        let attempt = ConnectPatience::default().start_attempt(TIMEOUT);
        attempt.step().started_at -= TIMEOUT;
        assert!(attempt.remaining().is_zero());
        let before = Instant::now();
        attempt.clone().on_progress();
        assert!(attempt.remaining() + before.elapsed() >= TIMEOUT);
    }
}
