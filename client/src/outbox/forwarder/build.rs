//! Builds the batches of an attempt.
//!
//! The outbox calls `begin_attempt`, then `offer_record` for each readable record until one does not fit, and finally
//! `seal_attempt`. The sealed batches wait in the producer until the checkpoint with the attempt is durable.

use super::{ForwarderPhase, InFlightAttempt, OutboxForwarder, RepairResumePoint, SendPermission};
use crate::error::Error;
use crate::outbox::log::LogPosition;
use crate::outbox::probe::RepairPieceKind;
use crate::outbox::record::RecordBody;
use crate::outbox::round::{PartitionLane, RoundAttempt, RoundStage, RoundTopicLayout};
use crate::platform::StdOnly;
use crate::producer::{BatchSizing, OutboxProducer};
use crate::time::Time;
use core::ops::ControlFlow;
use kafka_view::records::{crc32c, partition_for_key};

/// The progress of one pass over a round's records, which fills the batches of an attempt.
pub(in crate::outbox) struct AttemptBuilder {
    kind: AttemptKind,
    /// If set, the first record that would be added is refused with this error instead.
    requested_refusal: Option<Error>,
    /// The number of readable records from the cursor up to the current one.
    readable_count: u64,
    /// The number of the first record that was added, or that could not be added.
    first_record: u64,
    added_count: usize,
    /// Why a record that the attempt needs could not be added.
    error: Option<Error>,
}

/// Which records an attempt sends, and in which epoch.
#[derive(Clone, Copy, PartialEq)]
enum AttemptKind {
    /// The first attempt at a new round, in a new epoch.
    NewRound,
    /// The next piece of a repair, in a new epoch.
    NextRepairPiece,
    /// An attempt that the brokers may have stored already, in its old epoch. It is rebuilt after a restart, or to split its
    /// piece.
    ResendInOldEpoch(RoundAttempt),
}

impl OutboxForwarder<'_> {
    /// Begins the next attempt, if records before `log_end` are waiting and the cluster is ready for them.
    pub fn begin_attempt(&mut self, log_end: u64, now: Time) -> Option<AttemptBuilder> {
        if !matches!(self.phase, ForwarderPhase::Idle | ForwarderPhase::Waiting(_)) {
            return None;
        }
        // The requested refusal applies only to this call. If it were kept, it could hit another record later.
        let requested_refusal = self.requested_refusal.take();
        let has_settled = self.is_settling && !self.checkpoint.round.is_open();
        if self.checkpoint.cursor >= log_end || self.is_paused || has_settled {
            self.phase = ForwarderPhase::Idle;
            return None;
        }
        if matches!(self.phase, ForwarderPhase::Idle) {
            self.is_metadata_fresh = false;
        }
        self.phase = ForwarderPhase::Waiting(None);
        self.unadded_destination = StdOnly::NONE;
        let brokers = &mut self.producer.cluster.brokers;
        // The latest step may have been before a sleep. The round's topics would then look idle, and be forgotten at once.
        brokers.context.set_now(now.uptime());
        brokers.expire_partition_counts(now.uptime());
        let Some(cluster) = brokers.cluster_id() else {
            brokers.request_metadata_refresh();
            return None;
        };
        if !self.checkpoint.accepts_cluster(cluster) {
            return None;
        }

        let round = &mut self.checkpoint.round;
        let kind = match round.attempt {
            Some(attempt) => AttemptKind::ResendInOldEpoch(attempt),
            None if !self.producer.has_producer_id() => return None,
            None if round.is_open() => AttemptKind::NextRepairPiece,
            None => {
                round.end = log_end;
                self.piece_kind = RepairPieceKind::Ordinary;
                self.producer.invalid_records.clear();
                AttemptKind::NewRound
            }
        };
        for topic in &mut round.topics {
            topic.slot = None;
            topic.highest_chosen_partition = -1;
        }
        self.resume_point = match &round.stage {
            RoundStage::Repair(piece) => self.resume_point.filter(|point| point.number <= piece.start),
            RoundStage::Closed | RoundStage::Whole => None,
        };
        let readable_count = self.resume_point.map_or(0, |point| point.readable_before);
        Some(AttemptBuilder { kind, requested_refusal, readable_count, first_record: 0, added_count: 0, error: None })
    }

    /// Offers the next readable record before the [attempt's end](crate::outbox::round::ForwardingRound::attempt_end). Returns `Break` if
    /// the record cannot be added. The attempt then ends before the record, or fails if it needs the record.
    pub fn offer_record(
        &mut self,
        builder: &mut AttemptBuilder,
        number: u64,
        position: LogPosition,
        body: &RecordBody<'_>,
    ) -> ControlFlow<()> {
        if matches!(&self.checkpoint.round.stage, RoundStage::Repair(piece) if number <= piece.start) {
            self.resume_point = Some(RepairResumePoint { number, position, readable_before: builder.readable_count });
        }
        let Err(error) = self.add_record(builder, number, body) else { return ControlFlow::Continue(()) };
        if builder.added_count == 0 {
            builder.first_record = number;
        }
        let round = &mut self.checkpoint.round;
        match (builder.kind, &mut round.stage) {
            // A repeated round needs all of its records, and any attempt needs at least one.
            (AttemptKind::ResendInOldEpoch(_), RoundStage::Whole) => builder.error = Some(error),
            _ if builder.added_count == 0 => builder.error = Some(error),
            // Otherwise the attempt ends before this record.
            (_, RoundStage::Repair(piece)) => piece.end = number,
            _ => round.end = number,
        }
        if builder.error.is_some() {
            let topics = &self.producer.cluster.brokers.topics;
            self.unadded_destination =
                StdOnly::from_option(|| Some((topics.find_by_name(body.topic.as_bytes())?, body.partition)));
        }
        ControlFlow::Break(())
    }

    /// Adds a record to its lane's batch, unless the record is outside the piece that is being repaired.
    fn add_record(&mut self, builder: &mut AttemptBuilder, number: u64, body: &RecordBody<'_>) -> Result<(), Error> {
        // If the round lacks the record's topic, the record was unreadable when the round began.
        let Some(lane) = self.choose_lane(builder.kind, number, body)? else { return Ok(()) };
        if self.checkpoint.round.is_in_attempt(number, lane) {
            let sizing = self.admit_record(builder, number).ok_or(Error::Full)?;
            let slot = self.producer.find_or_add_topic(body.topic)?;
            let topic = self.checkpoint.round.topics.get_mut(usize::from(lane.topic)).ok_or(Error::Internal)?;
            topic.slot = Some(slot);
            self.producer.add_record(slot, lane.partition, number, body.timestamp, body.content, sizing)?;
            if body.partition != Some(lane.partition) {
                topic.highest_chosen_partition = topic.highest_chosen_partition.max(lane.partition);
            }
            if builder.added_count == 0 {
                builder.first_record = number;
            }
            builder.added_count += 1;
        }
        builder.readable_count += 1;
        Ok(())
    }

    /// Returns the limits for a record's batch, or `None` if the attempt has to end before the record.
    fn admit_record(&mut self, builder: &mut AttemptBuilder, number: u64) -> Option<BatchSizing> {
        let is_repair = matches!(self.checkpoint.round.stage, RoundStage::Repair(_));
        let max_records = if is_repair { self.max_piece_records } else { self.max_round_records };
        if builder.added_count >= max_records {
            return None;
        }
        let is_in_doubt = matches!(builder.kind, AttemptKind::ResendInOldEpoch(_));
        match self.producer.invalid_records.cause(number).filter(|_| is_repair) {
            Some(_) if builder.added_count > 0 => return None,
            // An earlier attempt may have stored the record, so it is sent alone, and counted if it is refused again.
            Some(_) if is_in_doubt => self.max_piece_records = 1,
            Some(cause) => {
                builder.requested_refusal = Some(cause);
                self.max_piece_records = usize::MAX;
            }
            None => {}
        }
        match self.piece_kind {
            _ if builder.requested_refusal.is_some() && !is_in_doubt => None,
            RepairPieceKind::Probe => Some(BatchSizing::Probe),
            _ if is_in_doubt => Some(BatchSizing::Rebuilt),
            _ => Some(BatchSizing::New(self.limits.lanes)),
        }
    }

    /// Chooses a record's topic and partition. Returns `None` if the round does not have the topic.
    fn choose_lane(
        &mut self,
        kind: AttemptKind,
        number: u64,
        body: &RecordBody<'_>,
    ) -> Result<Option<PartitionLane>, Error> {
        let name_hash = crc32c(body.topic.as_bytes());
        let topics = &self.checkpoint.round.topics;
        let index = topics.iter().position(|topic| topic.name_hash == name_hash).unwrap_or(topics.len());
        if kind == AttemptKind::NewRound {
            self.add_topic_to_round(index, body.topic, name_hash)?;
        }
        let round = &self.checkpoint.round;
        let Some(topic) = round.topics.get(index) else { return Ok(None) };
        let Ok(topic_index) = u8::try_from(index) else { return Ok(None) };

        // `repartition_end` is lost at a restart, so a record's lane must not depend on it. It only decides whether a record that
        // names a missing partition may join a round. That is checked for a new round, and again if the round has unreadable
        // records, because this record may have been unreadable at the first check.
        let explicit = body.partition.filter(|partition| *partition < topic.partition_count);
        let names_missing_partition = explicit != body.partition;
        let needs_admission = kind == AttemptKind::NewRound || round.unreadable_records > 0;
        if names_missing_partition && needs_admission && number >= self.repartition_end {
            return Err(OutboxProducer::NO_SUCH_PARTITION);
        }
        let by_key = || partition_for_key(body.key()?, topic.partition_count as usize);
        let partition = explicit.or_else(by_key).unwrap_or(topic.keyless_partition);
        Ok(Some(PartitionLane { topic: topic_index, partition }))
    }

    /// Adds a topic to a new round, unless the round has it already. `index` is the position of the topic with the same name
    /// hash, or the length of the round's list if there is none.
    fn add_topic_to_round(&mut self, index: usize, name: &str, name_hash: u32) -> Result<(), Error> {
        let slot = self.producer.find_or_add_topic(name)?;
        let topics = &mut self.checkpoint.round.topics;
        match topics.get(index) {
            Some(topic) if topic.slot == Some(slot) => Ok(()),
            None if index < self.limits.topics => {
                let (partition_count, keyless_partition) = self.producer.count_partitions_and_switch_sticky(slot)?;
                let mut topic = RoundTopicLayout::new(name_hash, partition_count, keyless_partition);
                topic.slot = Some(slot);
                topics.push(topic).map_err(|_| Error::Full)
            }
            // The round has reached its limit of topics, or has another topic with the same hash.
            _ => Err(Error::Full),
        }
    }

    /// Seals the batches, which then wait for the checkpoint to be saved. If the attempt could not be built or sealed, it is
    /// discarded instead.
    pub fn seal_attempt(&mut self, builder: &AttemptBuilder, log_end: u64, now: Time) {
        if let Some(error) = builder.error {
            return self.cancel_attempt(builder, error);
        }
        let unreadable_count = self.count_unreadable_records(builder);
        let round = &self.checkpoint.round;
        let is_empty = builder.added_count == 0;
        match builder.kind {
            // All of the piece's records are gone, so sending it can no longer show whether the rest of the original batch is
            // stored.
            AttemptKind::ResendInOldEpoch(_) if is_empty && round.attempt_end() < round.end => {
                self.checkpoint.count_round_as_duplicates();
                self.work_due_at = 0;
            }
            _ if is_empty => self.work_due_at = 0,
            // With unreadable records, the piece may start at a different record than before, so it cannot keep its epoch.
            AttemptKind::ResendInOldEpoch(_) if unreadable_count > 0 && round.stage != RoundStage::Whole => {
                self.discard_batches();
                self.abandon_attempt();
                return self.requeue_unsent_records();
            }
            AttemptKind::ResendInOldEpoch(attempt) => self.seal_in_old_epoch(&attempt, now),
            AttemptKind::NewRound | AttemptKind::NextRepairPiece => {
                if let Err(error) = self.seal_in_new_epoch(now) {
                    return self.cancel_attempt(builder, error);
                }
            }
        }
        // The checkpoint is saved even if the attempt is a repeat. The stored checkpoint may be torn, and a torn entry that is
        // readable now may be unreadable later.
        if !is_empty {
            self.is_checkpoint_saved = false;
        }
        let round = &self.checkpoint.round;
        let has_more_records = round.end < log_end || round.stage != RoundStage::Whole;
        let is_resend_in_old_epoch = matches!(builder.kind, AttemptKind::ResendInOldEpoch(_));
        let linger_ms = self.producer.config().linger_ms;
        self.phase = ForwarderPhase::Sending(InFlightAttempt {
            permission: SendPermission::Nothing,
            is_resend_in_old_epoch,
            first_record: builder.first_record,
            record_count: builder.added_count,
            records_to_split: 0,
            restorable_end: self.piece_kind.restorable_end(&self.checkpoint).filter(|_| is_resend_in_old_epoch),
            last_failure: None,
            blocking_error: None,
            next_attempt_at: if has_more_records { 0 } else { now.uptime() + u64::from(linger_ms) },
        });
    }

    /// Returns how many records before the attempt's end were unreadable. The round remembers the highest count of any attempt.
    fn count_unreadable_records(&mut self, builder: &AttemptBuilder) -> u64 {
        let round = &mut self.checkpoint.round;
        let count = round.attempt_end().saturating_sub(self.checkpoint.cursor + builder.readable_count);
        if count > round.unreadable_records {
            warn!("{} records of the outbox are damaged, and are skipped", count - round.unreadable_records);
            round.unreadable_records = count;
        }
        count
    }

    fn seal_in_old_epoch(&mut self, attempt: &RoundAttempt, now: Time) {
        self.producer.seal_in_previous_epoch(
            attempt.producer_fields(),
            attempt.started_at,
            attempt.started_uptime,
            now,
        );
        let round = &self.checkpoint.round;
        self.producer.mark_in_doubt(self.piece_kind.retry_history(), round.attempt_end() < round.end);
        if self.producer.could_resend_duplicate(now) {
            self.checkpoint.count_round_as_duplicates();
        }
    }

    /// Seals the batches, and puts the attempt into the checkpoint. Fails if the batches need another producer ID.
    fn seal_in_new_epoch(&mut self, now: Time) -> Result<(), Error> {
        let numbers = self.producer.seal_in_new_epoch(now).ok_or(Error::Full)?;
        let round = &mut self.checkpoint.round;
        round.attempt = Some(RoundAttempt {
            producer_id: numbers.producer_id,
            epoch: numbers.epoch,
            started_at: now.date().unwrap_or(-1),
            started_uptime: Some(now.uptime()),
        });
        if !round.is_open() {
            round.stage = RoundStage::Whole;
        }
        self.checkpoint.bound_cluster_hash = self.producer.cluster.brokers.cluster_id();
        Ok(())
    }

    /// Discards an attempt that cannot be built or sealed.
    fn cancel_attempt(&mut self, builder: &AttemptBuilder, error: Error) {
        self.discard_batches();
        // An open round keeps its partition counts, so it would never see the missing partition appear. Only a new round can.
        if error == OutboxProducer::NO_SUCH_PARTITION && self.checkpoint.round.is_open() {
            return self.abandon_round();
        }
        if matches!(builder.kind, AttemptKind::ResendInOldEpoch(_)) {
            warn!("the outbox cannot build the batches that it has sent before its start: {}", error);
            self.abandon_attempt();
        } else if builder.added_count > 0 {
            // The records wait for a producer ID.
        } else if let Some(cause) = builder.requested_refusal {
            self.phase = ForwarderPhase::Refusing { number: builder.first_record, cause, was_declined: false };
            self.work_due_at = 0;
        } else {
            let may_be_outdated = error == OutboxProducer::NO_SUCH_PARTITION && !self.is_metadata_fresh;
            let is_obstacle = error != Error::Full && !may_be_outdated;
            self.phase = ForwarderPhase::Waiting(is_obstacle.then_some(error));
            self.producer.cluster.brokers.request_metadata_refresh();
        }
        self.requeue_unsent_records();
    }

    /// Resets the round after an attempt that was not sent, so that the next attempt starts with the same records.
    fn requeue_unsent_records(&mut self) {
        let round = &mut self.checkpoint.round;
        match &round.stage {
            RoundStage::Repair(piece) => round.repair_from(piece.start),
            RoundStage::Closed | RoundStage::Whole => round.close(),
        }
    }
}
