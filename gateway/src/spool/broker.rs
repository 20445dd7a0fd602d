//! The broker that a session of a spooling listener talks to. It serves one connection, and is the only node of its cluster.

use super::produce::{self, PendingProduceResponse};
use super::registry::{ListenerTopics, Spools};
use super::requests::{RequestReader, WINDOW_LEN};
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
use std::collections::BTreeSet;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncWriteExt, DuplexStream, WriteHalf, duplex, split};
use tokio::sync::{Semaphore, SemaphorePermit, mpsc};
use tracing::{Instrument, warn};

const NODE_ID: i32 = 1;

/// The cluster ID never changes, because some clients stop when it does.
const CLUSTER_ID: &str = "kafka-view-gateway-spool";

/// The endpoint types of DescribeCluster.
const BROKERS: i8 = 1;
const CONTROLLERS: i8 = 2;

/// The capacity of the pipe between the session and the broker, in each direction.
const PIPE_LEN: usize = 32 << 10;

/// The most requests that may wait for their sync. librdkafka sends one for each partition without waiting.
const MAX_PENDING_RESPONSES: usize = 256;

/// A connection's own memory for the responses that wait. It is enough for that many requests with one partition each.
const PENDING_RESPONSES_LEN: usize = 128 << 10;

/// A response above this size reserves its memory in the pool until it has been sent.
const SMALL_RESPONSE_LEN: usize = 8 << 10;

/// The last version of Produce and Fetch with topic names. Later versions use topic IDs, which only the cluster knows.
const MAX_VERSION_WITH_NAMES: i16 = 12;

/// The in-process broker for one connection.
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
enum PendingResponse {
    Frame(Vec<u8>),
    Produce(PendingProduceResponse),
}

/// A response with the memory that it holds until it has been sent.
struct QueuedResponse<'m> {
    response: PendingResponse,
    _own_memory: SemaphorePermit<'m>,
    share: Option<Share>,
}

/// The requests' end of the queue of responses, which is limited by their number and by their bytes.
struct ResponseSender<'m> {
    responses: mpsc::Sender<QueuedResponse<'m>>,
    /// A permit for each free byte of the connection's own memory.
    free_bytes: &'m Semaphore,
    pool: Arc<Pool>,
}

impl<'m> ResponseSender<'m> {
    fn new(free_bytes: &'m Semaphore, pool: Arc<Pool>) -> (Self, mpsc::Receiver<QueuedResponse<'m>>) {
        let (responses, queue) = mpsc::channel(MAX_PENDING_RESPONSES);
        (ResponseSender { responses, free_bytes, pool }, queue)
    }

    /// Queues a response as soon as there is room.
    async fn send(&self, response: PendingResponse) -> Result<(), Failure> {
        let len = match &response {
            PendingResponse::Frame(frame) => frame.len(),
            PendingResponse::Produce(pending) => pending.estimated_memory_len,
        };
        let own_memory = self.free_bytes.acquire_many(len.min(SMALL_RESPONSE_LEN) as u32).await;
        let own_memory = own_memory.map_err(|_| Failure::Cut(Side::Client))?;
        let share = if len > SMALL_RESPONSE_LEN { Some(self.pool.take(len.min(self.pool.bytes)).await?) } else { None };
        let queued = QueuedResponse { response, _own_memory: own_memory, share };
        self.responses.send(queued).await.map_err(|_| Failure::Cut(Side::Client))
    }
}

impl LocalBroker {
    /// Starts the broker in a task, and returns a connection to it. The task ends when that connection is closed.
    pub fn connect(self) -> Connection {
        let (near, far) = duplex(PIPE_LEN);
        tokio::spawn(self.serve(far).in_current_span());
        wrapped(near)
    }

    async fn serve(self, stream: DuplexStream) {
        let (from, to) = split(stream);
        let free_bytes = Semaphore::new(PENDING_RESPONSES_LEN);
        let (responses, queue) = ResponseSender::new(&free_bytes, self.pool.clone());
        let mut memory = vec![0; WINDOW_LEN];
        let requests = RequestReader::new(from, &mut memory, self.limits, self.pool.clone());
        // Requests that have been read get their responses, even if a later one is invalid.
        let read = async {
            self.log_failure(self.read_requests(requests, responses).await);
            std::future::pending().await
        };
        tokio::select! {
            () = read => {}
            result = write_responses(queue, to, self.limits.stall()) => self.log_failure(result),
        }
    }

    fn log_failure(&self, result: Result<(), Failure>) {
        match result {
            Ok(()) | Err(Failure::Cut(_)) => {}
            Err(failure) => warn!(listener = %self.listener, "the spool closes a connection: {failure}"),
        }
    }

    /// Handles each request, and queues its response.
    async fn read_requests(
        &self,
        mut requests: RequestReader<'_>,
        responses: ResponseSender<'_>,
    ) -> Result<(), Failure> {
        let mut described_topics = BTreeSet::new();
        while let Some(request) = requests.read_next_header().await? {
            let topics = self.spools.listener_topics(self.listener);
            let version = request.api_version;
            let response = match request.api_key {
                ApiKey::PRODUCE if (3..=MAX_VERSION_WITH_NAMES).contains(&version) => {
                    PendingResponse::Produce(produce::queue_request_batches(&mut requests, request, &topics).await?)
                }
                ApiKey::API_VERSIONS => requests.read_body().await.and_then(|_| answer_api_versions(request))?,
                ApiKey::INIT_PRODUCER_ID => answer_init_producer_id(request, &requests.read_body().await?.bytes)?,
                ApiKey::DESCRIBE_CLUSTER => {
                    self.answer_describe_cluster(request, &requests.read_body().await?.bytes)?
                }
                ApiKey::METADATA => {
                    let body = requests.read_body().await?;
                    self.answer_metadata(request, &body.bytes, &topics, &mut described_topics).await?
                }
                _ => return Err(Violation::Version(request).into()),
            };
            responses.send(response).await?;
        }
        Ok(())
    }

    /// `described_topics` are the topics of the connection's previous Metadata request.
    async fn answer_metadata(
        &self,
        request: RequestPreamble,
        body: &[u8],
        topics: &ListenerTopics,
        described_topics: &mut BTreeSet<String>,
    ) -> Result<PendingResponse, Failure> {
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
        refresh_new_topics(&names, topics, described_topics).await;
        let mut partition_counts = Vec::new();
        for name in &names {
            partition_counts.push(match name.map(|name| produce::find_topic(topics, name)) {
                Some(Ok(topic)) => topic.wait_for_partition_count().await.ok_or(ErrorCode::LEADER_NOT_AVAILABLE),
                Some(Err(refusal)) => Err(refusal.code),
                None => Err(ErrorCode::UNKNOWN_TOPIC_ID),
            });
        }
        let nodes = &[NODE_ID][..];
        let partition = |partition_index| MetadataResponsePartition {
            partition_index,
            leader_id: NODE_ID,
            replica_nodes: nodes.into(),
            isr_nodes: nodes.into(),
            ..Default::default()
        };
        let partitions: Vec<_> =
            (0..partition_counts.iter().flatten().copied().max().unwrap_or(0)).map(partition).collect();
        let topics: Vec<_> = (names.iter().zip(&partition_counts))
            .map(|(name, count)| MetadataResponseTopic {
                error_code: count.err().unwrap_or_default(),
                name: name.or((request.api_version < 12).then(Str::default)),
                partitions: partitions.get(..count.unwrap_or(0) as usize).unwrap_or_default().into(),
                ..Default::default()
            })
            .collect();
        let host = self.advertised.host.as_str().into();
        let port = self.advertised.port.into();
        let brokers = [MetadataResponseBroker { node_id: NODE_ID, host, port, ..Default::default() }];
        let response = MetadataResponse {
            brokers: (&brokers).into(),
            cluster_id: Some(CLUSTER_ID.into()),
            controller_id: NODE_ID,
            topics: topics.as_slice().into(),
            ..Default::default()
        };
        encode_response(request, &response)
    }

    /// Answers DescribeCluster, because Kafka Connect does not start without the cluster's ID.
    fn answer_describe_cluster(&self, request: RequestPreamble, body: &[u8]) -> Result<PendingResponse, Failure> {
        let (view, _) = DescribeClusterRequestView::decode_prefix(body, request.api_version)?;
        if view.endpoint_type != BROKERS {
            let error_code = match view.endpoint_type {
                CONTROLLERS => ErrorCode::MISMATCHED_ENDPOINT_TYPE,
                _ => ErrorCode::UNSUPPORTED_ENDPOINT_TYPE,
            };
            let error_message = Some("The gateway's spool is a broker.".into());
            return encode_response(
                request,
                &DescribeClusterResponse { error_code, error_message, ..Default::default() },
            );
        }
        let host = self.advertised.host.as_str().into();
        let port = self.advertised.port.into();
        let brokers = [DescribeClusterBroker { broker_id: NODE_ID, host, port, ..Default::default() }];
        let response = DescribeClusterResponse {
            brokers: (&brokers).into(),
            cluster_id: CLUSTER_ID.into(),
            controller_id: NODE_ID,
            ..Default::default()
        };
        encode_response(request, &response)
    }
}

/// Refreshes the old descriptions of the topics that a connection's previous request lacked, because its producer is about to
/// partition records by them. A repeated request refreshes nothing: an idle producer repeats it forever, and the link may be metered.
async fn refresh_new_topics(names: &[Option<Str<'_>>], topics: &ListenerTopics, described: &mut BTreeSet<String>) {
    let previous = std::mem::take(described);
    let mut refreshes = Vec::new();
    for name in names.iter().flatten().filter_map(|name| str::from_utf8(name.as_bytes()).ok()) {
        let Some(topic) = topics.get(name) else { continue };
        described.insert(name.into());
        if !previous.contains(name) {
            refreshes.push(topic.refresh_description(name));
        }
    }
    for refresh in refreshes {
        refresh.await;
    }
}

/// Sends the responses in the order of their requests.
async fn write_responses(
    mut responses: mpsc::Receiver<QueuedResponse<'_>>,
    mut to: WriteHalf<DuplexStream>,
    stall_timeout: Duration,
) -> Result<(), Failure> {
    while let Some(queued) = responses.recv().await {
        let frame = match queued.response {
            PendingResponse::Frame(frame) => frame,
            PendingResponse::Produce(pending) => pending.into_frame().await?,
        };
        transfer(Side::Client, stall_timeout, queued.share.as_ref(), to.write_all(&frame)).await?;
    }
    Ok(())
}

/// Answers ApiVersions. The response also lists the APIs that the listener refuses, for two reasons. librdkafka infers from the
/// list which record formats and codecs a broker supports. Other clients send the request, and can then show why it was refused.
fn answer_api_versions(request: RequestPreamble) -> Result<PendingResponse, Failure> {
    let offer = |&api_key: &ApiKey| {
        let (min_version, max_version) = match (api_key, api_key.versions()?.into_inner()) {
            // If these were listed, clients would send them without being asked to.
            (ApiKey::GET_TELEMETRY_SUBSCRIPTIONS | ApiKey::PUSH_TELEMETRY, _) => return None,
            // Without this API, clients fall back to Metadata to describe topics.
            (ApiKey::DESCRIBE_TOPIC_PARTITIONS, _) => return None,
            (ApiKey::PRODUCE | ApiKey::FETCH, (first, _)) => (first, MAX_VERSION_WITH_NAMES),
            (_, versions) => versions,
        };
        Some(ApiVersion { api_key, min_version, max_version, ..Default::default() })
    };
    let api_keys: Vec<_> = ApiKey::ALL.iter().filter_map(offer).collect();
    encode_response(request, &ApiVersionsResponse { api_keys: api_keys.as_slice().into(), ..Default::default() })
}

fn answer_init_producer_id(request: RequestPreamble, body: &[u8]) -> Result<PendingResponse, Failure> {
    if InitProducerIdRequestView::decode_prefix(body, request.api_version)?.0.transactional_id.is_some() {
        warn!("the spool refuses a transactional producer");
        let error_code = produce::NO_TRANSACTIONS.code;
        return encode_response(
            request,
            &InitProducerIdResponse { error_code, producer_epoch: -1, ..Default::default() },
        );
    }
    // The producer ID is random. A counter would repeat IDs after a restore from a backup, and the spool would mistake new
    // records for retries.
    let random = ring::rand::generate(&SystemRandom::new());
    let random = random.map_err(|_| Failure::Io(Side::Gateway, io::Error::other("the system has no entropy")))?;
    // JavaScript's numbers are exact up to 2^53.
    let producer_id = i64::from_le_bytes(random.expose()) & ((1 << 53) - 1);
    encode_response(request, &InitProducerIdResponse { producer_id, ..Default::default() })
}

fn encode_response(request: RequestPreamble, response: &impl Response) -> Result<PendingResponse, Failure> {
    let mut bytes = Vec::new();
    frame::append_response(response, request.api_version, request.correlation_id, &mut bytes)?;
    Ok(PendingResponse::Frame(bytes))
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::time::timeout;

    /// How many responses of this length can wait.
    async fn capacity(len: usize) -> usize {
        let free_bytes = Semaphore::new(PENDING_RESPONSES_LEN);
        let (responses, _queue) = ResponseSender::new(&free_bytes, Pool::new(1 << 20));
        let mut count = 0;
        while timeout(Duration::from_secs(1), responses.send(PendingResponse::Frame(vec![0; len]))).await.is_ok() {
            count += 1;
        }
        count
    }

    #[tokio::test(start_paused = true)]
    async fn many_small_responses_can_wait_but_few_large_ones() {
        // This is the estimate for one partition of a topic with the longest name.
        assert_eq!(capacity(505).await, 256);
        assert_eq!(capacity(0).await, 256);
        assert_eq!(capacity(SMALL_RESPONSE_LEN).await, 16);
    }
}
