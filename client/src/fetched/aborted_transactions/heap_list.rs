//! Keeps any number of aborted transactions on the heap, and finds the transaction of a batch by binary search.

use super::transaction::AbortedTransaction;
use alloc::vec::Vec;
use kafka_view::records::BatchHeader;

/// The rows may take the consumer's memory limit, divided by this number. The default limit then covers a response of 50 MiB
/// that has nothing but the smallest aborted transactions.
const MEMORY_LIMIT_DIVISOR: usize = 8;

#[derive(Default)]
pub(super) struct HeapList {
    rows: Vec<HeapListRow>,
    max_rows: usize,
    is_sorted: bool,
}

struct HeapListRow {
    transaction: AbortedTransaction,
    /// Whether the transaction's marker has been read.
    has_ended: bool,
}

impl HeapList {
    pub fn set_memory_limit(&mut self, limit: usize) {
        self.max_rows = limit / MEMORY_LIMIT_DIVISOR / size_of::<HeapListRow>();
    }

    pub fn free(&mut self) {
        self.rows = Vec::new();
    }

    /// Adds a transaction, and returns whether the limit and the allocator had room for it.
    pub fn try_add(&mut self, transaction: AbortedTransaction) -> bool {
        let has_room = self.rows.len() < self.max_rows && self.rows.try_reserve(1).is_ok();
        if has_room {
            self.rows.push(HeapListRow { transaction, has_ended: false });
            self.is_sorted = false;
        }
        has_room
    }

    /// Like [`AbortedTransaction::on_batch`], for all transactions in the list.
    pub fn on_batch(&mut self, batch: &BatchHeader<'_>) -> bool {
        if !self.is_sorted {
            self.rows.sort_unstable_by_key(|row| row.transaction);
            self.is_sorted = true;
        }
        // Only the latest transaction that the producer has begun can still be open.
        let place = AbortedTransaction { producer_id: batch.producer_id(), first_offset: batch.last_offset() };
        let rows_before = self.rows.partition_point(|row| row.transaction <= place);
        let Some(row) = rows_before.checked_sub(1).and_then(|index| self.rows.get_mut(index)) else { return false };
        let belongs = row.transaction.producer_id == place.producer_id && !row.has_ended;
        row.has_ended |= belongs && batch.is_control();
        belongs
    }
}
