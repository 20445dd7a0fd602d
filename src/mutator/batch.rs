//! Changes the batches of a records field, and builds them again with correct lengths and checksums.

use super::random::Random;
use crate::codec::Codec;
use crate::compression::compress;
use crate::records::{
    BatchSettings, BuildError, NewRecord, Record, RecordBatch, RecordBatchBuilder, RecordBatchMut, RecordHeader,
};
use crate::wire::Records;
use alloc::{vec, vec::Vec};

/// A batch whose records are larger than this when decompressed is dropped, like a damaged one.
const MAX_DECOMPRESSED_LEN: usize = 16 << 20;

/// A batch whose records grow beyond this loses its codec. Otherwise, repeated records could hide megabytes from the size limit.
const MAX_HIDDEN_LEN: usize = 64 << 10;

/// A batch with one record, which has one header.
pub(super) fn minimal() -> Vec<u8> {
    let batch = OwnedBatch {
        settings: BatchSettings::default(),
        codec: Codec::None,
        original_len: 0,
        records: vec![OwnedRecord::minimal()],
    };
    batch.encode().unwrap_or_default()
}

/// Corrects wrong checksums, and drops the batches that cannot be read.
pub(super) fn repaired(records: Records<'_>) -> Vec<u8> {
    let repair = |batch: RecordBatch<'_>| {
        let owned = OwnedBatch::decode(&batch)?;
        if batch.verify_crc().is_ok() { Some(batch.as_bytes().to_vec()) } else { owned.encode() }
    };
    records.batches().flatten().filter_map(repair).collect::<Vec<_>>().concat()
}

/// Changes, adds or removes a batch. A change that the builder refuses, such as a control record without a key, is left out.
pub(super) fn changed(records: Records<'_>, random: &mut Random<'_>) -> Vec<u8> {
    let mut batches: Vec<_> = records.batches().flatten().map(|batch| batch.as_bytes().to_vec()).collect();
    match random.element_of(&mut batches) {
        Some(bytes) => {
            if let Some(changed) = changed_batch(bytes, random) {
                *bytes = changed;
            }
        }
        None => random.change_list(&mut batches, minimal),
    }
    if random.usually() {
        let mut offset = 0;
        for bytes in &mut batches {
            let Some(next_offset) = move_up_to(offset, bytes) else { break };
            offset = next_offset;
        }
    }
    batches.concat()
}

/// Makes a batch start at `offset` or later, because consumers skip overlapping batches. Returns the offset after the batch, or
/// `None` if that would overflow. A batch below magic 2 keeps its offsets.
fn move_up_to(offset: i64, bytes: &mut [u8]) -> Option<i64> {
    let batch = first_batch(bytes)?;
    let base_offset = batch.base_offset().max(offset);
    let last_offset = base_offset.checked_add(batch.last_offset_delta().into())?;
    if let Ok(mut batch) = RecordBatchMut::new(bytes) {
        batch.set_base_offset(base_offset);
    }
    last_offset.checked_add(1)
}

fn first_batch(bytes: &[u8]) -> Option<RecordBatch<'_>> {
    Records::from(bytes).batches().next()?.ok()
}

fn changed_batch(bytes: &[u8], random: &mut Random<'_>) -> Option<Vec<u8>> {
    let mut batch = OwnedBatch::decode(&first_batch(bytes)?)?;
    if random.one_in(32) {
        let codecs = (0..).map(Codec::from_id).take_while(|codec| !matches!(codec, Codec::Unknown(_)));
        batch.codec = random.pick(codecs.filter(|codec| codec.can_compress() && *codec != batch.codec))?;
    } else if random.one_in(8) {
        change_settings(&mut batch.settings, random);
    } else if let Some(record) = random.element_of(&mut batch.records) {
        record.change(random);
    } else {
        random.change_list(&mut batch.records, OwnedRecord::minimal);
    }
    batch.encode()
}

/// Changes the base offset, or the fields of an idempotent or transactional producer.
fn change_settings(settings: &mut BatchSettings, random: &mut Random<'_>) {
    if random.one_in(3) {
        settings.base_offset = Some(changed_natural(settings.base_offset.unwrap_or(0), random));
        return;
    }
    settings.producer_id = settings.producer_id.max(0);
    settings.producer_epoch = settings.producer_epoch.max(0);
    settings.base_sequence = settings.base_sequence.max(0);
    match random.below(4) {
        0 => settings.producer_id = changed_natural(settings.producer_id, random),
        1 => settings.producer_epoch = changed_natural(settings.producer_epoch, random),
        2 => settings.base_sequence = changed_natural(settings.base_sequence, random),
        _ => settings.is_transactional = !settings.is_transactional,
    }
}

/// Returns another number that is not negative.
fn changed_natural<T: Copy + Into<i64> + TryFrom<i64>>(old: T, random: &mut Random<'_>) -> T {
    random.changed_number(old.into(), size_of::<T>()).max(0).try_into().unwrap_or(old)
}

struct OwnedBatch {
    settings: BatchSettings,
    codec: Codec,
    /// The decompressed length of the records before the change, or 0 if they were not compressed.
    original_len: usize,
    records: Vec<OwnedRecord>,
}

impl OwnedBatch {
    fn decode(batch: &RecordBatch<'_>) -> Option<Self> {
        let batch = &batch.assume_intact(); // `encode` writes a correct checksum
        let mut decompressed = Vec::new();
        let records = match batch.records() {
            Ok(records) => records,
            Err(_) => {
                batch.append_decompressed(MAX_DECOMPRESSED_LEN, &mut decompressed).ok()?;
                batch.records_in(&decompressed).ok()?
            }
        };
        let records: Vec<_> = records.collect::<Result<_, _>>().ok()?;
        let settings = BatchSettings::of(batch);
        let base_offset = settings.base_offset.or(records.first().map(|record| record.offset))?;
        let next_offsets = [base_offset].into_iter().chain(records.iter().map(|record| record.offset.wrapping_add(1)));
        Some(OwnedBatch {
            settings: BatchSettings { base_offset: Some(base_offset), last_offset: None, ..settings },
            codec: batch.codec(),
            original_len: decompressed.len(),
            records: records.iter().zip(next_offsets).map(|(record, next)| OwnedRecord::new(record, next)).collect(),
        })
    }

    fn encode(&self) -> Option<Vec<u8>> {
        let mut offset = self.settings.base_offset?;
        // A batch without records still spans an offset.
        let settings = BatchSettings { last_offset: self.records.is_empty().then_some(offset), ..self.settings };
        let mut plain = Vec::new();
        let mut builder = RecordBatchBuilder::appending(&mut plain, settings, MAX_DECOMPRESSED_LEN).ok()?;
        for record in &self.records {
            let headers =
                record.headers.iter().map(|header| RecordHeader::new(header.key.as_slice(), header.value.as_deref()));
            let headers: Vec<_> = headers.collect();
            offset = offset.checked_add(record.gap)?;
            let new = NewRecord {
                offset: Some(offset),
                timestamp: record.timestamp,
                key: record.key.as_deref(),
                value: record.value.as_deref(),
                headers: headers.as_slice().into(),
            };
            builder.push(&new).ok()?;
            offset = offset.wrapping_add(1);
        }
        let batch = builder.finish().ok()?;
        let has_grown_large = batch.payload().len() > self.original_len.max(MAX_HIDDEN_LEN);
        // A seed can have a codec that this build only decompresses.
        if self.codec == Codec::None || !self.codec.can_compress() || has_grown_large {
            return Some(batch.as_bytes().to_vec());
        }
        compressed(&batch, self.codec)
    }
}

/// Unlike [`RecordBatch::compress`], this keeps the codec even if the batch grows, as most small batches do.
fn compressed(batch: &RecordBatch<'_>, codec: Codec) -> Option<Vec<u8>> {
    let mut out = vec![0; batch.size().saturating_mul(2)];
    let write_payload = |plain, room: &mut [u8]| compress(codec, plain, room).map_err(BuildError::Compress);
    Some(batch.with_payload(codec, &mut out, write_payload).ok()?.as_bytes().to_vec())
}

#[derive(Clone)]
struct OwnedRecord {
    /// The number of unused offsets before the record.
    gap: i64,
    timestamp: i64,
    key: Option<Vec<u8>>,
    value: Option<Vec<u8>>,
    headers: Vec<OwnedHeader>,
}

#[derive(Clone, Default)]
struct OwnedHeader {
    key: Vec<u8>,
    value: Option<Vec<u8>>,
}

impl OwnedRecord {
    fn minimal() -> Self {
        OwnedRecord { gap: 0, timestamp: 0, key: None, value: Some(Vec::new()), headers: vec![OwnedHeader::default()] }
    }

    /// Copies a record that would have `next_offset` without a gap.
    fn new(record: &Record<'_>, next_offset: i64) -> Self {
        let copy = |header: RecordHeader<'_>| OwnedHeader {
            key: header.key.as_bytes().to_vec(),
            value: header.value.map(Vec::from),
        };
        OwnedRecord {
            gap: record.offset.saturating_sub(next_offset).max(0),
            timestamp: record.timestamp,
            key: record.key.map(Vec::from),
            value: record.value.map(Vec::from),
            headers: record.headers.iter().map(copy).collect(),
        }
    }

    fn change(&mut self, random: &mut Random<'_>) {
        match random.below(16) {
            0 => self.gap = changed_natural(self.gap, random),
            1 => self.timestamp = random.changed_number(self.timestamp, size_of::<i64>()),
            2..5 => random.change_nullable(&mut self.key),
            5..9 => random.change_nullable(&mut self.value),
            _ => match random.element_of(&mut self.headers) {
                Some(header) if random.one_in(2) => random.change_bytes(&mut header.key),
                Some(header) => random.change_nullable(&mut header.value),
                None => random.change_list(&mut self.headers, OwnedHeader::default),
            },
        }
    }
}
