//! Fuzzes `RecordReader` with any codec and payload: it returns the records of the whole payload, or an error.
#![no_main]

use kafka_view::ReadError;
use kafka_view::compression::{DecompressErrorKind, Decompressor};
use kafka_view::records::{BatchSettings, Batches, HEADER_LEN, RecordBatchBuilder, RecordReader};
use kafka_view_fuzz::{Input, with_buffers};
use libfuzzer_sys::fuzz_target;

/// The maximum size of a decompressed payload.
const LIMIT: usize = 100_000;

fuzz_target!(|data: &[u8]| read(data));

/// Input: codec, number of records, size of the window in units of 256 bytes, payload.
fn read(data: &[u8]) {
    let mut input = Input(data);
    let [codec, count, window] = input.chunk();
    let payload = input.0;
    with_buffers([HEADER_LEN + payload.len(), LIMIT, 64 << 10], |[bytes, whole, memory]| {
        let settings = BatchSettings { last_offset: Some(i64::from(count)), ..Default::default() };
        RecordBatchBuilder::new(bytes, settings)
            .expect("the settings are valid")
            .finish()
            .expect("the buffer has room for a header");
        bytes[HEADER_LEN..].copy_from_slice(payload);
        bytes[8..12]
            .copy_from_slice(&i32::try_from(HEADER_LEN + payload.len() - 12).expect("inputs are small").to_be_bytes());
        bytes[22] = codec % 5;
        bytes[60] = count;
        let batch =
            Batches::new(bytes).next().expect("there is one batch").expect("the batch is complete").assume_intact();
        let window = &mut memory[..usize::from(window) << 8];
        let mut decompressor = Decompressor::new(window, LIMIT as u64);
        let mut reader = RecordReader::new(&batch, &mut decompressor).expect("codec and count are valid");
        let whole = batch.decompress(whole);
        let mut records = whole.ok().and_then(|whole| batch.records_in(whole).ok());
        let mut read = 0;
        let end = loop {
            match reader.next_record() {
                Ok(Some(record)) => {
                    read += 1;
                    if let Some(records) = &mut records {
                        assert_eq!(records.next(), Some(Ok(record)));
                    }
                }
                Ok(None) => break Ok(()),
                Err(error) => break Err(error),
            }
        };
        assert!(matches!(reader.next_record(), Ok(None)), "nothing follows the end");
        assert!(read <= usize::from(count));
        match end {
            Err(ReadError::Decompress(error)) if matches!(error.kind, DecompressErrorKind::MemoryTooSmall { .. }) => {}
            Ok(()) => assert!(whole.is_ok() && records.is_some_and(|mut records| records.next().is_none())),
            Err(_) => {
                assert!(whole.is_err() || records.is_none_or(|mut records| matches!(records.next(), Some(Err(_)))))
            }
        }
    });
}
