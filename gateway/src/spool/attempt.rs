//! Runs an outbox one attempt at a time.
//!
//! In an *attempt*, the outbox tries each connection and each request once. It never retries on its own, so the gateway decides
//! when a topic uses the link. An attempt fails when nothing is left to try, or when a connection is lost.

use super::append::TopicOutbox;
use super::backoff::{Fault, MIN_PAUSE};
use super::turn::Setback;
use crate::upstream::ConnectionFailure;
use kafka_view::ErrorCode;
use kafka_view_client::outbox::OutboxError;
use kafka_view_client::{Config, Error};
use std::io;
use std::time::Duration;
use tokio::time::Instant;

/// The state of a topic's latest attempt.
#[derive(Clone, Copy, PartialEq)]
pub enum Attempt {
    Running,
    /// Nothing is left to try.
    Stalled,
    Ended,
    /// It has ended with a lost connection. Its other connections may be dead, or still in use.
    Interrupted,
}

impl Attempt {
    /// Starts a new attempt, unless the latest one has yet to end.
    pub fn start_if_ended(&mut self, outbox: &mut TopicOutbox<'_>) {
        if let Attempt::Ended | Attempt::Interrupted = self {
            outbox.machine_mut().end_backoffs();
            outbox.network().start_attempt();
            *self = Attempt::Running;
        }
    }

    /// Forwards for at most `limit`. It returns sooner if a round may have started or ended, or if the attempt stalls.
    pub async fn run(&mut self, outbox: &mut TopicOutbox<'_>, limit: Duration) -> Result<(), OutboxError<io::Error>> {
        let is_stalled = outbox.run_until_checkpoint_or_stall(limit).await?;
        if is_stalled {
            *self = Attempt::Stalled;
        }
        Ok(())
    }

    /// Ends the attempt if it has failed, and returns how.
    pub fn end_if_failed(&mut self, connection_failure: Option<ConnectionFailure>, fault: Fault) -> Option<Setback> {
        *self = match (*self, connection_failure) {
            // The other connections may be dead too, so the attempt does not wait for them.
            (Attempt::Running | Attempt::Stalled, Some(ConnectionFailure::Broken | ConnectionFailure::TimedOut)) => {
                Attempt::Interrupted
            }
            (Attempt::Stalled, _) => Attempt::Ended,
            _ => return None,
        };
        Some(match (connection_failure, fault) {
            (_, Fault::Outage) => Setback::Outage,
            (Some(ConnectionFailure::Broken), _) => Setback::Break,
            (Some(ConnectionFailure::TimedOut | ConnectionFailure::CutHandshake), _) => Setback::Loss,
            (Some(ConnectionFailure::Refused), _) => Setback::RefusedConnection,
            // A broker that waits for its replicas holds a turn for as long as a silent one does.
            (None, Fault::Transient(Error::Broker(_, ErrorCode::REQUEST_TIMED_OUT))) => Setback::Loss,
            (None, _) => Setback::RefusedRequest,
        })
    }
}

/// Makes each of an outbox's own backoffs last until its next attempt.
pub fn disable_retries(config: &mut Config<'_>) {
    config.backoff_ms = u32::MAX;
    config.max_backoff_ms = u32::MAX;
}

/// Tries for about `limit` to finish the open round, before the outbox is closed or resized. These retries need no turn.
pub async fn settle(outbox: &mut TopicOutbox<'_>, limit: Duration) -> Result<(), OutboxError<io::Error>> {
    let started_at = Instant::now();
    loop {
        outbox.machine_mut().end_backoffs();
        let is_settled = outbox.settle(MIN_PAUSE).await?;
        if is_settled || started_at.elapsed() >= limit {
            return Ok(());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::ConnectionFailure::*;
    use super::*;
    use kafka_view::ApiKey;

    fn refusal(code: ErrorCode) -> Fault {
        Fault::Transient(Error::Broker(ApiKey::PRODUCE, code))
    }

    #[test]
    fn a_stalled_attempt_fails_once() {
        for (failure, fault, setback) in [
            (None, refusal(ErrorCode::NOT_ENOUGH_REPLICAS), Setback::RefusedRequest),
            (None, refusal(ErrorCode::REQUEST_TIMED_OUT), Setback::Loss),
            (Some(Refused), Fault::UnreachableLeader, Setback::RefusedConnection),
            (Some(CutHandshake), Fault::UnreachableLeader, Setback::Loss),
            (Some(Broken), Fault::Connection, Setback::Break),
            (Some(Broken), Fault::Outage, Setback::Outage),
        ] {
            let mut attempt = Attempt::Stalled;
            assert_eq!(attempt.end_if_failed(failure, fault), Some(setback));
            assert_eq!(attempt.end_if_failed(failure, fault), None);
            assert_eq!(attempt == Attempt::Interrupted, failure == Some(Broken));
        }
    }

    #[test]
    fn only_a_lost_connection_interrupts_an_attempt() {
        // The outbox shows the previous attempt's refusal until the broker has answered again.
        let old_fault = refusal(ErrorCode::NOT_ENOUGH_REPLICAS);
        for (failure, setback) in [
            (None, None),
            (Some(Refused), None),
            (Some(CutHandshake), None),
            (Some(Broken), Some(Setback::Break)),
            (Some(TimedOut), Some(Setback::Loss)),
        ] {
            assert_eq!(Attempt::Running.end_if_failed(failure, old_fault), setback);
        }
    }
}
