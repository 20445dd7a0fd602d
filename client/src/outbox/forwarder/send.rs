//! The forwarder's work on the network: it sends the batches of an attempt, and records which of them fail.

use super::{ForwarderPhase, InFlightAttempt, OutboxForwarder, SendPermission};
use crate::error::ProtocolError;
use crate::outbox::checkpoint::Checkpoint;
use crate::outbox::round::RoundStage;
use crate::producer::{BatchFailure, OutboxFailureReason};
use crate::time::Time;

impl OutboxForwarder<'_> {
    /// Runs one step, and returns the uptime at which the next step or the work on the storage is due.
    pub fn advance(&mut self, now: Time) -> u64 {
        let has_new_metadata_or_id = self.producer.begin_step(now);
        if !self.is_paused && !matches!(self.phase, ForwarderPhase::Idle) {
            let is_right_cluster = self.verify_cluster_or_rebootstrap();
            // After a start, the request goes out together with Metadata. If that reveals another cluster, the ID is never used.
            if is_right_cluster || self.producer.cluster.brokers.is_first_bootstrap() {
                self.producer.request_producer_id();
            }
        }
        match self.phase {
            ForwarderPhase::Waiting(_) if has_new_metadata_or_id => {
                self.is_metadata_fresh |= self.producer.cluster.brokers.has_new_metadata();
                self.work_due_at = 0;
            }
            _ => self.collect_outcomes_and_send(now),
        }
        // Records that the broker has named as invalid may be valid by the time the obstacle clears.
        if self.obstacle().is_some() {
            self.producer.invalid_records.clear();
        }
        self.producer.cluster.end_step().min(self.work_due_at)
    }

    /// Collects the outcomes of the attempt in flight, and sends its remaining batches if the stored checkpoint allows that.
    fn collect_outcomes_and_send(&mut self, now: Time) {
        let ForwarderPhase::Sending(in_flight) = &mut self.phase else { return };
        if in_flight.permission == SendPermission::Nothing {
            return;
        }
        let mut on_failure = |failure: &BatchFailure| in_flight.on_batch_failed(&mut self.checkpoint, failure);
        in_flight.blocking_error = self.producer.free_finished_batches(&mut on_failure);
        let InFlightAttempt { permission, blocking_error, next_attempt_at, .. } = *in_flight;

        if self.producer.is_empty() {
            // No round follows while the outbox settles, so there is nothing to linger for. A flush waits for the checkpoint.
            let is_awaited = self.is_settling || self.checkpoint.cursor < self.flush_end;
            self.schedule_storage_work(if is_awaited { 0 } else { next_attempt_at });
        } else if self.is_paused {
            // Nothing is sent during a pause. The clock may be wrong then, so the check for possible duplicates waits too.
        } else if blocking_error.is_some() && self.should_repartition_round() {
            warn!("a topic has fewer partitions than before, so its waiting records are partitioned again");
            self.abandon_round();
        } else if permission == SendPermission::WithoutDuplicates && self.producer.could_resend_duplicate(now) {
            self.checkpoint.count_round_as_duplicates();
            self.is_checkpoint_saved = false;
            self.work_due_at = 0;
        } else if self.rebootstrap_at.is_none() {
            self.producer.send_sealed_batches();
        }
    }

    /// Whether the attempt waits for a partition that no longer exists, and the outbox may choose another. It may do so if it may
    /// have chosen the partition itself, or if the application has called `repartition`.
    fn should_repartition_round(&self) -> bool {
        let can_replace_any = self.checkpoint.cursor < self.repartition_end;
        self.checkpoint.round.topics.iter().any(|topic| {
            let highest = if can_replace_any { i32::MAX } else { topic.highest_chosen_partition };
            topic.slot.is_some_and(|slot| self.producer.waits_for_missing_partition(slot, highest))
        })
    }

    /// Returns whether the known brokers belong to the cluster that the outbox is bound to. While they belong to another
    /// cluster, it bootstraps again at intervals.
    fn verify_cluster_or_rebootstrap(&mut self) -> bool {
        let brokers = &mut self.producer.cluster.brokers;
        let Some(found) = brokers.cluster_id() else { return false };
        if self.checkpoint.accepts_cluster(found) {
            self.rebootstrap_at = None;
            return true;
        }
        if self.rebootstrap_at.is_none() {
            warn!("the outbox holds its records, because the bootstrap list leads to another cluster");
        }
        if brokers.context.poll_timer(self.rebootstrap_at.unwrap_or(0)).is_ready() {
            self.rebootstrap_at = Some(brokers.context.time_after_ms(brokers.context.config().request_timeout_ms));
            brokers.rebootstrap(ProtocolError::OtherCluster.into());
            brokers.context.wake_now();
        }
        false
    }
}

impl InFlightAttempt {
    /// Records a failed batch, and schedules its lane for repair if the attempt covers the whole round. If the broker may have
    /// stored the batch, either the batch is split within its epoch, or the round is counted as possible duplicates.
    pub(super) fn on_batch_failed(&mut self, checkpoint: &mut Checkpoint, failure: &BatchFailure) {
        self.last_failure = Some(*failure);
        let round = &mut checkpoint.round;
        let is_whole_round = round.stage == RoundStage::Whole;
        if is_whole_round {
            round.add_lane_to_repair(failure.topic, failure.partition);
        }
        if !failure.is_in_doubt {
            // A single record cannot be split, so a smaller round would not help it.
            if failure.is_too_large() && failure.record_count > 1 {
                self.records_to_split += failure.record_count;
            }
            return;
        }
        if !self.continues_in_epoch(failure) {
            checkpoint.count_round_as_duplicates();
        } else if is_whole_round {
            round.whole_attempt_in_doubt = round.attempt;
        }
    }

    /// Whether the batch is in doubt, and a piece of another size in the same epoch may show whether it is stored.
    pub(super) fn continues_in_epoch(&self, failure: &BatchFailure) -> bool {
        let has_other_piece = match failure.reason {
            OutboxFailureReason::RecordsRefused(_) => failure.record_count > 1,
            OutboxFailureReason::NeedsProbe => true,
            OutboxFailureReason::OriginalMayBeStored => self.restorable_end.is_some(),
            OutboxFailureReason::SequenceMismatch | OutboxFailureReason::Withdrawn => false,
        };
        failure.is_in_doubt && has_other_piece
    }
}
