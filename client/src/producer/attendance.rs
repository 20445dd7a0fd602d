//! Tells when the application has paused, so that the pause counts against no delivery timeout.
//!
//! A short gap between two calls is not a pause. Otherwise a busy program, which spends most of its time between calls, would
//! never learn of an outage.

use crate::time::{LATE_CALL_THRESHOLD_MS, NEVER};

/// A longer gap between two calls is always a pause.
const MAX_GAP_MS: u32 = 500;

/// The gaps that are not pauses leave a batch at least this many steps within its delivery timeout.
const MIN_STEPS_PER_TIMEOUT: u32 = 100;

/// Whether the application is driving the producer.
#[derive(Clone, Copy)]
pub(crate) enum Attendance {
    /// The application runs the steps of a sans-IO producer. It has paused if a step comes late.
    Stepping,
    /// The application is waiting in a call of an adapter.
    InCall,
    /// Like `InCall`, while the adapter waits for the network. If the wait ends long after the uptime `until`, the program was
    /// frozen, which is a pause too. A blocked connect or write is not such a wait.
    Waiting { until: u64 },
    /// The application's latest call ended at this uptime.
    Away { since: u64 },
    /// Like `Away`, but steps have run since, on a producer's thread or to catch up. No later deadline ends a batch in these steps.
    Background { since: u64 },
}

impl Attendance {
    /// Notes that a step begins. Returns the length of the pause that the step ends, or 0.
    pub fn begin_step(&mut self, now: u64, last_step_at: u64, due_at: u64) -> u64 {
        match *self {
            Self::Stepping if now.saturating_sub(due_at) > LATE_CALL_THRESHOLD_MS => {
                return now.saturating_sub(last_step_at);
            }
            Self::Waiting { .. } => return self.end_wait(now, last_step_at),
            Self::Away { since } => *self = Self::Background { since },
            Self::Stepping | Self::InCall | Self::Background { .. } => {}
        }
        0
    }

    pub fn begin_wait(&mut self, until: u64) {
        if let Self::InCall = self {
            *self = Self::Waiting { until };
        }
    }

    /// Ends the wait for the network, if there is one. Returns its length if it was a pause, or 0.
    pub fn end_wait(&mut self, now: u64, last_step_at: u64) -> u64 {
        let Self::Waiting { until } = *self else { return 0 };
        *self = Self::InCall;
        if now.saturating_sub(until) > LATE_CALL_THRESHOLD_MS { now.saturating_sub(last_step_at) } else { 0 }
    }

    /// The length of the pause that a call at `now` ends, or 0.
    pub fn pause_before_call(self, now: u64, delivery_timeout_ms: Option<u32>) -> u64 {
        let (Self::Away { since } | Self::Background { since }) = self else { return 0 };
        let max_gap_ms = (delivery_timeout_ms.unwrap_or(u32::MAX) / MIN_STEPS_PER_TIMEOUT).min(MAX_GAP_MS);
        let gap_ms = now.saturating_sub(since);
        if gap_ms > max_gap_ms.into() { gap_ms } else { 0 }
    }

    /// The uptime after which the application may be pausing, given when the next step is due.
    pub fn attended_until(self, due_at: u64) -> u64 {
        match self {
            Self::Stepping => due_at,
            Self::InCall | Self::Waiting { .. } => NEVER,
            Self::Away { since } | Self::Background { since } => since,
        }
    }

    /// Returns `deadline` if it may end a batch in this step, and otherwise `NEVER`.
    pub fn enforceable_deadline(self, deadline: u64) -> u64 {
        match self {
            Self::Background { since } if deadline > since => NEVER,
            Self::Stepping | Self::InCall | Self::Waiting { .. } | Self::Away { .. } | Self::Background { .. } => {
                deadline
            }
        }
    }

    pub fn is_background(self) -> bool {
        matches!(self, Self::Background { .. })
    }
}
