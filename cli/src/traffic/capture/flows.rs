//! Puts the TCP segments of all connections into order, and passes on the bytes of those that speak Kafka's protocol.
//!
//! A hole in a stream is filled by a retransmission, unless the receiver has already confirmed those bytes. Then the
//! capture has missed them.

use super::segment::Segment;
use crate::traffic::{Connection, Dir, Entry, MAX_OF_ALL, MAX_OF_MESSAGE, Peers};
use lru::LruCache;
use std::collections::VecDeque;
use std::net::SocketAddr;
use std::{io, mem};

/// Maximum number of connections to follow. If there are more, the one without traffic for the longest time is dropped.
const MAX_FLOWS: usize = 4096;

/// Receives the messages of all connections.
pub type Each<'e> = dyn FnMut(&Peers, Entry<'_>) -> io::Result<()> + 'e;

/// The connections in a capture.
pub struct Flows {
    flows: LruCache<Ends, Flow>,
    /// The number of bytes in memory.
    held: usize,
    pub seen: Seen,
}

/// The number of connections with payload.
#[derive(Clone, Copy, Default)]
pub struct Seen {
    pub all: usize,
    pub kafka: usize,
    pub tls: usize,
}

/// The addresses of a connection, the smaller one first.
type Ends = (SocketAddr, SocketAddr);

/// A connection.
#[derive(Default)]
struct Flow {
    /// The bytes from the smaller address, and those from the larger one.
    halves: (Half, Half),
    protocol: Protocol,
    time: u64,
}

/// The protocol of a connection.
#[derive(Default)]
enum Protocol {
    /// Nothing yet.
    #[default]
    Nothing,
    /// Bytes that are not Kafka's so far.
    Unknown,
    /// Kafka's protocol.
    Kafka(Box<Connection>, Peers),
    /// Encrypted bytes.
    Tls,
    /// The connection has ended.
    Closed,
}

/// One direction of a connection.
#[derive(Default)]
struct Half {
    /// The sequence number of the first byte, if the capture has the beginning of the connection.
    first: Option<u32>,
    /// The sequence number of the next byte.
    next: Option<u32>,
    /// The sequence number up to which the receiver has all bytes.
    acked: Option<u32>,
    /// The sequence number after the last byte, once it is known.
    end: Option<u32>,
    /// The number of bytes before that, from the beginning of the connection or of the capture.
    passed: usize,
    /// Segments after a hole.
    early: VecDeque<Early>,
    /// The number of bytes in `early`.
    held: usize,
    /// The bytes that may be the beginning of a request, while the protocol of the connection is unknown.
    opening: Vec<u8>,
}

/// A segment that arrived before an earlier one.
struct Early {
    seq: u32,
    bytes: Vec<u8>,
    cut: usize,
}

/// A piece of a stream.
enum Piece {
    /// Bytes, and the number of bytes after them that were not captured.
    Bytes(Vec<u8>, usize),
    /// The number of bytes that were not captured.
    Lost(usize),
}

/// How far one sequence number is after another. They wrap at 2^32.
fn distance(from: u32, to: u32) -> i64 {
    to.wrapping_sub(from).cast_signed().into()
}

/// Moves a sequence number.
fn advance(seq: u32, by: usize) -> u32 {
    // Sequence numbers wrap, so only the lower 32 bits count.
    seq.wrapping_add(u32::try_from(by & 0xffff_ffff).unwrap_or(0))
}

impl Half {
    /// Cuts off what was already passed on. Returns `None` if nothing is left.
    fn fresh<'a>(&self, seq: u32, bytes: &'a [u8], cut: usize) -> Option<(&'a [u8], usize)> {
        let old = usize::try_from(distance(seq, self.next?)).unwrap_or(0);
        let bytes_left = bytes.get(old..).unwrap_or(&[]);
        let cut_left = cut.saturating_sub(old.saturating_sub(bytes.len()));
        (!bytes_left.is_empty() || cut_left > 0).then_some((bytes_left, cut_left))
    }

    /// Keeps a segment until the bytes before it arrive.
    fn keep(&mut self, seq: u32, bytes: &[u8], cut: usize) {
        let at = self.early.partition_point(|early| distance(early.seq, seq) > 0);
        self.held = self.held.saturating_add(bytes.len());
        self.early.insert(at, Early { seq, bytes: bytes.to_vec(), cut });
    }

    /// Takes the next piece out of the segments that were kept. Waits for bytes before them, unless these were confirmed
    /// or `is_full` is set.
    fn take(&mut self, is_full: bool) -> Option<Piece> {
        loop {
            let (next, early) = (self.next?, self.early.front()?);
            let hole = distance(next, early.seq);
            if hole > 0 {
                let is_lost = is_full || self.acked.is_some_and(|acked| distance(next, acked) >= hole);
                self.next = Some(early.seq).filter(|_| is_lost).or(self.next);
                return is_lost.then(|| Piece::Lost(usize::try_from(hole).unwrap_or(0)));
            }
            let Early { seq, bytes, cut } = self.early.pop_front()?;
            self.held = self.held.saturating_sub(bytes.len());
            if let Some((fresh, cut)) = self.fresh(seq, &bytes, cut) {
                self.next = Some(advance(next, fresh.len().saturating_add(cut)));
                return Some(Piece::Bytes(fresh.to_vec(), cut));
            }
        }
    }

    fn has_ended(&self) -> bool {
        self.end.zip(self.next).is_some_and(|(end, next)| distance(end, next) >= 0)
    }
}

impl Flow {
    /// The half that belongs to the sender, and the other one.
    fn halves(&mut self, is_first: bool) -> (&mut Half, &mut Half) {
        let (first, second) = &mut self.halves;
        if is_first { (first, second) } else { (second, first) }
    }

    /// The number of bytes in memory.
    fn held(&self) -> usize {
        let of_half = |half: &Half| half.held.saturating_add(half.opening.capacity());
        let of_messages = if let Protocol::Kafka(connection, _) = &self.protocol { connection.held() } else { 0 };
        [of_half(&self.halves.0), of_half(&self.halves.1), of_messages].iter().sum()
    }

    /// Whether a segment begins a new connection with the addresses of this one.
    fn is_over(&mut self, segment: &Segment<'_>, is_first: bool) -> bool {
        let (half, _) = self.halves(is_first);
        let first = Some(segment.seq.wrapping_add(1));
        segment.syn && half.next.is_some() && half.first != first && (half.first.is_some() || half.next != first)
    }
}

impl Flows {
    pub fn new() -> Self {
        Flows { flows: LruCache::unbounded(), held: 0, seen: Seen::default() }
    }

    /// Adds a segment that was captured at `time`. Calls `each` for each message that it completes.
    ///
    /// # Errors
    /// Fails if `each` fails.
    pub fn add(&mut self, segment: &Segment<'_>, time: u64, each: &mut Each<'_>) -> io::Result<()> {
        let is_first = segment.from <= segment.to;
        let ends = if is_first { (segment.from, segment.to) } else { (segment.to, segment.from) };
        if self.flows.peek_mut(&ends).is_some_and(|flow| flow.is_over(segment, is_first)) {
            self.forget(ends, each)?;
        }
        if !self.flows.contains(&ends) {
            // The last confirmations of an old connection do not begin a new one.
            if !segment.syn && segment.payload.is_empty() {
                return Ok(());
            }
            if let Some((&oldest, _)) = self.flows.peek_lru().filter(|_| self.flows.len() >= MAX_FLOWS) {
                self.forget(oldest, each)?;
            }
            self.flows.put(ends, Flow::default());
        }
        let Some(flow) = self.flows.get_mut(&ends) else { return Ok(()) };
        let before = flow.held();
        let others = self.held.saturating_sub(before);
        flow.time = time;
        flow.add(segment, is_first, &mut Context { time, ends, others, seen: &mut self.seen, each })?;
        self.held = others.saturating_add(flow.held());
        Ok(())
    }

    /// Returns the incomplete messages of all connections.
    ///
    /// # Errors
    /// Fails if `each` fails.
    pub fn finish(&mut self, each: &mut Each<'_>) -> io::Result<()> {
        while let Some((&oldest, _)) = self.flows.peek_lru() {
            self.forget(oldest, each)?;
        }
        Ok(())
    }

    /// Forgets a connection.
    fn forget(&mut self, ends: Ends, each: &mut Each<'_>) -> io::Result<()> {
        let Some(mut flow) = self.flows.pop(&ends) else { return Ok(()) };
        self.held = self.held.saturating_sub(flow.held());
        let (time, others) = (flow.time, self.held);
        flow.close(&mut Context { time, ends, others, seen: &mut self.seen, each })
    }
}

/// What a connection needs to pass on its messages.
struct Context<'c, 'e> {
    time: u64,
    ends: Ends,
    /// The number of bytes that the other connections hold.
    others: usize,
    seen: &'c mut Seen,
    each: &'c mut Each<'e>,
}

impl Flow {
    fn add(&mut self, segment: &Segment<'_>, is_first: bool, context: &mut Context<'_, '_>) -> io::Result<()> {
        if matches!(self.protocol, Protocol::Closed) {
            return Ok(());
        }
        let &Segment { ack, syn, payload, cut, .. } = segment;
        let (half, other) = self.halves(is_first);
        let seq = if syn { segment.seq.wrapping_add(1) } else { segment.seq };
        if syn {
            (half.first, half.next) = (Some(seq), half.next.or(Some(seq)));
        }
        let next = *half.next.get_or_insert(seq);
        if let Some(ack) = ack {
            // If the capture has no earlier bytes of the other direction, it continues where the receiver is.
            other.next.get_or_insert(ack);
            if other.acked.is_none_or(|acked| distance(acked, ack) > 0) {
                other.acked = Some(ack);
            }
        }
        let size = payload.len().saturating_add(cut);
        if segment.fin {
            half.end = Some(advance(seq, size));
        }
        if size > 0 {
            if half.early.is_empty() && distance(next, seq) <= 0 {
                // The normal case needs no copy.
                if let Some((fresh, cut)) = half.fresh(seq, payload, cut) {
                    half.next = Some(advance(next, fresh.len().saturating_add(cut)));
                    self.pass(is_first, fresh, cut, context)?;
                }
            } else {
                half.keep(seq, payload, cut);
            }
        }
        // A segment may fill a hole in its own direction, and confirm one in the other.
        for is_first in [is_first, !is_first] {
            self.pass_early(is_first, false, context)?;
        }
        if segment.rst || (self.halves.0.has_ended() && self.halves.1.has_ended()) {
            self.close(context)?;
        }
        Ok(())
    }

    /// Passes on the segments that were waiting for earlier ones.
    fn pass_early(&mut self, is_first: bool, is_last: bool, context: &mut Context<'_, '_>) -> io::Result<()> {
        loop {
            let (half, _) = self.halves(is_first);
            let is_full = half.held > MAX_OF_MESSAGE || half.held.saturating_add(context.others) > MAX_OF_ALL;
            match half.take(is_last || is_full) {
                Some(Piece::Bytes(bytes, cut)) => self.pass(is_first, &bytes, cut, context)?,
                Some(Piece::Lost(lost)) => self.pass(is_first, &[], lost, context)?,
                None => return Ok(()),
            }
        }
    }

    /// Passes on bytes, and the loss of those after them.
    fn pass(&mut self, is_first: bool, bytes: &[u8], lost: usize, context: &mut Context<'_, '_>) -> io::Result<()> {
        if matches!(self.protocol, Protocol::Nothing) {
            context.seen.all = context.seen.all.saturating_add(1);
            self.protocol = Protocol::Unknown;
        }
        if matches!(self.protocol, Protocol::Unknown) {
            self.identify(is_first, bytes, lost, context)?;
        } else {
            self.deliver(is_first, bytes, lost, context)?;
        }
        let (half, _) = self.halves(is_first);
        half.passed = half.passed.saturating_add(bytes.len()).saturating_add(lost);
        Ok(())
    }

    /// Passes on bytes to the connection, if it speaks Kafka's protocol.
    fn deliver(&mut self, is_first: bool, bytes: &[u8], lost: usize, context: &mut Context<'_, '_>) -> io::Result<()> {
        let Protocol::Kafka(connection, peers) = &mut self.protocol else { return Ok(()) };
        let dir = if (peers.client == context.ends.0) == is_first { Dir::C2s } else { Dir::S2c };
        let room = MAX_OF_ALL.saturating_sub(context.others).min(MAX_OF_MESSAGE);
        let each = &mut |entry: Entry<'_>| (context.each)(peers, entry);
        connection.receive(dir, context.time, bytes, room, each)?;
        if lost > 0 { connection.lose(dir, context.time, lost, each) } else { Ok(()) }
    }

    /// Looks for the first request. It shows that this is a connection to a broker, and who the client is.
    fn identify(&mut self, is_first: bool, bytes: &[u8], lost: usize, context: &mut Context<'_, '_>) -> io::Result<()> {
        let (half, other) = self.halves(is_first);
        half.opening.extend_from_slice(bytes);
        if Connection::is_encrypted(&half.opening) {
            context.seen.tls = context.seen.tls.saturating_add(1);
            (half.opening, other.opening) = (Vec::new(), Vec::new());
            self.protocol = Protocol::Tls;
            return Ok(());
        }
        match Connection::begins_with(&half.opening, lost > 0) {
            Some(true) => {}
            Some(false) => {
                half.opening.clear();
                return Ok(());
            }
            None => return Ok(()),
        }
        context.seen.kafka = context.seen.kafka.saturating_add(1);
        let opening = mem::take(&mut half.opening);
        other.opening = Vec::new();
        let before = half.passed.saturating_add(bytes.len()).saturating_sub(opening.len());
        let connection = Connection::new(before, other.passed, other.first.is_some() && other.passed == 0);
        let (client, broker) = if is_first { context.ends } else { (context.ends.1, context.ends.0) };
        self.protocol = Protocol::Kafka(Box::new(connection), Peers { client, broker });
        self.deliver(is_first, &opening, lost, context)
    }

    /// Ends the connection.
    fn close(&mut self, context: &mut Context<'_, '_>) -> io::Result<()> {
        for is_first in [true, false] {
            self.pass_early(is_first, true, context)?;
        }
        // The sequence numbers stay, so that repetitions of the last segments are no new connection.
        (self.halves.0.opening, self.halves.1.opening) = (Vec::new(), Vec::new());
        match mem::replace(&mut self.protocol, Protocol::Closed) {
            Protocol::Kafka(connection, peers) => {
                connection.close(context.time, &mut |entry: Entry<'_>| (context.each)(&peers, entry))
            }
            _ => Ok(()),
        }
    }
}
