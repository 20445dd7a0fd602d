//! A `StdNetwork` for a thread that must stay responsive: another thread can end its wait, and DNS lookups do not block it.

use super::dial::ConnectDeadline;
use super::host::{NetworkDiagnostics, insert_socket};
use super::network::Network;
use super::std_network::StdNetwork;
use crate::address::Address;
use crate::config::Config;
use crate::error::NetworkError;
use crate::time::Time;
use core::fmt;
use std::net::{IpAddr, SocketAddr, ToSocketAddrs};
use std::string::String;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, channel};
use std::vec::{IntoIter, Vec};
use std::{io, thread};

/// Once it has been made responsive, it looks up each host name on a short-lived thread. Until the lookup has ended, its socket is
/// not ready.
pub(crate) struct ThreadedDnsNetwork {
    inner: StdNetwork,
    /// Without a waker, the network starts no threads, and lookups block.
    waker: Option<Arc<mio::Waker>>,
    lookups: Vec<Option<DnsLookup>>,
}

/// A connect that waits for its host's IP addresses.
struct DnsLookup {
    host: String,
    port: u16,
    deadline: ConnectDeadline,
    result: Receiver<io::Result<IntoIter<SocketAddr>>>,
}

impl ThreadedDnsNetwork {
    pub fn new(inner: StdNetwork) -> Self {
        ThreadedDnsNetwork { inner, waker: None, lookups: Vec::new() }
    }

    /// Moves the lookups to threads, and returns the waker that ends the current or the next `wait`. Call it only once.
    pub fn make_responsive(&mut self) -> io::Result<Arc<mio::Waker>> {
        let waker = Arc::new(self.inner.new_waker()?);
        self.waker = Some(Arc::clone(&waker));
        Ok(waker)
    }

    pub fn diagnostics(&self) -> NetworkDiagnostics<'_> {
        self.inner.diagnostics()
    }

    /// Returns whether a socket still waits for DNS. If its lookup has just ended, this starts to connect.
    fn is_resolving(&mut self, socket: usize) -> Result<bool, NetworkError> {
        let Some(Some(lookup)) = self.lookups.get(socket) else { return Ok(false) };
        let Ok(resolved) = lookup.result.try_recv() else { return Ok(true) };
        let address = Address { host: &lookup.host, port: lookup.port };
        let result = self.inner.connect_resolved(socket, address, resolved, lookup.deadline.clone());
        self.forget_lookup(socket);
        result.map(|()| false)
    }

    fn forget_lookup(&mut self, socket: usize) {
        if let Some(lookup) = self.lookups.get_mut(socket) {
            *lookup = None;
        }
    }
}

impl Network for ThreadedDnsNetwork {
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
        let is_name = address.host.parse::<IpAddr>().is_err();
        let Some(waker) = self.waker.clone().filter(|_| is_name) else {
            return self.inner.connect(socket, address, deadline_ms).await;
        };
        let deadline = self.inner.host().start_attempt(deadline_ms);
        let (sender, result) = channel();
        let target = (String::from(address.host), address.port);
        let spawned = thread::Builder::new().name("kafka-view-dns".into()).spawn(move || {
            // The connect may have timed out meanwhile.
            if sender.send(target.to_socket_addrs()).is_ok() {
                let _ = waker.wake();
            }
        });
        if let Err(error) = spawned {
            return self.inner.connect_resolved(socket, address, Err(error), deadline);
        }
        let lookup = DnsLookup { host: address.host.into(), port: address.port, deadline, result };
        insert_socket(&mut self.lookups, socket, lookup);
        Ok(())
    }

    fn connect_deadline_ms(&mut self, socket: usize) -> Option<u64> {
        match self.lookups.get(socket) {
            Some(Some(lookup)) => Some(self.inner.host().expiry_of(&lookup.deadline)),
            _ => self.inner.connect_deadline_ms(socket),
        }
    }

    async fn write(&mut self, socket: usize, pieces: &[&[u8]], deadline_ms: u64) -> Result<usize, NetworkError> {
        if self.is_resolving(socket)? { Ok(0) } else { self.inner.write(socket, pieces, deadline_ms).await }
    }

    fn has_keepalive(&self) -> bool {
        self.inner.has_keepalive()
    }

    async fn read(&mut self, socket: usize, buffer: &mut [u8]) -> Result<usize, NetworkError> {
        if self.is_resolving(socket)? { Ok(0) } else { self.inner.read(socket, buffer).await }
    }

    fn close(&mut self, socket: usize) {
        self.forget_lookup(socket);
        self.inner.close(socket);
    }

    fn abort(&mut self, socket: usize) {
        if let Some(lookup) = self.lookups.get_mut(socket).and_then(Option::take) {
            lookup.deadline.on_timed_out();
        }
        self.inner.abort(socket);
    }

    async fn disconnect(&mut self, socket: usize) {
        self.forget_lookup(socket);
        self.inner.disconnect(socket).await;
    }

    async fn wait(&mut self, deadline_ms: u64) {
        self.inner.wait(deadline_ms).await;
    }
}

impl fmt::Debug for ThreadedDnsNetwork {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.inner.fmt(f)
    }
}
