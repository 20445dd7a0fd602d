//! Fuzzes `RecordBatchBuilder`: accepted records are read back unchanged and build the same bytes again. A refused
//! record changes nothing.
#![no_main]

use kafka_view::compression::Codec;
use kafka_view::records::{
    BatchSettings, BuildError, NewRecord, RecordBatch, RecordBatchBuilder, RecordHeader, TimestampType,
};
use kafka_view_fuzz::{Input, with_buffers};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|data: &[u8]| build(data));

fn build(data: &[u8]) {
    let mut input = Input(data);
    let [flags, choices] = input.chunk();
    let set = |bit: u8| flags >> bit & 1 == 1;
    let settings = BatchSettings {
        base_offset: (!set(7)).then(|| input.number()),
        partition_leader_epoch: input.int(),
        timestamp_type: [TimestampType::Create, TimestampType::LogAppend, TimestampType::None]
            [usize::from(choices % 4).saturating_sub(1)],
        max_timestamp: set(0).then(|| input.number()),
        producer_id: if set(1) { input.number() } else { -1 },
        producer_epoch: if set(1) { input.short() } else { -1 },
        base_sequence: if set(1) { input.int() } else { -1 },
        is_transactional: set(2),
        is_control: set(3),
        delete_horizon: set(4).then(|| input.number()),
        last_offset: set(5).then(|| input.number()),
    };
    with_buffers([40_000, 40_000], |[first, second]| {
        let size = if set(6) { usize::from(choices) } else { first.len() };
        let mut builder = match RecordBatchBuilder::new(&mut first[..size], settings) {
            Ok(builder) => builder,
            Err(error) => {
                assert_eq!(RecordBatchBuilder::size_of(settings, []), Err(error));
                return;
            }
        };
        let mut accepted = Vec::new();
        let mut names = Vec::new();
        for _ in 0..4 {
            names.push(RecordHeader::new(input.bytes().unwrap_or_default(), input.bytes()));
        }
        for _ in 0..choices / 4 % 16 {
            if input.is_empty() {
                break;
            }
            let kind = input.byte();
            let offset = (kind & 1 == 1).then(|| settings.base_offset.unwrap_or_default().wrapping_add(input.number()));
            let headers = &names[..usize::from(kind >> 5).min(4)];
            let record = NewRecord {
                offset,
                timestamp: input.number(),
                key: input.bytes(),
                value: input.bytes(),
                headers: headers.into(),
            };
            if kind & 2 == 0 {
                let batch = builder.suspend();
                builder = RecordBatchBuilder::resume(&mut first[..size], batch).expect("it is the same buffer");
            }
            let before = (builder.size(), builder.count());
            let with = builder.size_with(&record);
            match builder.push(&record) {
                Ok(()) => {
                    assert_eq!((with, builder.count()), (Ok(builder.size()), before.1 + 1));
                    assert!(record.timestamp >= -1 || record.offset.is_some(), "a new record has a time before 1970");
                    accepted.push(record);
                }
                Err(error) => {
                    assert_eq!((builder.size(), builder.count()), before);
                    match error {
                        BuildError::BufferTooSmall { needed } => assert!(with == Ok(needed) && needed > size),
                        error => assert_eq!(with, Err(error)),
                    }
                }
            }
        }
        assert_eq!(RecordBatchBuilder::size_of(settings, accepted.iter().copied()), Ok(builder.size()));
        let built = builder.size();
        let batch = match builder.finish() {
            Ok(batch) => batch,
            Err(error) => {
                let is_fine = match error {
                    BuildError::NoRecords => {
                        accepted.is_empty() && (settings.last_offset.is_none() || settings.base_offset.is_none())
                    }
                    BuildError::OffsetOrder | BuildError::OffsetRange => settings.last_offset.is_some(),
                    BuildError::BufferTooSmall { needed } => needed == built && built > size,
                    _ => false,
                };
                assert!(is_fine, "{error}");
                return;
            }
        };
        assert_eq!((batch.size(), batch.verify_crc()), (built, Ok(())));
        assert_holds(&settings, &accepted, &batch);
        // Build the same bytes again from the records that were read. Then copy them as the payload of another codec.
        let mut builder =
            RecordBatchBuilder::new(second, BatchSettings::of(&batch)).expect("the first batch was valid");
        for record in batch.records().expect("the batch is not compressed") {
            builder.push(&record.expect("the builder wrote it").into()).expect("the first batch was valid");
        }
        let again = builder.finish().expect("the first batch was valid");
        // With append time, the producer's own timestamps are lost.
        assert_eq!(again.size(), again.as_bytes().len());
        assert!(again == batch || settings.timestamp_type == TimestampType::LogAppend);
        let copied = batch.with_payload(Codec::Lz4, second, |payload, buffer| {
            buffer[..payload.len()].copy_from_slice(payload);
            Ok::<_, BuildError>(payload.len())
        });
        let copied = copied.expect("the buffer is large enough");
        assert_eq!((copied.codec(), copied.payload()), (Codec::Lz4, batch.payload()));
        assert_eq!(copied.verify_crc(), Ok(()));
    });
}

/// Checks that a batch has these settings and the accepted records.
fn assert_holds(settings: &BatchSettings, accepted: &[NewRecord<'_>], batch: &RecordBatch<'_>) {
    let of = BatchSettings::of(batch);
    let max = accepted.iter().map(|record| record.timestamp).max().unwrap_or(-1);
    let max_timestamp = match settings.timestamp_type {
        TimestampType::LogAppend => settings.max_timestamp,
        // -1 means no timestamp. Then the settings leave the largest one to the records.
        _ => Some(settings.max_timestamp.unwrap_or(-1).max(max)).filter(|&time| time >= 0),
    };
    let expected = BatchSettings {
        base_offset: settings.base_offset.or(of.base_offset),
        max_timestamp,
        last_offset: settings.last_offset.or(of.last_offset),
        ..*settings
    };
    assert_eq!(of, expected);
    assert_eq!(batch.records_count(), i32::try_from(accepted.len()).ok());
    let mut next = of.base_offset.expect("every batch has it");
    let mut records = batch.records().expect("the batch is not compressed");
    for accepted in accepted {
        let record = records.next().expect("no accepted record is missing").expect("the builder wrote it");
        assert_eq!(record.offset, accepted.offset.unwrap_or(next));
        let stamp = match settings.timestamp_type {
            TimestampType::LogAppend => of.max_timestamp.expect("every batch has it"),
            _ => accepted.timestamp,
        };
        assert_eq!(record.timestamp, stamp);
        assert_eq!(NewRecord { offset: accepted.offset, timestamp: accepted.timestamp, ..record.into() }, *accepted);
        next = record.offset.wrapping_add(1);
    }
    assert!(records.next().is_none());
}
