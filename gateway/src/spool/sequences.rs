//! Recognizes the retries of idempotent producers, and gaps in their sequences, by the rules of Kafka's `ProducerAppendInfo`.

use super::refusal::Refusal;
use kafka_view::ErrorCode;
use kafka_view::compression::Codec;
use std::collections::HashMap;
use zerocopy::little_endian::{I16, I32, I64, U64};
use zerocopy::{FromBytes, FromZeros, Immutable, IntoBytes, KnownLayout, Unaligned};

/// The maximum number of (producer, partition) pairs that are tracked. Beyond that, the least recently used pair is forgotten.
pub const MAX_PRODUCER_ENTRIES: usize = 4096;

/// How many of a producer's latest batches are remembered per partition. A producer never has more than this in flight.
const RETAINED_BATCHES: usize = 5;

pub const SEQUENCE_GAP: Refusal = Refusal::new(ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER, "An earlier batch is missing.");
pub const FENCED: Refusal = Refusal::new(ErrorCode::INVALID_PRODUCER_EPOCH, "The producer has used a later epoch.");

/// The producer, partition and sequence numbers of a client's batch. They are stored in a note before the batch's records.
/// docs/gateway/spool-format.md calls this layout a *stamp*.
#[derive(Clone, Copy, Debug, PartialEq, FromBytes, IntoBytes, Immutable, KnownLayout, Unaligned)]
#[repr(C)]
pub struct BatchSequence {
    pub producer_id: I64,
    pub partition: I32,
    pub epoch: I16,
    pub base_sequence: I32,
    pub count: I32,
}

/// The latest batches of one producer in one partition. These entries are stored in the summary note that starts each sector.
/// docs/gateway/spool-format.md calls this layout a *row*.
#[derive(Clone, Copy, Debug, PartialEq, FromBytes, IntoBytes, Immutable, KnownLayout, Unaligned)]
#[repr(C)]
pub struct ProducerStateEntry {
    latest: BatchSequence,
    /// How many records of the latest batch are not in the log. A crash can leave a batch incomplete.
    missing: I32,
    /// The record counts of the batches before the latest, newest first, or 0.
    earlier_counts: [I32; RETAINED_BATCHES - 1],
    /// The value of `ProducerStates::batch_count` when the latest batch arrived. The entry with the lowest value is evicted
    /// first.
    last_used: U64,
}

/// How a batch relates to its producer's earlier batches.
#[derive(Debug, PartialEq)]
pub enum SequenceCheck {
    /// The batch is the next in sequence.
    New,
    /// The batch is a retry of the producer's latest batch, which is incomplete: the log has only this many of its records.
    Resume(usize),
    /// The log has the whole batch.
    Duplicate,
}

/// A producer and a partition.
pub type ProducerPartition = (i64, i32);

/// The state of all idempotent producers of a topic. It changes only when a note or a record is appended or replayed, so it
/// always agrees with the log.
#[derive(Default)]
pub struct ProducerStates {
    entries: HashMap<ProducerPartition, ProducerStateEntry>,
    /// The producer and partition of the incomplete batch to which the next records belong.
    open_batch: Option<ProducerPartition>,
    /// The number of batches so far.
    batch_count: u64,
}

impl BatchSequence {
    pub fn producer_partition(&self) -> ProducerPartition {
        (self.producer_id.get(), self.partition.get())
    }
}

impl ProducerStateEntry {
    /// No idempotent batch has this producer ID.
    const NO_PRODUCER: i64 = -1;

    /// Builds a dummy entry that stores the topic's codec in its partition field. This is the only way to add the codec to a
    /// summary note without changing version 1 of its format.
    pub fn of_codec(codec: Codec) -> Self {
        let mut entry = ProducerStateEntry::new_zeroed();
        entry.latest.producer_id = ProducerStateEntry::NO_PRODUCER.into();
        entry.latest.partition = i32::from(codec.id()).into();
        entry
    }

    /// Returns the codec of an entry that `of_codec` has built, or `None` for a real producer's entry.
    pub fn codec(&self) -> Option<Codec> {
        let id = u8::try_from(self.latest.partition.get()).ok()?;
        (self.latest.producer_id == ProducerStateEntry::NO_PRODUCER).then(|| Codec::from_id(id))
    }
}

/// Sequence numbers wrap from 2^31 - 1 to 0.
fn add_to_sequence(sequence: i32, count: i32) -> i32 {
    sequence.wrapping_add(count) & i32::MAX
}

impl ProducerStates {
    pub fn has_producer(&self, batch: &BatchSequence) -> bool {
        self.entries.contains_key(&batch.producer_partition())
    }

    /// Checks a batch's epoch and sequence numbers against its producer's latest batches.
    pub fn check_sequence(&self, batch: &BatchSequence) -> Result<SequenceCheck, Refusal> {
        let Some(ProducerStateEntry { latest, missing, earlier_counts, .. }) =
            self.entries.get(&batch.producer_partition())
        else {
            return Ok(SequenceCheck::New);
        };
        let sequence = batch.base_sequence.get();
        let count = batch.count.get();
        let missing = missing.get();
        if batch.epoch != latest.epoch {
            return match sequence {
                _ if batch.epoch.get() < latest.epoch.get() => Err(FENCED),
                0 => Ok(SequenceCheck::New),
                _ => Err(SEQUENCE_GAP),
            };
        }
        if batch == latest {
            let stored = usize::try_from(count.saturating_sub(missing)).unwrap_or(0);
            return Ok(if missing > 0 { SequenceCheck::Resume(stored) } else { SequenceCheck::Duplicate });
        }
        let mut start = latest.base_sequence.get();
        for size in earlier_counts.map(I32::get) {
            start = add_to_sequence(start, size.wrapping_neg());
            if (start, size) == (sequence, count) {
                return Ok(SequenceCheck::Duplicate);
            }
        }
        // An incomplete batch was never confirmed, so its producer may reuse the batch's sequence numbers.
        let next = add_to_sequence(latest.base_sequence.get(), if missing > 0 { 0 } else { latest.count.get() });
        if sequence == next { Ok(SequenceCheck::New) } else { Err(SEQUENCE_GAP) }
    }

    /// Makes `batch` its producer's latest batch. The next `missing` records in the log belong to it. If the table is full, a new
    /// producer evicts the least recently used entry.
    pub fn on_batch_note(&mut self, batch: &BatchSequence, missing: i32) {
        if self.entries.len() >= MAX_PRODUCER_ENTRIES && !self.has_producer(batch) {
            let least_recent = self.entries.values().min_by_key(|entry| entry.last_used.get());
            if let Some(key) = least_recent.map(|entry| entry.latest.producer_partition()) {
                self.entries.remove(&key);
            }
        }
        let entry = self.entries.entry(batch.producer_partition()).or_insert_with(ProducerStateEntry::new_zeroed);
        if entry.latest.epoch != batch.epoch {
            entry.earlier_counts = [I32::ZERO; RETAINED_BATCHES - 1];
        } else if entry.missing == 0 {
            let [first, second, third, _] = entry.earlier_counts;
            entry.earlier_counts = [entry.latest.count, first, second, third];
        }
        entry.latest = *batch;
        entry.missing = missing.into();
        entry.last_used = self.batch_count.into();
        self.open_batch = Some(batch.producer_partition());
        self.batch_count = self.batch_count.saturating_add(1);
    }

    /// Whether the next record in the log would be counted as part of an incomplete batch.
    pub fn has_open_batch(&self) -> bool {
        self.open_batch.is_some()
    }

    /// Ends an incomplete batch, because the next records have no sequence numbers.
    pub fn on_unsequenced_note(&mut self) {
        self.open_batch = None;
    }

    /// Counts a record as part of the open batch, if there is one, and closes the batch after its last record.
    pub fn on_record(&mut self) {
        let Some(entry) = self.open_batch.and_then(|key| self.entries.get_mut(&key)) else { return };
        entry.missing = entry.missing.get().saturating_sub(1).max(0).into();
        if entry.missing == 0 {
            self.open_batch = None;
        }
    }

    /// Appends all entries. The entry with the incomplete batch, if any, comes last.
    pub fn encode(&self, out: &mut Vec<u8>) {
        let open = self.open_batch.and_then(|key| self.entries.get(&key));
        let others = self.entries.values().filter(|entry| Some(entry.latest.producer_partition()) != self.open_batch);
        for entry in others.chain(open) {
            out.extend_from_slice(entry.as_bytes());
        }
    }

    /// Reverses [`encode`](Self::encode).
    pub fn decode(entries: &[ProducerStateEntry], has_open_batch: bool) -> Self {
        ProducerStates {
            entries: entries
                .iter()
                .filter(|entry| entry.codec().is_none())
                .map(|entry| (entry.latest.producer_partition(), *entry))
                .collect(),
            open_batch: entries.last().filter(|_| has_open_batch).map(|entry| entry.latest.producer_partition()),
            batch_count: entries.iter().map(|entry| entry.last_used.get().saturating_add(1)).max().unwrap_or(0),
        }
    }

    /// The number of bytes that [`encode`](Self::encode) appends.
    pub fn encoded_len(&self) -> usize {
        self.entries.len() * size_of::<ProducerStateEntry>()
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used, reason = "it is a test")]
pub mod tests {
    use super::*;

    pub fn batch_sequence(producer_id: i64, epoch: i16, sequence: i32, count: i32) -> BatchSequence {
        BatchSequence {
            producer_id: producer_id.into(),
            partition: 3.into(),
            epoch: epoch.into(),
            base_sequence: sequence.into(),
            count: count.into(),
        }
    }

    fn store(table: &mut ProducerStates, batch: BatchSequence, records: i32) {
        assert_eq!(table.check_sequence(&batch), Ok(SequenceCheck::New));
        table.on_batch_note(&batch, batch.count.get());
        for _ in 0..records {
            table.on_record();
        }
    }

    fn restored(table: &ProducerStates) -> ProducerStates {
        let mut bytes = Vec::new();
        table.encode(&mut bytes);
        assert_eq!(bytes.len(), table.encoded_len());
        ProducerStates::decode(<[ProducerStateEntry]>::ref_from_bytes(&bytes).unwrap(), table.has_open_batch())
    }

    #[test]
    fn the_last_five_batches_are_recognized_also_when_the_sequence_wraps() {
        let mut table = ProducerStates::default();
        let starts = (0..6).map(|index| add_to_sequence(i32::MAX - 7, 3 * index));
        for start in starts.clone() {
            store(&mut table, batch_sequence(1, 0, start, 3), 3);
        }
        let table = restored(&table);
        let checks: Vec<_> = starts.map(|start| table.check_sequence(&batch_sequence(1, 0, start, 3))).collect();
        assert!(
            checks.first() == Some(&Err(SEQUENCE_GAP))
                && checks.iter().skip(1).all(|check| *check == Ok(SequenceCheck::Duplicate))
        );
        assert_eq!(
            [(7, 2), (11, 1), (10, 1)].map(|(at, count)| table.check_sequence(&batch_sequence(1, 0, at, count))),
            [Err(SEQUENCE_GAP), Err(SEQUENCE_GAP), Ok(SequenceCheck::New)]
        );
    }

    #[test]
    fn a_new_epoch_starts_at_zero_and_fences_the_old() {
        let mut table = ProducerStates::default();
        store(&mut table, batch_sequence(1, 0, 0, 2), 2);
        assert_eq!(table.check_sequence(&batch_sequence(1, 1, 2, 1)), Err(SEQUENCE_GAP));
        store(&mut table, batch_sequence(1, 1, 0, 2), 2);
        assert_eq!(table.check_sequence(&batch_sequence(1, 0, 0, 2)), Err(FENCED));
    }

    #[test]
    fn an_incomplete_batch_is_resumed_and_nothing_passes_it() {
        let mut table = ProducerStates::default();
        store(&mut table, batch_sequence(1, 0, 0, 2), 2);
        store(&mut table, batch_sequence(1, 0, 2, 5), 1);
        let mut table = restored(&table);
        table.on_record();
        assert_eq!(table.check_sequence(&batch_sequence(1, 0, 7, 1)), Err(SEQUENCE_GAP));
        store(&mut table, batch_sequence(2, 0, 0, 9), 9);
        assert_eq!(table.check_sequence(&batch_sequence(1, 0, 2, 5)), Ok(SequenceCheck::Resume(2)));
        table.on_batch_note(&batch_sequence(1, 0, 2, 5), 3);
        for _ in 0..3 {
            table.on_record();
        }
        let checks =
            [(0, 2), (2, 5), (7, 1)].map(|(at, count)| table.check_sequence(&batch_sequence(1, 0, at, count)).unwrap());
        assert_eq!(checks, [SequenceCheck::Duplicate, SequenceCheck::Duplicate, SequenceCheck::New]);
    }

    #[test]
    fn a_full_table_forgets_the_least_recently_used_producer() {
        let mut table = ProducerStates::default();
        for id in 0..MAX_PRODUCER_ENTRIES as i64 {
            store(&mut table, batch_sequence(id, 0, 0, 1), 1);
        }
        store(&mut table, batch_sequence(0, 0, 1, 1), 1);
        let mut table = restored(&table);
        store(&mut table, batch_sequence(1 << 40, 0, 0, 1), 1);
        assert_eq!([0, 1, 2].map(|id| table.has_producer(&batch_sequence(id, 0, 0, 1))), [true, false, true]);
        assert_eq!(table.entries.len(), MAX_PRODUCER_ENTRIES);
    }
}
