//! Pins the record batches that only one side reads. `docs/wire-format.md` lists them, and the oracle covers messages.

use crate::support::codecs::decompressed;
use crate::support::java;
use kafka_view::records::{BatchSettings, Batches, HEADER_LEN, NewRecord, RecordBatchBuilder};
use serde_json::{Value, json};

/// One record with the value "v", as it is and as a deflate stream with gzip's trailer.
const RECORD: &str = "0e00000001027600";
const DEFLATED: &str = "e363606060642a63000020a0f5b208000000";

// The codecs in a batch's attributes.
const NONE: u8 = 0;
const GZIP: u8 = 1;
const SNAPPY: u8 = 2;
const LZ4: u8 = 3;

#[derive(Clone, Copy, Debug, PartialEq)]
enum ReadBy {
    Both,
    Kafka,
    Us,
}

/// Returns a name, the batch and its readers. The valid batches show that the helpers build what they should.
fn cases() -> Vec<(&'static str, Vec<u8>, ReadBy)> {
    use ReadBy::{Both, Kafka, Us};
    let gzip = |flags, rest| batch(GZIP, 1, &format!("1f8b08{flags}0000000002ff{DEFLATED}{rest}"));
    let lz4 = |header, rest| batch(LZ4, 1, &format!("04224d18{header}08000080{RECORD}00000000{rest}"));
    let frames = |count| batch(LZ4, count, &format!("04224d1860408208000080{RECORD}00000000").repeat(2));
    let snappy = |rest| batch(SNAPPY, 1, &format!("82534e415050590000000001000000010000000a081c{RECORD}{rest}"));
    let timestamp = |last| batch(NONE, 1, &format!("2000808080808080808080{last}0001027600"));
    vec![
        ("uncompressed", batch(NONE, 1, RECORD), Both),
        ("bytes after a count of 0", batch(NONE, 0, RECORD), Kafka),
        ("a timestamp delta of ten bytes", timestamp("00"), Both),
        ("extra bits in its tenth byte", timestamp("02"), Kafka),
        ("gzip", gzip("00", ""), Both),
        ("bytes after a gzip member", gzip("00", "6a756e6b"), Kafka),
        ("a reserved gzip flag", gzip("80", ""), Kafka),
        ("snappy", snappy(""), Both),
        ("a byte after a snappy block", snappy("6a"), Kafka),
        ("lz4", lz4("604082", ""), Both),
        ("bytes after an lz4 frame", lz4("604082", "6a756e6b"), Kafka),
        ("a wrong lz4 content size", lz4("68400a0000000000000047", ""), Kafka),
        ("two lz4 frames, with the count of one", frames(1), Kafka),
        ("two lz4 frames, with the count of both", frames(2), Us),
        ("linked lz4 blocks", lz4("4040c0", ""), Us),
        ("an lz4 content checksum", lz4("6440a7", "f3c91196"), Both),
        ("a wrong lz4 content checksum", lz4("6440a7", "f3c91197"), Kafka),
    ]
}

#[test]
fn we_read_the_listed_batches() {
    for (name, bytes, read_by) in cases() {
        let batch = Batches::new(&bytes).next().unwrap().unwrap();
        batch.verify_crc().unwrap();
        let reads = |payload: Vec<u8>| batch.records_in(&payload).is_ok_and(|mut all| all.all(|record| record.is_ok()));
        assert_eq!(decompressed(&batch).is_some_and(reads), read_by != ReadBy::Kafka, "{name}");
    }
}

#[test]
#[ignore = "needs a JDK and Maven"]
fn kafka_reads_the_listed_batches() {
    let cases = cases();
    let questions: Vec<_> = cases.iter().map(|(_, bytes, _)| json!({"hex": hex::encode(bytes)})).collect();
    let answers = java::answers("Records.java", &questions);
    assert_eq!(answers.lines().count(), cases.len());
    for ((name, _, read_by), answer) in cases.into_iter().zip(answers.lines()) {
        let answer: Value = serde_json::from_str(answer).unwrap();
        assert_eq!(answer["ok"], read_by != ReadBy::Us, "{name}: {answer}");
    }
}

/// Builds a batch with a valid checksum around any payload.
fn batch(codec: u8, count: i32, payload: &str) -> Vec<u8> {
    let mut bytes = vec![0; 100];
    let mut builder = RecordBatchBuilder::new(&mut bytes, BatchSettings::default()).unwrap();
    builder.push(&NewRecord::default()).unwrap();
    builder.finish().unwrap();
    bytes.splice(HEADER_LEN.., hex::decode(payload).unwrap());
    let length = u32::try_from(bytes.len() - 12).unwrap();
    bytes[8..12].copy_from_slice(&length.to_be_bytes());
    bytes[22] = codec;
    bytes[57..61].copy_from_slice(&count.to_be_bytes());
    let crc = crc::Crc::<u32>::new(&crc::CRC_32_ISCSI).checksum(&bytes[21..]);
    bytes[17..21].copy_from_slice(&crc.to_be_bytes());
    bytes
}
