//! A cluster of one broker that stores records. All its topics have the same settings.

use super::records::{Record, in_batch};
use crate::support::{NONE, read_frame};
use kafka_view::compression::Codec;
use kafka_view::messages::api_versions::{ApiVersion, ApiVersionsResponse};
use kafka_view::messages::describe_configs::*;
use kafka_view::messages::header::RequestHeaderView;
use kafka_view::messages::init_producer_id::InitProducerIdResponse;
use kafka_view::messages::metadata::*;
use kafka_view::messages::produce::*;
use kafka_view::{ApiKey, Decode, ErrorCode, frame};
use std::collections::BTreeMap;
use std::io::Write;
use std::net::{TcpListener, TcpStream};
use std::ops::Range;
use std::sync::{Arc, Condvar, Mutex, MutexGuard};
use std::thread;

pub struct Cluster {
    pub address: String,
    shared: Arc<(Mutex<State>, Condvar)>,
}

#[derive(Default)]
pub struct State {
    /// Otherwise it hangs up on each request.
    pub is_up: bool,
    pub id: &'static str,
    pub partitions: i32,
    pub configs: Vec<(&'static str, &'static str)>,
    /// A topic that the gateway may not write to.
    pub forbidden: &'static str,
    /// Whether it hangs up after it has stored the next batch.
    pub loses_response: bool,
    /// Whether responses to Produce wait for [`Cluster::release`].
    pub withholds: bool,
    /// The records of each topic. It refuses a batch with a value that starts with "bad".
    pub topics: BTreeMap<String, Vec<Record>>,
    /// If set, it refuses a batch with a timestamp outside this range.
    pub timestamps: Option<Range<i64>>,
    /// The codec of each topic's latest batch.
    pub codecs: BTreeMap<String, Codec>,
    /// A topic that it does not have.
    pub missing: &'static str,
    /// The port in Metadata, if it is not its own.
    pub advertised_port: Option<u16>,
    pub connections: usize,
    /// The API of each answered request.
    pub requests: Vec<ApiKey>,
    /// The latest producer ID.
    pub producers: i64,
    /// The number of records in each stored batch, by its topic, partition and stamp.
    pub batches: BTreeMap<(String, i32, i64, i16, i32), usize>,
}

impl Cluster {
    /// Starts a cluster that is down, and whose topics have 3 partitions.
    pub fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let shared = Arc::new((Mutex::new(State { id: "first", partitions: 3, ..Default::default() }), Condvar::new()));
        let cluster = Cluster { address, shared: shared.clone() };
        thread::spawn(move || {
            for stream in listener.incoming().map(Result::unwrap) {
                let shared = shared.clone();
                thread::spawn(move || serve(stream, &shared));
            }
        });
        cluster
    }

    pub fn state(&self) -> MutexGuard<'_, State> {
        self.shared.0.lock().unwrap()
    }

    pub fn release(&self) {
        self.state().withholds = false;
        self.shared.1.notify_all();
    }

    /// The records of a topic, one partition after the other.
    pub fn records(&self, topic: &str) -> Vec<Record> {
        let mut records = self.state().topics.get(topic).cloned().unwrap_or_default();
        records.sort_by_key(|record| record.partition);
        records
    }
}

fn serve(mut stream: TcpStream, (state, released): &(Mutex<State>, Condvar)) {
    let port = stream.local_addr().unwrap().port().into();
    stream.set_nodelay(true).unwrap();
    state.lock().unwrap().connections += 1;
    while let Some(request) = read_frame(&mut stream) {
        let mut state = state.lock().unwrap();
        if !state.is_up {
            return;
        }
        let response = state.answer(&request, port);
        if RequestHeaderView::preamble(&request).unwrap().api_key == ApiKey::PRODUCE {
            state = released.wait_while(state, |state| state.withholds).unwrap();
            if std::mem::take(&mut state.loses_response) {
                return;
            }
        }
        let _ = stream.write_all(&response);
    }
}

impl State {
    fn answer(&mut self, request: &[u8], port: i32) -> Vec<u8> {
        let (header, body) = RequestHeaderView::split(request).unwrap();
        let (version, id, mut out) = (header.request_api_version, header.correlation_id, Vec::new());
        let port = self.advertised_port.map_or(port, i32::from);
        self.requests.push(header.request_api_key);
        let appended = match header.request_api_key {
            ApiKey::API_VERSIONS => {
                let apis = [
                    (ApiKey::PRODUCE, 12),
                    (ApiKey::METADATA, 12),
                    (ApiKey::INIT_PRODUCER_ID, 4),
                    (ApiKey::DESCRIBE_CONFIGS, 4),
                ];
                let apis = apis.map(|(api_key, max_version)| ApiVersion { api_key, max_version, ..Default::default() });
                let response = ApiVersionsResponse { api_keys: (&apis).into(), ..Default::default() };
                frame::append_response(&response, version, id, &mut out)
            }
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
                let brokers =
                    [MetadataResponseBroker { node_id: 1, host: "127.0.0.1".into(), port, ..Default::default() }];
                let (brokers, topics, cluster_id) = ((&brokers).into(), topics[..].into(), Some(self.id.into()));
                let response = MetadataResponse { brokers, topics, cluster_id, ..Default::default() };
                frame::append_response(&response, version, id, &mut out)
            }
            ApiKey::DESCRIBE_CONFIGS => {
                let config = |&(name, value): &(&'static str, &'static str)| DescribeConfigsResourceResult {
                    name: name.into(),
                    value: Some(value.into()),
                    ..Default::default()
                };
                let configs: Vec<_> = self.configs.iter().map(config).collect();
                let results = [DescribeConfigsResult { configs: configs[..].into(), ..Default::default() }];
                let response = DescribeConfigsResponse { results: (&results).into(), ..Default::default() };
                frame::append_response(&response, version, id, &mut out)
            }
            ApiKey::INIT_PRODUCER_ID => {
                self.producers += 1;
                let response = InitProducerIdResponse { producer_id: self.producers, ..Default::default() };
                frame::append_response(&response, version, id, &mut out)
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
                let partition_responses = results[..].into();
                let topics = [TopicProduceResponse { name: topic.name, partition_responses, ..Default::default() }];
                let response = ProduceResponse { responses: (&topics).into(), ..Default::default() };
                frame::append_response(&response, version, id, &mut out)
            }
            api => panic!("{api} is not offered"),
        };
        appended.unwrap();
        out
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
