//! Where the nodes of a cluster are.

use crate::config::Address;
use std::collections::BTreeMap;
use tracing::info;

/// Maximum number of nodes to remember.
pub const MAX_NODES: usize = 1000;

/// The longest name that DNS allows.
const MAX_HOST_LEN: usize = 255;

/// The addresses that the brokers advertise, by node ID.
#[derive(Default)]
pub struct Nodes(BTreeMap<i32, Node>);

struct Node {
    address: Address,
    /// The latest full list lacks it. It keeps its address, because it may only be restarting.
    is_missing: bool,
}

impl Nodes {
    pub fn address(&self, id: i32) -> Option<&Address> {
        self.0.get(&id).map(|node| &node.address)
    }

    /// The nodes that are not missing.
    pub fn present(&self) -> impl Iterator<Item = (i32, &Address)> {
        self.0.iter().filter(|(_, node)| !node.is_missing).map(|(id, node)| (*id, &node.address))
    }

    /// Learns of one node.
    pub fn learn(&mut self, id: i32, address: Address) {
        if !self.has_room_for(id) {
            self.0.retain(|_, node| !node.is_missing);
        }
        if self.has_room_for(id) && address.host.len() <= MAX_HOST_LEN {
            if self.address(id) != Some(&address) {
                info!(node = id, %address, "the node has a new address");
            }
            self.0.insert(id, Node { address, is_missing: false });
        }
    }

    /// Learns the full list. Returns whether it contradicts what was known.
    pub fn learn_all(&mut self, all: BTreeMap<i32, Address>) -> bool {
        let has_changed = !self.0.is_empty() && self.present().ne(all.iter().map(|(id, address)| (*id, address)));
        self.0.iter_mut().for_each(|(id, node)| node.is_missing = !all.contains_key(id));
        all.into_iter().for_each(|(id, address)| self.learn(id, address));
        has_changed
    }

    fn has_room_for(&self, id: i32) -> bool {
        self.0.len() < MAX_NODES || self.0.contains_key(&id)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn list(ids: impl IntoIterator<Item = i32>, port: u16) -> BTreeMap<i32, Address> {
        ids.into_iter().map(|id| (id, Address { host: format!("broker-{id}"), port })).collect()
    }

    #[test]
    fn changes_are_noticed() {
        let mut nodes = Nodes::default();
        let lists = [list(0..3, 1), list(0..3, 1), list(0..3, 2), list(0..2, 2), list(0..2, 2)];
        assert_eq!(lists.map(|list| nodes.learn_all(list)), [false, false, true, true, false]);
        assert_eq!((nodes.present().count(), nodes.address(2).unwrap().port), (2, 2));
    }

    #[test]
    fn the_number_of_nodes_has_a_limit() {
        let mut nodes = Nodes::default();
        nodes.learn_all(list(0..1100, 1));
        assert_eq!(nodes.0.len(), MAX_NODES);
        nodes.learn_all(list(5000..5010, 1));
        assert_eq!((nodes.0.len(), nodes.address(5001).unwrap().host.as_str()), (10, "broker-5001"));
    }
}
