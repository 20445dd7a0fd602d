//! Decides when to probe the cluster, and records what the probes find.

use super::client::Answer;
use super::facts::Description;
use super::kept::keep;
use super::login::Ready;
use super::probe::{Question, probe};
use super::router::Upstream;
use super::spooled::REFRESH_INTERVAL;
use crate::config::Address;
use crate::sync::lock;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;
use tokio::time::{Instant, sleep, sleep_until};
use tracing::{debug, info, warn};

/// The shortest time between probes, however many clients fail.
const MIN_INTERVAL: Duration = Duration::from_secs(1);

/// The time between probes that have no other reason.
const ROUTINE_INTERVAL: Duration = Duration::from_secs(60);

/// The pauses after a cluster has refused to name its nodes without a login. The broker logs each refusal.
const REFUSAL_PAUSES: [Duration; 3] = [MIN_INTERVAL, Duration::from_secs(30), Duration::from_secs(3600)];

/// A single refusal may be a link that broke.
const MIN_REFUSALS: usize = 2;

/// Follows the cluster forever. Calls `on_nodes` after each full list of nodes, with whether the list has changed, and
/// `on_topic` with each description of a spooled topic.
///
/// A gateway with a spool may be on a metered link. It keeps the connection of a probe, and probes again when that has ended.
pub async fn discover(upstream: Upstream, on_nodes: impl Fn(bool), on_topic: impl Fn(&Description)) {
    let (cluster, has_spool) = (&upstream.cluster, !upstream.spooled.is_empty());
    let (mut schedule, mut reason) = (Schedule::new(), Reason::Routine);
    let (mut previous, mut is_down) = (None, false);
    let learn_nodes = |nodes| {
        let has_changed = lock(&cluster.nodes).learn_all(nodes);
        on_nodes(has_changed);
    };
    loop {
        let question = schedule.question(reason);
        // Only a new connection shows what a new client would meet. Before a login, a broker answers only once.
        let may_reuse = reason == Reason::HealthCheck && question == Question::Versions && schedule.refusals == 0;
        match probe(&upstream, question, addresses(&upstream, reason), previous.take().filter(|_| may_reuse)).await {
            Ok(reply) => {
                cluster.answered(&reply.address);
                schedule.answered(reason, &reply.answer);
                if std::mem::take(&mut is_down) {
                    info!("the cluster answers again");
                }
                match reply.answer {
                    Answer::Nodes(nodes, connection) => {
                        cluster.names_nodes.store(true, Relaxed);
                        cluster.requires_login.store(false, Relaxed);
                        learn_nodes(nodes);
                        if has_spool {
                            let ready = Ready { connection, reauthenticate_at: reply.reauthenticate_at };
                            let since = Instant::now();
                            match Box::pin(keep(&upstream, &reply.address, ready, &learn_nodes, &on_topic)).await {
                                // The doubt is the reason for the next probe.
                                Ok(()) => cluster.doubted.notify_one(),
                                Err(error) => debug!("the kept connection has failed: {error}"),
                            }
                            schedule.connection_ended(since.elapsed());
                        }
                    }
                    Answer::LoginRequired if schedule.refusals >= MIN_REFUSALS => {
                        let was_known = cluster.requires_login.swap(true, Relaxed);
                        if !was_known {
                            info!(
                                "the cluster answers only clients that log in: the gateway learns its nodes from their responses, \
                                 and a spool needs [upstream.login]"
                            );
                        }
                    }
                    Answer::Versions(_) if may_reuse => previous = Some(reply),
                    Answer::Versions(_) | Answer::LoginRequired => {}
                }
            }
            Err(error) => {
                cluster.health.report(Err(error.clone()));
                let needs_operator = has_spool && upstream.needs_operator();
                schedule.failed(if needs_operator { FailureKind::NeedsOperator } else { FailureKind::Outage });
                is_down = true;
                warn!("the cluster cannot be reached: {error}");
            }
        }
        sleep(MIN_INTERVAL).await;
        reason = tokio::select! {
            biased;
            () = cluster.doubted.notified() => Reason::Doubt,
            () = sleep_until(schedule.routine_at) => Reason::Routine,
            () = cluster.health.wanted() => Reason::HealthCheck,
        };
    }
}

/// A routine probe starts at a bootstrap address even if all have failed, so that the gateway returns to them.
fn addresses(upstream: &Upstream, reason: Reason) -> Vec<Address> {
    let mut addresses = upstream.candidates(None);
    // Each refused login costs a handshake, so the addresses take turns.
    if !upstream.spooled.is_empty() && upstream.needs_operator() {
        addresses.truncate(1);
        return addresses;
    }
    let bootstrap = lock(&upstream.cluster.failover).rank(upstream.dialer.config.bootstrap.iter());
    if let (Reason::Routine, Some(first)) = (reason, bootstrap.into_iter().next()) {
        addresses.retain(|address| *address != first);
        addresses.insert(0, first);
    }
    addresses
}

#[derive(Clone, Copy, PartialEq)]
enum Reason {
    Routine,
    /// A client has failed while the cluster seemed up, or the reverse.
    Doubt,
    HealthCheck,
}

/// Each kind has its own backoff, so that a long outage does not make the first refused login wait for minutes.
#[derive(Clone, Copy)]
enum FailureKind {
    Outage,
    /// A failure such as a refused login, on a link that may be metered.
    NeedsOperator,
}

/// The pause after the latest failure of one kind.
#[derive(Clone, Copy)]
struct Backoff {
    pause: Duration,
    failed_at: Instant,
}

struct Schedule {
    routine_at: Instant,
    /// The backoffs since the latest answer.
    outage_backoff: Option<Backoff>,
    operator_backoff: Option<Backoff>,
    /// The pause after the latest kept connection. It grows while they end early.
    reconnect_pause: Duration,
    /// How often in a row the cluster has refused to name its nodes, and when to ask again.
    refusals: usize,
    nodes_at: Instant,
}

impl Schedule {
    fn new() -> Self {
        Schedule {
            routine_at: Instant::now(),
            outage_backoff: None,
            operator_backoff: None,
            reconnect_pause: Duration::ZERO,
            refusals: 0,
            nodes_at: Instant::now(),
        }
    }

    fn question(&self, reason: Reason) -> Question {
        let has_failed = self.outage_backoff.or(self.operator_backoff).is_some();
        let may_have_changed = reason != Reason::HealthCheck || has_failed;
        if may_have_changed && Instant::now() >= self.nodes_at { Question::Nodes } else { Question::Versions }
    }

    fn answered(&mut self, reason: Reason, answer: &Answer) {
        let now = Instant::now();
        match answer {
            Answer::Nodes(..) => (self.refusals, self.routine_at) = (0, now + ROUTINE_INTERVAL),
            Answer::LoginRequired => {
                let [.., longest] = REFUSAL_PAUSES;
                self.nodes_at = now + REFUSAL_PAUSES.get(self.refusals).copied().unwrap_or(longest);
                self.routine_at = self.nodes_at.min(now + ROUTINE_INTERVAL);
                self.refusals += 1;
            }
            // A hedged probe won, and it asks only for versions. The list of nodes is still due.
            Answer::Versions(_) if self.question(reason) == Question::Nodes => self.routine_at = now,
            Answer::Versions(_) if reason == Reason::Routine => self.routine_at = now + ROUTINE_INTERVAL,
            Answer::Versions(_) => {}
        }
        self.outage_backoff = None;
        self.operator_backoff = None;
    }

    fn failed(&mut self, kind: FailureKind) {
        let (backoff, max_pause) = match kind {
            FailureKind::Outage => (&mut self.outage_backoff, ROUTINE_INTERVAL),
            FailureKind::NeedsOperator => (&mut self.operator_backoff, REFRESH_INTERVAL),
        };
        // A kind that has been absent for long starts anew. One that alternates with the other does not.
        let recent = backoff.filter(|backoff| backoff.failed_at.elapsed() < 2 * REFRESH_INTERVAL);
        let pause = recent.map_or(MIN_INTERVAL, |backoff| (backoff.pause * 2).min(max_pause));
        *backoff = Some(Backoff { pause, failed_at: Instant::now() });
        self.routine_at = Instant::now() + pause;
    }

    /// Plans the probe that replaces a kept connection.
    fn connection_ended(&mut self, age: Duration) {
        let pause = if age < REFRESH_INTERVAL { self.reconnect_pause * 2 } else { Duration::ZERO };
        self.reconnect_pause = pause.clamp(MIN_INTERVAL, REFRESH_INTERVAL);
        self.routine_at = Instant::now() + self.reconnect_pause;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::transport::connection::wrapped;

    fn versions() -> Answer {
        Answer::Versions(wrapped(tokio::io::empty()))
    }

    #[tokio::test(start_paused = true)]
    async fn a_cluster_that_wants_a_login_is_asked_rarely_but_forever() {
        let (mut schedule, start, mut asked) = (Schedule::new(), Instant::now(), Vec::new());
        while start.elapsed().as_secs() < 8000 {
            if schedule.question(Reason::Routine) == Question::Nodes {
                asked.push(start.elapsed().as_secs());
                schedule.answered(Reason::Routine, &Answer::LoginRequired);
            } else {
                schedule.answered(Reason::Routine, &versions());
            }
            assert_eq!(schedule.question(Reason::Doubt), Question::Versions);
            sleep_until(schedule.routine_at).await;
        }
        assert_eq!(asked, [0, 1, 31, 3631, 7231]);
    }

    #[tokio::test(start_paused = true)]
    async fn failures_back_off_and_end_with_a_question_for_the_nodes() {
        let mut schedule = Schedule::new();
        for seconds in [1, 2, 4, 8, 16, 32, 60, 60] {
            schedule.failed(FailureKind::Outage);
            assert_eq!((schedule.routine_at - Instant::now()).as_secs(), seconds);
        }
        assert_eq!(schedule.question(Reason::HealthCheck), Question::Nodes);
        schedule.answered(Reason::HealthCheck, &versions());
        assert_eq!(schedule.routine_at, Instant::now());
    }

    #[tokio::test(start_paused = true)]
    async fn each_kind_of_failure_has_its_own_backoff() {
        let mut schedule = Schedule::new();
        let mut fail = async |kind, times| {
            let mut pause = Duration::ZERO;
            for _ in 0..times {
                schedule.failed(kind);
                pause = schedule.routine_at - Instant::now();
                sleep(pause).await;
            }
            pause.as_secs()
        };
        assert_eq!(fail(FailureKind::Outage, 10).await, 60);
        assert_eq!(fail(FailureKind::NeedsOperator, 1).await, 1);
        fail(FailureKind::Outage, 1).await;
        assert_eq!(fail(FailureKind::NeedsOperator, 9).await, 300);
        fail(FailureKind::Outage, 20).await;
        assert_eq!(fail(FailureKind::NeedsOperator, 1).await, 1);
    }

    #[tokio::test(start_paused = true)]
    async fn kept_connections_that_end_early_are_replaced_ever_later() {
        let mut schedule = Schedule::new();
        let pauses = [0, 10, 10, 299, 300].map(|age| {
            schedule.connection_ended(Duration::from_secs(age));
            (schedule.routine_at - Instant::now()).as_secs()
        });
        assert_eq!(pauses, [1, 2, 4, 8, 1]);
    }

    #[tokio::test(start_paused = true)]
    async fn health_checks_do_not_postpone_discovery() {
        let (mut schedule, start) = (Schedule::new(), Instant::now());
        schedule.answered(Reason::Routine, &Answer::Nodes([].into(), wrapped(tokio::io::empty())));
        sleep(ROUTINE_INTERVAL / 2).await;
        assert_eq!(schedule.question(Reason::HealthCheck), Question::Versions);
        schedule.answered(Reason::HealthCheck, &versions());
        assert_eq!(schedule.routine_at, start + ROUTINE_INTERVAL);
    }
}
