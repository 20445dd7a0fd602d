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
    Stop(i32),
    Start(i32),
    ChangePort(i32, u16),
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
            Incident::Stop(node) => {
                cluster.nodes[node as usize].is_up = false;
                network.cut(cluster, node, false);
            }
            Incident::Start(node) => cluster.nodes[node as usize].is_up = true,
            Incident::ChangePort(node, port) => {
                cluster.nodes[node as usize].port = port;
                network.cut(cluster, node, false);
            }
            Incident::Reset(node) => network.cut(cluster, node, false),
            Incident::DropSilently(node) => network.cut(cluster, node, true),
            Incident::SweepProducers => cluster.sweep_producers(),
            Incident::Limit { partition, bytes } => cluster.partitions[partition].topic.max_message_bytes = bytes,
            Incident::EvictShareSessions => cluster.share_sessions.clear(),
            Incident::EvictMembers => cluster.group.members.clear(),
            Incident::Rebalance(partition) if cluster.group.withheld.contains(&partition) => {
                cluster.group.withheld.retain(|withheld| *withheld != partition);
            }
            Incident::Rebalance(partition) => cluster.group.withheld.push(partition),
            Incident::Rival { partition, skip, accepts } => {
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
