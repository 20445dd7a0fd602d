//! Chooses how long a ShareFetch may wait, so that an early response can be recognized on any link.
//!
//! Kafka counts aborted records toward the record limit, but leaves them out of the response. The only sign of them is an empty
//! response before the end of the wait. That sign needs a wait that is longer than the round trip.

use crate::connection::Connection;
use crate::platform::IS_HOST;

/// Measures the round trip with heartbeats, which a broker answers without waiting.
pub(super) struct HeartbeatRoundTrip {
    latest_sample_ms: u32,
    /// The shorter of the latest two samples.
    round_trip_ms: u32,
}

impl HeartbeatRoundTrip {
    /// The first heartbeat replaces both values before any partition is assigned.
    pub const NEW: Self = HeartbeatRoundTrip { latest_sample_ms: u32::MAX, round_trip_ms: u32::MAX };

    /// Notes a heartbeat's response. If a job or a long poll may have delayed the response, it can only lower the estimate.
    pub fn on_heartbeat(&mut self, elapsed_ms: u32, may_be_delayed: bool) {
        let sample_ms = if may_be_delayed { elapsed_ms.min(self.round_trip_ms) } else { elapsed_ms };
        self.round_trip_ms = sample_ms.min(self.latest_sample_ms);
        self.latest_sample_ms = sample_ms;
    }

    /// The round trip of a connection. A microcontroller does not measure each connection, and assumes the heartbeats' time.
    pub fn ms_for(&self, connection: &Connection<'_>) -> u32 {
        if IS_HOST { connection.round_trip_ms() } else { self.round_trip_ms }
    }

    /// The shortest long poll: two round trips, but at most a quarter of the lock duration.
    pub fn min_wait_ms(&self, lock_ms: u32) -> u32 {
        self.round_trip_ms.saturating_mul(2).min(lock_ms / 4)
    }
}

/// Whether a response after `elapsed_ms` proves that the broker has not waited for `wait_ms`. The margin allows for coarse clocks.
pub(super) fn has_ended_early(elapsed_ms: u32, wait_ms: u32) -> bool {
    elapsed_ms < wait_ms - wait_ms.div_ceil(8)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_wait_is_never_early() {
        for wait_ms in [0_u32, 1, 5, 500, u32::MAX] {
            assert!(!has_ended_early(wait_ms.saturating_sub(1), wait_ms));
        }
        assert!(has_ended_early(410, 500));
    }

    #[test]
    fn the_wait_follows_the_link_but_neither_jobs_nor_one_slow_response() {
        let mut round_trip = HeartbeatRoundTrip::NEW;
        for (elapsed_ms, may_be_delayed, wait_ms) in [
            (9000, false, 7500),
            (10, true, 20),
            (9000, true, 20),
            (9000, true, 20),
            (600, false, 20),
            (600, false, 1200),
        ] {
            round_trip.on_heartbeat(elapsed_ms, may_be_delayed);
            assert_eq!(round_trip.min_wait_ms(30_000), wait_ms);
        }
    }
}
