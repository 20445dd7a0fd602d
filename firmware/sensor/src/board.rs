//! What differs between the boards.

use embassy_time::{Duration, Instant, Timer};

/// How often a sleeping sensor feeds the watchdog.
const FEED_INTERVAL: Duration = Duration::from_secs(30);

/// A thermometer, a link and a watchdog.
#[allow(async_fn_in_trait, reason = "embedded futures are not Send")]
pub trait Board {
    /// Measures the temperature, in thousandths of a degree Celsius.
    fn millicelsius(&mut self) -> i32;

    /// Switches the link on, runs `work` while it joins the network, and switches the link off again. If the link cannot be
    /// switched on, `work` is skipped.
    async fn with_link(&mut self, work: impl AsyncFnOnce());

    /// Restarts the watchdog's countdown of [`Settings::watchdog_timeout`](crate::Settings::watchdog_timeout).
    ///
    /// The default is for a board without a watchdog.
    fn feed_watchdog(&mut self) {}
}

/// Sleeps, and keeps the watchdog fed, so that its timeout need not depend on the time between two readings.
pub async fn sleep(board: &mut impl Board, duration: Duration) {
    let end = Instant::now() + duration;
    board.feed_watchdog();
    while Instant::now() < end {
        Timer::at(end.min(Instant::now() + FEED_INTERVAL)).await;
        board.feed_watchdog();
    }
}
