//! Forwards the log's records in rounds, by the rules in `round.rs`.
//!
//! The forwarder does no I/O on the storage: the outbox reads the records for it, and saves its checkpoint. Each attempt at
//! a round passes through these modules in order:
//!
//! 1. `build` fills the producer's batches, seals them, and puts the attempt into the checkpoint.
//! 2. `send` sends the batches once that checkpoint is durable, and collects their failures.
//! 3. `outcome` moves the cursor, plans a repair, or refuses a record.
//!
//! `control` has the application's commands, such as pausing.

mod build;
mod control;
mod outcome;
mod send;

use super::checkpoint::Checkpoint;
use super::log::LogPosition;
use super::obstacle::Obstacle;
use super::probe::RepairPieceKind;
use super::round::{RoundLimits, RoundStage};
use crate::error::Error;
use crate::platform::StdOnly;
use crate::producer::{BatchFailure, OutboxProducer};
use crate::slot::TopicSlot;

/// The state machine that moves records from the log to the cluster.
pub(super) struct OutboxForwarder<'m> {
    pub producer: OutboxProducer<'m>,
    pub checkpoint: Checkpoint,
    is_checkpoint_saved: bool,
    /// The number of records that were skipped as damaged since the last report.
    unreported_damage: u64,
    phase: ForwarderPhase,
    /// The uptime at which the forwarder next needs the outbox to read records or to save the checkpoint.
    work_due_at: u64,
    limits: RoundLimits,
    /// The most records in the next piece of a repair.
    max_piece_records: usize,
    /// The most records in the next round.
    max_round_records: usize,
    piece_kind: RepairPieceKind,
    /// Where the latest piece of a repair starts.
    resume_point: Option<RepairResumePoint>,
    /// The topic and the partition of the record that the latest attempt needed, but could not add.
    unadded_destination: StdOnly<(TopicSlot, Option<i32>)>,
    /// The application has asked for the next record to be refused with this error.
    requested_refusal: Option<Error>,
    /// A record before this number that names a nonexistent partition is forwarded as if it named none.
    repartition_end: u64,
    /// The application is flushing the records before this number, so their rounds do not linger.
    flush_end: u64,
    /// Whether building and sending batches is suspended.
    is_paused: bool,
    /// Whether the outbox is settling: it finishes the open round, but starts no new one.
    is_settling: bool,
    /// Whether metadata has arrived while the next attempt has been waiting. Older metadata may lack a new partition.
    is_metadata_fresh: bool,
    /// When to bootstrap again. It is `Some` while the bootstrap list leads to another cluster.
    rebootstrap_at: Option<u64>,
}

/// What the forwarder is doing.
#[derive(Clone, Copy)]
enum ForwarderPhase {
    Idle,
    /// The next attempt waits for metadata or a producer ID, or for this error to clear.
    Waiting(Option<Error>),
    Sending(InFlightAttempt),
    /// A refused record has to be passed to the handler.
    Refusing {
        number: u64,
        cause: Error,
        was_declined: bool,
    },
}

/// An attempt whose batches are in the producer.
#[derive(Clone, Copy)]
struct InFlightAttempt {
    permission: SendPermission,
    /// Whether the batches were rebuilt for an attempt in doubt.
    is_resend_in_old_epoch: bool,
    /// The number of the first record.
    first_record: u64,
    record_count: usize,
    /// How many of the records are in batches that were too large, can be split, and are certainly not stored.
    records_to_split: usize,
    /// If the attempt is a probe, the record number at which the original batch ends. That batch is restored if the broker
    /// refuses the probe as out of order.
    restorable_end: Option<u64>,
    /// The latest batch that failed.
    last_failure: Option<BatchFailure>,
    /// The error that keeps a batch from being sent or stored.
    blocking_error: Option<Error>,
    /// The uptime from which the next attempt may start.
    next_attempt_at: u64,
}

/// What the stored checkpoint allows the producer to send.
#[derive(Clone, Copy, PartialEq)]
enum SendPermission {
    /// The checkpoint with the attempt is not durable yet.
    Nothing,
    /// A batch may be sent as long as the broker would recognize a duplicate.
    WithoutDuplicates,
    /// The round counts as possible duplicates, so a batch may be sent again even if the broker has forgotten the producer.
    WithDuplicates,
}

/// A record of the round from which reading can resume, so that a repair does not read the whole round for each piece.
#[derive(Clone, Copy)]
pub(super) struct RepairResumePoint {
    pub number: u64,
    /// A position at or before the record.
    pub position: LogPosition,
    /// The number of the round's readable records before this one.
    readable_before: u64,
}

/// The result of passing a refused record to the handler.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum RefusalHandlerOutcome {
    /// The record may leave the outbox.
    Accepted,
    /// The record stays, and is passed to the handler again later.
    Declined,
    /// The record has become unreadable, so the handler was not called.
    Unreadable,
}

impl<'m> OutboxForwarder<'m> {
    pub fn new(producer: OutboxProducer<'m>, limits: RoundLimits) -> Self {
        OutboxForwarder {
            producer,
            checkpoint: Checkpoint::NEW,
            is_checkpoint_saved: true,
            unreported_damage: 0,
            phase: ForwarderPhase::Idle,
            work_due_at: 0,
            limits,
            max_piece_records: usize::MAX,
            max_round_records: usize::MAX,
            piece_kind: RepairPieceKind::FromCheckpoint,
            resume_point: None,
            unadded_destination: StdOnly::NONE,
            requested_refusal: None,
            repartition_end: 0,
            flush_end: 0,
            is_paused: false,
            is_settling: false,
            is_metadata_fresh: false,
            rebootstrap_at: None,
        }
    }

    /// Discards the producer's batches, and starts again from the checkpoint.
    pub fn restart_from_checkpoint(&mut self) {
        self.discard_batches();
        self.phase = ForwarderPhase::Idle;
        self.work_due_at = 0;
        self.requested_refusal = None;
        self.resume_point = None;
        self.max_piece_records = usize::MAX;
        self.max_round_records = usize::MAX;
        self.piece_kind = RepairPieceKind::FromCheckpoint;
        if self.checkpoint.round.stage == RoundStage::Whole {
            self.checkpoint.round.lanes_to_repair.clear();
        }
    }

    fn discard_batches(&mut self) {
        self.producer.withdraw_batches(&mut |_| {});
    }

    /// Closes the open round, so that new rounds send its records again. The cluster may have some of those records, so they are
    /// counted as possible duplicates.
    fn abandon_round(&mut self) {
        if self.checkpoint.round.is_open() {
            self.checkpoint.count_round_as_duplicates();
        }
        self.checkpoint.round.close();
        self.is_checkpoint_saved = false;
        self.restart_from_checkpoint();
    }

    /// Counts the round as possible duplicates, and makes sure that none of its epochs is used again.
    fn abandon_attempt(&mut self) {
        self.checkpoint.count_round_as_duplicates();
        self.checkpoint.round.attempt = None;
        self.checkpoint.round.whole_attempt_in_doubt = None;
        self.is_checkpoint_saved = false;
        self.work_due_at = 0;
    }

    pub fn take_unreported_damage(&mut self) -> u64 {
        core::mem::take(&mut self.unreported_damage)
    }

    pub fn work_due_at(&self) -> u64 {
        self.work_due_at
    }

    /// Makes the outbox's next work on the storage due no later than `uptime`.
    pub fn schedule_storage_work(&mut self, uptime: u64) {
        self.work_due_at = self.work_due_at.min(uptime);
    }

    pub fn is_checkpoint_saved(&self) -> bool {
        self.is_checkpoint_saved
    }

    /// Allows the attempt's batches to be sent, because the checkpoint is durable.
    pub fn on_checkpoint_saved(&mut self) {
        self.is_checkpoint_saved = true;
        if let ForwarderPhase::Sending(in_flight) = &mut self.phase {
            in_flight.permission = if self.checkpoint.round.is_counted_as_duplicates {
                SendPermission::WithDuplicates
            } else {
                SendPermission::WithoutDuplicates
            };
        }
    }

    /// Where reading for the next attempt starts, if not at the cursor.
    pub fn resume_point(&self) -> Option<RepairResumePoint> {
        self.resume_point
    }

    /// Whether a bug may have corrupted the producer, so that the outcomes of its batches cannot be trusted.
    pub fn is_corrupt(&self) -> bool {
        self.producer.cluster.brokers.context.are_tables_corrupt()
    }

    /// The topic of the record or the batch that forwarding waits for, and its partition if that is known.
    #[cfg(feature = "std")]
    pub fn blocked_destination(&self) -> Option<(TopicSlot, Option<i32>)> {
        match self.phase {
            ForwarderPhase::Waiting(_) => self.unadded_destination.get().copied(),
            ForwarderPhase::Sending(in_flight) => self.producer.destination_blocked_by(in_flight.blocking_error?),
            ForwarderPhase::Idle | ForwarderPhase::Refusing { .. } => None,
        }
    }

    /// Whether records are held up although no broker has anything left to answer.
    pub fn is_stalled(&self) -> bool {
        let is_held_up = match self.phase {
            ForwarderPhase::Idle => false,
            ForwarderPhase::Waiting(_) | ForwarderPhase::Refusing { .. } => true,
            ForwarderPhase::Sending(_) => !self.producer.is_empty(),
        };
        let brokers = &self.producer.cluster.brokers;
        let is_step_due = brokers.context.next_step_at() <= brokers.context.now();
        is_held_up && !is_step_due && !brokers.has_busy_socket()
    }

    pub fn obstacle(&self) -> Option<Obstacle> {
        let blocking_error = match self.phase {
            _ if self.is_corrupt() => return Some(Obstacle::Fault(Error::Internal)),
            _ if self.is_paused => return Some(Obstacle::Paused),
            ForwarderPhase::Idle | ForwarderPhase::Refusing { was_declined: false, .. } => return None,
            ForwarderPhase::Refusing { cause, .. } => return Some(Obstacle::Handler(cause)),
            _ if self.rebootstrap_at.is_some() => return Some(Obstacle::OtherCluster),
            ForwarderPhase::Waiting(error) => error,
            ForwarderPhase::Sending(InFlightAttempt { blocking_error, .. }) => blocking_error,
        };
        let cluster_error = self.producer.cluster.last_error();
        let fatal_cluster_error = cluster_error.filter(|error| !error.is_retriable());
        let error = fatal_cluster_error.or(blocking_error).or(cluster_error)?;
        // This error is a fault although it is retriable, because it means that the metadata lacks the partition. The same code
        // in a Produce response shows only that the metadata is out of date.
        let is_partition_missing = error == OutboxProducer::NO_SUCH_PARTITION;
        if error.is_retriable() && !is_partition_missing {
            Some(Obstacle::Outage(error))
        } else {
            Some(Obstacle::Fault(error))
        }
    }
}
