//! The flow control for each broker. It outlives sessions, because a new connection changes neither the backlog nor the quota.

use super::quota::QuotaPacer;
use super::window::AcquisitionWindow;
use crate::slot::{FlowSlot, Slot, Table};

/// How much to fetch from one broker, and when.
#[derive(Clone, Copy)]
pub(super) struct BrokerFlow {
    node: Option<i32>,
    pub window: AcquisitionWindow,
    pub pacer: QuotaPacer,
}

impl BrokerFlow {
    pub const UNUSED: Self = BrokerFlow { node: None, window: AcquisitionWindow::NEW, pacer: QuotaPacer::NEW };
}

/// The slot of a broker's flow. Once the table is full, each further broker shares the flow of an earlier one.
pub(super) fn find_or_add_flow(flows: &mut Table<'_, FlowSlot, BrokerFlow>, node: i32) -> FlowSlot {
    for slot in crate::slot::slots(flows.capacity()) {
        if *flows[slot].node.get_or_insert(node) == node {
            return slot;
        }
    }
    FlowSlot::at((node.unsigned_abs() as usize).checked_rem(flows.capacity()).unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_broker_keeps_its_flow_even_in_a_full_table() {
        let mut rows = [BrokerFlow::UNUSED; 2];
        let mut flows = Table::new(&mut rows).unwrap();
        let slots = [100, 200, 100, 7, 8, 7, 200].map(|node| find_or_add_flow(&mut flows, node).index());
        assert_eq!(slots, [0, 1, 0, 1, 0, 1, 1]);
    }
}
