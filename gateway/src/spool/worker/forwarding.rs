//! Decides what an open outbox may do on the link, given its backoff, its linger and its turn.

use crate::spool::append::TopicOutbox;
use crate::spool::backoff::{BackoffDecision, ForwardingBackoff, RetryPolicy};
use crate::spool::linger::LingerTracker;
use crate::spool::link_budget::LinkBudget;
use crate::spool::problem::ForwardingProblem;
use crate::spool::turn::{Setback, TurnDecision, TurnTaker};
use crate::spool::worker_config::WorkerConfig;
use kafka_view_client::outbox::{OutboxError, Status};
use std::io;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{sleep, timeout};

const SETTLE_TIMEOUT: Duration = Duration::from_secs(5);

/// The forwarding of one open outbox.
pub(super) struct Forwarding {
    backoff: ForwardingBackoff,
    linger: LingerTracker,
    turns: TurnTaker,
}

/// What the outbox may do in one period of forwarding.
#[derive(Clone, Copy)]
pub(super) enum ForwardingMode {
    Forward,
    /// The outbox finishes its open round, and starts no other.
    FinishRound,
    /// The outbox does not run for this long.
    Wait(Duration),
    /// The outbox does not run until it gets its turn.
    AwaitTurn,
}

impl Forwarding {
    pub fn new(status: &Status, config: &WorkerConfig, link_budget: Arc<LinkBudget>) -> Self {
        Forwarding {
            backoff: ForwardingBackoff::default(),
            linger: LingerTracker::with_backlog_due(status),
            turns: TurnTaker::new(link_budget, config.upstream.spool_idle_time()),
        }
    }

    pub fn reset_backoff(&mut self) {
        self.backoff.reset();
    }

    pub fn end_lingering(&mut self, status: &Status) {
        self.linger = LingerTracker::with_backlog_due(status);
    }

    /// How long the open round may take to finish before the outbox closes, or `None` if it is stuck or has to wait for its turn.
    pub fn settle_timeout(&self, status: &Status) -> Option<Duration> {
        (status.obstacle.is_none() && !self.turns.is_queued()).then_some(SETTLE_TIMEOUT)
    }

    /// Notes the size of the backlog. Call it before each append, so that the append does not hide what has been forwarded.
    pub fn observe_backlog(&mut self, status: &Status) {
        self.turns.observe_backlog(status.bytes, status.records);
    }

    /// Updates the turn and the backoff for the outbox's present `problem`.
    pub async fn on_problem(
        &mut self,
        outbox: &mut TopicOutbox<'_>,
        topic: &str,
        config: &WorkerConfig,
        problem: Option<&ForwardingProblem>,
    ) {
        let upstream = &config.upstream;
        self.turns.observe_latency(upstream.latency());
        self.observe_backlog(&outbox.status());
        if !upstream.is_down(None) {
            self.turns.on_link_up();
        }
        if let Some(setback) = self.find_setback(outbox, problem, upstream.is_down(None)) {
            self.turns.on_setback(setback);
        }
        if self.turns.is_queued() {
            return self.prepare_retry(outbox).await;
        }
        let policy = problem.and_then(|problem| RetryPolicy::of(problem, topic, upstream));
        if self.backoff.decide(policy, upstream.latency()) == BackoffDecision::Retry {
            outbox.network().forget_failures();
        }
    }

    fn find_setback(
        &self,
        outbox: &mut TopicOutbox<'_>,
        problem: Option<&ForwardingProblem>,
        is_outage: bool,
    ) -> Option<Setback> {
        let has_lost_connection = outbox.network().take_loss() && outbox.status().records > 0;
        // A queued outbox does not run, so its own problem is old.
        if self.turns.is_queued() {
            return (is_outage && self.turns.setback().is_some()).then_some(Setback::Outage);
        }
        match problem {
            Some(problem) if is_outage && problem.is_link_down() => Some(Setback::Outage),
            Some(problem) if problem.is_refusal() => Some(Setback::Refusal),
            _ => has_lost_connection.then_some(Setback::Loss),
        }
    }

    /// Makes a turn after a setback start with a new attempt, rather than with the end of an old one and its backoff.
    async fn prepare_retry(&self, outbox: &mut TopicOutbox<'_>) {
        let Some(setback) = self.turns.setback() else { return };
        outbox.disconnect().await;
        if setback == Setback::Outage {
            outbox.network().forget_failures();
        }
    }

    /// Chooses what the outbox may do next. No new round starts while the records linger, or while a change of codec is pending.
    pub fn next_mode(
        &mut self,
        outbox: &mut TopicOutbox<'_>,
        config: &WorkerConfig,
        has_pending_codec_change: bool,
    ) -> ForwardingMode {
        let status = outbox.status();
        self.observe_backlog(&status);
        let has_open_round = !outbox.machine().is_settled();
        let remaining = self.linger.remaining_wait(config.role.linger(), &status);
        let wait = if has_pending_codec_change { Some(Duration::ZERO) } else { remaining };
        let wanted = match wait {
            _ if self.backoff.is_paused() => ForwardingMode::Wait(Duration::MAX),
            // With `Forward`, the next round would start as soon as this one ends, with the few records that arrived meanwhile.
            _ if has_open_round && (wait.is_some() || self.linger.has_lingering_records()) => {
                ForwardingMode::FinishRound
            }
            Some(duration) => ForwardingMode::Wait(duration),
            None => ForwardingMode::Forward,
        };
        if status.records == 0 || matches!(wanted, ForwardingMode::Wait(_)) {
            self.turns.leave();
            return wanted;
        }
        if self.turns.is_queued() {
            self.backoff.restart_trial(config.upstream.latency());
        }
        match self.turns.decide(has_open_round) {
            TurnDecision::Wait => ForwardingMode::AwaitTurn,
            TurnDecision::Forward(max_round_len) => {
                outbox.machine_mut().limit_next_round(max_round_len.try_into().unwrap_or(usize::MAX));
                wanted
            }
            TurnDecision::FinishRound => ForwardingMode::FinishRound,
        }
    }

    /// Lets the outbox forward for at most `limit`. It returns sooner when the next mode may differ.
    pub async fn run(
        &self,
        outbox: &mut TopicOutbox<'_>,
        mode: ForwardingMode,
        limit: Duration,
    ) -> Result<(), OutboxError<io::Error>> {
        match mode {
            ForwardingMode::Forward if limit.is_zero() => outbox.run_for(limit).await?,
            ForwardingMode::Forward => outbox.run_until_checkpoint(limit).await?,
            ForwardingMode::FinishRound => _ = outbox.settle(limit).await?,
            // Even an empty sleep lasts until the timer's next millisecond.
            ForwardingMode::Wait(_) | ForwardingMode::AwaitTurn if limit.is_zero() => {}
            ForwardingMode::Wait(duration) => sleep(duration.min(limit)).await,
            ForwardingMode::AwaitTurn => _ = timeout(limit, self.turns.granted()).await,
        }
        Ok(())
    }
}
