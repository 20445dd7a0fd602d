//! Seals the batches of a round: closes them, and gives all of them the same producer ID and epoch, and sequence number 0.
//!
//! A new attempt gets an unused epoch. A repeated attempt keeps its epoch, so that the broker can recognize duplicates.

use super::OutboxProducer;
use crate::producer::accumulator::RecordAccumulator;
use crate::producer::encoded_batch::ProducerFields;
use crate::producer::expiry_clock::{MIN_UNIX_MS, ProducerExpiryClock};
use crate::producer::producer_batch::ProducerBatch;
use crate::producer::sequence_state::SequenceReset;
use crate::time::Time;

impl OutboxProducer<'_> {
    pub fn has_producer_id(&self) -> bool {
        self.producer_ids.current().is_some()
    }

    /// Seals the batches in an epoch that has never been used. Returns `None` if that has to wait for another producer ID.
    pub fn seal_in_new_epoch(&mut self, now: Time) -> Option<ProducerFields> {
        let clock = ProducerExpiryClock::new(self.config(), now);
        self.close_and_number_batches(clock.append_time());
        self.sequence_state.require_reset(SequenceReset::Epoch, "the outbox starts an attempt");
        // The first attempt of a repeated batch may still be on its way.
        if self.sequence_state.has_resent_batch_in_doubt()
            && self.accumulator.pool.batches().any(|batch| clock.is_batch_expired(batch))
        {
            self.sequence_state.require_reset(
                SequenceReset::ProducerId,
                "old timestamps would make the broker forget a repeated batch",
            );
        }
        let has_reset = self.sequence_state.try_start_new_epoch(&mut self.producer_ids);
        if !has_reset {
            return None;
        }
        let fields = self.sequence_state.producer_fields(0);
        self.set_round_producer_fields(fields);
        Some(fields)
    }

    /// Seals batches that may have been sent before with the same `fields`, and marks them as in doubt. `started_at` is the Unix
    /// time at which the fields were first used. `started_uptime` is the uptime of that moment, or `None` after a restart.
    pub fn seal_in_previous_epoch(
        &mut self,
        fields: ProducerFields,
        started_at: i64,
        started_uptime: Option<u64>,
        now: Time,
    ) {
        let age_by_date_ms =
            now.unix_ms.filter(|now| (MIN_UNIX_MS..=*now).contains(&started_at)).map(|now| now - started_at);
        let age_ms = started_uptime.map(|started| now.uptime().saturating_sub(started) as i64).or(age_by_date_ms);
        let clock = ProducerExpiryClock::new(self.config(), now);
        self.close_and_number_batches(clock.earlier_append_time(age_ms));
        self.accumulator.pool.for_each(&ProducerBatch::mark_in_doubt);
        self.set_round_producer_fields(fields);
    }

    /// Lets each sealed batch have one attempt, even if it exceeds the send window.
    pub fn rule_out_probes(&mut self) {
        self.accumulator.pool.for_each(&ProducerBatch::rule_out_probe);
    }

    /// Closes all batches, and makes each start at sequence number 0.
    pub(super) fn close_and_number_batches(&mut self, append_time: Option<i64>) {
        let RecordAccumulator { sequencers, pool, .. } = &mut self.accumulator;
        for slot in self.cluster.brokers.topics.partition_slots() {
            let Some(batch) = sequencers[slot].queue.first() else { continue };
            pool.close(batch);
            pool[batch].set_sequence(0, append_time);
        }
    }

    /// Makes all partitions send their batches with this producer ID and epoch.
    fn set_round_producer_fields(&mut self, fields: ProducerFields) {
        self.round_producer_fields = fields;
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
