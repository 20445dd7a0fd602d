//! The acknowledgements of one partition.
//!
//! Acknowledgements collect in a queue, and a request carries the whole queue. The queue can be sent again only after the
//! application has received the results of the previous request.

use crate::error::Error;
use crate::platform::SIZES;
use core::ops::RangeInclusive;
use kafka_view::share::{AcknowledgeType, Acknowledgements};

/// The most ranges of acknowledgements in a partition's queue. The consumer renews the locks of a partition's unread records only
/// if their ranges fit into the queue.
pub(super) const MAX_ACK_RANGES: usize = SIZES.ack_ranges;

/// A partition's queued acknowledgements, and those that have been sent.
pub(super) struct PartitionAcks {
    /// Whether a renewal has been queued. A later acknowledgement may have replaced the renewal.
    has_queued_renewal: bool,
    sent_state: SentAcksState,
    queued: Acknowledgements<MAX_ACK_RANGES>,
    sent: Acknowledgements<MAX_ACK_RANGES>,
}

/// What has become of the acknowledgements that were sent.
#[derive(Clone, Copy)]
enum SentAcksState {
    /// There are none, or the application has received all of their results.
    Empty,
    InFlight,
    /// The `result` applies to all sent ranges. The application has received it for the first `reported_ranges` of them.
    Completed {
        result: Result<(), Error>,
        reported_ranges: usize,
    },
}

/// The result of acknowledging a range of offsets.
#[derive(Debug, PartialEq)]
pub(super) struct AckResult {
    pub offsets: RangeInclusive<i64>,
    pub kind: AcknowledgeType,
    pub result: Result<(), Error>,
}

impl PartitionAcks {
    pub const fn new() -> Self {
        PartitionAcks {
            has_queued_renewal: false,
            sent_state: SentAcksState::Empty,
            queued: Acknowledgements::new(),
            sent: Acknowledgements::new(),
        }
    }

    pub fn queued(&self) -> &Acknowledgements<MAX_ACK_RANGES> {
        &self.queued
    }

    pub fn sent(&self) -> &Acknowledgements<MAX_ACK_RANGES> {
        &self.sent
    }

    pub fn has_queued(&self) -> bool {
        !self.queued.is_empty()
    }

    pub fn has_queued_renewal(&self) -> bool {
        self.has_queued_renewal
    }

    pub fn has_sent_renewal(&self) -> bool {
        self.sent.iter().any(|(_, kind)| kind == AcknowledgeType::RENEW)
    }

    /// Whether acknowledgements are in flight, or have a result that the application has not received.
    pub fn has_unreported_sent_acks(&self) -> bool {
        !matches!(self.sent_state, SentAcksState::Empty)
    }

    /// Whether the application has received the result of every acknowledgement.
    pub fn is_flushed(&self) -> bool {
        !self.has_unreported_sent_acks() && !self.has_queued()
    }

    pub fn queue(&mut self, offsets: RangeInclusive<i64>, kind: AcknowledgeType) -> Result<(), Error> {
        self.queued.add(offsets, kind).map_err(|_| Error::Full)?;
        self.has_queued_renewal |= kind == AcknowledgeType::RENEW;
        Ok(())
    }

    /// Moves the queue to [`sent`](Self::sent).
    pub fn mark_queue_as_sent(&mut self) {
        debug_assert!(!self.has_unreported_sent_acks(), "earlier results should have been taken");
        self.sent.clone_from(&self.queued);
        self.queued.clear();
        self.has_queued_renewal = false;
        self.sent_state = if self.sent.is_empty() { SentAcksState::Empty } else { SentAcksState::InFlight };
    }

    /// Adds the consumer's own renewal of unread records to [`sent`](Self::sent).
    pub fn add_internal_renewal(&mut self, offsets: RangeInclusive<i64>) {
        let added = self.sent.add(offsets, AcknowledgeType::RENEW);
        debug_assert!(added.is_ok(), "the unread ranges should fit into one request");
        self.sent_state = SentAcksState::InFlight;
    }

    /// Drops the acknowledgements that were sent, without a further result for the application.
    pub fn clear_sent(&mut self) {
        self.sent.clear();
        self.sent_state = SentAcksState::Empty;
    }

    /// Stores the result of the acknowledgements in flight, if there are any.
    pub fn on_result(&mut self, result: Result<(), Error>) {
        if let SentAcksState::InFlight = self.sent_state {
            self.sent_state = SentAcksState::Completed { result, reported_ranges: 0 };
        }
    }

    /// The result that the application has yet to receive.
    pub fn unreported_result(&self) -> Option<Result<(), Error>> {
        match self.sent_state {
            SentAcksState::Completed { result, .. } => Some(result),
            _ => None,
        }
    }

    /// Removes and returns the next range that has a result.
    pub fn take_result(&mut self) -> Option<AckResult> {
        let SentAcksState::Completed { result, reported_ranges } = &mut self.sent_state else { return None };
        let result = *result;
        let (offsets, kind) = self.sent.iter().nth(*reported_ranges)?;
        *reported_ranges += 1;
        if *reported_ranges == self.sent.len() {
            self.clear_sent();
        }
        Some(AckResult { offsets, kind, result })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_range_gets_the_first_result_once() {
        let mut acks = PartitionAcks::new();
        acks.queue(0..=1, AcknowledgeType::ACCEPT).unwrap();
        acks.queue(5..=5, AcknowledgeType::RENEW).unwrap();
        assert!(acks.has_queued_renewal());
        acks.mark_queue_as_sent();
        assert!(!acks.has_queued_renewal());
        assert_eq!(acks.take_result(), None);
        acks.on_result(Ok(()));
        acks.on_result(Err(Error::TimedOut));
        for (offsets, kind) in [(0..=1, AcknowledgeType::ACCEPT), (5..=5, AcknowledgeType::RENEW)] {
            assert_eq!(acks.take_result(), Some(AckResult { offsets, kind, result: Ok(()) }));
        }
        assert_eq!(acks.take_result(), None);
        assert!(acks.is_flushed());
    }

    #[test]
    fn an_empty_queue_awaits_no_result() {
        let mut acks = PartitionAcks::new();
        acks.mark_queue_as_sent();
        acks.on_result(Err(Error::TimedOut));
        assert!(acks.is_flushed() && acks.unreported_result().is_none());
    }
}
