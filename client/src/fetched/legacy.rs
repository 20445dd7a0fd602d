//! Converts messages of magic 0 and 1, the formats before Kafka 0.11, into entries of the record buffer.

use super::buffer::{OVERHEAD, RecordBuffer};
use super::codecs::Codecs;
use super::progress::Progress;
use super::unreadable::Unreadable;
use crate::slot::PartitionSlot;
use kafka_view::compression::Codec;
use kafka_view::records::{BatchSettings, Batches, BuildError, HEADER_LEN, NewRecord, RecordBatchBuilder};

/// The offset and the size of the message at the front of `bytes`.
pub(super) fn offset_and_size(bytes: &[u8]) -> (i64, usize) {
    let [offset @ .., a, b, c, d] = bytes.first_chunk::<12>().copied().unwrap_or_default();
    (i64::from_be_bytes(offset), (u32::from_be_bytes([a, b, c, d]) as usize).saturating_add(12))
}

/// Verifies a message, and stores each wanted record as a batch of its own. Returns whether all of them fit.
pub(super) fn store(
    message: &[u8],
    codecs: Option<&mut (dyn Codecs + '_)>,
    buffer: &mut RecordBuffer<'_>,
    slot: PartitionSlot,
    progress: &mut Progress,
) -> Result<bool, Unreadable> {
    let message = Batches::new(message).next().ok_or(Unreadable::Inconsistent)??;
    message.verify_crc()?;
    let records = match (message.codec(), codecs) {
        (Codec::None, _) => message.records()?,
        (_, Some(codecs)) => message.records_in(codecs.decompress_message(&message).map_err(Unreadable::Batch)?)?,
        (codec, None) => return Err(Unreadable::Compressed(codec)),
    };
    for record in records {
        let record = record?;
        if record.offset < progress.offset {
            continue;
        }
        (progress.offset, progress.leader_epoch) = (record.offset, -1);
        let next = record.offset.checked_add(1).ok_or(Unreadable::Inconsistent)?;
        let settings = BatchSettings { base_offset: Some(record.offset), ..Default::default() };
        let new = NewRecord { timestamp: record.timestamp, key: record.key, value: record.value, ..Default::default() };
        match write(buffer.space(), settings, &new) {
            Ok(size) => buffer.push(slot, size.saturating_sub(HEADER_LEN)),
            Err(BuildError::BufferTooSmall { .. }) if buffer.front().is_some() => return Ok(false),
            Err(BuildError::BufferTooSmall { needed }) => {
                return Err(Unreadable::TooLarge { needed: needed.saturating_add(OVERHEAD - HEADER_LEN) });
            }
            Err(_) => return Err(Unreadable::Inconsistent),
        }
        progress.offset = next;
    }
    Ok(true)
}

fn write(space: &mut [u8], settings: BatchSettings, record: &NewRecord<'_>) -> Result<usize, BuildError> {
    let mut builder = RecordBatchBuilder::new(space, settings)?;
    builder.push(record)?;
    Ok(builder.finish_with(|_| 0)?.size())
}
