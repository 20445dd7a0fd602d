//! A partition's log, with the state that `UnifiedLog` derives from it: producers, transactions and leader epochs.

use kafka_view::ErrorCode;
use kafka_view::compression::Codec;
use kafka_view::records::{Batches, Record, RecordBatch, RecordBatchMut};
use std::collections::BTreeMap;

/// `ProducerStateEntry.NUM_BATCHES_TO_RETAIN`.
const RETAINED_BATCHES: usize = 5;

#[derive(Default)]
pub struct Log {
    /// Also those before `start`.
    pub batches: Vec<Batch>,
    pub start: i64,
    /// Only the leader has the batches from here on.
    pub high_watermark: i64,
    pub truncations: usize,
    /// Whether a truncation has removed a batch whose repeat the leader had refused as out of order.
    pub has_lost_unrecognized_batch: bool,
    /// The last offset of the newest batch whose repeat was refused as out of order.
    unrecognized_offset: Option<i64>,
    /// The first offset of each leader epoch after 0.
    epochs: BTreeMap<i32, i64>,
    /// The latest batches of each producer's current epoch, as indexes.
    producers: BTreeMap<i64, Vec<usize>>,
    transactions: Vec<Transaction>,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Batch {
    pub bytes: Vec<u8>,
    pub first: i64,
    pub last: i64,
    /// The data records, so none in a control batch.
    pub entries: Vec<Entry>,
}

/// An owned record.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Entry {
    pub offset: i64,
    pub timestamp: i64,
    pub key: Option<Vec<u8>>,
    pub value: Vec<u8>,
    pub headers: Vec<(String, Option<Vec<u8>>)>,
}

struct Transaction {
    producer: i64,
    first: i64,
    marker: Option<i64>,
    is_aborted: bool,
}

impl Log {
    pub fn end(&self) -> i64 {
        self.batches.last().map_or(0, |batch| batch.last + 1)
    }

    pub fn epoch(&self) -> i32 {
        self.epochs.last_key_value().map_or(0, |(epoch, _)| *epoch)
    }

    pub fn entries(&self) -> impl Iterator<Item = &Entry> {
        self.batches.iter().flat_map(|batch| &batch.entries)
    }

    pub fn entry(&self, offset: i64) -> Option<&Entry> {
        let entries = &self.batches_from(offset).first()?.entries;
        entries.get(entries.binary_search_by_key(&offset, |entry| entry.offset).ok()?)
    }

    pub fn batches_from(&self, offset: i64) -> &[Batch] {
        &self.batches[self.batches.partition_point(|batch| batch.last < offset)..]
    }

    /// The high watermark, or the last stable offset.
    pub fn readable_end(&self, read_committed: bool) -> i64 {
        let open = self.transactions.iter().find(|transaction| read_committed && transaction.marker.is_none());
        open.map_or(self.high_watermark, |transaction| transaction.first)
    }

    /// The producer and first offset of each aborted transaction that overlaps a range, in the order of their markers.
    pub(super) fn aborted(&self, from: i64, to: i64) -> Vec<(i64, i64)> {
        let overlaps = |it: &&Transaction| it.is_aborted && it.marker >= Some(from) && it.first < to;
        let mut aborted: Vec<_> = self.transactions.iter().filter(overlaps).collect();
        aborted.sort_by_key(|transaction| transaction.marker);
        aborted.iter().map(|transaction| (transaction.producer, transaction.first)).collect()
    }

    /// Checks epoch and sequence as `ProducerAppendInfo` does. Returns the batch that this one repeats, if any.
    pub(super) fn check_sequence(&self, new: &RecordBatch<'_>) -> Result<Option<&Batch>, ErrorCode> {
        let Some(retained) = self.producers.get(&new.producer_id()) else { return Ok(None) };
        let identity = |of: &RecordBatch<'_>| (of.producer_epoch(), of.base_sequence(), of.last_offset_delta());
        let repeated = retained.iter().map(|at| &self.batches[*at]).find(|old| identity(&old.view()) == identity(new));
        let (epoch, sequence, delta) = identity(&self.batches[retained[retained.len() - 1]].view());
        let expected = if new.producer_epoch() == epoch { sequence.wrapping_add(delta + 1) & i32::MAX } else { 0 };
        if new.producer_epoch() < epoch {
            Err(ErrorCode::INVALID_PRODUCER_EPOCH)
        } else if repeated.is_some() || new.base_sequence() == expected {
            Ok(repeated)
        } else {
            Err(ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER)
        }
    }

    /// Whether a batch of the producer's current epoch starts before the next sequence number.
    pub(super) fn has_first_sequence(&self, new: &RecordBatch<'_>) -> bool {
        let Some(retained) = self.producers.get(&new.producer_id()) else { return false };
        let last = self.batches[retained[retained.len() - 1]].view();
        let last_sequence = last.base_sequence() + last.last_offset_delta();
        new.producer_epoch() == last.producer_epoch() && new.base_sequence() <= last_sequence
    }

    /// Notes whether a batch that is out of order repeats one that the log has, but no longer retains for its producer.
    pub(super) fn note_out_of_order(&mut self, new: &RecordBatch<'_>) {
        let numbers = |of: &RecordBatch<'_>| (of.producer_id(), of.producer_epoch(), of.base_sequence());
        if let Some(original) = self.batches.iter().rfind(|old| numbers(&old.view()) == numbers(new)) {
            event!("duplicate not recognized", "offset {}", original.first);
            self.unrecognized_offset = self.unrecognized_offset.max(Some(original.last));
        }
    }

    /// Appends a batch on the leader, and returns its offset.
    pub fn append(&mut self, mut batch: Batch) -> i64 {
        let offset = self.end();
        let mut header = RecordBatchMut::new(&mut batch.bytes).unwrap();
        header.set_base_offset(offset);
        header.set_partition_leader_epoch(self.epoch());
        (batch.first, batch.last) = (offset, offset + batch.last);
        batch.entries.iter_mut().for_each(|entry| entry.offset += offset);
        self.batches.push(batch);
        self.track(self.batches.len() - 1);
        offset
    }

    pub fn replicate(&mut self) {
        self.high_watermark = self.end();
    }

    fn track(&mut self, at: usize) {
        let batch = self.batches[at].view();
        let producer = batch.producer_id();
        let open = self.transactions.iter_mut().find(|it| it.producer == producer && it.marker.is_none());
        match open {
            Some(open) if batch.is_control() => {
                open.marker = Some(batch.base_offset());
                open.is_aborted = batch.records().unwrap().next().unwrap().unwrap().key == Some(&[0; 4]);
            }
            None if batch.is_transactional() && !batch.is_control() => {
                self.transactions.push(Transaction {
                    producer,
                    first: batch.base_offset(),
                    marker: None,
                    is_aborted: false,
                });
            }
            None if producer >= 0 => {
                let retained = self.producers.entry(producer).or_default();
                retained.retain(|old| self.batches[*old].view().producer_epoch() == batch.producer_epoch());
                retained.push(at);
                retained.drain(..retained.len().saturating_sub(RETAINED_BATCHES));
            }
            _ => {}
        }
    }

    /// Keeps only each producer's last batch, as the snapshot from which a broker restarts does. A producer whose
    /// records have all been deleted is forgotten.
    pub fn reload_producers(&mut self) {
        self.producers.retain(|_, retained| self.batches[retained[retained.len() - 1]].last >= self.start);
        for retained in self.producers.values_mut() {
            retained.drain(..retained.len() - 1);
        }
    }

    /// Forgets each producer whose last batch has no timestamp after `horizon`, as `ProducerStateManager` does.
    pub(super) fn expire_producers(&mut self, horizon: i64) {
        self.producers.retain(|id, retained| {
            let is_recent = self.batches[retained[retained.len() - 1]].view().max_timestamp() > horizon;
            if !is_recent {
                event!("producer expired", "{id}");
            }
            is_recent
        });
    }

    /// Starts the epoch of a leader that has only the batches that end before `offset`.
    pub(super) fn start_epoch(&mut self, offset: i64) {
        let epoch = self.epoch() + 1;
        if offset < self.end() {
            self.batches.retain(|batch| batch.last < offset);
            event!("log truncated", "to {}", self.end());
            self.truncations += 1;
            self.has_lost_unrecognized_batch |= self.unrecognized_offset.take_if(|last| *last >= offset).is_some();
            self.producers.clear();
            self.transactions.clear();
            (0..self.batches.len()).for_each(|at| self.track(at));
        }
        let end = self.end();
        self.epochs.retain(|_, first| *first < end);
        self.epochs.insert(epoch, end);
        self.start = self.start.min(end);
        self.replicate();
    }

    /// Drops the epochs after that of the last batch. It spares a truncated log, where an epoch could get other records.
    pub(super) fn forget_empty_epochs(&mut self) {
        let end = self.end();
        if self.truncations == 0 {
            self.epochs.retain(|_, first| *first < end);
        }
    }

    /// The latest epoch up to `epoch`, and its end: `LeaderEpochFileCache.endOffsetFor`.
    pub(super) fn end_of_epoch(&self, epoch: i32) -> Option<(i32, i64)> {
        if epoch == self.epoch() {
            return Some((epoch, self.end()));
        }
        let end = *self.epochs.range(epoch.checked_add(1)?..).next()?.1;
        let earliest = if end == 0 { epoch } else { 0 };
        Some((self.epochs.range(..=epoch).next_back().map_or(earliest, |(found, _)| *found), end))
    }

    pub(super) fn epoch_at(&self, offset: i64) -> i32 {
        self.epochs.iter().rfind(|(_, first)| **first <= offset).map_or(0, |(epoch, _)| *epoch)
    }
}

impl Batch {
    pub fn new(view: &RecordBatch<'_>) -> Self {
        let mut plain = Vec::new();
        let records = if view.codec() == Codec::None {
            view.records()
        } else {
            view.append_decompressed(1 << 24, &mut plain).unwrap();
            view.records_in(&plain)
        };
        let entries =
            records.unwrap().filter(|_| !view.is_control()).map(|record| Entry::new(&record.unwrap())).collect();
        Batch { bytes: view.as_bytes().to_vec(), first: view.base_offset(), last: view.last_offset(), entries }
    }

    pub fn view(&self) -> RecordBatch<'_> {
        Batches::new(&self.bytes).next().unwrap().unwrap()
    }
}

impl Entry {
    pub fn new(record: &Record<'_>) -> Self {
        Entry {
            offset: record.offset,
            timestamp: record.timestamp,
            key: record.key.map(Vec::from),
            value: record.value.unwrap_or_default().to_vec(),
            headers: record
                .headers
                .iter()
                .map(|header| (header.key.to_string(), header.value.map(Vec::from)))
                .collect(),
        }
    }
}
