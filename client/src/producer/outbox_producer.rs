//! The producer as an outbox uses it. The outbox chooses each record's partition, and stores the producer ID and epoch.
//!
//! The outbox fills at most one batch per partition, and seals those batches together as a *round*. A sealed batch is never
//! split, renumbered or given up for its age. It is resent until it is stored, or until it ends in a [`BatchFailure`]. After a
//! failure, the outbox has to build different batches from the records.

// `fill` adds the records and `seal` numbers the batches. This file sends the batches, and frees those that have ended.
mod fill;
mod invalid_records;
mod seal;

use super::accumulator::{BatchOwner, NO_LEADER, RecordAccumulator};
use super::config::ProducerConfig;
use super::dispatch::ProduceDispatcher;
use super::expiry_clock::ProducerExpiryClock;
use super::memory::{Memory, ProducerParts};
use super::partitioner::{NO_SUCH_PARTITION, Partitioner};
use super::producer_id::ProducerIdManager;
use super::rejection::Rejection;
use super::response::ProduceResponseReader;
use super::sequence_state::{SequenceReset, SequenceState};
use crate::cluster::{Cluster, ConnectionKind};
use crate::error::Error;
use crate::machine::Socket;
use crate::platform::HostOnly;
use crate::slot::{BatchSlot, PartitionSlot, TopicSlot};
use crate::time::Time;
use invalid_records::InvalidRecords;

/// The epoch in which the outbox starts to use a new producer ID.
#[derive(Clone, Copy, PartialEq)]
enum FirstEpoch {
    /// A cluster that is rebuilt with its old cluster ID hands out old producer IDs again, and may by then have stored a resent
    /// batch with such an ID. It would take a new batch in the same epoch for a duplicate, whereas it stores a batch in a later
    /// epoch, and refuses one in an earlier epoch.
    Random,
    /// The epoch that came with the ID. It follows a refusal of the producer fields, because some brokers accept no other epoch.
    Granted,
}

/// Builds and sends the batches of an outbox's current round.
pub(crate) struct OutboxProducer<'m> {
    accumulator: RecordAccumulator<'m>,
    partitioner: Partitioner<'m>,
    dispatcher: ProduceDispatcher<'m>,
    producer_ids: ProducerIdManager,
    pub cluster: Cluster<'m>,
    responses: ProduceResponseReader<'m>,
    /// The latest producer ID and epoch that a round has used, from which the next round's epoch follows.
    sequence_state: SequenceState,
    next_first_epoch: FirstEpoch,
    pub invalid_records: InvalidRecords,
    /// Whether a partition was given its slot after the latest metadata arrived, so that its leader is unknown.
    has_unknown_leaders: bool,
    /// The bytes of the records that have been added since the producer was last empty.
    round_content_len: usize,
    /// Replaces the send window for the next round, if it is smaller.
    next_round_limit: HostOnly<usize>,
}

/// Which limits apply when a record is added to a batch.
#[derive(Clone, Copy)]
pub(crate) enum BatchSizing {
    /// The batches are new. Their size is limited by the memory, the settings, the topic's limit and the send window. The value
    /// is the maximum number of batches.
    New(usize),
    /// The batches have been sent before and must be rebuilt exactly as they were, so only the memory limits their size.
    Rebuilt,
    /// The batch is limited to the size of a probe, which any link carries.
    Probe,
}

/// A batch that has ended without being stored.
#[derive(Clone, Copy)]
pub(crate) struct BatchFailure {
    pub topic: TopicSlot,
    pub partition: i32,
    /// The number of its records.
    pub record_count: usize,
    /// Whether an earlier attempt may have stored it.
    pub is_in_doubt: bool,
    pub reason: OutboxFailureReason,
}

/// Why an outbox's batch has ended without an acknowledgement. An earlier attempt may still have stored it.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum OutboxFailureReason {
    /// The broker has refused its records, or their size.
    RecordsRefused(Error),
    /// Its failed attempts call for a probe.
    NeedsProbe,
    /// The broker seems to have a longer batch with the same first sequence number.
    OriginalMayBeStored,
    /// The broker has any other objection to its producer ID, epoch or sequence numbers.
    SequenceMismatch,
    /// The outbox has withdrawn the batch.
    Withdrawn,
}

impl BatchFailure {
    /// Whether its size is to blame, and not one of its records.
    pub fn is_too_large(&self) -> bool {
        let OutboxFailureReason::RecordsRefused(error) = self.reason else { return false };
        Rejection::of(error) == Some(Rejection::TooLarge)
    }
}

impl<'m> OutboxProducer<'m> {
    /// Creates the producer, and returns it with `spare_len` bytes of the memory for the outbox's own use.
    pub fn new<const S: usize, const P: usize, const T: usize, const N: usize, const Q: usize>(
        config: &'m ProducerConfig<'m>,
        memory: &'m mut Memory<'m, impl AsMut<[u8]>, S, P, T, N, Q>,
        spare_len: usize,
        entropy: [u8; 32],
    ) -> Result<(Self, &'m mut [u8]), Error> {
        let (parts, spare) = memory.divide_into_parts(config, spare_len, entropy)?;
        let ProducerParts { mut cluster, partitioner, mut accumulator, dispatcher, responses } = parts;
        cluster.brokers.topics.allow_partial_topics();
        accumulator.owner = BatchOwner::Outbox;
        let producer = OutboxProducer {
            accumulator,
            partitioner,
            dispatcher,
            producer_ids: ProducerIdManager::new(true),
            cluster,
            responses,
            sequence_state: SequenceState::NEW,
            next_first_epoch: FirstEpoch::Random,
            invalid_records: InvalidRecords::new(),
            has_unknown_leaders: false,
            round_content_len: 0,
            next_round_limit: HostOnly::NONE,
        };
        Ok((producer, spare))
    }

    pub fn config(&self) -> &'m ProducerConfig<'m> {
        self.accumulator.config()
    }

    pub fn is_empty(&self) -> bool {
        self.accumulator.pool.is_empty()
    }

    pub fn socket(&mut self, index: usize) -> Option<Socket<'_, 'm>> {
        self.dispatcher.socket_with_payload(&mut self.cluster, &mut self.accumulator.pool, index)
    }

    /// Gives up all connections. The batches that were in flight are queued again, in doubt.
    pub fn disconnect(&mut self) {
        self.cluster.disconnect();
        self.producer_ids.on_disconnected();
        self.accumulator.on_disconnected(&self.cluster.brokers);
    }

    /// Lets the batches that keep failing be sent again at once, because their pauses can outlast a flush.
    pub fn end_long_pauses(&mut self) {
        let RecordAccumulator { sequencers, pool, ready, .. } = &mut self.accumulator;
        for slot in self.cluster.brokers.topics.partition_slots() {
            if sequencers[slot].queue.first().is_some_and(|batch| pool[batch].retries.is_stuck()) {
                sequencers[slot].backoff.end_pause();
                ready.mark_changed(slot);
            }
        }
    }

    /// Lets all connections, requests and batches be tried again.
    pub fn end_backoffs(&mut self) {
        let now = self.cluster.brokers.context.now();
        self.cluster.end_backoffs();
        self.producer_ids.end_backoff();
        let RecordAccumulator { sequencers, pool, ready, .. } = &mut self.accumulator;
        for slot in self.cluster.brokers.topics.partition_slots() {
            let Some(batch) = sequencers[slot].queue.first().map(|first| &pool[first]) else { continue };
            // A batch that may have caused a disconnect keeps a pause. If the connection survives it, the link is not to blame.
            let is_suspect = batch.retries.was_closed_at_once();
            let pause_ms = if is_suspect { batch.retries.min_pause_ms(batch.encoded.front.len, None) } else { 0 };
            sequencers[slot].backoff.end_pause_by(now + pause_ms);
            ready.mark_changed(slot);
        }
    }

    pub fn limit_next_round(&mut self, len: usize) {
        self.next_round_limit = HostOnly::new(|| len);
    }

    pub fn take_warning(&mut self) -> Option<Error> {
        self.accumulator.warning.take().map(Error::from)
    }

    pub fn error_message(&self) -> Option<kafka_view::Str<'_>> {
        self.responses.error_message()
    }
}

/// Freeing the batches.
impl OutboxProducer<'_> {
    /// Drops all batches, and calls `failed` for each. A connection that has one of the batches in flight is closed.
    pub fn withdraw_batches(&mut self, failed: &mut dyn FnMut(&BatchFailure)) {
        self.withdraw_batches_except(None, failed);
    }

    /// Like `withdraw_batches`, but keeps the batches that are held up by the error `except_cause`.
    pub fn withdraw_batches_except(&mut self, except_cause: Option<Error>, failed: &mut dyn FnMut(&BatchFailure)) {
        for slot in self.cluster.brokers.topics.partition_slots() {
            let Some(batch) = self.accumulator.sequencers[slot].queue.first() else { continue };
            if except_cause.is_some() && self.blocking_error(slot) == except_cause {
                continue;
            }
            // The request may still need the batch's memory.
            if let Some(request) = self.accumulator.pool[batch].sent_request() {
                self.cluster.brokers.sockets[request.socket()].connection.close();
            }
            let failure = self.free_failed_batch(slot, batch, OutboxFailureReason::Withdrawn);
            failed(&failure);
        }
    }

    /// Frees a batch that has not been stored, and describes it.
    fn free_failed_batch(
        &mut self,
        slot: PartitionSlot,
        batch: BatchSlot,
        reason: OutboxFailureReason,
    ) -> BatchFailure {
        let partition = self.cluster.brokers.topics[slot];
        let record_count = self.accumulator.pool[batch].encoded.record_count();
        let is_in_doubt = self.accumulator.pool[batch].may_be_stored();
        self.free_batch(slot, batch);
        // The partition may still be in its leader's queue.
        self.accumulator.ready.request_full_scan();
        BatchFailure { topic: partition.topic, partition: partition.index, record_count, is_in_doubt, reason }
    }

    fn free_batch(&mut self, slot: PartitionSlot, batch: BatchSlot) {
        let pool = &mut self.accumulator.pool;
        if pool[batch].may_be_stored() {
            self.sequence_state.on_batch_repeated();
        }
        pool.pop(&mut self.accumulator.sequencers[slot].queue);
        pool.free(batch);
    }
}

/// The parts of each step, in their order.
impl OutboxProducer<'_> {
    /// Begins a step: evicts idle topics, and reads the responses. Returns whether a metadata refresh has ended, or a new
    /// producer ID has arrived.
    pub fn begin_step(&mut self, now: Time) -> bool {
        // No sequence state is lost with a topic, because all partitions share each round's epoch.
        self.partitioner.forget_idle_topics(&mut self.cluster.brokers, &mut self.accumulator, now.uptime());
        self.cluster.begin_step(now);
        let brokers = &mut self.cluster.brokers;
        let accumulator = &mut self.accumulator;
        if brokers.has_cluster_changed() {
            self.producer_ids.discard_id();
            self.sequence_state.on_cluster_replaced();
        }
        let has_new_producer_id = self.producer_ids.receive_new_id(brokers);
        if has_new_producer_id || brokers.has_new_metadata() {
            accumulator.ready.request_full_scan_by(now.uptime());
        }
        for socket in brokers.sockets.slots() {
            self.responses.receive(brokers, accumulator, socket, &mut |error| self.invalid_records.insert(error));
        }
        let has_refreshed = brokers.has_new_metadata() && !brokers.is_refreshing_metadata();
        self.has_unknown_leaders &= !has_refreshed;
        has_new_producer_id || has_refreshed
    }

    /// Frees the batches that are stored or have failed, and calls `failed` for each failure.
    /// Returns an error that is holding up one of the remaining batches. If the client's tables are corrupt, it frees no batch
    /// and returns `Error::Internal`.
    pub fn free_finished_batches(&mut self, failed: &mut dyn FnMut(&BatchFailure)) -> Option<Error> {
        self.tell_outages_from_request_limits();
        self.accumulator.check_changed_partitions(
            &mut self.cluster.brokers,
            &mut self.producer_ids,
            &ProducerExpiryClock::NEVER_EXPIRES,
        );
        let mut cause: Option<Error> = None;
        for slot in self.cluster.brokers.topics.partition_slots() {
            let Some(batch) = self.accumulator.sequencers[slot].queue.first() else { continue };
            debug_assert_eq!(self.accumulator.pool[batch].encoded.held_back_count, 0, "only the outbox splits a batch");
            let is_stored = self.accumulator.pool[batch].is_stored();
            // A corrupt table may show another batch's outcome. Freeing this batch would let the outbox drop its records.
            if self.cluster.brokers.context.are_tables_corrupt() {
                return Some(Error::Internal);
            }
            if is_stored {
                self.free_batch(slot, batch);
                self.cluster.brokers.context.clear_last_error();
            } else if let Some(reason) = self.failure_reason(slot, batch) {
                if matches!(reason, OutboxFailureReason::OriginalMayBeStored | OutboxFailureReason::SequenceMismatch) {
                    self.sequence_state.require_reset(SequenceReset::ProducerId, "the broker expects other numbers");
                    self.next_first_epoch = FirstEpoch::Granted;
                }
                let failure = self.free_failed_batch(slot, batch, reason);
                failed(&failure);
            } else if cause.is_none_or(|cause| cause.is_retriable()) {
                // Prefer an error that retrying cannot fix, because an operator has to act on it.
                cause = self.blocking_error(slot).or(cause);
            }
        }
        cause
    }

    /// Clears a waiting batch of the blame for closed connections if connections also fail without it. To find that out, the
    /// connection for the next attempt is opened before the batch's pause rather than after it.
    fn tell_outages_from_request_limits(&mut self) {
        let brokers = &mut self.cluster.brokers;
        for slot in brokers.topics.partition_slots() {
            let Some(batch) = self.accumulator.sequencers[slot].queue.first() else { continue };
            let batch = &mut self.accumulator.pool[batch];
            if !batch.is_queued() || !batch.retries.may_exceed_request_limit(batch.encoded.front.len) {
                continue;
            }
            let leader = brokers.topics[slot].leader;
            if brokers.is_down(leader) || brokers.has_connection_broken() {
                batch.retries.on_outage();
            } else {
                brokers.socket_to(leader, ConnectionKind::Data);
            }
        }
    }

    /// Why a batch must not be sent again as it is.
    fn failure_reason(&self, slot: PartitionSlot, batch: BatchSlot) -> Option<OutboxFailureReason> {
        let batch = &self.accumulator.pool[batch];
        if batch.is_queued() && batch.needs_probe(self.accumulator.window.len()) {
            return Some(OutboxFailureReason::NeedsProbe);
        }
        let error = self.accumulator.sequencers[slot].last_error()?;
        Some(match Rejection::of(error)? {
            Rejection::TooLarge | Rejection::InvalidRecords => OutboxFailureReason::RecordsRefused(error),
            _ if batch.retries.suggests_original_is_stored(error) => OutboxFailureReason::OriginalMayBeStored,
            _ => OutboxFailureReason::SequenceMismatch,
        })
    }

    /// The error that keeps a partition's batch from being stored, if one is known.
    fn blocking_error(&self, slot: PartitionSlot) -> Option<Error> {
        let topics = &self.cluster.brokers.topics;
        let error = self.accumulator.sequencers[slot].last_error();
        let partition = &topics[slot];
        let count = topics.partition_count(topics[slot].topic);
        topics.error(partition.topic).or(match partition.leader {
            0.. if self.exceeds_request_limit(slot) => Some(Error::RequestTooLarge),
            0.. => error,
            _ if count == 0 => None,
            _ if partition.index as usize >= count => Some(NO_SUCH_PARTITION),
            _ if self.has_unknown_leaders => None,
            _ => Some(NO_LEADER),
        })
    }

    /// Whether a partition's batch is a single record that seems to exceed the broker's request limit. Smaller batches may only
    /// have shared its connections.
    fn exceeds_request_limit(&self, slot: PartitionSlot) -> bool {
        let pool = &self.accumulator.pool;
        let Some(batch) = self.accumulator.sequencers[slot].queue.first().map(|first| &pool[first]) else {
            return false;
        };
        let len = batch.encoded.front.len;
        batch.retries.suggests_request_limit(len)
            && !batch.encoded.can_split()
            && pool.batches().all(|other| other.encoded.front.len <= len)
    }

    /// The topic and the partition of a batch that `error` holds up.
    #[cfg(feature = "std")]
    pub fn destination_blocked_by(&self, error: Error) -> Option<(TopicSlot, Option<i32>)> {
        let topics = &self.cluster.brokers.topics;
        let has_batch = |slot: &PartitionSlot| self.accumulator.sequencers[*slot].queue.first().is_some();
        let slot = topics.partition_slots().filter(has_batch).find(|slot| self.blocking_error(*slot) == Some(error))?;
        Some((topics[slot].topic, Some(topics[slot].index)))
    }

    /// Whether a queued batch is for a partition up to `highest` that the topic's metadata does not list.
    pub fn waits_for_missing_partition(&self, topic: TopicSlot, highest: i32) -> bool {
        let topics = &self.cluster.brokers.topics;
        let RecordAccumulator { sequencers, pool, .. } = &self.accumulator;
        let count = i32::try_from(topics.partition_count(topic)).unwrap_or(i32::MAX);
        if count == 0 || topics.error(topic).is_some() {
            return false;
        }
        let mut missing =
            topics.partitions_of(topic).filter(|(_, partition)| (count..=highest).contains(&partition.index));
        missing.any(|(slot, _)| sequencers[slot].idle_head(pool).is_some())
    }

    /// Whether resending could duplicate records, because a queued batch is in doubt and its broker may have forgotten the
    /// producer.
    pub fn could_resend_duplicate(&self, now: Time) -> bool {
        let clock = ProducerExpiryClock::new(self.config(), now);
        self.accumulator
            .pool
            .batches()
            .any(|batch| batch.is_queued() && batch.is_in_doubt() && batch.may_be_forgotten(&clock))
    }

    pub fn send_sealed_batches(&mut self) {
        self.dispatcher.send_due_batches(
            &mut self.cluster.brokers,
            &mut self.accumulator,
            &mut self.producer_ids,
            &ProducerExpiryClock::NEVER_EXPIRES,
        );
    }

    /// Asks for a producer ID, unless there is one.
    pub fn request_producer_id(&mut self) {
        self.producer_ids.request_id_if_wanted(&mut self.cluster.brokers);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::SentRequest;
    use crate::slot::SocketSlot;

    #[test]
    fn a_corrupt_client_frees_no_stored_batch() {
        for is_corrupt in [false, true] {
            let config = ProducerConfig::new("broker");
            let mut memory = Memory::<_>::new(std::vec![0; config.memory_len(1, 6, 500)]);
            let (mut producer, _) = OutboxProducer::new(&config, &mut memory, 0, [0; 32]).unwrap();
            let topic = producer.find_or_add_topic("t").unwrap();
            producer.add_record(topic, 0, 0, 0, &[1, 1, 0], BatchSizing::Rebuilt).unwrap();
            producer.close_and_number_batches(ProducerExpiryClock::NEVER_EXPIRES.attempt_time());
            let snapshot = producer.accumulator.window.snapshot(0);
            producer.accumulator.pool.for_each(&|batch| {
                batch.on_sent(SentRequest::new(SocketSlot::FIRST, 0), snapshot);
                batch.on_stored(Some(0));
            });

            if is_corrupt {
                producer.cluster.brokers.context.corrupt();
            }
            let cause = producer.free_finished_batches(&mut |_| panic!("no batch has failed"));
            assert_eq!(cause, is_corrupt.then_some(Error::Internal));
            assert_eq!(producer.is_empty(), !is_corrupt);
        }
    }
}
