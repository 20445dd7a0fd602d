//! Reads and checks the files beside a segment: offset, time and transaction indexes, and producer snapshots.

use super::cut::CutBatch;
use crate::error::Faults;
use crate::input::folder::IndexKind;
use crate::value::count;
use kafka_view::messages::aborted_txn::AbortedTxnView;
use kafka_view::messages::producer_snapshot::ProducerSnapshotView;
use kafka_view::records::{HEADER_LEN, crc32c};
use kafka_view::storage::producer_snapshot;
use kafka_view::{Decode, DecodeError, DecodeErrorKind};
use std::io::{self, BufReader, Read, Seek};

/// The entries of a file, as a table of numbers.
pub(crate) struct Index {
    pub(crate) kind: IndexKind,
    /// The numbers of all entries, row by row.
    numbers: Vec<i64>,
    /// The number of zeros after the last entry. A broker preallocates the indexes of its active segment.
    pub(crate) preallocated: usize,
    pub(crate) faults: Faults,
}

impl Index {
    /// Reads a file. `base` is the offset in its name.
    pub(crate) fn read(kind: IndexKind, base: i64, bytes: &[u8]) -> Self {
        let mut index = Index { kind, numbers: Vec::new(), preallocated: 0, faults: Faults::default() };
        let int32 = |bytes: &[u8; 4]| i64::from(i32::from_be_bytes(*bytes));
        match kind {
            IndexKind::Offsets => index.read_entries(bytes, 8, |entry| {
                let (offset, position) = (int32(entry.first_chunk()?), int32(entry.last_chunk()?));
                (offset >= 0 && position >= 0).then_some([base.checked_add(offset)?, position])
            }),
            IndexKind::Times => index.read_entries(bytes, 12, |entry| {
                let (timestamp, offset) = (i64::from_be_bytes(*entry.first_chunk()?), int32(entry.last_chunk()?));
                (offset >= 0).then_some([timestamp, base.checked_add(offset)?])
            }),
            IndexKind::Transactions => index.read_entries(bytes, 34, |entry| {
                let (version, body) = entry.split_first_chunk()?;
                let it = AbortedTxnView::decode(body, i16::from_be_bytes(*version)).ok()?;
                let is_valid = it.last_offset >= base.max(it.first_offset);
                is_valid.then_some([it.producer_id, it.first_offset, it.last_offset, it.last_stable_offset])
            }),
            IndexKind::Producers => index.read_producers(bytes),
        }
        index.check_order();
        index
    }

    pub(crate) const fn name(&self) -> &'static str {
        match self.kind {
            IndexKind::Offsets => "offset index",
            IndexKind::Times => "time index",
            IndexKind::Transactions => "transaction index",
            IndexKind::Producers => "producer snapshot",
        }
    }

    pub(crate) const fn columns(&self) -> &'static [&'static str] {
        match self.kind {
            IndexKind::Offsets => &["offset", "position"],
            IndexKind::Times => &["timestamp", "offset"],
            IndexKind::Transactions => &["producer_id", "first_offset", "last_offset", "last_stable_offset"],
            IndexKind::Producers => &[
                "producer_id",
                "producer_epoch",
                "coordinator_epoch",
                "current_txn_first_offset",
                "last_sequence",
                "last_offset",
                "offset_delta",
                "timestamp",
            ],
        }
    }

    pub(crate) fn entries(&self) -> impl ExactSizeIterator<Item = &[i64]> {
        self.numbers.chunks_exact(self.columns().len())
    }

    fn read_entries<const N: usize>(&mut self, bytes: &[u8], size: usize, read: impl Fn(&[u8]) -> Option<[i64; N]>) {
        let name = self.name();
        let whole = bytes.len() - bytes.len() % size;
        let is_preallocated = self.kind != IndexKind::Transactions;
        let zeros = vec![0; size];
        let last = bytes.chunks_exact(size).rposition(|entry| entry != zeros || !is_preallocated);
        let used = last.map_or(0, |last| (last + 1) * size);
        self.preallocated = whole - used;
        for (at, entry) in (0..used).step_by(size).zip(bytes.chunks_exact(size)) {
            match read(entry) {
                Some(numbers) => self.numbers.extend(numbers),
                None => self.faults.add(|| format!("invalid entry at byte {at} of the {name}: {}", hex::encode(entry))),
            }
        }
        if whole < bytes.len() {
            let rest = count(bytes.len() - whole, "byte", "bytes");
            self.faults.add(|| format!("the {name} ends with {rest} of an entry of {size}, from byte {whole} on"));
        }
    }

    fn read_producers(&mut self, bytes: &[u8]) {
        let snapshot = match producer_snapshot(bytes) {
            Err(error) if error.kind == DecodeErrorKind::CrcMismatch => self.salvage_producers(bytes),
            result => result,
        };
        let snapshot = match snapshot {
            Ok(snapshot) => snapshot,
            Err(error) => return self.faults.add(|| format!("{error} of the producer snapshot")),
        };
        for it in snapshot.producer_entries {
            self.numbers.extend([
                it.producer_id,
                it.epoch.into(),
                it.coordinator_epoch.into(),
                it.current_txn_first_offset,
            ]);
            self.numbers.extend([it.last_sequence.into(), it.last_offset, it.offset_delta.into(), it.timestamp]);
        }
    }

    /// Reports the wrong checksum of a snapshot, and decodes the snapshot anyway.
    fn salvage_producers<'a>(&mut self, bytes: &'a [u8]) -> Result<ProducerSnapshotView<'a>, DecodeError> {
        let (version, body) = bytes.split_first_chunk().unwrap_or((&[0; 2], &[]));
        let snapshot = ProducerSnapshotView::decode(body, i16::from_be_bytes(*version))?;
        let crc = crc32c(body.get(size_of_val(&snapshot.crc)..).unwrap_or_default());
        self.faults.add(|| format!("the checksum of the producer snapshot is {}, but should be {crc}", snapshot.crc));
        Ok(snapshot)
    }

    fn check_order(&mut self) {
        let mut faults = Faults::default();
        for (number, (previous, entry)) in (2_usize..).zip(self.entries().zip(self.entries().skip(1))) {
            let ascends = match (previous, entry) {
                ([key, value], [next_key, next_value]) => key < next_key && value <= next_value,
                ([_, _, last_offset, _], [_, _, next, _]) => last_offset < next,
                _ => true,
            };
            if !ascends {
                faults.add(|| format!("entry {number} of the {} is out of order", self.name()));
            }
        }
        self.faults.append(faults);
    }

    /// Checks that the entries of an offset or time index lead to the right batches, up to the first that does not.
    pub(crate) fn compare(&mut self, segment: impl Read + Seek) -> io::Result<()> {
        let mut batches = Headers { segment: BufReader::new(segment), position: 0, current: None };
        let mut mismatch = None;
        for entry in self.entries() {
            mismatch = match (self.kind, entry) {
                (IndexKind::Offsets, &[offset, position]) => {
                    // A follower appends several batches at once, and may index the last offset at the first position.
                    let matches = batches.find(|it| it.position >= position)?.is_some_and(|it| it.position == position)
                        && batches.find(|it| it.last_offset >= offset)?.is_some_and(|it| it.last_offset == offset);
                    (!matches).then(|| format!("position {position} does not lead to offset {offset}"))
                }
                (IndexKind::Times, &[timestamp, offset]) => {
                    let batch = batches.find(|it| it.last_offset >= offset)?;
                    let matches = batch.is_some_and(|it| it.max_timestamp.is_none_or(|max| max == timestamp));
                    (!matches).then(|| format!("no batch at offset {offset} has the maximum timestamp {timestamp}"))
                }
                _ => None,
            };
            if mismatch.is_some() {
                break;
            }
        }
        if let Some(mismatch) = mismatch {
            let name = self.name();
            self.faults.add(|| format!("the {name} does not match its segment: {mismatch}"));
        }
        Ok(())
    }
}

/// Reads the batch headers of a segment, and skips the records.
struct Headers<R> {
    segment: BufReader<R>,
    /// The position of the batch after `current`.
    position: i64,
    current: Option<Header>,
}

#[derive(Clone, Copy)]
struct Header {
    position: i64,
    last_offset: i64,
    /// `None` below magic 2.
    max_timestamp: Option<i64>,
}

impl<R: Read + Seek> Headers<R> {
    /// Returns the first batch that is wanted, from the current one on.
    fn find(&mut self, is_wanted: impl Fn(&Header) -> bool) -> io::Result<Option<Header>> {
        while !self.current.as_ref().is_some_and(&is_wanted) {
            let mut bytes = Vec::with_capacity(HEADER_LEN);
            self.segment.by_ref().take(HEADER_LEN as u64).read_to_end(&mut bytes)?;
            let Some(batch) = CutBatch::new(&bytes) else { return Ok(None) };
            self.current = Some(Header {
                position: self.position,
                last_offset: batch.header().map_or(batch.offset, |header| header.last_offset()),
                max_timestamp: batch.header().map(|header| header.max_timestamp()),
            });
            self.position += batch.size as i64;
            self.segment.seek_relative(batch.size as i64 - bytes.len() as i64)?;
        }
        Ok(self.current)
    }
}
