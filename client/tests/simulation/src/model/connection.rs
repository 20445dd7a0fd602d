//! A broker's side of a connection. Like `SocketServer`, it handles one request at a time.

use super::cluster::Cluster;
use super::fault::Fault;
use super::profile::Quirk;
use super::request::{Reply, Request};
use super::sasl::Login;
use super::share_session::AcknowledgeResults;
use kafka_view::ApiKey;
use kafka_view::frame::{self, FrameKind};
use kafka_view::messages::header::RequestHeaderView;

pub struct Connection {
    pub id: usize,
    pub node: i32,
    /// Received bytes, from the start of the current request.
    pub input: Vec<u8>,
    latency_ms: u64,
    login: Login,
    muted_until: u64,
    current: Option<Current>,
}

struct Current {
    fault: Fault,
    started_at: u64,
    due_at: u64,
    /// The cluster's changes when a long poll last found too little.
    polled: Option<u64>,
    acknowledged: Option<AcknowledgeResults>,
}

pub enum Served {
    /// No complete request is left.
    Idle,
    BusyUntil(u64),
    /// A response frame, which may be empty, and what the network is to do to it.
    Response(Vec<u8>, Fault),
    Close,
}

impl Connection {
    pub fn new(id: usize, node: i32, latency_ms: u64) -> Self {
        Connection { id, node, input: Vec::new(), latency_ms, login: Login::default(), muted_until: 0, current: None }
    }

    /// Works on the next request.
    pub fn serve(&mut self, cluster: &mut Cluster) -> Served {
        if let Some(current) = &self.current {
            if cluster.now < current.due_at && current.polled.is_none_or(|seen| seen == cluster.changes) {
                return Served::BusyUntil(current.due_at);
            }
        } else if self.login.has_failed() {
            return Served::Close;
        } else if self.input.is_empty() {
            return Served::Idle;
        }
        let frame = match frame::split(&self.input, FrameKind::Request, 1 << 24) {
            Err(error) if error.is_incomplete() => return Served::Idle,
            result => result.expect("a request should be a frame").0,
        };
        let (header, body) = RequestHeaderView::split(frame).expect("a request should have a header");
        let (api, version, correlation_id) =
            (header.request_api_key, header.request_api_version, header.correlation_id);
        let Some(current) = &mut self.current else { return self.begin(cluster, api, version) };

        let Current { fault, started_at, .. } = *current;
        let request =
            Request { connection: self.id, node: self.node, api, version, correlation_id, body, fault, started_at };
        let reply = match api {
            _ if fault == Fault::LoseRequest => Reply::Close,
            _ if matches!(cluster.quirk, Some(Quirk::ClosesAbove(limit)) if frame.len() > limit) => Reply::Close,
            ApiKey::SASL_HANDSHAKE => self.login.handshake(cluster, &request),
            ApiKey::SASL_AUTHENTICATE => self.login.authenticate(cluster, &request),
            _ if !self.login.admits(cluster, &request) => Reply::Close,
            ApiKey::API_VERSIONS => cluster.api_versions(&request),
            ApiKey::METADATA => cluster.metadata(&request),
            ApiKey::FIND_COORDINATOR => cluster.find_coordinator(&request),
            ApiKey::INIT_PRODUCER_ID => cluster.init_producer_id(&request),
            ApiKey::PRODUCE => cluster.produce(&request),
            ApiKey::FETCH => cluster.fetch(&request),
            ApiKey::LIST_OFFSETS => cluster.list_offsets(&request),
            ApiKey::OFFSET_FETCH => cluster.offset_fetch(&request),
            ApiKey::OFFSET_COMMIT => cluster.offset_commit(&request),
            ApiKey::CONSUMER_GROUP_HEARTBEAT => cluster.consumer_group_heartbeat(&request),
            ApiKey::DESCRIBE_CONFIGS => cluster.describe_configs(&request),
            ApiKey::SHARE_GROUP_HEARTBEAT => cluster.heartbeat(&request),
            ApiKey::SHARE_FETCH => cluster.share_fetch(&request, &mut current.acknowledged),
            ApiKey::SHARE_ACKNOWLEDGE => cluster.share_acknowledge(&request),
            _ => unreachable!("no profile offers {api}"),
        };
        let response = match reply {
            Reply::Wait(until) => {
                (current.due_at, current.polled) = (until, Some(cluster.changes));
                return Served::BusyUntil(until);
            }
            Reply::Close => return Served::Close,
            Reply::Nothing => Vec::new(),
            Reply::Frame(response) => with_trailing_bytes(response, cluster.trailing_len),
        };
        self.muted_until = cluster.now + request.throttle_ms() as u64;
        self.input.drain(..frame::PREFIX + frame.len());
        self.current = None;
        Served::Response(response, fault)
    }

    fn begin(&mut self, cluster: &mut Cluster, api: ApiKey, version: i16) -> Served {
        if !cluster.versions(api).is_some_and(|versions| versions.contains(&version)) {
            event!("unsupported version", "{api} v{version}");
            return Served::Close;
        }
        let lasting = cluster.lasting_fault(self.node, self.id, api);
        let fault = lasting.unwrap_or_else(|| cluster.faults.next(api, cluster.partitions.len()));
        match fault {
            Fault::None => trace!("c{} node {}: {api} v{version}", self.id, self.node),
            _ => event!("faulty request", "c{} node {}: {api} v{version}, {fault:?}", self.id, self.node),
        }
        cluster.requests.push((api, self.node, cluster.now));
        let delay = if let Fault::Delay(ms) = fault { ms } else { self.latency_ms };
        let started_at = self.muted_until.max(cluster.now + delay);
        self.current = Some(Current { fault, started_at, due_at: started_at, polled: None, acknowledged: None });
        Served::BusyUntil(started_at)
    }
}

fn with_trailing_bytes(mut response: Vec<u8>, len: usize) -> Vec<u8> {
    if len > 0 {
        event!("trailing bytes", "{len}");
        response.extend((0..=u8::MAX).cycle().take(len));
        let size = (response.len() - frame::PREFIX) as u32;
        response[..frame::PREFIX].copy_from_slice(&size.to_be_bytes());
    }
    response
}
