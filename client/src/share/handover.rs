//! Matches the buffered records with the acquired offsets, hands them over, and takes their acknowledgements.

use super::acks::ACK_RANGES;
use super::demand::Demand;
use super::locks::State;
use super::ranges::Run;
use super::receipt::{Acknowledged, EXPIRED, Receipt, SESSION_LOST};
use super::sessions::Sessions;
use crate::cluster::{Brokers, Topics};
use crate::error::Error;
use crate::fetched::{ConsumeError, Position, Problem, Unreadable};
use crate::slot::PartitionSlot;
use core::ops::Deref;
use core::task::Poll;
use kafka_view::ApiKey;
use kafka_view::records::Record;
use kafka_view::share::AcknowledgeType;

/// A record that this member has acquired. It dereferences to the [`Record`], and borrows from the consumer.
#[derive(Clone, Copy, Debug, PartialEq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub struct Acquired<'a> {
    /// The name of the topic.
    pub topic: &'a str,
    /// The index of the partition.
    pub partition: i32,
    /// The number of deliveries so far, including this one.
    pub delivery_count: i16,
    /// What to acknowledge it with.
    pub receipt: Receipt,
    /// The offset, timestamp, key, value and headers.
    pub record: Record<'a>,
}

impl<'a> Deref for Acquired<'a> {
    type Target = Record<'a>;

    fn deref(&self) -> &Record<'a> {
        &self.record
    }
}

pub(super) struct Handover {
    /// The receipts for the latest error that was returned, and for the one that the next poll returns.
    unreadable: Option<Receipt>,
    next_unreadable: Option<Receipt>,
    /// An acknowledgement that failed without being sent.
    unsent: Option<(Receipt, AcknowledgeType, Error)>,
}

/// What a look at the next acquired offset of a partition has led to.
#[derive(Clone, Copy, PartialEq)]
enum Step {
    /// Its record is next in the buffer.
    Ready,
    Again,
    Wait,
}

/// What becomes of the next acquired offsets of a partition, through `last` at most.
enum Fate {
    Step(Step),
    /// The application does not see them.
    Pass {
        last: i64,
        kind: AcknowledgeType,
    },
    /// The application gets an error in their place.
    Fail {
        last: i64,
        cause: Unreadable,
    },
    /// They are first deliveries whose locks have expired, and another member may have them by now.
    Expire,
}

impl Handover {
    pub const NEW: Self = Handover { unreadable: None, next_unreadable: None, unsent: None };

    /// Passes other members' records and offsets without a record. Ready if an acquired record is next in the buffer.
    pub fn poll_record(
        &mut self,
        brokers: &mut Brokers<'_>,
        sessions: &mut Sessions<'_>,
        demand: &mut Demand,
    ) -> Poll<()> {
        if demand.is_closing() {
            return Poll::Pending;
        }
        while let Some(slot) = sessions.fetcher.field.buffer.front() {
            match self.step(brokers, sessions, demand, slot, true) {
                Step::Ready => return Poll::Ready(()),
                Step::Again => {}
                Step::Wait => return Poll::Pending,
            }
        }
        let mut walk = sessions.partitions.walk();
        while let Some(slot) = walk.next(&sessions.partitions) {
            while self.step(brokers, sessions, demand, slot, false) == Step::Again {}
        }
        Poll::Pending
    }

    /// Deals with the next acquired offset of a partition. Either the next record is the partition's, or the buffer is empty.
    fn step(
        &mut self,
        brokers: &mut Brokers<'_>,
        sessions: &mut Sessions<'_>,
        demand: &mut Demand,
        slot: PartitionSlot,
        is_buffered: bool,
    ) -> Step {
        match decide(brokers, sessions, demand, slot, is_buffered) {
            Fate::Step(step) => step,
            Fate::Pass { last, kind } => pass(sessions, slot, last, kind),
            Fate::Fail { last, cause } => {
                self.next_unreadable = hand_over(brokers, sessions, demand, slot, last);
                if let Some(receipt) = &self.next_unreadable {
                    let problem = Problem::Unreadable(cause, *receipt.offsets().end());
                    sessions.fetcher.next_error.set(receipt.error(&brokers.topics, problem));
                }
                demand.set_wants_records(false); // or this round would acquire more, whose locks would run during the job
                Step::Wait
            }
            Fate::Expire if self.unsent.is_some() => Step::Wait,
            Fate::Expire => {
                warn!("{}: locks have expired before their records were polled", brokers.topics.describe(slot));
                let receipt = take_offsets(&brokers.topics, sessions, slot, i64::MAX);
                self.unsent = receipt.map(|receipt| (receipt, AcknowledgeType::RELEASE, EXPIRED));
                Step::Again
            }
        }
    }

    /// Takes the record that `poll_record` has found, or the next error.
    #[inline(never)]
    pub fn take<'a>(
        &mut self,
        brokers: &'a Brokers<'_>,
        sessions: &'a mut Sessions<'_>,
        demand: &mut Demand,
    ) -> Result<Acquired<'a>, ConsumeError> {
        let slot = sessions.fetcher.field.buffer.front().filter(|_| sessions.fetcher.next_error.is_none());
        let next = slot.and_then(|slot| Some((slot, sessions.next_range(slot)?.first)));
        let taken =
            next.and_then(|(slot, offset)| Some((slot, offset, hand_over(brokers, sessions, demand, slot, offset)?)));
        let Some((slot, offset, receipt)) = taken else {
            self.unreadable = self.next_unreadable.take().or(self.unreadable);
            return Err(sessions.fetcher.next_error.take(&brokers.context));
        };
        match sessions.fetcher.field.buffer.pop(offset) {
            Ok((record, _)) => {
                if let Some(intake) = demand.intake.get_mut() {
                    intake.take(slot, &record);
                }
                let (topic, partition) = (receipt.topic(&brokers.topics), receipt.partition());
                Ok(Acquired { topic, partition, delivery_count: receipt.delivery_count(), receipt, record })
            }
            Err((cause, _)) => {
                sessions.fetcher.cursors[slot].restart(Position::at(offset));
                self.unreadable = Some(receipt);
                Err(receipt.error(&brokers.topics, Problem::Unreadable(cause, offset)))
            }
        }
    }

    pub fn take_unreadable(&mut self) -> Option<Receipt> {
        self.unreadable.take()
    }

    pub fn acknowledge(
        &mut self,
        sessions: &mut Sessions<'_>,
        receipt: Receipt,
        kind: AcknowledgeType,
    ) -> Result<(), Error> {
        let (slot, lease) = receipt.lease();
        let Some(socket) = sessions.partitions.checked(slot).and_then(|partition| partition.socket_for(lease)) else {
            if self.unsent.is_some() {
                return Err(Error::Full);
            }
            self.unsent = Some((receipt, kind, SESSION_LOST));
            return Ok(());
        };
        let is_renewal = kind == AcknowledgeType::RENEW;
        if is_renewal && !sessions.sockets[socket].can_renew() {
            return Err(Error::Unsupported(ApiKey::SHARE_FETCH));
        }
        sessions.wake(slot);
        let partition = &mut sessions.partitions[slot];
        partition.acks.queue(receipt.offsets(), kind)?;
        partition.acknowledged(is_renewal);
        Ok(())
    }

    pub fn has_result(&self, sessions: &Sessions<'_>) -> bool {
        self.unsent.is_some() || sessions.partitions.iter().any(|partition| partition.acks.result().is_some())
    }

    pub fn take_result<'a>(&mut self, topics: &'a Topics<'_>, sessions: &mut Sessions<'_>) -> Option<Acknowledged<'a>> {
        let (topic, partition, (offsets, kind, result)) = match self.unsent.take() {
            Some((receipt, kind, error)) => {
                (receipt.topic(topics), receipt.partition(), (receipt.offsets(), kind, Err(error)))
            }
            None => {
                let partitions = &mut sessions.partitions;
                let slot = partitions.active().find(|slot| partitions[*slot].acks.result().is_some())?;
                (topics.name(topics[slot].topic), topics[slot].index, partitions[slot].acks.take_answered()?)
            }
        };
        let (first_offset, last_offset) = offsets.into_inner();
        Some(Acknowledged { topic, partition, first_offset, last_offset, kind, result })
    }

    /// Whether the result of every acknowledgement has been taken.
    pub fn is_flushed(&self, sessions: &Sessions<'_>) -> bool {
        self.unsent.is_none() && sessions.partitions.iter().all(|partition| partition.acks.is_flushed())
    }
}

fn decide(
    brokers: &mut Brokers<'_>,
    sessions: &mut Sessions<'_>,
    demand: &Demand,
    slot: PartitionSlot,
    is_buffered: bool,
) -> Fate {
    let fetcher = &mut sessions.fetcher;
    // An error comes first, and a response may be adding ranges or records to the partition.
    if !fetcher.next_error.is_none() || fetcher.cursors[slot].is_waiting() {
        return Fate::Step(Step::Wait);
    }
    if let Some(problem) = fetcher.cursors[slot].take_refusal() {
        fetcher.next_error.set(problem.at(&brokers.topics, slot, -1));
        return Fate::Step(Step::Wait);
    }
    let Some(range) = sessions.next_range(slot) else {
        sessions.fetcher.field.buffer.discard(slot);
        return Fate::Step(if is_buffered { Step::Again } else { Step::Wait });
    };
    let partition = &sessions.partitions[slot];
    let (locks, gives_up) = (&partition.locks, partition.locks.are_given_up() && !range.is_redelivered());
    if gives_up && locks.state() == State::Ending && brokers.context.poll_timer(locks.until()).is_ready() {
        Fate::Expire
    } else if locks.await_renewal() || !partition.acks.queued().has_room() {
        Fate::Step(Step::Wait)
    } else if gives_up {
        Fate::Pass { last: i64::MAX, kind: AcknowledgeType::RELEASE }
    } else if is_buffered {
        match_record(sessions, slot, range.first)
    } else {
        find_record(&brokers.topics, sessions, demand, slot, range)
    }
}

/// Compares the next record in the buffer with the acquired offset `first`.
fn match_record(sessions: &mut Sessions<'_>, slot: PartitionSlot, first: i64) -> Fate {
    let buffer = &mut sessions.fetcher.field.buffer;
    match buffer.peek_offset() {
        Some(next) if next == first => Fate::Step(Step::Ready),
        Some(next) if next > first => gap(sessions, slot, next),
        Some(_) if buffer.skip().is_ok() => Fate::Step(Step::Again), // it is another member's
        _ => {
            sessions.fetcher.seek(slot, Position::at(first));
            Fate::Fail { last: first, cause: Unreadable::Inconsistent }
        }
    }
}

/// Decides on the first offset of a range, for which the buffer has no record.
fn find_record(
    topics: &Topics<'_>,
    sessions: &mut Sessions<'_>,
    demand: &Demand,
    slot: PartitionSlot,
    range: Run,
) -> Fate {
    let is_at_leader = sessions.is_at_leader(topics, slot);
    let cursor = &mut sessions.fetcher.cursors[slot];
    let next = cursor.position().offset;
    if next > range.first {
        gap(sessions, slot, next)
    } else if let Some((cause, last)) = cursor.failure().filter(|(_, last)| *last >= range.first) {
        // Like any record, it waits for the end of the current job, when its lock is checked again.
        if demand.wants_records() { Fate::Fail { last, cause } } else { Fate::Step(Step::Wait) }
    } else if cursor.take_problem().is_some() || !(is_at_leader || range.is_redelivered()) {
        // The record is deleted, or has a new leader. Redelivered ones after it may still be there.
        Fate::Pass { last: if range.is_redelivered() { range.first } else { i64::MAX }, kind: AcknowledgeType::RELEASE }
    } else {
        cursor.restart(Position::at(range.first)); // for a Fetch
        Fate::Step(Step::Wait)
    }
}

/// Decides on the offsets below `next`, which have no record.
fn gap(sessions: &Sessions<'_>, slot: PartitionSlot, next: i64) -> Fate {
    match sessions.fetcher.cursors[slot].failure() {
        // No checksum covers a base offset. If batches contradict each other, a gap could hide records for good.
        Some((cause @ Unreadable::Inconsistent, _)) => Fate::Fail { last: next - 1, cause },
        _ => Fate::Pass { last: next - 1, kind: AcknowledgeType::GAP },
    }
}

/// Acknowledges offsets that the application does not see.
fn pass(sessions: &mut Sessions<'_>, slot: PartitionSlot, last: i64, mut kind: AcknowledgeType) -> Step {
    let (next, partition) = (sessions.next_range(slot), &mut sessions.partitions[slot]);
    let queued = partition.acks.queued();
    // The application may just have finished an earlier delivery of this offset. A release must not replace that.
    let is_queued = |next: Run| queued.iter().any(|(offsets, _)| *offsets.end() >= next.first);
    if kind == AcknowledgeType::RELEASE && next.is_some_and(is_queued) {
        return Step::Wait;
    }
    // There can be a gap after every record. Accepting one affects no record, and lets its neighbors merge.
    if kind == AcknowledgeType::GAP && queued.len() > ACK_RANGES / 2 {
        kind = AcknowledgeType::ACCEPT;
    }
    match sessions.ranges.take(&mut partition.unread, last) {
        Some(_) if partition.locks.state() == State::Lost => Step::Again,
        Some(run) if partition.acks.queue(run.first..=run.last, kind).is_ok() => Step::Again,
        _ => Step::Wait,
    }
}

/// Takes offsets that the application has to acknowledge.
#[cfg_attr(target_pointer_width = "64", inline(always))]
fn hand_over(
    brokers: &Brokers<'_>,
    sessions: &mut Sessions<'_>,
    demand: &mut Demand,
    slot: PartitionSlot,
    last: i64,
) -> Option<Receipt> {
    let partition = &mut sessions.partitions[slot];
    if let Some(socket) = partition.socket().filter(|_| partition.locks.state() != State::Lost) {
        partition.hand_over();
        sessions.sockets[socket].hold(partition.locks.until());
    }
    demand.pace.hand_over(brokers.context.now());
    take_offsets(&brokers.topics, sessions, slot, last)
}

/// Takes the offsets of the next range, through `last` at most.
#[cfg_attr(target_pointer_width = "64", inline(always))]
fn take_offsets(topics: &Topics<'_>, sessions: &mut Sessions<'_>, slot: PartitionSlot, last: i64) -> Option<Receipt> {
    let partition = &mut sessions.partitions[slot];
    let run = sessions.ranges.take(&mut partition.unread, last)?;
    Some(Receipt::new(topics, slot, partition.lease(), run))
}
