//! Keeps the fetches from one broker below its quota.
//!
//! Kafka acquires records before it checks the quota. If the response exceeds the quota, Kafka sends an empty one instead, and
//! the records lose a delivery. Obeying the throttle time is thus not enough: the consumer has to avoid the next throttle.
//!
//! A broker does not state its quota. The pacer estimates it from the bytes before a throttle, stays below that estimate until
//! the dropped records have come back, and then raises the rate slowly.

/// By default, Kafka measures a client's rate over this many samples of a second.
const QUOTA_WINDOW_SECONDS: u32 = 11;
const QUOTA_WINDOW_MS: u32 = QUOTA_WINDOW_SECONDS * 1000;
/// The rate grows by this fraction per second of use.
const GROWTH_DIVISOR: u32 = 16;
/// One response counts as at most this many seconds of use.
const MAX_GROWTH_SECONDS: u32 = 4;
/// The lowest estimate after a first throttle, in bytes per second. Other clients may have used up a quiet member's quota.
const MIN_FIRST_ESTIMATE: u32 = 4096;
/// One throttle divides the rate by at most this. Halving would cost another delivery if several members share the quota.
const MAX_SLOWDOWN: u32 = 4;
/// The lowest rate after any number of throttles.
const MIN_BYTES_PER_SECOND: u32 = 512;
/// Pacing ends once the responses have stayed far below the rate for this long.
const PACING_LASTS_MS: u64 = 300_000;

/// Decides when a session may fetch, and how many bytes.
#[derive(Clone, Copy, Default)]
pub(super) struct QuotaPacer {
    received: RecentBytes,
    /// The length that the response to the latest request has if there are enough records.
    expected_len: u32,
    pace: Option<Pace>,
}

#[derive(Clone, Copy)]
struct Pace {
    bytes_per_second: u32,
    throttled_until: u64,
    /// The estimated bytes of dropped records that have yet to come back.
    dropped_len: u32,
    ends_at: u64,
    next_fetch_at: u64,
}

impl QuotaPacer {
    pub fn next_fetch_at(&self) -> u64 {
        self.pace.map_or(0, |pace| pace.next_fetch_at)
    }

    /// The byte limit of a response, while the fetches are paced. Small responses put few records at risk.
    pub fn max_bytes(&self) -> Option<u32> {
        self.pace.map(|pace| pace.bytes_per_second)
    }

    pub fn on_request(&mut self, expected_len: u32) {
        self.expected_len = expected_len;
    }

    /// Notes a response of `len` bytes, with or without records.
    pub fn on_response(&mut self, len: u32, now: u64) {
        self.received.add(len, now);
        self.pace.take_if(|pace| now > pace.ends_at);
    }

    /// Schedules the fetch that follows a response with records.
    pub fn schedule_next_fetch(&mut self, len: u32, sent_at: u64, now: u64) {
        let Some(pace) = &mut self.pace else { return };
        if len >= pace.bytes_per_second / 2 {
            pace.ends_at = now + PACING_LASTS_MS;
        }
        // The quota admits at least this response in each window.
        pace.bytes_per_second = pace.bytes_per_second.max(len / QUOTA_WINDOW_SECONDS);
        let pause_ms = (u64::from(len) * 1000).checked_div(pace.bytes_per_second.into()).unwrap_or(0);
        pace.next_fetch_at = sent_at + pause_ms;
    }

    /// Raises the rate after a response with records, unless that could cost the dropped records another delivery.
    pub fn on_records(&mut self, len: u32, has_redelivery: bool, lock_ms: u32, now: u64) {
        let Some(pace) = &mut self.pace else { return };
        if has_redelivery && pace.dropped_len > 0 {
            pace.dropped_len = pace.dropped_len.saturating_sub(len);
        } else if now > pace.throttled_until + u64::from(lock_ms) {
            let used = len.min(pace.bytes_per_second.saturating_mul(MAX_GROWTH_SECONDS));
            pace.bytes_per_second = pace.bytes_per_second.saturating_add(used / GROWTH_DIVISOR);
        }
    }

    /// Lowers the rate after a response that the broker has dropped, and pauses until the quota has room again.
    pub fn on_throttled(&mut self, throttle_ms: u32, now: u64) {
        let mut quota = self.estimate_quota(throttle_ms, now);
        let mut pause_ms = QUOTA_WINDOW_MS;
        let mut dropped_len = self.expected_len;
        if let Some(pace) = self.pace {
            dropped_len = dropped_len.max(pace.dropped_len);
            quota = quota.min(pace.bytes_per_second);
            // Evenly spread bytes start to leave the broker's window at once. A burst stays for the whole window.
            let was_steady = now > pace.throttled_until + 2 * u64::from(QUOTA_WINDOW_MS);
            if was_steady {
                pause_ms /= 4;
            }
        } else {
            quota = quota.max(MIN_FIRST_ESTIMATE);
        }
        // The estimate is far too low after a pause, or if the cause is a request quota or another client.
        let min_rate = self.pace.map_or(0, |pace| pace.bytes_per_second / MAX_SLOWDOWN).max(MIN_BYTES_PER_SECOND);
        let throttled_until = now + u64::from(throttle_ms);
        self.pace = Some(Pace {
            bytes_per_second: (quota - quota / 5).max(min_rate),
            throttled_until,
            dropped_len,
            ends_at: throttled_until + PACING_LASTS_MS,
            next_fetch_at: now + u64::from(pause_ms),
        });
    }

    /// The quota in bytes per second. Kafka chooses the throttle time so that the received and the dropped bytes would meet the
    /// quota over the window plus that time.
    fn estimate_quota(&self, throttle_ms: u32, now: u64) -> u32 {
        let received_len = self.received.total(now);
        // The dropped response may have been far from full.
        let dropped_len = self.expected_len / 2;
        let estimate = received_len.saturating_add(dropped_len) / (QUOTA_WINDOW_SECONDS + throttle_ms / 1000);
        estimate.max(received_len / QUOTA_WINDOW_SECONDS)
    }
}

/// The bytes that have arrived in each second of the quota window.
#[derive(Clone, Copy, Default)]
struct RecentBytes {
    /// A ring, in which each sample has its second of the uptime and its bytes.
    samples: [(u64, u32); QUOTA_WINDOW_SECONDS as usize],
}

impl RecentBytes {
    fn add(&mut self, len: u32, now: u64) {
        let current_second = now / 1000;
        let index = current_second % u64::from(QUOTA_WINDOW_SECONDS);
        let Some((second, bytes)) = self.samples.get_mut(index as usize) else { return };
        if *second != current_second {
            *second = current_second;
            *bytes = 0;
        }
        *bytes = bytes.saturating_add(len);
    }

    fn total(&self, now: u64) -> u32 {
        let recent = self.samples.iter().filter(|(second, _)| second + u64::from(QUOTA_WINDOW_SECONDS) > now / 1000);
        recent.map(|(_, bytes)| *bytes).fold(0, u32::saturating_add)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rate_stays_below_the_quota_until_the_dropped_records_are_back() {
        let mut pacer = QuotaPacer::default();
        pacer.on_response(9_000_000, 0);
        pacer.on_response(1_100_000, 20_000);
        pacer.on_request(80_000);
        pacer.on_throttled(1000, 20_000);
        assert_eq!(pacer.next_fetch_at(), 31_000);
        pacer.schedule_next_fetch(40_000, 31_000, 31_010);
        assert_eq!(pacer.next_fetch_at(), 31_500);
        pacer.on_records(80_000, false, 30_000, 49_000);
        pacer.on_records(80_000, true, 30_000, 51_000);
        assert_eq!(pacer.max_bytes(), Some(80_000));
        pacer.on_records(80_000, true, 30_000, 52_000);
        assert_eq!(pacer.max_bytes(), Some(85_000));
        pacer.on_response(20, 340_000);
        assert_eq!(pacer.max_bytes(), None);
    }

    #[test]
    fn repeated_throttles_lower_the_rate_in_steps_to_a_floor_and_empty_responses_do_not_pace() {
        let mut pacer = QuotaPacer::default();
        pacer.on_response(54_900, 0);
        pacer.on_request(200);
        for (now, rate) in [(0, 4000), (12_000, 1000), (24_000, 512), (36_000, 512), (48_000, 512)] {
            pacer.on_throttled(100, now);
            assert_eq!(pacer.max_bytes(), Some(rate));
        }
        pacer.on_response(400, 300_000);
        assert_eq!(pacer.next_fetch_at(), 59_000);
        pacer.on_response(400, 350_000);
        assert_eq!(pacer.max_bytes(), None);
    }
}
