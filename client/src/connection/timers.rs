//! Timeouts, throttling and idle connections.

use super::state::{Connection, Phase};
use crate::error::Error;
use crate::time::{LATE_MS, NEVER};

impl Connection<'_> {
    /// Holds back requests for the `throttle_time_ms` of a response (KIP-219).
    #[inline(never)]
    pub fn throttle(&mut self, throttle_time_ms: i32) {
        if let Ok(pause @ 1..) = u32::try_from(throttle_time_ms) {
            self.throttled_until = self.now + u64::from(pause.min(self.config.max_idle_ms));
            self.restart_timeout();
        }
    }

    /// Pauses after a long poll that came back early and empty, so that the next one cannot start a busy loop.
    pub(crate) fn end_long_poll(&mut self, has_records: bool) {
        if !has_records {
            self.throttled_until = self.throttled_until.max(self.next_poll_at);
        }
    }

    /// Holds off the idle timer, until the next request restarts it.
    pub(crate) fn keep_open_until(&mut self, time: u64) {
        self.idle_at = self.idle_at.max(time);
    }

    #[inline(never)]
    pub(super) fn restart_timeout(&mut self) {
        let timeout = match self.phase {
            Phase::Connecting | Phase::Negotiating => self.config.connect_timeout_ms,
            _ => self.config.request_timeout_ms.saturating_add(self.oldest().wait_ms),
        };
        self.timeout_at = self.now.max(self.throttled_until) + u64::from(timeout);
        self.had_grace = false;
    }

    pub(super) fn check_timers(&mut self) {
        if core::mem::take(&mut self.has_progressed) || self.incoming.awaits_reader() {
            self.restart_timeout();
        }
        if self.is_idle() {
            if self.now >= self.idle_at {
                self.close();
            }
        } else if self.now > self.timeout_at + LATE_MS && !self.had_grace {
            // The response may be waiting in a network stack that has not run either.
            (self.timeout_at, self.had_grace) = (self.now + LATE_MS, true);
        } else if self.now >= self.timeout_at {
            self.fail(Error::TimedOut);
        }
        self.has_changed = false;
    }

    /// When the connection fails unless bytes move.
    pub(crate) fn timeout_at(&self) -> u64 {
        self.timeout_at
    }

    /// When the connection next has something to do.
    pub(crate) fn deadline(&self) -> u64 {
        let deadline = match self.phase {
            _ if self.has_changed => return self.now,
            Phase::Closed | Phase::Closing => return NEVER,
            _ if self.is_idle() => self.idle_at.min(self.reauthenticate_at),
            _ => self.timeout_at,
        };
        if self.throttled_until > self.now { deadline.min(self.throttled_until) } else { deadline }
    }
}
