//! Other producers, which fill the logs for the consumers and remember what they wrote.

use crate::choose::Choose;
use crate::model::{Batch, Entry};
use crate::world::World;
use kafka_view::compression::Codec;
use kafka_view::records::{BatchSettings, NewRecord, RecordBatch, RecordBatchBuilder, RecordHeader};
use std::collections::BTreeMap;

/// No record is larger, with its key, header and lengths.
pub const MAX_RECORD_LEN: usize = 200;

pub struct Writer {
    codec: Codec,
    /// By ID, also those that a truncation removed.
    pub records: Vec<Written>,
    /// Whether each open transaction will abort, by partition and producer.
    open: BTreeMap<(usize, i64), bool>,
}

pub struct Written {
    pub partition: usize,
    pub entry: Entry,
    pub is_aborted: bool,
    /// The ID of the record before it in the log.
    pub previous: Option<usize>,
}

/// A value that starts with a record's ID.
pub fn value(id: usize, len: usize) -> Vec<u8> {
    let mut value = (id as u32).to_be_bytes().repeat(len / 4 + 1);
    value.truncate(len.max(4));
    value
}

pub fn id_of(entry: &Entry) -> usize {
    id_in(&entry.value)
}

pub(crate) fn id_in(value: &[u8]) -> usize {
    u32::from_be_bytes(*value.first_chunk().expect("a value should start with an ID")) as usize
}

/// Builds an uncompressed batch.
pub fn batch(settings: BatchSettings, entries: &[Entry]) -> Batch {
    let mut bytes = vec![0; 100 + entries.iter().map(|entry| 100 + entry.value.len()).sum::<usize>()];
    let mut builder = RecordBatchBuilder::new(&mut bytes, BatchSettings { base_offset: Some(0), ..settings }).unwrap();
    for entry @ Entry { offset, timestamp, key, value, .. } in entries {
        let headers = headers(entry);
        let record = NewRecord {
            offset: Some(*offset),
            timestamp: *timestamp,
            key: key.as_deref(),
            value: Some(value),
            headers: headers[..].into(),
        };
        builder.push(&record).unwrap();
    }
    Batch::new(&builder.finish().unwrap())
}

pub(crate) fn headers(entry: &Entry) -> Vec<RecordHeader<'_>> {
    entry.headers.iter().map(|(key, value)| RecordHeader::new(key.as_str(), value.as_deref())).collect()
}

/// A record with a random size, key and header.
pub(crate) fn random_entry(world: &mut World, id: usize) -> Entry {
    let (timestamp, rng) = (world.cluster.unix_ms(), &mut world.rng);
    Entry {
        offset: 0,
        timestamp,
        key: rng.one_in(2).then(|| vec![rng.byte(); rng.below(6)]),
        value: value(id, rng.duration(MAX_RECORD_LEN as u64 - 40) as usize),
        headers: Vec::from_iter(rng.one_in(4).then(|| ("unit".into(), rng.one_in(2).then(|| rng.bytes(3))))),
    }
}

impl Writer {
    /// A writer that compresses about half of its batches.
    pub fn new(codec: Codec) -> Self {
        Writer { codec, records: Vec::new(), open: BTreeMap::new() }
    }

    /// Appends a batch of ordinary records.
    pub fn write(&mut self, world: &mut World, partition: usize, count: i64) {
        self.append(world, partition, BatchSettings::default(), 0..count);
    }

    /// Appends a batch of `count` offsets, of which compaction has left only the last record.
    pub fn write_compacted(&mut self, world: &mut World, partition: usize, count: i64) {
        self.append(
            world,
            partition,
            BatchSettings { last_offset: Some(count - 1), ..Default::default() },
            [count - 1],
        );
    }

    /// Appends an uncompressed batch whose values have `len` bytes each.
    pub fn write_sized(&mut self, world: &mut World, partition: usize, count: usize, len: usize) {
        let timestamp = world.cluster.unix_ms();
        let entry = |at: usize| {
            let value = value(self.records.len() + at, len);
            Entry { offset: at as i64, timestamp, value, ..Default::default() }
        };
        let entries = Vec::from_iter((0..count).map(entry));
        self.store(world, partition, batch(BatchSettings::default(), &entries));
    }

    /// Appends a batch to a producer's transaction. `aborts` counts only for the first one.
    pub fn write_in_transaction(
        &mut self,
        world: &mut World,
        partition: usize,
        producer: i64,
        count: i64,
        aborts: bool,
    ) {
        self.open.entry((partition, producer)).or_insert(aborts);
        self.append(world, partition, BatchSettings { base_sequence: 0, ..transactional(producer) }, 0..count);
    }

    /// Like [`write_in_transaction`](Self::write_in_transaction), for one record whose value has `len` bytes.
    pub fn write_sized_in_transaction(
        &mut self,
        world: &mut World,
        partition: usize,
        producer: i64,
        len: usize,
        aborts: bool,
    ) {
        self.open.entry((partition, producer)).or_insert(aborts);
        let timestamp = world.cluster.unix_ms();
        let entry = Entry { timestamp, value: value(self.records.len(), len), ..Default::default() };
        self.store(world, partition, batch(BatchSettings { base_sequence: 0, ..transactional(producer) }, &[entry]));
    }

    /// Appends a marker, even if the transaction has no records in the partition.
    pub fn end_transaction(&mut self, world: &mut World, partition: usize, producer: i64) {
        let aborts = self.open.remove(&(partition, producer)).unwrap_or(true);
        let marker = Entry { key: Some(vec![0, 0, 0, u8::from(!aborts)]), value: vec![0; 6], ..Default::default() };
        self.store(world, partition, batch(BatchSettings { is_control: true, ..transactional(producer) }, &[marker]));
    }

    pub fn end_transactions(&mut self, world: &mut World) {
        while let Some((&(partition, producer), _)) = self.open.first_key_value() {
            self.end_transaction(world, partition, producer);
        }
    }

    /// Appends an ordinary, transactional, control or compacted batch to any partition.
    pub fn write_any(&mut self, world: &mut World) {
        let rng = &mut world.rng;
        let (partition, count) = (rng.below(world.cluster.partitions.len()), rng.choose(&[1, 1, 2, 3, 6, 14]));
        let (producer, aborts) = (rng.choose(&[100, 101, 102]), rng.one_in(2));
        match rng.below(8) {
            0 | 1 => self.write_in_transaction(world, partition, producer, count, aborts),
            2 => self.end_transaction(world, partition, producer),
            3 => {
                let kept: Vec<_> = (0..count).filter(|_| rng.one_in(2)).collect();
                self.append(
                    world,
                    partition,
                    BatchSettings { last_offset: Some(count - 1), ..Default::default() },
                    kept,
                );
            }
            _ => self.write(world, partition, count),
        }
    }

    /// A record's ID, and those of all before it in the log as it was then.
    pub fn history(&self, id: Option<usize>) -> impl Iterator<Item = (usize, &Written)> {
        std::iter::successors(id, |id| self.records[*id].previous).map(|id| (id, &self.records[id]))
    }

    fn append(
        &mut self,
        world: &mut World,
        partition: usize,
        settings: BatchSettings,
        offsets: impl IntoIterator<Item = i64>,
    ) {
        let entries: Vec<_> = offsets
            .into_iter()
            .zip(self.records.len()..)
            .map(|(offset, id)| Entry { offset, ..random_entry(world, id) })
            .collect();
        let mut batch = batch(settings, &entries);
        if self.codec != Codec::None && !entries.is_empty() && world.rng.one_in(2) {
            batch.bytes = compressed(&batch.view(), self.codec);
        }
        self.store(world, partition, batch);
    }

    fn store(&mut self, world: &mut World, partition: usize, batch: Batch) {
        let is_aborted = self.open.get(&(partition, batch.view().producer_id())) == Some(&true);
        let log = &mut world.cluster.partitions[partition].log;
        let mut previous = log.batches.iter().rev().find_map(|batch| batch.entries.last()).map(id_of);
        log.append(batch);
        log.replicate();
        let batch @ Batch { first, last, entries, bytes } = log.batches.last().unwrap();
        trace!(
            "p{partition} gets {first}..={last}: {} records, {} bytes, attributes {:#x}, producer {}, aborted: {is_aborted}",
            entries.len(),
            bytes.len(),
            batch.view().attributes(),
            batch.view().producer_id()
        );
        for entry in entries {
            let previous = previous.replace(self.records.len());
            self.records.push(Written { partition, entry: entry.clone(), is_aborted, previous });
        }
        world.cluster.changes += 1;
    }
}

fn transactional(producer_id: i64) -> BatchSettings {
    BatchSettings { producer_id, producer_epoch: 0, is_transactional: true, ..Default::default() }
}

pub(crate) fn compressed(batch: &RecordBatch<'_>, codec: Codec) -> Vec<u8> {
    batch.compress(codec, &mut vec![0; 2 * batch.size() + 200]).unwrap().as_bytes().to_vec()
}
