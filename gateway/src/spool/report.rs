//! Reports the state of an open outbox to the operator, in the metrics and in the log.

use super::problem::ForwardingProblem;
use super::worker_config::WorkerConfig;
use crate::telemetry::spool::SpoolMetrics;
use kafka_view::ErrorCode;
use kafka_view_client::Error;
use kafka_view_client::outbox::{Obstacle, Status};
use std::time::Duration;
use tokio::time::Instant;
use tracing::{error, info, warn};

/// The most problems that are remembered while a backlog is stuck.
const MAX_PROBLEMS: usize = 16;

/// A shorter outage is not reported. One failed attempt is normal, for example at a former leader or an unused bootstrap address.
const MIN_REPORTED_OUTAGE: Duration = Duration::from_secs(1);

const REPARTITION_WARNING_INTERVAL: Duration = Duration::from_secs(60);

/// Updates a topic's metrics, and logs each forwarding problem once.
pub struct StatusReporter {
    topic: String,
    metrics: SpoolMetrics,
    /// The latest status that was reported.
    previous: Status,
    /// The distinct problems since the backlog last moved, with the latest at the end. They are remembered because a problem
    /// disappears from the outbox's status during each retry, although only success ends it.
    problems: Vec<ForwardingProblem>,
    /// An outage that is too young to be reported, with its latest cause, and when it began.
    young_outage: Option<(Obstacle, Instant)>,
    /// Whether the current backlog has moved since the last problem, and is not yet empty.
    is_draining: bool,
    logged_warnings: Vec<Error>,
    next_repartition_warning_at: Instant,
}

impl StatusReporter {
    pub fn new(topic: String, metrics: SpoolMetrics, status: Status) -> Self {
        if let records @ 1.. = status.discarded {
            warn!(
                topic,
                records, "the spool discards its last records: their sync did not end, or the disk is damaged"
            );
        }
        metrics.set_backlog(status.records, status.bytes);
        StatusReporter {
            topic,
            metrics,
            previous: status,
            problems: Vec::new(),
            young_outage: None,
            is_draining: false,
            logged_warnings: Vec::new(),
            next_repartition_warning_at: Instant::now(),
        }
    }

    /// Whether records have left the backlog since the latest report.
    pub fn has_progressed(&self, status: &Status) -> bool {
        let cursor = |status: &Status| status.accepted - status.records;
        cursor(status) > cursor(&self.previous)
    }

    /// Why the backlog does not reach the cluster, if the link or a broker is to blame.
    pub fn outage(&self) -> Option<String> {
        self.problems.last().filter(|problem| problem.is_link_down()).map(ForwardingProblem::to_string)
    }

    /// Updates the metrics from `status`, logs what has changed since the previous report, and tells discovery about the link.
    pub fn report(
        &mut self,
        config: &WorkerConfig,
        status: Status,
        problem: Option<ForwardingProblem>,
        accepts_records: bool,
    ) {
        let has_progressed = self.has_progressed(&status);
        if has_progressed || status.records == 0 {
            self.clear_problems(config, &status, has_progressed);
        }
        if let Some(problem) = self.hold_back_young_outage(problem) {
            self.add_problem(config, problem);
        }
        let problem = self.problems.last();
        self.is_draining = (self.is_draining || has_progressed) && status.records > 0 && problem.is_none();
        // The outbox notices an outage and its end before discovery does.
        let is_link_up = !problem.is_some_and(ForwardingProblem::is_link_down)
            && (self.is_draining || !config.upstream.is_down(None));
        self.metrics.set(&status, is_link_up, problem.is_some_and(ForwardingProblem::needs_operator), accepts_records);
        self.log_duplicates_and_damage(&status);
        self.previous = status;
        if config.role.repartitions() {
            self.warn_of_repartition();
        }
    }

    /// Returns the problem to report now.
    fn hold_back_young_outage(&mut self, problem: Option<ForwardingProblem>) -> Option<ForwardingProblem> {
        match problem {
            Some(ForwardingProblem::Obstacle(outage @ Obstacle::Outage(_))) if self.problems.is_empty() => {
                let began_at = self.young_outage.map_or_else(Instant::now, |(_, began_at)| began_at);
                self.young_outage = Some((outage, began_at));
            }
            Some(problem) => {
                self.young_outage = None;
                return Some(problem);
            }
            None => {}
        }
        let (outage, _) = self.young_outage.take_if(|(_, began_at)| began_at.elapsed() >= MIN_REPORTED_OUTAGE)?;
        Some(ForwardingProblem::Obstacle(outage))
    }

    /// After a reconnect, librdkafka no longer sends its records for a missing partition, so the gateway cannot tell whether such a
    /// producer is still running.
    fn warn_of_repartition(&mut self) {
        if Instant::now() >= self.next_repartition_warning_at {
            self.next_repartition_warning_at = Instant::now() + REPARTITION_WARNING_INTERVAL;
            warn!(
                "repartition is set for {}: restart the producers that saw too many partitions, or they may lose records; \
                 then remove the setting once the backlog has drained",
                self.topic
            );
        }
    }

    /// Forgets all problems, because the backlog has moved or is empty, and tells discovery if the cluster has stored records.
    fn clear_problems(&mut self, config: &WorkerConfig, status: &Status, has_progressed: bool) {
        self.young_outage = None;
        if !self.problems.is_empty() {
            info!(topic = self.topic, records = status.records, "the spool forwards again");
            self.problems.clear();
            if config.upstream.is_down(None) {
                config.upstream.doubt_connection();
            }
        }
        // Skipping damaged records also shrinks the backlog, but does not prove that the cluster is reachable.
        if has_progressed && status.damaged == self.previous.damaged {
            config.upstream.forwarded();
        }
    }

    /// Makes `problem` the latest one. A new problem is logged, and may make discovery check the login or the link.
    fn add_problem(&mut self, config: &WorkerConfig, problem: ForwardingProblem) {
        if let Some(index) = self.problems.iter().position(|known| *known == problem) {
            self.problems.remove(index);
        } else {
            self.log_problem(config, &problem);
            let is_login_doubtful = problem.is_refused_login() && !config.upstream.needs_operator();
            let has_reached_cluster = !problem.is_link_down() && config.upstream.is_down(None);
            if is_login_doubtful || has_reached_cluster || problem == ForwardingProblem::OtherCluster(None) {
                config.upstream.doubt_connection();
            } else if problem.is_link_down() {
                config.upstream.doubt_link();
            }
        }
        if self.problems.len() == MAX_PROBLEMS {
            self.problems.remove(0);
        }
        self.problems.push(problem);
    }

    fn log_problem(&self, config: &WorkerConfig, problem: &ForwardingProblem) {
        let topic = &self.topic;
        match problem {
            ForwardingProblem::OtherCluster(cluster_id) => {
                error!(
                    topic,
                    cluster_id,
                    "the spool holds its records, because this is another cluster: set spool.cluster_id to accept it"
                )
            }
            ForwardingProblem::Unanswered(_) | ForwardingProblem::Obstacle(Obstacle::Outage(_)) => {
                warn!(topic, "the spool cannot forward its records: {problem}");
            }
            ForwardingProblem::Obstacle(Obstacle::Fault(Error::Broker(_, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION))) => {
                let partitions = config.facts.map(|facts| facts.partitions);
                let remedy = match partitions {
                    Some(_) => "if partitions are missing, add them or set repartition = true",
                    None => "create the topic; if only partitions are missing, add them or set repartition = true",
                };
                error!(topic, partitions, "the spool holds its records: {problem}: {remedy}");
            }
            ForwardingProblem::Misconfigured(_) | ForwardingProblem::Obstacle(_) => {
                error!(topic, "the spool holds its records: {problem}")
            }
        }
    }

    pub fn log_warning_once(&mut self, warning: Error) {
        if !self.logged_warnings.contains(&warning) {
            warn!(topic = self.topic, "{warning}");
            self.logged_warnings.push(warning);
        }
    }

    /// Logs the possible duplicates and the damaged records that have been counted since the latest report.
    pub fn log_duplicates_and_damage(&self, status: &Status) {
        let StatusReporter { topic, previous, .. } = self;
        if let records @ 1.. = status.possible_duplicates.saturating_sub(previous.possible_duplicates) {
            warn!(topic, records, "the cluster may get records twice");
        }
        if let records @ 1.. = status.damaged.saturating_sub(previous.damaged) {
            error!(topic, records, "damaged records are skipped: check the disk");
        }
    }
}
