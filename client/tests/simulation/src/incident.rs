//! What happens to a cluster besides the client's requests.

use crate::model::{Cluster, RIVAL};
use crate::network::Network;
use kafka_view::messages::share_fetch::AcknowledgeType;

#[derive(Clone, Copy, Debug)]
pub enum Incident {
    /// The new leader lacks what was not replicated. Other nodes learn of it after `lag_ms`.
    MoveLeader {
        partition: usize,
        node: i32,
        lag_ms: u64,
    },
    /// An unclean election, which loses replicated offsets. It spares transactions, so that their fate stays known.
    Truncate {
        partition: usize,
        node: i32,
        lost: i64,
    },
    /// Retention deletes the oldest offsets.
    Delete {
        partition: usize,
        count: i64,
    },
    MoveCoordinator(i32),
    /// The coordinator loses contact with its cluster, and never learns that `successor` has taken over. Clients still reach it.
    CutOffCoordinator {
        successor: i32,
    },
    /// The nodes that are cut off lose their partitions to `successor`, and never learn that either.
    FenceCutOffNodes {
        successor: i32,
    },
    Stop(i32),
    /// A node that was stopped remembers only each producer's last batch in the partitions that it still leads.
    Start(i32),
    ChangePort(i32, u16),
    /// The node hands its work to node 0, and another cluster takes its address. It can start again on a new port.
    Retire(i32),
    /// For `ms`, new connections to a node reach another. They stay with that one.
    Misroute {
        node: i32,
        to: i32,
        ms: u64,
    },
    /// The node starts to fail the requests that any broker can answer, and the previous such node recovers.
    KeepFailing(i32),
    /// For this many milliseconds, the node's metadata is empty.
    Blank(i32, u64),
    /// The open connections answer Metadata with REBOOTSTRAP_REQUIRED, and store nothing. It needs Metadata 13.
    RequireRebootstrap,
    /// The partition's leader epoch goes back, as after a restore from a snapshot.
    Restore {
        partition: usize,
        node: i32,
    },
    Reset(i32),
    DropSilently(i32),
    SweepProducers,
    /// Sets `max.message.bytes`.
    Limit {
        partition: usize,
        bytes: usize,
    },
    EvictShareSessions,
    EvictMembers,
    /// Revokes a partition from the member, or assigns it again.
    Rebalance(usize),
    /// A consumer group's assignor moves every partition to the next member.
    Reassign,
    /// Takes a partition from a consumer group's members, or gives it back.
    Withhold(usize),
    /// Another member acquires an offset, and accepts it or lets the lock expire.
    Rival {
        partition: usize,
        skip: i64,
        accepts: bool,
    },
}

impl Incident {
    pub(crate) fn apply(self, cluster: &mut Cluster, network: &mut Network) {
        event!("incident", "{self:?}");
        match self {
            Incident::MoveLeader { partition, node, lag_ms } => {
                cluster.elect(partition, node, cluster.partitions[partition].log.high_watermark, lag_ms);
            }
            Incident::Truncate { partition, node, lost } => {
                let log = &cluster.partitions[partition].log;
                let spared = log.batches.iter().rfind(|batch| batch.view().is_transactional());
                cluster.elect(partition, node, (log.end() - lost).max(spared.map_or(0, |batch| batch.last + 1)), 0);
            }
            Incident::Delete { partition, count } => {
                let log = &mut cluster.partitions[partition].log;
                log.start = log.readable_end(true).min(log.start + count);
            }
            Incident::MoveCoordinator(node) => cluster.coordinator = node,
            Incident::CutOffCoordinator { successor } => cluster.cut_off_coordinator(successor),
            Incident::FenceCutOffNodes { successor } => cluster.fence_cut_off_nodes(successor),
            Incident::Stop(node) => {
                cluster.nodes[node as usize].is_up = false;
                network.cut(cluster, node, false);
            }
            Incident::Start(node) => {
                if !std::mem::replace(&mut cluster.nodes[node as usize].is_up, true) {
                    for partition in cluster.partitions.iter_mut().filter(|partition| partition.leader == node) {
                        partition.log.reload_producers();
                    }
                }
            }
            Incident::ChangePort(node, port) => {
                cluster.nodes[node as usize].port = port;
                network.cut(cluster, node, false);
            }
            Incident::Retire(node) => {
                network.other_clusters.push(cluster.lookalike(node));
                for partition in 0..cluster.partitions.len() {
                    if cluster.partitions[partition].leader == node {
                        Incident::MoveLeader { partition, node: 0, lag_ms: 0 }.apply(cluster, network);
                    }
                }
                if cluster.coordinator == node {
                    cluster.coordinator = 0;
                }
                cluster.nodes[node as usize].port = 20_000 + network.other_clusters.len() as u16;
                Incident::Stop(node).apply(cluster, network);
            }
            Incident::Misroute { node, to, ms } => {
                cluster.nodes[node as usize].detour = (to, cluster.now + ms);
                network.cut(cluster, node, false);
            }
            Incident::KeepFailing(node) => cluster.failing_node = Some(node),
            Incident::Blank(node, ms) => cluster.nodes[node as usize].is_blank_until = cluster.now + ms,
            Incident::RequireRebootstrap => cluster.obsolete_connections = network.attempts.len(),
            Incident::Restore { partition, node } => cluster.restore(partition, node),
            Incident::Reset(node) => network.cut(cluster, node, false),
            Incident::DropSilently(node) => network.cut(cluster, node, true),
            Incident::SweepProducers => cluster.sweep_producers(),
            Incident::Limit { partition, bytes } => cluster.partitions[partition].topic.max_message_bytes = bytes,
            Incident::EvictShareSessions => cluster.share_sessions.clear(),
            Incident::EvictMembers => {
                cluster.group.members.clear();
                cluster.consumer_group.members.clear();
            }
            Incident::Reassign => cluster.consumer_group.rotation += 1,
            Incident::Withhold(partition) if cluster.consumer_group.withheld.contains(&partition) => {
                cluster.consumer_group.withheld.retain(|withheld| *withheld != partition);
            }
            Incident::Withhold(partition) => cluster.consumer_group.withheld.push(partition),
            Incident::Rebalance(partition) if cluster.group.withheld.contains(&partition) => {
                cluster.group.withheld.retain(|withheld| *withheld != partition);
            }
            Incident::Rebalance(partition) => cluster.group.withheld.push(partition),
            Incident::Rival { partition, skip, accepts } => {
                cluster.has_share_consumers = true;
                let (now, partition) = (cluster.now, &mut cluster.partitions[partition]);
                let offset = partition.share.first_available() + skip;
                if offset < partition.log.end() && partition.share.acquire(RIVAL, offset, now).is_some() && accepts {
                    partition.share.acknowledge(RIVAL, &[(offset, AcknowledgeType::ACCEPT)], now).unwrap();
                }
            }
        }
        cluster.changes += 1;
    }
}
