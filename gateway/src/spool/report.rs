//! What an open outbox tells the operator, in its metrics and in the log.

use super::plan::Plan;
use super::trouble::Trouble;
use crate::telemetry::spool::SpoolMetrics;
use kafka_view::ErrorCode;
use kafka_view_client::Error;
use kafka_view_client::outbox::{Obstacle, Status};
use tracing::{error, info, warn};

/// The most troubles of one standstill that are remembered.
const MAX_TROUBLES: usize = 16;

pub struct Reporter {
    topic: String,
    metrics: SpoolMetrics,
    /// The latest status that it has reported.
    before: Status,
    /// The troubles since records last left, with the latest at the end. An attempt hides a trouble, but only success ends it.
    troubles: Vec<Trouble>,
    /// Whether records of the present backlog have left since the last trouble.
    is_draining: bool,
}

impl Reporter {
    pub fn new(topic: String, metrics: SpoolMetrics, status: Status) -> Self {
        if let records @ 1.. = status.discarded {
            warn!(
                topic,
                records, "the spool discards its last records: their sync did not end, or the disk is damaged"
            );
        }
        Reporter { topic, metrics, before: status, troubles: Vec::new(), is_draining: false }
    }

    /// Whether records have left the backlog since the latest report.
    pub fn has_moved(&self, status: &Status) -> bool {
        let cursor = |status: &Status| status.accepted - status.records;
        cursor(status) > cursor(&self.before)
    }

    /// Why the backlog does not reach the cluster, if the link or a broker is to blame.
    pub fn outage(&self) -> Option<String> {
        self.troubles.last().filter(|trouble| trouble.is_link_down()).map(Trouble::to_string)
    }

    pub fn report(&mut self, plan: &Plan, status: Status, trouble: Option<Trouble>, is_taking: bool) {
        let has_moved = self.has_moved(&status);
        if has_moved || status.records == 0 {
            self.end_troubles(plan, &status, has_moved);
        }
        if let Some(trouble) = trouble {
            self.add_trouble(plan, trouble);
        }
        let trouble = self.troubles.last();
        self.is_draining = (self.is_draining || has_moved) && status.records > 0 && trouble.is_none();
        // The outbox notices an outage and its end before discovery does.
        let is_link_up =
            !trouble.is_some_and(Trouble::is_link_down) && (self.is_draining || !plan.upstream.is_down(None));
        self.metrics.set(&status, is_link_up, trouble.is_some_and(Trouble::needs_operator), is_taking);
        self.log_losses(&status);
        self.before = status;
    }

    fn end_troubles(&mut self, plan: &Plan, status: &Status, has_moved: bool) {
        if !self.troubles.is_empty() {
            info!(topic = self.topic, records = status.records, "the spool forwards again");
            self.troubles.clear();
            if plan.upstream.is_down(None) {
                plan.upstream.doubt_login();
            }
        }
        // Damaged records leave without the cluster.
        if has_moved && status.damaged == self.before.damaged {
            plan.upstream.forwarded();
        }
    }

    fn add_trouble(&mut self, plan: &Plan, trouble: Trouble) {
        if let Some(index) = self.troubles.iter().position(|known| *known == trouble) {
            self.troubles.remove(index);
        } else {
            self.log_trouble(plan, &trouble);
            if trouble.is_refused_login() && !plan.upstream.needs_operator() {
                plan.upstream.doubt_login();
            } else if trouble.is_link_down() {
                plan.upstream.doubt_link();
            }
        }
        if self.troubles.len() == MAX_TROUBLES {
            self.troubles.remove(0);
        }
        self.troubles.push(trouble);
    }

    fn log_trouble(&self, plan: &Plan, trouble: &Trouble) {
        let topic = &self.topic;
        match trouble {
            Trouble::Obstacle(Obstacle::OtherCluster) => {
                let cluster_id = plan.found_cluster.as_deref();
                error!(
                    topic,
                    cluster_id,
                    "the spool holds its records, because this is another cluster: set spool.cluster_id to accept it"
                )
            }
            Trouble::Unanswered(_) | Trouble::Obstacle(Obstacle::Outage(_)) => {
                warn!(topic, "the spool cannot forward its records: {trouble}");
            }
            Trouble::Obstacle(Obstacle::Fault(Error::Broker(_, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION))) => {
                let partitions = plan.facts.map(|facts| facts.partitions);
                let remedy = "create the topic; if only partitions are missing, add them or set repartition = true";
                error!(topic, partitions, "the spool holds its records: {trouble}: {remedy}");
            }
            Trouble::Obstacle(_) => error!(topic, "the spool holds its records: {trouble}"),
        }
    }

    fn log_losses(&self, status: &Status) {
        let Reporter { topic, before, .. } = self;
        if let records @ 1.. = status.possible_duplicates.saturating_sub(before.possible_duplicates) {
            warn!(topic, records, "the cluster may get records twice");
        }
        if let records @ 1.. = status.damaged.saturating_sub(before.damaged) {
            error!(topic, records, "damaged records are skipped: check the disk");
        }
    }
}
