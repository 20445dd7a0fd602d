//! A `StdNetwork` for a thread that must stay responsive: another thread can end its wait, and DNS lookups do not block it.

use super::dial::ConnectDeadline;
use super::host::{NetworkDiagnostics, insert_socket};
use super::network::Network;
use super::reach::Reach;
use super::std_network::StdNetwork;
use crate::address::Address;
use crate::error::NetworkError;
use crate::time::Time;
use std::net::{IpAddr, SocketAddr, ToSocketAddrs};
use std::string::String;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, channel};
use std::vec::{IntoIter, Vec};
use std::{io, thread};

/// Looks up each host name on a short-lived thread. Until the lookup has ended, its socket is not ready.
pub(crate) struct ThreadedDnsNetwork {
    inner: StdNetwork,
    waker: Arc<mio::Waker>,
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
    pub fn new(inner: StdNetwork) -> io::Result<Self> {
        Ok(ThreadedDnsNetwork { waker: inner.new_waker()?.into(), inner, lookups: Vec::new() })
    }

    /// The waker that ends the current or the next `wait`.
    pub fn waker(&self) -> Arc<mio::Waker> {
        Arc::clone(&self.waker)
    }

    pub fn set_reach(&mut self, reach: Reach) {
        self.inner.set_reach(reach);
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

    async fn connect(&mut self, socket: usize, address: Address<'_>, deadline_ms: u64) -> Result<(), NetworkError> {
        if address.host.parse::<IpAddr>().is_ok() {
            return self.inner.connect(socket, address, deadline_ms).await;
        }
        let deadline = self.inner.host().start_attempt(deadline_ms);
        let (sender, result) = channel();
        let target = (String::from(address.host), address.port);
        let waker = self.waker();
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
