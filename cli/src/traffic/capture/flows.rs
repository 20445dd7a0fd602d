//! Assigns packets to their connections, in bounded memory.

use super::attempts::Attempts;
use super::census::Census;
use super::export::Export;
use super::file::Packet;
use super::flow::{Context, FLOW_SIZE, Flow};
use super::fragments::Fragments;
use super::nat::Recent;
use super::segment::{Content, Path, Segment};
use crate::traffic::advertised::Advertised;
use crate::traffic::cache::Cache;
use crate::traffic::observation::Observe;
use crate::traffic::room::Room;
use lru::LruCache;
use std::collections::{HashMap, VecDeque};
use std::io;
use std::net::SocketAddr;

/// Closed connections are remembered for their late segments, in one of this many parts of the memory.
const CLOSED_SHARE: usize = 16;

/// The connections in a capture.
pub struct Flows {
    /// The key is the sorted path.
    flows: LruCache<Path, Flow>,
    closed: VecDeque<Path>,
    /// For each direction of a connection that a NAT has translated, the addresses under which it was seen first.
    originals: HashMap<Path, Path>,
    recent: Recent,
    fragments: Fragments,
    export: Export,
    brokers: Cache<SocketAddr, ()>,
    advertised: Advertised,
    attempts: Attempts,
    /// The memory for all connections, its limit, and the part of it that they [hold](Flow::held).
    size: usize,
    limit: usize,
    held: usize,
    census: Census,
}

impl Flows {
    /// Follows as many connections as fit in `limit` bytes. Beyond that, it forgets the one that has been silent longest.
    pub fn new(limit: usize) -> Self {
        Flows {
            flows: LruCache::unbounded(),
            closed: VecDeque::new(),
            originals: HashMap::new(),
            recent: Recent::default(),
            fragments: Fragments::new(),
            export: Export::default(),
            brokers: Cache::default(),
            advertised: Advertised::default(),
            attempts: Attempts::new(),
            size: 0,
            limit,
            held: 0,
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
        // A part of a connection may have only one direction, whatever the capture's filter.
        let one_way = if self.census.has_forgotten() { 0 } else { self.census.one_way };
        Ok(Census { fragments: self.fragments.unused(), full_tables, one_way, ..self.census })
    }

    fn add_segment(&mut self, mut segment: Segment<'_>, observe: &mut Observe<'_>) -> io::Result<()> {
        segment.path = self.route(&segment, observe)?;
        let key = segment.path.sorted();
        let connections = self.flows.len();
        let Some(flow) = self.flows.get_mut(&key) else { return Ok(()) };
        if segment.is_opening() && flow.is_empty() {
            if let Some(advertisement) = self.advertised.find(segment.path.from.ip(), segment.path.to) {
                self.attempts.begin(&segment, advertisement, observe)?;
            }
        }
        self.attempts.add(&segment, observe)?;
        let was_closed = flow.is_closed();
        self.size -= flow.size();
        self.held -= flow.held();
        let room = Room::new(self.limit, self.held, connections);
        let (census, brokers, advertised) = (&mut self.census, &mut self.brokers, &mut self.advertised);
        flow.add(&segment, &mut Context { room, census, brokers, advertised, observe })?;
        self.size += flow.size();
        self.held += flow.held();
        if flow.is_closed() && !was_closed {
            self.closed.push_back(key);
        }
        self.make_room(observe)
    }

    /// Forgets connections until the rest fit in memory.
    fn make_room(&mut self, observe: &mut Observe<'_>) -> io::Result<()> {
        while self.size > self.limit || self.closed.len() * FLOW_SIZE > self.limit / CLOSED_SHARE {
            let Some(old) = self.closed.pop_front() else { break };
            // A new connection may have taken its addresses.
            if self.flows.peek(&old).is_some_and(Flow::is_closed) {
                self.forget(old, observe)?;
            }
        }
        while let Some((&oldest, flow)) = self.flows.peek_lru().filter(|_| self.size > self.limit) {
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
        if let Some(original) = self.recent.original(segment).filter(|&original| self.continues(original, segment)) {
            self.add_copy(path, original);
            return Ok(original);
        }
        self.originals.remove(&path);
        self.originals.remove(&path.reversed());
        let flow = Flow::new(path);
        self.size += flow.size();
        self.flows.put(path.sorted(), flow);
        Ok(path)
    }

    /// Follows the segments that take `path` as part of the connection that was first seen as `original`.
    fn add_copy(&mut self, path: Path, original: Path) {
        let Some(flow) = self.flows.peek_mut(&original.sorted()) else { return };
        self.size -= flow.size();
        flow.copies.push(path);
        self.size += flow.size();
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
        self.size -= flow.size();
        self.held -= flow.held();
        for path in flow.copies.iter().flat_map(|copy| [*copy, copy.reversed()]) {
            // The addresses may belong to a later connection by now.
            if self.originals.get(&path).is_some_and(|original| original.sorted() == key) {
                self.originals.remove(&path);
            }
        }
        self.export.forget(key);
        self.attempts.forget(key, observe)?;
        let room = Room::new(self.limit, self.held, self.flows.len());
        let (census, brokers, advertised) = (&mut self.census, &mut self.brokers, &mut self.advertised);
        flow.finish(&mut Context { room, census, brokers, advertised, observe })
    }
}

#[cfg(test)]
mod tests;
