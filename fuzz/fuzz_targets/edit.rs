//! Fuzzes changes to a batch in place: the new values are there and everything else is unchanged. A valid checksum
//! stays valid, and a wrong one stays wrong. A rebuilt batch has the records that were pushed.
#![no_main]

use kafka_view::records::{Batches, BuildError, NewRecord, Recipient, RecordBatchMut, TimestampType, crc32c};
use kafka_view_fuzz::{Input, assert_bounded, with_buffers};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|data: &[u8]| edit(data));

/// Input: flags for what to change, three numbers, the batch.
fn edit(data: &[u8]) {
    let mut input = Input(data);
    let flags = input.byte();
    let (offset, epoch, timestamp) = (input.number(), input.int(), input.number());
    let timestamp_type = if flags & 1 == 1 { TimestampType::LogAppend } else { TimestampType::Create };
    let before = input.0;
    with_buffers([before.len()], |[after]| {
        after.copy_from_slice(before);
        let first = Batches::new(before).next();
        let Ok(mut batch) = RecordBatchMut::new(after) else {
            assert!(!first.is_some_and(|first| first.is_ok_and(|batch| batch.magic() == 2)));
            return;
        };
        let old = first.expect("the bytes begin with a batch").expect("the batch is valid");
        assert_eq!(batch.as_bytes(), old.as_bytes());
        let size = batch.as_bytes().len();
        let mut expected = before[..size].to_vec();
        if flags & 2 == 0 {
            batch.set_base_offset(offset);
            expected[..8].copy_from_slice(&offset.to_be_bytes());
        }
        if flags & 4 == 0 {
            batch.set_partition_leader_epoch(epoch);
            expected[12..16].copy_from_slice(&epoch.to_be_bytes());
        }
        if flags & 8 == 0 {
            let wrong = old.crc() ^ crc32c(&expected[21..]);
            batch.set_max_timestamp(timestamp_type, timestamp);
            expected[22] = expected[22] & !8 | (flags & 1) << 3;
            expected[35..43].copy_from_slice(&timestamp.to_be_bytes());
            let crc = crc32c(&expected[21..]) ^ wrong;
            expected[17..21].copy_from_slice(&crc.to_be_bytes());
        }
        if flags & 16 == 0 {
            let wrong = old.crc() ^ crc32c(&old.as_bytes()[21..]);
            let (epoch, sequence) = (epoch as i16, timestamp as i32);
            if batch.set_producer(offset, epoch, sequence).is_ok() {
                let is_complete = offset >= 0 && epoch >= 0 && sequence >= if old.is_control() { -1 } else { 0 };
                assert!(is_complete || !old.is_transactional() && (offset, epoch, sequence) == (-1, -1, -1));
                expected[43..51].copy_from_slice(&offset.to_be_bytes());
                expected[51..53].copy_from_slice(&epoch.to_be_bytes());
                expected[53..57].copy_from_slice(&sequence.to_be_bytes());
                let crc = crc32c(&expected[21..]) ^ wrong;
                expected[17..21].copy_from_slice(&crc.to_be_bytes());
            }
        }
        assert_eq!(*batch.as_bytes(), expected);
        assert_bounded(&batch);
        assert_eq!(after[size..], before[size..]);
        let new = Batches::new(after).next().expect("the bytes begin with a batch").expect("the batch is valid");
        assert_eq!(new.verify_crc().is_ok(), old.verify_crc().is_ok());
    });
    rebuild(before, flags);
}

/// Drops the records whose bit is set in `dropped`, which repeats after eight offsets.
fn rebuild(bytes: &[u8], dropped: u8) {
    let Some(old) = Batches::new(bytes).next().and_then(Result::ok).filter(|batch| batch.magic() == 2) else { return };
    with_buffers([old.size(), 20_000, 20_000], |[repaired, scratch, out]| {
        if old.verify_crc().is_err() {
            assert_eq!(old.rebuild(Recipient::Consumer, scratch, out, |_, _| Ok(())), Err(BuildError::CrcMismatch));
        }
        repaired.copy_from_slice(old.as_bytes());
        repaired[17..21].copy_from_slice(&old.compute_crc().to_be_bytes());
        let old = Batches::new(repaired).next().expect("the bytes begin with a batch").expect("the batch is valid");
        for recipient in [Recipient::Consumer, Recipient::Broker] {
            let mut kept = Vec::new();
            let new = old.rebuild(recipient, scratch, out, |record, batch| {
                if dropped >> (record.offset & 7) & 1 == 1 {
                    return Ok(());
                }
                let offset = if recipient == Recipient::Broker { batch.count().into() } else { record.offset };
                kept.push((offset, record.timestamp, record.value.map(crc32c)));
                batch.push(&NewRecord::from(record))
            });
            let Some(new) = new.ok().filter(|new| !new.is_control()) else { continue };
            assert_eq!(new.verify_crc(), Ok(()));
            let records =
                new.records_in(new.decompress(scratch).expect("it fit before")).expect("the builder wrote it");
            assert!(
                records.flatten().map(|record| (record.offset, record.timestamp, record.value.map(crc32c))).eq(kept)
            );
        }
    });
}
