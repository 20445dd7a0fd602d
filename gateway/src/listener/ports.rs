//! Gives each node a port. Clients remember it, so it should be the same after a restart and on every replica.

use crate::transport::sockets::BindError;
use crate::upstream::MAX_NODES;
use std::collections::BTreeMap;

/// The ports of a listener's nodes, as offsets from its bootstrap port.
pub struct Ports {
    count: u16,
    nodes: BTreeMap<i32, Slot>,
}

struct Slot {
    /// It is 0 for a node that has no port of its own.
    offset: u16,
    /// A missing node may come back, so it keeps its port until another node needs it.
    is_missing: bool,
}

/// Why a node did not get the port that follows from its ID.
#[derive(Debug, thiserror::Error)]
pub enum Warning {
    #[error(
        "the node's port may differ after a restart or on a replica, because node {0} has the port for its ID: \
         list all IDs in nodes, or change ports"
    )]
    Collision(i32),
    #[error("the node's port may differ after a restart or on a replica: {0}")]
    Occupied(BindError),
    #[error("the node has no port of its own: all {0} are taken, so raise ports")]
    Full(u16),
    #[error("the node has no port of its own: {0}")]
    Unavailable(BindError),
}

impl Ports {
    pub fn new(count: u16) -> Self {
        Ports { count, nodes: BTreeMap::new() }
    }

    /// The port of a node, if it has its own.
    pub fn offset(&self, id: i32) -> Option<u16> {
        self.nodes.get(&id).map(|slot| slot.offset).filter(|offset| *offset > 0)
    }

    /// The ID and offset of each node that has its own port.
    pub fn assigned(&self) -> impl Iterator<Item = (i32, u16)> {
        self.nodes.iter().map(|(id, slot)| (*id, slot.offset)).filter(|(_, offset)| *offset > 0)
    }

    /// Marks all other nodes as missing.
    pub fn set_present(&mut self, ids: &[i32]) {
        self.nodes.iter_mut().for_each(|(id, slot)| slot.is_missing = !ids.contains(id));
        self.nodes.retain(|_, slot| slot.offset > 0 || !slot.is_missing);
    }

    /// Finds a port for a node that has none, and opens it. A node causes at most one warning.
    pub fn assign(&mut self, id: i32, open: impl Fn(u16) -> Result<(), BindError>) -> Option<Warning> {
        let is_new = !self.nodes.contains_key(&id);
        let (offset, warning) = match self.offset(id) {
            Some(offset) => (offset, None),
            None if is_new && self.nodes.len() >= MAX_NODES => (self.evict()?, None),
            None => self.find(id, open),
        };
        self.nodes.insert(id, Slot { offset, is_missing: false });
        warning.filter(|_| is_new)
    }

    /// The port for an ID, or the next free one, or the port of a missing node.
    fn find(&mut self, id: i32, open: impl Fn(u16) -> Result<(), BindError>) -> (u16, Option<Warning>) {
        let remainder = id.checked_rem_euclid(self.count.into()).and_then(|remainder| u16::try_from(remainder).ok());
        let home = 1 + remainder.unwrap_or_default();
        let taken: BTreeMap<_, _> = self.assigned().map(|(id, offset)| (offset, id)).collect();
        let mut error = None;
        let mut free = (home..=self.count).chain(1..home).filter(|offset| !taken.contains_key(offset));
        let opened = free.find(|offset| open(*offset).map_err(|failed| _ = error.get_or_insert(failed)).is_ok());
        match opened.or_else(|| self.evict()) {
            Some(offset) if offset == home => (offset, None),
            Some(offset) => {
                (offset, error.map(Warning::Occupied).or(taken.get(&home).copied().map(Warning::Collision)))
            }
            None => (0, Some(error.map_or(Warning::Full(self.count), Warning::Unavailable))),
        }
    }

    /// Forgets a missing node, and returns its port, which is still open.
    fn evict(&mut self) -> Option<u16> {
        let id = *self.nodes.iter().find(|(_, slot)| slot.is_missing)?.0;
        self.nodes.remove(&id).map(|slot| slot.offset)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::ErrorKind;

    fn assign(ports: &mut Ports, id: i32) -> Option<Warning> {
        ports.assign(id, |_| Ok(()))
    }

    #[test]
    fn a_port_follows_from_the_id_or_there_is_one_warning() {
        let mut ports = Ports::new(100);
        assert!([101, 0, 99].iter().all(|id| assign(&mut ports, *id).is_none()));
        assert!(matches!(assign(&mut ports, 201), Some(Warning::Collision(101))));
        assert!(assign(&mut ports, 201).is_none());
        let in_use = || BindError { address: ([127, 0, 0, 1], 8).into(), cause: ErrorKind::AddrInUse.into() };
        let warning = ports.assign(7, |offset| if offset == 8 { Err(in_use()) } else { Ok(()) });
        assert!(matches!(warning, Some(Warning::Occupied(_))));
        assert!(matches!(ports.assign(20, |_| Err(in_use())), Some(Warning::Unavailable(_))));
        assert_eq!(ports.assigned().collect::<Vec<_>>(), [(0, 1), (7, 9), (99, 100), (101, 2), (201, 3)]);
    }

    #[test]
    fn a_new_node_gets_the_port_of_a_missing_one_as_a_last_resort() {
        let mut ports = Ports::new(3);
        (0..2).for_each(|id| _ = assign(&mut ports, id));
        ports.set_present(&[0]);
        assign(&mut ports, 4);
        assign(&mut ports, 1);
        assert!(matches!(assign(&mut ports, 7), Some(Warning::Full(3))));
        assert_eq!([0, 1, 4, 7].map(|id| ports.offset(id)), [Some(1), Some(2), Some(3), None]);
        ports.set_present(&[0, 4, 7]);
        assign(&mut ports, 7);
        assert_eq!((ports.offset(7), ports.offset(1)), (Some(2), None));
    }

    #[test]
    fn the_number_of_nodes_has_a_limit() {
        let mut ports = Ports::new(3);
        (0..1100).for_each(|id| _ = assign(&mut ports, id));
        assert_eq!(ports.nodes.len(), MAX_NODES);
    }
}
