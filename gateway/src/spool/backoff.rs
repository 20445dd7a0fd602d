//! Pauses forwarding during a fault that only an operator can repair. The outbox would otherwise retry every second.

use super::problem::ForwardingProblem;
use crate::upstream::Upstream;
use kafka_view_client::outbox::Obstacle;
use std::time::Duration;
use tokio::time::Instant;

const MAX_PAUSE: Duration = Duration::from_secs(300);

/// A pause lasts for the fault's age divided by this number. Pauses therefore start short, and a quick repair is noticed soon.
const PAUSE_DIVISOR: u32 = 4;

/// The minimum length of a trial, which is the time that the outbox runs between two pauses. It exceeds the outbox's own backoff,
/// so each trial includes a retry. A slow link gets longer trials.
const MIN_TRIAL_DURATION: Duration = Duration::from_millis(1500);

/// How long a leader may be unreachable before that counts as a fault. An election takes less.
const LEADER_GRACE_PERIOD: Duration = Duration::from_secs(60);

/// Alternates short trials with pauses that grow with the age of a fault.
#[derive(Default)]
pub struct ForwardingBackoff {
    /// When each fault began. A new one starts with short pauses, and two that alternate both keep aging.
    faults: Vec<(RetryPolicy, Instant)>,
    phase: BackoffPhase,
}

/// Whether the outbox is running normally, on trial or paused.
#[derive(Clone, Copy, Default, PartialEq)]
enum BackoffPhase {
    #[default]
    Running,
    /// The outbox runs until this time, even if it still shows the fault.
    Trying(Instant),
    /// The outbox does not run until this time.
    Paused(Instant),
}

/// Whether the outbox may run.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum BackoffDecision {
    Run,
    /// The outbox runs for the first time after a pause.
    Retry,
    Pause,
}

/// When to retry after a forwarding problem.
#[derive(Clone, Copy, PartialEq)]
pub enum RetryPolicy {
    /// The cluster refuses the login, or lacks the topic. Forwarding pauses until discovery, which probes the cluster in the
    /// background, notices the repair.
    AfterDiscovery,
    /// The cluster refuses this topic's records, for this reason.
    BackOff(Obstacle),
    /// The leader is unreachable, but other brokers answer. An election may be under way.
    BackOffAfterGracePeriod,
    /// The whole cluster is unreachable. Forwarding does not pause, because the outage may end at any moment.
    Immediately,
}

impl RetryPolicy {
    /// Chooses the policy for a problem. Returns `None` if the problem is no reason to pause.
    pub fn of(problem: &ForwardingProblem, topic: &str, upstream: &Upstream) -> Option<Self> {
        match problem {
            _ if problem.is_link_down() && upstream.needs_operator() => Some(RetryPolicy::AfterDiscovery),
            _ if problem.needs_operator() && upstream.spooled.is_missing(topic) => Some(RetryPolicy::AfterDiscovery),
            ForwardingProblem::OtherCluster(_) => Some(RetryPolicy::BackOff(Obstacle::OtherCluster)),
            ForwardingProblem::Obstacle(obstacle) if problem.needs_operator() => Some(RetryPolicy::BackOff(*obstacle)),
            _ if upstream.is_down(None) => Some(RetryPolicy::Immediately),
            ForwardingProblem::Unanswered(_) => Some(RetryPolicy::BackOffAfterGracePeriod),
            ForwardingProblem::Obstacle(_) => None,
        }
    }
}

impl ForwardingBackoff {
    /// Forgets the fault and ends any pause, for example because the backlog has moved or the worker's configuration has changed.
    pub fn reset(&mut self) {
        *self = ForwardingBackoff::default();
    }

    /// Decides whether the outbox may run now. `latency` is how long it takes to connect, log in and get an answer.
    pub fn decide(&mut self, policy: Option<RetryPolicy>, latency: Duration) -> BackoffDecision {
        let now = Instant::now();
        let fault = match policy {
            Some(RetryPolicy::AfterDiscovery) => {
                *self = ForwardingBackoff { phase: BackoffPhase::Paused(now), ..ForwardingBackoff::default() };
                return BackoffDecision::Pause;
            }
            Some(RetryPolicy::Immediately) => {
                self.reset();
                return BackoffDecision::Run;
            }
            Some(fault @ RetryPolicy::BackOffAfterGracePeriod) => Some((self.age_of(fault, now), LEADER_GRACE_PERIOD)),
            Some(fault @ RetryPolicy::BackOff(_)) => Some((self.age_of(fault, now), Duration::ZERO)),
            None => None,
        };
        let trial = BackoffPhase::Trying(now + trial_duration(latency));
        match (self.phase, fault) {
            (BackoffPhase::Paused(until), Some(_)) if now < until => return BackoffDecision::Pause,
            (BackoffPhase::Paused(_), _) => {
                self.phase = trial;
                return BackoffDecision::Retry;
            }
            (BackoffPhase::Running, Some(_)) => self.phase = trial,
            (BackoffPhase::Trying(until), Some((age, grace_period))) if now >= until && age >= grace_period => {
                self.phase = BackoffPhase::Paused(now + (age / PAUSE_DIVISOR).min(MAX_PAUSE));
                return BackoffDecision::Pause;
            }
            (BackoffPhase::Running | BackoffPhase::Trying(_), _) => {}
        }
        BackoffDecision::Run
    }

    pub fn is_paused(&self) -> bool {
        matches!(self.phase, BackoffPhase::Paused(_))
    }

    fn age_of(&mut self, fault: RetryPolicy, now: Instant) -> Duration {
        if let Some((_, since)) = self.faults.iter().find(|(known, _)| *known == fault) {
            return now - *since;
        }
        self.faults.push((fault, now));
        Duration::ZERO
    }

    /// Starts a trial again, because the outbox has had to wait for the link.
    pub fn restart_trial(&mut self, latency: Duration) {
        if let BackoffPhase::Trying(until) = &mut self.phase {
            *until = Instant::now() + trial_duration(latency);
        }
    }
}

fn trial_duration(latency: Duration) -> Duration {
    MIN_TRIAL_DURATION + latency * 2
}

#[cfg(test)]
mod tests {
    use super::*;
    use kafka_view_client::Error;
    use tokio::time::advance;

    const REFUSED: RetryPolicy = RetryPolicy::BackOff(Obstacle::OtherCluster);

    /// The seconds in which the outbox runs.
    async fn running(backoff: &mut ForwardingBackoff, policy: RetryPolicy, seconds: u64) -> Vec<u64> {
        let mut running = Vec::new();
        for second in 0..seconds {
            if backoff.decide(Some(policy), Duration::ZERO) != BackoffDecision::Pause {
                running.push(second);
            }
            advance(Duration::from_secs(1)).await;
        }
        running
    }

    #[tokio::test(start_paused = true)]
    async fn pauses_grow_to_five_minutes_and_a_reset_ends_them() {
        for policy in [REFUSED, RetryPolicy::BackOffAfterGracePeriod] {
            let mut backoff = ForwardingBackoff::default();
            let seconds = running(&mut backoff, policy, 3000).await;
            assert!(seconds.windows(2).all(|pair| pair[1] - pair[0] <= (pair[0] / 4 + 3).min(301)));
            assert_eq!(running(&mut backoff, policy, 3020).await.len(), 20);
            backoff.reset();
            assert_eq!(running(&mut backoff, policy, 2).await, [0, 1]);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_new_kind_of_fault_starts_with_short_pauses() {
        for earlier in [RetryPolicy::BackOffAfterGracePeriod, RetryPolicy::BackOff(Obstacle::Fault(Error::Internal))] {
            let mut backoff = ForwardingBackoff::default();
            running(&mut backoff, earlier, 3000).await;
            backoff.decide(None, Duration::ZERO);
            assert!(running(&mut backoff, REFUSED, 20).await.len() >= 10);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn neither_an_outage_nor_an_election_causes_a_pause() {
        let mut backoff = ForwardingBackoff::default();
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
        let mut backoff = ForwardingBackoff::default();
        assert_eq!(running(&mut backoff, RetryPolicy::AfterDiscovery, 1000).await, [0; 0]);
        // The outbox shows its old fault until it has run.
        assert_eq!(running(&mut backoff, REFUSED, 2).await, [0, 1]);
    }
}
