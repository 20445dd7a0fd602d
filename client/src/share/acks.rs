//! The acknowledgements of one partition: those that are queued, and those that have been sent.

use crate::error::Error;
use crate::platform::SIZES;
use core::ops::RangeInclusive;
use kafka_view::share::{AcknowledgeType, Acknowledgements};

pub(super) const ACK_RANGES: usize = SIZES.ack_ranges;

pub(super) struct Acks {
    /// Whether the queue may renew a lock.
    renews: bool,
    flight: Flight,
    queued: Acknowledgements<ACK_RANGES>,
    sent: Acknowledgements<ACK_RANGES>,
}

/// What has become of `sent`.
#[derive(Clone, Copy)]
enum Flight {
    Idle,
    Sent,
    /// The application has seen this many of the ranges.
    Answered(Result<(), Error>, usize),
}

impl Acks {
    pub const fn new() -> Self {
        Acks { renews: false, flight: Flight::Idle, queued: Acknowledgements::new(), sent: Acknowledgements::new() }
    }

    pub fn queued(&self) -> &Acknowledgements<ACK_RANGES> {
        &self.queued
    }

    pub fn sent(&self) -> &Acknowledgements<ACK_RANGES> {
        &self.sent
    }

    /// Whether the queue may renew a lock.
    pub fn renews(&self) -> bool {
        self.renews
    }

    /// Whether the results of all that have been sent have been taken.
    pub fn is_idle(&self) -> bool {
        matches!(self.flight, Flight::Idle)
    }

    pub fn is_flushed(&self) -> bool {
        self.is_idle() && self.queued.is_empty()
    }

    pub fn queue(&mut self, offsets: RangeInclusive<i64>, kind: AcknowledgeType) -> Result<(), Error> {
        self.queued.add(offsets, kind).map_err(|_| Error::Full)?;
        self.renews |= kind == AcknowledgeType::RENEW;
        Ok(())
    }

    /// Moves the queue to [`sent`](Self::sent).
    pub fn send(&mut self) {
        debug_assert!(self.is_idle(), "earlier results should have been taken");
        self.sent.clone_from(&self.queued);
        self.queued.clear();
        (self.renews, self.flight) = (false, if self.sent.is_empty() { Flight::Idle } else { Flight::Sent });
    }

    /// Adds a renewal of the consumer's own to [`sent`](Self::sent).
    pub fn send_renewal(&mut self, offsets: RangeInclusive<i64>) {
        let added = self.sent.add(offsets, AcknowledgeType::RENEW);
        debug_assert!(added.is_ok(), "the unread ranges should fit into one request");
        self.flight = Flight::Sent;
    }

    /// Drops what has been sent, without a result for the application.
    pub fn forget_sent(&mut self) {
        self.sent.clear();
        self.flight = Flight::Idle;
    }

    /// Takes the result of the acknowledgements in flight, if there are any.
    pub fn settle(&mut self, result: Result<(), Error>) {
        if let Flight::Sent = self.flight {
            self.flight = Flight::Answered(result, 0);
        }
    }

    /// The result that the application has yet to take.
    pub fn result(&self) -> Option<Result<(), Error>> {
        if let Flight::Answered(result, _) = self.flight { Some(result) } else { None }
    }

    /// Takes the next of the ranges that have a result.
    pub fn take_answered(&mut self) -> Option<(RangeInclusive<i64>, AcknowledgeType, Result<(), Error>)> {
        let Flight::Answered(result, reported) = &mut self.flight else { return None };
        let (result, (offsets, kind)) = (*result, self.sent.iter().nth(*reported)?);
        *reported += 1;
        if *reported == self.sent.len() {
            self.forget_sent();
        }
        Some((offsets, kind, result))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use AcknowledgeType as Kind;

    #[test]
    fn each_range_gets_the_first_result_once() {
        let mut acks = Acks::new();
        acks.queue(0..=1, Kind::ACCEPT).unwrap();
        acks.queue(5..=5, Kind::RENEW).unwrap();
        assert!(acks.renews());
        acks.send();
        assert_eq!((acks.renews(), acks.take_answered()), (false, None));
        acks.settle(Ok(()));
        acks.settle(Err(Error::TimedOut));
        let taken = [(); 3].map(|()| acks.take_answered());
        assert_eq!(taken, [Some((0..=1, Kind::ACCEPT, Ok(()))), Some((5..=5, Kind::RENEW, Ok(()))), None]);
        assert!(acks.is_flushed());
    }

    #[test]
    fn an_empty_queue_awaits_no_result() {
        let mut acks = Acks::new();
        acks.send();
        acks.settle(Err(Error::TimedOut));
        assert!(acks.is_flushed() && acks.result().is_none());
    }
}
