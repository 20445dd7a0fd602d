//! TCP connections between a client's sockets and the model cluster. A host named `silent…` never says anything.

use crate::bottleneck::{Bottleneck, Pipe, Transmitter};
use crate::model::{Cluster, Connection, Fault, Served};
use crate::tamper::Tamper;
use crate::transcript;
use kafka_view_client::{Action, Address, NetworkError, Socket};
use std::collections::VecDeque;
use std::io::Read;
use test_support::rng::Rng;

/// Kafka's `connections.max.idle.ms`.
const BROKER_IDLE_MS: u64 = 600_000;
/// A NAT forgets a connection after this, and tells neither side.
const NAT_IDLE_MS: u64 = 240_000;

pub struct Network {
    /// The most bytes in one read or write.
    pub max_chunk: usize,
    pub latency_ms: u64,
    /// Writes block after this many more bytes.
    pub write_budget: usize,
    /// The percentage of writes that pause or break in the middle.
    pub cut_percent: usize,
    /// A link with limited bandwidth. It can be replaced by another, but not removed.
    pub bottleneck: Option<Bottleneck>,
    /// The two directions of the bottleneck.
    pub uplink: Transmitter,
    pub downlink: Transmitter,
    /// The time of every attempt to connect.
    pub attempts: Vec<u64>,
    /// The clusters that have taken over the addresses of retired brokers.
    pub other_clusters: Vec<Cluster>,
    /// New connections to this node never say anything.
    pub silent_node: Option<i32>,
    pub(crate) tamper: Option<Tamper>,
    rng: Rng,
    links: Vec<Link>,
    /// When the bottleneck last had its turn.
    served_at: u64,
}

struct Link {
    /// `None` once the client has closed it. The broker still handles what it has received.
    socket: Option<usize>,
    broker: Connection,
    /// The index of its cluster, if that is one of the others.
    other_cluster: Option<usize>,
    is_closed_by_broker: bool,
    is_silent: bool,
    /// What the bottleneck holds of each direction.
    requests: Pipe,
    responses: Pipe,
    to_client: VecDeque<u8>,
    /// Of `to_client`, only this many bytes arrive before this time.
    stall: (usize, u64),
    writable_at: u64,
    used_at: u64,
}

impl Network {
    pub(crate) fn new(seed: u64) -> Self {
        Network {
            max_chunk: usize::MAX,
            latency_ms: 2,
            write_budget: usize::MAX,
            cut_percent: 0,
            bottleneck: None,
            uplink: Transmitter::default(),
            downlink: Transmitter::default(),
            attempts: Vec::new(),
            other_clusters: Vec::new(),
            silent_node: None,
            tamper: None,
            rng: Rng::new(seed.rotate_left(32)),
            links: Vec::new(),
            served_at: 0,
        }
    }

    /// Closes the sockets of a client that is gone.
    pub fn forget_sockets(&mut self) {
        for link in &mut self.links {
            link.close_socket(self.bottleneck);
        }
    }

    /// The bytes that the bottleneck has carried in both directions.
    pub fn carried(&self) -> usize {
        self.uplink.carried + self.downlink.carried
    }

    /// Resets the connections to a node, or drops them silently.
    pub(crate) fn cut(&mut self, cluster: &mut Cluster, node: i32, silently: bool) {
        for link in self.links.iter_mut().filter(|link| link.broker.node == node && link.other_cluster.is_none()) {
            link.is_silent |= silently;
            link.reset(cluster);
        }
    }

    /// Lets the brokers work, and returns when something happens next.
    pub(crate) fn serve(&mut self, cluster: &mut Cluster) -> u64 {
        let (now, changes) = (cluster.now, cluster.changes);
        self.carry(cluster);
        let mut next = u64::MAX;
        let is_narrow = self.bottleneck.is_some();
        for link in &mut self.links {
            let cluster = match link.other_cluster {
                Some(other) => &mut self.other_clusters[other],
                None => &mut *cluster,
            };
            cluster.now = now;
            let served = link.serve(cluster, &mut self.rng, &mut self.tamper, is_narrow);
            let times = [served, link.stall.1, link.writable_at];
            next = times.into_iter().filter(|time| *time > now).fold(next, u64::min);
        }
        self.links.retain(|link| link.socket.is_some() || !link.is_closed_by_broker);
        if cluster.changes == changes { next.min(self.transmit(now)) } else { self.serve(cluster) }
    }

    /// Breaks the bottleneck if that is due, and delivers the segments that have passed it.
    fn carry(&mut self, cluster: &mut Cluster) {
        let now = cluster.now;
        let served_at = std::mem::replace(&mut self.served_at, now);
        let Some(bottleneck) = self.bottleneck else { return };
        for link in &mut self.links {
            if bottleneck.next_break(served_at) <= now && !link.is_closed_by_broker {
                event!("link broken", "c{}", link.broker.id);
                link.reset(cluster);
            }
            while let Some(segment) = link.requests.pop_arrived(now) {
                link.broker.input.extend(segment);
                link.used_at = now;
            }
            while let Some(segment) = link.responses.pop_arrived(now) {
                link.to_client.extend(segment);
                link.used_at = now;
            }
        }
    }

    /// Lets the bottleneck send, and returns when it has something to do again.
    fn transmit(&mut self, now: u64) -> u64 {
        let Some(bottleneck) = self.bottleneck.filter(|_| !self.links.is_empty()) else { return u64::MAX };
        let mut requests: Vec<_> = self.links.iter_mut().map(|link| &mut link.requests).collect();
        let uplink_at = self.uplink.transmit(&bottleneck, &mut requests, now);
        let mut responses: Vec<_> = self.links.iter_mut().map(|link| &mut link.responses).collect();
        let downlink_at = self.downlink.transmit(&bottleneck, &mut responses, now);
        let arrivals = self.links.iter().map(|link| link.requests.next_arrival().min(link.responses.next_arrival()));
        let is_open = self.links.iter().any(|link| !link.is_closed_by_broker);
        let break_at = if is_open { bottleneck.next_break(now) } else { u64::MAX };
        arrivals.fold(uplink_at.min(downlink_at).min(break_at), u64::min).max(now + 1)
    }

    /// Performs a socket's action and reads into it. Returns whether anything happened.
    pub(crate) fn drive(&mut self, cluster: &mut Cluster, index: usize, socket: &mut Socket<'_, '_>) -> bool {
        let has_acted = self.act(cluster, index, socket);
        match self.read(cluster.now, index, socket.input()) {
            Ok(0) => return has_acted,
            Ok(len) => socket.received(len),
            Err(error) => socket.failed(error),
        }
        true
    }

    fn act(&mut self, cluster: &mut Cluster, index: usize, socket: &mut Socket<'_, '_>) -> bool {
        match socket.action() {
            None => return false,
            Some(Action::Connect(address)) => match self.connect(cluster, index, address) {
                Ok(()) => socket.connected(),
                Err(error) => socket.failed(error),
            },
            Some(Action::Write) => match self.write(cluster, index, socket.output()) {
                Ok(0) => return false,
                Ok(len) => socket.written(len),
                Err(error) => socket.failed(error),
            },
            Some(Action::Close) => {
                self.close(cluster.now, index);
                socket.closed();
            }
        }
        true
    }

    fn link_of(&self, socket: usize) -> Option<usize> {
        self.links.iter().position(|link| link.socket == Some(socket))
    }

    pub(crate) fn connect(
        &mut self,
        cluster: &Cluster,
        socket: usize,
        address: Address<'_>,
    ) -> Result<(), NetworkError> {
        assert!(self.link_of(socket).is_none(), "socket {socket} connects without having been closed");
        let id = self.attempts.len();
        let node = cluster.node_at(address.host, address.port);
        trace!("c{id}: socket {socket} connects to {address}, node {node:?}");
        transcript::record((cluster.now, socket, "connect", address.host, address.port));
        self.attempts.push(cluster.now);
        let mut others = self.other_clusters.iter().enumerate();
        let other = others.find_map(|(at, other)| Some((Some(at), other.node_at(address.host, address.port)?)));
        let is_silent = address.host.starts_with("silent") || node.is_some() && node == self.silent_node;
        let reached = node.map(|node| (None, node)).or(other).or(is_silent.then_some((None, -1)));
        let (other_cluster, node) = reached.ok_or(NetworkError::Refused)?;
        if other_cluster.is_some() {
            event!("other cluster reached", "c{id}");
        }
        let mut link = Link::new(socket, Connection::new(id, node, self.latency_ms), cluster.now);
        link.writable_at += self.bottleneck.map_or(0, |bottleneck| bottleneck.round_trip_ms);
        self.links.push(Link { other_cluster, is_silent, is_closed_by_broker: is_silent, ..link });
        Ok(())
    }

    pub(crate) fn close(&mut self, now: u64, socket: usize) {
        transcript::record((now, socket, "close"));
        if let Some(link) = self.link_of(socket) {
            trace!("c{}: the client closes", self.links[link].broker.id);
            self.links[link].close_socket(self.bottleneck);
        }
    }

    pub(crate) fn is_readable(&self, now: u64, socket: usize) -> bool {
        let Some(link) = self.link_of(socket) else { return false };
        self.links[link].has_ended() || self.links[link].readable_len(now) > 0
    }

    pub(crate) fn read(&mut self, now: u64, socket: usize, input: &mut [u8]) -> Result<usize, NetworkError> {
        if input.is_empty() {
            return Ok(0);
        }
        let Some(link) = self.link_of(socket) else { return Ok(0) };
        let link = &mut self.links[link];
        if link.has_ended() {
            return Err(NetworkError::Closed);
        }
        let len = link.readable_len(now);
        if len == 0 {
            return Ok(0);
        }
        let len = len.min(input.len()).min(1 + self.rng.below(self.max_chunk));
        link.to_client.read_exact(&mut input[..len]).unwrap();
        link.stall.0 = link.stall.0.saturating_sub(len);
        transcript::record((now, socket, "read", &input[..len]));
        Ok(len)
    }

    pub(crate) fn is_writable(&self, now: u64, socket: usize) -> bool {
        self.write_budget > 0 && self.link_of(socket).is_some_and(|link| now >= self.links[link].writable_at)
    }

    pub(crate) fn write<'a>(
        &mut self,
        cluster: &mut Cluster,
        socket: usize,
        pieces: impl Iterator<Item = &'a [u8]>,
    ) -> Result<usize, NetworkError> {
        let link = self.link_of(socket).expect("a socket should connect before it writes");
        if !self.is_writable(cluster.now, socket) {
            return Ok(0);
        }
        let link = &mut self.links[link];
        if link.is_closed_by_broker && !link.is_silent {
            return Err(NetworkError::Closed);
        }
        if cluster.now >= link.used_at + NAT_IDLE_MS {
            link.is_silent = true;
            link.close(cluster);
        }
        let start = link.broker.input.len();
        pieces.for_each(|piece| link.broker.input.extend_from_slice(piece));
        let offered = link.broker.input.len() - start;
        let mut len = offered.min(self.write_budget).min(1 + self.rng.below(self.max_chunk));
        if self.rng.below(100 * offered) < self.cut_percent * len {
            len = 1 + self.rng.below(len);
            event!("write cut", "c{} after {len} of {offered} bytes", link.broker.id);
            match self.rng.below(3) {
                0 => link.close(cluster),
                _ => link.writable_at = cluster.now + self.rng.below(5000) as u64,
            }
        }
        link.broker.input.truncate(start + len);
        transcript::record((cluster.now, link.socket, "write", &link.broker.input[start..]));
        if self.bottleneck.is_some() {
            link.requests.push(&link.broker.input.split_off(start));
        }
        link.used_at = cluster.now;
        self.write_budget -= len;
        Ok(len)
    }
}

impl Link {
    fn new(socket: usize, broker: Connection, now: u64) -> Self {
        Link {
            socket: Some(socket),
            broker,
            other_cluster: None,
            is_closed_by_broker: false,
            is_silent: false,
            requests: Pipe::default(),
            responses: Pipe::default(),
            to_client: VecDeque::new(),
            stall: (0, 0),
            writable_at: now + 1,
            used_at: now,
        }
    }

    /// Whether the client has read all that precedes the end of the stream.
    fn has_ended(&self) -> bool {
        self.is_closed_by_broker && !self.is_silent && self.to_client.is_empty() && self.responses.is_empty()
    }

    fn readable_len(&self, now: u64) -> usize {
        if now < self.stall.1 { self.stall.0.min(self.to_client.len()) } else { self.to_client.len() }
    }

    fn close(&mut self, cluster: &mut Cluster) {
        trace!("c{}: the broker closes", self.broker.id);
        self.is_closed_by_broker = true;
        cluster.disconnect(self.broker.id);
    }

    /// Ends the connection, and discards what is on its way.
    fn reset(&mut self, cluster: &mut Cluster) {
        self.requests.clear();
        self.responses.clear();
        self.to_client.clear();
        self.close(cluster);
    }

    fn close_socket(&mut self, bottleneck: Option<Bottleneck>) {
        self.socket = None;
        self.responses.clear();
        if bottleneck.is_some_and(|bottleneck| !bottleneck.sends_after_close) {
            self.requests.clear();
        }
    }

    fn serve(&mut self, cluster: &mut Cluster, rng: &mut Rng, tamper: &mut Option<Tamper>, is_narrow: bool) -> u64 {
        while !self.is_closed_by_broker {
            match self.broker.serve(cluster) {
                Served::BusyUntil(time) => return time,
                // The broker does not learn that the client has closed a silent connection.
                Served::Idle if self.socket.is_some() || self.is_silent || !self.requests.is_empty() => {
                    if cluster.now < self.used_at + BROKER_IDLE_MS {
                        return self.used_at + BROKER_IDLE_MS;
                    }
                    self.is_silent = true;
                    self.close(cluster);
                }
                Served::Idle | Served::Close | Served::Response(_, Fault::LoseResponse) => self.close(cluster),
                Served::Response(mut frame, fault) => {
                    if let Some(tamper) = tamper {
                        tamper.apply(&mut frame);
                    }
                    let middle = rng.below(frame.len().max(1));
                    match fault {
                        Fault::CutResponse => {
                            frame.truncate(middle);
                            self.close(cluster);
                        }
                        Fault::Stall(ms) => {
                            self.stall = (self.to_client.len() + self.responses.len() + middle, cluster.now + ms);
                        }
                        _ => self.is_silent |= fault == Fault::Silence,
                    }
                    match (self.is_silent, is_narrow) {
                        (true, _) => {}
                        (false, true) => self.responses.push(&frame),
                        (false, false) => self.to_client.extend(&frame),
                    }
                    self.used_at = cluster.now;
                }
            }
        }
        u64::MAX
    }
}
