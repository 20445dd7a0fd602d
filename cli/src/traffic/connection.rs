//! Reads the two streams of a connection while they arrive, in bounded memory.

use super::account::Account;
use super::entry::{Entry, What, Why};
use super::exchange::Exchange;
use super::failure::{Cause, Ending, Failure, Protocol};
use super::judge::{Judge, MAX_LENGTH};
use super::observation::Outcome;
use super::room::{Held, Room};
use super::search::{self, End, Found, Place, Search};
use super::stream::Dir;
use kafka_view::DecodeErrorKind;
use kafka_view::frame::{self, FrameKind};
use std::cell::Cell;
use std::{io, mem};

/// Each direction may hold this many bytes of a message, however little room there is.
const MIN_ROOM: usize = 1 << 12;

/// Receives the messages of a connection.
pub type Each<'e> = dyn FnMut(Entry<'_>) -> io::Result<()> + 'e;

/// A connection between a client and a broker.
///
/// Pass it the bytes of both directions in the order in which they arrive. Each message is returned as soon as it is
/// complete. A capture reports missing bytes, too; a relay has none.
pub struct Connection {
    exchange: Exchange,
    c2s: Side,
    s2c: Side,
    /// Whether it is seen from its first byte.
    is_new: bool,
    /// Whether it is known to speak Kafka's protocol. Until then, it returns no entries.
    is_identified: bool,
    /// The bytes that are not in the span of any entry.
    account: Account,
    /// What it could hold when the latest bytes arrived.
    room: Room,
}

/// One direction of a connection.
#[derive(Default)]
struct Side {
    /// The offset in the stream of the first byte in `buffer`.
    at: usize,
    /// The bytes that were received but not returned yet. Outside of a gap, they begin with a frame.
    buffer: Vec<u8>,
    /// The number of bytes after `buffer` that belong to the same frame and are not available, and why.
    absent: usize,
    why: Why,
    /// The bytes since the last frame, while the place of the next one is unknown.
    gap: Option<Gap>,
    search: Search,
    /// Whether the place of the frames is the result of a search, which may be wrong.
    is_guessed: bool,
    /// The number of bytes before the first frame.
    preface: usize,
    /// The protocol of the first bytes, unless it is Kafka's.
    foreign: Option<Protocol>,
}

/// Bytes that are being searched for the next frame.
struct Gap {
    /// The offset in the stream at which it began.
    from: usize,
    /// The number of lost bytes since then.
    lost: usize,
    /// The error, if it began with an invalid frame length.
    reason: Option<DecodeErrorKind>,
    /// The response that the gap may be.
    front: Option<Front>,
}

/// The beginning of a response that a search found without its end. Records can look like one, so the search goes on.
/// It counts only if no other response begins inside it, and if a packet ends or a response begins where it ends.
struct Front {
    bytes: Vec<u8>,
    /// The offset in the stream after the response.
    end: usize,
}

impl Connection {
    /// Creates a connection whose next bytes are at these offsets of their streams. A request begins with the next byte
    /// from the client. If `is_new`, a response begins with the next byte from the broker.
    #[must_use]
    pub fn new(c2s: usize, s2c: usize, is_new: bool) -> Self {
        let side = |at| Side { at, ..Side::default() };
        let gap = (!is_new).then(|| Gap::new(s2c));
        Connection {
            exchange: Exchange::default(),
            c2s: side(c2s),
            s2c: Side { gap, ..side(s2c) },
            is_new,
            is_identified: true,
            account: Account::default(),
            room: Room::FULL,
        }
    }

    /// Creates a connection that may speak another protocol, and may begin inside a message unless it `is_new`.
    pub(super) fn unidentified(is_new: bool) -> Self {
        let mut connection = Connection { is_new, is_identified: false, ..Connection::new(0, 0, false) };
        connection.c2s.search_from(if is_new { Place::Opening } else { Place::Boundary });
        connection
    }

    /// Passes over the first bytes of a stream, which belong to another protocol.
    pub(super) fn skip_preface(&mut self, dir: Dir, count: usize) {
        self.account.other += count as u64;
        let side = self.side(dir);
        (side.at, side.preface) = (count, count);
        if let Some(gap) = &mut side.gap {
            gap.from = count;
        }
    }

    /// The outcome of a connection that is still open when its observation ends.
    pub(super) fn abandon(self) -> Outcome {
        self.outcome()
    }

    fn outcome(&self) -> Outcome {
        let has_given_up_search = self.c2s.search.has_given_up() || self.s2c.search.has_given_up();
        Outcome { account: self.account, unpaired: self.exchange.unpaired, has_given_up_search, ..Outcome::default() }
    }

    /// Whether a request waits for its response, or a message for its end.
    pub(super) fn is_active(&self) -> bool {
        self.exchange.ignored().next().is_some() || self.c2s.is_inside_message() || self.s2c.is_inside_message()
    }

    pub(super) const fn is_identified(&self) -> bool {
        self.is_identified
    }

    pub(super) const fn has_responses(&self) -> bool {
        self.exchange.has_responses
    }

    /// Whether the client began in another protocol.
    pub(super) const fn is_foreign(&self) -> bool {
        self.c2s.foreign.is_some()
    }

    /// Whether bytes begin with the header of a TLS record: type, version 3.0 to 3.4, and a length.
    #[must_use]
    pub fn is_encrypted(bytes: &[u8]) -> bool {
        /// 2^14 bytes of content, and what encryption may add.
        const LONGEST: u16 = (1 << 14) + 2048;
        matches!(bytes, [0x14..=0x17, 3, 0..=4, high, low, ..] if u16::from_be_bytes([*high, *low]) <= LONGEST)
    }

    /// Receives bytes that arrived at `time`, in microseconds. Calls `each` for each message that ends in them.
    ///
    /// If a message does not fit in the `room`, its entry has only the first bytes.
    ///
    /// # Errors
    /// Fails if `each` fails.
    pub fn receive(
        &mut self,
        dir: Dir,
        time: u64,
        mut bytes: &[u8],
        room: Room,
        each: &mut Each<'_>,
    ) -> io::Result<()> {
        self.side(dir).search.earn(bytes.len());
        if dir == Dir::S2c && !bytes.is_empty() {
            self.exchange.hear_broker();
        }
        self.room = room;
        let room = room.message.max(MIN_ROOM);
        while !bytes.is_empty() {
            let left = self.left(dir);
            let side = self.side(dir);
            let is_full = side.buffer.len() >= room;
            if is_full && side.gap.is_some() {
                self.settle(dir, time, 0, each)?;
                continue;
            }
            if let Some(left) = left.filter(|_| side.absent > 0 || is_full) {
                // The rest of this message is only counted.
                let (passed, rest) = bytes.split_at(left.min(bytes.len()));
                (side.absent, bytes) = (side.absent.saturating_add(passed.len()), rest);
                side.why = if side.why == Why::Lost { Why::Lost } else { Why::Limit };
                self.account.skipped += passed.len() as u64;
                if passed.len() == left {
                    self.finish(dir, time, each)?;
                }
                continue;
            }
            let free = room.saturating_sub(side.buffer.len()).max(1);
            let (now, rest) = bytes.split_at(free.min(side.left_of_front().unwrap_or(free)).min(bytes.len()));
            let mut buffer = mem::take(&mut side.buffer);
            // Whole messages need not be copied.
            if buffer.is_empty() {
                let used = self.read(dir, time, now, End::Open, each)?;
                buffer.extend_from_slice(now.get(used..).unwrap_or(&[]));
            } else {
                buffer.extend_from_slice(now);
                let used = self.read(dir, time, &buffer, End::Open, each)?;
                buffer.drain(..used.min(buffer.len()));
            }
            // An idle connection must not keep the memory of its last message from the others.
            if buffer.len() < buffer.capacity().div_ceil(4) {
                buffer.shrink_to_fit();
            }
            self.side(dir).buffer = buffer;
            bytes = rest;
            self.judge_front(dir, time, rest, each)?;
        }
        Ok(())
    }

    /// Passes over bytes that were not captured.
    ///
    /// # Errors
    /// Fails if `each` fails.
    pub fn lose(&mut self, dir: Dir, time: u64, mut count: usize, each: &mut Each<'_>) -> io::Result<()> {
        if count == 0 {
            return Ok(());
        }
        self.settle(dir, time, count, each)?;
        self.excuse(dir);
        if let Some(left) = self.left(dir) {
            let side = self.side(dir);
            let lost = left.min(count);
            (side.absent, side.why) = (side.absent.saturating_add(lost), Why::Lost);
            count = count.saturating_sub(lost);
            self.account.lost += lost as u64;
            if lost == left {
                self.finish(dir, time, each)?;
            }
        }
        if count > 0 {
            let side = self.side(dir);
            let at = side.at;
            side.search_from(Place::Boundary).lost += count;
            side.search.note_loss();
            side.at = at.saturating_add(side.buffer.len()).saturating_add(count);
            side.buffer = Vec::new();
            self.judge_front(dir, time, &[], each)?;
        }
        Ok(())
    }

    /// Returns or drops a [`Front`] once the stream has reached its end. `next` is the rest of the packet.
    fn judge_front(&mut self, dir: Dir, time: u64, next: &[u8], each: &mut Each<'_>) -> io::Result<()> {
        let (side, judge) = self.side_and_judge(dir);
        let reached = side.at + side.buffer.len();
        let Some(gap) = &mut side.gap else { return Ok(()) };
        let Some(Front { bytes, end }) = gap.front.take_if(|front| front.end <= reached) else { return Ok(()) };
        let is_followed = next.is_empty() || judge.is_another_response(&bytes, next, &Cell::default());
        if end < reached || !is_followed {
            return Ok(());
        }
        let (missing, lost) = (end - gap.from - bytes.len(), gap.lost);
        side.at = gap.from;
        side.gap = None;
        side.buffer = Vec::new();
        self.account.lost += lost as u64;
        self.account.skipped += (missing - lost) as u64;
        self.message(dir, time, &bytes, (missing, if lost > 0 { Why::Lost } else { Why::Limit }), each)
    }

    /// Ends the connection, and passes its incomplete messages to `each`.
    ///
    /// `closed` is the direction that was closed first, and the time.
    pub(super) fn end(mut self, time: u64, closed: Option<(Dir, u64)>, each: &mut Each<'_>) -> io::Result<Outcome> {
        self.settle(Dir::C2s, time, 0, each)?;
        let unfinished = self.left(Dir::C2s).map_or(0, |left| self.c2s.buffer.len() + self.c2s.absent + left);
        self.flush(Dir::C2s, time, each)?;
        self.settle(Dir::S2c, time, 0, each)?;
        // Without the client's first bytes, the capture may lack the broker's, too.
        let foreign = (self.c2s.foreign, self.s2c.foreign.filter(|_| !self.c2s.is_guessed));
        // A response that is cut off does not count as an answer.
        let ending = Ending { closed, is_new: self.is_new, foreign, unfinished };
        let failure = Failure::of(&self.exchange, &ending);
        let received = self.s2c.at + self.s2c.buffer.len() + self.s2c.absent;
        if failure.as_ref().is_some_and(|failure| matches!(failure.cause, Cause::BrokerProtocol(_))) {
            self.account.other += self.s2c.gap.take().map_or(0, |gap| self.s2c.at - gap.from) as u64;
        }
        self.flush(Dir::S2c, time, each)?;
        Ok(Outcome { time, received, failure, ..self.outcome() })
    }

    /// Makes a search decide on the bytes that it has, because the next ones are lost, do not fit, or do not exist.
    pub(super) fn settle(&mut self, dir: Dir, time: u64, lost: usize, each: &mut Each<'_>) -> io::Result<()> {
        if self.side(dir).gap.is_some() {
            let mut buffer = mem::take(&mut self.side(dir).buffer);
            let used = self.read(dir, time, &buffer, End::Cut(lost), each)?;
            self.side(dir).buffer = buffer.split_off(used);
        }
        Ok(())
    }

    /// Returns what is left at the end of a stream.
    fn flush(&mut self, dir: Dir, time: u64, each: &mut Each<'_>) -> io::Result<()> {
        let left = self.left(dir);
        let side = self.side(dir);
        if side.buffer.is_empty() {
            return self.end_gap(dir, time, each);
        }
        side.absent = side.absent.saturating_add(left.unwrap_or(0));
        self.finish(dir, time, each)
    }

    /// Notes that unreadable bytes from the broker may have answered any request that has begun.
    fn excuse(&mut self, dir: Dir) {
        if dir == Dir::S2c {
            self.exchange.excuse(self.c2s.at + self.c2s.buffer.len());
        }
    }

    /// The number of bytes on the heap, besides those that it [holds](Connection::held).
    pub(super) fn state_size(&self) -> usize {
        self.exchange.state_size()
    }

    /// The memory for incomplete messages and requests in flight.
    pub(super) fn held(&self) -> Held {
        let front = self.s2c.front().map_or(0, |front| front.bytes.len());
        let messages = self.c2s.buffer.capacity() + self.s2c.buffer.capacity() + front;
        Held { messages, requests: self.exchange.held() }
    }

    /// Forgets the oldest requests in flight until the rest fit in `room` bytes.
    pub(super) fn trim_requests(&mut self, room: usize) {
        self.exchange.forget_oldest(room);
    }

    fn side(&mut self, dir: Dir) -> &mut Side {
        match dir {
            Dir::C2s => &mut self.c2s,
            Dir::S2c => &mut self.s2c,
        }
    }

    fn kind(&self, dir: Dir) -> FrameKind {
        match dir {
            Dir::C2s => self.exchange.request_kind(),
            Dir::S2c => self.exchange.response_kind(),
        }
    }

    /// The number of bytes to come of the frame at the start of the buffer, if its length is known.
    fn left(&mut self, dir: Dir) -> Option<usize> {
        let kind = self.kind(dir);
        let side = self.side(dir);
        let length = frame::length(&side.buffer, kind, MAX_LENGTH).ok().filter(|_| side.gap.is_none())?;
        let here = side.buffer.len().saturating_add(side.absent);
        Some(frame::PREFIX.saturating_add(length).saturating_sub(here))
    }

    /// Returns the frame in the buffer, whose end is not available.
    fn finish(&mut self, dir: Dir, time: u64, each: &mut Each<'_>) -> io::Result<()> {
        let side = self.side(dir);
        let (bytes, absent, why) = (mem::take(&mut side.buffer), mem::take(&mut side.absent), mem::take(&mut side.why));
        self.message(dir, time, &bytes, (absent, why), each)
    }

    /// Returns the messages at the start of `bytes`, and the number of bytes that are done.
    fn read(&mut self, dir: Dir, time: u64, bytes: &[u8], end: End, each: &mut Each<'_>) -> io::Result<usize> {
        let mut used = 0_usize;
        while let Some(mut rest) = bytes.get(used..).filter(|rest| !rest.is_empty()) {
            self.check_place(dir, rest);
            if let Some(found) = self.search(dir, rest, end) {
                let (Found::Message(skipped) | Found::Front(skipped) | Found::NotBefore(skipped)) = found;
                self.side(dir).at += skipped;
                used += skipped;
                if matches!(found, Found::NotBefore(_)) {
                    self.excuse(dir);
                    break;
                }
                self.resume(dir, time, each)?;
                rest = rest.get(skipped..).unwrap_or_default();
                if let (Dir::S2c, Found::Front(_)) = (dir, found) {
                    self.s2c.keep_front(rest);
                    return Ok(bytes.len());
                }
            }
            match frame::split(rest, self.kind(dir), MAX_LENGTH) {
                Ok((_, next)) => {
                    let (frame, _) = rest.split_at(rest.len().saturating_sub(next.len()));
                    self.message(dir, time, frame, (0, Why::End), each)?;
                    used = used.saturating_add(frame.len());
                }
                Err(error) if error.is_incomplete() => break,
                Err(error) => self.side(dir).search_from(Place::Inside).reason = Some(error.kind),
            }
        }
        Ok(used)
    }

    /// Opens a gap if the next bytes are unlikely to be a frame.
    fn check_place(&mut self, dir: Dir, bytes: &[u8]) {
        let (is_new, is_raw) = (self.is_new, self.kind(dir) == FrameKind::Raw);
        let (side, judge) = self.side_and_judge(dir);
        let is_doubtful = if is_new && side.at == side.preface {
            side.foreign = Protocol::of(bytes);
            // An invalid length opens a gap by itself, with its own error.
            side.foreign.is_some() && frame::length(bytes, judge.kind(), MAX_LENGTH).is_ok()
        } else {
            side.is_guessed && !is_raw && search::is_doubtful(judge, bytes)
        };
        if is_doubtful && side.gap.is_none() {
            side.search_from(Place::Boundary);
        }
    }

    /// Searches for the end of a gap, if there is one.
    fn search(&mut self, dir: Dir, bytes: &[u8], end: End) -> Option<Found> {
        // Each response has its request before it.
        if dir == Dir::S2c && self.s2c.gap.is_some() && self.exchange.unanswered().next().is_none() {
            self.s2c.search.restart(Place::Boundary);
            return Some(Found::NotBefore(bytes.len()));
        }
        let (side, judge) = self.side_and_judge(dir);
        match side.gap.is_some().then(|| side.search.find(judge, bytes, end))? {
            // One beginning does not disprove another.
            Found::Front(_) if side.front().is_some() => {
                side.search.restart(Place::Inside);
                Some(Found::NotBefore(bytes.len()))
            }
            found => Some(found),
        }
    }

    fn side_and_judge(&mut self, dir: Dir) -> (&mut Side, Judge<'_>) {
        match dir {
            Dir::C2s => (&mut self.c2s, Judge::Request),
            Dir::S2c => (&mut self.s2c, Judge::Response(&self.exchange)),
        }
    }

    /// Continues at the message that a search has found.
    fn resume(&mut self, dir: Dir, time: u64, each: &mut Each<'_>) -> io::Result<()> {
        let is_new = self.is_new;
        if !mem::replace(&mut self.is_identified, true) && is_new && self.s2c.at == 0 && self.c2s.at == self.c2s.preface
        {
            // The broker's first byte is still to come.
            self.s2c.gap = None;
        }
        let side = self.side(dir);
        side.is_guessed = !is_new || side.at > side.preface;
        self.end_gap(dir, time, each)
    }

    /// Ends a gap, and reports its bytes.
    fn end_gap(&mut self, dir: Dir, time: u64, each: &mut Each<'_>) -> io::Result<()> {
        let side = self.side(dir);
        let Some(gap) = side.gap.take().filter(|gap| gap.from < side.at) else { return Ok(()) };
        each(Entry {
            dir,
            span: gap.from..side.at,
            bytes: &[],
            missing: gap.lost,
            why: Why::Lost,
            time: Some(time),
            what: What::Skipped { reason: gap.reason },
        })
    }

    /// Returns a message, of which the last bytes may be absent.
    fn message(
        &mut self,
        dir: Dir,
        time: u64,
        bytes: &[u8],
        (missing, why): (usize, Why),
        each: &mut Each<'_>,
    ) -> io::Result<()> {
        let content = bytes.get(frame::PREFIX..).unwrap_or(&[]);
        let at = self.side(dir).at;
        let what = match dir {
            Dir::C2s => self.exchange.request(content, at, Some(time), self.room),
            Dir::S2c => self.exchange.response(content),
        };
        // It may answer a request whose last packet is missing.
        if matches!(what, What::Unmatched { is_unwanted: false, .. }) && !self.c2s.buffer.is_empty() {
            self.excuse(dir);
        }
        if let (What::Request { preamble, .. }, 0) = (&what, missing) {
            if preamble.api_key.has_version(preamble.api_version)
                && !Judge::Request.is_readable(content, &Cell::default())
            {
                self.exchange.mark_invalid(at);
            }
        }
        let end = at.saturating_add(bytes.len());
        self.side(dir).at = end.saturating_add(missing);
        each(Entry { dir, span: at..end, bytes, missing, why, time: Some(time), what })
    }
}

impl Side {
    /// Begins a search at the next byte. Returns the gap, which may be open already.
    fn search_from(&mut self, place: Place) -> &mut Gap {
        self.search.restart(place);
        self.gap.get_or_insert(Gap::new(self.at))
    }

    /// Passes over the beginning of a response, and keeps it in a new gap.
    fn keep_front(&mut self, bytes: &[u8]) {
        let length = frame::length(bytes, FrameKind::Response, MAX_LENGTH).ok();
        let front = length.map(|length| Front { bytes: bytes.to_vec(), end: self.at + frame::PREFIX + length });
        self.search_from(Place::Boundary).front = front;
        self.at += bytes.len();
    }

    fn is_inside_message(&self) -> bool {
        match &self.gap {
            Some(gap) => gap.front.is_some() || self.search.has_convincing_candidate(),
            None => !self.buffer.is_empty(),
        }
    }

    fn front(&self) -> Option<&Front> {
        self.gap.as_ref()?.front.as_ref()
    }

    /// The number of bytes to come before the end of the [`Front`].
    fn left_of_front(&self) -> Option<usize> {
        Some(self.front()?.end.saturating_sub(self.at + self.buffer.len()))
    }
}

impl Gap {
    const fn new(from: usize) -> Self {
        Gap { from, lost: 0, reason: None, front: None }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A SaslAuthenticate message of version 0 with this many bytes of data: the request, or the response.
    fn authenticate(dir: Dir, size: usize) -> Vec<u8> {
        let size_field = u32::try_from(size).unwrap().to_be_bytes();
        let front: &[u8] = if dir == Dir::C2s { b"\0\x24\0\0\0\0\0\x07\0\x01c" } else { b"\0\0\0\x07\0\0\xff\xff" };
        let content = [front, &size_field, &vec![b'x'; size]].concat();
        [&u32::try_from(content.len()).unwrap().to_be_bytes()[..], &content].concat()
    }

    /// What a relay does: it passes on the bytes as they come, and gets each message when its last byte has come.
    #[test]
    fn messages_arrive_in_chunks() {
        let streams = [(Dir::C2s, authenticate(Dir::C2s, 100)), (Dir::S2c, authenticate(Dir::S2c, 300))];
        for size in 1..400 {
            let (mut connection, mut time, mut found) = (Connection::new(0, 0, true), 0, Vec::new());
            for (dir, stream) in &streams {
                for chunk in stream.repeat(3).chunks(size) {
                    time += 1;
                    let mut each = |entry: Entry<'_>| {
                        assert_eq!((entry.bytes, entry.time), (stream.as_slice(), Some(time)));
                        found.push((entry.dir, matches!(entry.what, What::Request { .. } | What::Response { .. })));
                        Ok(())
                    };
                    connection.receive(*dir, time, chunk, Room::FULL, &mut each).unwrap();
                }
            }
            connection.end(time, None, &mut |entry| panic!("{entry:?} is left")).unwrap();
            assert_eq!(found, [[(Dir::C2s, true); 3], [(Dir::S2c, true); 3]].concat());
        }
    }

    /// A message may be larger than the memory for it.
    #[test]
    fn large_messages_are_cut() {
        const ROOM: usize = 10_000;
        let large = authenticate(Dir::C2s, 3_000_000);
        let small = authenticate(Dir::C2s, 10);
        let stream = [large.clone(), small.clone(), large.clone(), small.clone()].concat();
        for size in [700, 1448, 65_536, stream.len()] {
            let (mut connection, mut found) = (Connection::new(0, 0, true), Vec::new());
            for chunk in stream.chunks(size) {
                let mut each = |entry: Entry<'_>| {
                    found.push((entry.span.start, entry.bytes.len(), entry.missing, entry.why));
                    Ok(())
                };
                connection.receive(Dir::C2s, 0, chunk, Room { message: ROOM, ..Room::FULL }, &mut each).unwrap();
                let buffers = connection.held().messages;
                assert!(buffers <= 2 * ROOM, "{buffers} bytes");
            }
            let second = large.len() + small.len();
            let expected = [0, second].map(|at| {
                let cut = (at, ROOM, large.len() - ROOM, Why::Limit);
                [cut, (at + large.len(), small.len(), 0, Why::End)]
            });
            assert_eq!(found, expected.concat(), "chunks of {size}");
        }
    }
}
