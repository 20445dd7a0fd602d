//! A broker with 35,000 topics. Unlike `support::Broker`, it remembers no requests, and prepares its large answers once.

use crate::support::{Wire, answer, read_frame, respond};
use kafka_view::messages::fetch::{FetchResponse, FetchableTopicResponse, PartitionData};
use kafka_view::messages::header::RequestHeaderView;
use kafka_view::messages::metadata::*;
use kafka_view::messages::produce::ProduceResponse;
use kafka_view::{ApiKey, Decode, Encode, ErrorCode, Uuid};
use std::io::Write;
use std::net::TcpListener;
use std::sync::Arc;
use std::thread;
use tokio_rustls::rustls::ServerConfig;

pub const TOPICS: usize = 35_000;

/// The prefix of all topics but the first three, which have the prefix `a.`.
pub const LARGE_TENANT: &str = "a-tenant-with-a-rather-long-prefix.";

/// The throttle time in Produce responses, which tells them from the gateway's refusals.
pub const SIGNATURE: i32 = 7;

/// The records in every Fetch response.
pub static RECORDS: [u8; 1_900_000] = [0; 1_900_000];

pub fn topic_id(index: usize) -> Uuid {
    Uuid((!(index as u128)).to_be_bytes())
}

/// Starts the broker, and returns its address.
pub fn start(tls: Option<Arc<ServerConfig>>) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let names = (0..TOPICS).map(|index| format!("{}{index}", if index < 3 { "a." } else { LARGE_TENANT })).collect();
    let mut cluster = Cluster { port: address.port(), names, listing: Vec::new() };
    cluster.listing = cluster.metadata((0..TOPICS).map(topic_id), 12);
    let cluster = Arc::new(cluster);
    thread::spawn(move || {
        for stream in listener.incoming().map(Result::unwrap) {
            let (cluster, tls) = (cluster.clone(), tls.clone());
            stream.set_nodelay(true).unwrap();
            thread::spawn(move || {
                let Ok(mut stream) = Wire::server(stream, tls.as_ref()) else { return };
                while read_frame(&mut stream).is_some_and(|request| stream.write_all(&cluster.answer(&request)).is_ok())
                {
                }
            });
        }
    });
    address.to_string()
}

struct Cluster {
    port: u16,
    names: Vec<String>,
    /// The body of a Metadata response with all topics, in version 12.
    listing: Vec<u8>,
}

impl Cluster {
    fn answer(&self, request: &[u8]) -> Vec<u8> {
        let (header, body) = RequestHeaderView::split(request).unwrap();
        let version = header.request_api_version;
        let body = match header.request_api_key {
            ApiKey::METADATA => match MetadataRequestView::decode(body, version).unwrap().topics {
                None => return respond(request, &self.listing),
                Some(topics) => self.metadata(topics.iter().map(|topic| topic.topic_id), version),
            },
            ApiKey::PRODUCE => encode(&ProduceResponse { throttle_time_ms: SIGNATURE, ..Default::default() }, version),
            ApiKey::FETCH => {
                let partitions = [PartitionData { records: Some(RECORDS[..].into()), ..Default::default() }];
                let topic = FetchableTopicResponse {
                    topic: "a.0".into(),
                    topic_id: topic_id(0),
                    partitions: (&partitions).into(),
                    ..Default::default()
                };
                // The gateway has to buffer the records to reach the second name.
                let topics = [topic, FetchableTopicResponse { partitions: Default::default(), ..topic }];
                encode(&FetchResponse { responses: (&topics).into(), ..Default::default() }, version)
            }
            _ => return answer(request, self.port),
        };
        respond(request, &body)
    }

    fn metadata(&self, ids: impl Iterator<Item = Uuid>, version: i16) -> Vec<u8> {
        let partitions = [0, 1, 2].map(|partition_index| MetadataResponsePartition {
            partition_index,
            leader_id: 1,
            ..Default::default()
        });
        let describe = |topic_id: Uuid| {
            let topic = MetadataResponseTopic { topic_id, name: None, ..Default::default() };
            match self.names.get(!u128::from_be_bytes(topic_id.0) as usize) {
                Some(name) => MetadataResponseTopic {
                    name: Some(name.as_str().into()),
                    partitions: (&partitions).into(),
                    ..topic
                },
                None => MetadataResponseTopic { error_code: ErrorCode::UNKNOWN_TOPIC_ID, ..topic },
            }
        };
        let topics: Vec<_> = ids.map(describe).collect();
        let brokers = [MetadataResponseBroker {
            node_id: 1,
            host: "127.0.0.1".into(),
            port: self.port.into(),
            ..Default::default()
        }];
        encode(
            &MetadataResponse { brokers: (&brokers).into(), topics: topics.as_slice().into(), ..Default::default() },
            version,
        )
    }
}

fn encode(response: &impl Encode, version: i16) -> Vec<u8> {
    let mut body = Vec::new();
    response.append_to(version, &mut body).unwrap();
    body
}
