//! Seals the batches of a round: closes them, and gives all of them the same producer ID and epoch, and sequence number 0.
//!
//! A new attempt gets an unused epoch. A repeated attempt keeps its epoch, so that the broker can recognize duplicates.

use super::{FirstEpoch, OutboxProducer};
use crate::platform::HostOnly;
use crate::producer::accumulator::RecordAccumulator;
use crate::producer::encoded_batch::ProducerFields;
use crate::producer::expiry_clock::{FirstAttemptTime, ProducerExpiryClock};
use crate::producer::retry::RetryHistory;
use crate::producer::sequence_state::{SequenceReset, SequenceState};
use crate::time::{MIN_UNIX_MS, Time};

/// A new producer ID keeps at least half of its epochs.
const MAX_SKIPPED_EPOCHS: u32 = 1 << 14;

impl OutboxProducer<'_> {
    pub fn has_producer_id(&self) -> bool {
        self.producer_ids.current().is_some()
    }

    /// Seals the batches in an epoch that has never been used. Returns `None` if that has to wait for another producer ID.
    pub fn seal_in_new_epoch(&mut self, now: Time) -> Option<ProducerFields> {
        let clock = ProducerExpiryClock::new(self.config(), now);
        self.close_and_number_batches(clock.attempt_time());
        self.sequence_state.require_reset(SequenceReset::Epoch, "the outbox starts an attempt");
        // The first attempt of a repeated batch may still be on its way.
        if self.sequence_state.has_resent_batch_in_doubt()
            && self.accumulator.pool.batches().any(|batch| batch.may_be_forgotten(&clock))
        {
            self.sequence_state.require_reset(
                SequenceReset::ProducerId,
                "old timestamps would make the broker forget a repeated batch",
            );
        }
        let fields = self.start_unused_epoch()?;
        self.set_round_producer_fields(fields);
        Some(fields)
    }

    /// Starts the next epoch, or the first epoch of a new producer ID.
    fn start_unused_epoch(&mut self) -> Option<ProducerFields> {
        let previous_id = self.sequence_state.producer_fields(0).producer_id;
        if !self.sequence_state.try_start_new_epoch(&mut self.producer_ids) {
            return None;
        }
        let mut fields = self.sequence_state.producer_fields(0);
        if fields.producer_id == previous_id {
            return Some(fields);
        }
        if self.next_first_epoch == FirstEpoch::Random {
            let skipped = (self.cluster.brokers.context.random() % MAX_SKIPPED_EPOCHS) as i16 + 1;
            fields.epoch = fields.epoch.saturating_add(skipped);
            self.sequence_state = SequenceState::starting_at(fields);
        }
        self.next_first_epoch = FirstEpoch::Random;
        Some(fields)
    }

    /// Seals batches that may have been sent before with the same `fields`. `started_at` is the Unix
    /// time at which the fields were first used. `started_uptime` is the uptime of that moment, or `None` after a restart.
    pub fn seal_in_previous_epoch(
        &mut self,
        fields: ProducerFields,
        started_at: i64,
        started_uptime: Option<u64>,
        now: Time,
    ) {
        // The clock may have been set back a little. That is tolerable only if the records' timestamps show their age too.
        let tolerance_ms = if self.config().log_append_time { 0 } else { self.config().producer_expiry_ms / 16 };
        let age_by_date_ms =
            now.unix_ms.filter(|_| started_at >= MIN_UNIX_MS).map(|now| now.saturating_sub(started_at));
        let age_by_date_ms = age_by_date_ms.filter(|age_ms| *age_ms >= -i64::from(tolerance_ms));
        let age_ms = started_uptime.map(|started| now.uptime().saturating_sub(started) as i64).or(age_by_date_ms);
        let clock = ProducerExpiryClock::new(self.config(), now);
        self.close_and_number_batches(clock.earlier_attempt_time(age_ms));
        self.set_round_producer_fields(fields);
    }

    /// Marks the sealed batches as in doubt, and gives them a history. If `is_split`, the records after them are in doubt too.
    pub fn mark_in_doubt(&mut self, retries: RetryHistory, is_split: bool) {
        self.accumulator.pool.for_each(&|batch| {
            batch.mark_in_doubt(is_split);
            batch.retries = retries;
        });
    }

    /// Closes all batches, and makes each start at sequence number 0.
    pub(super) fn close_and_number_batches(&mut self, first_attempt: FirstAttemptTime) {
        self.next_round_limit = HostOnly::NONE;
        let RecordAccumulator { sequencers, pool, .. } = &mut self.accumulator;
        for slot in self.cluster.brokers.topics.partition_slots() {
            let Some(batch) = sequencers[slot].queue.first() else { continue };
            pool.close(batch);
            pool[batch].set_sequence(0, first_attempt);
        }
    }

    /// Makes all partitions send their batches with this producer ID and epoch.
    fn set_round_producer_fields(&mut self, fields: ProducerFields) {
        if self.has_unknown_leaders {
            self.cluster.brokers.request_leaders_of_new_partitions();
        }
        for slot in self.cluster.brokers.topics.partition_slots() {
            let sequencer = &mut self.accumulator.sequencers[slot];
            sequencer.set_producer_fields(fields);
            // A backoff and its cause carry over only to another attempt at the same batch.
            sequencer.clear_failure();
        }
    }
}
