//! Keeps the fetches from one broker below its quota.
//!
//! Kafka acquires records before it checks the quota. If the response exceeds the quota, Kafka leaves the records out, and
//! they lose a delivery. Obeying the throttle time is thus not enough: the consumer has to avoid the next throttle.
//!
//! A broker does not state its quota. The pacer estimates it from the bytes before a throttle, stays below that estimate until
//! the dropped records have come back, and then raises the rate slowly.
//!
//! A request quota empties responses in the same way. A quiet consumer has learned nothing about a byte quota, so its pacing ends
//! once the dropped records are back. It keeps its [`Evidence`], so that further throttles add to it.

/// By default, Kafka measures a client's rate over this many samples of a second.
const QUOTA_WINDOW_SECONDS: u32 = 11;
/// The rate grows by this fraction per second of use.
const GROWTH_DIVISOR: u32 = 16;
/// One response counts as at most this many seconds of use.
const MAX_GROWTH_SECONDS: u32 = 4;
/// Dropped records come back after one lock duration. For this many lock durations after fetching resumes, any redelivered record
/// may be one of them.
const REDELIVERY_LOCKS: u64 = 3;
/// The lowest rate. The estimate can be close to 0 if other clients have used up the quota.
const MIN_BYTES_PER_SECOND: u32 = 512;
/// Pacing ends, and the evidence is forgotten, once the responses have stayed far below the rate for this long.
const PACING_LASTS_MS: u64 = 300_000;
/// Fewer bytes than this say nothing about a byte quota.
const MIN_EVIDENCE_LEN: u32 = 32 << 10;
/// The pause after a first throttle, which empties the broker's window.
const MIN_PAUSE_MS: u32 = QUOTA_WINDOW_SECONDS * 1000;
/// Repeated throttles double the pause up to this length, so that members that share a quota come to take turns.
const MAX_PAUSE_MS: u32 = 180_000;

/// Decides when a session may fetch, and how many bytes.
#[derive(Clone, Copy)]
pub(super) struct QuotaPacer {
    received: RecentBytes,
    /// The length that the response to the latest request has if there are enough records.
    expected_len: u32,
    pace: Option<Pace>,
    evidence: Evidence,
    /// When the pace and the evidence expire.
    expires_at: u64,
}

#[derive(Clone, Copy)]
struct Pace {
    bytes_per_second: u32,
    /// The pause after the next throttle.
    next_pause_ms: u32,
    paused_until: u64,
    /// When both the pause and the broker's throttle time are over.
    resumes_at: u64,
    next_leader_check_at: u64,
    next_fetch_at: u64,
}

impl QuotaPacer {
    pub const NEW: Self = QuotaPacer {
        received: RecentBytes::NONE,
        expected_len: 0,
        pace: None,
        evidence: Evidence::NONE,
        expires_at: 0,
    };

    pub fn next_fetch_at(&self) -> u64 {
        self.pace.map_or(0, |pace| pace.next_fetch_at)
    }

    /// The byte limit of a response, while the fetches are paced. Small responses put few records at risk.
    pub fn max_bytes(&self) -> Option<u32> {
        self.pace.map(|pace| pace.bytes_per_second)
    }

    /// Whether it is time to look for moved partitions. During a long pause, no fetch would reveal them.
    pub fn take_due_leader_check(&mut self, now: u64) -> bool {
        let Some(pace) = &mut self.pace else { return false };
        let is_due = (pace.next_leader_check_at..pace.paused_until).contains(&now);
        if is_due {
            pace.next_leader_check_at = now + u64::from(MIN_PAUSE_MS);
        }
        is_due
    }

    pub fn on_request(&mut self, expected_len: u32) {
        self.expected_len = expected_len;
    }

    /// Notes a response of `len` bytes, with or without records.
    pub fn on_response(&mut self, len: u32, now: u64) {
        self.received.add(len, now);
        if now > self.expires_at {
            self.pace = None;
            self.evidence = Evidence::NONE;
        }
    }

    /// Delays the next ShareFetch by the time that `len` bytes take at the paced rate.
    pub fn delay_next_fetch(&mut self, len: u32, sent_at: u64) {
        let Some(pace) = &mut self.pace else { return };
        if len >= pace.bytes_per_second / 2 {
            self.expires_at = sent_at + PACING_LASTS_MS;
        }
        // The quota admits at least this response in each window.
        pace.bytes_per_second = pace.bytes_per_second.max(len / QUOTA_WINDOW_SECONDS);
        let bits_per_ms = pace.bytes_per_second / 125;
        let pause_ms = len.saturating_mul(8).checked_div(bits_per_ms).unwrap_or(0);
        pace.next_fetch_at = pace.next_fetch_at.max(sent_at) + u64::from(pause_ms);
    }

    /// Raises the rate or ends the pacing after a response with records, unless that could cost the dropped records another
    /// delivery. An empty response must not end the pacing, because an idle poll announces the dropped records with one.
    pub fn relax(&mut self, len: u32, has_redelivery: bool, lock_ms: u32, now: u64) {
        let Some(pace) = &mut self.pace else { return };
        let locks_to_hold = if has_redelivery { REDELIVERY_LOCKS } else { 1 };
        // The pause does not count, because it neither fetches the dropped records nor tests the rate.
        let is_holding = now <= pace.resumes_at + locks_to_hold * u64::from(lock_ms);
        // This response is not evidence yet: it may start a burst on an idle topic. A redelivery never ends the pacing, because
        // under a very low byte quota, the dropped records can take many lock durations to arrive.
        if !is_holding && !self.evidence.shows_byte_quota() && !has_redelivery {
            self.pace = None;
            return;
        }
        self.evidence.on_paced_response(len, has_redelivery);
        if !is_holding {
            // A rising rate is bound to reach the quota again, and a short pause is enough for that throttle.
            pace.next_pause_ms = (pace.next_pause_ms / 2).max(MIN_PAUSE_MS);
            let used = len.min(pace.bytes_per_second.saturating_mul(MAX_GROWTH_SECONDS));
            pace.bytes_per_second = pace.bytes_per_second.saturating_add(used / GROWTH_DIVISOR);
        }
    }

    /// Handles a dropped response: pauses, and then continues at four fifths of the quota.
    pub fn on_throttled(&mut self, throttle_ms: u32, now: u64) {
        let throttled_rate = self.pace.map_or(u32::MAX, |pace| pace.bytes_per_second);
        let quota = self.estimate_quota(throttle_ms, now).min(throttled_rate);
        let throttled_until = now + u64::from(throttle_ms);
        let pause_ms = self.pace.map_or(MIN_PAUSE_MS, |pace| pace.next_pause_ms);
        let paused_until = now + u64::from(pause_ms);
        self.pace = Some(Pace {
            bytes_per_second: (quota - quota / 5).max(MIN_BYTES_PER_SECOND),
            next_pause_ms: pause_ms.saturating_mul(2).min(MAX_PAUSE_MS),
            paused_until,
            resumes_at: paused_until.max(throttled_until),
            next_leader_check_at: now + u64::from(MIN_PAUSE_MS),
            next_fetch_at: paused_until,
        });
        self.evidence.on_throttled(self.received.total(now));
        self.expires_at = throttled_until + PACING_LASTS_MS;
    }

    /// The quota in bytes per second. Kafka chooses the throttle time so that the received and the dropped bytes would meet the
    /// quota over the window plus that time.
    fn estimate_quota(&mut self, throttle_ms: u32, now: u64) -> u32 {
        let received_len = self.received.total(now);
        // The dropped response may have been far from full.
        let dropped_len = self.expected_len / 2;
        let estimate = received_len.saturating_add(dropped_len) / (QUOTA_WINDOW_SECONDS + throttle_ms / 1000);
        estimate.max(received_len / QUOTA_WINDOW_SECONDS)
    }
}

/// What suggests that the throttles come from a byte quota.
#[derive(Clone, Copy)]
struct Evidence {
    /// The bytes that have arrived in the windows before the throttles, or in one paced response if that is more.
    burst_len: u32,
    /// The bytes of all paced responses with records.
    paced_len: u32,
    /// The number of those responses that had a redelivered record.
    redeliveries: u8,
}

impl Evidence {
    const NONE: Self = Evidence { burst_len: 0, paced_len: 0, redeliveries: 0 };

    fn on_throttled(&mut self, window_len: u32) {
        self.burst_len = self.burst_len.saturating_add(window_len);
    }

    fn on_paced_response(&mut self, len: u32, has_redelivery: bool) {
        self.burst_len = self.burst_len.max(len);
        self.paced_len = self.paced_len.saturating_add(len);
        self.redeliveries = self.redeliveries.saturating_add(has_redelivery.into());
    }

    /// The window of a low quota never holds enough bytes, so the paced bytes count too. A quiet consumer's trickle would add up
    /// in the same way, but its dropped records come back in a single response.
    fn shows_byte_quota(&self) -> bool {
        let has_dropped_backlog = self.redeliveries > 1;
        let paced_len = if has_dropped_backlog { self.paced_len } else { 0 };
        self.burst_len.saturating_add(paced_len) >= MIN_EVIDENCE_LEN
    }
}

/// The bytes that have arrived in each second of the quota window.
#[derive(Clone, Copy)]
struct RecentBytes {
    /// A ring, indexed by the second of the uptime.
    samples: [u32; QUOTA_WINDOW_SECONDS as usize],
    latest_second: u32,
}

impl RecentBytes {
    const NONE: Self = RecentBytes { samples: [0; QUOTA_WINDOW_SECONDS as usize], latest_second: 0 };

    fn add(&mut self, len: u32, now: u64) {
        self.expire(now);
        if let Some(sample) = self.sample_mut(self.latest_second) {
            *sample = sample.saturating_add(len);
        }
    }

    fn total(&mut self, now: u64) -> u32 {
        self.expire(now);
        self.samples.iter().copied().fold(0, u32::saturating_add)
    }

    fn expire(&mut self, now: u64) {
        // A 64-bit division costs a kilobyte of flash. Wrapping only clears the samples, once in 49 days.
        #[allow(clippy::cast_possible_truncation)]
        let second = now as u32 / 1000;
        for age in 0..second.wrapping_sub(self.latest_second).min(QUOTA_WINDOW_SECONDS) {
            if let Some(sample) = self.sample_mut(second.wrapping_sub(age)) {
                *sample = 0;
            }
        }
        self.latest_second = second;
    }

    fn sample_mut(&mut self, second: u32) -> Option<&mut u32> {
        self.samples.get_mut((second % QUOTA_WINDOW_SECONDS) as usize)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rate_stays_below_the_quota_until_the_dropped_records_are_back() {
        let mut pacer = QuotaPacer::NEW;
        pacer.on_response(9_000_000, 0);
        pacer.on_response(1_100_000, 20_000);
        pacer.on_request(80_000);
        pacer.on_throttled(1000, 20_000);
        assert_eq!(pacer.next_fetch_at(), 31_000);
        pacer.delay_next_fetch(40_000, 31_000);
        assert_eq!(pacer.next_fetch_at(), 31_500);
        pacer.relax(80_000, false, 30_000, 49_000);
        pacer.relax(80_000, true, 30_000, 60_000);
        assert_eq!(pacer.max_bytes(), Some(80_000));
        pacer.relax(80_000, false, 30_000, 62_000);
        assert_eq!(pacer.max_bytes(), Some(85_000));
        pacer.on_response(20, 340_000);
        assert_eq!(pacer.max_bytes(), None);
    }

    #[test]
    fn without_evidence_of_a_byte_quota_pacing_ends_once_the_dropped_records_are_back() {
        for (len_before, len_after, is_paced) in [(500, 1000, false), (100_000, 1000, true), (500, 100_000, true)] {
            let mut pacer = QuotaPacer::NEW;
            pacer.on_response(len_before, 0);
            pacer.on_throttled(1000, 0);
            pacer.relax(len_after, false, 30_000, 11_000);
            pacer.relax(1000, false, 30_000, 31_000);
            pacer.relax(1000, true, 30_000, 102_000);
            assert!(pacer.max_bytes().is_some());
            pacer.relax(100_000, false, 30_000, 103_000);
            assert_eq!(pacer.max_bytes().is_some(), is_paced);
        }
    }

    #[test]
    fn paced_bytes_are_evidence_if_the_throttle_has_dropped_a_backlog() {
        for (redeliveries, is_paced) in [(0, false), (1, false), (2, true)] {
            let mut pacer = QuotaPacer::NEW;
            pacer.on_throttled(1000, 0);
            for response in 0..30 {
                pacer.relax(2000, response < redeliveries, 30_000, 11_000 + response * 1000);
            }
            pacer.relax(2000, false, 30_000, 42_000);
            assert_eq!(pacer.max_bytes().is_some(), is_paced);
        }
    }

    #[test]
    fn evidence_outlasts_the_pacing_until_it_expires() {
        for (second_throttle_at, is_paced) in [(60_000, true), (400_000, false)] {
            let mut pacer = QuotaPacer::NEW;
            for (now, is_paced) in [(0, false), (second_throttle_at, is_paced)] {
                pacer.on_response(20_000, now);
                pacer.on_throttled(1000, now);
                pacer.relax(1000, false, 30_000, now + 42_000);
                assert_eq!(pacer.max_bytes().is_some(), is_paced);
            }
        }
    }

    #[test]
    fn repeated_throttles_double_the_pause_and_a_lock_duration_of_fetching_shortens_it() {
        let mut pacer = QuotaPacer::NEW;
        let mut now = 0;
        for pause_seconds in [11, 22, 44, 88, 176, 180, 180] {
            pacer.on_throttled(100, now);
            now += pause_seconds * 1000;
            assert_eq!(pacer.next_fetch_at(), now);
            pacer.relax(1_000_000, false, 30_000, now);
        }
        for (responses, pause_seconds) in [(1, 90), (9, 11)] {
            now += 31_000;
            (0..responses).for_each(|_| pacer.relax(1000, false, 30_000, now));
            pacer.on_throttled(100, now);
            now += pause_seconds * 1000;
            assert_eq!(pacer.next_fetch_at(), now);
        }
    }

    #[test]
    fn a_long_pause_or_throttle_time_does_not_shorten_the_wait_for_the_dropped_records() {
        for (last_throttle_ms, resumes_at) in [(100, 77_000), (60_000, 93_000)] {
            let mut pacer = QuotaPacer::NEW;
            for (now, throttle_ms) in [(0, 100), (11_000, 100), (33_000, last_throttle_ms)] {
                pacer.on_throttled(throttle_ms, now);
            }
            pacer.relax(2000, true, 15_000, resumes_at + 45_000);
            assert_eq!(pacer.max_bytes(), Some(MIN_BYTES_PER_SECOND));
            pacer.relax(2000, true, 15_000, resumes_at + 45_001);
            assert!(pacer.max_bytes() > Some(MIN_BYTES_PER_SECOND));
        }
    }

    #[test]
    fn a_first_batch_after_a_long_pause_does_not_end_the_pacing() {
        let mut pacer = QuotaPacer::NEW;
        for now in [0, 11_000, 33_000] {
            pacer.on_throttled(100, now);
        }
        for now in [77_000, 120_000] {
            pacer.relax(1_000_000, false, 30_000, now);
            assert!(pacer.max_bytes().is_some());
        }
    }

    #[test]
    fn a_large_dropped_response_does_not_keep_the_rate_at_its_floor() {
        let mut pacer = QuotaPacer::NEW;
        pacer.on_response(MIN_EVIDENCE_LEN, 0);
        for (now, expected_len) in [(0, 3_000_000), (12_000, 100)] {
            pacer.on_request(expected_len);
            pacer.on_throttled(100, now);
        }
        assert_eq!(pacer.max_bytes(), Some(MIN_BYTES_PER_SECOND));
        for second in 34..222 {
            pacer.relax(pacer.max_bytes().unwrap(), true, 30_000, second * 1000);
        }
        assert!(pacer.max_bytes() > Some(100_000));
    }

    #[test]
    fn repeated_throttles_lower_the_rate_to_a_floor_and_empty_responses_do_not_pace() {
        let mut pacer = QuotaPacer::NEW;
        pacer.on_response(54_900, 0);
        pacer.on_request(200);
        for (now, rate) in [(0, 4000), (12_000, 512), (24_000, 512), (36_000, 512), (48_000, 512)] {
            pacer.on_throttled(100, now);
            assert_eq!(pacer.max_bytes(), Some(rate));
        }
        pacer.on_response(400, 300_000);
        assert_eq!(pacer.next_fetch_at(), 48_000 + 176_000);
        pacer.on_response(400, 350_000);
        assert_eq!(pacer.max_bytes(), None);
    }
}
