//! Stands in for the list on the heap without the feature `std`. It has no room, so the code that uses it compiles to nothing.

use super::transaction::AbortedTransaction;
use kafka_view::records::BatchHeader;

#[derive(Default)]
pub(super) struct HeapList {}

impl HeapList {
    pub fn set_memory_limit(&mut self, _: usize) {}

    pub fn free(&mut self) {}

    pub fn try_add(&mut self, _: AbortedTransaction) -> bool {
        false
    }

    pub fn on_batch(&mut self, _: &BatchHeader<'_>) -> bool {
        false
    }
}
