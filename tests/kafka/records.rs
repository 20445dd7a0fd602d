//! Compares our reader and builder of batches with Kafka's `MemoryRecords`.

use crate::records::batches::content;
use crate::support::codecs::decompressed;
use crate::support::content::events;
use crate::support::java;
use crate::support::vectors::{self, hex_of};
use kafka_view::compression::{Codec, compress};
use kafka_view::records::{
    BatchSettings, Batches, BuildError, NewRecord, RecordBatch, RecordBatchBuilder, RecordHeader, TimestampType,
    partition_for_key,
};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::TestRunner;
use serde_json::{Value, json};

/// The codecs that compress.
const CODECS: [Codec; 4] = [Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd];

/// Returns Kafka's answers to these lines.
fn kafka(lines: &[Value]) -> Vec<Value> {
    let text = java::answers("Records.java", lines);
    let answers: Vec<Value> = text.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert_eq!(answers.len(), lines.len());
    answers
}

/// A record that owns its bytes.
#[derive(Clone, Debug)]
struct Owned {
    offset: i64,
    timestamp: i64,
    key: Option<Vec<u8>>,
    value: Option<Vec<u8>>,
    headers: Vec<(String, Option<Vec<u8>>)>,
}

fn question(settings: &BatchSettings, records: &[Owned]) -> Value {
    let records: Vec<_> = records
        .iter()
        .map(|r| {
            let headers: Vec<_> =
                r.headers.iter().map(|(k, v)| json!([hex::encode(k), hex_of(v.as_deref())])).collect();
            json!({
                "offset": r.offset, "timestamp": r.timestamp, "key": hex_of(r.key.as_deref()),
                "value": hex_of(r.value.as_deref()), "headers": headers,
            })
        })
        .collect();
    json!({
        "settings": {
            "base_offset": settings.base_offset.unwrap(), "partition_leader_epoch": settings.partition_leader_epoch,
            "append": settings.timestamp_type == TimestampType::LogAppend,
            "max_timestamp": settings.max_timestamp.unwrap_or(-1), "producer_id": settings.producer_id,
            "producer_epoch": settings.producer_epoch, "base_sequence": settings.base_sequence,
            "transactional": settings.is_transactional, "control": settings.is_control,
            "delete_horizon": settings.delete_horizon, "last_offset": settings.last_offset,
        },
        "records": records,
    })
}

fn built(settings: BatchSettings, records: &[Owned]) -> Result<Vec<u8>, BuildError> {
    let mut buf = vec![0; 1 << 16];
    let mut builder = RecordBatchBuilder::new(&mut buf, settings)?;
    for record in records {
        let headers: Vec<_> = record.headers.iter().map(|(k, v)| RecordHeader::new(k.as_str(), v.as_deref())).collect();
        builder.push(&NewRecord {
            offset: Some(record.offset),
            timestamp: record.timestamp,
            key: record.key.as_deref(),
            value: record.value.as_deref(),
            headers: headers[..].into(),
        })?;
    }
    builder.finish().map(|batch| batch.as_bytes().to_vec())
}

/// Returns what our view reads from a batch, in the form of Kafka's answer.
fn seen(batch: &RecordBatch<'_>) -> Value {
    let payload = decompressed(batch).unwrap();
    let records: Vec<_> = batch
        .records_in(&payload)
        .unwrap()
        .map(|record| {
            let r = record.unwrap();
            let headers: Vec<_> = r.headers.iter().map(|h| json!([h.key.to_string(), hex_of(h.value)])).collect();
            json!({
                "offset": r.offset, "timestamp": r.timestamp, "sequence": r.sequence.unwrap_or(-1),
                "key": hex_of(r.key), "value": hex_of(r.value), "headers": headers,
            })
        })
        .collect();
    json!({
        "size": batch.size(), "base_offset": batch.base_offset(), "last_offset": batch.last_offset(),
        "next_offset": batch.next_offset(), "partition_leader_epoch": batch.partition_leader_epoch(),
        "codec": batch.codec().to_string(), "append": batch.timestamp_type() == TimestampType::LogAppend,
        "transactional": batch.is_transactional(), "control": batch.is_control(),
        "delete_horizon": batch.delete_horizon(), "max_timestamp": batch.max_timestamp(),
        "producer_id": batch.producer_id(), "producer_epoch": batch.producer_epoch(),
        "base_sequence": batch.base_sequence(), "crc": batch.crc(), "count": batch.records_count(), "records": records,
    })
}

/// Both builders write the same bytes for the records of the vectors.
#[test]
#[ignore = "needs a JDK and Maven"]
fn builders_agree_on_the_vectors() {
    let (mut questions, mut ours) = (Vec::new(), Vec::new());
    for row in vectors::rows("records/batches.jsonl") {
        let bytes = vectors::bytes_of(&row);
        for batch in Batches::new(&bytes).flatten().filter(|batch| batch.magic() == 2) {
            let payload = decompressed(&batch).unwrap();
            let records: Vec<_> = batch
                .records_in(&payload)
                .unwrap()
                .map(|record| {
                    let r = record.unwrap();
                    Owned {
                        offset: r.offset,
                        // The record's own timestamp, even if the batch has log append time.
                        timestamp: batch.base_timestamp().wrapping_add(r.timestamp_delta),
                        key: r.key.map(<[u8]>::to_vec),
                        value: r.value.map(<[u8]>::to_vec),
                        headers: r.headers.iter().map(|h| (h.key.to_string(), h.value.map(<[u8]>::to_vec))).collect(),
                    }
                })
                .collect();
            let settings = BatchSettings::of(&batch);
            questions.push(question(&settings, &records));
            ours.push((row["name"].clone(), built(settings, &records).unwrap()));
        }
    }
    let answers = kafka(&questions);
    for (answer, (name, bytes)) in answers.iter().zip(&ours) {
        assert_eq!(answer["hex"], hex::encode(bytes), "{name} {answer}");
    }
    println!("equal: {} batches of the vectors", ours.len());
}

/// The settings of a batch. Kafka refuses a tenth of them.
fn settings() -> impl Strategy<Value = BatchSettings> {
    let base_offset = (0..1_i64 << 62, 0..62).prop_map(|(offset, bits)| offset >> bits);
    let producer = prop::option::of((0..1_i64 << 40, 0..i16::MAX, i32::MAX - 19..=i32::MAX, any::<bool>()));
    let append_time = prop::option::weighted(0.25, 0..1_i64 << 41);
    let delete_horizon = prop::option::weighted(0.2, 0..1_i64 << 41);
    // Sometimes, something that a producer's batch needs is missing.
    (base_offset, -1..999, append_time, producer, delete_horizon, 0..30).prop_map(
        |(base_offset, partition_leader_epoch, max_timestamp, producer, delete_horizon, odd)| {
            let (producer_id, epoch, sequence, is_transactional) = producer.unwrap_or((-1, -1, -1, false));
            BatchSettings {
                base_offset: Some(base_offset),
                partition_leader_epoch,
                timestamp_type: max_timestamp.map_or(TimestampType::Create, |_| TimestampType::LogAppend),
                max_timestamp,
                producer_id,
                producer_epoch: if odd == 0 { -1 } else { epoch },
                base_sequence: if odd == 1 { -1 } else { sequence },
                is_transactional: odd == 2 || is_transactional,
                is_control: false,
                delete_horizon,
                last_offset: None,
            }
        },
    )
}

/// Records whose offsets begin near `base`.
fn records(base: i64) -> impl Strategy<Value = Vec<Owned>> {
    let gap = prop_oneof![1 => Just(0), 1 => Just(1 << 31), 3 => 1..=1_i64 << 30, 35 => Just(1)];
    let record = (0..1_i64 << 41).prop_flat_map(move |time| {
        // Kafka's builder refuses timestamps below -1, although brokers store them.
        let timestamp = prop_oneof![3 => Just(-1), 1 => Just(i64::MAX), 35 => time..time + 100_000];
        vec((gap.clone(), timestamp, content(), content(), vec(content(), 0..3)), 1..13)
    });
    record.prop_map(move |records| {
        let mut offset = base - 1;
        let owned = records.into_iter().map(|(gap, timestamp, key, value, headers)| {
            offset = (offset + gap).max(base);
            let headers = headers.into_iter().enumerate().map(|(i, value)| (format!("h{i}"), value)).collect();
            Owned { offset, timestamp, key, value, headers }
        });
        owned.collect()
    })
}

/// For random records, both builders write the same bytes, or both refuse. Kafka reads our batches as our view does,
/// compressed or not.
#[test]
#[ignore = "needs a JDK and Maven"]
fn both_sides_agree_on_random_records() {
    // Kafka answers all questions in one run, so there is no shrinking.
    let batches = settings().prop_flat_map(|settings| (Just(settings), records(settings.base_offset.unwrap())));
    let mut runner = TestRunner::deterministic();
    let (mut builds, mut reads) = (Vec::new(), Vec::new());
    let (mut ours, mut views) = (Vec::new(), Vec::new());
    for i in 0..3000 {
        let (settings, records) = batches.new_tree(&mut runner).unwrap().current();
        let bytes = built(settings, &records);
        builds.push(question(&settings, &records));
        if let Ok(bytes) = &bytes {
            let plain = Batches::new(bytes).next().unwrap().unwrap();
            // `RecordBatch::compress` would leave most of them as they are, because they are short.
            let mut out = vec![0; 1 << 17];
            let codec = CODECS[i % CODECS.len()];
            let make = |records: &[u8], room: &mut [u8]| Ok::<_, BuildError>(compress(codec, records, room).unwrap());
            let compressed = plain.with_payload(codec, &mut out, make).unwrap();
            for batch in [plain, compressed] {
                reads.push(json!({ "hex": hex::encode(batch.as_bytes()) }));
                views.push(seen(&batch));
            }
        }
        ours.push(bytes);
    }
    let refused = ours.iter().filter(|bytes| bytes.is_err()).count();
    assert!((200..2500).contains(&refused), "{refused}");
    let answers = kafka(&builds);
    for ((answer, bytes), build) in answers.iter().zip(&ours).zip(&builds) {
        match bytes {
            Ok(bytes) => assert_eq!(answer["hex"], hex::encode(bytes), "{answer} {build}"),
            Err(error) => assert_eq!(answer["ok"], false, "{error}: {build}"),
        }
    }
    for (answer, view) in kafka(&reads).iter().zip(&views) {
        assert_eq!(answer["batches"], json!([view]), "{answer}");
    }
    println!("equal: {} batches written ({refused} refused by both), {} batches read", ours.len(), views.len());
}

#[test]
#[ignore = "needs a JDK and Maven"]
fn keys_have_the_same_partition() {
    let keys = vec((vec(any::<u8>(), 0..40), 1..5000_usize), 2000)
        .new_tree(&mut TestRunner::deterministic())
        .unwrap()
        .current();
    let ours: Vec<_> = keys.iter().map(|(key, count)| partition_for_key(key, *count).unwrap()).collect();
    let ask = |(key, count): &(Vec<u8>, usize)| json!({ "key": hex::encode(key), "partitions": count });
    let answers = kafka(&keys.iter().map(ask).collect::<Vec<_>>());
    for ((answer, ours), key) in answers.iter().zip(&ours).zip(&keys) {
        assert_eq!(answer["partition"], *ours, "{key:?} {answer}");
    }
    println!("equal: the partitions of {} keys", keys.len());
}

/// Kafka reads large batches that we compress, with every codec. They have several blocks.
#[test]
#[ignore = "needs a JDK and Maven"]
fn kafka_reads_what_we_compress() {
    let (mut reads, mut views) = (Vec::new(), Vec::new());
    for count in [5, 500, 3000] {
        let bytes = events(count);
        let plain = Batches::new(&bytes).next().unwrap().unwrap();
        for codec in CODECS {
            let mut out = vec![0; plain.size()];
            let batch = plain.compress(codec, &mut out).unwrap();
            assert_eq!(batch.codec(), codec);
            reads.push(json!({ "hex": hex::encode(batch.as_bytes()) }));
            views.push(seen(&batch));
        }
    }
    let answers = kafka(&reads);
    for (answer, view) in answers.iter().zip(&views) {
        assert!(answer["batches"] == json!([view]), "{}", view["codec"]);
    }
    println!("equal: {} compressed batches of up to 3000 records", views.len());
}
