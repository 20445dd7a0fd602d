//! What an open outbox tells the operator, in its metrics and in the log.

use super::plan::Plan;
use crate::telemetry::spool::SpoolMetrics;
use kafka_view::ErrorCode;
use kafka_view_client::Error;
use kafka_view_client::outbox::{Obstacle, Status};
use tracing::{error, info, warn};

pub struct Reporter {
    topic: String,
    metrics: SpoolMetrics,
    /// The latest status that it has reported.
    before: Status,
    /// Whether records of the present backlog have left since the last obstacle.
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
        Reporter { topic, metrics, before: status, is_draining: false }
    }

    pub fn report(&mut self, plan: &Plan, status: Status, is_taking: bool) {
        let cursor = |status: &Status| status.accepted - status.records;
        let has_moved = self.is_draining || cursor(&status) > cursor(&self.before);
        self.is_draining = has_moved && status.records > 0 && status.obstacle.is_none();
        // The outbox notices an outage and its end before discovery does.
        let is_link_up = match status.obstacle {
            Some(Obstacle::Outage(_)) => false,
            _ => self.is_draining || !plan.upstream.is_down(None),
        };
        self.metrics.set(&status, is_link_up, is_taking);
        self.log_changes(plan, &status);
        self.before = status;
    }

    fn log_changes(&self, plan: &Plan, status: &Status) {
        let Reporter { topic, before, .. } = self;
        match status.obstacle {
            obstacle if obstacle == before.obstacle => {}
            Some(Obstacle::OtherCluster) => {
                let cluster_id = plan.found_cluster.as_deref();
                error!(
                    topic,
                    cluster_id,
                    "the spool holds its records, because this is another cluster: set spool.cluster_id to accept it"
                )
            }
            Some(Obstacle::Outage(error)) => warn!(topic, "the spool cannot forward its records: {error}"),
            Some(obstacle @ Obstacle::Fault(Error::Broker(_, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION))) => {
                let partitions = plan.facts.map(|facts| facts.partitions);
                error!(
                    topic,
                    partitions, "the spool holds its records: {obstacle}: create the topic, or add partitions"
                );
            }
            Some(obstacle) => error!(topic, "the spool holds its records: {obstacle}"),
            None => info!(topic, records = status.records, "the spool forwards again"),
        }
        if let records @ 1.. = status.possible_duplicates.saturating_sub(before.possible_duplicates) {
            warn!(topic, records, "the cluster may get records twice");
        }
        if let records @ 1.. = status.damaged.saturating_sub(before.damaged) {
            error!(topic, records, "damaged records are skipped: check the disk");
        }
    }
}
