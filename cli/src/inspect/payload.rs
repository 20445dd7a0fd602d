//! Reads the records of a batch, and decompresses them if necessary. No other file calls decompressors.

use super::budget::Budget;
use super::record_field;
use crate::error::{Fault, Inner};
use kafka_view::compression::{Codec, DecompressError, DecompressErrorKind, Decompressor};
use kafka_view::records::{Batches, Record, RecordBatch};
use kafka_view::{DecodeError, DecodeErrorKind};

/// Calls `see` with each record of a batch, up to the first invalid one. Offsets in the error are relative to the same
/// start as those of the batch. The caller verifies the batch's checksum, and decides whether to show a damaged batch.
///
/// Returns the number of bytes after the last message in an old compressed batch. Kafka's clients ignore them.
pub(crate) fn each_record(
    batch: &RecordBatch<'_>,
    budget: &Budget,
    mut see: impl FnMut(&Record<'_>),
) -> Result<usize, Fault> {
    let batch = &batch.assume_intact();
    match batch.records() {
        Ok(records) => {
            for (index, record) in records.enumerate() {
                see(&record.map_err(|error| in_record(batch, None, index, error))?);
            }
            return Ok(0);
        }
        Err(error) if needs_decompression(error) => {}
        Err(error) => return Err(in_record(batch, None, 0, error)),
    }
    let (payload, codec_fault) = decompress(batch, budget);
    // If decompression fails, the missing records are not a second error.
    let fault = |error| codec_fault.clone().unwrap_or_else(|| in_payload(batch, error));
    let record_fault =
        |index, error| codec_fault.clone().unwrap_or_else(|| in_record(batch, Some(&payload), index, error));
    // Each message in an old batch has its own checksum.
    let mut messages = Batches::new(&payload);
    for (index, record) in batch.records_in(&payload).map_err(fault)?.enumerate() {
        let record = record.map_err(|error| record_fault(index, error))?;
        if let (true, Some(Ok(message))) = (batch.magic() < 2, messages.next()) {
            message.verify_crc().map_err(|error| record_fault(index, error))?;
        }
        see(&record);
    }
    let rest = if batch.magic() < 2 { messages.rest().len() } else { 0 };
    codec_fault.map_or(Ok(rest), Err)
}

/// Reads the records of a batch again, after the batch has been checked.
pub(crate) struct Payload<'a> {
    batch: RecordBatch<'a>,
    decompressed: Option<Vec<u8>>,
}

impl<'a> Payload<'a> {
    /// Takes as much from the budget as [`each_record`] does.
    pub(crate) fn of(batch: &RecordBatch<'a>, budget: &Budget) -> Self {
        let batch = batch.assume_intact();
        let decompressed = batch.records().is_err_and(needs_decompression).then(|| decompress(&batch, budget).0);
        Payload { batch, decompressed }
    }

    /// The bytes of the records, if they were compressed.
    pub(crate) fn decompressed(&self) -> Option<&[u8]> {
        self.decompressed.as_deref()
    }

    /// The records before the first invalid one. No checksum is verified.
    pub(crate) fn records(&self) -> impl Iterator<Item = Record<'_>> {
        let records = match &self.decompressed {
            Some(payload) => self.batch.records_in(payload),
            None => self.batch.records(),
        };
        records.into_iter().flatten().map_while(Result::ok)
    }
}

fn needs_decompression(error: DecodeError) -> bool {
    matches!(error.kind, DecodeErrorKind::Compressed(codec) if !matches!(codec, Codec::Unknown(_)))
}

/// An error that reading record `index` returned, with the record's field if it concerns one.
fn in_record(batch: &RecordBatch<'_>, decompressed: Option<&[u8]>, index: usize, error: DecodeError) -> Fault {
    let fault = if decompressed.is_some() { in_payload(batch, error) } else { error.into() };
    match record_field::of_error(batch, decompressed, index, error) {
        None => fault,
        field => fault.in_record(index, field),
    }
}

/// An error in a records field that is complete, so that more bytes cannot help.
pub(crate) fn in_records(error: DecodeError) -> Fault {
    let fault = Fault::from(error);
    match fault.missing {
        Some(_) => Fault { kind: "the records end inside a batch".into(), missing: None, ..fault },
        None => fault,
    }
}

/// An error in the decompressed records of a batch.
pub(crate) fn in_payload(batch: &RecordBatch<'_>, error: DecodeError) -> Fault {
    Fault::at(batch.start(), error.kind).inside(Inner::Decompressed(error.offset.into()))
}

/// Decompresses the records of a batch, up to the first error or the limit of the budget.
pub(crate) fn decompress(batch: &RecordBatch<'_>, budget: &Budget) -> (Vec<u8>, Option<Fault>) {
    let limit = budget.bytes();
    // This is enough for most batches. The others are decompressed again, into a larger buffer.
    let mut size = batch.payload().len().saturating_mul(8).max(1 << 16).min(limit);
    loop {
        let mut output = vec![0; size];
        let (len, error) = decompress_into(batch, &mut output);
        if matches!(error, Some(DecompressError { kind: DecompressErrorKind::TooLarge { .. }, .. })) && size < limit {
            size = size.saturating_mul(8).min(limit);
            continue;
        }
        output.truncate(len);
        // A codec may have filled the whole buffer before the error, and lost that output.
        budget.spend_bytes(if error.is_some() { size } else { len });
        let fault = error.map(|error| {
            Fault::at(batch.start(), error.kind.to_string()).inside(Inner::Compressed(error.offset.into()))
        });
        return (output, fault);
    }
}

/// Returns the number of bytes written. They are valid even if there is an error.
fn decompress_into(batch: &RecordBatch<'_>, output: &mut [u8]) -> (usize, Option<DecompressError>) {
    let limit = output.len() as u64;
    let mut decompressor = Decompressor::new(output, limit);
    let mut payload = batch.payload();
    let mut result = decompressor.start_with_magic(batch.magic(), batch.codec()).map(|()| true);
    while result == Ok(true) {
        result = decompressor.fill(&mut payload);
    }
    (decompressor.unread().len(), result.err())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A raw snappy block of 1 MiB that lacks its last element. The codec returns none of its output.
    #[test]
    fn lost_output_is_charged() {
        let mut payload = vec![0x80, 0x80, 0x40, 1 << 2, b'x', b'y']; // the size, and two literals
        (0..16_383).for_each(|_| payload.extend([0xfe, 1, 0])); // repeats the last byte 64 times
        let mut bytes = vec![0; 61];
        bytes[8..12].copy_from_slice(&u32::try_from(49 + payload.len()).unwrap().to_be_bytes());
        (bytes[16], bytes[22], bytes[60]) = (2, 2, 1);
        bytes.extend(payload);
        let batch = Batches::new(&bytes).next().unwrap().unwrap();
        let budget = Budget::with_limit(64 << 20, 0);
        let (output, fault) = decompress(&batch, &budget);
        assert!(output.is_empty() && fault.is_some());
        assert!(budget.bytes() <= 63 << 20);
    }

    #[test]
    fn batches_share_a_budget() {
        let text = std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../tests/data/records/batches.jsonl"))
            .unwrap();
        let rows = text.lines().map(|line| serde_json::from_str::<serde_json::Value>(line).unwrap());
        let mut tried = 0;
        for bytes in rows.map(|row| hex::decode(row["hex"].as_str().unwrap()).unwrap()) {
            let Some(Ok(batch)) = Batches::new(&bytes).next() else { continue };
            if batch.codec() == Codec::None || batch.payload().is_empty() {
                continue;
            }
            let (whole, None) = decompress(&batch, &Budget::of(0)) else { continue };
            // Enough for one batch, and for all but one byte of another.
            let budget = Budget::with_limit(whole.len() * 2 - 1, 0);
            let other = budget.clone();
            assert_eq!(decompress(&batch, &budget), (whole.clone(), None));
            let (part, error) = decompress(&batch, &other);
            assert!(part.len() < whole.len() && error.is_some(), "{error:?}");
            // More input allows more, but no batch may exceed its own limit.
            budget.earn(whole.len());
            assert_eq!(decompress(&batch, &other), (whole.clone(), None));
            let small = Budget::with_limit(whole.len() - 1, 1 << 20);
            assert!(decompress(&batch, &small).1.is_some());
            tried += 1;
        }
        assert!(tried > 30, "{tried}");
    }
}
