//! Decides what follows an attempt whose batches have all ended: the next round, the next piece of a repair, or the refusal
//! of a record.

use super::{ForwarderPhase, InFlightAttempt, OutboxForwarder, RefusalHandlerOutcome};
use crate::error::Error;
use crate::outbox::checkpoint::Checkpoint;
use crate::outbox::probe::RepairPieceKind;
use crate::outbox::round::RoundStage;
use crate::producer::{BatchFailure, OutboxFailureReason};
use crate::time::{NEVER, Time};

/// How long to wait before a refused record is passed again to a handler that has declined it.
const HANDLER_RETRY_MS: u64 = 1000;

impl OutboxForwarder<'_> {
    /// Clears the work deadline, and finishes the attempt if all of its batches have ended. Returns whether that completes
    /// the round, which moves the cursor.
    pub fn finish_attempt(&mut self) -> bool {
        self.work_due_at = NEVER;
        let ForwarderPhase::Sending(attempt) = self.phase else { return false };
        if !self.producer.is_empty() {
            return false;
        }
        self.phase = ForwarderPhase::Idle;
        self.is_checkpoint_saved = false;

        // If all batches were too large, halve the round. That costs less than a repair, which reads the round once for each lane
        // and sends one lane at a time.
        let round = &mut self.checkpoint.round;
        let are_all_too_large = attempt.records_to_split == attempt.record_count;
        if round.stage == RoundStage::Whole && round.lanes_to_repair.len() > 1 && are_all_too_large {
            self.max_round_records = attempt.record_count / 2;
            round.close();
            return false;
        }
        self.max_round_records = usize::MAX;
        self.resize_piece_or_refuse(&attempt);

        self.piece_kind = RepairPieceKind::Ordinary;
        let round = &mut self.checkpoint.round;
        if let (RoundStage::Repair(piece), Some(end)) = (&mut round.stage, attempt.batch_end_to_restore()) {
            // The broker probably has the original batch, and can only confirm it as a whole.
            piece.end = end;
            round.refused_probes += 1;
            self.max_piece_records = usize::MAX;
            self.piece_kind = RepairPieceKind::RestoredBatch;
            return false;
        }
        self.select_next_repair_piece(&attempt);
        if attempt.has_failed_for(OutboxFailureReason::NeedsProbe) {
            self.checkpoint.round.probed_batch_end = self.checkpoint.round.attempt_end();
            self.piece_kind = RepairPieceKind::Probe;
        }
        // The broker can confirm a batch in doubt only as a whole, so the refusal of another batch must not shorten it.
        // A batch that was itself refused must still shrink.
        if self.checkpoint.round.attempt.is_some() && !attempt.has_refused_records() {
            self.max_piece_records = usize::MAX;
        }

        let Checkpoint { cursor, round, damaged, .. } = &mut self.checkpoint;
        if !round.lanes_to_repair.is_empty() {
            return false;
        }
        *cursor = round.end;
        *damaged = damaged.wrapping_add(round.unreadable_records);
        self.unreported_damage += round.unreadable_records;
        round.close();
        true
    }

    /// Halves the next piece if the broker has refused records, and doubles it after a success. If the refused batch was a repair's
    /// piece with a single record, that record is scheduled for the handler instead.
    fn resize_piece_or_refuse(&mut self, attempt: &InFlightAttempt) {
        let is_whole_round = self.checkpoint.round.stage == RoundStage::Whole;
        match attempt.last_failure {
            Some(BatchFailure { record_count: 1, reason: OutboxFailureReason::RecordsRefused(cause), .. })
                if !is_whole_round =>
            {
                self.phase = ForwarderPhase::Refusing { number: attempt.first_record, cause, was_declined: false };
            }
            Some(BatchFailure { record_count: count, reason: OutboxFailureReason::RecordsRefused(_), .. }) => {
                self.max_piece_records = count.div_ceil(2)
            }
            Some(_) => {}
            None => self.max_piece_records = self.max_piece_records.saturating_mul(2),
        }
    }

    /// Selects the lane and the range of records that the repair sends next. If nothing is left to repair, the round ends up
    /// without lanes.
    fn select_next_repair_piece(&mut self, attempt: &InFlightAttempt) {
        let Checkpoint { cursor, round, .. } = &mut self.checkpoint;
        let RoundStage::Repair(piece) = &round.stage else { return round.start_lane_repair(*cursor) };
        match &attempt.last_failure {
            Some(failure) if attempt.continues_in_epoch(failure) => {}
            Some(_) => round.repair_from(piece.start),
            None if piece.end < round.end => round.repair_from(piece.end),
            None => {
                round.lanes_to_repair.pop();
                round.start_lane_repair(*cursor);
            }
        }
    }

    /// The number of the record that has to be passed to the handler, and why it was refused.
    pub fn pending_refusal(&self) -> Option<(u64, Error)> {
        match self.phase {
            ForwarderPhase::Refusing { number, cause, .. } => Some((number, cause)),
            _ => None,
        }
    }

    /// Moves past the refused record, or schedules another try if the handler has declined it.
    pub fn on_handler_outcome(&mut self, outcome: RefusalHandlerOutcome, now: Time) {
        let ForwarderPhase::Refusing { number, cause, was_declined } = &mut self.phase else { return };
        if outcome == RefusalHandlerOutcome::Declined {
            *was_declined = true;
            self.work_due_at = now.uptime() + HANDLER_RETRY_MS;
            return;
        }
        if outcome == RefusalHandlerOutcome::Accepted {
            warn!("record {} leaves the outbox, because it is refused: {}", *number, *cause);
            let Checkpoint { cursor, round, refused, damaged, .. } = &mut self.checkpoint;
            *refused = refused.wrapping_add(1);
            if round.is_open() {
                round.repair_from(*number + 1);
            } else {
                // Any records between the cursor and the refused one were unreadable.
                let skipped = *number - *cursor;
                *damaged = damaged.wrapping_add(skipped);
                self.unreported_damage += skipped;
                *cursor = *number + 1;
            }
        }
        self.producer.invalid_records.remove(*number);
        self.phase = ForwarderPhase::Idle;
        self.is_checkpoint_saved = false;
    }
}

impl InFlightAttempt {
    /// Whether the broker has refused the records of the latest batch that failed.
    fn has_refused_records(&self) -> bool {
        self.last_failure.is_some_and(|failure| matches!(failure.reason, OutboxFailureReason::RecordsRefused(_)))
    }

    /// The record number at which the original batch ends, if the attempt was a probe that the broker refused as out of order.
    fn batch_end_to_restore(&self) -> Option<u64> {
        self.restorable_end.filter(|_| self.has_failed_for(OutboxFailureReason::OriginalMayBeStored))
    }

    fn has_failed_for(&self, reason: OutboxFailureReason) -> bool {
        self.last_failure.is_some_and(|failure| failure.reason == reason)
    }
}
