//! Makes the mock broker store records. All its topics have the same settings.

use super::records::{Record, in_batch};
use crate::support::{Broker, Fault, NONE, Reply, Request, body_of};
use kafka_view::compression::Codec;
use kafka_view::messages::describe_configs::*;
use kafka_view::messages::init_producer_id::InitProducerIdResponse;
use kafka_view::messages::metadata::*;
use kafka_view::messages::produce::*;
use kafka_view::{ApiKey, Decode, ErrorCode};
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard};

const VERSIONS: [(ApiKey, i16); 6] = [
    (ApiKey::PRODUCE, 12),
    (ApiKey::METADATA, 12),
    (ApiKey::INIT_PRODUCER_ID, 4),
    (ApiKey::DESCRIBE_CONFIGS, 4),
    (ApiKey::SASL_HANDSHAKE, 1),
    (ApiKey::SASL_AUTHENTICATE, 1),
];

pub struct Cluster {
    pub broker: Broker,
    state: Arc<Mutex<State>>,
}

#[derive(Default)]
pub struct State {
    pub id: &'static str,
    pub partitions: i32,
    pub configs: Vec<(&'static str, &'static str)>,
    /// A topic that the gateway may not write to.
    pub forbidden: &'static str,
    /// Whether it hangs up after it has stored the next batch.
    pub loses_response: bool,
    /// The records of each topic. It refuses a batch with a value that starts with "bad".
    pub topics: BTreeMap<String, Vec<Record>>,
    /// If set, it refuses a batch with a timestamp outside this range.
    pub timestamps: Option<Range<i64>>,
    /// The codec of each topic's latest batch.
    pub codecs: BTreeMap<String, Codec>,
    /// A topic that it does not have.
    pub missing: &'static str,
    /// The latest producer ID.
    pub producers: i64,
    /// The number of records in each stored batch, by its topic, partition and stamp.
    pub batches: BTreeMap<(String, i32, i64, i16, i32), usize>,
}

impl Cluster {
    /// Starts a cluster that is down, and whose topics have 3 partitions.
    pub fn start() -> Self {
        let cluster = Self::with_broker(Broker::start());
        cluster.broker.state().versions = Some(&VERSIONS);
        let state = cluster.state.clone();
        cluster.broker.set_handler(move |request| state.lock().unwrap().reply(request));
        cluster.go_down();
        cluster
    }

    /// Leaves the broker as it is, so the cluster stores nothing.
    pub fn with_broker(broker: Broker) -> Self {
        Cluster { broker, state: Arc::new(Mutex::new(State { id: "first", partitions: 3, ..Default::default() })) }
    }

    pub fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }

    pub fn come_up(&self) {
        self.broker.state().fault = None;
    }

    pub fn go_down(&self) {
        self.broker.state().fault = Some(Fault::HangsUp);
    }

    /// The records of a topic, one partition after the other.
    pub fn records(&self, topic: &str) -> Vec<Record> {
        let mut records = self.state().topics.get(topic).cloned().unwrap_or_default();
        records.sort_by_key(|record| record.partition);
        records
    }
}

impl State {
    fn reply(&mut self, request: &Request<'_>) -> Option<Reply> {
        let Request { api, version, body, .. } = *request;
        let response = match api {
            ApiKey::API_VERSIONS | ApiKey::SASL_HANDSHAKE | ApiKey::SASL_AUTHENTICATE => return None,
            ApiKey::METADATA => {
                let partition =
                    |partition_index| MetadataResponsePartition { partition_index, leader_id: 1, ..Default::default() };
                let partitions: Vec<_> = (0..self.partitions).map(partition).collect();
                let topic = |name| {
                    if name == Some(self.missing.into()) {
                        let error_code = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
                        return MetadataResponseTopic { name, error_code, ..Default::default() };
                    }
                    MetadataResponseTopic { name, partitions: partitions[..].into(), ..Default::default() }
                };
                let asked = MetadataRequestView::decode(body, version).unwrap().topics;
                let topics: Vec<_> = asked.into_iter().flatten().map(|asked| topic(asked.name)).collect();
                request.metadata_response(Some(self.id), &topics)
            }
            ApiKey::DESCRIBE_CONFIGS => {
                let config = |&(name, value): &(&'static str, &'static str)| DescribeConfigsResourceResult {
                    name: name.into(),
                    value: Some(value.into()),
                    ..Default::default()
                };
                let configs: Vec<_> = self.configs.iter().map(config).collect();
                let result = |resource_name| DescribeConfigsResult {
                    resource_name,
                    configs: configs[..].into(),
                    ..Default::default()
                };
                let asked = DescribeConfigsRequestView::decode(body, version).unwrap().resources;
                let results: Vec<_> = asked.iter().map(|resource| result(resource.resource_name)).collect();
                body_of(&DescribeConfigsResponse { results: results[..].into(), ..Default::default() }, version)
            }
            ApiKey::INIT_PRODUCER_ID => {
                self.producers += 1;
                body_of(&InitProducerIdResponse { producer_id: self.producers, ..Default::default() }, version)
            }
            ApiKey::PRODUCE => {
                // Each topic of a spool has its own connections.
                let topic = ProduceRequestView::decode(body, version).unwrap().topic_data.iter().next().unwrap();
                let result = |data: PartitionProduceDataView<'_>| PartitionProduceResponse {
                    index: data.index,
                    error_code: self.store(topic.name.to_string(), &data),
                    ..Default::default()
                };
                let results: Vec<_> = topic.partition_data.iter().map(result).collect();
                if std::mem::take(&mut self.loses_response) {
                    return Some(Reply::HangUp);
                }
                let partition_responses = results[..].into();
                let topics = [TopicProduceResponse { name: topic.name, partition_responses, ..Default::default() }];
                body_of(&ProduceResponse { responses: (&topics).into(), ..Default::default() }, version)
            }
            api => panic!("{api} is not offered"),
        };
        Some(Reply::Body(response))
    }

    fn store(&mut self, topic: String, data: &PartitionProduceDataView<'_>) -> ErrorCode {
        let batch = data.records.unwrap().batches().next().unwrap().unwrap();
        let records = in_batch(&batch, data.index);
        if topic == self.forbidden {
            return ErrorCode::TOPIC_AUTHORIZATION_FAILED;
        } else if records.iter().flat_map(|record| &record.value).any(|value| value.starts_with("bad")) {
            return ErrorCode::INVALID_RECORD;
        } else if self.timestamps.as_ref().is_some_and(|range| records.iter().any(|it| !range.contains(&it.timestamp)))
        {
            return ErrorCode::INVALID_TIMESTAMP;
        }
        let key = (topic.clone(), data.index, batch.producer_id(), batch.producer_epoch(), batch.base_sequence());
        match self.batches.get(&key) {
            Some(&count) if count != records.len() => return ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER,
            Some(_) => {}
            None => {
                self.batches.insert(key, records.len());
                self.topics.entry(topic.clone()).or_default().extend(records);
            }
        }
        self.codecs.insert(topic, batch.codec());
        NONE
    }
}
