//! A connection's timeout, throttling, idle timer and login lifetime.
//!
//! Each timer is an uptime in milliseconds. The timeout measures silence: it restarts whenever bytes move.

use super::round_trip::RoundTripEstimator;
use crate::config::Config;
use crate::platform::HostOnly;
use crate::time::{LATE_CALL_THRESHOLD_MS, NEVER};

/// The shortest time between re-authentications. A broker disconnects a client that re-authenticates more often.
const MIN_REAUTHENTICATION_INTERVAL_MS: u64 = 1000;

/// The timers of one connection.
pub(super) struct ConnectionTimers {
    timeout_state: TimeoutAdjustment,
    now: u64,
    timeout_at: u64,
    /// The network's own deadline while it connects. The timeout does not end before it.
    network_deadline: HostOnly<u64>,
    /// When an unused connection closes.
    idle_expires_at: u64,
    throttled_until: u64,
    /// The earliest time for a request after the latest long poll, if that poll returns no records.
    next_poll_at: u64,
    reauthenticate_at: u64,
    pub round_trip: HostOnly<RoundTripEstimator>,
}

/// What has happened since the timeout started.
#[derive(Clone, Copy, PartialEq)]
enum TimeoutAdjustment {
    /// No bytes have moved.
    Running,
    /// The timeout has been extended, because the application called the client late.
    Extended,
    /// Bytes have moved, so the next check restarts the timeout.
    RestartPending,
    /// The connect has not started, so the timeout does not run.
    ConnectQueued,
}

impl ConnectionTimers {
    pub const NEW: Self = ConnectionTimers {
        timeout_state: TimeoutAdjustment::Running,
        now: 0,
        timeout_at: 0,
        network_deadline: HostOnly::NONE,
        idle_expires_at: 0,
        throttled_until: 0,
        next_poll_at: 0,
        reauthenticate_at: 0,
        round_trip: HostOnly::NONE,
    };

    pub fn now(&self) -> u64 {
        self.now
    }

    pub fn set_now(&mut self, now: u64) {
        self.now = now;
        if let Some(round_trip) = self.round_trip.get_mut() {
            round_trip.on_step(now);
        }
    }

    /// Resets the timers for a new connection. `now` may be out of date, so the next check restarts the timeout.
    pub fn on_open(&mut self) {
        self.timeout_state = TimeoutAdjustment::RestartPending;
        self.network_deadline = HostOnly::NONE;
        self.throttled_until = 0;
        self.reauthenticate_at = NEVER;
        self.round_trip = HostOnly::new(RoundTripEstimator::default);
    }

    /// Suspends the timeout while the connect waits for its turn. If the connect had already started and was canceled, its
    /// timeout keeps running.
    pub fn suspend_connect_timeout(&mut self) {
        if self.timeout_state == TimeoutAdjustment::RestartPending {
            self.timeout_state = TimeoutAdjustment::ConnectQueued;
        }
    }

    /// Starts the timeout, if the connect was queued.
    pub fn start_connect_timeout(&mut self, now: u64, timeout_ms: u32) {
        if self.timeout_state == TimeoutAdjustment::ConnectQueued {
            self.timeout_state = TimeoutAdjustment::RestartPending;
            self.now = now;
            self.restart_timeout(timeout_ms);
        }
    }

    /// When the connection fails unless bytes move.
    pub fn timeout_at(&self) -> u64 {
        self.network_deadline.get().map_or(self.timeout_at, |deadline| self.timeout_at.max(*deadline))
    }

    pub fn restart_timeout(&mut self, timeout_ms: u32) {
        self.timeout_at = self.now.max(self.throttled_until) + u64::from(timeout_ms);
        if self.timeout_state == TimeoutAdjustment::Extended {
            self.timeout_state = TimeoutAdjustment::Running;
        }
    }

    pub fn set_network_deadline(&mut self, deadline: Option<u64>) {
        self.network_deadline = deadline.map_or(HostOnly::NONE, |deadline| HostOnly::new(|| deadline));
    }

    pub fn on_bytes_moved(&mut self) {
        self.timeout_state = TimeoutAdjustment::RestartPending;
    }

    /// Returns whether bytes have moved since the last call.
    pub fn take_bytes_moved(&mut self) -> bool {
        let has_moved = self.timeout_state == TimeoutAdjustment::RestartPending;
        if has_moved {
            self.timeout_state = TimeoutAdjustment::Running;
        }
        has_moved
    }

    /// Extends the timeout, once, if the application calls the client long after the deadline. The network stack may not have
    /// run in the meantime either, and may still deliver the response.
    pub fn extend_timeout_if_called_late(&mut self) {
        if self.now > self.timeout_at() + LATE_CALL_THRESHOLD_MS && self.timeout_state == TimeoutAdjustment::Running {
            self.timeout_at = self.now + LATE_CALL_THRESHOLD_MS;
            self.timeout_state = TimeoutAdjustment::Extended;
        }
    }

    pub fn has_timed_out(&self) -> bool {
        self.now >= self.timeout_at() && self.timeout_state != TimeoutAdjustment::ConnectQueued
    }

    pub fn throttle(&mut self, pause_ms: u32) {
        self.throttled_until = self.now + u64::from(pause_ms);
    }

    /// Records the start of a long poll. If the poll returns no records, the next request has to wait until `min_ms` from now.
    pub fn set_min_poll_interval(&mut self, min_ms: u32) {
        self.next_poll_at = self.now + u64::from(min_ms);
    }

    /// Pauses after a long poll that came back early and empty, so that the next one cannot start a busy loop.
    pub fn pause_after_empty_poll(&mut self) {
        self.throttled_until = self.throttled_until.max(self.next_poll_at);
    }

    pub fn restart_idle_timer(&mut self, idle_ms: u32) {
        self.idle_expires_at = self.now + u64::from(idle_ms);
    }

    /// Keeps the connection from closing as idle before `time`. The next request restarts the idle timer as usual.
    pub fn keep_open_until(&mut self, time: u64) {
        self.idle_expires_at = self.idle_expires_at.max(time);
    }

    pub fn has_idle_time_expired(&self) -> bool {
        self.now >= self.idle_expires_at
    }

    /// Schedules the re-authentication for when three quarters of the login's lifetime, counted from `started_at`, have passed.
    /// A `lifetime_ms` of 0 or less means that the login does not expire. The first login also starts the idle timer.
    pub fn on_logged_in(&mut self, started_at: u64, lifetime_ms: i64, config: &Config<'_>) {
        // A re-authentication does not count as use.
        if self.reauthenticate_at == NEVER {
            self.restart_idle_timer(config.max_idle_ms);
        }
        self.reauthenticate_at = match u64::try_from(lifetime_ms) {
            // The response has waited through a pause of the application, and the broker would now refuse any other request.
            Ok(lifetime @ 1..) if self.now > started_at + lifetime.max(2 * MIN_REAUTHENTICATION_INTERVAL_MS) => {
                self.now
            }
            Ok(lifetime @ 1..) => {
                (started_at + lifetime - lifetime / 4).max(self.now + MIN_REAUTHENTICATION_INTERVAL_MS)
            }
            _ => NEVER,
        };
    }

    pub fn reauthenticate_at(&self) -> u64 {
        self.reauthenticate_at
    }

    /// Whether the login has to be renewed, and the connection is not about to close as idle.
    pub fn should_reauthenticate(&self) -> bool {
        self.now >= self.reauthenticate_at && !self.has_idle_time_expired()
    }

    pub fn can_send(&self) -> bool {
        self.now >= self.throttled_until && self.now < self.idle_deadline()
    }

    /// When an idle connection closes or re-authenticates. An idle connection has no timeout.
    pub fn idle_deadline(&self) -> u64 {
        self.idle_expires_at.min(self.reauthenticate_at)
    }

    /// The earlier of `deadline` and the end of the current throttling, if there is any.
    pub fn cap_at_throttle_end(&self, deadline: u64) -> u64 {
        if self.throttled_until > self.now { deadline.min(self.throttled_until) } else { deadline }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn logged_in(lifetime_ms: i64) -> ConnectionTimers {
        let mut timers = ConnectionTimers::NEW;
        timers.on_open();
        timers.take_bytes_moved();
        timers.on_logged_in(0, lifetime_ms, &Config::new(""));
        timers
    }

    #[test]
    fn a_late_call_extends_the_timeout_once() {
        let mut timers = logged_in(0);
        timers.restart_timeout(100);
        for (now, has_timed_out) in [(5000, false), (10_000, true)] {
            timers.set_now(now);
            timers.extend_timeout_if_called_late();
            assert_eq!(timers.has_timed_out(), has_timed_out);
        }
    }

    #[test]
    fn a_connect_times_out_from_its_first_attempt() {
        let mut timers = ConnectionTimers::NEW;
        timers.on_open();
        timers.restart_timeout(100);
        timers.suspend_connect_timeout();
        timers.set_now(5000);
        assert!(!timers.take_bytes_moved() && !timers.has_timed_out());
        for now in [5000, 5050] {
            timers.suspend_connect_timeout();
            timers.start_connect_timeout(now, 100);
            timers.take_bytes_moved();
            assert_eq!(timers.timeout_at(), 5100);
        }
    }

    #[test]
    fn throttling_holds_back_requests_and_the_timeout() {
        let mut timers = logged_in(0);
        timers.throttle(500);
        timers.restart_timeout(100);
        assert!(!timers.can_send());
        assert_eq!(timers.cap_at_throttle_end(timers.idle_deadline()), 500);
        assert_eq!(timers.timeout_at(), 600);
        timers.set_now(500);
        assert!(timers.can_send());
    }

    #[test]
    fn a_login_is_renewed_after_three_quarters_but_not_within_a_second() {
        assert_eq!([8000, 10, 0, -1].map(|ms| logged_in(ms).reauthenticate_at()), [6000, 1000, NEVER, NEVER]);
    }

    #[test]
    fn a_login_that_has_expired_during_a_pause_is_renewed_before_any_request() {
        let mut timers = logged_in(8000);
        timers.set_now(70_000);
        timers.on_logged_in(6000, 8000, &Config::new(""));
        assert!(timers.should_reauthenticate() && !timers.can_send());
    }

    #[test]
    fn renewing_a_login_does_not_keep_a_connection_open() {
        let mut timers = logged_in(8000);
        let config = Config::new("");
        timers.set_now(6000);
        assert!(timers.should_reauthenticate() && !timers.can_send());
        timers.on_logged_in(6000, i64::from(i32::MAX), &config);
        assert_eq!(timers.idle_deadline(), config.max_idle_ms.into());
    }
}
