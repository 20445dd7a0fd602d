//! The `StdNetwork` of a `Client`. It can run DNS lookups and connectors on other threads, and another thread can end its wait.

use super::dial::ConnectDeadline;
use super::host::{NetworkDiagnostics, insert_socket};
use super::network::Network;
use super::std_network::{StdNetwork, StdStream};
use crate::address::Address;
use crate::config::Config;
use crate::error::NetworkError;
use crate::time::Time;
use core::any::Any;
use core::fmt;
use std::boxed::Box;
use std::io::{self, Read, Write};
use std::net::{IpAddr, SocketAddr, TcpStream, ToSocketAddrs};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::string::String;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, channel};
use std::thread;
use std::vec::{IntoIter, Vec};

/// Once it has been made responsive, it looks up each host name on a short-lived thread. It always calls a connector on such a
/// thread. Until the thread has ended, its socket is not ready.
pub(crate) struct ThreadedNetwork {
    inner: StdNetwork<BoxedStream>,
    /// Without a waker, the network starts no threads, and lookups block.
    waker: Option<Arc<mio::Waker>>,
    open: Option<Arc<OpenTcp>>,
    attempts: Vec<Option<ThreadedAttempt>>,
}

/// The two closures of a blocking `Client`'s connector.
#[derive(Clone)]
pub(crate) struct StdConnector {
    pub open: Arc<OpenTcp>,
    pub wrap: Arc<WrapTcp>,
}

type OpenTcp = dyn Fn(&str, u16) -> io::Result<TcpStream> + Send + Sync;
type WrapTcp = dyn Fn(&str, StdStream) -> io::Result<BoxedStream> + Send + Sync;

/// A [`StdStream`], or the stream of a connector.
pub(crate) type BoxedStream = Box<dyn AnyStream>;

pub(crate) trait AnyStream: Read + Write + Send + Any {}

impl<S: Read + Write + Send + Any> AnyStream for S {}

/// A connect that waits for its thread.
struct ThreadedAttempt {
    host: String,
    port: u16,
    deadline: ConnectDeadline,
    result: Receiver<AttemptResult>,
}

enum AttemptResult {
    Resolved(io::Result<IntoIter<SocketAddr>>),
    Opened(io::Result<TcpStream>),
}

impl ThreadedNetwork {
    pub fn new(connector: Option<StdConnector>) -> io::Result<Self> {
        let Some(StdConnector { open, wrap }) = connector else {
            let inner = StdNetwork::<BoxedStream>::plain(|tcp| Box::new(tcp), reset_on_close)?;
            return Ok(ThreadedNetwork { inner, waker: None, open: None, attempts: Vec::new() });
        };
        let inner = StdNetwork::with_streams(move |host, tcp| wrap(host, tcp))?;
        let waker = Some(Arc::new(inner.new_waker()?));
        Ok(ThreadedNetwork { inner, waker, open: Some(open), attempts: Vec::new() })
    }

    #[cfg(feature = "rustls")]
    pub fn with_tls(self, tls: Option<super::Tls>) -> Self {
        ThreadedNetwork { inner: self.inner.with_tls(tls), ..self }
    }

    /// Moves the lookups to threads, and returns the waker that ends the current or the next `wait`.
    pub fn make_responsive(&mut self) -> io::Result<Arc<mio::Waker>> {
        let waker = match self.waker.take() {
            Some(waker) => waker,
            None => Arc::new(self.inner.new_waker()?),
        };
        Ok(Arc::clone(self.waker.insert(waker)))
    }

    pub fn diagnostics(&self) -> NetworkDiagnostics<'_> {
        self.inner.diagnostics()
    }

    /// Returns whether a socket still waits for its thread. If that thread has just ended, this continues to connect.
    fn is_waiting(&mut self, socket: usize) -> Result<bool, NetworkError> {
        let Some(Some(attempt)) = self.attempts.get(socket) else { return Ok(false) };
        let address = Address { host: &attempt.host, port: attempt.port };
        let deadline = || attempt.deadline.clone();
        let result = match attempt.result.try_recv() {
            Ok(AttemptResult::Resolved(resolved)) => self.inner.connect_resolved(socket, address, resolved, deadline()),
            Ok(AttemptResult::Opened(opened)) => self.inner.adopt(socket, address, opened, deadline()),
            Err(_) => return Ok(true),
        };
        self.forget_attempt(socket);
        result.map(|()| false)
    }

    fn forget_attempt(&mut self, socket: usize) {
        if let Some(attempt) = self.attempts.get_mut(socket) {
            *attempt = None;
        }
    }
}

fn reset_on_close(stream: &BoxedStream) {
    if let Some(tcp) = (&**stream as &dyn Any).downcast_ref::<StdStream>() {
        tcp.reset_on_close();
    }
}

impl Network for ThreadedNetwork {
    const SOCKETS: usize = <StdNetwork>::SOCKETS;

    fn now(&mut self) -> Time {
        self.inner.now()
    }

    fn entropy(&mut self) -> [u8; 32] {
        self.inner.entropy()
    }

    fn prepare_connect(&mut self, config: &Config<'_>) {
        self.inner.prepare_connect(config);
    }

    async fn connect(&mut self, socket: usize, address: Address<'_>, deadline_ms: u64) -> Result<(), NetworkError> {
        let may_block = self.open.is_some() || address.host.parse::<IpAddr>().is_err();
        let Some(waker) = self.waker.clone().filter(|_| may_block) else {
            return self.inner.connect(socket, address, deadline_ms).await;
        };
        let deadline = self.inner.host().start_attempt(deadline_ms);
        let open = self.open.clone();
        if open.is_some() {
            // A connector reports no steps, so a dead host cannot be told from a slow link, and must not get more time.
            deadline.on_resolved();
        }
        let (sender, result) = channel();
        let target = (String::from(address.host), address.port);
        let spawned = thread::Builder::new().name("kafka-view-connect".into()).spawn(move || {
            let result = match open {
                Some(open) => {
                    let opened = catch_unwind(AssertUnwindSafe(|| open(&target.0, target.1)));
                    AttemptResult::Opened(
                        opened.unwrap_or_else(|_| Err(io::Error::other("the connector has panicked"))),
                    )
                }
                None => AttemptResult::Resolved(target.to_socket_addrs()),
            };
            // The connect may have timed out meanwhile.
            if sender.send(result).is_ok() {
                let _ = waker.wake();
            }
        });
        if let Err(error) = spawned {
            return self.inner.adopt(socket, address, Err(error), deadline);
        }
        let attempt = ThreadedAttempt { host: address.host.into(), port: address.port, deadline, result };
        insert_socket(&mut self.attempts, socket, attempt);
        Ok(())
    }

    fn connect_deadline_ms(&mut self, socket: usize) -> Option<u64> {
        match self.attempts.get(socket) {
            Some(Some(attempt)) => Some(self.inner.host().expiry_of(&attempt.deadline)),
            _ => self.inner.connect_deadline_ms(socket),
        }
    }

    async fn write(&mut self, socket: usize, pieces: &[&[u8]], deadline_ms: u64) -> Result<usize, NetworkError> {
        if self.is_waiting(socket)? { Ok(0) } else { self.inner.write(socket, pieces, deadline_ms).await }
    }

    fn has_keepalive(&self) -> bool {
        // The probes would reach only the near end of a tunnel.
        self.open.is_none() && self.inner.has_keepalive()
    }

    async fn read(&mut self, socket: usize, buffer: &mut [u8]) -> Result<usize, NetworkError> {
        if self.is_waiting(socket)? { Ok(0) } else { self.inner.read(socket, buffer).await }
    }

    fn close(&mut self, socket: usize) {
        self.forget_attempt(socket);
        self.inner.close(socket);
    }

    fn abort(&mut self, socket: usize) {
        if let Some(attempt) = self.attempts.get_mut(socket).and_then(Option::take) {
            attempt.deadline.on_timed_out();
        }
        self.inner.abort(socket);
    }

    async fn disconnect(&mut self, socket: usize) {
        self.forget_attempt(socket);
        self.inner.disconnect(socket).await;
    }

    async fn wait(&mut self, deadline_ms: u64) {
        self.inner.wait(deadline_ms).await;
    }
}

impl fmt::Debug for ThreadedNetwork {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.inner.fmt(f)
    }
}
