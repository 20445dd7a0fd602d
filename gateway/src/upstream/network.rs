//! The network of a spool's outbox. It observes what the outbox's status does not say: which address does not answer, how long
//! handshakes take, and how connections fail.

use super::dialer::{BrokerStream, User, reset_on_close};
use super::error::{Cause, Error, Misconfiguration};
use super::router::Upstream;
use crate::config::Address;
use crate::sync::lock;
use kafka_view_client::adapters::dial::ConnectDeadline;
use kafka_view_client::adapters::{self, TokioNetwork};
use kafka_view_client::{NetworkError, Time};
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::error::Error as _;
use std::io;
use std::time::Duration;
use tokio::time::Instant;

/// A single failure may be that of a bootstrap address, or an attempt that has lost a race. Those are not repeated.
const MIN_FAILURES: u32 = 2;

pub struct Network {
    inner: TokioNetwork<BrokerStream>,
    /// The sockets that have received nothing yet.
    silent: BTreeMap<usize, Handshake>,
    /// The addresses whose latest connections have ended without an answer.
    failures: RefCell<BTreeMap<Address, Failures>>,
    /// The most severe failure in the current attempt.
    connection_failure: Cell<Option<ConnectionFailure>>,
    on_handshake: Box<dyn Fn(Duration)>,
}

struct Handshake {
    address: Address,
    started_at: Instant,
}

struct Failures {
    count: u32,
    latest: NetworkError,
    /// The cause of the latest failure, if it needs an operator.
    misconfiguration: Option<Misconfiguration>,
    /// How many attempts have started since the latest failure. Unless it is 0, the outbox may no longer need the address.
    age: u32,
}

/// How a connection has failed, from least to most severe.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ConnectionFailure {
    /// It could not be opened, for a reason that an overloaded link would not cause.
    Refused,
    /// It was closed before the first response.
    CutHandshake,
    /// It was closed after the broker had answered.
    Broken,
    TimedOut,
}

/// An address that has repeatedly failed to answer.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
#[error("{address} does not answer: {error}")]
pub struct Unanswered {
    pub address: Address,
    pub error: NetworkError,
}

impl Network {
    /// A network that connects with the address mapping and the TLS settings of the `newest` configuration. It calls
    /// `on_handshake` with the time that each connection takes until its first response.
    pub fn new(
        newest: impl Fn() -> Upstream + Send + 'static,
        on_handshake: impl Fn(Duration) + 'static,
    ) -> io::Result<Self> {
        let dial = move |host, port, deadline| dial(newest(), Address { host, port }, deadline);
        let inner = TokioNetwork::with_dialer(dial, reset_on_close)?;
        Ok(Network {
            inner,
            silent: BTreeMap::new(),
            failures: RefCell::default(),
            connection_failure: Cell::new(None),
            on_handshake: Box::new(on_handshake),
        })
    }

    /// Notes that the outbox starts a new attempt to forward.
    pub fn start_attempt(&self) {
        self.connection_failure.set(None);
        for failures in self.failures.borrow_mut().values_mut() {
            failures.age = failures.age.saturating_add(1);
        }
    }

    /// The most severe failure in the current attempt.
    pub fn connection_failure(&self) -> Option<ConnectionFailure> {
        self.connection_failure.get()
    }

    /// The address that has failed most often, among those that have failed in the current attempt.
    pub fn unanswered(&self) -> Option<Unanswered> {
        let all = self.failures.borrow();
        let current = all.iter().filter(|(_, failures)| failures.age == 0);
        let (address, failures) = current.max_by_key(|(_, failures)| failures.count)?;
        (failures.count >= MIN_FAILURES).then(|| Unanswered { address: address.clone(), error: failures.latest })
    }

    /// Why the gateway repeatedly cannot use an address that the outbox needs. The previous attempt counts too, so that the
    /// answer does not change during each retry.
    pub fn misconfiguration(&self) -> Option<Misconfiguration> {
        let all = self.failures.borrow();
        let mut recent = all.values().filter(|failures| failures.age <= 1 && failures.count >= MIN_FAILURES);
        recent.find_map(|failures| failures.misconfiguration.clone())
    }

    pub fn forget_failures(&self) {
        self.failures.borrow_mut().clear();
    }

    /// Notes the error that the inner network has just returned.
    fn on_error(&mut self, socket: usize, error: NetworkError) {
        let details = self.inner.last_error().and_then(|error| error.source()?.downcast_ref::<io::Error>());
        let dial_error = details.and_then(|details| details.get_ref()?.downcast_ref::<Error>());
        self.failed(socket, error, dial_error.and_then(Misconfiguration::of));
    }

    fn failed(&mut self, socket: usize, error: NetworkError, misconfiguration: Option<Misconfiguration>) {
        let failure = match error {
            NetworkError::TimedOut => ConnectionFailure::TimedOut,
            _ if !self.silent.contains_key(&socket) => ConnectionFailure::Broken,
            NetworkError::Closed | NetworkError::TlsInterrupted => ConnectionFailure::CutHandshake,
            _ => ConnectionFailure::Refused,
        };
        self.connection_failure.set(self.connection_failure().max(Some(failure)));
        self.count_if_silent(socket, error, misconfiguration);
    }

    fn count_if_silent(&mut self, socket: usize, error: NetworkError, misconfiguration: Option<Misconfiguration>) {
        if let Some(Handshake { address, .. }) = self.silent.remove(&socket) {
            let all = self.failures.get_mut();
            let count = all.get(&address).map_or(1, |failures| failures.count.saturating_add(1));
            all.insert(address, Failures { count, latest: error, misconfiguration, age: 0 });
        }
    }
}

impl adapters::Network for Network {
    const SOCKETS: usize = TokioNetwork::<BrokerStream>::SOCKETS;

    fn now(&mut self) -> Time {
        self.inner.now()
    }

    fn entropy(&mut self) -> [u8; 32] {
        self.inner.entropy()
    }

    fn prepare_connect(&mut self, config: &kafka_view_client::Config<'_>) {
        self.inner.prepare_connect(config);
    }

    async fn connect(
        &mut self,
        socket: usize,
        address: kafka_view_client::Address<'_>,
        deadline_ms: u64,
    ) -> Result<(), NetworkError> {
        let target = Address { host: address.host.into(), port: address.port };
        self.silent.insert(socket, Handshake { address: target, started_at: Instant::now() });
        self.inner.connect(socket, address, deadline_ms).await.inspect_err(|error| self.on_error(socket, *error))
    }

    fn connect_deadline_ms(&mut self, socket: usize) -> Option<u64> {
        self.inner.connect_deadline_ms(socket)
    }

    async fn write(&mut self, socket: usize, pieces: &[&[u8]], deadline_ms: u64) -> Result<usize, NetworkError> {
        self.inner.write(socket, pieces, deadline_ms).await.inspect_err(|error| self.on_error(socket, *error))
    }

    fn has_keepalive(&self) -> bool {
        true
    }

    async fn read(&mut self, socket: usize, buffer: &mut [u8]) -> Result<usize, NetworkError> {
        let len = self.inner.read(socket, buffer).await.inspect_err(|error| self.on_error(socket, *error))?;
        if len == 0 {
            return Ok(0);
        }
        if let Some(handshake) = self.silent.remove(&socket) {
            self.failures.get_mut().remove(&handshake.address);
            (self.on_handshake)(handshake.started_at.elapsed());
        }
        Ok(len)
    }

    fn close(&mut self, socket: usize) {
        self.count_if_silent(socket, NetworkError::TimedOut, None);
        self.inner.close(socket);
    }

    fn abort(&mut self, socket: usize) {
        self.failed(socket, NetworkError::TimedOut, None);
        self.inner.abort(socket);
    }

    async fn wait(&mut self, deadline_ms: u64) {
        self.inner.wait(deadline_ms).await;
    }
}

async fn dial(upstream: Upstream, address: Address, deadline: ConnectDeadline) -> io::Result<BrokerStream> {
    let stagger = lock(&upstream.cluster.failover).stagger();
    let result = upstream.dialer.dial(&address, User::Gateway, stagger, &upstream.sockets, &deadline).await;
    result.map(|(stream, _)| stream).map_err(|cause| match cause {
        Cause::Io(error) => error,
        // The kind tells the client a certificate that needs an operator from a link that broke.
        Cause::Tls(ref error) => io::Error::new(error.kind(), cause),
        // The outbox takes this for an outage, so `on_error` reads the cause.
        cause => io::Error::other(cause.at(upstream.dialer.config.mapped(&address))),
    })
}
