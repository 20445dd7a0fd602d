//! Nodes that have lost contact with their cluster, but that clients still reach.
//!
//! The controller fences such a node, and elects other leaders. The node never learns of that, so it keeps answering from its old
//! metadata. Its fetch responses report no error, and in the model they never have records.

use super::cluster::Cluster;

/// What the nodes that are cut off still believe.
pub(super) struct CutOff {
    /// The former coordinator keeps naming itself, and refuses the group's requests after a timeout. Kafka does so once a write to
    /// the group's partition of `__consumer_offsets` is pending, which the model assumes.
    pub coordinator: i32,
    nodes: Vec<i32>,
    /// The state of each partition when the nodes were fenced, or `None` until then.
    leaderships: Option<Vec<Leadership>>,
}

#[derive(Clone, Copy)]
pub(super) struct Leadership {
    pub leader: i32,
    pub epoch: i32,
    pub high_watermark: i64,
}

impl Cluster {
    /// Cuts off the coordinator and its neighbors.
    pub(crate) fn cut_off_coordinator(&mut self, successor: i32) {
        let nodes = [&[self.coordinator], &self.coordinator_neighbors[..]].concat();
        self.cut_off = Some(CutOff { coordinator: self.coordinator, nodes, leaderships: None });
        self.coordinator = successor;
    }

    /// Moves the partitions of the nodes that are cut off to `successor`.
    pub(crate) fn fence_cut_off_nodes(&mut self, successor: i32) {
        let mut leaderships = Vec::new();
        for at in 0..self.partitions.len() {
            let partition = &self.partitions[at];
            let leader = partition.leader;
            let high_watermark = partition.log.high_watermark;
            leaderships.push(Leadership { leader, epoch: partition.log.epoch(), high_watermark });
            if self.cut_off_view(leader).is_some() {
                self.elect(at, successor, high_watermark, 0);
            }
        }
        self.cut_off.as_mut().expect("a coordinator should be cut off").leaderships = Some(leaderships);
    }

    /// What `node` believes, if it is cut off.
    pub(super) fn cut_off_view(&self, node: i32) -> Option<&CutOff> {
        self.cut_off.as_ref().filter(|cut_off| cut_off.nodes.contains(&node))
    }

    pub(super) fn is_cut_off_coordinator(&self, node: i32) -> bool {
        self.cut_off_view(node).is_some_and(|view| view.coordinator == node)
    }

    pub(super) fn is_fenced(&self, node: i32) -> bool {
        self.cut_off_view(node).is_some_and(|view| view.leaderships.is_some())
    }

    /// What `node` believes about a partition, if the node is fenced.
    pub(super) fn stale_leadership(&self, node: i32, partition: usize) -> Option<Leadership> {
        Some(self.cut_off_view(node)?.leaderships.as_ref()?[partition])
    }

    /// Like `stale_leadership`, for a partition that `node` believes it still leads.
    pub(super) fn lost_leadership(&self, node: i32, partition: usize) -> Option<Leadership> {
        self.stale_leadership(node, partition).filter(|leadership| leadership.leader == node)
    }
}
