//! Bytes per second, limited in Kafka's way: the response says how long to pause, and the next request waits that long.

use crate::fields::{self, field};
use crate::sync::lock;
use crate::telemetry::metrics::Traffic;
use kafka_view::events::{ChunkedEvents, Next};
use kafka_view::messages::fetch::FetchResponse;
use kafka_view::messages::header::ResponseHeaderView;
use kafka_view::messages::share_fetch::ShareFetchResponseView;
use kafka_view::{ApiKey, Window};
use std::sync::Mutex;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// After a pause, the bytes of this much time may pass at once.
const BURST: Duration = Duration::from_secs(1);

/// The longest body that the length of a frame can announce.
const MAX_BODY_LEN: usize = i32::MAX as usize;

/// A limit that all connections of a listener share.
pub struct Quota {
    bytes_per_second: u64,
    /// The time at which all counted bytes would have passed at exactly this speed.
    done: Mutex<Instant>,
}

impl Quota {
    pub fn new(bytes_per_second: u64) -> Self {
        Quota { bytes_per_second, done: Mutex::new(Instant::now()) }
    }

    /// The bytes that may pass at once.
    pub fn burst(&self) -> i64 {
        i64::try_from(self.bytes_per_second).unwrap_or(i64::MAX)
    }

    /// The pause that is due if this many more bytes pass now.
    pub fn pause_after(&self, bytes: usize) -> Duration {
        let debt = lock(&self.done).saturating_duration_since(Instant::now());
        (debt + self.time(bytes as u64)).saturating_sub(BURST)
    }

    /// Starts on a message of `len` bytes. Its connection pauses for them at once, so that the response can say so. Other
    /// connections pay only for what `traffic` counts until the result is dropped.
    pub fn meter<'m>(&'m self, len: usize, traffic: &'m Traffic, pause: &'m Pause) -> Meter<'m> {
        pause.extend(self.pause_after(len));
        Meter { quota: self, traffic, pause, bytes_before: traffic.bytes(), since: Instant::now() }
    }

    fn time(&self, bytes: u64) -> Duration {
        Duration::from_secs_f64(bytes as f64 / self.bytes_per_second as f64)
    }
}

/// Charges a quota for as much of a message as has passed, however the message ends.
pub struct Meter<'m> {
    quota: &'m Quota,
    traffic: &'m Traffic,
    pause: &'m Pause,
    bytes_before: u64,
    since: Instant,
}

impl Drop for Meter<'_> {
    fn drop(&mut self) {
        let time = self.quota.time(self.traffic.bytes() - self.bytes_before);
        let mut done = lock(&self.quota.done);
        // A slow message has paid with the time that it took.
        *done = (*done).max(self.since) + time;
        drop(done);
        self.pause.extend(self.quota.pause_after(0));
    }
}

/// The time until which a quota keeps one connection from sending.
#[derive(Default)]
pub struct Pause(Mutex<Option<Instant>>);

impl Pause {
    /// Makes the pause last at least this much longer.
    pub fn extend(&self, pause: Duration) {
        let mut until = lock(&self.0);
        *until = (*until).max(Some(Instant::now() + pause));
    }

    /// Raises the throttle time in a response to what is left of the pause.
    ///
    /// A ShareFetch response stays as it is unless it evidently has records. Without any, a throttle time would mean that the broker
    /// has dropped records that it had acquired for the client.
    pub fn announce(&self, response: &mut [u8], api: ApiKey, version: i16) {
        if let Some(left) = self.left()
            && (api != ApiKey::SHARE_FETCH || has_share_records(response, version))
        {
            let left = i32::try_from(left.as_millis()).unwrap_or(i32::MAX).into();
            fields::change_response(response, api, version, field!(FetchResponse.throttle_time_ms), |time| {
                time.max(left)
            });
        }
    }

    /// Waits for the end of the pause.
    pub async fn end(&self) {
        while let Some(left) = self.left() {
            sleep(left).await;
        }
    }

    fn left(&self) -> Option<Duration> {
        lock(&self.0).map(|until| until.saturating_duration_since(Instant::now())).filter(|left| !left.is_zero())
    }
}

/// Whether a non-empty records field begins in the part of a ShareFetch response that has arrived. The acquired ranges follow
/// the records, so waiting for one would take a buffer for a whole partition.
fn has_share_records(content: &mut [u8], version: i16) -> bool {
    let Ok((_, body)) = ResponseHeaderView::split(content, ApiKey::SHARE_FETCH, version) else { return false };
    let header_len = content.len() - body.len();
    let Ok(mut events) = ChunkedEvents::<ShareFetchResponseView<'_>>::new(MAX_BODY_LEN, version) else { return false };
    let mut window = Window::new(content);
    window.filled(window.capacity());
    window.consume(header_len);
    while let Ok((Next::Event(_), records_len)) = events.next_part(&mut window) {
        if records_len > 0 {
            return true;
        }
    }
    false
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::Arc;
    use tokio::task::JoinSet;

    /// Announces `len` bytes, of which `passed` pass in `time`. Returns the connection's pause.
    async fn pass(quota: &Quota, len: usize, passed: usize, time: Duration) -> Pause {
        let (traffic, pause) = Default::default();
        let meter = quota.meter(len, &traffic, &pause);
        sleep(time).await;
        traffic.add(passed);
        drop(meter);
        pause
    }

    #[tokio::test(start_paused = true)]
    async fn only_what_is_too_much_pauses() {
        let quota = Quota::new(1000);
        for (len, seconds) in [(500, None), (2500, Some(2)), (1_000_000, Some(1002))] {
            assert_eq!(pass(&quota, len, len, Duration::ZERO).await.left(), seconds.map(Duration::from_secs));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn others_pay_only_for_bytes_that_passed_too_quickly() {
        let quota = Quota::new(1000);
        assert_eq!(pass(&quota, 50_000, 50_000, Duration::from_secs(50)).await.left(), None);
        pass(&quota, 50_000, 3000, Duration::ZERO).await;
        assert_eq!(quota.pause_after(0), Duration::from_secs(2));
    }

    #[tokio::test(start_paused = true)]
    async fn many_connections_keep_to_the_limit_together() {
        let (quota, start) = (Arc::new(Quota::new(1000)), Instant::now());
        let mut connections = JoinSet::new();
        for _ in 0..25 {
            let quota = quota.clone();
            connections.spawn(async move {
                for _ in 0..8 {
                    pass(&quota, 1000, 1000, Duration::ZERO).await.end().await;
                }
            });
        }
        connections.join_all().await;
        assert_eq!(start.elapsed().as_secs(), 199);
        assert_eq!(quota.pause_after(0), Duration::ZERO);
    }
}
