//! Listens for clients: on the address for all of them, and on a port for each broker.

use super::event::Event;
use super::relay::{Hooks, Relay};
use crate::traffic::{Dir, Peers};
use std::collections::HashMap;
use std::io;
use std::net::{IpAddr, SocketAddr, TcpListener, TcpStream, ToSocketAddrs};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::mpsc::SyncSender;
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// The host and port of a broker.
pub type Address = (String, u16);

/// The brokers of the cluster that are known so far.
pub struct Nodes {
    /// The address of the tap for all clients.
    listen: SocketAddr,
    /// The port of the tap for each broker.
    ports: Mutex<HashMap<Address, u16>>,
    events: SyncSender<Event>,
    /// The number of connections so far.
    connections: AtomicU32,
}

impl Nodes {
    /// Relays the connections to a listener to this broker.
    ///
    /// # Errors
    /// Fails if the address of the listener is unknown.
    pub fn start(listener: TcpListener, upstream: Address, events: SyncSender<Event>) -> io::Result<()> {
        let listen = listener.local_addr()?;
        let nodes = Nodes { listen, ports: Mutex::default(), events, connections: AtomicU32::default() };
        Arc::new(nodes).accept(listener, upstream);
        Ok(())
    }

    /// Relays the connections to a listener in threads of their own.
    fn accept(self: Arc<Self>, listener: TcpListener, broker: Address) {
        thread::spawn(move || {
            for client in listener.incoming() {
                let Ok(client) = client else {
                    // There are too many open files, for example. A connection that ends makes room.
                    thread::sleep(Duration::from_millis(100));
                    continue;
                };
                let (nodes, broker) = (Arc::clone(&self), broker.clone());
                thread::spawn(move || nodes.relay(client, &broker));
            }
        });
    }

    /// Relays a connection.
    fn relay(self: &Arc<Self>, client: TcpStream, broker: &Address) {
        let Ok(peer) = client.peer_addr() else { return };
        let upstream = match connect(broker) {
            Ok(upstream) => upstream,
            Err(error) => return self.note(format!("{peer}: {error}")),
        };
        let Ok(address) = upstream.peer_addr() else { return };
        let connection = self.connections.fetch_add(1, Ordering::Relaxed).into();
        self.send(Event::Opened(connection, Peers { client: peer, broker: address }));
        // Without this, small messages wait for the confirmation of earlier ones.
        let _ = (client.set_nodelay(true), upstream.set_nodelay(true));
        let now = || {
            let time = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
            u64::try_from(time.as_micros()).unwrap_or(0)
        };
        let observe =
            |dir: Dir, bytes: &[u8]| self.send(Event::Bytes { connection, dir, time: now(), bytes: bytes.to_vec() });
        let port = |host: &str, port: u16| self.port((host.to_owned(), port));
        let refuse = |why: &str| self.note(format!("{peer}: {why}"));
        let close = |first| self.send(Event::Closed { connection, first, time: now() });
        Relay::new(client, upstream, Hooks { observe: &observe, refuse: &refuse, close: &close, port: &port }).run();
    }

    /// The port that forwards to a broker. It is opened when the broker first appears.
    fn port(self: &Arc<Self>, broker: Address) -> io::Result<u16> {
        let mut ports = self.ports.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(&port) = ports.get(&broker) {
            return Ok(port);
        }
        let listener = self.bind_next()?;
        let port = listener.local_addr()?.port();
        self.note(format!("{}:{} forwards to {}:{}", self.listen.ip(), port, broker.0, broker.1));
        ports.insert(broker.clone(), port);
        Arc::clone(self).accept(listener, broker);
        Ok(port)
    }

    /// Listens on the next free port after that for all clients, or on any if many are in use.
    fn bind_next(&self) -> io::Result<TcpListener> {
        /// Maximum number of ports to try.
        const MOST: u16 = 1000;
        let ip: IpAddr = self.listen.ip();
        let first = self.listen.port().saturating_add(1);
        let mut next = (first..first.saturating_add(MOST)).filter_map(|port| TcpListener::bind((ip, port)).ok());
        next.next().map_or_else(|| TcpListener::bind((ip, 0)), Ok)
    }

    fn note(&self, note: String) {
        self.send(Event::Note(note));
    }

    fn send(&self, event: Event) {
        // The receiver exists until the command ends.
        let _ = self.events.send(event);
    }
}

/// Connects to a broker.
///
/// # Errors
/// Fails with a text that names the broker.
pub fn connect((host, port): &Address) -> Result<TcpStream, String> {
    /// The time for each address of the host.
    const TIMEOUT: Duration = Duration::from_secs(10);
    let connect = || {
        let mut last = io::Error::new(io::ErrorKind::NotFound, "the host has no address");
        for address in (host.as_str(), *port).to_socket_addrs()? {
            match TcpStream::connect_timeout(&address, TIMEOUT) {
                Ok(stream) => return Ok(stream),
                Err(error) => last = error,
            }
        }
        Err(last)
    };
    connect().map_err(|error| format!("cannot reach the broker {host}:{port}: {error}"))
}
