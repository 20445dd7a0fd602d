//! Assigns packets to their connections, in bounded memory.

use super::attempts::Attempts;
use super::census::Census;
use super::export::Export;
use super::file::Packet;
use super::flow::{Context, Flow};
use super::fragments::Fragments;
use super::nat::Recent;
use super::segment::{Content, Path, Segment};
use crate::traffic::advertised::Advertised;
use crate::traffic::observation::Observe;
use lru::LruCache;
use std::collections::{HashSet, VecDeque};
use std::io;
use std::net::SocketAddr;

/// Maximum number of connections to follow. If there are more, the one without traffic for the longest time is dropped.
const MAX_FLOWS: usize = 1 << 14;

/// Maximum number of closed connections to remember, for their late segments.
const MAX_CLOSED: usize = 1024;

/// The connections in a capture.
pub struct Flows {
    /// The key is the sorted path.
    flows: LruCache<Path, Flow>,
    closed: VecDeque<Path>,
    /// For each direction of a connection that a NAT has translated, the addresses under which it was seen first.
    originals: LruCache<Path, Path>,
    recent: Recent,
    fragments: Fragments,
    export: Export,
    brokers: HashSet<SocketAddr>,
    advertised: Advertised,
    attempts: Attempts,
    /// The number of bytes in memory.
    held: usize,
    census: Census,
}

impl Flows {
    pub fn new() -> Self {
        Flows {
            flows: LruCache::unbounded(),
            closed: VecDeque::new(),
            originals: LruCache::unbounded(),
            recent: Recent::default(),
            fragments: Fragments::new(),
            export: Export::new(MAX_FLOWS),
            brokers: HashSet::new(),
            advertised: Advertised::new(),
            attempts: Attempts::new(),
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
                let path = self.originals.peek(&path).copied().unwrap_or(path);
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
        Ok(Census { fragments: self.fragments.unused(), ..self.census })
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
        let (others, was_closed) = (self.held - flow.held(), flow.is_closed());
        let (census, brokers, advertised) = (&mut self.census, &mut self.brokers, &mut self.advertised);
        flow.add(&segment, &mut Context { others, census, brokers, advertised, observe })?;
        self.held = others + flow.held();
        if flow.is_closed() && !was_closed {
            self.closed.push_back(key);
        }
        if self.closed.len() > MAX_CLOSED {
            if let Some(old) = self.closed.pop_front().filter(|old| self.flows.peek(old).is_some_and(Flow::is_closed)) {
                self.forget(old, observe)?;
            }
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
            self.census.translated += 1;
            self.originals.put(path, original);
            self.originals.put(path.reversed(), original.reversed());
            while self.originals.len() > 2 * MAX_FLOWS {
                self.originals.pop_lru();
            }
            return Ok(original);
        }
        self.originals.pop(&path);
        self.originals.pop(&path.reversed());
        if let Some((&oldest, _)) = self.flows.peek_lru().filter(|_| self.flows.len() >= MAX_FLOWS) {
            self.forget(oldest, observe)?;
        }
        self.flows.put(path.sorted(), Flow::new(path));
        Ok(path)
    }

    /// Whether a segment belongs to a known connection if it takes this path.
    fn continues(&mut self, path: Path, segment: &Segment<'_>) -> bool {
        self.flows.peek_mut(&path.sorted()).is_some_and(|flow| !flow.is_replaced_by(&Segment { path, ..*segment }))
    }

    fn forget(&mut self, key: Path, observe: &mut Observe<'_>) -> io::Result<()> {
        let Some(flow) = self.flows.pop(&key) else { return Ok(()) };
        self.held -= flow.held();
        let (census, brokers, advertised) = (&mut self.census, &mut self.brokers, &mut self.advertised);
        flow.finish(&mut Context { others: self.held, census, brokers, advertised, observe })
    }
}
