//! Filters out the batches of aborted transactions, for `read_committed`.
//!
//! A Fetch response lists a partition's aborted transactions before its records, and that list has no bound. A consumer with
//! a heap keeps the list there, up to a share of its memory limit. All other transactions go into a table of fixed size, which
//! evicts the least useful ones. Reading stops at the first batch that could belong to an evicted transaction.
//!
//! The partition's [`RefetchPlan`] then limits the next fetch. That fetch asks only for about as many bytes as the table covers,
//! and the table reserves a row for the producer of the first batch. So at least every second fetch makes progress.

#[cfg_attr(not(feature = "std"), path = "aborted_transactions/no_heap_list.rs")]
mod heap_list;
mod transaction;

use super::records_reader::FetchedBatchAction;
use super::store::RecordStore;
use crate::platform::SIZES;
use heap_list::HeapList;
use kafka_view::records::{BatchHeader, HEADER_LEN};
use transaction::AbortedTransaction;

const CAPACITY: usize = if cfg!(test) { 8 } else { SIZES.aborted_transactions };

/// The aborted transactions of one partition in one response.
pub(crate) struct AbortedTransactions {
    on_heap: HeapList,
    /// The earliest transaction of the producer that the [`RefetchPlan`] names. It is never evicted.
    reserved: AbortedTransaction,
    /// The other transactions that let reading get furthest.
    table: heapless::Vec<AbortedTransaction, CAPACITY>,
    /// Where the partition's records in this response start.
    fetch_offset: i64,
    /// The first offset of the earliest evicted transaction, or `i64::MAX` if none was evicted.
    evicted_from: i64,
    /// The bytes of the batches that have been kept or discarded so far.
    decided_len: usize,
}

/// How to make a partition's next fetch fit the table, based on the latest response.
#[derive(Clone, Copy)]
pub(super) struct RefetchPlan {
    /// The producer of the latest batch whose header has arrived. If reading has stopped, the next fetch starts with that batch.
    producer_id: i64,
    /// The bytes to ask for, once the partition has needed the table.
    max_bytes: Option<u32>,
}

impl Default for AbortedTransactions {
    fn default() -> Self {
        AbortedTransactions {
            on_heap: HeapList::default(),
            reserved: AbortedTransaction::ENDED,
            table: heapless::Vec::new(),
            fetch_offset: 0,
            evicted_from: i64::MAX,
            decided_len: 0,
        }
    }
}

impl AbortedTransactions {
    /// Lets the list use the heap, if the records in `store` do.
    pub(super) fn allow_heap_like(&mut self, store: &RecordStore<'_>) {
        self.on_heap.set_memory_limit(store.heap_limit());
    }

    /// Forgets all transactions, before the list of another partition or response.
    pub(super) fn start_partition(&mut self, plan: &RefetchPlan, fetch_offset: i64) {
        self.on_heap.free();
        self.fetch_offset = fetch_offset;
        self.reserved = AbortedTransaction { producer_id: plan.producer_id, first_offset: i64::MAX };
        self.table.clear();
        self.evicted_from = i64::MAX;
        self.decided_len = 0;
    }

    /// Frees the heap after the partition's last batch.
    pub(super) fn end_partition(&mut self) {
        self.on_heap.free();
    }

    /// Adds a transaction from the broker's list. If there is no room, one transaction is evicted.
    pub(super) fn add(&mut self, producer_id: i64, first_offset: i64) {
        let mut transaction = AbortedTransaction { producer_id, first_offset };
        if self.on_heap.try_add(transaction) {
            return;
        }
        if producer_id == self.reserved.producer_id && first_offset < self.reserved.first_offset {
            core::mem::swap(&mut self.reserved, &mut transaction);
        }
        if transaction.first_offset == i64::MAX {
            return; // the reserved row was empty
        }
        let Err(mut evicted) = self.table.push(transaction) else { return };
        // Once a transaction from before the response is evicted, only the batches that match a row can be decided. The
        // transactions that begin in the response are then worth most, because each is sure to have a batch there.
        let preferred_from = if self.evicted_from < self.fetch_offset { self.fetch_offset } else { i64::MIN };
        let eviction_rank = |row: &AbortedTransaction| (row.first_offset < preferred_from, row.first_offset);
        for kept in &mut self.table {
            if eviction_rank(&evicted) < eviction_rank(kept) {
                core::mem::swap(kept, &mut evicted);
            }
        }
        self.evicted_from = self.evicted_from.min(evicted.first_offset);
    }

    /// Decides what to do with a batch, and updates the plan. It must be called for every batch of the partition, in order.
    #[inline(never)]
    pub(super) fn choose_batch_action(
        &mut self,
        batch: &BatchHeader<'_>,
        plan: &mut RefetchPlan,
    ) -> FetchedBatchAction {
        let action = if batch.is_transactional() { self.look_up(batch) } else { FetchedBatchAction::Keep };
        plan.producer_id = batch.producer_id();
        if action == FetchedBatchAction::Refetch {
            plan.limit_to(self.decided_len.max(batch.size()));
            return action;
        }
        self.decided_len = self.decided_len.saturating_add(batch.size());
        // The limit starts with the first use of the table, because a response that overflows it could be very large.
        if plan.max_bytes.is_some() || !self.table.is_empty() {
            plan.raise_limit_to(self.decided_len.saturating_add(self.decided_len / 2));
        }
        action
    }

    fn look_up(&mut self, batch: &BatchHeader<'_>) -> FetchedBatchAction {
        let mut is_aborted = self.on_heap.on_batch(batch);
        is_aborted |= self.reserved.on_batch(batch);
        for transaction in &mut self.table {
            is_aborted |= transaction.on_batch(batch);
        }
        // Until the reserved transaction ends, all evicted transactions of its producer lie ahead.
        let may_be_evicted =
            batch.last_offset() >= self.evicted_from && batch.producer_id() != self.reserved.producer_id;
        if is_aborted || batch.is_control() {
            FetchedBatchAction::Discard
        } else if may_be_evicted {
            FetchedBatchAction::Refetch
        } else {
            FetchedBatchAction::Keep
        }
    }
}

impl RefetchPlan {
    pub const NONE: Self = RefetchPlan { producer_id: -1, max_bytes: None };

    /// The most bytes that the next fetch should ask of the partition.
    pub fn max_bytes(&self) -> u32 {
        self.max_bytes.unwrap_or(u32::MAX)
    }

    /// Asks for `len` bytes of batches, and for the header after them, which names the next producer.
    fn limit_to(&mut self, len: usize) {
        self.max_bytes = Some(u32::try_from(len.saturating_add(HEADER_LEN)).unwrap_or(u32::MAX));
    }

    fn raise_limit_to(&mut self, len: usize) {
        let previous = self.max_bytes;
        self.limit_to(len);
        self.max_bytes = self.max_bytes.max(previous);
    }
}
