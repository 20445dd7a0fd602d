//! A member under a fetch quota. With `KAFKA_VIEW_RECORD` set, the tests write the broker's responses to `tests/data/throttled/`.

use super::connection::{Connection, eventually};
use super::group::{self, MEMBER};
use crate::support::{java, project};
use kafka_view::compression::Decompressor;
use kafka_view::messages::alter_client_quotas::{AlterClientQuotasRequest, EntityData, OpData, RequestEntryData};
use kafka_view::messages::create_topics::{CreatableTopic, CreateTopicsRequest};
use kafka_view::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use kafka_view::messages::share_acknowledge::{AcknowledgePartition, AcknowledgeTopic, ShareAcknowledgeRequest};
use kafka_view::messages::share_fetch::{FINAL_EPOCH, FetchPartition, FetchTopic, INITIAL_EPOCH, ShareFetchRequest};
use kafka_view::records::{BatchSettings, NewRecord, RecordBatchBuilder};
use kafka_view::share::{AcknowledgeType, Acknowledgements, ShareDelivery, ShareError, Step};
use kafka_view::{ErrorCode, Uuid};
use std::mem::take;

const JOBS: i64 = 6000;
const JOBS_PER_BATCH: i64 = 30;

#[test]
#[ignore = "needs a broker: tests/kafka/run library"]
fn a_member_that_acknowledges_in_its_fetches_stops_at_the_first_throttle_and_loses_nothing() {
    let mut member = Member::join("quota-accepted");
    member.fetch_until_throttled(|_| ());
    assert!(member.has_sent_acks && member.reported.is_empty());
    member.record("accepted");

    // Only the throttled fetch has cost a delivery, and the acknowledgements in it have been applied.
    member.acknowledge(FINAL_EPOCH);
    member.session_epoch = INITIAL_EPOCH;
    member.broker.client_id = "unlimited";
    while member.jobs.len() < JOBS as usize {
        member.fetch_some_jobs();
    }
    member.jobs.sort_unstable();
    assert!(member.jobs.iter().map(|(offset, _)| *offset).eq(0..JOBS));
    let redelivered = member.jobs.iter().filter(|(_, delivery_count)| *delivery_count > 1);
    assert!(redelivered.clone().all(|(_, delivery_count)| *delivery_count == 2));
    assert!(redelivered.count() <= JOBS_PER_BATCH as usize);
}

#[test]
#[ignore = "needs a broker: tests/kafka/run library"]
fn a_throttled_fetch_reports_its_refused_acknowledgements() {
    let mut member = Member::join("quota-refused");
    member.fetch_until_throttled(|member| {
        member.acknowledge(member.session_epoch);
        member.reported.clear();
        member.acks.accept(JOBS - 1).unwrap(); // not acquired
    });
    let [ShareError::Acknowledge(error)] = member.reported[..] else { panic!("{:?}", member.reported) };
    assert_eq!(error.code, ErrorCode::INVALID_RECORD_STATE);
    member.record("refused");
}

#[test]
#[ignore = "needs a broker: tests/kafka/run library"]
fn a_fetch_without_acknowledgements_is_throttled_too() {
    let mut member = Member::join("quota-none");
    member.fetch_until_throttled(|member| member.acknowledge(member.session_epoch));
    assert!(!member.has_sent_acks && member.reported.is_empty());
    member.record("none");
}

struct Member {
    broker: Connection,
    /// The name of the group, its topic and its client ID.
    name: &'static str,
    topic_id: Uuid,
    session_epoch: i32,
    /// The acknowledgements for the next request.
    acks: Acknowledgements<32>,
    /// Whether the latest fetch carried acknowledgements.
    has_sent_acks: bool,
    /// The offset and the delivery count of each processed record.
    jobs: Vec<(i64, i16)>,
    reported: Vec<ShareError>,
}

impl Member {
    /// Joins a new group, whose backlog is several times what its quota admits at once.
    fn join(name: &'static str) -> Self {
        let mut broker = Connection::open();
        limit_fetches(&mut broker, name);
        produce(&mut broker, name);
        let topic_id = group::join(&mut broker, name, &[name], "read_uncommitted")[0];
        broker.client_id = name;
        Member {
            broker,
            name,
            topic_id,
            session_epoch: INITIAL_EPOCH,
            acks: Acknowledgements::new(),
            has_sent_acks: false,
            jobs: Vec::new(),
            reported: Vec::new(),
        }
    }

    fn fetch_some_jobs(&mut self) {
        let earlier_jobs = self.jobs.len();
        eventually("jobs arrive", || {
            self.fetch().unwrap();
            (self.jobs.len() > earlier_jobs).then_some(())
        });
    }

    /// Fetches without a pause, and calls `between` after each fetch that has acquired records.
    fn fetch_until_throttled(&mut self, between: impl Fn(&mut Self)) {
        self.fetch_some_jobs();
        for _ in 0..JOBS / JOBS_PER_BATCH {
            between(self);
            match self.fetch() {
                Ok(()) => {}
                Err(ShareError::Throttled { .. }) => return,
                Err(error) => panic!("{error}"),
            }
        }
        panic!("no fetch was throttled");
    }

    /// Sends the acknowledgements of the previous response, and accepts the next batch.
    fn fetch(&mut self) -> Result<(), ShareError> {
        let acks = take(&mut self.acks);
        self.has_sent_acks = !acks.is_empty();
        let partitions = [FetchPartition::new(0, &acks)];
        let topics = [FetchTopic::new(self.topic_id, &partitions)];
        let request = ShareFetchRequest::new(self.name, MEMBER, self.session_epoch, &topics);
        let response = self.broker.call(&ShareFetchRequest { max_records: JOBS_PER_BATCH as i32, ..request });
        self.session_epoch += 1;

        let mut decompressor = Decompressor::new(&mut [], 0);
        let mut delivery = ShareDelivery::<32>::new(&response, &mut decompressor);
        while let Some((_, _, step)) = delivery.next_step()? {
            match step {
                Step::Process(record) => {
                    self.jobs.push((record.offset, record.delivery_count));
                    delivery.acknowledge(AcknowledgeType::ACCEPT);
                }
                Step::Report(error) => self.reported.push(error),
                Step::Send(acks) => acks.iter().for_each(|(offsets, kind)| self.acks.add(offsets, kind).unwrap()),
            }
        }
        assert_eq!(response.throttle_time_ms, 0, "a throttle has gone unnoticed");
        Ok(())
    }

    fn acknowledge(&mut self, epoch: i32) {
        let acks = take(&mut self.acks);
        let partitions = [AcknowledgePartition::new(0, &acks)];
        let topics = [AcknowledgeTopic::new(self.topic_id, &partitions)];
        let topics = if acks.is_empty() { &[][..] } else { &topics };
        let response = self.broker.call(&ShareAcknowledgeRequest::new(self.name, MEMBER, epoch, topics));
        assert_eq!(response.error_code, ErrorCode::NONE);
        self.session_epoch += 1;
    }

    /// Writes the body of the latest response to a file.
    fn record(&self, acknowledgements: &str) {
        const HEADER_LEN: usize = 5;
        if std::env::var_os("KAFKA_VIEW_RECORD").is_some() {
            let release = java::cluster(&["version"]);
            let path = project(format!("tests/data/throttled/{}-{acknowledgements}.bin", release.trim()));
            std::fs::write(path, &self.broker.response[HEADER_LEN..]).unwrap();
        }
    }
}

fn limit_fetches(broker: &mut Connection, client_id: &str) {
    let entity =
        [EntityData { entity_type: "client-id".into(), entity_name: Some(client_id.into()), ..Default::default() }];
    let ops = [OpData { key: "consumer_byte_rate".into(), value: 10_000.0, ..Default::default() }];
    let entries = [RequestEntryData { entity: (&entity).into(), ops: (&ops).into(), ..Default::default() }];
    let response = broker.call(&AlterClientQuotasRequest { entries: (&entries).into(), ..Default::default() });
    assert!(response.entries.iter().all(|entry| entry.error_code.is_ok()), "{response:?}");
}

fn produce(broker: &mut Connection, topic: &str) {
    let topics =
        [CreatableTopic { name: topic.into(), num_partitions: 1, replication_factor: 1, ..Default::default() }];
    broker.call(&CreateTopicsRequest { topics: (&topics).into(), ..Default::default() });
    let topic_id = broker.topic_id(topic);

    let mut buffer = vec![0; 1 << 16];
    let mut builder = RecordBatchBuilder::new(&mut buffer, BatchSettings::default()).unwrap();
    for _ in 0..JOBS_PER_BATCH {
        builder.push(&NewRecord { value: Some(&[b'x'; 1000]), ..Default::default() }).unwrap();
    }
    let records = Some(builder.finish().unwrap().as_bytes().into());
    let partitions = [PartitionProduceData { records, ..Default::default() }];
    let data =
        [TopicProduceData { name: topic.into(), topic_id, partition_data: (&partitions).into(), ..Default::default() }];
    for _ in 0..JOBS / JOBS_PER_BATCH {
        eventually("the broker stores a batch", || {
            let response = broker.call(&ProduceRequest::new(&data));
            let mut results = response.responses.iter().flat_map(|topic| topic.partition_responses);
            results.all(|result| result.error_code.is_ok()).then_some(())
        });
    }
}
