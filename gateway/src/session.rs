//! One connection between a client and a node. `requests.rs` and `responses.rs` have its two directions.

pub mod admit;
pub mod principal;
pub mod requests;
pub mod responses;

use crate::failure::Failure;
use crate::server::listener::Listener;
use crate::session::principal::{Credentials, Principal};
use crate::sync::lock;
use crate::telemetry::metrics::Traffic;
use crate::transport::buffer::{Buffer, Writer};
use crate::transport::connection::{Connection, Input, Output, split};
use crate::upstream::{self, Link, cache};
use kafka_view::frame::{self, FrameKind, PREFIX};
use kafka_view::in_flight::InFlight;
use kafka_view::{ApiKey, DecodeErrorKind, ErrorCode, Uuid};
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, AtomicI32, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Instant;
use tokio::io::AsyncWriteExt;
use tokio::sync::{Notify, oneshot};
use tokio::time::timeout;
use tracing::{debug, info, warn};

/// The requests that can wait for a response. Kafka's clients send at most 5 at once.
pub const IN_FLIGHT: usize = 32;

/// Relays between a client and a node, or any node, until one of them ends the connection. Logs how it went.
pub async fn serve(listener: Arc<Listener>, client: Connection, address: SocketAddr, node: Option<i32>) {
    let at = listener.config.listen;
    let [sent, received] = &listener.metrics.client(address.ip());
    let (from_client, to_client) = split(client);
    let session = Session::new(&listener, node, to_client, received);
    let broker = Box::pin(listener.shared.upstream.connect(node));
    let result = session.run(from_client, broker, sent).await;
    let requests = session.requests.load(Ordering::Relaxed);
    let (sent, received) = (sent.bytes(), received.bytes());
    match result {
        Ok(()) | Err(Failure::Cut) => {
            info!(listener = %at, client = %address, node, requests, sent, received, "closed")
        }
        Err(Failure::Probe) => debug!(listener = %at, client = %address, "closed without a request"),
        Err(failure) => {
            listener.metrics.failed_connections.inc();
            warn!(listener = %at, client = %address, node, requests, "{failure}");
            if matches!(failure, Failure::Unreachable(_)) {
                listener.forget_answers();
            }
        }
    }
}

/// Enough bytes of a request with records to know what it is, unless an ID at its start is very long.
pub const START: usize = 4 << 10;

pub struct Session<'l> {
    pub listener: &'l Arc<Listener>,
    pub node: Option<i32>,
    pub link: OnceLock<Link>,
    /// Locked from the moment when a response leaves `in_flight` until the client has it, so that no other comes between.
    pub to_client: tokio::sync::Mutex<Writer<'l>>,
    /// What the client has received.
    received: &'l Traffic,
    pub in_flight: Mutex<InFlight<IN_FLIGHT, Pending>>,
    /// Whether the broker has yet to get the end of the last request in `in_flight`.
    pub is_forwarding: AtomicBool,
    /// A response has come, so that there is room for another request.
    pub answered: Notify,
    /// The client sends nothing more until then, because the bytes per second are used up.
    pub paused_until: Mutex<Instant>,
    /// The ID of the client's fetch session, which brokers give out for all clients; 0 if there is none.
    pub fetch_session: AtomicI32,
    /// Who the client is for the cluster.
    pub principal: Mutex<Principal>,
    pub requests: AtomicU64,
}

/// A request that waits for its response.
pub struct Pending {
    pub reply: Reply,
    pub since: Instant,
    /// The length of the request, its prefix included.
    pub len: usize,
}

/// What happens to the response to a request.
pub enum Reply {
    /// The client gets it.
    Relay,
    /// The client gets it, and so do others that ask the same soon.
    Keep(cache::Key),
    /// The client gets it. If there is no error, the client is this user.
    Login(Credentials),
    /// The client gets it without the addresses in the configuration of brokers.
    HideAddresses,
    /// The gateway itself has asked whose topics these are, and waits to hear whether all are the tenant's.
    Owners(Vec<Uuid>, oneshot::Sender<bool>),
}

impl<'l> Session<'l> {
    pub fn new(listener: &'l Arc<Listener>, node: Option<i32>, to_client: Output, received: &'l Traffic) -> Self {
        Session {
            node,
            link: OnceLock::new(),
            listener,
            to_client: Writer::new(to_client, listener.shared.limits.stall(), received).into(),
            received,
            in_flight: Mutex::default(),
            is_forwarding: AtomicBool::new(false),
            answered: Notify::new(),
            paused_until: Mutex::new(Instant::now()),
            fetch_session: AtomicI32::new(0),
            principal: Mutex::default(),
            requests: AtomicU64::new(0),
        }
    }

    /// Relays until one side ends the connection. Connects to the broker when the client has asked for something.
    pub async fn run(
        &self,
        mut from_client: Input,
        broker: impl Future<Output = Result<(Connection, Link), upstream::Error>>,
        sent: &Traffic,
    ) -> Result<(), Failure> {
        let limits = &self.listener.shared.limits;
        let process = &self.listener.shared.process;
        let [memory, _] = &self.listener.memory;
        let mut first = Buffer::new(limits.buffer, memory.clone(), limits.stall());

        // A client that speaks another protocol, or asks for nothing, does not disturb the cluster.
        let start = async {
            match first.next(&mut from_client).await? {
                true => self.begin(&mut first, &mut from_client, || FrameKind::Request, START).await,
                false => Err(Failure::Probe),
            }
        };
        tokio::select! {
            started = timeout(limits.connect(), start) => started.unwrap_or(Err(Failure::Probe)),
            () = process.stopped() => Err(Failure::Probe),
        }?;
        if !self.answer_alone(&mut first, &mut from_client).await? {
            return Ok(());
        }

        let (broker, link) = broker.await.map_err(|error| Failure::Unreachable(error.to_string()))?;
        let _ = self.link.set(link);
        let (from_broker, to_broker) = split(broker);
        let mut to_broker = Writer::new(to_broker, limits.stall(), sent);
        let mut responses = pin!(self.responses(from_broker));
        tokio::select! {
            result = self.requests(first, from_client, &mut to_broker) => result?,
            result = &mut responses => return result,
        }
        // No more requests will come. Those in flight may finish, and the broker reads everything before it closes.
        let mut finish = pin!(async {
            tokio::select! {
                () = self.in_flight_at_most(0) => {}
                result = &mut responses => return result,
            }
            to_broker.to.shutdown().await?;
            responses.await
        });
        let mut stopped = pin!(async {
            process.stopped().await;
            tokio::time::sleep(limits.shutdown()).await;
        });
        loop {
            let received = self.received.bytes();
            tokio::select! {
                result = &mut finish => return result,
                () = &mut stopped => return Ok(()),
                // The client may be gone. Only responses that pass keep its place.
                () = tokio::time::sleep(limits.connect()) => if self.received.bytes() == received && !*process.stop.borrow() {
                    return Ok(());
                }
            }
        }
    }

    /// Receives the next message, and returns its length. If it streams, receives only its first `start` bytes.
    pub async fn begin(
        &self,
        buffer: &mut Buffer,
        from: &mut Input,
        kind: impl FnOnce() -> FrameKind,
        start: usize,
    ) -> Result<usize, Failure> {
        buffer.fill(from, PREFIX).await?;
        let len = self.frame_len(buffer.bytes(), kind())?;
        buffer.begin(from, len, start).await?;
        Ok(len)
    }

    /// The length of the next message, its prefix included.
    fn frame_len(&self, start: &[u8], kind: FrameKind) -> Result<usize, Failure> {
        let limit = self.listener.shared.limits.message;
        frame::length(start, kind, limit).map(|len| len + PREFIX).map_err(|error| {
            let reason = match start.first_chunk::<4>() {
                Some([0x16, 3, ..]) => "the client speaks TLS, but the listener has no [listener.tls]",
                Some([0x15, 3, ..]) => "the cluster speaks TLS on this port: add [upstream.tls]",
                Some(b"GET " | b"POST" | b"HEAD" | b"PUT ") => "the client speaks HTTP, not Kafka",
                Some(b"HTTP" | b"SSH-") => "the cluster does not speak Kafka on this port",
                _ if error.kind == DecodeErrorKind::FrameTooLarge => return Failure::Message(limit),
                _ => return Failure::Decode(error),
            };
            Failure::Protocol(reason.into())
        })
    }

    /// Waits until at most this many requests wait for a response.
    pub async fn in_flight_at_most(&self, most: usize) {
        while lock(&self.in_flight).len() > most {
            self.answered.notified().await;
        }
    }

    /// Counts and logs a request that was answered after these numbers of bytes in both directions.
    pub fn note(
        &self,
        api: ApiKey,
        version: i16,
        since: Instant,
        sizes: (usize, usize),
        error: Option<ErrorCode>,
        by: &str,
    ) {
        let time = since.elapsed();
        self.listener.metrics.answered(api, time, sizes, error);
        let (milliseconds, error) = (time.as_millis(), error.map(tracing::field::display));
        debug!(%api, version, request = sizes.0, response = sizes.1, milliseconds, error, "answered by the {by}");
    }
}

impl Listener {
    /// Forgets answers about the cluster, which has changed.
    pub fn forget_answers(&self) {
        if let Some(cache) = &self.cache {
            cache.clear();
        }
    }
}

/// Whether clients look for another leader after this error.
pub fn is_about_leader(code: ErrorCode) -> bool {
    [
        ErrorCode::NOT_LEADER_OR_FOLLOWER,
        ErrorCode::LEADER_NOT_AVAILABLE,
        ErrorCode::FENCED_LEADER_EPOCH,
        ErrorCode::UNKNOWN_LEADER_EPOCH,
        ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
        ErrorCode::UNKNOWN_TOPIC_ID,
        ErrorCode::NOT_COORDINATOR,
        ErrorCode::NOT_CONTROLLER,
        ErrorCode::KAFKA_STORAGE_ERROR,
    ]
    .contains(&code)
}

/// What has arrived of a message of `len` bytes, without its prefix.
pub fn content(buffer: &Buffer, len: usize) -> &[u8] {
    let bytes = buffer.bytes();
    bytes.get(..len).unwrap_or(bytes).get(PREFIX..).unwrap_or_default()
}

/// The same, to change it in place.
pub fn content_mut(buffer: &mut Buffer, len: usize) -> &mut [u8] {
    let end = len.min(buffer.bytes().len());
    buffer.bytes_mut().get_mut(PREFIX..end).unwrap_or_default()
}
