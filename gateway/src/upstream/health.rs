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
const MAX_WAIT: Duration = Duration::from_millis(2500);

/// A probe is overdue after this many times its normal duration. That leaves time to pass over a dead broker.
const OVERDUE_FACTOR: u32 = 4;

#[derive(Default)]
pub struct Health {
    latest: Mutex<Option<Evidence>>,
    /// Whether a check is waiting for evidence.
    is_wanted: watch::Sender<bool>,
}

struct Evidence {
    result: Result<(), Error>,
    at: Instant,
    /// When a check first asked for newer evidence.
    asked_at: Option<Instant>,
}

impl Health {
    /// The current state, on a link where a probe normally takes `latency`.
    ///
    /// If a probe may take longer than one check can wait, the previous state holds until the probe is overdue.
    pub async fn check(&self, latency: Duration) -> Result<(), Error> {
        let asked_at = match &mut *lock(&self.latest) {
            Some(evidence) if evidence.at.elapsed() < MAX_AGE => return evidence.result.clone(),
            Some(evidence) => *evidence.asked_at.get_or_insert_with(Instant::now),
            None => Instant::now(),
        };
        let overdue_at = asked_at + MAX_WAIT.max(latency * OVERDUE_FACTOR);
        self.is_wanted.send_replace(true);
        let wait = overdue_at.saturating_duration_since(Instant::now()).min(MAX_WAIT);
        let _ = timeout(wait, self.is_wanted.subscribe().wait_for(|is_wanted| !is_wanted)).await;
        let error = match &*lock(&self.latest) {
            Some(evidence) if evidence.at >= asked_at || Instant::now() < overdue_at => return evidence.result.clone(),
            Some(Evidence { result: Err(error), .. }) => error.clone(),
            _ => Error::Silent,
        };
        self.report(Err(error.clone()));
        Err(error)
    }

    /// Waits until a check needs a probe.
    pub async fn wanted(&self) {
        // The sender lives as long as `self`.
        let _ = self.is_wanted.subscribe().wait_for(|is_wanted| *is_wanted).await;
    }

    /// Records the result of a probe, or the first response on a new connection.
    pub fn report(&self, result: Result<(), Error>) {
        *lock(&self.latest) = Some(Evidence { result, at: Instant::now(), asked_at: None });
        self.is_wanted.send_if_modified(std::mem::take);
    }

    /// Records a later response. It does not outweigh a failure to connect or log in, which would hit every new client.
    pub fn confirm(&self) {
        let mut latest = lock(&self.latest);
        if !matches!(*latest, Some(Evidence { result: Err(Error::Broker(..)), .. })) {
            let previous = latest.replace(Evidence { result: Ok(()), at: Instant::now(), asked_at: None });
            if previous.is_some_and(|evidence| evidence.asked_at.is_some()) {
                self.is_wanted.send_replace(false);
            }
        }
    }

    /// The latest evidence, of any age.
    pub fn latest(&self) -> Option<Result<(), Error>> {
        lock(&self.latest).as_ref().map(|evidence| evidence.result.clone())
    }

    /// Whether the latest evidence, of any age, is a failure.
    pub fn is_down(&self) -> bool {
        lock(&self.latest).as_ref().is_some_and(|evidence| evidence.result.is_err())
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
            assert!(timeout(Duration::ZERO, health.check(Duration::ZERO)).await.unwrap().is_ok());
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
            let (first, second, ()) = tokio::join!(health.check(Duration::ZERO), health.check(Duration::ZERO), probe);
            assert_eq!(([first.is_ok(), second.is_ok()], Instant::now()), ([result.is_ok(); 2], start));
            sleep(MAX_AGE).await;
        }
    }

    #[tokio::test(start_paused = true)]
    async fn silence_shows_within_five_seconds_or_in_proportion_to_a_slow_link() {
        for (latency_ms, expected_ms) in [(0, 4500), (600, 4500), (1000, 6000), (3000, 14_000)] {
            let (health, start) = (Health::default(), Instant::now());
            health.confirm();
            sleep(MAX_AGE).await;
            while timeout(MAX_WAIT, health.check(Duration::from_millis(latency_ms))).await.unwrap().is_ok() {}
            assert_eq!(start.elapsed().as_millis(), expected_ms);
            health.confirm();
            assert!(!health.is_down());
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_response_to_a_client_answers_a_waiting_check() {
        let (health, start) = (Health::default(), Instant::now());
        health.confirm();
        sleep(MAX_AGE).await;
        let (result, ()) = tokio::join!(health.check(Duration::ZERO), async { health.confirm() });
        assert_eq!((result.is_ok(), start.elapsed()), (true, MAX_AGE));
    }

    #[test]
    fn old_connections_do_not_hide_that_new_ones_fail() {
        let health = Health::default();
        health.report(failure());
        health.confirm();
        assert!(health.is_down());
    }
}
