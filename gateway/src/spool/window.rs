//! How much may be in flight on the link. It follows the rule of the producer's send window.
//!
//! The window grows to what the link carries in the *target time*. A slow response alone does not show whether the link or the
//! broker is slow, so the window also grows while responses do not get slower. It shrinks when they have become much slower.

use std::time::Duration;

/// The response time that the window aims for. It is well below the timeouts, because a request may queue behind the whole window.
const TARGET_TIME: Duration = Duration::from_secs(5);

/// The growth per round trip while responses do not get slower.
const STEADY_GAIN: f64 = 1.5;

/// The window is at most this multiple of all that has been answered, because a narrow link may let a short burst pass quickly.
const MAX_GROWTH_FACTOR: f64 = 4.0;

/// An adaptive limit, in bytes or in handshakes.
pub struct Window {
    min_size: f64,
    size: f64,
    answered: f64,
    /// The fastest of the responses that were too slow to prove that the link has room.
    fastest_slow_response: Duration,
}

impl Window {
    pub fn new(min_size: u64) -> Self {
        let min_size = min_size as f64;
        Window { min_size, size: min_size, answered: 0.0, fastest_slow_response: Duration::MAX }
    }

    pub fn size(&self) -> u64 {
        self.size as u64
    }

    /// Forgets what the link has carried.
    pub fn reset(&mut self) {
        *self = Window::new(self.min_size as u64);
    }

    /// Adapts the window to a response that has taken `time`. It answers `amount` of all that is `in_flight`.
    pub fn on_response(&mut self, amount: u64, in_flight: u64, time: Duration) {
        let in_flight = in_flight.max(amount) as f64;
        let amount = amount as f64;
        self.answered += amount;
        let gain = self.judge_response(time);
        // The responses of one round trip together multiply the window by the gain.
        let change = amount * (gain - 1.0);
        if gain > 1.0 {
            let proven_size = (in_flight * gain).min(self.answered * MAX_GROWTH_FACTOR);
            self.size = self.size.max(proven_size.min(self.size + change));
        } else if time > 2 * TARGET_TIME {
            self.size = self.min_size.max(self.size.min(in_flight) + change);
        }
    }

    /// Returns the factor by which a response time suggests changing the window.
    fn judge_response(&mut self, time: Duration) -> f64 {
        let gain = TARGET_TIME.div_duration_f64(time.max(Duration::from_millis(1)));
        if gain >= STEADY_GAIN {
            return gain;
        }
        // With the smallest window, the delay cannot come from a queue that the window has caused.
        if time < self.fastest_slow_response || self.size == self.min_size {
            self.fastest_slow_response = time;
        }
        let is_steady = time - self.fastest_slow_response <= time / 4;
        if is_steady { STEADY_GAIN } else { gain }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIN: u64 = 20_000;

    /// Fills the window with four rounds per round trip, and returns the longest response time in milliseconds.
    fn send(window: &mut Window, round_trips: usize, response_ms: impl Fn(u64) -> u64) -> u64 {
        let mut longest_ms = 0;
        for _ in 0..round_trips {
            let in_flight = window.size().min(10_000_000);
            let ms = response_ms(in_flight);
            longest_ms = longest_ms.max(ms);
            for _ in 0..4 {
                window.on_response(in_flight / 4, in_flight, Duration::from_millis(ms));
            }
        }
        longest_ms
    }

    #[test]
    fn a_narrow_link_stays_busy_and_meets_the_timeouts() {
        for (bytes_per_ms, round_trip_ms, max_ms) in [(3, 3000, 20_000), (8, 600, 7500), (125, 100, 7500)] {
            let mut window = Window::new(MIN);
            let longest_ms = send(&mut window, 100, |len| round_trip_ms + len / bytes_per_ms);
            assert!(longest_ms <= max_ms, "{longest_ms} ms at {bytes_per_ms} kB/s");
            assert!(window.size() > 2 * round_trip_ms * bytes_per_ms);
        }
    }

    #[test]
    fn a_slow_broker_gets_a_large_window() {
        let mut window = Window::new(MIN);
        for response_ms in [7000, 4000, 20_000] {
            send(&mut window, 25, |_| response_ms);
            assert!(window.size() >= 10_000_000, "{response_ms} ms");
        }
    }

    #[test]
    fn a_broker_that_turns_slow_keeps_its_window() {
        let mut window = Window::new(MIN);
        send(&mut window, 5, |_| 10);
        send(&mut window, 1, |_| 7000);
        assert!(window.size() >= 10_000_000);
    }

    #[test]
    fn the_window_shrinks_with_the_link() {
        let mut window = Window::new(MIN);
        send(&mut window, 20, |len| 100 + len / 40);
        send(&mut window, 1, |len| 100 + len / 10);
        let longest_ms = send(&mut window, 20, |len| 100 + len / 10);
        assert!(Duration::from_millis(longest_ms) <= 2 * TARGET_TIME, "{longest_ms} ms");
    }

    #[test]
    fn neither_a_burst_nor_a_trickle_proves_a_wide_link() {
        let mut window = Window::new(MIN);
        send(&mut window, 1, |_| 1);
        assert_eq!(window.size(), 4 * MIN);
        window.reset();
        for _ in 0..10_000 {
            window.on_response(500, 500, Duration::from_millis(600));
        }
        assert_eq!(window.size(), MIN);
    }
}
