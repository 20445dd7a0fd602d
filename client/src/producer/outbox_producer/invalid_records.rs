//! The records that brokers have named as invalid in `record_errors` (KIP-467).
//!
//! The list only saves round trips. The outbox finds a record that the list lacks when its batch is refused again.

use crate::error::Error;
use crate::platform::HostOnly;
use crate::producer::rejection::Rejection;
use crate::producer::response::RecordError;
use kafka_view::ApiKey;

const CAPACITY: usize = 1024;

/// The invalid records of the open round that the outbox has not refused yet. Only a host reads `record_errors`.
pub(crate) struct InvalidRecords(HostOnly<heapless::Vec<RecordError, CAPACITY>>);

impl InvalidRecords {
    pub(super) fn new() -> Self {
        InvalidRecords(HostOnly::new(heapless::Vec::new))
    }

    /// A full list keeps the first records of the partition that was refused last.
    pub(super) fn insert(&mut self, new: RecordError) {
        let Some(list) = self.0.get_mut() else { return };
        if Rejection::of(Error::Broker(ApiKey::PRODUCE, new.code)) != Some(Rejection::InvalidRecords) {
            return;
        }
        if list.is_full() {
            list.retain(|known| known.partition == new.partition);
        }
        let _ = list.push(new);
    }

    /// Why the record with this number is invalid, if it is.
    pub fn cause(&self, number: u64) -> Option<Error> {
        let known = self.0.get()?.iter().find(|known| known.id == record_id(number))?;
        Some(Error::Broker(ApiKey::PRODUCE, known.code))
    }

    pub fn remove(&mut self, number: u64) {
        if let Some(list) = self.0.get_mut() {
            list.retain(|known| known.id != record_id(number));
        }
    }

    pub fn clear(&mut self) {
        if let Some(list) = self.0.get_mut() {
            list.clear();
        }
    }
}

/// The ID that the outbox's record with this number has in a batch.
#[allow(clippy::cast_possible_truncation, reason = "the low bits are unique within a round")]
pub(super) fn record_id(number: u64) -> u32 {
    number as u32
}
