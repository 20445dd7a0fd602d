//! Takes rounds through their attempts. It does no I/O on the storage: `state` reads the records and saves the checkpoint.

use super::checkpoint::Checkpoint;
use super::log::Place;
use super::obstacle::Obstacle;
use super::probe::PieceKind;
use super::record::Body;
use super::round::{Attempt, Lane, Layout, Limits, Stage};
use crate::error::{Error, ProtocolError};
use crate::producer::{Failure, Fit, OutboxProducer, Reason};
use crate::time::{NEVER, Time};
use core::ops::ControlFlow;
use kafka_view::records::{crc32c, partition_for_key};

/// How often a refused record is offered to a handler that does not take it.
const HANDLER_RETRY_MS: u64 = 1000;

pub(super) struct Forwarder<'m> {
    pub courier: OutboxProducer<'m>,
    pub checkpoint: Checkpoint,
    /// Whether the storage has the checkpoint.
    is_saved: bool,
    phase: Phase,
    /// The uptime at which there is work on the storage.
    due_at: u64,
    limits: Limits,
    /// The most records in the next piece of a repair.
    piece_len: usize,
    /// The most records in the next round.
    round_len: usize,
    piece_kind: PieceKind,
    /// Where the latest piece of a repair starts.
    bookmark: Option<Bookmark>,
    /// The application wants the next record refused with this error.
    ordered_refusal: Option<Error>,
    /// The records before this number are partitioned again if they name a missing partition.
    repartition_end: u64,
    /// No batch is built or sent.
    is_paused: bool,
    /// No new round starts.
    is_settling: bool,
    /// While the bootstrap list leads to another cluster: when to look again.
    bootstrap_at: Option<u64>,
}

#[derive(Clone, Copy)]
enum Phase {
    Idle,
    /// For metadata or a producer ID, or for this error to pass.
    Waiting(Option<Error>),
    Sending(Flight),
    /// A record is on its way to the handler.
    Refusing {
        number: u64,
        cause: Error,
        was_declined: bool,
    },
}

/// An attempt whose batches are in the producer.
#[derive(Clone, Copy)]
struct Flight {
    gate: Gate,
    /// Whether its batches were built again for an attempt in doubt.
    is_repeat: bool,
    /// The number of its first record.
    first: u64,
    /// The number of its records.
    count: usize,
    /// How many of those records are in batches that are certainly not stored and have to be split.
    to_split: usize,
    /// If it is a probe, the end of the longer batch to restore should it be out of order.
    longer_end: Option<u64>,
    /// The latest batch that failed.
    failure: Option<Failure>,
    /// What keeps a batch back.
    cause: Option<Error>,
    /// The uptime from which the next attempt may start.
    next_at: u64,
}

/// What the stored checkpoint allows.
#[derive(Clone, Copy, PartialEq)]
enum Gate {
    Closed,
    Open,
    /// The round has been counted, so batches may also be repeated to a broker that has forgotten them.
    OpenToDuplicates,
}

/// A record of the round, from which a pass can go on.
#[derive(Clone, Copy)]
pub(super) struct Bookmark {
    pub number: u64,
    /// At or before the record.
    pub place: Place,
    /// The readable records of the round before it.
    readable: u64,
}

/// A pass over the records of a round, which builds the batches of an attempt.
pub(super) struct Fill {
    purpose: Purpose,
    /// The first record that it would add is refused with this error instead.
    ordered_refusal: Option<Error>,
    /// The readable records from the cursor on.
    readable: u64,
    first: u64,
    count: usize,
    /// Why a record that the attempt needs has not been added.
    stop: Option<Error>,
}

#[derive(Clone, Copy, PartialEq)]
enum Purpose {
    NewRound,
    NextPiece,
    /// An attempt in doubt: after a start, or to split its piece.
    Repeat(Attempt),
}

impl<'m> Forwarder<'m> {
    pub fn new(courier: OutboxProducer<'m>, limits: Limits) -> Self {
        Forwarder {
            courier,
            checkpoint: Checkpoint::NEW,
            is_saved: true,
            phase: Phase::Idle,
            due_at: 0,
            limits,
            piece_len: usize::MAX,
            round_len: usize::MAX,
            piece_kind: PieceKind::Recovered,
            bookmark: None,
            ordered_refusal: None,
            repartition_end: 0,
            is_paused: false,
            is_settling: false,
            bootstrap_at: None,
        }
    }

    /// Drops the attempt, and starts again from the checkpoint.
    pub fn restart(&mut self) {
        self.courier.clear(&mut |_| {});
        (self.phase, self.due_at, self.ordered_refusal) = (Phase::Idle, 0, None);
        self.bookmark = None;
        self.piece_len = usize::MAX;
        self.round_len = usize::MAX;
        self.piece_kind = PieceKind::Recovered;
        if self.checkpoint.round.stage == Stage::Whole {
            self.checkpoint.round.lanes.clear();
        }
    }

    /// Leaves the records of the open round to new rounds, although the cluster may have some of them.
    fn abandon_round(&mut self) {
        if self.checkpoint.round.is_open() {
            self.checkpoint.count_round();
        }
        self.checkpoint.round.close();
        self.is_saved = false;
        self.restart();
    }

    pub fn due_at(&self) -> u64 {
        self.due_at
    }

    pub fn hasten(&mut self, time: u64) {
        self.due_at = self.due_at.min(time);
    }

    pub fn is_saved(&self) -> bool {
        self.is_saved
    }

    /// Takes the news that the checkpoint is durable.
    pub fn saved(&mut self) {
        self.is_saved = true;
        if let Phase::Sending(flight) = &mut self.phase {
            flight.gate = if self.checkpoint.round.is_counted { Gate::OpenToDuplicates } else { Gate::Open };
        }
    }

    pub fn obstacle(&self) -> Option<Obstacle> {
        let cause = match self.phase {
            _ if self.is_paused => return Some(Obstacle::Paused),
            Phase::Idle | Phase::Refusing { was_declined: false, .. } => return None,
            Phase::Refusing { cause, .. } => return Some(Obstacle::Handler(cause)),
            _ if self.bootstrap_at.is_some() => return Some(Obstacle::OtherCluster),
            Phase::Waiting(cause) | Phase::Sending(Flight { cause, .. }) => cause,
        };
        let last = self.courier.cluster.last_error();
        Some(match last.filter(|error| !error.is_retriable()).or(cause).or(last)? {
            // The same code in a Produce response shows only that the metadata is out of date.
            error @ OutboxProducer::NO_SUCH_PARTITION => Obstacle::Fault(error),
            error if error.is_retriable() => Obstacle::Outage(error),
            error => Obstacle::Fault(error),
        })
    }
}

/// The network's side.
impl Forwarder<'_> {
    pub fn advance(&mut self, now: Time) -> u64 {
        let has_news = self.courier.begin(now);
        if !self.is_paused && !matches!(self.phase, Phase::Idle) && self.check_cluster() {
            self.courier.request_id();
        }
        match &mut self.phase {
            Phase::Waiting(_) if has_news => self.due_at = 0,
            Phase::Sending(flight) if flight.gate != Gate::Closed => {
                flight.cause = self.courier.review(&mut |failed| flight.note_failure(&mut self.checkpoint, failed));
                if self.courier.is_empty() {
                    // No round follows while the outbox settles, so there is nothing to linger for.
                    self.due_at = if self.is_settling { 0 } else { self.due_at.min(flight.next_at) };
                } else if self.is_paused {
                    // The clock may be wrong, so it cannot tell yet whether the round has to be counted.
                } else if flight.cause.is_some() && has_shrunk(&self.checkpoint, &self.courier, self.repartition_end) {
                    warn!("a topic has fewer partitions than before, so its waiting records are partitioned again");
                    self.abandon_round();
                } else if flight.gate == Gate::Open && self.courier.may_duplicate(now) {
                    self.checkpoint.count_round();
                    (self.is_saved, self.due_at) = (false, 0);
                } else if self.bootstrap_at.is_none() {
                    self.courier.send_batches();
                }
            }
            _ => {}
        }
        self.courier.cluster.end().min(self.due_at)
    }

    /// Returns whether the known brokers are those of the outbox's cluster. If they are another's, it keeps looking.
    fn check_cluster(&mut self) -> bool {
        let brokers = &mut self.courier.cluster.brokers;
        let Some(found) = brokers.cluster_id() else { return false };
        if self.checkpoint.cluster.is_none_or(|bound| bound == found) {
            self.bootstrap_at = None;
            return true;
        }
        if self.bootstrap_at.is_none() {
            warn!("the outbox holds its records, because the bootstrap list leads to another cluster");
        }
        if brokers.context.poll_timer(self.bootstrap_at.unwrap_or(0)).is_ready() {
            self.bootstrap_at = Some(brokers.context.after(brokers.context.config().request_timeout_ms));
            brokers.rebootstrap(ProtocolError::OtherCluster.into());
            brokers.context.wake();
        }
        false
    }
}

/// The storage's side, in the order of the calls.
impl Forwarder<'_> {
    /// Starts the work that is due, and ends an attempt whose batches have all ended. Returns whether that ends its round.
    pub fn conclude(&mut self) -> bool {
        self.due_at = NEVER;
        let Phase::Sending(flight) = self.phase else { return false };
        let Flight { first, count, to_split, failure, .. } = flight;
        if !self.courier.is_empty() {
            return false;
        }
        (self.phase, self.is_saved) = (Phase::Idle, false);
        let Checkpoint { cursor, round, damaged, .. } = &mut self.checkpoint;
        // A repair reads the round once for each lane, and sends one lane at a time. A smaller round costs less.
        if round.stage == Stage::Whole && round.lanes.len() > 1 && to_split == count {
            self.round_len = count / 2;
            round.close();
            return false;
        }
        self.round_len = usize::MAX;
        match failure {
            Some(Failure { count: 1, reason: Reason::Records(cause), .. }) if round.stage != Stage::Whole => {
                self.phase = Phase::Refusing { number: first, cause, was_declined: false };
            }
            Some(Failure { count, reason: Reason::Records(_), .. }) => self.piece_len = count.div_ceil(2),
            _ => self.piece_len = self.piece_len.saturating_mul(2),
        }
        self.piece_kind = PieceKind::Ordinary;
        if let (Stage::Repair(piece), Some(end)) = (&mut round.stage, flight.restored_end()) {
            // The broker probably has the longer batch, and can only confirm it as a whole.
            piece.end = end;
            round.refused_probes += 1;
            self.piece_len = usize::MAX;
            self.piece_kind = PieceKind::Restored;
            return false;
        }
        match (&round.stage, failure) {
            (Stage::Closed | Stage::Whole, _) => round.repair_lane(*cursor),
            (Stage::Repair(piece), Some(Failure { reason: Reason::ExceedsWindow, .. })) => {
                self.piece_kind = PieceKind::ProbeFor(piece.end);
            }
            // The attempt continues with a smaller piece. If the piece could not shrink, the round would have been counted.
            (Stage::Repair(_), Some(failure)) if failure.is_in_doubt && !round.is_counted => {}
            (Stage::Repair(piece), Some(_)) => round.repair_from(piece.start),
            (Stage::Repair(piece), None) if piece.end < round.end => round.repair_from(piece.end),
            (Stage::Repair(_), None) => {
                round.lanes.pop();
                round.repair_lane(*cursor);
            }
        }
        if !round.lanes.is_empty() {
            return false;
        }
        (*cursor, *damaged) = (round.end, damaged.wrapping_add(round.missing));
        round.close();
        true
    }

    /// The record that has to go to the handler, with the reason.
    pub fn refusal(&self) -> Option<(u64, Error)> {
        if let Phase::Refusing { number, cause, .. } = self.phase { Some((number, cause)) } else { None }
    }

    /// Takes the handler's answer, or `None` if the record has become unreadable.
    pub fn refused(&mut self, is_taken: Option<bool>, now: Time) {
        let Phase::Refusing { number, cause, was_declined } = &mut self.phase else { return };
        if is_taken == Some(false) {
            (*was_declined, self.due_at) = (true, now.uptime() + HANDLER_RETRY_MS);
            return;
        }
        let Checkpoint { cursor, round, refused, damaged, .. } = &mut self.checkpoint;
        if is_taken.is_some() {
            warn!("record {} leaves the outbox, because it is refused: {}", *number, *cause);
            *refused = refused.wrapping_add(1);
            if round.is_open() {
                round.repair_from(*number + 1);
            } else {
                (*damaged, *cursor) = (damaged.wrapping_add(*number - *cursor), *number + 1);
            }
        }
        (self.phase, self.is_saved) = (Phase::Idle, false);
    }

    /// Starts the next attempt, if the log has records before `end` and the cluster is ready for them.
    pub fn begin(&mut self, end: u64, now: Time) -> Option<Fill> {
        if !matches!(self.phase, Phase::Idle | Phase::Waiting(_)) {
            return None;
        }
        // An order that cannot be carried out now must not hit a record later.
        let ordered_refusal = self.ordered_refusal.take();
        let (round, brokers) = (&mut self.checkpoint.round, &mut self.courier.cluster.brokers);
        if self.checkpoint.cursor >= end || self.is_paused || self.is_settling && !round.is_open() {
            self.phase = Phase::Idle;
            return None;
        }
        self.phase = Phase::Waiting(None);
        brokers.expire_partition_counts(now.uptime());
        let Some(found) = brokers.cluster_id() else {
            brokers.refresh();
            return None;
        };
        let purpose = match round.attempt {
            _ if self.checkpoint.cluster.is_some_and(|bound| bound != found) => return None,
            Some(attempt) => Purpose::Repeat(attempt),
            None if !self.courier.has_id() => return None,
            None if round.is_open() => Purpose::NextPiece,
            None => {
                round.end = end;
                Purpose::NewRound
            }
        };
        if round.attempt.is_none() {
            self.piece_kind = PieceKind::Ordinary;
        }
        for layout in &mut round.layouts {
            layout.slot = None;
            layout.highest_chosen = -1;
        }
        let is_passed =
            |bookmark: &Bookmark| matches!(&round.stage, Stage::Repair(piece) if piece.start >= bookmark.number);
        self.bookmark = self.bookmark.filter(is_passed);
        let readable = self.bookmark.map_or(0, |bookmark| bookmark.readable);
        Some(Fill { purpose, ordered_refusal, readable, first: 0, count: 0, stop: None })
    }

    /// Where the pass starts, if not at the cursor.
    pub fn bookmark(&self) -> Option<Bookmark> {
        self.bookmark
    }

    /// Takes the next readable record before the [end of the attempt](super::round::Round::attempt_end).
    pub fn offer(&mut self, fill: &mut Fill, number: u64, place: Place, body: &Body<'_>) -> ControlFlow<()> {
        if matches!(&self.checkpoint.round.stage, Stage::Repair(piece) if number <= piece.start) {
            self.bookmark = Some(Bookmark { number, place, readable: fill.readable });
        }
        let Err(error) = self.add(fill, number, body) else { return ControlFlow::Continue(()) };
        if fill.count == 0 {
            fill.first = number;
        }
        let round = &mut self.checkpoint.round;
        match (fill.purpose, &mut round.stage) {
            (Purpose::Repeat(_), Stage::Whole) => fill.stop = Some(error),
            _ if fill.count == 0 => fill.stop = Some(error),
            (_, Stage::Repair(piece)) => piece.end = number,
            _ => round.end = number,
        }
        ControlFlow::Break(())
    }

    fn add(&mut self, fill: &mut Fill, number: u64, body: &Body<'_>) -> Result<(), Error> {
        // Without a layout, the record was unreadable when its round began.
        let Some(lane) = self.lane(fill.purpose, number, body)? else { return Ok(()) };
        let round = &mut self.checkpoint.round;
        let max_count = if matches!(round.stage, Stage::Repair(_)) { self.piece_len } else { self.round_len };
        if let Some(layout) =
            round.wants(number, lane).then(|| round.layouts.get_mut(usize::from(lane.topic))).flatten()
        {
            let fit = match fill.purpose {
                _ if fill.count >= max_count => return Err(Error::Full),
                Purpose::Repeat(_) => self.piece_kind.fit(),
                _ if fill.ordered_refusal.is_some() => return Err(Error::Full),
                _ => Fit::New(self.limits.lanes),
            };
            let topic = *layout.slot.insert(self.courier.topic(body.topic)?);
            self.courier.add(topic, lane.partition, body.timestamp, body.content, fit)?;
            if body.partition != Some(lane.partition) {
                layout.highest_chosen = layout.highest_chosen.max(lane.partition);
            }
            fill.first = if fill.count == 0 { number } else { fill.first };
            fill.count += 1;
        }
        fill.readable += 1;
        Ok(())
    }

    fn lane(&mut self, purpose: Purpose, number: u64, body: &Body<'_>) -> Result<Option<Lane>, Error> {
        let has_missing = self.checkpoint.round.missing > 0;
        let (layouts, hash) = (&mut self.checkpoint.round.layouts, crc32c(body.topic.as_bytes()));
        let index = layouts.iter().position(|layout| layout.hash == hash).unwrap_or(layouts.len());
        if purpose == Purpose::NewRound {
            let topic = self.courier.topic(body.topic)?;
            match layouts.get(index) {
                Some(layout) if layout.slot == Some(topic) => {}
                None if index < self.limits.topics => {
                    let (partitions, keyless) = self.courier.layout(topic)?;
                    let layout = Layout { slot: Some(topic), ..Layout::new(hash, partitions, keyless) };
                    layouts.push(layout).map_err(|_| Error::Full)?;
                }
                // The round has all of its topics, or another one with this hash.
                _ => return Err(Error::Full),
            }
        }
        let (Some(layout), Ok(topic)) = (layouts.get(index), u8::try_from(index)) else { return Ok(None) };
        // `repartition_end` is not stored, so a record's lane must not depend on it. It only admits the record to a round.
        // If the round has unreadable records, this one may never have been admitted.
        let named = body.partition.filter(|partition| *partition < layout.partitions);
        let is_undecided = purpose == Purpose::NewRound || has_missing;
        if named != body.partition && is_undecided && number >= self.repartition_end {
            return Err(OutboxProducer::NO_SUCH_PARTITION);
        }
        let by_key = || partition_for_key(body.key()?, layout.partitions as usize);
        let partition = named.or_else(by_key).unwrap_or(layout.keyless);
        Ok(Some(Lane { topic, partition }))
    }

    /// Seals the batches, which then wait for the checkpoint to be saved. The log ends at `end`.
    pub fn end(&mut self, fill: &Fill, end: u64, now: Time) {
        if let Some(error) = fill.stop {
            return self.stop(fill, error);
        }
        let (checkpoint, courier) = (&mut self.checkpoint, &mut self.courier);
        let missing = checkpoint.round.attempt_end().saturating_sub(checkpoint.cursor + fill.readable);
        if missing > checkpoint.round.missing {
            warn!("{} records of the outbox are damaged, and are skipped", missing - checkpoint.round.missing);
            checkpoint.round.missing = missing;
        }
        match fill.purpose {
            // The piece's records are gone, so it can no longer show whether the records after it are stored.
            Purpose::Repeat(_) if fill.count == 0 && checkpoint.round.attempt_end() < checkpoint.round.end => {
                checkpoint.count_round();
                self.due_at = 0;
            }
            _ if fill.count == 0 => self.due_at = 0,
            Purpose::Repeat(_) if missing > 0 && checkpoint.round.stage != Stage::Whole => {
                courier.clear(&mut |_| {});
                self.renounce_attempt();
                return self.reopen_piece();
            }
            Purpose::Repeat(attempt) => {
                courier.seal_as_before(attempt.numbers(), attempt.started_at, attempt.started_uptime, now);
                if self.piece_kind == PieceKind::Restored {
                    courier.rule_out_probes();
                }
                if courier.may_duplicate(now) {
                    checkpoint.count_round();
                }
            }
            Purpose::NewRound | Purpose::NextPiece => {
                let Some(numbers) = courier.seal(now) else { return self.stop(fill, Error::Full) };
                let (round, started_at) = (&mut checkpoint.round, now.unix_ms.unwrap_or(-1));
                round.attempt = Some(Attempt {
                    producer_id: numbers.producer_id,
                    epoch: numbers.epoch,
                    started_at,
                    started_uptime: Some(now.uptime()),
                });
                if !round.is_open() {
                    round.stage = Stage::Whole;
                }
                checkpoint.cluster = courier.cluster.brokers.cluster_id();
            }
        }
        // Also before a repeat: a torn checkpoint can be readable now and not later.
        self.is_saved &= fill.count == 0;
        let has_more = checkpoint.round.end < end || checkpoint.round.stage != Stage::Whole;
        let next_at = if has_more { 0 } else { now.uptime() + u64::from(courier.config().linger_ms) };
        self.phase = Phase::Sending(Flight {
            gate: Gate::Closed,
            is_repeat: matches!(fill.purpose, Purpose::Repeat(_)),
            first: fill.first,
            count: fill.count,
            to_split: 0,
            longer_end: self.piece_kind.longer_end(checkpoint),
            failure: None,
            cause: None,
            next_at,
        });
    }

    /// Gives up an attempt that cannot start.
    fn stop(&mut self, fill: &Fill, error: Error) {
        self.courier.clear(&mut |_| {});
        match fill.purpose {
            // The round's layouts cannot change, so only a new round can wait for the partition.
            _ if error == OutboxProducer::NO_SUCH_PARTITION && self.checkpoint.round.is_open() => {
                return self.abandon_round();
            }
            Purpose::Repeat(_) => {
                warn!("the outbox cannot build the batches that it has sent before its start: {}", error);
                self.renounce_attempt();
            }
            // The batches wait for a producer ID.
            _ if fill.count > 0 => {}
            _ => match fill.ordered_refusal {
                Some(cause) => {
                    (self.phase, self.due_at) = (Phase::Refusing { number: fill.first, cause, was_declined: false }, 0);
                }
                None => {
                    self.phase = Phase::Waiting(Some(error).filter(|error| *error != Error::Full));
                    self.courier.cluster.brokers.refresh();
                }
            },
        }
        self.reopen_piece();
    }

    /// Counts the round, and makes sure that the attempt's numbers are not used again.
    fn renounce_attempt(&mut self) {
        self.checkpoint.count_round();
        self.checkpoint.round.attempt = None;
        self.is_saved = false;
        self.due_at = 0;
    }

    /// Leaves the records of an attempt that has not started to the next one.
    fn reopen_piece(&mut self) {
        let round = &mut self.checkpoint.round;
        match round.stage {
            Stage::Repair(ref piece) => round.repair_from(piece.start),
            Stage::Closed | Stage::Whole => round.close(),
        }
    }
}

/// What the application orders.
impl Forwarder<'_> {
    pub fn set_paused(&mut self, is_paused: bool) {
        if core::mem::replace(&mut self.is_paused, is_paused) == is_paused {
            return;
        }
        self.due_at = 0;
        // A repeated batch's age was computed from the wall clock, which may have been corrected during the pause.
        let is_repeat = matches!(self.phase, Phase::Sending(Flight { is_repeat: true, .. }));
        if !is_paused && is_repeat && self.courier.config().log_append_time && !self.courier.is_empty() {
            self.restart();
        }
    }

    pub fn set_settling(&mut self, is_settling: bool) {
        if core::mem::replace(&mut self.is_settling, is_settling) != is_settling {
            self.due_at = 0;
        }
    }

    /// Drops the records before a number.
    pub fn drop_before(&mut self, number: u64) {
        let round = &self.checkpoint.round;
        let cuts_piece = matches!(&round.stage, Stage::Repair(piece) if piece.start < number && number < round.end);
        if cuts_piece && round.attempt.is_some() {
            self.renounce_attempt();
        }
        let Checkpoint { cursor, dropped, round, .. } = &mut self.checkpoint;
        warn!("the outbox is full, and drops {} records", number - *cursor);
        round.dropped += number - *cursor;
        self.bookmark = None;
        (*dropped, *cursor, self.is_saved) = (dropped.wrapping_add(number - *cursor), number, false);
        if number >= round.end {
            round.close();
            self.restart();
        }
    }

    /// Forwards to another cluster from now on, or to the next that answers.
    pub fn bind(&mut self, cluster: Option<u32>) {
        if self.checkpoint.cluster != cluster {
            // Its numbers may be another producer's there.
            self.abandon_round();
            self.checkpoint.cluster = cluster;
            self.bootstrap_at = None;
        }
    }

    /// Lets the records before a number leave a partition that their topic lacks.
    pub fn repartition_before(&mut self, number: u64) {
        self.repartition_end = number;
        self.due_at = 0;
    }

    /// Refuses the record that a fault holds back. Returns whether the fault belongs to a record.
    pub fn refuse_next(&mut self) -> bool {
        let (Phase::Waiting(Some(cause)) | Phase::Sending(Flight { cause: Some(cause), .. })) = self.phase else {
            return false;
        };
        if self.obstacle() != Some(Obstacle::Fault(cause)) {
            return false;
        }
        if let Phase::Sending(flight) = &mut self.phase {
            // The lane that fails last is repaired first.
            let mut failed = |failed: &Failure| flight.note_failure(&mut self.checkpoint, failed);
            self.courier.clear_unless(Some(cause), &mut failed);
            self.courier.clear(&mut failed);
            // A lane in doubt would start with a piece in the round's epoch, and not with the refusal.
            if self.checkpoint.round.in_doubt.is_some() && self.checkpoint.round.stage == Stage::Whole {
                self.checkpoint.count_round();
                self.checkpoint.round.in_doubt = None;
            }
        }
        (self.ordered_refusal, self.due_at) = (Some(cause), 0);
        true
    }
}

/// Whether the attempt waits for a missing partition that the outbox may have chosen itself, or is allowed to replace.
fn has_shrunk(checkpoint: &Checkpoint, courier: &OutboxProducer<'_>, repartition_end: u64) -> bool {
    checkpoint.round.layouts.iter().any(|layout| {
        let highest = if checkpoint.cursor < repartition_end { i32::MAX } else { layout.highest_chosen };
        layout.slot.is_some_and(|topic| courier.waits_for_missing_partition(topic, highest))
    })
}

impl Flight {
    /// The end of the longer batch that has to follow, because the attempt was a probe and is out of order.
    fn restored_end(&self) -> Option<u64> {
        self.longer_end.filter(|_| self.failure.is_some_and(|failure| failure.reason == Reason::OutOfOrder))
    }

    /// Notes a failed batch. A batch in doubt is either split within its epoch, or its round counts as possible duplicates.
    fn note_failure(&mut self, checkpoint: &mut Checkpoint, failure: &Failure) {
        self.failure = Some(*failure);
        let round = &mut checkpoint.round;
        let is_whole = round.stage == Stage::Whole;
        if is_whole {
            round.add_repair(failure.topic, failure.partition);
        }
        if !failure.is_in_doubt {
            // Single records cannot shrink, so smaller rounds would not help them.
            if failure.is_too_large() && failure.count > 1 {
                self.to_split += failure.count;
            }
            return;
        }
        let keeps_epoch = match failure.reason {
            Reason::Records(_) => failure.count > 1 && !round.is_counted,
            Reason::ExceedsWindow => true,
            Reason::OutOfOrder => self.longer_end.is_some(),
            Reason::Producer | Reason::Withdrawn => false,
        };
        if !keeps_epoch {
            checkpoint.count_round();
        } else if is_whole {
            round.in_doubt = round.attempt;
        }
    }
}
