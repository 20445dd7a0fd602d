//! Runs the example's `work` and the README's program on topics that kcat has written. The broker needs an authorizer.

use super::connection::{Connection, eventually};
use super::group::{self, MEMBER};
use crate::readme::work;
use crate::support::java;
use embedded_io_adapters::std::FromStd;
use kafka_view::compression::Decompressor;
use kafka_view::messages::create_acls::{AclCreation, CreateAclsRequest};
use kafka_view::messages::create_topics::{CreatableTopic, CreateTopicsRequest};
use kafka_view::messages::share_acknowledge::ShareAcknowledgeRequest;
use kafka_view::messages::share_fetch::{FetchPartition, FetchTopic, INITIAL_EPOCH, ShareFetchRequest};
use kafka_view::share::{AcknowledgeType, AcquiredRecord};
use kafka_view::{ErrorCode, Uuid};
use std::io::Write;
use std::process::{Command, Stdio};

include!("../../manual/programs/receive.rs");

#[test]
#[ignore = "needs a broker with ACLs, and kcat: tests/kafka/run readme"]
fn a_forbidden_topic_costs_the_others_no_record() {
    let topics = ["jobs-0", "jobs-1", "jobs-2", "forbidden", "jobs-4", "jobs-5", "jobs-6"];
    for topic in topics {
        produce(topic, 10, "none");
    }
    allow_only_describing("forbidden");
    let mut member = Member::join("with-acls", &topics);
    member.consume(60).unwrap();
    assert_eq!(member.delivery_counts, [1; 60]);

    let forbidden = member.topic_ids.remove(3);
    assert!(!member.reported.is_empty());
    for (topic_id, error) in &member.reported {
        assert_eq!(*topic_id, forbidden);
        assert!(matches!(error, ShareError::Broker(error) if error.code == ErrorCode::TOPIC_AUTHORIZATION_FAILED));
    }
    member.await_no_lag(10);
}

/// With a `batch_size` of 0, the broker also sends empty ranges.
#[test]
#[ignore = "needs a broker and kcat: tests/kafka/run readme"]
fn a_large_batch_with_tombstones_is_delivered_once() {
    produce("tombstones", 5000, "none");
    for (group, batch_size) in [("default-batches", 500), ("empty-ranges", 0)] {
        let mut member = Member { batch_size, ..Member::join(group, &["tombstones"]) };
        member.consume(5000).unwrap();
        assert_eq!(member.delivery_counts, [1; 5000]);
        assert_eq!((member.rejected, &member.reported[..]), (1250, &[][..]));
        member.await_no_lag(5000);
    }
}

#[test]
#[ignore = "needs a broker and kcat: tests/kafka/run readme"]
fn a_configuration_error_costs_one_delivery() {
    produce("compressed", 100, "zstd");
    let mut member = Member { memory: 0, ..Member::join("misconfigured", &["compressed"]) };
    assert!(member.consume(100).unwrap_err().is_configuration());
    member.memory = 1 << 20;
    member.consume(100).unwrap();
    assert_eq!(member.delivery_counts.iter().max(), Some(&2));
    member.await_no_lag(100);
}

#[test]
#[ignore = "needs a broker and kcat: tests/kafka/run readme"]
fn a_small_buffer_costs_one_restart() {
    produce_lines("large", &format!("key:{}\n", "x".repeat(860_000)), &[]);
    let mut member = Member { buffer_size: 16 << 10, ..Member::join("small-buffer", &["large"]) };
    let error = member.consume(1).unwrap_err();
    let ShareError::Batch(ReadError::Decode(error)) = error else { panic!("{error}") };
    let needed = frame::PREFIX + error.frame_len().unwrap();

    // The broker releases the record when the connection closes.
    drop(member);
    let mut member = Member { buffer_size: needed, ..Member::join("small-buffer", &["large"]) };
    member.consume(1).unwrap();
    // Kafka 4.1 does not count a delivery whose connection has closed.
    assert!(matches!(member.delivery_counts[..], [1 | 2]), "{:?}", member.delivery_counts);
    member.await_no_lag(1);
}

/// The README's program, with macros that keep what it prints.
mod program {
    use std::cell::RefCell;
    use std::collections::BTreeSet;

    thread_local! {
        pub static OFFSETS: RefCell<BTreeSet<i64>> = const { RefCell::new(BTreeSet::new()) };
        pub static ERRORS: RefCell<Vec<String>> = const { RefCell::new(Vec::new()) };
    }

    macro_rules! println {
        ("offset {}: {:?}", $offset:expr, $value:expr) => { OFFSETS.with_borrow_mut(|offsets| offsets.insert($offset)) };
        ($($argument:tt)*) => { _ = format_args!($($argument)*) };
    }

    macro_rules! eprintln {
        ($($argument:tt)*) => { ERRORS.with_borrow_mut(|errors| errors.push(format!($($argument)*))) };
    }

    include!("../../manual/programs/read.rs");

    pub fn run(fetch: impl FnMut(&mut [u8]) -> Option<usize>) -> Result<(), ShareError> {
        consume(fetch, 1)
    }
}

/// The program's arrays are sized for Java's default `batch.size`.
#[test]
#[ignore = "needs a broker and kcat: tests/kafka/run readme"]
fn the_readmes_program_gets_every_job_in_batches_of_16_kib() {
    let lines = format!("key:{}\n", "x".repeat(100)).repeat(3000);
    for codec in ["none", "gzip", "snappy", "lz4", "zstd"] {
        produce_lines(codec, &lines, &["-z", codec, "-X", "batch.size=16384"]);
        Member::join(codec, &[codec]).run_the_readmes_program(3000).unwrap();
        assert!(program::OFFSETS.take().into_iter().eq(0..3000), "{codec}");
        assert_eq!(program::ERRORS.take(), [""; 0], "{codec}");
    }
}

#[test]
#[ignore = "needs a broker and kcat: tests/kafka/run readme"]
fn the_readmes_program_stops_at_a_job_that_exceeds_its_memory() {
    let lines = format!("key:{}\n", "x".repeat(5 << 20));
    produce_lines("huge", &lines, &["-z", "gzip", "-X", "message.max.bytes=10000000"]);
    let mut member = Member::join("stopping", &["huge"]);
    assert!(member.run_the_readmes_program(1).unwrap_err().is_configuration());
    assert_eq!(program::ERRORS.take().len(), 1);

    member.memory = 8 << 20;
    member.consume(1).unwrap();
    assert_eq!(member.delivery_counts, [2]);
}

#[test]
#[ignore = "needs a broker and kcat: tests/kafka/run readme"]
fn the_readmes_program_stops_at_the_first_response_that_exceeds_its_buffer() {
    produce_lines("wide", &format!("key:{}\n", "x".repeat(100_000)), &[]);
    let mut member = Member::join("overflowing", &["wide"]);
    let error = member.run_the_readmes_program(1).unwrap_err();
    assert!(matches!(error, ShareError::Decode(error) if error.frame_len() > Some(100_000)), "{error}");
    assert_eq!((member.cut_responses, program::ERRORS.take().len()), (1, 0));

    // The broker releases the job when the connection closes. Kafka 4.1 does not count that delivery.
    drop(member);
    let mut member = Member::join("overflowing", &["wide"]);
    member.consume(1).unwrap();
    assert!(matches!(member.delivery_counts[..], [1 | 2]), "{:?}", member.delivery_counts);
}

/// Creates a topic in which every fourth record is a tombstone.
fn produce(topic: &str, count: usize, codec: &str) {
    let lines: String = (0..count).map(|n| if n % 4 == 3 { "key:\n" } else { "key:a job\n" }).collect();
    produce_lines(topic, &lines, &["-z", codec]);
}

/// Creates a topic with a record for each line of the form `key:value`. The options are kcat's.
fn produce_lines(topic: &str, lines: &str, options: &[&str]) {
    let mut broker = Connection::open();
    let topics =
        [CreatableTopic { name: topic.into(), num_partitions: 1, replication_factor: 1, ..Default::default() }];
    broker.call(&CreateTopicsRequest { topics: (&topics).into(), ..Default::default() });
    broker.topic_id(topic);

    let arguments = ["-P", "-b", &java::broker(), "-t", topic, "-K", ":", "-Z"];
    let mut kcat =
        Command::new("kcat").args(arguments).args(options).stdin(Stdio::piped()).spawn().expect("kcat is installed");
    kcat.stdin.take().unwrap().write_all(lines.as_bytes()).unwrap();
    assert!(kcat.wait().unwrap().success());
}

/// The first ACL of a topic forbids every other operation.
fn allow_only_describing(topic: &str) {
    const TOPIC: i8 = 2;
    const DESCRIBE: i8 = 8;
    const ALLOW: i8 = 3;
    let creations = [AclCreation {
        resource_type: TOPIC,
        resource_name: topic.into(),
        principal: "User:*".into(),
        host: "*".into(),
        operation: DESCRIBE,
        permission_type: ALLOW,
        ..Default::default()
    }];
    let response = Connection::open().call(&CreateAclsRequest { creations: (&creations).into(), ..Default::default() });
    assert!(response.results.iter().all(|result| result.error_code.is_ok()), "{response:?}");
}

struct Member {
    broker: Connection,
    group: &'static str,
    topic_ids: Vec<Uuid>,
    session_epoch: i32,
    batch_size: i32,
    max_bytes: i32,
    /// The size of the buffer for ShareFetch responses.
    buffer_size: usize,
    /// The size of the decompressor's memory.
    memory: usize,
    /// The delivery count of each processed record.
    delivery_counts: Vec<i16>,
    rejected: usize,
    /// How many responses did not fit into the buffer of the README's program.
    cut_responses: usize,
    reported: Vec<(Uuid, ShareError)>,
}

impl Member {
    fn join(group: &'static str, topics: &[&str]) -> Self {
        let mut broker = Connection::open();
        Member {
            topic_ids: group::join(&mut broker, group, topics, "read_uncommitted"),
            broker,
            group,
            session_epoch: INITIAL_EPOCH,
            batch_size: 500,
            max_bytes: 50 << 20,
            buffer_size: 1 << 20,
            memory: 256 << 10,
            delivery_counts: Vec::new(),
            rejected: 0,
            cut_responses: 0,
            reported: Vec::new(),
        }
    }

    /// Fetches until the loop has processed `count` records, or has failed.
    fn consume(&mut self, count: usize) -> Result<(), ShareError> {
        eventually("all records arrive", || {
            let result = self.fetch();
            (result.is_err() || self.delivery_counts.len() >= count).then_some(result)
        })
    }

    /// Fetches for the README's program until it has printed `count` jobs, or has stopped.
    ///
    /// The program only prints its acknowledgements. So `work` sends them, with the same memory for its decompressor.
    fn run_the_readmes_program(&mut self, count: usize) -> Result<(), ShareError> {
        self.max_bytes = 16 << 10;
        self.memory = 320 << 10;
        let mut fetches = 0..200;
        program::run(|buffer| {
            fetches.next().filter(|_| program::OFFSETS.with_borrow(|offsets| offsets.len() < count))?;
            let response = self.receive().unwrap();
            let frame = [&u32::try_from(response.len()).unwrap().to_be_bytes()[..], &response].concat();
            if frame.len() <= buffer.len() {
                let _ = self.process(&response); // the program has to find any error itself
            } else {
                self.cut_responses += 1;
            }
            Some(std::io::Read::read(&mut &frame[..], buffer).unwrap())
        })
    }

    fn fetch(&mut self) -> Result<(), ShareError> {
        let response = self.receive()?;
        self.process(&response)
    }

    /// Sends a ShareFetch request, and returns the content of the response's frame.
    fn receive(&mut self) -> Result<Vec<u8>, ShareError> {
        let partitions = [FetchPartition::new(0, &[])];
        let topics: Vec<_> = self.topic_ids.iter().map(|id| FetchTopic::new(*id, &partitions)).collect();
        let request = ShareFetchRequest::new(self.group, MEMBER, self.session_epoch, &topics);
        let request = ShareFetchRequest { batch_size: self.batch_size, max_bytes: self.max_bytes, ..request };
        let socket = self.broker.send(1, &request);
        self.session_epoch += 1;

        let mut buffer = vec![0; self.buffer_size];
        let mut window = Window::new(&mut buffer);
        match receive(&mut FromStd::new(socket), &mut window) {
            Ok(response) => Ok(response.to_vec()),
            Err(Failure::Stop(error)) => Err(error.into()),
            Err(Failure::Reconnect(error)) => panic!("{error}"),
            Err(Failure::Interrupted) => panic!("the test sends no signals"),
        }
    }

    /// Rejects tombstones, and accepts the other records.
    fn process(&mut self, response: &[u8]) -> Result<(), ShareError> {
        let mut memory = vec![0; self.memory];
        let mut decompressor = Decompressor::new(&mut memory, 16 << 20);
        let process = |record: &AcquiredRecord<'_>| {
            self.delivery_counts.push(record.delivery_count);
            self.rejected += usize::from(record.value.is_none());
            if record.value.is_some() { AcknowledgeType::ACCEPT } else { AcknowledgeType::REJECT }
        };
        let report = |topic_id, _, error| self.reported.push((topic_id, error));
        work(response, 1, &mut decompressor, process, report, |topic| {
            let response =
                self.broker.call(&ShareAcknowledgeRequest::new(self.group, MEMBER, self.session_epoch, &[topic]));
            self.session_epoch += 1;
            let results = response.responses.iter().flat_map(|topic| topic.partitions);
            assert!(results.map(|result| result.error_code).eq([ErrorCode::NONE]), "{response:?}");
        })
    }

    /// Waits until the broker counts every offset below `end` as done.
    fn await_no_lag(&mut self, end: i64) {
        for topic_id in &self.topic_ids {
            eventually("the group has no lag", || {
                let state = group::state(&mut self.broker, self.group, *topic_id)?;
                (state.start_offset == end || state.lag == 0).then_some(())
            });
        }
    }
}
