//! Logs throttled ShareFetch responses. Kafka drops the jobs that it has acquired for such a response, so no count of jobs shows them.

use kafka_view::Str;
use log::warn;
use smoltcp::time::{Duration, Instant};

/// While a quota is exceeded, every fetch of every worker can be throttled.
const LOG_INTERVAL: Duration = Duration::from_secs(60);

pub struct Throttles {
    count: u64,
    now: Instant,
    quiet_until: Instant,
}

impl Default for Throttles {
    fn default() -> Self {
        Throttles { count: 0, now: Instant::ZERO, quiet_until: Instant::ZERO }
    }
}

impl Throttles {
    pub fn set_time(&mut self, now: Instant) {
        self.now = now;
    }

    /// Counts a throttled response, and logs at most one per interval.
    pub fn add(&mut self, group: Str<'_>) {
        self.count += 1;
        if self.now >= self.quiet_until {
            warn!("throttled: a fetch of {group} has exceeded a quota, which can cost jobs a delivery");
            self.quiet_until = self.now + LOG_INTERVAL;
        }
    }

    pub fn log(&self) {
        if self.count > 0 {
            warn!("throttled fetches: {}", self.count);
        }
    }
}
