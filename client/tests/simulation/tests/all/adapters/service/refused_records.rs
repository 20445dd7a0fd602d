//! The file to which the outbox of a `Client` moves the records that the cluster refuses.

use super::deadline::{until, wait_until};
use super::tcp_broker::{TcpBroker, TestFile};
use crate::adapters::TOPIC;
use client_simulation::model::HOUR;
use kafka_view::compression::{Codec, append_decompressed};
use kafka_view::records::RecordHeader;
use kafka_view_client::adapters::refused::RefusedRecordsFile;
use kafka_view_client::adapters::{FileStorage, block_on};
use kafka_view_client::outbox::{Appender, Contents, Obstacle, OutboxError};
use kafka_view_client::owned::ErrorKind;
use kafka_view_client::producer::Record;
use kafka_view_client::{ClientError, Error};
use std::fs;
use std::path::Path;

const SIZE: u64 = 8 << 20;

/// A record in a file of refused records.
#[derive(Debug, PartialEq)]
struct SetAside {
    partition: Option<i32>,
    timestamp: i64,
    key: Option<Vec<u8>>,
    value: Option<Vec<u8>>,
    header_keys: Vec<String>,
}

fn read_set_aside(path: &Path) -> Vec<SetAside> {
    let mut buffer = vec![0; 3 << 20];
    let mut contents = block_on(Contents::open(FileStorage::open(path, 0).unwrap(), &mut buffer)).unwrap();
    let mut records = Vec::new();
    while let Some(record) = block_on(contents.next_record()).unwrap() {
        assert_eq!(record.topic, TOPIC);
        records.push(SetAside {
            partition: record.partition,
            timestamp: record.timestamp,
            key: record.key.map(Vec::from),
            value: record.value.map(Vec::from),
            header_keys: record.headers.iter().map(|header| header.key.to_string()).collect(),
        });
    }
    records
}

/// A timestamp that the broker refuses.
fn fast_clock(broker: &TcpBroker) -> i64 {
    broker.cluster().unix_ms() + 2 * HOUR
}

fn refused_count(error: &ClientError) -> u64 {
    let ErrorKind::Outbox(OutboxError::Refused { records, .. }) = error.kind() else { panic!("{error}") };
    records
}

#[tokio::test]
async fn a_refused_record_moves_to_the_file_and_close_reports_it() {
    let broker = TcpBroker::start();
    let file = TestFile::new("clock.outbox");
    let client = broker.client().outbox_size(SIZE).tokio();
    let outbox = client.outbox(&file.0).await.unwrap();
    outbox.send(TOPIC, None, b"first").await.unwrap();
    outbox.flush().await.unwrap();
    assert!(!file.refused_path().exists());

    let timestamp = fast_clock(&broker);
    let headers = [RecordHeader::new("unit", None)];
    let refused = Record::tombstone(TOPIC, b"k").partition(2).timestamp(timestamp).headers(&headers);
    outbox.send_all([refused, refused, Record::new(TOPIC, b"later")]).await.unwrap();
    until(|| outbox.status().records == 0).await;
    assert_eq!(broker.values(), ["first", "later"]);
    let error = outbox.clone().close().await.unwrap_err();
    assert_eq!(refused_count(&error), 2);
    assert!(error.to_string().contains(&format!("has moved to {}: ", file.refused_path().display())), "{error}");

    let header_keys = || vec!["unit".into(), "kafka-view-refusal".into()];
    let expected =
        || SetAside { partition: Some(2), timestamp, key: Some(b"k".into()), value: None, header_keys: header_keys() };
    assert_eq!(read_set_aside(&file.refused_path()), [expected(), expected()]);
    client.outbox(&file.0).await.unwrap().close().await.unwrap();
}

#[test]
fn close_does_not_repeat_what_a_flush_or_a_handler_has_reported() {
    let broker = TcpBroker::start();
    let file = TestFile::new("reported.outbox");
    let refused = Record::new(TOPIC, b"").timestamp(fast_clock(&broker));
    let outbox = broker.client().outbox_size(SIZE).on_refusal(|_, _| ()).outbox(&file.0).unwrap();
    outbox.send_record(&refused).unwrap();
    wait_until(|| outbox.status().refused == 1);
    outbox.close().unwrap();
    assert!(!file.refused_path().exists());

    let outbox = broker.client().outbox(&file.0).unwrap();
    let other = outbox.clone();
    outbox.send_record(&refused).unwrap();
    assert_eq!(refused_count(&other.flush().unwrap_err()), 1);
    outbox.close().unwrap();
}

#[test]
fn the_queue_waits_only_while_the_file_fails() {
    let broker = TcpBroker::start();
    let file = TestFile::new("occupied.outbox");
    fs::write(file.refused_path(), "notes").unwrap();
    let outbox = broker.client().outbox_size(SIZE).outbox(&file.0).unwrap();
    outbox.send_record(&Record::new(TOPIC, b"refused").timestamp(fast_clock(&broker))).unwrap();
    wait_until(|| matches!(outbox.status().obstacle, Some(Obstacle::Handler(_))));
    outbox.send(TOPIC, None, b"later").unwrap();
    let failure = outbox.last_failure().unwrap().to_string();
    assert!(failure.contains("occupied.outbox.refused: a file of 5 bytes is not an outbox"), "{failure}");
    assert_eq!((outbox.status().records, outbox.status().refused), (2, 0));
    assert_eq!(fs::read(file.refused_path()).unwrap(), b"notes");

    fs::remove_file(file.refused_path()).unwrap();
    wait_until(|| outbox.status().records == 0);
    assert_eq!(broker.values(), ["later"]);
    assert_eq!(read_set_aside(&file.refused_path())[0].value.as_deref(), Some(&b"refused"[..]));
}

#[test]
#[cfg_attr(kafka_view_small, ignore = "it needs the default sizes of a host")]
fn the_largest_records_fill_the_file_and_can_be_sent_from_it() {
    let broker = TcpBroker::start();
    let file = TestFile::new("largest.outbox");
    let moved = TestFile::new("largest.moved");
    let client = broker.client().outbox_size(SIZE).memory(16 << 20);
    let client = client.configure_outbox(|config| config.buffer_len = 2 << 20);
    let outbox = client.outbox(&file.0).unwrap();
    let bytes = vec![b'x'; 2 << 20];
    // The longest value that fits into a sector leaves no room for the reason.
    let len = (0..bytes.len()).rev().step_by(16).find(|len| outbox.send(TOPIC, None, &bytes[..*len]).is_ok()).unwrap();
    for _ in 0..2 {
        outbox.send(TOPIC, None, &bytes[..len]).unwrap();
    }
    wait_until(|| outbox.last_failure().is_some_and(|failure| failure.to_string().contains("(that file is full)")));
    fs::rename(file.refused_path(), &moved.0).unwrap();
    wait_until(|| outbox.status().records == 0);
    assert_eq!([&moved.0, &file.refused_path()].map(|path| read_set_aside(path).len()), [2, 1]);

    broker.cluster().partitions.iter_mut().for_each(|partition| partition.topic.max_message_bytes = 3 << 20);
    client.outbox(&moved.0).unwrap().flush().unwrap();
    assert!(broker.values().iter().map(String::len).eq([len; 2]));
}

/// The bytes that this thread has read from files.
#[cfg(target_os = "linux")]
fn bytes_read() -> u64 {
    let counters = fs::read_to_string("/proc/thread-self/io").unwrap();
    counters.lines().find_map(|line| line.strip_prefix("rchar: ")).unwrap().parse().unwrap()
}

#[test]
#[cfg(target_os = "linux")]
fn setting_a_record_aside_reads_little_of_the_file() {
    let source = TestFile::new("linear.outbox");
    let mut storage = FileStorage::open(&source.0, SIZE).unwrap();
    let mut buffer = vec![0; 4096];
    let mut appender = Appender::new(&mut storage, &mut buffer, [1; 32]).unwrap();
    block_on(appender.append(&Record::new(TOPIC, &[7; 600]), None)).unwrap();
    block_on(appender.sync()).unwrap();
    let mut contents = block_on(Contents::open(storage, &mut buffer)).unwrap();
    let record = block_on(contents.next_record()).unwrap().unwrap();

    let mut file = RefusedRecordsFile::new(source.refused_path(), SIZE, 2 << 20);
    file.append(&record, Error::RequestTooLarge).unwrap();
    let before = bytes_read();
    for _ in 0..20 {
        file.append(&record, Error::RequestTooLarge).unwrap();
    }
    assert!(bytes_read() - before < 20 * 1000, "{} bytes", bytes_read() - before);
    assert_eq!(read_set_aside(&source.refused_path()).len(), 21);
}

#[test]
fn the_file_can_be_renamed_sent_and_put_back_between_two_refusals() {
    let broker = TcpBroker::start();
    let file = TestFile::new("renamed.outbox");
    let renamed = TestFile::new("renamed.moved");
    let client = broker.client().outbox_size(SIZE);
    let outbox = client.outbox(&file.0).unwrap();
    let refuse = |value: &str| {
        outbox.send_record(&Record::new(TOPIC, value.as_bytes()).timestamp(fast_clock(&broker))).unwrap();
        assert_eq!(refused_count(&outbox.flush().unwrap_err()), 1);
    };
    let values = |path: &Path| Vec::from_iter(read_set_aside(path).into_iter().map(|record| record.value.unwrap()));
    refuse("a");
    refuse("b");
    fs::rename(file.refused_path(), &renamed.0).unwrap();
    refuse("c");
    assert_eq!(values(&renamed.0), [b"a", b"b"]);

    fs::rename(file.refused_path(), &renamed.0).unwrap();
    let resending = client.clone().on_refusal(|_, _| ()).outbox(&renamed.0).unwrap();
    wait_until(|| resending.status().refused == 1);
    resending.close().unwrap();
    fs::rename(&renamed.0, file.refused_path()).unwrap();
    refuse("d");
    assert_eq!(values(&file.refused_path()), [b"d"]);
}

/// Release 0.2.0 wrote this file, after Kafka 4.4 had refused five records as too old. Never change it.
#[test]
#[cfg_attr(kafka_view_small, ignore = "it needs the default sizes of a host")]
fn the_file_of_an_earlier_release_is_continued_and_can_be_sent() {
    const OLD: i64 = 1_700_000_000_000;
    let packed = include_bytes!("../../cases/outbox/02cb8774/refused.zst");
    let mut image = Vec::new();
    append_decompressed(Codec::Zstd, packed, SIZE as usize, &mut image).unwrap();
    let broker = TcpBroker::start();
    let file = TestFile::new("golden.outbox");
    fs::write(file.refused_path(), &image).unwrap();

    let record = |partition, age, key: Option<&[u8]>, value: Option<&[u8]>, headers: &[&str]| SetAside {
        partition,
        timestamp: OLD + age,
        key: key.map(Vec::from),
        value: value.map(Vec::from),
        header_keys: headers.iter().chain(&["kafka-view-refusal"]).map(ToString::to_string).collect(),
    };
    let large = vec![b'x'; 900_000];
    let mut expected =
        vec![record(None, 0, None, Some(b"plain"), &[]), record(Some(2), 1, Some(b"k"), None, &["unit", "empty"])];
    expected.extend((2..5).map(|age| record(Some(1), age, None, Some(&large), &[])));
    let read_by_time = || {
        let mut records = read_set_aside(&file.refused_path());
        records.sort_by_key(|record| record.timestamp);
        records
    };
    assert!(read_by_time() == expected);

    let client = broker.client().outbox_size(SIZE);
    let outbox = client.outbox(&file.0).unwrap();
    let timestamp = fast_clock(&broker);
    outbox.send_record(&Record::new(TOPIC, b"new").timestamp(timestamp)).unwrap();
    assert_eq!(refused_count(&outbox.flush().unwrap_err()), 1);
    expected.push(record(None, timestamp - OLD, None, Some(b"new"), &[]));
    assert!(read_by_time() == expected);

    let renamed = TestFile::with_content("golden.moved", &image);
    client.outbox(&renamed.0).unwrap().flush().unwrap();
    assert!(broker.values().iter().map(String::len).eq([0, 5, 900_000, 900_000, 900_000]));
}
