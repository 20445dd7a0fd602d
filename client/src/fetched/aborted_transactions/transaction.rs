//! One entry of the list of aborted transactions.

use kafka_view::records::BatchHeader;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct AbortedTransaction {
    pub producer_id: i64,
    pub first_offset: i64,
}

impl AbortedTransaction {
    /// A row that matches no batch.
    pub const ENDED: Self = AbortedTransaction { producer_id: i64::MIN, first_offset: i64::MAX };

    /// Returns whether a transactional batch belongs to this transaction. A producer has one transaction at a time, so its next
    /// marker ends the transaction.
    pub fn on_batch(&mut self, batch: &BatchHeader<'_>) -> bool {
        let belongs = self.producer_id == batch.producer_id() && self.first_offset <= batch.last_offset();
        if belongs && batch.is_control() {
            *self = Self::ENDED;
        }
        belongs
    }
}
