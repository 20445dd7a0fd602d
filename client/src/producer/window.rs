//! Limits the size of Produce requests to what the network link has proven to carry.
//!
//! A modem or tunnel accepts a request at once and sends it slowly, so only a response shows what the link carries. A request
//! never arrives if its transfer takes longer than the timeout, or than the time between two *breaks* of the connection.
//!
//! The window limits the size of a request. It starts small, and grows to what the link carries in the *target time*, which is
//! a fraction of the request timeout and of the time between two breaks. It shrinks when a request is lost, or when the link
//! delays one beyond twice the target time. All brokers share the window, because they share the link.

use super::retry::AttemptFailure;

/// The first window. A link of 64 kbit/s carries it in four seconds.
const INITIAL_LEN: u32 = 32 << 10;

/// After a timeout, the window is at most this large. Slow responses alone never shrink the window below this size, because the
/// broker and not the link may be slow.
const LEN_AFTER_TIMEOUT: u32 = 16 << 10;

/// The smallest window, and the size of a probe.
pub(super) const MIN_WINDOW_LEN: usize = 1 << 10;

/// A response grows the window to at most this multiple of the bytes that were acknowledged while its request was in flight. A
/// link may let a short burst pass quickly, so a small request proves little about a large one.
const MAX_GROWTH_FACTOR: u32 = 64;
const MAX_GROWTH_FACTOR_AFTER_LOSS: u32 = 4;

/// The target time is this fraction of the request timeout, and of the time between two breaks.
const TARGETS_PER_TIMEOUT: u32 = 4;
const TARGETS_PER_BREAK: u32 = 5;
const MIN_TARGET_MS: u32 = 1000;

/// A request whose response takes this many times as long as the fastest response has waited in a queue.
const QUEUEING_FACTOR: u32 = 3;

const KIB: u32 = 1 << 10;

/// The adaptive limit for the size of a request. Sizes count the bytes of batches before compression.
pub(super) struct SendWindow {
    len: u32,
    /// The bytes that have been answered since the latest loss. It wraps.
    answered_len: u32,
    /// The sum of size times response time over all answered batches, in KiB times milliseconds. It wraps.
    answered_kib_ms: u32,
    max_target_ms: u32,
    latest_loss: Option<RequestLoss>,
    /// The number of losses. It wraps.
    loss_count: u8,
    /// The bytes that the link carries in `max_target_ms`, by the latest response.
    measured_len: u32,
    fastest_response_ms: u32,
    latest_response_ms: u32,
}

/// A timeout or a broken connection that cost a request its response.
#[derive(Clone, Copy)]
struct RequestLoss {
    at: u64,
    /// The time since the loss before it, or 0 if there was none.
    interval_ms: u32,
}

/// The time and the window's counters when a batch was sent.
#[derive(Clone, Copy)]
pub(super) struct SendWindowSnapshot {
    /// The low bits of the uptime.
    at: u32,
    answered_len: u32,
    answered_kib_ms: u32,
    loss_count: u8,
}

impl SendWindow {
    pub fn new(request_timeout_ms: u32) -> Self {
        SendWindow {
            len: INITIAL_LEN,
            answered_len: 0,
            answered_kib_ms: 0,
            max_target_ms: request_timeout_ms / TARGETS_PER_TIMEOUT,
            latest_loss: None,
            loss_count: 0,
            measured_len: 0,
            fastest_response_ms: u32::MAX,
            latest_response_ms: 0,
        }
    }

    pub fn len(&self) -> usize {
        (self.len as usize).max(MIN_WINDOW_LEN)
    }

    /// The most bytes in a request, while `other_connections` have requests in flight and share the window.
    pub fn max_request_len(&self, other_connections: usize) -> usize {
        self.len().checked_div(other_connections + 1).unwrap_or(0).max(MIN_WINDOW_LEN)
    }

    /// The bytes that the link is expected to carry in `ms`. It is at least the first window.
    pub fn carried_len_in(&self, ms: u32) -> usize {
        scale_by_ratio(self.len.max(self.measured_len), ms, self.max_target_ms).max(INITIAL_LEN) as usize
    }

    /// The extra timeout that a request may need if it exceeds the window. It is at most 1 ms per byte on the wire, which suits a
    /// link of 8 kbit/s.
    pub fn extra_timeout_ms(&self, request_len: usize, wire_len: usize) -> u32 {
        let window_len = self.len().max(self.measured_len as usize);
        if request_len <= window_len {
            return 0;
        }
        let windows = saturate_to_u32(request_len.checked_div(window_len).unwrap_or(0) as u64);
        windows.saturating_mul(self.max_target_ms).min(saturate_to_u32(wire_len as u64))
    }

    pub fn latest_response_ms(&self) -> u32 {
        self.latest_response_ms
    }

    /// Whether the latest response was much slower than the fastest from any broker, or both took no time.
    /// More requests in flight would then only wait, in the broker or on the link.
    pub fn are_requests_queueing(&self) -> bool {
        self.latest_response_ms >= self.fastest_response_ms.saturating_mul(QUEUEING_FACTOR)
    }

    pub fn snapshot(&self, now: u64) -> SendWindowSnapshot {
        SendWindowSnapshot {
            at: low_bits(now),
            answered_len: self.answered_len,
            answered_kib_ms: self.answered_kib_ms,
            loss_count: self.loss_count,
        }
    }

    /// Adapts the window to the response for a batch of `len` bytes, unless the batch was sent before the latest loss.
    pub fn on_response(&mut self, snapshot: SendWindowSnapshot, len: usize, now: u64) {
        let len = saturate_to_u32(len as u64);
        let response_ms = snapshot.age_ms(now);
        let kib_ms = saturate_to_u32(u64::from(len) * u64::from(response_ms) / u64::from(KIB));
        self.answered_len = self.answered_len.wrapping_add(len);
        self.answered_kib_ms = self.answered_kib_ms.wrapping_add(kib_ms);
        if snapshot.loss_count != self.loss_count {
            return;
        }
        self.latest_response_ms = response_ms;
        self.fastest_response_ms = self.fastest_response_ms.min(response_ms);

        // Everything that was answered in the meantime has crossed the link too. Bytes for another broker may have been sent long
        // before this request. So use the mean response time, weighted by size, if it exceeds this request's. If the difference of
        // the sums overflows, the mean is too low, and this request's time still applies.
        let carried_len = self.answered_len.wrapping_sub(snapshot.answered_len);
        let carried_kib_ms = self.answered_kib_ms.wrapping_sub(snapshot.answered_kib_ms);
        let mean_response_ms = carried_kib_ms.checked_div(carried_len.div_ceil(KIB)).unwrap_or(0);
        let carried_ms = response_ms.max(mean_response_ms);

        let target_ms = self.target_transfer_ms(now);
        let growth = if self.latest_loss.is_some() { MAX_GROWTH_FACTOR_AFTER_LOSS } else { MAX_GROWTH_FACTOR };
        let estimate = scale_by_ratio(carried_len, target_ms, carried_ms).min(carried_len.saturating_mul(growth));
        let was_alone = carried_len <= self.len.max(saturate_to_u32(MIN_WINDOW_LEN as u64));
        let is_near_fastest = carried_ms - self.fastest_response_ms <= carried_ms / 4;
        if was_alone && is_near_fastest {
            // No smaller request has been much faster, so the broker and not the link may account for the response time. Grow the
            // window by half, so that a larger request shows which of them it is.
            self.len = self.len.max(carried_len.saturating_add(carried_len / 2));
        } else if response_ms / 2 > target_ms {
            self.len = self.len.min(LEN_AFTER_TIMEOUT);
            if was_alone {
                self.fastest_response_ms = response_ms;
            }
        }
        self.len = self.len.max(estimate);
        self.measured_len = scale_by_ratio(carried_len, self.max_target_ms, carried_ms.max(1));
    }

    /// Shrinks the window because a batch's response is lost. Batches that were in flight together count as one loss.
    pub fn on_loss(&mut self, snapshot: SendWindowSnapshot, failure: AttemptFailure, now: u64) {
        if snapshot.loss_count != self.loss_count {
            return;
        }
        self.loss_count = self.loss_count.wrapping_add(1);
        let proven_len = if failure == AttemptFailure::TimedOut { 0 } else { self.answered_len / TARGETS_PER_BREAK };
        self.len = (self.len / 2).min(proven_len.max(LEN_AFTER_TIMEOUT));
        self.answered_len = 0;
        self.measured_len = 0;
        self.fastest_response_ms = u32::MAX;
        self.latest_loss =
            Some(RequestLoss { at: now, interval_ms: self.latest_loss.map_or(0, |loss| loss.age_ms(now)) });
        debug!("requests shrink to {} bytes, because one is lost", self.len());
    }

    /// How long a request should take to cross the link.
    fn target_transfer_ms(&self, now: u64) -> u32 {
        let between_breaks_ms = self.latest_loss.map_or(u32::MAX, |loss| loss.interval_ms.max(loss.age_ms(now)));
        (between_breaks_ms / TARGETS_PER_BREAK).max(MIN_TARGET_MS).min(self.max_target_ms)
    }
}

impl RequestLoss {
    fn age_ms(self, now: u64) -> u32 {
        saturate_to_u32(now.saturating_sub(self.at))
    }
}

impl SendWindowSnapshot {
    pub fn age_ms(self, now: u64) -> u32 {
        low_bits(now).wrapping_sub(self.at)
    }
}

/// About `value * numerator / denominator`. It avoids 64-bit division, for which a microcontroller has no instruction.
fn scale_by_ratio(value: u32, numerator: u32, denominator: u32) -> u32 {
    let sixty_fourths = numerator.saturating_mul(64).checked_div(denominator).unwrap_or(u32::MAX);
    (value / 8).saturating_mul(sixty_fourths) / 8
}

fn saturate_to_u32(value: u64) -> u32 {
    u32::try_from(value).unwrap_or(u32::MAX)
}

#[allow(clippy::cast_possible_truncation, reason = "no request is in flight for 49 days")]
fn low_bits(uptime: u64) -> u32 {
    uptime as u32
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Sends full requests, one at a time, and returns the uptime after the last.
    fn send(window: &mut SendWindow, mut now: u64, requests: usize, response_ms: impl Fn(usize) -> usize) -> u64 {
        for _ in 0..requests {
            let len = window.len().min(1_000_000);
            let snapshot = window.snapshot(now);
            now += response_ms(len) as u64;
            window.on_response(snapshot, len, now);
        }
        now
    }

    #[test]
    fn one_prompt_response_opens_the_window_for_the_largest_request() {
        let mut window = SendWindow::new(30_000);
        send(&mut window, 0, 1, |_| 40);
        assert!(window.len() > 1_000_000);
    }

    #[test]
    fn a_narrow_link_gets_requests_of_a_quarter_of_the_timeout() {
        let mut window = SendWindow::new(30_000);
        send(&mut window, u64::from(u32::MAX) - 10_000, 10, |len| 600 + len / 8);
        assert!((50_000..60_000).contains(&window.len()), "{}", window.len());
        assert!((120_000..150_000).contains(&window.extra_timeout_ms(1_000_000, 1_000_000)));
    }

    #[test]
    fn a_slow_broker_gets_full_requests() {
        let mut window = SendWindow::new(30_000);
        let mut now = 0;
        for response_ms in [8000, 2000, 20_000] {
            now = send(&mut window, now, 15, |_| response_ms);
            assert!(window.len() > 1_000_000 && !window.are_requests_queueing(), "{response_ms} ms");
        }
    }

    /// The link carries 16 kB/s. Two large requests take 15 s, and are answered while a small one is in flight.
    #[test]
    fn a_quick_response_gets_no_credit_for_bytes_that_took_long_to_reach_other_brokers() {
        for counters in [0, u32::MAX - 1000] {
            let mut window = SendWindow::new(30_000);
            window.answered_len = counters;
            window.answered_kib_ms = counters;
            let large = window.snapshot(0);
            let small = window.snapshot(14_500);
            window.on_response(large, 120_000, 14_800);
            window.on_response(large, 120_000, 15_000);
            window.on_response(small, 1000, 15_100);
            assert!((110_000..130_000).contains(&window.len()), "{}", window.len());
            let queue_len = window.carried_len_in(30_000);
            assert!((440_000..520_000).contains(&queue_len), "{queue_len}");
        }
    }

    #[test]
    fn a_quick_response_beside_a_slow_one_does_not_grow_the_window_by_half() {
        let mut window = SendWindow::new(30_000);
        let now = send(&mut window, 0, 1, |len| len / 16);
        let large = window.snapshot(now);
        let small = window.snapshot(now + 6800);
        window.on_response(large, 110_000, now + 7000);
        window.on_response(small, 1000, now + 7100);
        assert!(window.len() < 130_000, "{}", window.len());
    }

    /// Four requests are in flight, and 100 kB are answered every 10 ms.
    #[test]
    fn overlapping_requests_measure_the_full_rate() {
        let mut window = SendWindow::new(30_000);
        let mut in_flight = [0, 10, 20, 30].map(|now| window.snapshot(now));
        for now in (40..200).step_by(10) {
            window.on_response(in_flight[0], 100_000, now);
            in_flight[0] = window.snapshot(now);
            in_flight.rotate_left(1);
        }
        assert_eq!(window.carried_len_in(7500), 75_000_000);
    }

    #[test]
    fn a_slow_broker_leaves_the_others_full_requests_and_a_queue_that_fills_the_default_memory() {
        for slow_ms in [5000, 20_000] {
            let mut window = SendWindow::new(30_000);
            let slow = window.snapshot(0);
            let now = send(&mut window, 0, slow_ms / 50, |_| 50);
            let quick = window.snapshot(now);
            window.on_response(slow, 1_000_000, now + 10);
            window.on_response(quick, 1_000_000, now + 50);
            assert!(window.max_request_len(2) > 1_000_000, "{slow_ms} ms");
            assert!(window.carried_len_in(30_000) > 4 << 20, "{slow_ms} ms");
        }
    }

    #[test]
    fn a_timeout_restarts_the_window_once_for_all_batches_in_flight() {
        let mut window = SendWindow::new(30_000);
        let now = send(&mut window, 0, 5, |_| 10);
        assert_eq!(window.extra_timeout_ms(1_000_000, 1_000_000), 0);
        let snapshot = window.snapshot(now);
        for _ in 0..5 {
            window.on_loss(snapshot, AttemptFailure::TimedOut, now);
        }
        window.on_response(snapshot, 1000, now);
        assert_eq!(window.len(), LEN_AFTER_TIMEOUT as usize);
        assert!(window.extra_timeout_ms(1_000_000, 1_000_000) > 125_000);
        assert_eq!(window.extra_timeout_ms(1_000_000, 4000), 4000);
    }

    #[test]
    fn a_break_leaves_a_fifth_of_what_was_carried_before_it() {
        let mut window = SendWindow::new(30_000);
        let now = send(&mut window, 0, 11, |_| 10);
        window.on_loss(window.snapshot(now), AttemptFailure::Broken, now + 1);
        assert_eq!(window.len(), (10_000_000 + INITIAL_LEN as usize) / 5);
    }
}
