//! Consumes topics in share groups. The broker must take every acknowledgement, and Kafka's Java consumer must find the
//! same records and gaps in every response.

use super::connection::{Connection, eventually};
use super::group::{self, MEMBER};
use crate::records::share::assert_agrees_with_java;
use crate::support::{java, project};
use kafka_view::compression::Decompressor;
use kafka_view::messages::share_acknowledge::{AcknowledgePartition, AcknowledgeTopic, ShareAcknowledgeRequest};
use kafka_view::messages::share_fetch::{
    FINAL_EPOCH, FetchPartition, FetchTopic, INITIAL_EPOCH, ShareAcquireMode, ShareFetchRequest,
};
use kafka_view::share::{AcknowledgeType as Type, Acknowledgements};
use kafka_view::{ErrorCode, Uuid};
use serde_json::{Value, json};

#[test]
#[ignore = "needs a broker"]
fn share_groups_consume_every_kind_of_log() {
    java::cluster(&["java", project("tests/kafka/share/ShareTopics.java").to_str().unwrap(), &java::broker()]);
    let all: Vec<_> = (0..25).collect();
    let uncommitted: Vec<_> = (0..20).filter(|offset| offset % 4 != 3).collect();
    let join = |group, topic| Member::<16>::join(group, topic, "read_uncommitted");
    let limited: Tune =
        |request| (request.share_acquire_mode, request.max_records) = (ShareAcquireMode::RECORD_LIMIT.0, 7);
    let rows = [
        Member { version: 1, ..join("codecs", "share-codecs") }.consume(&all, 25),
        Member { tune: limited, ..join("record-limit", "share-codecs") }.consume(&all, 25),
        Member { tune: |request| request.max_bytes = 220, ..join("max-bytes", "share-codecs") }.consume(&all, 25),
        join("compacted", "share-compacted").consume(&[1, 4, 8, 9, 10, 11], 12),
        join("uncommitted", "share-transactions").consume(&uncommitted, 20),
        Member::<16>::join("committed", "share-transactions", "read_committed")
            .consume(&[0, 1, 2, 8, 9, 10, 12, 13, 14], 20),
        redeliver(join("redelivery", "share-codecs")),
    ];
    // With the schema's `batch_size` of 0, the broker would never answer.
    let from_default: Tune = |request| request.batch_size = ShareFetchRequest::default().batch_size;
    Member { tune: from_default, ..Member::<16>::join("default", "share-transactions", "read_committed") }
        .consume(&[0, 1, 2, 8, 9, 10, 12, 13, 14], 20);
    // With room for one range, the markers are accepted with the records.
    Member::<1>::join("one-range", "share-transactions", "read_uncommitted").consume(&uncommitted, 20);

    let answers = java::answers("../share/ShareReader.java", &rows.concat());
    assert_eq!(answers.lines().count(), rows.concat().len());
    answers.lines().for_each(|line| assert_agrees_with_java(&serde_json::from_str(line).unwrap()));
    if std::env::var_os("KAFKA_VIEW_RECORD").is_some() {
        std::fs::write(project("tests/data/share.jsonl"), answers).unwrap();
    }
}

/// Uses every acknowledge type, and renews through both APIs. Only the released records may come again.
fn redeliver(mut member: Member<16>) -> Vec<Value> {
    let first = eventually("records arrive", || Some(member.fetch()).filter(|offsets| !offsets.is_empty()));
    assert_eq!(first.len(), 25);
    member.acks.release(22).unwrap();
    member.acks.add(3..=6, Type::RELEASE).unwrap();
    member.acks.reject(8).unwrap();
    member.acks.renew(12).unwrap();
    assert!(member.fetch().is_empty());
    member.acks.renew(12).unwrap();
    member.acknowledge();
    member.acks.release(12).unwrap();
    member.acknowledge();
    member.rows.clear();
    member.consume(&[3, 4, 5, 6, 12, 22], 25)
}

type Tune = fn(&mut ShareFetchRequest<'_>);

struct Member<const N: usize> {
    broker: Connection,
    group: &'static str,
    topic_id: Uuid,
    version: i16,
    tune: Tune,
    session: i32,
    acks: Acknowledgements<N>,
    /// The responses that acquired something.
    rows: Vec<Value>,
}

impl<const N: usize> Member<N> {
    fn join(group: &'static str, topic: &str, isolation: &str) -> Self {
        let mut broker = Connection::open();
        let topic_id = group::join(&mut broker, group, &[topic], isolation)[0];
        Member {
            broker,
            group,
            topic_id,
            version: 2,
            tune: |_| (),
            session: INITIAL_EPOCH,
            acks: Acknowledgements::new(),
            rows: Vec::new(),
        }
    }

    /// Fetches until the broker counts every offset below `end` as done.
    fn consume(mut self, expected: &[i64], end: i64) -> Vec<Value> {
        let mut offsets = Vec::new();
        eventually(&format!("group {} has no lag", self.group), || {
            offsets.extend(self.fetch());
            let state = group::state(&mut self.broker, self.group, self.topic_id)?;
            (state.start_offset == end || state.lag == 0).then_some(())
        });
        assert_eq!(offsets, expected, "{}", self.group);
        self.session = FINAL_EPOCH;
        self.acknowledge();
        self.rows
    }

    /// Sends the pending acknowledgements with a fetch. Accepts the new records, and returns their offsets.
    fn fetch(&mut self) -> Vec<i64> {
        let partitions = [FetchPartition::new(0, &self.acks)];
        let topics = [FetchTopic::new(self.topic_id, &partitions)];
        let mut request = ShareFetchRequest::new(self.group, MEMBER, self.session, &topics);
        (self.tune)(&mut request);
        let response = self.broker.call_in(self.version, &request);
        self.session += 1;
        self.acks.clear();

        let (mut memory, mut offsets) = (vec![0; 1 << 17], Vec::new());
        let mut decompressor = Decompressor::new(&mut memory, 1 << 20);
        for (_, partition) in response.partitions().unwrap() {
            assert_eq!(partition.acknowledge_error_code, ErrorCode::NONE, "{}: {partition:?}", self.group);
            let mut records = partition.acquired(&mut decompressor).unwrap();
            while let Some(record) = records.next_record(&mut self.acks).unwrap() {
                self.acks.accept(record.offset).unwrap();
                offsets.push(record.offset);
            }
        }
        if !self.acks.is_empty() {
            let body = &self.broker.response[5..]; // after the correlation ID and an empty tag section
            self.rows.push(json!({ "name": self.group, "version": self.version, "hex": hex::encode(body) }));
        }
        offsets
    }

    fn acknowledge(&mut self) {
        let partitions = [AcknowledgePartition::new(0, &self.acks)];
        let topics = [AcknowledgeTopic::new(self.topic_id, &partitions)];
        let response = self.broker.call(&ShareAcknowledgeRequest::new(self.group, MEMBER, self.session, &topics));
        let mut results = response.responses.iter().flat_map(|topic| topic.partitions);
        assert!(response.error_code.is_ok() && results.all(|result| result.error_code.is_ok()), "{response:?}");
        self.session += 1;
        self.acks.clear();
    }
}
