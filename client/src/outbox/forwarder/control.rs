//! The application's commands to the forwarder: pausing, settling, disconnecting, dropping, binding, repartitioning and
//! refusing.

use super::{ForwarderPhase, InFlightAttempt, OutboxForwarder};
use crate::error::Error;
use crate::outbox::checkpoint::Checkpoint;
use crate::outbox::obstacle::Obstacle;
use crate::outbox::round::RoundStage;
use crate::producer::BatchFailure;

impl OutboxForwarder<'_> {
    pub fn set_paused(&mut self, is_paused: bool) {
        if self.is_paused == is_paused {
            return;
        }
        self.is_paused = is_paused;
        self.work_due_at = 0;
        // A repeated batch's age was computed from the wall clock, which may have been corrected during the pause. Rebuilding the
        // batch computes its age again.
        let is_repeat =
            matches!(self.phase, ForwarderPhase::Sending(InFlightAttempt { is_resend_in_old_epoch: true, .. }));
        let may_have_wrong_age = is_repeat && !self.producer.is_empty();
        if !is_paused && may_have_wrong_age {
            self.restart_from_checkpoint();
        }
    }

    pub fn set_settling(&mut self, is_settling: bool) {
        if self.is_settling != is_settling {
            self.is_settling = is_settling;
            self.work_due_at = 0;
        }
    }

    /// Ends the lingering of the records before `number`.
    pub fn flush_before(&mut self, number: u64) {
        self.flush_end = number;
        self.producer.end_long_pauses();
        self.work_due_at = 0;
    }

    /// Gives up all connections, and forgets an outage.
    pub fn disconnect(&mut self) {
        self.producer.disconnect();
        self.producer.invalid_records.clear();
        if let ForwarderPhase::Sending(in_flight) = &mut self.phase {
            in_flight.blocking_error.take_if(|error| matches!(error, Error::Network(_) | Error::TimedOut));
        }
    }

    /// Drops the records before `number`, to make room in a full outbox.
    pub fn drop_records_before(&mut self, number: u64) {
        // All pieces of one epoch must start with the same record, so dropping the start of a piece ends the attempt.
        let round = &self.checkpoint.round;
        let cuts_piece =
            matches!(&round.stage, RoundStage::Repair(piece) if piece.start < number && number < round.end);
        if cuts_piece && round.attempt.is_some() {
            self.abandon_attempt();
        }
        let Checkpoint { cursor, dropped, round, .. } = &mut self.checkpoint;
        let count = number - *cursor;
        warn!("the outbox is full, and drops {} records", count);
        round.dropped_in_flight += count;
        *dropped = dropped.wrapping_add(count);
        *cursor = number;
        self.resume_point = None;
        self.is_checkpoint_saved = false;
        if number >= round.end {
            round.close();
            self.restart_from_checkpoint();
        }
    }

    /// Forwards only to the cluster whose ID has this hash, or with `None` to the next cluster that answers.
    pub fn bind_to_cluster(&mut self, cluster: Option<u32>) {
        if self.checkpoint.bound_cluster_hash != cluster {
            // In the other cluster, the round's producer ID may belong to another producer.
            self.abandon_round();
            self.checkpoint.bound_cluster_hash = cluster;
            self.rebootstrap_at = None;
        }
    }

    /// Allows each record before `number` that names a nonexistent partition to be forwarded as if it named none.
    pub fn repartition_before(&mut self, number: u64) {
        self.repartition_end = number;
        self.work_due_at = 0;
    }

    /// Schedules the refusal of the record that an `Obstacle::Fault` holds back. Returns `false` if there is no fault, or if the
    /// fault is not specific to a record.
    pub fn refuse_blocked_record(&mut self) -> bool {
        let cause = match self.phase {
            ForwarderPhase::Waiting(Some(cause)) => cause,
            ForwarderPhase::Sending(InFlightAttempt { blocking_error: Some(cause), .. }) => cause,
            _ => return false,
        };
        if self.obstacle() != Some(Obstacle::Fault(cause)) {
            return false;
        }
        if let ForwarderPhase::Sending(in_flight) = &mut self.phase {
            // The blocked batches are withdrawn last, because the lane that fails last is repaired first.
            let mut on_failure = |failure: &BatchFailure| in_flight.on_batch_failed(&mut self.checkpoint, failure);
            self.producer.withdraw_batches_except(Some(cause), &mut on_failure);
            self.producer.withdraw_batches(&mut on_failure);
            // The repair of a lane in doubt would first resend a piece in the round's epoch, instead of refusing the record. So
            // give up that epoch, and count the round as possible duplicates.
            let round = &self.checkpoint.round;
            if round.whole_attempt_in_doubt.is_some() && round.stage == RoundStage::Whole {
                self.checkpoint.count_round_as_duplicates();
                self.checkpoint.round.whole_attempt_in_doubt = None;
            }
        }
        self.requested_refusal = Some(cause);
        self.work_due_at = 0;
        true
    }
}
