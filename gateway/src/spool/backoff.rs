//! Pauses the forwarding while only an operator can help, because an outbox would try again every second.

use super::trouble::Trouble;
use crate::upstream::Upstream;
use kafka_view_client::outbox::Obstacle;
use std::time::Duration;
use tokio::time::Instant;

const MAX_PAUSE: Duration = Duration::from_secs(300);

/// A pause is this part of the fault's age, so an early repair is noticed soon.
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

/// What a trouble calls for.
#[derive(Clone, Copy)]
pub enum Fault {
    /// The cluster refuses the gateway, or lacks the topic. Discovery finds out when that has ended.
    Watched,
    /// The cluster does not take this topic's records.
    Topic,
    /// The cluster answers, but not at the leader's address.
    Leader,
    /// The cluster is unreachable, which may end at any moment.
    Outage,
}

impl Fault {
    pub fn of(trouble: &Trouble, topic: &str, upstream: &Upstream) -> Option<Self> {
        match trouble {
            // Trying again costs nothing on the link.
            Trouble::Obstacle(Obstacle::Handler(_)) => None,
            _ if trouble.is_link_down() && upstream.needs_operator() => Some(Fault::Watched),
            _ if trouble.needs_operator() && upstream.spooled.is_missing(topic) => Some(Fault::Watched),
            _ if trouble.needs_operator() => Some(Fault::Topic),
            _ if upstream.is_down(None) => Some(Fault::Outage),
            Trouble::Unanswered(_) => Some(Fault::Leader),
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
    pub fn turn(&mut self, fault: Option<Fault>, latency: Duration) -> Turn {
        let now = Instant::now();
        let patience = match fault {
            Some(Fault::Watched) => {
                self.since = None;
                self.phase = Phase::Paused(now);
                return Turn::Pause;
            }
            Some(Fault::Outage) => {
                self.reset();
                return Turn::Run;
            }
            Some(Fault::Leader) => Some(LEADER_PATIENCE),
            Some(Fault::Topic) => Some(Duration::ZERO),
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
    async fn running(backoff: &mut Backoff, fault: Fault, seconds: u64) -> Vec<u64> {
        let mut running = Vec::new();
        for second in 0..seconds {
            if backoff.turn(Some(fault), Duration::ZERO) != Turn::Pause {
                running.push(second);
            }
            advance(Duration::from_secs(1)).await;
        }
        running
    }

    #[tokio::test(start_paused = true)]
    async fn pauses_grow_to_five_minutes_and_a_reset_ends_them() {
        for fault in [Fault::Topic, Fault::Leader] {
            let mut backoff = Backoff::default();
            let seconds = running(&mut backoff, fault, 3000).await;
            assert!(seconds.windows(2).all(|pair| pair[1] - pair[0] <= (pair[0] / 4 + 3).min(301)));
            assert_eq!(running(&mut backoff, fault, 3020).await.len(), 20);
            backoff.reset();
            assert_eq!(running(&mut backoff, fault, 2).await, [0, 1]);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn neither_an_outage_nor_an_election_causes_a_pause() {
        let mut backoff = Backoff::default();
        for (fault, seconds) in [(Fault::Leader, 60), (Fault::Outage, 1000), (Fault::Leader, 60)] {
            assert_eq!(running(&mut backoff, fault, seconds).await.len() as u64, seconds);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_watched_fault_is_left_to_discovery() {
        let mut backoff = Backoff::default();
        assert_eq!(running(&mut backoff, Fault::Watched, 1000).await, [0; 0]);
        // The outbox shows its old fault until it has run.
        assert_eq!(running(&mut backoff, Fault::Topic, 2).await, [0, 1]);
    }
}
