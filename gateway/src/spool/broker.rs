//! The broker that a session of a spooling listener talks to. It serves one connection, and is the only node of its cluster.

use super::produce::{self, Receipt};
use super::registry::{Spools, Topics};
use super::requests::{Requests, WINDOW_LEN};
use crate::config::{Address, Limits};
use crate::failure::{Failure, Side, Violation};
use crate::transport::connection::{Connection, wrapped};
use crate::transport::memory::{Pool, Share, transfer};
use kafka_view::messages::api_versions::{ApiVersion, ApiVersionsResponse};
use kafka_view::messages::describe_cluster::*;
use kafka_view::messages::header::RequestPreamble;
use kafka_view::messages::init_producer_id::{InitProducerIdRequestView, InitProducerIdResponse};
use kafka_view::messages::metadata::*;
use kafka_view::{ApiKey, Decode, ErrorCode, Response, Str, frame};
use ring::rand::SystemRandom;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncWriteExt, DuplexStream, WriteHalf, duplex, split};
use tokio::sync::mpsc;
use tracing::{Instrument, warn};

const NODE: i32 = 1;

/// It never changes, because some clients stop when it does.
const CLUSTER_ID: &str = "kafka-view-gateway-spool";

/// The endpoint types of DescribeCluster.
const BROKERS: i8 = 1;
const CONTROLLERS: i8 = 2;

/// The bytes on their way in each direction.
const PIPE_LEN: usize = 32 << 10;

/// The requests that may wait for their sync. Kafka's clients send at most 5 at once.
const PIPELINE_LEN: usize = 16;

/// A larger answer takes its memory from the pool while it waits.
const SMALL_ANSWER_LEN: usize = 8 << 10;

/// Later versions have topic IDs instead of names. Those are unknown without the cluster.
const MAX_VERSION_WITH_NAMES: i16 = 12;

/// What a connection's broker needs to know.
pub struct LocalBroker {
    pub spools: Arc<Spools>,
    pub listener: SocketAddr,
    /// Where the client reaches the listener.
    pub advertised: Address,
    pub limits: Limits,
    /// The memory for large batches.
    pub pool: Arc<Pool>,
}

/// A response that may still wait for a sync.
enum Answer {
    Frame(Vec<u8>),
    Produce(Receipt),
}

impl LocalBroker {
    /// Starts the broker in a task, which ends with the returned connection.
    pub fn connect(self) -> Connection {
        let (near, far) = duplex(PIPE_LEN);
        tokio::spawn(self.serve(far).in_current_span());
        wrapped(near)
    }

    async fn serve(self, stream: DuplexStream) {
        let ((from, to), (answers, queue)) = (split(stream), mpsc::channel(PIPELINE_LEN));
        let mut memory = vec![0; WINDOW_LEN];
        let requests = Requests::new(from, &mut memory, self.limits, self.pool.clone());
        // Requests that have been read get their responses, also if a later one is invalid.
        let read = async {
            self.report(self.read(requests, answers).await);
            std::future::pending().await
        };
        tokio::select! {
            () = read => {}
            result = write(queue, to, self.limits.stall()) => self.report(result),
        }
    }

    fn report(&self, result: Result<(), Failure>) {
        match result {
            Ok(()) | Err(Failure::Cut(_)) => {}
            Err(failure) => warn!(listener = %self.listener, "the spool closes a connection: {failure}"),
        }
    }

    async fn read(
        &self,
        mut requests: Requests<'_>,
        answers: mpsc::Sender<(Answer, Option<Share>)>,
    ) -> Result<(), Failure> {
        while let Some(request) = requests.next().await? {
            let (topics, version) = (self.spools.topics(self.listener), request.api_version);
            let answer = match request.api_key {
                ApiKey::PRODUCE if (3..=MAX_VERSION_WITH_NAMES).contains(&version) => {
                    Answer::Produce(produce::submit(&mut requests, request, &topics).await?)
                }
                ApiKey::API_VERSIONS => requests.body().await.and_then(|_| api_versions(request))?,
                ApiKey::INIT_PRODUCER_ID => init_producer_id(request, &requests.body().await?.bytes)?,
                ApiKey::DESCRIBE_CLUSTER => self.describe_cluster(request, &requests.body().await?.bytes)?,
                ApiKey::METADATA => self.metadata(request, &requests.body().await?.bytes, &topics).await?,
                _ => return Err(Violation::Version(request).into()),
            };
            let len = match &answer {
                Answer::Frame(frame) => frame.len(),
                Answer::Produce(receipt) => receipt.len,
            };
            let share =
                if len > SMALL_ANSWER_LEN { Some(self.pool.take(len.min(self.pool.bytes)).await?) } else { None };
            if answers.send((answer, share)).await.is_err() {
                break;
            }
        }
        Ok(())
    }

    async fn metadata(&self, request: RequestPreamble, body: &[u8], topics: &Topics) -> Result<Answer, Failure> {
        let (view, _) = MetadataRequestView::decode_prefix(body, request.api_version)?;
        let mut names: Vec<Option<Str<'_>>> = match view.topics {
            Some(asked) if request.api_version > 0 || !asked.is_empty() => {
                asked.iter().map(|topic| topic.name).collect()
            }
            _ => topics.keys().map(|name| Some(name.as_str().into())).collect(),
        };
        // A name that is repeated must not multiply the partitions in the response.
        names.sort_by_key(|name| name.map(|name| name.as_bytes()));
        names.dedup();
        let mut found = Vec::new();
        for name in &names {
            found.push(match name.map(|name| produce::find(topics, name)) {
                Some(Ok(topic)) => topic.partitions().await.ok_or(ErrorCode::LEADER_NOT_AVAILABLE),
                Some(Err(refusal)) => Err(refusal.code),
                None => Err(ErrorCode::UNKNOWN_TOPIC_ID),
            });
        }
        let nodes = &[NODE][..];
        let partition = |partition_index| MetadataResponsePartition {
            partition_index,
            leader_id: NODE,
            replica_nodes: nodes.into(),
            isr_nodes: nodes.into(),
            ..Default::default()
        };
        let partitions: Vec<_> = (0..found.iter().flatten().copied().max().unwrap_or(0)).map(partition).collect();
        let topics: Vec<_> = (names.iter().zip(&found))
            .map(|(name, count)| MetadataResponseTopic {
                error_code: count.err().unwrap_or_default(),
                name: name.or((request.api_version < 12).then(Str::default)),
                partitions: partitions.get(..count.unwrap_or(0) as usize).unwrap_or_default().into(),
                ..Default::default()
            })
            .collect();
        let (host, port) = (self.advertised.host.as_str().into(), self.advertised.port.into());
        let brokers = [MetadataResponseBroker { node_id: NODE, host, port, ..Default::default() }];
        let response = MetadataResponse {
            brokers: (&brokers).into(),
            cluster_id: Some(CLUSTER_ID.into()),
            controller_id: NODE,
            topics: topics.as_slice().into(),
            ..Default::default()
        };
        answer(request, &response)
    }

    /// Kafka Connect does not start without the cluster's ID.
    fn describe_cluster(&self, request: RequestPreamble, body: &[u8]) -> Result<Answer, Failure> {
        let (view, _) = DescribeClusterRequestView::decode_prefix(body, request.api_version)?;
        if view.endpoint_type != BROKERS {
            let error_code = match view.endpoint_type {
                CONTROLLERS => ErrorCode::MISMATCHED_ENDPOINT_TYPE,
                _ => ErrorCode::UNSUPPORTED_ENDPOINT_TYPE,
            };
            let error_message = Some("The gateway's spool is a broker.".into());
            return answer(request, &DescribeClusterResponse { error_code, error_message, ..Default::default() });
        }
        let host = self.advertised.host.as_str().into();
        let port = self.advertised.port.into();
        let brokers = [DescribeClusterBroker { broker_id: NODE, host, port, ..Default::default() }];
        let response = DescribeClusterResponse {
            brokers: (&brokers).into(),
            cluster_id: CLUSTER_ID.into(),
            controller_id: NODE,
            ..Default::default()
        };
        answer(request, &response)
    }
}

/// Sends the responses in the order of their requests.
async fn write(
    mut answers: mpsc::Receiver<(Answer, Option<Share>)>,
    mut to: WriteHalf<DuplexStream>,
    patience: Duration,
) -> Result<(), Failure> {
    while let Some((answer, share)) = answers.recv().await {
        let frame = match answer {
            Answer::Frame(frame) => frame,
            Answer::Produce(receipt) => receipt.response().await?,
        };
        transfer(Side::Client, patience, share.as_ref(), to.write_all(&frame)).await?;
    }
    Ok(())
}

/// It also lists the APIs that the listener refuses. librdkafka takes them as signs of what a broker can do with records, and
/// other clients then show the refusal's reason.
fn api_versions(request: RequestPreamble) -> Result<Answer, Failure> {
    let offer = |&api_key: &ApiKey| {
        let (min_version, max_version) = match (api_key, api_key.versions()?.into_inner()) {
            // Clients would send these by themselves.
            (ApiKey::GET_TELEMETRY_SUBSCRIPTIONS | ApiKey::PUSH_TELEMETRY, _) => return None,
            // Clients then describe topics with Metadata.
            (ApiKey::DESCRIBE_TOPIC_PARTITIONS, _) => return None,
            (ApiKey::PRODUCE | ApiKey::FETCH, (first, _)) => (first, MAX_VERSION_WITH_NAMES),
            (_, versions) => versions,
        };
        Some(ApiVersion { api_key, min_version, max_version, ..Default::default() })
    };
    let api_keys: Vec<_> = ApiKey::ALL.iter().filter_map(offer).collect();
    answer(request, &ApiVersionsResponse { api_keys: api_keys.as_slice().into(), ..Default::default() })
}

fn init_producer_id(request: RequestPreamble, body: &[u8]) -> Result<Answer, Failure> {
    if InitProducerIdRequestView::decode_prefix(body, request.api_version)?.0.transactional_id.is_some() {
        warn!("the spool refuses a transactional producer");
        let error_code = produce::NO_TRANSACTIONS.code;
        return answer(request, &InitProducerIdResponse { error_code, producer_epoch: -1, ..Default::default() });
    }
    // A counter would repeat after a restore, and the spool would take new records for retries.
    let random = ring::rand::generate(&SystemRandom::new());
    let random = random.map_err(|_| Failure::Io(Side::Gateway, io::Error::other("the system has no entropy")))?;
    // JavaScript's numbers are exact up to 2^53.
    let producer_id = i64::from_le_bytes(random.expose()) & ((1 << 53) - 1);
    answer(request, &InitProducerIdResponse { producer_id, ..Default::default() })
}

fn answer(request: RequestPreamble, response: &impl Response) -> Result<Answer, Failure> {
    let mut bytes = Vec::new();
    frame::append_response(response, request.api_version, request.correlation_id, &mut bytes)?;
    Ok(Answer::Frame(bytes))
}
