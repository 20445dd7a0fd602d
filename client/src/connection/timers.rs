//! A connection's timeout, throttling, idle timer and login lifetime.

use crate::config::Config;
use crate::time::{LATE_MS, NEVER};

/// A broker disconnects a client that re-authenticates more often.
const MIN_SESSION_MS: u64 = 1000;

pub(super) struct Timers {
    progress: Progress,
    now: u64,
    timeout_at: u64,
    idle_at: u64,
    throttled_until: u64,
    /// The earliest time for a request after the latest long poll, if that has no records.
    next_poll_at: u64,
    reauthenticate_at: u64,
}

/// What has happened since the timeout started.
#[derive(Clone, Copy, PartialEq)]
enum Progress {
    Silent,
    /// The timeout has been extended, because the application was away.
    Excused,
    /// Bytes have moved, so the next check restarts the timeout.
    Moved,
    /// The connect has not started, so the timeout does not run.
    Queued,
}

impl Timers {
    pub const NEW: Self = Timers {
        progress: Progress::Silent,
        now: 0,
        timeout_at: 0,
        idle_at: 0,
        throttled_until: 0,
        next_poll_at: 0,
        reauthenticate_at: 0,
    };

    pub fn now(&self) -> u64 {
        self.now
    }

    pub fn set_now(&mut self, now: u64) {
        self.now = now;
    }

    /// Starts a connection. The clock may be old, so the next check starts the timeout again.
    pub fn open(&mut self) {
        (self.progress, self.throttled_until, self.reauthenticate_at) = (Progress::Moved, 0, NEVER);
    }

    /// Suspends the timeout until the connect starts. The timeout of a canceled connect keeps running.
    pub fn queue_connect(&mut self) {
        if self.progress == Progress::Moved {
            self.progress = Progress::Queued;
        }
    }

    /// Starts the timeout, if the connect was queued.
    pub fn start_connect(&mut self, now: u64, timeout_ms: u32) {
        if self.progress == Progress::Queued {
            self.progress = Progress::Moved;
            self.now = now;
            self.restart_timeout(timeout_ms);
        }
    }

    /// When the connection fails unless bytes move.
    pub fn timeout_at(&self) -> u64 {
        self.timeout_at
    }

    pub fn restart_timeout(&mut self, timeout_ms: u32) {
        self.timeout_at = self.now.max(self.throttled_until) + u64::from(timeout_ms);
        if self.progress == Progress::Excused {
            self.progress = Progress::Silent;
        }
    }

    pub fn bytes_moved(&mut self) {
        self.progress = Progress::Moved;
    }

    /// Returns whether bytes have moved since the last call.
    pub fn take_progress(&mut self) -> bool {
        let has_moved = self.progress == Progress::Moved;
        if has_moved {
            self.progress = Progress::Silent;
        }
        has_moved
    }

    /// Extends the timeout, once, if the application is late. The response may wait in a network stack that has not run either.
    pub fn excuse_absence(&mut self) {
        if self.now > self.timeout_at + LATE_MS && self.progress == Progress::Silent {
            (self.timeout_at, self.progress) = (self.now + LATE_MS, Progress::Excused);
        }
    }

    pub fn has_timed_out(&self) -> bool {
        self.now >= self.timeout_at && self.progress != Progress::Queued
    }

    pub fn throttle(&mut self, pause_ms: u32) {
        self.throttled_until = self.now + u64::from(pause_ms);
    }

    pub fn start_long_poll(&mut self, min_ms: u32) {
        self.next_poll_at = self.now + u64::from(min_ms);
    }

    /// Pauses after a long poll that came back early and empty, so that the next one cannot start a busy loop.
    pub fn pause_polling(&mut self) {
        self.throttled_until = self.throttled_until.max(self.next_poll_at);
    }

    pub fn restart_idle(&mut self, idle_ms: u32) {
        self.idle_at = self.now + u64::from(idle_ms);
    }

    /// Holds off the idle timer, until the next request restarts it.
    pub fn keep_open_until(&mut self, time: u64) {
        self.idle_at = self.idle_at.max(time);
    }

    pub fn is_idle_too_long(&self) -> bool {
        self.now >= self.idle_at
    }

    /// Takes the lifetime of a login that began at `started_at`. It is unlimited unless it is positive.
    pub fn logged_in(&mut self, started_at: u64, lifetime_ms: i64, config: &Config<'_>) {
        // A re-authentication does not count as use.
        if self.reauthenticate_at == NEVER {
            self.restart_idle(config.max_idle_ms);
        }
        self.reauthenticate_at = match u64::try_from(lifetime_ms) {
            Ok(lifetime @ 1..) => (started_at + lifetime - lifetime / 4).max(self.now + MIN_SESSION_MS),
            _ => NEVER,
        };
    }

    pub fn reauthenticate_at(&self) -> u64 {
        self.reauthenticate_at
    }

    pub fn needs_reauthentication(&self) -> bool {
        (self.reauthenticate_at..self.idle_at).contains(&self.now)
    }

    pub fn allow_request(&self) -> bool {
        (self.throttled_until..self.reauthenticate_at.min(self.idle_at)).contains(&self.now)
    }

    /// When the next timer fires. An idle connection has no timeout.
    pub fn deadline(&self, is_idle: bool) -> u64 {
        let deadline = if is_idle { self.idle_at.min(self.reauthenticate_at) } else { self.timeout_at };
        if self.throttled_until > self.now { deadline.min(self.throttled_until) } else { deadline }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn logged_in(lifetime_ms: i64) -> Timers {
        let mut timers = Timers::NEW;
        timers.open();
        timers.take_progress();
        timers.logged_in(0, lifetime_ms, &Config::new(""));
        timers
    }

    #[test]
    fn an_absence_is_excused_once() {
        let mut timers = logged_in(0);
        timers.restart_timeout(100);
        for (now, has_timed_out) in [(5000, false), (10_000, true)] {
            timers.set_now(now);
            timers.excuse_absence();
            assert_eq!(timers.has_timed_out(), has_timed_out);
        }
    }

    #[test]
    fn a_connect_times_out_from_its_first_attempt() {
        let mut timers = Timers::NEW;
        timers.open();
        timers.restart_timeout(100);
        timers.queue_connect();
        timers.set_now(5000);
        assert!(!timers.take_progress() && !timers.has_timed_out());
        for now in [5000, 5050] {
            timers.queue_connect();
            timers.start_connect(now, 100);
            timers.take_progress();
            assert_eq!(timers.timeout_at(), 5100);
        }
    }

    #[test]
    fn throttling_holds_back_requests_and_the_timeout() {
        let mut timers = logged_in(0);
        timers.throttle(500);
        timers.restart_timeout(100);
        assert_eq!((timers.allow_request(), timers.deadline(true), timers.timeout_at()), (false, 500, 600));
        timers.set_now(500);
        assert!(timers.allow_request());
    }

    #[test]
    fn a_login_is_renewed_after_three_quarters_but_not_within_a_second() {
        assert_eq!([8000, 10, 0, -1].map(|ms| logged_in(ms).reauthenticate_at()), [6000, 1000, NEVER, NEVER]);
    }

    #[test]
    fn renewing_a_login_does_not_keep_a_connection_open() {
        let (mut timers, config) = (logged_in(8000), Config::new(""));
        timers.set_now(6000);
        assert!(timers.needs_reauthentication() && !timers.allow_request());
        timers.logged_in(6000, i64::from(i32::MAX), &config);
        assert_eq!(timers.deadline(true), config.max_idle_ms.into());
    }
}
