//! Recognizes the retries of idempotent producers, and gaps in their sequences, by the rules of Kafka's `ProducerAppendInfo`.

use super::verdict::Refusal;
use kafka_view::ErrorCode;
use kafka_view::compression::Codec;
use std::collections::HashMap;
use zerocopy::little_endian::{I16, I32, I64, U64};
use zerocopy::{FromBytes, FromZeros, Immutable, IntoBytes, KnownLayout, Unaligned};

/// The most pairs of a producer and a partition. Beyond it, the one that has been quiet longest is forgotten.
pub const CAPACITY: usize = 4096;

/// A producer has at most this many batches of a partition in flight.
const RETAINED: usize = 5;

pub const GAP: Refusal = Refusal::new(ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER, "An earlier batch is missing.");
pub const FENCED: Refusal = Refusal::new(ErrorCode::INVALID_PRODUCER_EPOCH, "The producer has used a later epoch.");

/// The numbers of a client's batch, as a note stores them before its records.
#[derive(Clone, Copy, Debug, PartialEq, FromBytes, IntoBytes, Immutable, KnownLayout, Unaligned)]
#[repr(C)]
pub struct Stamp {
    pub producer_id: I64,
    pub partition: I32,
    pub epoch: I16,
    pub sequence: I32,
    pub count: I32,
}

/// What is known of a producer in a partition, as a summary stores it.
#[derive(Clone, Copy, Debug, PartialEq, FromBytes, IntoBytes, Immutable, KnownLayout, Unaligned)]
#[repr(C)]
pub struct Row {
    latest: Stamp,
    /// How many records of the latest batch are not in the log. A crash can leave a batch incomplete.
    missing: I32,
    /// The sizes of the batches before it, newest first, or 0.
    earlier: [I32; RETAINED - 1],
    /// The number of batches of all producers that came before it.
    age: U64,
}

/// What to do with a batch.
#[derive(Debug, PartialEq)]
pub enum Turn {
    New,
    /// It is the latest batch again, of which the log has only this many records.
    Resume(usize),
    Duplicate,
}

/// A producer and a partition.
pub type Key = (i64, i32);

/// It changes only with the log's notes and records, and so always agrees with them.
#[derive(Default)]
pub struct Sequences {
    rows: HashMap<Key, Row>,
    /// The row whose records follow.
    open: Option<Key>,
    batches: u64,
}

impl Stamp {
    pub fn key(&self) -> Key {
        (self.producer_id.get(), self.partition.get())
    }
}

impl Row {
    /// No batch has a stamp with this producer ID.
    const NO_PRODUCER: i64 = -1;

    /// A row that stores a codec in place of a partition. A summary has no other room that release `c303e06` tolerates.
    pub fn of_codec(codec: Codec) -> Self {
        let mut row = Row::new_zeroed();
        row.latest.producer_id = Row::NO_PRODUCER.into();
        row.latest.partition = i32::from(codec.id()).into();
        row
    }

    /// Reverses [`of_codec`](Self::of_codec).
    pub fn codec(&self) -> Option<Codec> {
        let id = u8::try_from(self.latest.partition.get()).ok()?;
        (self.latest.producer_id == Row::NO_PRODUCER).then(|| Codec::from_id(id))
    }
}

/// Sequence numbers wrap from 2^31 - 1 to 0.
fn add(sequence: i32, count: i32) -> i32 {
    sequence.wrapping_add(count) & i32::MAX
}

impl Sequences {
    pub fn knows(&self, stamp: &Stamp) -> bool {
        self.rows.contains_key(&stamp.key())
    }

    pub fn turn(&self, stamp: &Stamp) -> Result<Turn, Refusal> {
        let Some(Row { latest, missing, earlier, .. }) = self.rows.get(&stamp.key()) else { return Ok(Turn::New) };
        let (sequence, count, missing) = (stamp.sequence.get(), stamp.count.get(), missing.get());
        if stamp.epoch != latest.epoch {
            return match sequence {
                _ if stamp.epoch.get() < latest.epoch.get() => Err(FENCED),
                0 => Ok(Turn::New),
                _ => Err(GAP),
            };
        }
        if stamp == latest {
            let stored = usize::try_from(count.saturating_sub(missing)).unwrap_or(0);
            return Ok(if missing > 0 { Turn::Resume(stored) } else { Turn::Duplicate });
        }
        let mut start = latest.sequence.get();
        for size in earlier.map(I32::get) {
            start = add(start, size.wrapping_neg());
            if (start, size) == (sequence, count) {
                return Ok(Turn::Duplicate);
            }
        }
        // An incomplete batch was never confirmed, so its client may use its numbers again.
        let next = add(latest.sequence.get(), if missing > 0 { 0 } else { latest.count.get() });
        if sequence == next { Ok(Turn::New) } else { Err(GAP) }
    }

    /// Takes the note of a batch whose last `missing` records follow.
    pub fn begin(&mut self, stamp: &Stamp, missing: i32) {
        if self.rows.len() >= CAPACITY && !self.knows(stamp) {
            let quietest = self.rows.values().min_by_key(|row| row.age.get()).map(|row| row.latest.key());
            quietest.and_then(|key| self.rows.remove(&key));
        }
        let row = self.rows.entry(stamp.key()).or_insert_with(Row::new_zeroed);
        if row.latest.epoch != stamp.epoch {
            row.earlier = [I32::ZERO; RETAINED - 1];
        } else if row.missing == 0 {
            let [first, second, third, _] = row.earlier;
            row.earlier = [row.latest.count, first, second, third];
        }
        (row.latest, row.missing, row.age) = (*stamp, missing.into(), self.batches.into());
        (self.open, self.batches) = (Some(stamp.key()), self.batches.saturating_add(1));
    }

    /// Whether the next record would count for an incomplete batch.
    pub fn is_open(&self) -> bool {
        self.open.is_some()
    }

    /// Takes the note that the next records have no sequence numbers.
    pub fn close(&mut self) {
        self.open = None;
    }

    pub fn record(&mut self) {
        let Some(row) = self.open.and_then(|key| self.rows.get_mut(&key)) else { return };
        row.missing = row.missing.get().saturating_sub(1).max(0).into();
        self.open.take_if(|_| row.missing == 0);
    }

    /// Appends all rows. The open one, if any, comes last.
    pub fn write(&self, out: &mut Vec<u8>) {
        let open = self.open.and_then(|key| self.rows.get(&key));
        let others = self.rows.values().filter(|row| Some(row.latest.key()) != self.open);
        others.chain(open).for_each(|row| out.extend_from_slice(row.as_bytes()));
    }

    /// Reverses [`write`](Self::write).
    pub fn read(rows: &[Row], is_open: bool) -> Self {
        Sequences {
            rows: rows.iter().filter(|row| row.codec().is_none()).map(|row| (row.latest.key(), *row)).collect(),
            open: rows.last().filter(|_| is_open).map(|row| row.latest.key()),
            batches: rows.iter().map(|row| row.age.get().saturating_add(1)).max().unwrap_or(0),
        }
    }

    /// The bytes that [`write`](Self::write) appends.
    pub fn byte_len(&self) -> usize {
        self.rows.len() * size_of::<Row>()
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used, reason = "it is a test")]
pub mod tests {
    use super::*;

    pub fn stamp(producer_id: i64, epoch: i16, sequence: i32, count: i32) -> Stamp {
        let (producer_id, epoch, sequence, count) = (producer_id.into(), epoch.into(), sequence.into(), count.into());
        Stamp { producer_id, partition: 3.into(), epoch, sequence, count }
    }

    fn store(table: &mut Sequences, stamp: Stamp, records: i32) {
        assert_eq!(table.turn(&stamp), Ok(Turn::New));
        table.begin(&stamp, stamp.count.get());
        (0..records).for_each(|_| table.record());
    }

    fn restored(table: &Sequences) -> Sequences {
        let mut bytes = Vec::new();
        table.write(&mut bytes);
        assert_eq!(bytes.len(), table.byte_len());
        Sequences::read(<[Row]>::ref_from_bytes(&bytes).unwrap(), table.is_open())
    }

    #[test]
    fn the_last_five_batches_are_recognized_also_when_the_sequence_wraps() {
        let (mut table, starts) = (Sequences::default(), (0..6).map(|index| add(i32::MAX - 7, 3 * index)));
        starts.clone().for_each(|start| store(&mut table, stamp(1, 0, start, 3), 3));
        let table = restored(&table);
        let turns: Vec<_> = starts.map(|start| table.turn(&stamp(1, 0, start, 3))).collect();
        assert!(turns.first() == Some(&Err(GAP)) && turns.iter().skip(1).all(|turn| *turn == Ok(Turn::Duplicate)));
        assert_eq!(
            [(7, 2), (11, 1), (10, 1)].map(|(at, count)| table.turn(&stamp(1, 0, at, count))),
            [Err(GAP), Err(GAP), Ok(Turn::New)]
        );
    }

    #[test]
    fn a_new_epoch_starts_at_zero_and_fences_the_old() {
        let mut table = Sequences::default();
        store(&mut table, stamp(1, 0, 0, 2), 2);
        assert_eq!(table.turn(&stamp(1, 1, 2, 1)), Err(GAP));
        store(&mut table, stamp(1, 1, 0, 2), 2);
        assert_eq!(table.turn(&stamp(1, 0, 0, 2)), Err(FENCED));
    }

    #[test]
    fn an_incomplete_batch_is_resumed_and_nothing_passes_it() {
        let mut table = Sequences::default();
        store(&mut table, stamp(1, 0, 0, 2), 2);
        store(&mut table, stamp(1, 0, 2, 5), 1);
        let mut table = restored(&table);
        table.record();
        assert_eq!(table.turn(&stamp(1, 0, 7, 1)), Err(GAP));
        store(&mut table, stamp(2, 0, 0, 9), 9);
        assert_eq!(table.turn(&stamp(1, 0, 2, 5)), Ok(Turn::Resume(2)));
        table.begin(&stamp(1, 0, 2, 5), 3);
        (0..3).for_each(|_| table.record());
        let turns = [(0, 2), (2, 5), (7, 1)].map(|(at, count)| table.turn(&stamp(1, 0, at, count)).unwrap());
        assert_eq!(turns, [Turn::Duplicate, Turn::Duplicate, Turn::New]);
    }

    #[test]
    fn a_full_table_forgets_the_quietest_producer() {
        let mut table = Sequences::default();
        (0..CAPACITY as i64).for_each(|id| store(&mut table, stamp(id, 0, 0, 1), 1));
        store(&mut table, stamp(0, 0, 1, 1), 1);
        let mut table = restored(&table);
        store(&mut table, stamp(1 << 40, 0, 0, 1), 1);
        assert_eq!([0, 1, 2].map(|id| table.knows(&stamp(id, 0, 0, 1))), [true, false, true]);
        assert_eq!(table.rows.len(), CAPACITY);
    }
}
