//! The fetch state of one partition: its fetch position, the request that it waits for, its backoff and its error.
//!
//! A cursor runs ahead of the application's position by the records that are in the buffer.

use super::aborted_transactions::RefetchPlan;
use super::consume_error::PartitionError;
use super::partition_end::PartitionEnd;
use super::progress::{FetchPosition, FetchProgress, ResponseFlaw};
use super::provisional::{ProvisionalRecords, RecordsDigest};
use super::unreadable::Unreadable;
use crate::cluster::{Backoff, BrokerError, Brokers, Context};
use crate::slot::{PartitionSlot, SocketSlot, Table};
use kafka_view::{ApiKey, ErrorCode};

pub(crate) type FetchCursors<'m> = Table<'m, PartitionSlot, FetchCursor>;

/// How far one partition has been fetched, and what keeps it from being fetched further.
#[derive(Clone, Copy)]
pub(crate) struct FetchCursor {
    /// The socket whose response the partition waits for. What other responses say about the partition is ignored.
    awaited_socket: Option<SocketSlot>,
    pub(super) progress: FetchProgress,
    pub backoff: Backoff,
    pub end: PartitionEnd,
    pub(super) refetch_plan: RefetchPlan,
    change_since_request: CursorChange,
    /// Whether the first batch of the previous Fetch response was cut short.
    was_first_batch_cut: bool,
}

/// What has happened to a cursor, apart from reading records, since a broker was last told its position.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum CursorChange {
    None,
    /// The cursor has been moved to another position.
    Moved,
    /// The partition has been removed, or its topic has been recreated.
    Replaced,
}

impl FetchCursor {
    pub const NEW: Self = FetchCursor {
        awaited_socket: None,
        progress: FetchProgress::new(0, -1),
        backoff: Backoff::NONE,
        end: PartitionEnd::UNKNOWN,
        refetch_plan: RefetchPlan::NONE,
        change_since_request: CursorChange::None,
        was_first_batch_cut: false,
    };

    // The position

    /// Every wanted record below this position has entered the buffer.
    pub fn position(&self) -> FetchPosition {
        FetchPosition { offset: self.progress.offset, leader_epoch: self.progress.leader_epoch }
    }

    /// Moves to another position, and clears the error. The caller discards the buffered records.
    #[inline(never)]
    pub fn seek(&mut self, position: FetchPosition) {
        self.awaited_socket = None;
        self.progress = FetchProgress::new(position.offset, position.leader_epoch);
        if self.change_since_request == CursorChange::None {
            self.change_since_request = CursorChange::Moved;
        }
    }

    /// Moves back to the application's position. Unlike a seek, it keeps an unreported reset, and provisional records are
    /// not delivered again.
    pub(super) fn rewind(&mut self, position: FetchPosition) {
        let provisional = self.progress.provisional;
        let reset = self.unreported_reset();
        self.seek(position);
        self.progress.provisional = provisional;
        self.progress.error = reset;
    }

    /// Ignores all responses to earlier requests, because they are about the previous topic of the same name.
    pub fn on_topic_recreated(&mut self) {
        self.stop_awaiting_response();
        self.change_since_request = CursorChange::Replaced;
    }

    /// Frees the cursor for another partition.
    pub(super) fn clear(&mut self) {
        *self = FetchCursor { change_since_request: CursorChange::Replaced, ..Self::NEW };
    }

    /// What has happened since [`clear_change_since_request`](Self::clear_change_since_request). A fetch session uses it to detect stale responses.
    pub fn change_since_request(&self) -> CursorChange {
        self.change_since_request
    }

    pub fn clear_change_since_request(&mut self) {
        self.change_since_request = CursorChange::None;
    }

    /// Remembers the provisional records that have been delivered so far, and returns the verified position.
    pub fn on_provisional_record(&mut self, digest: RecordsDigest) -> FetchPosition {
        self.progress.provisional = ProvisionalRecords { verified_offset: self.progress.offset, digest };
        self.position()
    }

    /// Whether the application has received provisional records after its position `offset`.
    pub fn has_provisional_after(&self, offset: i64) -> bool {
        self.progress.provisional.digest_after(offset).is_some()
    }

    /// Whether no further record is known to be readable.
    pub fn is_at_end(&self) -> bool {
        self.end.readable().is_none_or(|end| self.progress.offset >= end)
    }

    /// Whether the position lies beyond the last stable offset, as after a commit without `read_committed`. Kafka answers a Fetch
    /// for such a partition at once and without records, so the partition has to back off.
    pub fn is_inside_open_transaction(&self) -> bool {
        self.end.has_open_transaction_before(self.progress.offset)
    }

    // Requests

    /// Whether the partition is neither waiting for a response nor backing off.
    pub fn can_send_request(&self, now: u64) -> bool {
        self.awaited_socket.is_none() && self.backoff.ends_at() <= now
    }

    /// Whether a Fetch for the partition may be sent.
    pub fn can_fetch(&self, now: u64) -> bool {
        self.can_send_request(now) && !self.has_error()
    }

    /// Whether the partition waits for a response.
    pub fn is_awaiting_response(&self) -> bool {
        self.awaited_socket.is_some()
    }

    pub fn is_awaiting_response_on(&self, socket: SocketSlot) -> bool {
        self.awaited_socket == Some(socket)
    }

    pub fn await_response_on(&mut self, socket: SocketSlot) {
        self.awaited_socket = Some(socket);
    }

    /// Stops waiting for a response, so that anything else that the response says about the partition is ignored.
    pub fn stop_awaiting_response(&mut self) {
        self.awaited_socket = None;
    }

    /// Handles the end of the partition's data in a Fetch response that had no error code for it.
    pub(super) fn on_partition_data_end(&mut self, context: &mut Context<'_>, response_has_records: bool) {
        self.stop_awaiting_response();
        if self.has_error() {
            return;
        }
        let is_cut = self.progress.flaw == Some(ResponseFlaw::CutFirstBatch);
        let was_cut = core::mem::replace(&mut self.was_first_batch_cut, is_cut);
        if (is_cut && was_cut) || self.progress.flaw == Some(ResponseFlaw::Disorder) {
            self.set_error(PartitionError::BadResponse);
        }
        if is_cut || (self.is_inside_open_transaction() && !response_has_records) {
            context.back_off(&mut self.backoff);
        } else {
            self.backoff = Backoff::NONE;
        }
    }

    /// Handles a broker's error code for the partition, and keeps the position. Returns whether the error will be reported.
    ///
    /// An error that is not transient is stored in the cursor. The partition backs off, except after a Fetch that was out of
    /// range. `sender` is the socket on which the error has arrived, if any.
    pub fn on_error_code(
        &mut self,
        brokers: &mut Brokers<'_>,
        broker_error: BrokerError,
        slot: PartitionSlot,
        sender: Option<SocketSlot>,
    ) -> bool {
        let socket = self.awaited_socket.take();
        brokers.on_leader_error(socket, broker_error.code, &self.backoff);
        if broker_error.api == ApiKey::FETCH && broker_error.code == ErrorCode::OFFSET_OUT_OF_RANGE {
            self.set_error(PartitionError::OutOfRange);
            return true;
        }
        let is_reported = !broker_error.is_transient();
        if is_reported {
            self.set_error(PartitionError::Broker(broker_error.code));
        }
        brokers.set_last_partition_error(broker_error.error(), slot, sender);
        brokers.context.back_off(&mut self.backoff);
        is_reported
    }

    // Errors

    pub fn has_error(&self) -> bool {
        self.progress.error.is_some()
    }

    /// Stores an error, which stops fetching until the error is taken. It never replaces an unreported reset, because a retry can
    /// bring back any other error, but not the reset.
    pub fn set_error(&mut self, error: PartitionError) {
        if self.unreported_reset().is_none() {
            self.progress.error = Some(error);
        }
    }

    pub fn error_mut(&mut self) -> Option<&mut PartitionError> {
        self.progress.error.as_mut()
    }

    pub fn unreported_reset(&self) -> Option<PartitionError> {
        self.progress.error.filter(|error| matches!(error, PartitionError::Reset { .. }))
    }

    /// Why the records at the position are unreadable, and the last offset that is affected.
    pub fn unreadable_error(&self) -> Option<(Unreadable, i64)> {
        self.progress.unreadable_error()
    }

    /// Whether the offsets of the latest batches contradict each other or themselves.
    pub fn has_inconsistent_offsets(&self) -> bool {
        matches!(self.progress.flaw, Some(ResponseFlaw::Overlap | ResponseFlaw::Disorder))
            || matches!(self.unreadable_error(), Some((Unreadable::Inconsistent, _)))
    }

    /// Removes and returns the error. An error about unreadable records also covers the provisional records that the application
    /// has received, so the cursor forgets them, and they will be delivered again.
    pub fn take_error(&mut self) -> Option<PartitionError> {
        if self.unreadable_error().is_some() {
            self.progress.provisional.digest = RecordsDigest::NONE;
        }
        self.progress.error.take()
    }

    /// Removes and returns the error, unless it is about unreadable records.
    pub fn take_error_unless_unreadable(&mut self) -> Option<PartitionError> {
        self.progress.error.take_if(|error| !matches!(error, PartitionError::Unreadable(..)))
    }

    /// Removes and returns the error if it is a broker's error code or bad response.
    pub fn take_broker_error(&mut self) -> Option<PartitionError> {
        self.progress.error.take_if(|error| matches!(error, PartitionError::Broker(_) | PartitionError::BadResponse))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::with_brokers;
    use crate::slot::Slot;

    /// The error that a broker's error code leaves in the cursor, and whether the next request can be sent at once.
    fn after_error_code(api: ApiKey, code: ErrorCode) -> (Option<PartitionError>, bool) {
        with_brokers(|brokers| {
            let mut cursor = FetchCursor::NEW;
            cursor.await_response_on(SocketSlot::FIRST);
            let is_reported = cursor.on_error_code(brokers, BrokerError::new(api, code), PartitionSlot::at(0), None);
            assert!(brokers.is_refreshing_metadata() && !cursor.is_awaiting_response() && !cursor.can_fetch(0));
            assert_eq!(is_reported, cursor.has_error());
            (cursor.take_error_unless_unreadable(), cursor.can_send_request(0))
        })
    }

    #[test]
    #[cfg(feature = "std")]
    fn a_fetch_after_an_offset_reset_does_not_end_an_unrelated_failure() {
        with_brokers(|brokers| {
            let slot = PartitionSlot::at(0);
            let mut cursor = FetchCursor::NEW;
            brokers.context.set_last_error(crate::Error::TimedOut);
            let out_of_range = BrokerError::new(ApiKey::FETCH, ErrorCode::OFFSET_OUT_OF_RANGE);
            cursor.on_error_code(brokers, out_of_range, slot, Some(SocketSlot::FIRST));
            brokers.context.on_partition_fetched(slot);
            assert_eq!(brokers.context.current_error(), Some(crate::Error::TimedOut));
        });
    }

    #[test]
    fn only_an_error_that_is_not_transient_is_reported() {
        const DENIED: ErrorCode = ErrorCode::TOPIC_AUTHORIZATION_FAILED;
        assert_eq!(after_error_code(ApiKey::FETCH, ErrorCode::NOT_LEADER_OR_FOLLOWER), (None, false));
        assert_eq!(after_error_code(ApiKey::FETCH, DENIED), (Some(PartitionError::Broker(DENIED)), false));
        assert_eq!(
            after_error_code(ApiKey::FETCH, ErrorCode::OFFSET_OUT_OF_RANGE),
            (Some(PartitionError::OutOfRange), true)
        );
    }
}
