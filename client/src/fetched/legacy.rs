//! Converts messages of magic 0 and 1, the formats before Kafka 0.11, into entries of the record buffer.

use super::buffer::{ENTRY_OVERHEAD, RecordBuffer};
use super::decompressor::DynDecompressor;
use super::progress::FetchProgress;
use super::unreadable::Unreadable;
use crate::slot::PartitionSlot;
use kafka_view::compression::Codec;
use kafka_view::records::{BatchSettings, Batches, BuildError, HEADER_LEN, NewRecord, RecordBatchBuilder};

/// The bytes of a message's offset and length fields.
const LOG_OVERHEAD: usize = 12;

/// Whether all wanted records of a message have been stored, or the buffer has filled up first.
pub(super) enum LegacyStoreOutcome {
    AllRecords,
    UntilBufferFull,
}

/// The offset and the size of the message at the front of `bytes`.
pub(super) fn offset_and_size(bytes: &[u8]) -> (i64, usize) {
    let [offset @ .., a, b, c, d] = bytes.first_chunk::<LOG_OVERHEAD>().copied().unwrap_or_default();
    let len = u32::from_be_bytes([a, b, c, d]) as usize;
    (i64::from_be_bytes(offset), len.saturating_add(LOG_OVERHEAD))
}

/// Verifies a message, and stores each wanted record as a batch of its own.
pub(super) fn store_message(
    message: &[u8],
    decompressor: Option<&mut (dyn DynDecompressor + '_)>,
    buffer: &mut RecordBuffer<'_>,
    slot: PartitionSlot,
    progress: &mut FetchProgress,
) -> Result<LegacyStoreOutcome, Unreadable> {
    let message = Batches::new(message).next().ok_or(Unreadable::Inconsistent)??;
    // Damage must not pass for a lack of memory or of a codec, so the checksum comes first.
    message.verify_crc()?;
    let message = message.assume_intact();
    let records = match (message.codec(), decompressor) {
        (Codec::None, _) => message.records()?,
        (_, Some(decompressor)) => {
            message.records_in(decompressor.decompress_message(&message).map_err(Unreadable::Batch)?)?
        }
        (codec, None) => return Err(Unreadable::Compressed(codec)),
    };
    for record in records {
        let record = record?;
        if record.offset < progress.offset {
            continue;
        }
        progress.offset = record.offset;
        progress.leader_epoch = -1;
        let next_offset = record.offset.checked_add(1).ok_or(Unreadable::Inconsistent)?;
        let settings = BatchSettings { base_offset: Some(record.offset), ..Default::default() };
        match write_single_record_batch(buffer.next_entry_space(), settings, &record.into()) {
            Ok(size) => buffer.push_entry(slot, size.saturating_sub(HEADER_LEN)),
            Err(BuildError::BufferTooSmall { .. }) if buffer.next_record_partition().is_some() => {
                return Ok(LegacyStoreOutcome::UntilBufferFull);
            }
            Err(BuildError::BufferTooSmall { needed }) => {
                return Err(Unreadable::TooLarge { needed: needed.saturating_add(ENTRY_OVERHEAD - HEADER_LEN) });
            }
            Err(_) => return Err(Unreadable::Inconsistent),
        }
        progress.offset = next_offset;
    }
    Ok(LegacyStoreOutcome::AllRecords)
}

/// Writes a batch without a checksum, and returns its size.
fn write_single_record_batch(
    space: &mut [u8],
    settings: BatchSettings,
    record: &NewRecord<'_>,
) -> Result<usize, BuildError> {
    let mut builder = RecordBatchBuilder::new(space, settings)?;
    builder.push(record)?;
    Ok(builder.finish_with(|_| 0)?.size())
}
