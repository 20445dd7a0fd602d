//! Follows one TCP connection, and finds out whether it speaks Kafka's protocol and which end is the client.

use super::census::Census;
use super::handshake::Handshake;
use super::nat::{FIRST_SIZE, First};
use super::reassembly::{Piece, Reassembly};
use super::segment::{Path, Segment};
use crate::traffic::advertised::Advertised;
use crate::traffic::cache::Cache;
use crate::traffic::connection::{Connection, Each};
use crate::traffic::entry::Entry;
use crate::traffic::failure::Failure;
use crate::traffic::observation::{Observation, Observe, Outcome, Peers};
use crate::traffic::room::{Held, Room};
use crate::traffic::stream::Dir;
use proxy_header::{ParseConfig, ProxyHeader};
use std::net::SocketAddr;
use std::rc::Rc;
use std::{io, mem};

/// The approximate memory for a connection without its readings, including its entries in the tables of a capture.
const FLOW_SIZE: usize = size_of::<Flow>() + FIRST_SIZE + 400;

/// The approximate memory for the addresses of a copy behind a NAT.
const COPY_SIZE: usize = 12 * size_of::<Path>();

/// What connections share.
pub struct Context<'c, 'o> {
    /// What the connection may hold.
    pub room: Room,
    pub census: &'c mut Census,
    /// The addresses that have answered a request, or received one on a connection that was forgotten.
    pub brokers: &'c mut Cache<SocketAddr, ()>,
    pub advertised: &'c mut Advertised,
    pub observe: &'c mut Observe<'o>,
}

/// A TCP connection.
pub struct Flow {
    pub first: Rc<First>,
    /// The other addresses under which a NAT has made it appear.
    pub copies: Vec<Path>,
    /// The bytes along the path of `first`, and those in the opposite direction.
    forward: Reassembly,
    backward: Reassembly,
    /// The connection is read with each end as the client, until one of the readings finds a request.
    readings: Vec<(Peers, Connection)>,
    is_kafka: bool,
    is_answered: bool,
    /// Present if a segment began like a TLS record. That may be chance, so the search for a request goes on.
    tls: Option<Handshake>,
    /// The client's address in a PROXY header, until it is reported.
    proxied: Option<SocketAddr>,
    /// The end that opened the connection, if the capture has the handshake.
    opener: Option<SocketAddr>,
    /// The sender of the first FIN or RST, and its time.
    closer: Option<(SocketAddr, u64)>,
    /// The number of bytes that were passed on when the connection closed. More may be in flight after a reset.
    closed_at: Option<u64>,
    time: u64,
}

impl Flow {
    pub fn new(first: First) -> Self {
        Flow {
            first: Rc::new(first),
            copies: Vec::new(),
            forward: Reassembly::default(),
            backward: Reassembly::default(),
            readings: Vec::new(),
            is_kafka: false,
            is_answered: false,
            tls: None,
            proxied: None,
            opener: None,
            closer: None,
            closed_at: None,
            time: 0,
        }
    }

    /// The number of bytes in memory.
    pub fn size(&self) -> usize {
        let readings = self.readings.capacity() * size_of::<(Peers, Connection)>();
        let state: usize = self.readings.iter().map(|(_, of)| of.state_size()).sum();
        let Held { messages, requests } = self.held();
        FLOW_SIZE + self.copies.len() * COPY_SIZE + readings + state + messages + requests
    }

    /// The end that has received a request, if any has.
    pub fn broker(&self) -> Option<SocketAddr> {
        self.readings.first().filter(|_| self.is_kafka).map(|(peers, _)| peers.broker)
    }

    /// Whether forgetting it would cost a message, or the request of a response.
    pub fn is_active(&self) -> bool {
        let has_waiting_segments = self.is_kafka && self.forward.held + self.backward.held > 0;
        has_waiting_segments || self.readings.iter().any(|(_, of)| of.is_active())
    }

    /// The memory for waiting segments, incomplete messages and requests in flight.
    pub fn held(&self) -> Held {
        let mut held = Held { messages: self.forward.held + self.backward.held, requests: 0 };
        for (_, connection) in &self.readings {
            let Held { messages, requests } = connection.held();
            held.messages += messages;
            held.requests += requests;
        }
        held
    }

    /// Forgets the oldest requests in flight until the rest fit in `room` bytes.
    pub fn trim_requests(&mut self, room: usize) {
        self.readings.iter_mut().for_each(|(_, connection)| connection.trim_requests(room));
    }

    /// Whether no segment was added yet.
    pub const fn is_empty(&self) -> bool {
        !self.forward.is_captured && !self.backward.is_captured
    }

    pub fn is_closed(&self) -> bool {
        self.closed_at.is_some()
    }

    /// Whether a segment begins a new connection with the addresses of this one.
    pub fn is_replaced_by(&mut self, segment: &Segment<'_>) -> bool {
        self.stream(segment.path.from).is_replaced_by(segment)
    }

    pub fn add(&mut self, segment: &Segment<'_>, context: &mut Context<'_, '_>) -> io::Result<()> {
        let Path { from, to } = segment.path;
        self.time = segment.time;
        if segment.syn {
            self.opener = Some(if segment.ack.is_some() { to } else { from });
        }
        // What a segment acknowledges was sent before it.
        if let Some(ack) = segment.ack.filter(|_| !segment.rst) {
            self.stream(to).acknowledge(ack);
            self.pass_waiting(to, false, context)?;
        }
        if let Some(piece) = self.stream(from).add(segment) {
            self.pass(from, &piece, context)?;
        }
        self.pass_waiting(from, false, context)?;
        if segment.fin || segment.rst {
            let closer = if self.stream(to).has_unseen_fin() { to } else { from };
            self.closer.get_or_insert((closer, segment.time));
        }
        if segment.rst || (self.forward.has_ended() && self.backward.has_ended()) {
            self.close(context)?;
        }
        Ok(())
    }

    /// Ends the connection, and counts it.
    pub fn finish(mut self, context: &mut Context<'_, '_>) -> io::Result<()> {
        self.close(context)?;
        let (census, late) = (&mut *context.census, self.forward.late() + self.backward.late());
        if self.passed() + late == 0 {
            return Ok(());
        }
        census.connections += 1;
        census.payload += self.passed() + late;
        census.one_way += usize::from(self.forward.is_captured != self.backward.is_captured);
        if self.is_kafka {
            census.kafka += 1;
            census.account.skipped += late + self.passed() - self.closed_at.unwrap_or(0);
            return Ok(());
        }
        census.account.other += self.passed() + late;
        if self.tls.is_some() {
            census.tls += 1;
            let closer = self.closer.map(|(closer, _)| self.stream(closer));
            census.tls_refused += usize::from(closer.is_some_and(|stream| stream.is_new && stream.passed() == 0));
        }
        Ok(())
    }

    fn stream(&mut self, from: SocketAddr) -> &mut Reassembly {
        if from == self.first.path.from { &mut self.forward } else { &mut self.backward }
    }

    fn passed(&self) -> u64 {
        self.forward.passed() + self.backward.passed()
    }

    /// Passes on the segments that were waiting for earlier ones.
    fn pass_waiting(&mut self, from: SocketAddr, is_last: bool, context: &mut Context<'_, '_>) -> io::Result<()> {
        loop {
            let (now, stream) = (self.time, self.stream(from));
            let piece = match stream.take(now, is_last) {
                Some(piece) => piece,
                None if stream.held > context.room.message => {
                    let Some(hole) = stream.take(now, true) else { return Ok(()) };
                    context.census.abandoned_holes += 1;
                    hole
                }
                None => return Ok(()),
            };
            self.pass(from, &piece, context)?;
        }
    }

    /// Passes a piece to each reading.
    fn pass(&mut self, from: SocketAddr, piece: &Piece<'_>, context: &mut Context<'_, '_>) -> io::Result<()> {
        if self.is_closed() {
            return Ok(());
        }
        let bytes = if self.readings.is_empty() { self.begin(from, &piece.bytes) } else { &piece.bytes };
        if !self.is_kafka {
            self.watch_tls(from, piece.time, bytes, context)?;
        }
        let room = context.room;
        self.read(context, |peers, connection, each| {
            connection.receive(direction(peers, from), piece.time, bytes, room, each)?;
            connection.lose(direction(peers, from), piece.time, piece.lost, each)
        })
    }

    /// Reports a TLS handshake that fails with these bytes.
    fn watch_tls(
        &mut self,
        from: SocketAddr,
        time: u64,
        bytes: &[u8],
        context: &mut Context<'_, '_>,
    ) -> io::Result<()> {
        let path = if from == self.first.path.from { self.first.path } else { self.first.path.reversed() };
        if self.tls.is_none() && Connection::is_encrypted(bytes) {
            self.tls = Some(Handshake::new(path, self.opener, bytes));
        }
        let Some((peers, alert)) = self.tls.as_mut().and_then(|tls| tls.add(from, bytes)) else { return Ok(()) };
        context.census.alert.get_or_insert(alert);
        let outcome = Outcome { time, failure: Some(Failure::alerted(alert)), ..Outcome::default() };
        (context.observe)(&peers, Observation::End(&outcome))
    }

    /// Creates the readings when the first bytes arrive. Returns these without their PROXY header.
    fn begin<'b>(&mut self, from: SocketAddr, bytes: &'b [u8]) -> &'b [u8] {
        let (header, size) = ProxyHeader::parse(bytes, ParseConfig::default()).ok().unzip();
        self.proxied = header.and_then(|header| Some(header.proxied_address()?.source));
        let opener = self.opener.or(size.map(|_| from));
        let reading = |Path { from: client, to: broker }| {
            let (peers, mut connection) = (Peers { client, broker }, Connection::unidentified(opener == Some(client)));
            connection.skip_preface(direction(&peers, from), size.unwrap_or(0));
            (peers, connection)
        };
        self.readings = vec![reading(self.first.path), reading(self.first.path.reversed())];
        bytes.get(size.unwrap_or(0)..).unwrap_or_default()
    }

    /// Takes a step in each reading. The first one that yields an entry has found a request, and replaces the other.
    fn read(
        &mut self,
        context: &mut Context<'_, '_>,
        step: impl Fn(&Peers, &mut Connection, &mut Each<'_>) -> io::Result<()>,
    ) -> io::Result<()> {
        for (peers, connection) in &mut self.readings {
            step(peers, connection, &mut |entry: Entry<'_>| {
                if let Some(source) = self.proxied.take() {
                    (context.observe)(peers, Observation::Proxied { source, time: entry.time.unwrap_or(0) })?;
                }
                context.advertised.learn(peers.client, peers.broker, &entry);
                (context.observe)(peers, Observation::Entry(&entry))
            })?;
            if connection.has_responses() && !mem::replace(&mut self.is_answered, true) {
                context.brokers.put(peers.broker, (), 0);
            }
            if connection.is_identified() {
                self.is_kafka = true;
                break;
            }
        }
        if self.is_kafka {
            self.readings.retain(|(_, connection)| connection.is_identified());
            self.readings.shrink_to_fit();
        }
        Ok(())
    }

    /// Reports what is incomplete. The sequence numbers stay, so that late segments do not begin a new connection.
    fn close(&mut self, context: &mut Context<'_, '_>) -> io::Result<()> {
        let (time, Path { from, to }) = (self.time, self.first.path);
        // Requests go first, so that their responses can be read.
        let is_client = self.readings.first().is_none_or(|(peers, _)| peers.client == from);
        for from in if is_client { [from, to] } else { [to, from] } {
            self.pass_waiting(from, true, context)?;
            if let Some(tail) = self.stream(from).take_tail(time) {
                self.pass(from, &tail, context)?;
            }
        }
        self.closed_at = self.closed_at.or(Some(self.passed()));
        self.read(context, |_, connection, each| connection.settle(Dir::C2s, time, 0, each))?;
        // Even without a readable request, a connection to a known broker is Kafka's.
        let is_right =
            |(peers, _): &(Peers, Connection)| self.is_kafka || context.brokers.peek(&peers.broker).is_some();
        let Some((peers, connection)) = mem::take(&mut self.readings).into_iter().find(is_right) else { return Ok(()) };
        let closed = self.closer.map(|(closer, time)| (direction(&peers, closer), time));
        self.is_kafka |= !connection.is_foreign();
        let outcome = connection.end(time, closed, &mut |entry| match self.is_kafka {
            true => (context.observe)(&peers, Observation::Entry(&entry)),
            false => Ok(()),
        })?;
        let account = if self.is_kafka { outcome.account } else { Default::default() };
        (context.observe)(&peers, Observation::End(&Outcome { account, ..outcome }))
    }
}

fn direction(peers: &Peers, from: SocketAddr) -> Dir {
    if from == peers.client { Dir::C2s } else { Dir::S2c }
}
