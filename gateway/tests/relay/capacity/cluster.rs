//! The responses of a cluster with 35,000 topics.

use crate::support::{Broker, Reply, Request, body_of};
use kafka_view::messages::fetch::{FetchResponse, FetchableTopicResponse, PartitionData};
use kafka_view::messages::metadata::*;
use kafka_view::messages::produce::ProduceResponse;
use kafka_view::{ApiKey, Decode, ErrorCode, Uuid};
use std::sync::{Arc, OnceLock};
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
    let names = (0..TOPICS).map(|index| format!("{}{index}", if index < 3 { "a." } else { LARGE_TENANT })).collect();
    let cluster = Cluster { names, listing: OnceLock::new() };
    let broker = Broker::start();
    broker.state().tls = tls;
    broker.state().forgets_requests = true;
    broker.set_handler(move |request| cluster.reply(request));
    broker.address
}

struct Cluster {
    names: Vec<String>,
    /// The body of a Metadata response with all topics. All clients ask for it in the same version.
    listing: OnceLock<Vec<u8>>,
}

impl Cluster {
    fn reply(&self, request: &Request<'_>) -> Option<Reply> {
        let version = request.version;
        let body = match request.api {
            ApiKey::METADATA => match MetadataRequestView::decode(request.body, version).unwrap().topics {
                None => self.listing.get_or_init(|| self.metadata((0..TOPICS).map(topic_id), request)).clone(),
                Some(topics) => self.metadata(topics.iter().map(|topic| topic.topic_id), request),
            },
            ApiKey::PRODUCE => body_of(&ProduceResponse { throttle_time_ms: SIGNATURE, ..Default::default() }, version),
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
                body_of(&FetchResponse { responses: (&topics).into(), ..Default::default() }, version)
            }
            _ => return None,
        };
        Some(Reply::Body(body))
    }

    fn metadata(&self, ids: impl Iterator<Item = Uuid>, request: &Request<'_>) -> Vec<u8> {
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
        request.metadata_response(None, &topics)
    }
}
