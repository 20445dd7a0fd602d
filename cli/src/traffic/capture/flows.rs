//! Assigns packets to their connections, in bounded memory.

use super::attempts::Attempts;
use super::census::Census;
use super::export::Export;
use super::file::Packet;
use super::flow::{Context, Flow};
use super::fragments::Fragments;
use super::nat::{First, Firsts};
use super::segment::{Content, Path, Segment};
use crate::traffic::advertised::Advertised;
use crate::traffic::cache::Cache;
use crate::traffic::observation::Observe;
use crate::traffic::room::Pool;
use lru::LruCache;
use std::collections::{HashMap, VecDeque};
use std::io;
use std::net::SocketAddr;

/// Closed connections are remembered for their late segments, for this many microseconds. Linux stops retransmitting
/// after about 15 minutes.
const CLOSED_TIME: u64 = 16 * 60 * 1_000_000;

/// A connection that has closed.
struct Closed {
    key: Path,
    serial: u64,
    time: u64,
}

/// The memory of all connections, and the part of it that they [hold](Flow::held). A connection is left out while it changes.
struct Usage {
    size: usize,
    pool: Pool,
}

impl Usage {
    fn add(&mut self, flow: &Flow) {
        self.size += flow.size();
        self.pool.add(flow.held());
    }

    fn remove(&mut self, flow: &Flow) {
        self.size -= flow.size();
        self.pool.remove(flow.held());
    }
}

/// The connections in a capture.
pub struct Flows {
    /// The key is the sorted path.
    flows: LruCache<Path, Flow>,
    closed: VecDeque<Closed>,
    /// For each direction of a connection that a NAT has translated, the addresses under which it was seen first.
    originals: HashMap<Path, Path>,
    firsts: Firsts,
    next_serial: u64,
    fragments: Fragments,
    export: Export,
    brokers: Cache<SocketAddr, ()>,
    advertised: Advertised,
    attempts: Attempts,
    usage: Usage,
    limit: usize,
    census: Census,
}

impl Flows {
    /// Follows as many connections as fit in `limit` bytes. Beyond that, it forgets the one that has been silent longest.
    pub fn new(limit: usize) -> Self {
        Flows {
            flows: LruCache::unbounded(),
            closed: VecDeque::new(),
            originals: HashMap::new(),
            firsts: Firsts::default(),
            next_serial: 0,
            fragments: Fragments::new(),
            export: Export::default(),
            brokers: Cache::default(),
            advertised: Advertised::default(),
            attempts: Attempts::new(),
            usage: Usage { size: 0, pool: Pool::new(limit) },
            limit,
            census: Census::default(),
        }
    }

    /// Adds a packet, and reports what it completes. Fails if `observe` fails.
    pub fn add(&mut self, packet: &Packet, observe: &mut Observe<'_>) -> io::Result<()> {
        self.attempts.advance(packet.time, observe)?;
        let content = Content::of(packet);
        // A packet may lack only its padding or its checksum.
        if packet.cut > 0 && !matches!(content, Content::Tcp(Segment { cut: 0, .. })) {
            self.census.truncated += 1;
            self.census.snap_length = self.census.snap_length.max(packet.data.len());
        }
        self.add_content(packet, content, observe)
    }

    fn add_content(&mut self, packet: &Packet, content: Content<'_>, observe: &mut Observe<'_>) -> io::Result<()> {
        match content {
            Content::Tcp(segment) => return self.add_segment(segment, observe),
            Content::Unreachable(path, seq) => {
                let path = self.originals.get(&path).copied().unwrap_or(path);
                return self.attempts.add_unreachable(path, seq, observe);
            }
            Content::Exported => {
                if let Some(segment) = self.export.segment(packet) {
                    return self.add_segment(segment, observe);
                }
            }
            Content::Other => {}
            Content::Fragment(fragment, depth) => {
                if let Some(ip) = self.fragments.add(&fragment, packet.time) {
                    return self.add_content(packet, Content::of_reassembled(packet, &ip, depth), observe);
                }
            }
            Content::TooDeep => self.census.too_deep += 1,
            Content::UnknownLink => self.census.unknown_link = Some(packet.link.0),
        }
        Ok(())
    }

    /// Ends all connections. Fails if `observe` fails.
    pub fn finish(mut self, observe: &mut Observe<'_>) -> io::Result<Census> {
        self.attempts.finish(observe)?;
        while let Some((&oldest, _)) = self.flows.peek_lru() {
            self.forget(oldest, observe)?;
        }
        let brokers = self.brokers.limit_note("brokers", "connections without a request may count as other protocols");
        let full_tables = [self.fragments.limit_note(), self.advertised.limit_note(), brokers];
        let full_tables = full_tables.into_iter().flatten().collect();
        Ok(Census { fragments: self.fragments.unused(), full_tables, ..self.census })
    }

    fn add_segment(&mut self, mut segment: Segment<'_>, observe: &mut Observe<'_>) -> io::Result<()> {
        segment.path = self.route(&segment, observe)?;
        let key = segment.path.sorted();
        let Some(flow) = self.flows.get_mut(&key) else { return Ok(()) };
        if segment.is_opening() && flow.is_empty() {
            if let Some(advertisement) = self.advertised.find(segment.path.from.ip(), segment.path.to) {
                self.attempts.begin(&segment, advertisement, observe)?;
            }
        }
        self.attempts.add(&segment, observe)?;
        let was_closed = flow.is_closed();
        self.usage.remove(flow);
        let room = self.usage.pool.room();
        let (census, brokers, advertised) = (&mut self.census, &mut self.brokers, &mut self.advertised);
        flow.add(&segment, &mut Context { room, census, brokers, advertised, observe })?;
        self.usage.add(flow);
        if flow.is_closed() && !was_closed {
            self.closed.push_back(Closed { key, serial: flow.first.serial, time: segment.time });
        }
        self.trim_requests();
        self.make_room(segment.time, observe)
    }

    /// Forgets the oldest requests of each connection if all requests exceed their part of the pool.
    fn trim_requests(&mut self) {
        let Some(share) = self.usage.pool.request_share(self.flows.iter().map(|(_, flow)| flow.held())) else { return };
        for (_, flow) in &mut self.flows {
            self.usage.remove(flow);
            flow.trim_requests(share);
            self.usage.add(flow);
        }
    }

    fn is_full(&self) -> bool {
        self.usage.size + self.closed.len() * size_of::<Closed>() > self.limit
    }

    /// Forgets the connections that closed long ago, and then others until the rest fit in memory.
    fn make_room(&mut self, now: u64, observe: &mut Observe<'_>) -> io::Result<()> {
        while let Some(&Closed { key, serial, time }) = self.closed.front() {
            let is_recent = now.saturating_sub(time) < CLOSED_TIME;
            if is_recent && !self.is_full() {
                break;
            }
            self.closed.pop_front();
            // A new connection may have taken its addresses.
            if self.flows.peek(&key).is_some_and(|flow| flow.first.serial == serial) {
                self.census.forgotten_closed += usize::from(is_recent);
                self.forget(key, observe)?;
            }
        }
        while let Some((&oldest, flow)) = self.flows.peek_lru().filter(|_| self.is_full()) {
            if flow.is_active() || self.attempts.is_open(oldest) {
                self.census.forgotten_active += 1;
            } else {
                self.census.forgotten_idle += 1;
            }
            // The rest of the connection must not count as another protocol.
            if let Some(broker) = flow.broker() {
                self.brokers.put(broker, (), 0);
            }
            self.forget(oldest, observe)?;
        }
        Ok(())
    }

    /// Returns the addresses under which a segment's connection is followed. Adds the connection if it is new.
    fn route(&mut self, segment: &Segment<'_>, observe: &mut Observe<'_>) -> io::Result<Path> {
        let path = segment.path;
        let known = self.originals.get(&path).copied().unwrap_or(path);
        if self.continues(known, segment) {
            return Ok(known);
        }
        // The last acknowledgments of an old connection do not begin a new one.
        if !segment.syn && segment.size() == 0 {
            return Ok(path);
        }
        self.forget(path.sorted(), observe)?;
        let first = First::new(segment, self.next_serial);
        if let Some(original) = self.firsts.original(&first).filter(|&original| self.continues(original, segment)) {
            self.add_copy(path, original);
            return Ok(original);
        }
        self.originals.remove(&path);
        self.originals.remove(&path.reversed());
        let flow = Flow::new(first);
        self.next_serial += 1;
        self.firsts.insert(&flow.first);
        self.usage.add(&flow);
        self.flows.put(path.sorted(), flow);
        Ok(path)
    }

    /// Follows the segments that take `path` as part of the connection that was first seen as `original`.
    fn add_copy(&mut self, path: Path, original: Path) {
        let Some(flow) = self.flows.peek_mut(&original.sorted()) else { return };
        self.usage.remove(flow);
        flow.copies.push(path);
        self.usage.add(flow);
        self.census.translated += 1;
        self.originals.insert(path, original);
        self.originals.insert(path.reversed(), original.reversed());
    }

    /// Whether a segment belongs to a known connection if it takes this path.
    fn continues(&mut self, path: Path, segment: &Segment<'_>) -> bool {
        self.flows.peek_mut(&path.sorted()).is_some_and(|flow| !flow.is_replaced_by(&Segment { path, ..*segment }))
    }

    /// Ends a connection, and removes it from all tables.
    fn forget(&mut self, key: Path, observe: &mut Observe<'_>) -> io::Result<()> {
        let Some(flow) = self.flows.pop(&key) else { return Ok(()) };
        self.usage.remove(&flow);
        for path in flow.copies.iter().flat_map(|copy| [*copy, copy.reversed()]) {
            // The addresses may belong to a later connection by now.
            if self.originals.get(&path).is_some_and(|original| original.sorted() == key) {
                self.originals.remove(&path);
            }
        }
        self.firsts.remove(&flow.first);
        self.export.forget(key);
        self.attempts.forget(key, observe)?;
        let room = self.usage.pool.room();
        let (census, brokers, advertised) = (&mut self.census, &mut self.brokers, &mut self.advertised);
        flow.finish(&mut Context { room, census, brokers, advertised, observe })
    }
}

#[cfg(test)]
mod tests;
