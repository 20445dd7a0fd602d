//! Filters aborted transactions with a table that may be shorter than the broker's list.

use super::field::Verdict;
use crate::platform::SIZES;
use kafka_view::records::BatchHeader;

const CAPACITY: usize = if cfg!(test) { 8 } else { SIZES.aborted_transactions };

/// The earliest aborted transactions of one partition in one response.
///
/// The list precedes the records and has no bound. If it overflows, reading stops at the first batch that a dropped
/// transaction could cover. Its producer is the *focus* of the next fetch, whose transactions are dropped last. So every
/// second fetch at least makes progress.
pub(crate) struct Aborted {
    transactions: [Transaction; CAPACITY],
    focus: i64,
    /// The first offset of the earliest dropped transaction: of the focus, and of the other producers.
    focus_horizon: i64,
    horizon: i64,
}

#[derive(Clone, Copy)]
struct Transaction {
    producer_id: i64,
    first_offset: i64,
}

/// A free place in the table.
const FREE: Transaction = Transaction { producer_id: i64::MIN, first_offset: i64::MAX };

impl Aborted {
    pub(crate) const fn new(focus: i64) -> Self {
        Aborted { transactions: [FREE; CAPACITY], focus, focus_horizon: i64::MAX, horizon: i64::MAX }
    }

    pub(super) fn add(&mut self, producer_id: i64, first_offset: i64) {
        let rank = |transaction: &Transaction| (transaction.producer_id != self.focus, transaction.first_offset);
        let mut dropped = Transaction { producer_id, first_offset };
        for kept in &mut self.transactions {
            if rank(&dropped) < rank(kept) {
                core::mem::swap(kept, &mut dropped);
            }
        }
        let horizon = if dropped.producer_id == self.focus { &mut self.focus_horizon } else { &mut self.horizon };
        *horizon = dropped.first_offset.min(*horizon);
    }

    /// Takes every batch, in order.
    #[inline(never)]
    pub(super) fn judge(&mut self, batch: &BatchHeader<'_>) -> Verdict {
        if !batch.is_transactional() {
            return Verdict::Keep;
        }
        let (producer_id, offset) = (batch.producer_id(), batch.last_offset());
        let horizon = if producer_id == self.focus { self.focus_horizon } else { self.horizon };
        let mut verdict = if offset < horizon || batch.is_control() { Verdict::Keep } else { Verdict::Stop };
        for open in self.transactions.iter_mut().filter(|t| t.producer_id == producer_id && t.first_offset <= offset) {
            verdict = Verdict::Drop;
            // A producer has one transaction at a time, so its next marker is the one that aborts.
            if batch.is_control() {
                *open = FREE;
            }
        }
        verdict
    }
}
