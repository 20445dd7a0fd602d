//! Pauses the forwarding while only an operator can help, because an outbox would try again every second.

use super::trouble::Trouble;
use crate::upstream::Upstream;
use kafka_view_client::outbox::Obstacle;
use std::time::Duration;
use tokio::time::Instant;

const MAX_PAUSE: Duration = Duration::from_secs(300);

/// A pause is the fault's age divided by this, so an early repair is noticed soon.
const PAUSE_DIVISOR: u32 = 4;

/// How long the outbox runs between two pauses on a fast link. That covers its own backoff.
const MIN_TRIAL: Duration = Duration::from_millis(1500);

/// How long a leader may be unreachable before that counts as a fault. An election takes less.
const LEADER_PATIENCE: Duration = Duration::from_secs(60);

#[derive(Default)]
pub struct Backoff {
    /// When the present fault began.
    since: Option<Instant>,
    phase: Phase,
}

#[derive(Clone, Copy, Default, PartialEq)]
enum Phase {
    #[default]
    Running,
    /// The outbox runs until then, even if it still shows the fault.
    Trying(Instant),
    Paused(Instant),
}

/// Whether the outbox may run.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Turn {
    Run,
    /// The first turn after a pause.
    Retry,
    Pause,
}

/// When to retry after a trouble.
#[derive(Clone, Copy)]
pub enum RetryPolicy {
    /// The cluster refuses the login, or lacks the topic. Discovery notices the repair.
    AfterDiscovery,
    /// The cluster refuses this topic's records.
    BackOff,
    /// The leader is unreachable, but other brokers answer. An election may be under way.
    BackOffAfterGracePeriod,
    /// The cluster is unreachable, which may end at any moment.
    Immediately,
}

impl RetryPolicy {
    pub fn of(trouble: &Trouble, topic: &str, upstream: &Upstream) -> Option<Self> {
        match trouble {
            // Trying again costs nothing on the link.
            Trouble::Obstacle(Obstacle::Handler(_)) => None,
            _ if trouble.is_link_down() && upstream.needs_operator() => Some(RetryPolicy::AfterDiscovery),
            _ if trouble.needs_operator() && upstream.spooled.is_missing(topic) => Some(RetryPolicy::AfterDiscovery),
            _ if trouble.needs_operator() => Some(RetryPolicy::BackOff),
            _ if upstream.is_down(None) => Some(RetryPolicy::Immediately),
            Trouble::Unanswered(_) => Some(RetryPolicy::BackOffAfterGracePeriod),
            Trouble::Obstacle(_) => None,
        }
    }
}

impl Backoff {
    /// Starts over, because records have left or the plan has changed.
    pub fn reset(&mut self) {
        *self = Backoff::default();
    }

    /// `latency` is how long it takes to connect, log in and get an answer.
    pub fn turn(&mut self, policy: Option<RetryPolicy>, latency: Duration) -> Turn {
        let now = Instant::now();
        let patience = match policy {
            Some(RetryPolicy::AfterDiscovery) => {
                self.since = None;
                self.phase = Phase::Paused(now);
                return Turn::Pause;
            }
            Some(RetryPolicy::Immediately) => {
                self.reset();
                return Turn::Run;
            }
            Some(RetryPolicy::BackOffAfterGracePeriod) => Some(LEADER_PATIENCE),
            Some(RetryPolicy::BackOff) => Some(Duration::ZERO),
            None => None,
        };
        let trial = Phase::Trying(now + MIN_TRIAL + latency * 2);
        match (self.phase, patience) {
            (Phase::Paused(until), Some(_)) if now < until => return Turn::Pause,
            (Phase::Paused(_), _) => {
                self.phase = trial;
                return Turn::Retry;
            }
            (Phase::Running, Some(_)) => {
                self.since = Some(now);
                self.phase = trial;
            }
            (Phase::Trying(until), Some(patience)) if now >= until => {
                let age = now - *self.since.get_or_insert(now);
                if age >= patience {
                    self.phase = Phase::Paused(now + (age / PAUSE_DIVISOR).min(MAX_PAUSE));
                    return Turn::Pause;
                }
            }
            (Phase::Running | Phase::Trying(_), _) => {}
        }
        Turn::Run
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::time::advance;

    /// The seconds in which the outbox runs.
    async fn running(backoff: &mut Backoff, policy: RetryPolicy, seconds: u64) -> Vec<u64> {
        let mut running = Vec::new();
        for second in 0..seconds {
            if backoff.turn(Some(policy), Duration::ZERO) != Turn::Pause {
                running.push(second);
            }
            advance(Duration::from_secs(1)).await;
        }
        running
    }

    #[tokio::test(start_paused = true)]
    async fn pauses_grow_to_five_minutes_and_a_reset_ends_them() {
        for policy in [RetryPolicy::BackOff, RetryPolicy::BackOffAfterGracePeriod] {
            let mut backoff = Backoff::default();
            let seconds = running(&mut backoff, policy, 3000).await;
            assert!(seconds.windows(2).all(|pair| pair[1] - pair[0] <= (pair[0] / 4 + 3).min(301)));
            assert_eq!(running(&mut backoff, policy, 3020).await.len(), 20);
            backoff.reset();
            assert_eq!(running(&mut backoff, policy, 2).await, [0, 1]);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn neither_an_outage_nor_an_election_causes_a_pause() {
        let mut backoff = Backoff::default();
        for (policy, seconds) in [
            (RetryPolicy::BackOffAfterGracePeriod, 60),
            (RetryPolicy::Immediately, 1000),
            (RetryPolicy::BackOffAfterGracePeriod, 60),
        ] {
            assert_eq!(running(&mut backoff, policy, seconds).await.len() as u64, seconds);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn the_outbox_pauses_until_discovery_notices_the_repair() {
        let mut backoff = Backoff::default();
        assert_eq!(running(&mut backoff, RetryPolicy::AfterDiscovery, 1000).await, [0; 0]);
        // The outbox shows its old fault until it has run.
        assert_eq!(running(&mut backoff, RetryPolicy::BackOff, 2).await, [0, 1]);
    }
}
