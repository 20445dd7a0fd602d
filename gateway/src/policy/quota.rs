//! Bytes per second, limited in Kafka's way: the response says how long to pause, and the next request waits that long.

use crate::failure::Failure;
use crate::fields::{self, field};
use crate::sync::lock;
use kafka_view::ApiKey;
use kafka_view::messages::fetch::FetchResponse;
use std::time::Duration;
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep, timeout};

/// After a pause, the bytes of this much time may pass at once.
const BURST: Duration = Duration::from_secs(1);

/// The longest pause. Clients give up requests after 30 seconds.
const MAX_PAUSE: Duration = Duration::from_secs(10);

/// The longest wait before a message, for the same reason.
const PATIENCE: Duration = Duration::from_secs(20);

/// A limit that all connections of a listener share.
pub struct Quota {
    bytes_per_second: u64,
    /// The time at which all counted bytes would have passed at exactly this speed. At most `BURST + MAX_PAUSE` from now.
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

    /// Counts the bytes of a message, and returns how long its connection has to pause. With so many connections that pauses are not
    /// enough, messages wait for their turn.
    pub async fn pass(&self, bytes: usize) -> Result<Duration, Failure> {
        let time = Duration::from_secs_f64(bytes as f64 / self.bytes_per_second as f64).min(MAX_PAUSE);
        let pass = async {
            let mut done = self.done.lock().await;
            let end = done.saturating_duration_since(Instant::now()) + time;
            if end > BURST + MAX_PAUSE {
                sleep(end - BURST - MAX_PAUSE).await;
            }
            let now = Instant::now();
            *done = (*done).max(now) + time;
            done.duration_since(now).saturating_sub(BURST)
        };
        timeout(PATIENCE, pass).await.map_err(|_| Failure::Quota)
    }
}

/// The time until which a quota keeps one connection from sending.
#[derive(Default)]
pub struct Pause(std::sync::Mutex<Option<Instant>>);

impl Pause {
    /// Makes the pause last at least this much longer.
    pub fn extend(&self, pause: Duration) {
        let mut until = lock(&self.0);
        *until = (*until).max(Some(Instant::now() + pause));
    }

    /// Raises the throttle time in a response to what is left of the pause.
    pub fn announce(&self, response: &mut [u8], api: ApiKey, version: i16) {
        if let Some(left) = self.left() {
            let left = i64::try_from(left.as_millis()).unwrap_or(i64::MAX);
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

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::Arc;
    use tokio::task::JoinSet;

    #[tokio::test(start_paused = true)]
    async fn only_what_is_too_much_pauses() {
        let quota = Quota::new(1000);
        assert_eq!(quota.pass(900).await.unwrap(), Duration::ZERO);
        assert_eq!(quota.pass(2100).await.unwrap(), Duration::from_secs(2));
        assert_eq!(quota.pass(1 << 30).await.unwrap(), MAX_PAUSE);
    }

    #[tokio::test(start_paused = true)]
    async fn many_connections_keep_to_the_limit_together() {
        let (quota, start) = (Arc::new(Quota::new(1000)), Instant::now());
        let mut connections = JoinSet::new();
        for _ in 0..25 {
            let quota = quota.clone();
            connections.spawn(async move {
                for _ in 0..8 {
                    sleep(quota.pass(1000).await.unwrap()).await;
                }
            });
        }
        connections.join_all().await;
        let seconds = start.elapsed().as_secs();
        assert!((185..=201).contains(&seconds), "{seconds}");
        // Afterwards, others do not wait for what has passed.
        let start = Instant::now();
        quota.pass(1).await.unwrap();
        assert!(start.elapsed() < Duration::from_secs(1));
    }
}
