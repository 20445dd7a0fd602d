//! Sends values to a topic, as one batch of records. The batch is sent from the buffer in which it was built.
//!
//! ```console
//! $ cargo run --example produce -- localhost:9092 orders first second third
//! 3 records in partition 0 from offset 0
//! ```
//!
//! A program that sends a batch again after a lost connection may store it twice. To prevent that, ask for a producer ID with
//! InitProducerId, and put it into the [`BatchSettings`] with the number of the batch's first record.

use kafka_view::frame::{self, FrameKind};
use kafka_view::messages::api_versions::ApiVersionsRequest;
use kafka_view::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use kafka_view::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use kafka_view::records::{BatchSettings, NewRecord, RecordBatchBuilder};
use kafka_view::{ApiKey, ErrorCode, Request};
use std::collections::HashMap;
use std::error::Error;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::ops::RangeInclusive;
use std::process::ExitCode;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// The partition to send to. A real producer distributes its records.
const PARTITION: i32 = 0;

/// Larger responses are refused.
const MAX_RESPONSE: usize = 100 << 20;

fn main() -> ExitCode {
    let args: Vec<_> = std::env::args().skip(1).collect();
    let [broker, topic, _, ..] = args.as_slice() else {
        eprintln!("usage: produce BROKER TOPIC VALUE..");
        return ExitCode::from(2);
    };
    let values = &args[2..];
    match produce(broker, topic, values) {
        Ok(offset) => {
            println!("{} records in partition {PARTITION} from offset {offset}", values.len());
            ExitCode::SUCCESS
        }
        Err(error) => {
            eprintln!("produce: {error}");
            ExitCode::FAILURE
        }
    }
}

/// Sends the values to a topic. Returns the offset of the first one.
pub fn produce(broker: &str, topic: &str, values: &[String]) -> Result<i64, Box<dyn Error>> {
    // Any broker knows the partitions and their leaders.
    let mut connection = Connection::open(broker)?;
    let metadata = connection.ask(&MetadataRequest::new(&[MetadataRequestTopic::by_name(topic)]))?;
    let found = metadata.topics.iter().next().ok_or("the broker did not answer for the topic")?;
    match found.error_code {
        ErrorCode::NONE => {}
        ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => return Err(format!("topic {topic} does not exist").into()),
        error => return Err(format!("topic {topic}: {error}").into()),
    }
    let partition = found.partitions.iter().find(|partition| partition.partition_index == PARTITION);
    let leader = partition.and_then(|of| metadata.brokers.iter().find(|broker| broker.node_id == of.leader_id));
    let leader = leader.ok_or_else(|| format!("partition {PARTITION} of topic {topic} has no leader"))?;
    let (topic_id, leader) = (found.topic_id, format!("{}:{}", leader.host, leader.port));

    let now = i64::try_from(SystemTime::now().duration_since(UNIX_EPOCH)?.as_millis())?;
    let mut memory = vec![0; 1 << 20];
    let mut batch = RecordBatchBuilder::new(&mut memory, BatchSettings::default())?;
    for value in values {
        batch.push(&NewRecord { timestamp: now, value: Some(value.as_bytes()), ..Default::default() })?;
    }
    let batch = batch.finish()?;

    // Only the leader accepts records.
    let partitions =
        [PartitionProduceData { index: PARTITION, records: Some(batch.as_bytes().into()), ..Default::default() }];
    // The topic has a name up to version 12, and an ID in later ones.
    let topics =
        [TopicProduceData { name: topic.into(), topic_id, partition_data: (&partitions).into(), ..Default::default() }];
    let mut connection = Connection::open(&leader)?;
    let response = connection.ask(&ProduceRequest::new(&topics))?;
    let result = response.responses.iter().flat_map(|topic| topic.partition_responses).next();
    let result = result.ok_or("the broker did not answer for the partition")?;
    match result.error_code {
        ErrorCode::NONE => Ok(result.base_offset),
        error => {
            let message = result.error_message.unwrap_or_default();
            Err(format!("the broker refused the batch: {error} {message}").into())
        }
    }
}

/// A connection to a broker.
struct Connection {
    socket: TcpStream,
    /// The versions of each API that the broker supports.
    versions: HashMap<ApiKey, RangeInclusive<i16>>,
    correlation_id: i32,
    response: Vec<u8>,
}

impl Connection {
    fn open(address: &str) -> Result<Self, Box<dyn Error>> {
        let socket = TcpStream::connect(address).map_err(|error| format!("no connection to {address}: {error}"))?;
        socket.set_nodelay(true)?; // a request is sent in several pieces
        socket.set_read_timeout(Some(Duration::from_secs(30)))?;
        // Every broker supports version 0 of this API.
        let versions = HashMap::from([(ApiKey::API_VERSIONS, 0..=0)]);
        let mut connection = Connection { socket, versions, correlation_id: 0, response: Vec::new() };
        let supported = connection.ask(&ApiVersionsRequest::new("produce", "1"))?;
        let apis = supported.api_keys.iter();
        connection.versions = apis.map(|api| (api.api_key, api.min_version..=api.max_version)).collect();
        Ok(connection)
    }

    /// Sends a request and returns the response.
    fn ask<R: Request>(&mut self, request: &R) -> Result<R::Response<'_>, Box<dyn Error>> {
        let api = R::API_KEY;
        let supported = self.versions.get(&api).ok_or_else(|| format!("the broker does not support {api}"))?;
        let version = request.best_version(supported.clone())?;
        self.correlation_id += 1;
        let mut buf = [0; 1024];
        for piece in frame::request_pieces(request, version, self.correlation_id, Some("produce".into()), &mut buf)? {
            self.socket.write_all(piece)?;
        }

        let mut length = [0; frame::PREFIX];
        self.socket.read_exact(&mut length).map_err(|error| format!("no response to {api}: {error}"))?;
        self.response.resize(frame::length(&length, FrameKind::Response, MAX_RESPONSE)?, 0);
        self.socket.read_exact(&mut self.response)?;
        let (correlation_id, response) = frame::decode_response::<R>(&self.response, version)?;
        if correlation_id == self.correlation_id { Ok(response) } else { Err("the response to another request".into()) }
    }
}
