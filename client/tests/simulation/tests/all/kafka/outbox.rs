//! An outbox in a file. `client/tests/power-cuts` cuts its power.

use super::setup::{Listener::Plain, *};
use client_simulation::model::{HOUR, Topic};
use kafka_view::records::{RecordHeader, partition_for_key};
use kafka_view::{ApiKey, ErrorCode};
use kafka_view_client::adapters::{FileStorage, StdNetwork};
use kafka_view_client::outbox::{Handler, Obstacle, OutboxConfig, OutboxError, Status};
use kafka_view_client::producer::{Compression, Memory, Record};
use kafka_view_client::{Config, Error, blocking};
use std::collections::BTreeSet;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant, UNIX_EPOCH};
use test_support::java::cluster;

type Outbox<H = ()> = blocking::Outbox<'static, FileStorage, StdNetwork, H>;

const PATIENCE: Duration = Duration::from_millis(PATIENCE_MS);

#[test]
#[ignore = "needs Kafka: tests/kafka/run client"]
fn records_arrive_unchanged_with_each_codec() {
    const PARTITIONS: usize = 3;
    let codecs =
        [None, Some(Compression::GZIP), Some(Compression::SNAPPY), Some(Compression::LZ4), Some(Compression::ZSTD)];
    let topic = create(Topic::new("outbox-unchanged", PARTITIONS as i32));
    let (file, mut sent) = (File::new(topic), vec![Vec::new(); PARTITIONS]);
    let headers = [("unit", Some(&b"\0\xff"[..])), ("unit", None), ("é", Some(b""))];
    let headers = headers.map(|(key, value)| RecordHeader::new(key, value));
    let start = now();
    for compression in codecs {
        let mut outbox = file.open(|_| ());
        // The periods have no common divisor, so this is each combination.
        for number in 0..3 * 4 * 5 * 7 {
            let (text, long) = (format!("key-{number}"), vec![number as u8; number * 5]);
            let key = [None, Some(&b""[..]), Some(text.as_bytes())][number % 3];
            let value = [None, Some(&b""[..]), Some(b"\0\xff"), Some(&long), Some(&long)][number % 5];
            let headers = &headers[..number % 4];
            let timestamp = [0, 1, 1 << 40, start - 25 * HOUR, start, start - 1, start + 60_000][number % 7];
            let mut record = Record::new(topic, value.unwrap_or_default()).headers(headers).timestamp(timestamp);
            record = key.map_or(record, |key| record.key(key));
            record = value.map_or(record.without_value(), |_| record);
            let partition = match key.filter(|_| number % 2 == 0) {
                Some(key) => partition_for_key(key, PARTITIONS).unwrap(),
                None => {
                    record = record.partition((number / 6 % PARTITIONS) as i32);
                    (number / 6 % PARTITIONS) as i32
                }
            };
            outbox.send_record(&record).unwrap();
            sent[partition as usize].push(format!("{timestamp} {key:?} {value:?} {headers:?}"));
        }
        outbox.sync().unwrap();
        // Another start forwards them, so all of this has to come from the file.
        drop(outbox);
        drain(&mut file.open(|config| config.producer.compression = compression));
    }

    let (mut consumer, mut stored) = (consumer(tcp(), config(Plain), topic), vec![Vec::new(); PARTITIONS]);
    while let Some(record) = {
        let is_complete = stored.iter().flatten().count() == sent.iter().flatten().count();
        consumer.recv_timeout(if is_complete { Duration::from_millis(700) } else { PATIENCE }).unwrap()
    } {
        let (timestamp, key, value, headers) =
            (record.timestamp, record.key, record.value, Vec::from_iter(record.headers.iter()));
        stored[record.partition as usize].push(format!("{timestamp} {key:?} {value:?} {headers:?}"));
    }
    for (stored, sent) in stored.iter().zip(&sent) {
        stored.iter().zip(sent).for_each(|(stored, sent)| assert_eq!(stored, sent));
        assert_eq!(stored.len(), sent.len());
    }
    assert_eq!(BTreeSet::from_iter(batches(topic).iter().map(|batch| batch.codec)), BTreeSet::from([0, 1, 2, 3, 4]));
}

#[test]
#[ignore = "needs Kafka: tests/kafka/run client"]
fn a_record_without_a_timestamp_gets_the_time_of_its_acceptance() {
    let topic = create(Topic::new("outbox-time", 1));
    let (file, before) = (File::new(topic), now());
    let mut outbox = file.open(|_| ());
    append(&mut outbox, topic, 0..1);
    let after = now();
    std::thread::sleep(Duration::from_millis(300));
    drain(&mut outbox);
    let timestamp = consumer(tcp(), config(Plain), topic).recv_timeout(PATIENCE).unwrap().unwrap().timestamp;
    assert!((before - 10..after + 10).contains(&timestamp), "{timestamp} is not from {before} to {after}");
}

#[test]
#[ignore = "needs Kafka: tests/kafka/run client"]
fn a_backlog_larger_than_the_memory_reaches_500_partitions() {
    let topic = create(Topic::new("outbox-wide", 500));
    let file = File::new(topic);
    let mut outbox = file.open(|_| ());
    append(&mut outbox, topic, 0..300_000);
    drain(&mut outbox);
    expect(&mut consumer(tcp(), config(Plain), topic), 0..300_000);
}

/// The outbox relies on this, which other clients do only after an error.
#[test]
#[ignore = "needs Kafka: tests/kafka/run client"]
fn each_round_has_a_higher_epoch_and_starts_at_sequence_0() {
    let topic = create(Topic::new("outbox-epochs", 1));
    let file = File::new(topic);
    let mut outbox = file.open(|_| ());
    for round in 0..200 {
        append(&mut outbox, topic, round * 3..round * 3 + 3);
        drain(&mut outbox);
    }
    expect(&mut consumer(tcp(), config(Plain), topic), 0..600);
    let batches = batches(topic);
    assert_eq!(batches.len(), 200);
    assert!(batches.iter().all(|batch| (batch.producer_id, batch.sequence) == (batches[0].producer_id, 0)));
    assert!(batches.is_sorted_by(|earlier, later| earlier.epoch < later.epoch));
}

#[test]
#[ignore = "needs Kafka: tests/kafka/run client"]
fn an_open_round_that_is_copied_and_opened_again_is_not_stored_twice() {
    for (name, compression) in [("outbox-copied", None), ("outbox-copied-zstd", Some(Compression::ZSTD))] {
        let topic = create(Topic::new(name, 12));
        let (file, copy) = (File::new(topic), File::new(&format!("{topic}-copy")));
        let mut outbox = file.open(|config| config.producer.compression = compression);
        append(&mut outbox, topic, 0..1000);
        // Each call stores at most one step, so the last copy is from just before the round's end.
        let start = Instant::now();
        while outbox.status().records > 0 {
            assert!(start.elapsed() < PATIENCE);
            std::fs::copy(&file.0, &copy.0).unwrap();
            outbox.run_for(Duration::ZERO).unwrap();
        }
        let mut consumer = consumer(tcp(), config(Plain), topic);
        expect(&mut consumer, 0..1000);

        // Later records must not join the round, because the broker would confirm them without storing them.
        let mut outbox = copy.open(|config| config.producer.compression = compression);
        assert_eq!(outbox.status().records, 1000);
        append(&mut outbox, topic, 1000..1100);
        drain(&mut outbox);
        expect(&mut consumer, 1000..1100);
    }
}

mod refused {
    use super::*;

    #[test]
    #[ignore = "needs Kafka: tests/kafka/run client"]
    fn a_record_that_is_too_large() {
        let topic = create(Topic { max_message_bytes: 500, ..Topic::new("outbox-large", 3) });
        check(topic, Record::new(topic, &[7; 500]).key(b"large"), ErrorCode::MESSAGE_TOO_LARGE);
    }

    #[test]
    #[ignore = "needs Kafka: tests/kafka/run client"]
    fn a_record_from_the_future() {
        let topic = create(Topic::new("outbox-future", 3));
        check(topic, Record::new(topic, b"early").timestamp(now() + 2 * HOUR), ErrorCode::INVALID_TIMESTAMP);
    }

    #[test]
    #[ignore = "needs Kafka: tests/kafka/run client"]
    fn a_record_without_a_key_for_a_compacted_topic() {
        let topic = create(Topic { is_compacted: true, ..Topic::new("outbox-compacted", 3) });
        check(topic, Record::new(topic, b"keyless"), ErrorCode::INVALID_RECORD);
    }

    /// Puts a bad record first, twice in the middle, and last.
    fn check(topic: &'static str, bad: Record<'_>, code: ErrorCode) {
        let (file, mut handed_over) = (File::new(topic), Vec::new());
        let mut outbox = file.open(|_| ()).on_refusal(|record, cause| {
            assert_eq!(record.topic, topic);
            handed_over.push((record.number, cause));
        });
        for numbers in [0..0, 0..150, 150..150, 150..300] {
            append(&mut outbox, topic, numbers);
            outbox.send_record(&bad).unwrap();
        }
        let reason = Error::Broker(ApiKey::PRODUCE, code);
        let result = outbox.flush();
        assert!(matches!(result, Err(OutboxError::Refused { records: 4, cause, .. }) if cause == reason), "{result:?}");
        append(&mut outbox, topic, 300..310);
        outbox.flush().unwrap();
        drop(outbox);

        handed_over.sort_by_key(|(number, _)| *number);
        assert_eq!(handed_over, [0, 151, 152, 303].map(|number| (number, reason)));
        let status = file.open(|_| ()).status();
        assert_eq!((status.records, status.refused, status.possible_duplicates), (0, 4, 0));
        expect(&mut consumer(tcp(), config(Plain), topic), 0..310);
    }
}

#[test]
#[ignore = "needs Kafka: tests/kafka/run client"]
fn a_missing_topic_holds_the_queue_until_it_is_created() {
    let (other, topic) = (create(Topic::new("outbox-early", 1)), format!("outbox-late-{}", std::process::id()));
    let file = File::new(&topic);
    let mut outbox = file.open(|_| ());
    append(&mut outbox, other, 0..10);
    append(&mut outbox, &topic, 0..100);
    append(&mut outbox, other, 10..20);
    let status = run_until(&mut outbox, |status| status.records == 110 && status.obstacle.is_some());
    assert!(is_fault(status.obstacle, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION), "{status:?}");
    let mut others = consumer(tcp(), config(Plain), other);
    expect(&mut others, 0..10);

    let topic = create(Topic::new("outbox-late", 3));
    drain(&mut outbox);
    expect(&mut consumer(tcp(), config(Plain), topic), 0..100);
    expect(&mut others, 10..20);
}

/// The shared cluster has no authorizer, so this test starts a node on two ports that it leaves free.
#[test]
#[ignore = "needs Kafka: tests/kafka/run client"]
fn a_missing_permission_holds_the_queue_until_it_is_granted() {
    struct Node(String);
    impl Drop for Node {
        fn drop(&mut self) {
            cluster(&["stop", &self.0]);
        }
    }
    let (port, topic) = ((port() + 6).to_string(), "outbox-guarded");
    let authorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    let address = cluster(&["start", &port, authorizer, "allow.everyone.if.no.acl.found=true"]).leak().trim_end();
    let _node = Node(port);
    let tool = |name, arguments: &[&str]| {
        cluster(&[&["tool", name, "--bootstrap-server", address, "--topic", topic], arguments].concat())
    };
    let allow = |user, operation| tool("acls", &["--add", "--allow-principal", user, "--operation", operation]);
    tool("topics", &["--create", "--partitions", "3"]);
    // The first ACL of a topic shuts out everyone else.
    allow("User:other", "Write");

    let file = File::new(&format!("{topic}-{}", std::process::id()));
    let mut outbox = file.open(|config| config.producer.client.bootstrap = address);
    append(&mut outbox, topic, 0..100);
    // Metadata is refused first. Reading implies describing, and then only Produce is refused.
    for (api, grant) in [(ApiKey::METADATA, "Read"), (ApiKey::PRODUCE, "Write")] {
        let fault = Obstacle::Fault(Error::Broker(api, ErrorCode::TOPIC_AUTHORIZATION_FAILED));
        run_until(&mut outbox, |status| status.obstacle == Some(fault));
        let result = outbox.flush();
        assert!(matches!(result, Err(OutboxError::Held(obstacle)) if obstacle == fault), "{result:?}");
        assert_eq!(outbox.status().records, 100);
        allow("User:ANONYMOUS", grant);
    }
    run_until(&mut outbox, |status| status.records == 0);
    drain(&mut outbox);
    expect(&mut consumer(tcp(), Config::new(address), topic), 0..100);
}

/// The file of an outbox, which is deleted at the end of the test.
struct File(PathBuf);

impl File {
    fn new(name: &str) -> Self {
        File(Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("{name}.outbox")))
    }

    fn open(&self, change: impl FnOnce(&mut OutboxConfig<'static>)) -> Outbox {
        let config = leak(OutboxConfig::new(config(Plain).bootstrap));
        change(config);
        let storage = FileStorage::open(&self.0, 24 << 20).unwrap();
        Outbox::open(storage, tcp(), config, Box::leak(Memory::on_heap(4 << 20))).unwrap()
    }
}

impl Drop for File {
    fn drop(&mut self) {
        let _ = std::fs::remove_file(&self.0);
    }
}

fn now() -> i64 {
    UNIX_EPOCH.elapsed().unwrap().as_millis() as i64
}

/// Confirms numbers as keys and values.
fn append(outbox: &mut Outbox<impl Handler>, topic: &str, numbers: Range<u32>) {
    for number in numbers.map(|number| number.to_string()) {
        outbox.try_send(&Record::new(topic, number.as_bytes()).key(number.as_bytes())).unwrap();
    }
    outbox.sync().unwrap();
}

#[track_caller]
fn run_until(outbox: &mut Outbox, is_reached: impl Fn(&Status) -> bool) -> Status {
    let start = Instant::now();
    loop {
        outbox.run_for(Duration::from_millis(20)).unwrap();
        let status = outbox.status();
        if is_reached(&status) {
            return status;
        }
        assert!(start.elapsed() < PATIENCE, "{status:?}");
    }
}

/// Forwards all records, and checks that none has been counted as anything else.
#[track_caller]
fn drain(outbox: &mut Outbox) {
    outbox.flush().unwrap();
    let status = outbox.status();
    let counts = [status.records, status.possible_duplicates, status.refused, status.dropped, status.damaged];
    assert_eq!((counts, status.obstacle), ([0; 5], None), "{status:?}");
}

fn is_fault(obstacle: Option<Obstacle>, code: ErrorCode) -> bool {
    matches!(obstacle, Some(Obstacle::Fault(Error::Broker(_, found))) if found == code)
}
