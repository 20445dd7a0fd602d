//! What a producer does about the pauses between the calls of an adapter.

use super::Producer;
use crate::connection::ConnectionPhase;
use crate::producer::attendance::Attendance;
use crate::time::Time;

impl Producer<'_> {
    /// The length of the pause that a call of the application ends at `now`, or 0 if there was none.
    pub(crate) fn pause_before_call(&self, now: Time) -> u64 {
        self.accumulator.attendance.pause_before_call(now.uptime(), self.accumulator.config().delivery_timeout_ms)
    }

    /// Gives up the logins and half-written requests that have waited through a pause that ends at `now`, if the pause would have
    /// closed an idle connection. A NAT or the broker may have dropped their connections silently, and no idle timer runs for them.
    pub(crate) fn close_interrupted_connections(&mut self, now: Time) {
        let max_idle_ms = self.accumulator.config().client.max_idle_ms;
        if self.has_run_in_background() || self.pause_before_call(now) <= max_idle_ms.into() {
            return;
        }
        let sockets = &mut self.cluster.brokers.sockets;
        for socket in sockets.slots() {
            let connection = &mut sockets[socket].connection;
            if connection.phase() == ConnectionPhase::Ready {
                connection.abandon_write();
            } else {
                connection.close();
            }
        }
    }

    /// Notes that the application begins to wait in a call. From here on, time counts against the delivery timeouts.
    pub(crate) fn end_pause(&mut self, now: Time) {
        self.exclude_pause(self.pause_before_call(now), now.uptime());
        if self.has_run_in_background() {
            // The background steps have set no timers for the delivery timeouts.
            self.accumulator.ready.request_full_scan();
        }
        self.accumulator.attendance = Attendance::InCall;
    }

    /// Notes that the application's call has returned or has been canceled. Without an earlier `end_pause`, the call belongs to the
    /// pause before it.
    pub(crate) fn end_call(&mut self, now: Time) {
        let late_ms = self.accumulator.attendance.end_wait(now.uptime(), self.cluster.brokers.context.now());
        self.exclude_pause(late_ms, now.uptime());
        self.end_pause(now);
        self.accumulator.attendance = Attendance::Away { since: now.uptime() };
    }

    /// The uptime at which the application's latest call that did I/O has ended.
    #[cfg(feature = "std")]
    pub(crate) fn attended_until(&self) -> u64 {
        self.accumulator.attendance.attended_until(self.accumulator.next_step_at())
    }

    /// Whether steps have run since the application's latest call that did I/O.
    pub(crate) fn has_run_in_background(&self) -> bool {
        self.accumulator.attendance.is_background()
    }

    /// Whether every record has its outcome, or waits for a backoff or for its lingering to end.
    pub(crate) fn has_caught_up(&self) -> bool {
        self.is_empty() || !self.has_work_in_progress
    }

    /// Takes a pause that ends at `now` out of the delivery timeouts.
    pub(super) fn exclude_pause(&mut self, pause_ms: u64, now: u64) {
        if pause_ms > 0 {
            self.accumulator.pool.postpone_timeouts(pause_ms, now);
        }
    }

    /// Whether a socket is connecting, logging in, closing, or waiting for a response.
    pub(super) fn has_busy_connection(&self) -> bool {
        let mut connections = self.cluster.brokers.sockets.iter().map(|pooled| &pooled.connection);
        connections.any(|connection| connection.phase() != ConnectionPhase::Closed && !connection.is_idle())
    }
}
