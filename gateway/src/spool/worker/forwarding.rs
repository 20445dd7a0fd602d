//! Decides what an open outbox may do on the link, given its backoff, its linger and its turn.

use crate::spool::append::TopicOutbox;
use crate::spool::attempt::Attempt;
use crate::spool::backoff::{Fault, ForwardingBackoff, Pause};
use crate::spool::linger::LingerTracker;
use crate::spool::link_budget::LinkBudget;
use crate::spool::problem::ForwardingProblem;
use crate::spool::turn::{Setback, TurnDecision, TurnTaker};
use crate::spool::worker_config::WorkerConfig;
use crate::upstream::ConnectionFailure;
use kafka_view_client::outbox::{OutboxError, Status};
use std::io;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};
use tracing::debug;

const SETTLE_TIMEOUT: Duration = Duration::from_secs(5);

/// The forwarding of one open outbox.
pub(super) struct Forwarding {
    attempt: Attempt,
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
    /// The outbox does not run until discovery has noticed a repair.
    AwaitRepair,
}

impl Forwarding {
    pub fn new(status: &Status, config: &WorkerConfig, link_budget: Arc<LinkBudget>) -> Self {
        Forwarding {
            attempt: Attempt::Ended,
            backoff: ForwardingBackoff::default(),
            linger: LingerTracker::with_backlog_due(status),
            turns: TurnTaker::new(link_budget, config.upstream.spool_idle_time()),
        }
    }

    /// Notes that the backlog has moved or is empty.
    pub fn on_progress(&mut self) {
        self.attempt = Attempt::Ended;
        self.backoff.reset();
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
        if self.turns.is_queued() {
            return self.update_while_queued(outbox, upstream.is_down(None)).await;
        }
        let fault = Fault::of(problem, topic, upstream);
        // The outbox itself closes the connection after a failed login, so the network does not see that failure.
        let refused_login =
            problem.is_some_and(ForwardingProblem::is_refused_login).then_some(ConnectionFailure::Refused);
        let connection_failure = outbox.network().connection_failure().or(refused_login);
        if let Some(setback) = self.attempt.end_if_failed(connection_failure, fault) {
            debug!(topic, cause = problem.map(ToString::to_string), "an attempt to forward has failed");
            self.turns.on_setback(setback, !outbox.machine().is_settled());
            let has_kept_place = self.turns.is_queued();
            if !has_kept_place {
                self.backoff.start_pause(fault);
            }
        }
        self.backoff.observe(fault);
    }

    /// A queued outbox does not run, so its own problem is old.
    async fn update_while_queued(&mut self, outbox: &mut TopicOutbox<'_>, is_outage: bool) {
        if is_outage && self.turns.setback().is_some() {
            self.turns.on_setback(Setback::Outage, !outbox.machine().is_settled());
        }
        if self.attempt == Attempt::Interrupted {
            outbox.disconnect().await;
            self.attempt = Attempt::Ended;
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
        match self.backoff.pause() {
            Some(Pause::Until(end)) => return ForwardingMode::Wait(end - Instant::now()),
            Some(Pause::UntilRepaired) => {
                self.turns.leave();
                self.attempt = Attempt::Ended;
                return ForwardingMode::AwaitRepair;
            }
            None => {}
        }
        let wanted = match wait {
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
        let mode = match self.turns.decide(has_open_round) {
            TurnDecision::Wait => return ForwardingMode::AwaitTurn,
            TurnDecision::Forward(max_round_len) => {
                outbox.machine_mut().limit_next_round(max_round_len.try_into().unwrap_or(usize::MAX));
                wanted
            }
            TurnDecision::FinishRound => ForwardingMode::FinishRound,
        };
        self.attempt.start_if_ended(outbox);
        mode
    }

    /// Lets the outbox forward for at most `limit`. It returns sooner when the next mode may differ.
    pub async fn run(
        &mut self,
        outbox: &mut TopicOutbox<'_>,
        mode: ForwardingMode,
        limit: Duration,
    ) -> Result<(), OutboxError<io::Error>> {
        match mode {
            ForwardingMode::Forward | ForwardingMode::FinishRound => {
                outbox.machine_mut().set_settling(matches!(mode, ForwardingMode::FinishRound));
                self.attempt.run(outbox, limit).await?;
            }
            // Even an empty sleep lasts until the timer's next millisecond.
            _ if limit.is_zero() => {}
            ForwardingMode::Wait(duration) => sleep(duration.min(limit)).await,
            ForwardingMode::AwaitRepair => sleep(limit).await,
            ForwardingMode::AwaitTurn => _ = timeout(limit, self.turns.granted()).await,
        }
        Ok(())
    }
}
