//! Whether a new client would be served.
//!
//! Responses to clients are evidence that costs nothing. Only a health check that finds no recent evidence asks for a probe.

use super::error::Error;
use crate::sync::lock;
use std::sync::Mutex;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

/// How long evidence counts.
const MAX_AGE: Duration = Duration::from_secs(2);

/// How long a check waits for a probe. With `MAX_AGE`, it bounds how late a change shows.
const PATIENCE: Duration = Duration::from_millis(2500);

#[derive(Default)]
pub struct Health {
    latest: Mutex<Option<Evidence>>,
    /// Whether a check is waiting for evidence.
    is_wanted: watch::Sender<bool>,
}

struct Evidence {
    result: Result<(), Error>,
    at: Instant,
}

impl Health {
    /// The current state. On a slow link, a late probe proves nothing, and the previous state stands until it ends.
    pub async fn check(&self, is_slow_link: bool) -> Result<(), Error> {
        if let Some(result) = self.recent() {
            return result;
        }
        self.is_wanted.send_replace(true);
        let _ = timeout(PATIENCE, self.is_wanted.subscribe().wait_for(|is_wanted| !is_wanted)).await;
        self.recent().unwrap_or_else(|| {
            let previous = lock(&self.latest).as_ref().map(|evidence| evidence.result.clone());
            let result = previous.filter(|result| is_slow_link || result.is_err()).unwrap_or(Err(Error::Silent));
            self.report(result.clone());
            result
        })
    }

    /// Waits until a check needs a probe.
    pub async fn wanted(&self) {
        // The sender lives as long as `self`.
        let _ = self.is_wanted.subscribe().wait_for(|is_wanted| *is_wanted).await;
    }

    /// Records the result of a probe, or the first response on a new connection.
    pub fn report(&self, result: Result<(), Error>) {
        *lock(&self.latest) = Some(Evidence { result, at: Instant::now() });
        self.is_wanted.send_if_modified(std::mem::take);
    }

    /// Records a later response. It does not outweigh a failure to connect or log in, which would hit every new client.
    pub fn confirm(&self) {
        let mut latest = lock(&self.latest);
        if !matches!(*latest, Some(Evidence { result: Err(Error::Broker(..)), .. })) {
            *latest = Some(Evidence { result: Ok(()), at: Instant::now() });
        }
    }

    /// Whether the latest evidence, of any age, is a failure.
    pub fn is_down(&self) -> bool {
        lock(&self.latest).as_ref().is_some_and(|evidence| evidence.result.is_err())
    }

    fn recent(&self) -> Option<Result<(), Error>> {
        let latest = lock(&self.latest);
        latest.as_ref().filter(|evidence| evidence.at.elapsed() < MAX_AGE).map(|evidence| evidence.result.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::upstream::error::Cause;
    use tokio::time::sleep;

    fn failure() -> Result<(), Error> {
        Err(Cause::Closed.at(&"broker:1".parse().unwrap()))
    }

    #[tokio::test(start_paused = true)]
    async fn traffic_makes_probes_unnecessary() {
        let health = Health::default();
        for _ in 0..10 {
            health.confirm();
            assert!(timeout(MAX_AGE / 2, health.wanted()).await.is_err());
            assert!(timeout(Duration::ZERO, health.check(false)).await.unwrap().is_ok());
        }
    }

    #[tokio::test(start_paused = true)]
    async fn old_evidence_is_replaced_by_a_probe() {
        let health = Health::default();
        for result in [Ok(()), failure(), Ok(())] {
            let probe = async {
                health.wanted().await;
                health.report(result.clone());
            };
            let start = Instant::now();
            let (first, second, ()) = tokio::join!(health.check(false), health.check(false), probe);
            assert_eq!(([first.is_ok(), second.is_ok()], Instant::now()), ([result.is_ok(); 2], start));
            sleep(MAX_AGE).await;
        }
    }

    #[tokio::test(start_paused = true)]
    async fn silence_shows_within_five_seconds_unless_the_link_is_slow() {
        for is_slow_link in [false, true] {
            let (health, start) = (Health::default(), Instant::now());
            health.confirm();
            sleep(MAX_AGE).await;
            assert_eq!(health.check(is_slow_link).await.is_ok(), is_slow_link);
            assert!(start.elapsed() < Duration::from_secs(5));
            health.confirm();
            assert!(!health.is_down());
        }
    }

    #[test]
    fn old_connections_do_not_hide_that_new_ones_fail() {
        let health = Health::default();
        health.report(failure());
        health.confirm();
        assert!(health.is_down());
    }
}
