//! What the two directions of a session share.

use crate::failure::{Failure, Side};
use crate::listener::Listener;
use crate::policy::quota::Pause;
use crate::sync::{Loan, lock};
use crate::telemetry::metrics::Traffic;
use crate::tenant::{self, Exchange, Lookup};
use crate::transport::connection::{Input, Output};
use crate::transport::frame::Frames;
use crate::transport::writer::{Departure, Writer};
use crate::upstream::principal::{Credentials, Principal};
use crate::upstream::{Link, cache};
use kafka_view::ApiKey;
use kafka_view::in_flight::{InFlight, Sent};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Instant;
use tokio::sync::{Notify, oneshot};

/// The requests that can wait for a response. librdkafka sends one for each partition without waiting.
pub const IN_FLIGHT: usize = 256;

pub struct Session<'l> {
    pub listener: &'l Arc<Listener>,
    pub node: Option<i32>,
    /// Locked from the moment when a response leaves `in_flight` until the client has it, so that no other comes between.
    to_client: tokio::sync::Mutex<Writer<'l>>,
    /// The session goes on when the client is gone, because records that it sent with acks=0 may still be on their way.
    pub departure: Arc<Departure>,
    /// The requests' direction opens the broker connection, and lends this half to the other direction.
    pub from_broker: Loan<(Input, Arc<Link>)>,
    /// The contexts are boxed, so that an empty slot is small.
    pub in_flight: Mutex<InFlight<IN_FLIGHT, Box<Pending>>>,
    /// A response has left `in_flight`.
    pub answered: Notify,
    pub pause: Pause,
    pub tenant: Option<tenant::Client>,
    /// Who the client is for the cluster.
    pub principal: Mutex<Principal>,
    /// Takes the response that completes a login at a stand-in, in place of the client.
    pub login_watcher: Mutex<Option<oneshot::Sender<Vec<u8>>>>,
    pub requests: AtomicU64,
    /// The bytes to the cluster.
    pub sent: &'l Traffic,
    /// The bytes to the client.
    pub received: &'l Traffic,
}

/// What waits for a response.
pub enum Pending {
    Client(Context),
    /// The gateway has asked whose topics these are, and waits for the result.
    Owners(Lookup, oneshot::Sender<Lookup>),
}

/// What the phases of a request leave for the phases of its response.
pub struct Context {
    pub since: Instant,
    /// The length of the request, its prefix included.
    pub len: usize,
    /// The client is this user if the response has no error.
    pub login: Option<Box<Credentials>>,
    /// Whether the response may have the configuration of a broker, with its addresses.
    pub has_broker_config: bool,
    /// The version that the client used, if the request went upstream in another.
    pub client_version: Option<i16>,
    /// The place for the response in the cache.
    pub miss: Option<Box<cache::Miss>>,
    /// What a tenant's editors need.
    pub exchange: Exchange,
}

/// A response to one of the client's requests.
pub struct Matched {
    pub api: ApiKey,
    /// The version in which the response is encoded.
    pub version: i16,
    pub context: Context,
}

impl Context {
    pub fn new(len: usize) -> Self {
        Context {
            since: Instant::now(),
            len,
            login: None,
            has_broker_config: false,
            client_version: None,
            miss: None,
            exchange: Exchange::default(),
        }
    }
}

impl<'l> Session<'l> {
    pub fn new(listener: &'l Arc<Listener>, node: Option<i32>, to_client: Output, traffic: &'l [Traffic; 2]) -> Self {
        let [sent, received] = traffic;
        let departure = Arc::new(Departure { is_tolerated: true.into(), is_noticed: false.into() });
        let to_client = Writer::new(to_client, Side::Client, listener.limits().stall(), received);
        Session {
            listener,
            node,
            to_client: to_client.outliving_peer(departure.clone()).into(),
            departure,
            from_broker: Loan::new(),
            in_flight: Mutex::default(),
            answered: Notify::new(),
            pause: Pause::default(),
            tenant: listener.tenant.clone().map(tenant::Client::new),
            principal: Mutex::default(),
            login_watcher: Mutex::default(),
            requests: AtomicU64::new(0),
            sent,
            received,
        }
    }

    /// The frames that `peer` sends.
    pub fn frames(&self, peer: Side, from: Input) -> Frames {
        let budget = self.listener.budget();
        Frames::new(peer, from, &budget.limits, budget.pool(peer))
    }

    /// Applies a reload to the next frame.
    pub fn refresh_limits(&self, frames: &mut Frames) {
        let budget = self.listener.budget();
        frames.set_limits(&budget.limits, budget.pool(frames.peer()));
    }

    /// Waits for the turn to write to the client.
    pub async fn client_writer(&self) -> tokio::sync::MutexGuard<'_, Writer<'l>> {
        let mut to = self.to_client.lock().await;
        to.patience = self.listener.limits().stall();
        to
    }

    /// Whether a request or its response can be dropped, because it only reads for a client that is gone. A backlog of them would
    /// keep the connection's place, the pool and the link to the cluster busy for minutes.
    pub fn is_in_vain(&self, api: ApiKey) -> bool {
        matches!(api, ApiKey::FETCH | ApiKey::METADATA) && self.departure.is_noticed.load(Ordering::Relaxed)
    }

    /// Remembers a request until its response comes.
    pub fn register(&self, content: &[u8], pending: Pending) -> Result<Sent, Failure> {
        Ok(lock(&self.in_flight).request_with(content, Box::new(pending))?)
    }

    /// The number of requests in flight whose response is meant for the cache.
    pub fn misses_in_flight(&self) -> usize {
        let is_miss = |pending: &Pending| matches!(pending, Pending::Client(Context { miss: Some(_), .. }));
        lock(&self.in_flight).iter().filter(|(_, pending)| is_miss(pending)).count()
    }

    /// Waits until at most this many requests wait for a response.
    pub async fn in_flight_at_most(&self, most: usize) {
        while lock(&self.in_flight).len() > most {
            self.answered.notified().await;
        }
    }

    /// Tells the client that no more responses will come. It can still send.
    pub async fn hang_up(&self) {
        self.client_writer().await.close().await;
    }
}
