//! Tracks the batches that were refused and that their producers will retry. A later batch must not overtake such a batch,
//! and must not get an error that makes its producer start a new epoch.

use super::refusal::{AppendResult, Refusal};
use super::sequences::{BatchSequence, FENCED, MAX_PRODUCER_ENTRIES, ProducerPartition, SEQUENCE_GAP};
use std::collections::HashMap;
use std::time::{Duration, Instant};
use zerocopy::little_endian::I32;

/// A client that has not retried a batch for this long has given it up.
const RETRY_TIMEOUT: Duration = Duration::from_secs(30);

/// The refused batches of a topic that their producers are expected to retry. This state is not persisted, because after a
/// restart each client reconnects, and begins with its first unconfirmed batch.
#[derive(Default)]
pub struct PendingRetries {
    /// The batch that each producer has to send first. That is enforced only while the log has no state for the producer. The
    /// entry is kept until one of the producer's batches is synced, this batch is refused permanently, or the table overflows.
    ///
    /// Kafka accepts any sequence number from an unknown producer, so a second batch can overtake a refused first one. The spool
    /// prevents that, because when it is full or failing, it refuses first batches much more often than a broker does.
    first_batches: HashMap<ProducerPartition, BatchSequence>,
    /// Why and when a producer's batch last got a retriable error.
    retriable_errors: HashMap<ProducerPartition, (Refusal, Instant)>,
}

impl PendingRetries {
    /// Remembers the first batch of a producer that the log does not know, and refuses any batch that would overtake it.
    pub fn check_unknown_producer(&mut self, batch: &BatchSequence) -> AppendResult {
        clear_if_full(&mut self.first_batches, batch.producer_partition());
        let first = self.first_batches.entry(batch.producer_partition()).or_insert(*batch);
        if batch.epoch.get() > first.epoch.get() {
            *first = BatchSequence { base_sequence: I32::ZERO, ..*batch };
        }
        // A batch with a lower sequence number replaces the remembered one, because a client that has reconnected may send its
        // oldest batch only now.
        if batch.epoch == first.epoch && batch.base_sequence.get() < first.base_sequence.get() {
            *first = *batch;
        }
        match first {
            _ if batch.epoch != first.epoch => Err(FENCED),
            _ if batch.base_sequence != first.base_sequence => Err(SEQUENCE_GAP),
            _ => Ok(()),
        }
    }

    /// Stops waiting for a batch that is refused permanently. As with Kafka, its producer can then start at any sequence number.
    pub fn forget_first_batch(&mut self, batch: &BatchSequence) {
        let is_same = |first: &BatchSequence| first.epoch == batch.epoch && first.base_sequence == batch.base_sequence;
        if self.first_batches.get(&batch.producer_partition()).is_some_and(is_same) {
            self.first_batches.remove(&batch.producer_partition());
        }
    }

    /// Records the result for a batch, and returns the result that its client gets.
    ///
    /// For `RETRY_TIMEOUT` after a retriable error, a batch that would get OUT_OF_ORDER_SEQUENCE_NUMBER gets that retriable error
    /// instead. If librdkafka learned of the gap, it would start a new epoch in all partitions, and duplicate the records whose
    /// responses were lost.
    pub fn finalize_batch_result(&mut self, batch: &BatchSequence, result: AppendResult, now: Instant) -> AppendResult {
        match result {
            Ok(()) => {
                self.first_batches.remove(&batch.producer_partition());
                self.retriable_errors.remove(&batch.producer_partition());
                Ok(())
            }
            Err(refusal) if refusal.is_retriable() => {
                // This only remembers the batch, which may have been refused before its sequence was checked.
                let _ = self.check_unknown_producer(batch);
                clear_if_full(&mut self.retriable_errors, batch.producer_partition());
                self.retriable_errors.insert(batch.producer_partition(), (refusal.clone(), now));
                Err(refusal)
            }
            Err(refusal) if refusal == SEQUENCE_GAP => match self.retriable_errors.get(&batch.producer_partition()) {
                Some((error, time)) if now - *time < RETRY_TIMEOUT => Err(error.clone()),
                _ => Err(refusal),
            },
            Err(refusal) => {
                self.retriable_errors.remove(&batch.producer_partition());
                Err(refusal)
            }
        }
    }
}

/// Makes room for `key` by clearing the whole table, if the table is full and does not contain the key.
fn clear_if_full<T>(table: &mut HashMap<ProducerPartition, T>, key: ProducerPartition) {
    if table.len() >= MAX_PRODUCER_ENTRIES && !table.contains_key(&key) {
        table.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::super::sequences::tests::batch_sequence;
    use super::*;

    #[test]
    fn no_batch_overtakes_a_refused_first_one() {
        let mut pending_retries = PendingRetries::default();
        let results = [(0, 40), (0, 45), (0, 40), (1, 5), (1, 0), (0, 40)];
        let results = results
            .map(|(epoch, sequence)| pending_retries.check_unknown_producer(&batch_sequence(1, epoch, sequence, 5)));
        assert_eq!(results, [Ok(()), Err(SEQUENCE_GAP), Ok(()), Err(SEQUENCE_GAP), Ok(()), Err(FENCED)]);
    }

    #[test]
    fn only_the_first_batch_itself_ends_the_wait_for_it() {
        let mut pending_retries = PendingRetries::default();
        assert_eq!(pending_retries.check_unknown_producer(&batch_sequence(1, 1, 0, 5)), Ok(()));
        pending_retries.forget_first_batch(&batch_sequence(1, 1, 5, 5));
        pending_retries.forget_first_batch(&batch_sequence(1, 0, 0, 5));
        assert_eq!(pending_retries.check_unknown_producer(&batch_sequence(1, 1, 10, 5)), Err(SEQUENCE_GAP));
        pending_retries.forget_first_batch(&batch_sequence(1, 1, 0, 5));
        assert_eq!(pending_retries.check_unknown_producer(&batch_sequence(1, 1, 10, 5)), Ok(()));
    }

    #[test]
    fn a_gap_gets_the_error_of_the_missing_batch_while_that_is_retried() {
        let mut pending_retries = PendingRetries::default();
        let start = Instant::now();
        let cases = [
            (0, 1, Err(Refusal::FULL), Err(Refusal::FULL)),
            (29, 1, Err(SEQUENCE_GAP), Err(Refusal::FULL)),
            (29, 2, Err(SEQUENCE_GAP), Err(SEQUENCE_GAP)),
            (30, 1, Err(SEQUENCE_GAP), Err(SEQUENCE_GAP)),
            (31, 1, Err(Refusal::STORAGE), Err(Refusal::STORAGE)),
            (32, 1, Err(SEQUENCE_GAP), Err(Refusal::STORAGE)),
            (33, 1, Ok(()), Ok(())),
            (34, 1, Err(SEQUENCE_GAP), Err(SEQUENCE_GAP)),
            (35, 1, Err(Refusal::OUT_OF_MEMORY), Err(Refusal::OUT_OF_MEMORY)),
            (36, 1, Err(SEQUENCE_GAP), Err(Refusal::OUT_OF_MEMORY)),
        ];
        for (seconds, producer_id, result, expected) in cases {
            let now = start + Duration::from_secs(seconds);
            assert_eq!(
                pending_retries.finalize_batch_result(&batch_sequence(producer_id, 0, 0, 1), result, now),
                expected,
                "at {seconds} s"
            );
        }
    }
}
