//! Decides when a group member has recovered from a failure by moving to other brokers, as in a rolling restart.
//!
//! A failure normally ends with a successful retry. After a failover, the member has no reason to try the old broker again.

use super::Brokers;
use crate::cluster::client::BlockedPartition;
use crate::cluster::context::FailureSource;
use crate::error::Error;
use crate::slot::PartitionSlot;
use kafka_view::{ApiKey, ErrorCode};

impl Brokers<'_> {
    /// Ends the current failure once neither the coordinator nor an assigned partition depends on the broker that has failed.
    pub fn end_failure_after_failover(
        &mut self,
        coordinator: Option<i32>,
        is_assigned: impl Fn(PartitionSlot) -> bool,
    ) {
        match self.context.failure_source() {
            None | Some(FailureSource::Other) => return,
            Some(FailureSource::Leader(slot, Some(node))) if is_assigned(slot) && node == self.topics[slot].leader => {
                return;
            }
            Some(FailureSource::Leader(..) | FailureSource::Connection) => {}
        }
        let has_coordinator = coordinator.is_some_and(|node| self.is_working(node));
        if has_coordinator && self.are_leaders_working(is_assigned) {
            debug!("the member has failed over to other brokers");
            self.context.end_failure();
        }
    }

    /// An assigned partition for which the member keeps refreshing the metadata, because the cluster reports no leader.
    pub fn leaderless_partition(&self, is_assigned: impl Fn(PartitionSlot) -> bool) -> Option<BlockedPartition<'_>> {
        if !self.is_refreshing_metadata() {
            return None;
        }
        let mut assigned = self.topics.partitions().filter(|(slot, _)| is_assigned(*slot));
        // A partition without a leader epoch has not been looked up yet.
        let (_, partition) = assigned.find(|(_, partition)| partition.leader < 0 && partition.leader_epoch >= 0)?;
        let error = Error::Broker(ApiKey::METADATA, ErrorCode::LEADER_NOT_AVAILABLE);
        Some(BlockedPartition { topic: self.topics.name(partition.topic), index: partition.index, error })
    }

    fn are_leaders_working(&self, is_assigned: impl Fn(PartitionSlot) -> bool) -> bool {
        let mut assigned = self.topics.partitions().filter(|(slot, _)| is_assigned(*slot));
        assigned.all(|(_, partition)| self.is_working(partition.leader))
    }

    /// Whether a broker is known, and no connection to it has failed since its latest answer.
    fn is_working(&self, node: i32) -> bool {
        self.nodes.connect_state(node).is_some_and(|state| state.backoff().failures() == 0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::nodes::AdvertisedBroker;
    use crate::cluster::{PartitionScope, with_brokers};

    const WORKING: i32 = 1;
    const FAILED: i32 = 2;
    const NO_LEADER: i32 = -1;

    /// Runs a test with one partition that has not been looked up, after a connection to one of two brokers has failed.
    fn after_failure(test: impl FnOnce(&mut Brokers<'_>, PartitionSlot)) {
        with_brokers(|brokers| {
            for id in [WORKING, FAILED] {
                let advertised = AdvertisedBroker { id, host: "broker".into(), port: 9092 };
                brokers.nodes.insert_or_update(&advertised, &brokers.topics).unwrap();
            }
            let state = brokers.nodes.connect_state_mut(FAILED).unwrap();
            state.on_connection_outcome(&Err(Error::TimedOut), &mut brokers.context);
            let topic = brokers.topics.find_or_add_topic("t", PartitionScope::Selected).unwrap();
            let slot = brokers.topics.add_partition(topic, 0).unwrap();
            test(brokers, slot);
        });
    }

    #[test]
    fn a_failed_connection_counts_until_the_member_needs_only_working_brokers() {
        for (coordinator, leader, is_assigned, is_healthy) in [
            (Some(WORKING), WORKING, true, true),
            (Some(WORKING), FAILED, false, true),
            (Some(WORKING), FAILED, true, false),
            (Some(WORKING), NO_LEADER, true, false),
            (Some(FAILED), WORKING, true, false),
            (None, WORKING, true, false),
        ] {
            after_failure(|brokers, slot| {
                brokers.context.set_last_error_from(Error::TimedOut, || FailureSource::Connection);
                brokers.topics.set_leader(slot, leader, 1);
                brokers.end_failure_after_failover(coordinator, |_| is_assigned);
                assert_eq!(brokers.context.current_error().is_none(), is_healthy, "{coordinator:?}, leader {leader}");
            });
        }
    }

    #[test]
    fn another_error_ends_only_if_it_came_from_a_former_leader() {
        after_failure(|brokers, slot| {
            brokers.topics.set_leader(slot, WORKING, 1);
            let leader = |node| FailureSource::Leader(slot, Some(node));
            for (source, is_healthy) in
                [(FailureSource::Other, false), (leader(WORKING), false), (leader(FAILED), true)]
            {
                brokers.context.set_last_error_from(Error::TimedOut, || source);
                brokers.end_failure_after_failover(Some(WORKING), |_| true);
                assert_eq!(brokers.context.current_error().is_none(), is_healthy);
            }
        });
    }

    #[test]
    fn an_assigned_partition_is_leaderless_once_the_cluster_says_so() {
        after_failure(|brokers, slot| {
            brokers.request_metadata_refresh();
            assert!(brokers.leaderless_partition(|_| true).is_none());
            brokers.topics.set_leader(slot, NO_LEADER, 1);
            assert_eq!(brokers.leaderless_partition(|_| true).unwrap().topic, "t");
            assert!(brokers.leaderless_partition(|_| false).is_none());
        });
    }
}
