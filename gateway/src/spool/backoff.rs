//! How long a topic pauses after a failed attempt to forward.

use super::problem::ForwardingProblem;
use crate::upstream::{Misconfiguration, Upstream};
use kafka_view_client::Error;
use kafka_view_client::outbox::Obstacle;
use std::collections::VecDeque;
use std::time::Duration;
use tokio::time::Instant;

/// A pause lasts for the fault's age divided by this number. Pauses therefore start short, and a quick repair is noticed soon.
const PAUSE_DIVISOR: u32 = 4;

pub const MIN_PAUSE: Duration = Duration::from_millis(250);
/// The longest pause while the link is down, so that forwarding resumes soon after it returns.
const MAX_RECONNECT_PAUSE: Duration = Duration::from_secs(1);
/// The longest pause after a retriable error, or while a leader stays unreachable.
const MAX_TRANSIENT_PAUSE: Duration = Duration::from_secs(30);
/// The longest pause of a blocked topic. Its fault may last for days, and every attempt costs traffic.
const MAX_OPERATOR_PAUSE: Duration = Duration::from_secs(300);

/// How long a leader may be unreachable before the pauses grow. An election takes less.
const LEADER_GRACE_PERIOD: Duration = Duration::from_secs(60);

/// A fault is forgotten after this many attempts without it. If it returns, as in a second election, its pauses start short again.
const REMEMBERED_ATTEMPTS: usize = 4;

/// Pauses that grow with the age of a fault.
#[derive(Default)]
pub struct ForwardingBackoff {
    /// The faults of the latest attempts, and when each began. Two faults that alternate both keep aging.
    faults: VecDeque<(Fault, Instant)>,
    pause: Option<Pause>,
}

/// When a pause ends.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Pause {
    Until(Instant),
    /// Discovery, which probes the cluster in the background, has to notice the repair.
    UntilRepaired,
}

/// A forwarding problem, classified by how soon it may end.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Fault {
    /// No broker has refused anything. At most, a connection has failed.
    Connection,
    /// The whole cluster is unreachable, which may end at any moment.
    Outage,
    /// The leader is unreachable, but other brokers answer. An election may be under way.
    UnreachableLeader,
    /// The cluster refuses the records for a reason that heals by itself, such as a lack of replicas.
    Transient(Error),
    /// The records are held until an operator acts.
    NeedsOperator(Obstacle),
    /// The records are held until an operator corrects how the gateway connects.
    Misconfigured,
    /// The cluster seems to need a login. A proxy whose brokers are down can look the same, and heals by itself.
    MissingLogin,
    /// The cluster refuses the login or lacks the topic, and discovery sees that too.
    KnownToDiscovery,
}

impl Fault {
    pub fn of(problem: Option<&ForwardingProblem>, topic: &str, upstream: &Upstream) -> Self {
        let Some(problem) = problem else { return Fault::Connection };
        match problem {
            _ if problem.is_link_down() && upstream.needs_operator() => Fault::KnownToDiscovery,
            _ if problem.needs_operator() && upstream.spooled.is_missing(topic) => Fault::KnownToDiscovery,
            _ if !problem.needs_operator() && upstream.is_down(None) => Fault::Outage,
            ForwardingProblem::Unanswered(_) => Fault::UnreachableLeader,
            ForwardingProblem::Obstacle(Obstacle::Outage(Error::Network(_) | Error::TimedOut)) => Fault::Connection,
            ForwardingProblem::Obstacle(Obstacle::Outage(error)) => Fault::Transient(*error),
            ForwardingProblem::Obstacle(obstacle) => Fault::NeedsOperator(*obstacle),
            ForwardingProblem::Misconfigured(Misconfiguration::Connection(_)) => Fault::Misconfigured,
            ForwardingProblem::Misconfigured(Misconfiguration::MissingLogin) => Fault::MissingLogin,
            ForwardingProblem::OtherCluster(_) => Fault::NeedsOperator(Obstacle::OtherCluster),
        }
    }

    fn max_pause(self, age: Duration) -> Duration {
        match self {
            Fault::Connection | Fault::Outage => MAX_RECONNECT_PAUSE,
            Fault::UnreachableLeader if age < LEADER_GRACE_PERIOD => MAX_RECONNECT_PAUSE,
            Fault::UnreachableLeader | Fault::Transient(_) | Fault::MissingLogin => MAX_TRANSIENT_PAUSE,
            Fault::NeedsOperator(_) | Fault::Misconfigured | Fault::KnownToDiscovery => MAX_OPERATOR_PAUSE,
        }
    }
}

impl ForwardingBackoff {
    /// Forgets the faults and ends any pause, for example because the backlog has moved or the worker's configuration has changed.
    pub fn reset(&mut self) {
        *self = ForwardingBackoff::default();
    }

    pub fn start_pause(&mut self, fault: Fault) {
        let age = self.remember(fault).elapsed();
        let duration = (age / PAUSE_DIVISOR).clamp(MIN_PAUSE, fault.max_pause(age));
        self.pause = Some(Pause::Until(Instant::now() + duration));
    }

    /// Applies what discovery has found out about the fault, which may change between two attempts.
    pub fn observe(&mut self, fault: Fault) {
        let has_earlier_faults = self.faults.iter().any(|(known, _)| *known != fault);
        match fault {
            Fault::KnownToDiscovery => self.pause = Some(Pause::UntilRepaired),
            _ if self.pause == Some(Pause::UntilRepaired) => self.reset(),
            // The earlier faults may be gone when the cluster returns.
            Fault::Outage if has_earlier_faults => {
                self.reset();
                self.start_pause(fault);
            }
            _ => {}
        }
    }

    /// The pause, unless it has ended.
    pub fn pause(&self) -> Option<Pause> {
        self.pause.filter(|pause| match pause {
            Pause::Until(end) => Instant::now() < *end,
            Pause::UntilRepaired => true,
        })
    }

    /// Returns when the fault began.
    fn remember(&mut self, fault: Fault) -> Instant {
        let earlier = self.faults.iter().find(|(known, _)| *known == fault);
        let began_at = earlier.map_or_else(Instant::now, |(_, began_at)| *began_at);
        self.faults.push_front((fault, began_at));
        self.faults.truncate(REMEMBERED_ATTEMPTS);
        began_at
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use kafka_view::{ApiKey, ErrorCode};
    use tokio::time::sleep_until;

    const HELD: Fault = Fault::NeedsOperator(Obstacle::OtherCluster);
    const NO_REPLICAS: Fault = Fault::Transient(Error::Broker(ApiKey::PRODUCE, ErrorCode::NOT_ENOUGH_REPLICAS));
    const NOT_LEADER: Fault = Fault::Transient(Error::Broker(ApiKey::PRODUCE, ErrorCode::NOT_LEADER_OR_FOLLOWER));

    /// Lets attempts fail for a time, and returns the longest pause in milliseconds.
    async fn fail_for(backoff: &mut ForwardingBackoff, fault: Fault, seconds: u64) -> u128 {
        let started_at = Instant::now();
        let mut longest = Duration::ZERO;
        while started_at.elapsed().as_secs() < seconds {
            backoff.start_pause(fault);
            backoff.observe(fault);
            let Some(Pause::Until(end)) = backoff.pause() else { panic!("{fault:?} starts no timed pause") };
            longest = longest.max(end - Instant::now());
            sleep_until(end).await;
            assert_eq!(backoff.pause(), None);
        }
        longest.as_millis()
    }

    #[tokio::test(start_paused = true)]
    async fn pauses_grow_to_the_limit_of_their_fault_until_a_reset() {
        for (fault, limit_ms) in [
            (Fault::Connection, 1000),
            (Fault::Outage, 1000),
            (Fault::UnreachableLeader, 30_000),
            (NO_REPLICAS, 30_000),
            (HELD, 300_000),
            (Fault::Misconfigured, 300_000),
            (Fault::MissingLogin, 30_000),
        ] {
            let mut backoff = ForwardingBackoff::default();
            assert_eq!(fail_for(&mut backoff, fault, 3000).await, limit_ms);
            backoff.start_pause(fault);
            backoff.reset();
            assert_eq!(backoff.pause(), None);
            assert_eq!(fail_for(&mut backoff, fault, 1).await, 250);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn an_election_has_short_pauses_even_after_an_old_fault() {
        let mut backoff = ForwardingBackoff::default();
        backoff.start_pause(NOT_LEADER);
        fail_for(&mut backoff, NO_REPLICAS, 3000).await;
        assert!(fail_for(&mut backoff, NOT_LEADER, 6).await <= 1500);
        assert_eq!(fail_for(&mut backoff, Fault::UnreachableLeader, 60).await, 1000);
    }

    #[tokio::test(start_paused = true)]
    async fn a_lost_connection_does_not_make_a_fault_young_again() {
        let mut backoff = ForwardingBackoff::default();
        fail_for(&mut backoff, HELD, 3000).await;
        backoff.start_pause(Fault::Connection);
        assert_eq!(fail_for(&mut backoff, HELD, 1).await, 300_000);
    }

    #[tokio::test(start_paused = true)]
    async fn an_outage_ends_a_long_pause_and_the_aging_of_its_fault() {
        let mut backoff = ForwardingBackoff::default();
        fail_for(&mut backoff, Fault::UnreachableLeader, 1000).await;
        backoff.start_pause(Fault::UnreachableLeader);
        backoff.observe(Fault::Outage);
        assert_eq!(backoff.pause(), Some(Pause::Until(Instant::now() + MIN_PAUSE)));
        assert_eq!(fail_for(&mut backoff, Fault::UnreachableLeader, 60).await, 1000);
    }

    #[tokio::test(start_paused = true)]
    async fn a_topic_pauses_until_discovery_notices_the_repair() {
        let mut backoff = ForwardingBackoff::default();
        backoff.observe(Fault::KnownToDiscovery);
        tokio::time::advance(2 * MAX_OPERATOR_PAUSE).await;
        assert_eq!(backoff.pause(), Some(Pause::UntilRepaired));
        // The outbox shows its old obstacle until it has run.
        backoff.observe(HELD);
        assert_eq!(backoff.pause(), None);
    }
}
