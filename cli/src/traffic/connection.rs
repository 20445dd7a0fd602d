//! Reads the two streams of a connection while they arrive, in bounded memory.

use super::entry::{Entry, What, Why};
use super::exchange::Exchange;
use super::stream::{self, Dir, Judge, most_effort};
use kafka_view::DecodeErrorKind;
use kafka_view::frame::{self, FrameKind};
use std::cell::Cell;
use std::{io, mem};

/// The longest message that is believed. Kafka refuses requests above 100 MiB by default, and no response comes near
/// this size, so a larger length means that the bytes are no message.
pub const MAX_LENGTH: usize = 1 << 30;

/// Maximum number of bytes to decode of one message.
pub const MAX_OF_MESSAGE: usize = 64 << 20;

/// Maximum number of bytes to hold of all connections. If there are more, messages are cut.
pub const MAX_OF_ALL: usize = 256 << 20;

/// A search believes the beginning of a message if this many bytes of it are valid.
const BELIEVED: usize = 1 << 12;

/// Each direction may hold this many bytes of a message, however little room there is.
const MIN_ROOM: usize = BELIEVED;

/// A buffer above this capacity is freed when it is empty.
const KEPT: usize = 1 << 18;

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
}

/// One direction of a connection.
#[derive(Default)]
struct Side {
    /// The offset in the stream of the first byte in `buffer`.
    at: usize,
    /// The bytes that were received but not returned yet. Without a search, they begin with a frame.
    buffer: Vec<u8>,
    /// The number of bytes after `buffer` that belong to the same frame and are not available, and why.
    absent: usize,
    why: Why,
    /// The search for the next frame, if its place is unknown.
    search: Option<Search>,
}

/// A search for the next frame.
struct Search {
    /// The offset in the stream at which it began.
    from: usize,
    /// The number of lost bytes since then.
    lost: usize,
    /// The error, if it began with an invalid frame length.
    reason: Option<DecodeErrorKind>,
    /// The number of bytes decoded so far.
    effort: Cell<usize>,
}

impl Connection {
    /// Creates a connection whose next bytes are at these offsets of their streams. A request begins with the next byte
    /// from the client. If `is_new`, a response begins with the next byte from the broker.
    #[must_use]
    pub fn new(c2s: usize, s2c: usize, is_new: bool) -> Self {
        let side = |at| Side { at, ..Side::default() };
        let search = (!is_new).then(|| Search::new(s2c, None));
        Connection { exchange: Exchange::default(), c2s: side(c2s), s2c: Side { search, ..side(s2c) } }
    }

    /// Whether the bytes of a packet begin with a request, or `None` if it takes more bytes to tell. `is_cut` means that the
    /// capture has no more.
    #[must_use]
    pub fn begins_with(bytes: &[u8], is_cut: bool) -> Option<bool> {
        let (judge, effort) = (Judge::Request, Cell::default());
        if judge.begins_likely(bytes, &effort) || stream::begins_newer(bytes) {
            return Some(true);
        }
        if !judge.may_begin(bytes, MAX_LENGTH, &effort) {
            return Some(false);
        }
        let least = frame::PREFIX.saturating_add(FrameKind::Request.min_len());
        (is_cut || bytes.len() >= BELIEVED).then_some(bytes.len() > least)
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
    /// Holds at most `room` bytes of a message. If it is longer, its entry has only the first ones.
    ///
    /// # Errors
    /// Fails if `each` fails.
    pub fn receive(
        &mut self,
        dir: Dir,
        time: u64,
        mut bytes: &[u8],
        room: usize,
        each: &mut Each<'_>,
    ) -> io::Result<()> {
        while !bytes.is_empty() {
            let left = self.left(dir);
            let side = self.side(dir);
            let is_full = side.buffer.len() >= room.max(MIN_ROOM);
            if let Some(left) = left.filter(|_| side.absent > 0 || is_full) {
                // The rest of this message is only counted.
                let (passed, rest) = bytes.split_at(left.min(bytes.len()));
                (side.absent, bytes) = (side.absent.saturating_add(passed.len()), rest);
                side.why = if side.why == Why::Lost { Why::Lost } else { Why::Limit };
                if passed.len() == left {
                    self.finish(dir, time, each)?;
                }
                continue;
            }
            let free = room.max(MIN_ROOM).saturating_sub(side.buffer.len()).max(1);
            let (now, rest) = bytes.split_at(free.min(bytes.len()));
            let mut buffer = mem::take(&mut side.buffer);
            // Whole messages need not be copied.
            if buffer.is_empty() {
                let used = self.read(dir, time, now, each)?;
                buffer.extend_from_slice(now.get(used..).unwrap_or(&[]));
            } else {
                buffer.extend_from_slice(now);
                let used = self.read(dir, time, &buffer, each)?;
                buffer.drain(..used.min(buffer.len()));
            }
            if !buffer.is_empty() || buffer.capacity() <= KEPT {
                self.side(dir).buffer = buffer;
            }
            bytes = rest;
        }
        Ok(())
    }

    /// Passes over bytes that were not captured.
    ///
    /// # Errors
    /// Fails if `each` fails.
    pub fn lose(&mut self, dir: Dir, time: u64, mut count: usize, each: &mut Each<'_>) -> io::Result<()> {
        // The search may have found the beginning of a message, with its end still to come.
        let is_front = self.side(dir).search.is_some() && self.has_front(dir);
        if is_front {
            self.end_search(dir, time, each)?;
        }
        if let Some(left) = self.left(dir) {
            let side = self.side(dir);
            let lost = left.min(count);
            (side.absent, side.why) = (side.absent.saturating_add(lost), Why::Lost);
            count = count.saturating_sub(lost);
            if lost == left {
                self.finish(dir, time, each)?;
            }
        }
        if count > 0 {
            let side = self.side(dir);
            let at = side.at;
            let search = side.search.get_or_insert_with(|| Search::new(at, None));
            search.lost = search.lost.saturating_add(count);
            side.at = at.saturating_add(side.buffer.len()).saturating_add(count);
            side.buffer.clear();
        }
        Ok(())
    }

    /// Ends the connection. Returns messages that are incomplete.
    ///
    /// # Errors
    /// Fails if `each` fails.
    pub fn close(mut self, time: u64, each: &mut Each<'_>) -> io::Result<()> {
        for dir in [Dir::C2s, Dir::S2c] {
            let left = self.left(dir);
            let side = self.side(dir);
            if side.search.is_some() {
                side.at = side.at.saturating_add(side.buffer.len());
                self.end_search(dir, time, each)?;
            } else if !side.buffer.is_empty() {
                side.absent = side.absent.saturating_add(left.unwrap_or(0));
                self.finish(dir, time, each)?;
            }
        }
        Ok(())
    }

    /// The number of bytes in memory.
    #[must_use]
    pub fn held(&self) -> usize {
        self.c2s.buffer.capacity().saturating_add(self.s2c.buffer.capacity())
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
        let length = frame::length(&side.buffer, kind, MAX_LENGTH).ok().filter(|_| side.search.is_none())?;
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
    fn read(&mut self, dir: Dir, time: u64, bytes: &[u8], each: &mut Each<'_>) -> io::Result<usize> {
        let mut used = 0_usize;
        while let Some(rest) = bytes.get(used..).filter(|rest| !rest.is_empty()) {
            if self.side(dir).search.is_some() {
                let (skipped, is_found) = self.search(dir, rest);
                let side = self.side(dir);
                (side.at, used) = (side.at.saturating_add(skipped), used.saturating_add(skipped));
                if !is_found {
                    break;
                }
                self.end_search(dir, time, each)?;
                continue;
            }
            match frame::split(rest, self.kind(dir), MAX_LENGTH) {
                Ok((_, next)) => {
                    let (frame, _) = rest.split_at(rest.len().saturating_sub(next.len()));
                    self.message(dir, time, frame, (0, Why::End), each)?;
                    used = used.saturating_add(frame.len());
                }
                Err(error) if error.is_incomplete() => break,
                Err(error) => {
                    let side = self.side(dir);
                    side.search = Some(Search::new(side.at, Some(error.kind)));
                }
            }
        }
        Ok(used)
    }

    /// Searches for the beginning of a message. Returns its offset, or the number of bytes that are not part of one.
    fn search(&mut self, dir: Dir, bytes: &[u8]) -> (usize, bool) {
        let ids = if dir == Dir::S2c { self.exchange.ids() } else { Default::default() };
        let judge = if dir == Dir::S2c { Judge::Response(&ids) } else { Judge::Request };
        let side = self.side(dir);
        let Some(search) = &side.search else { return (0, true) };
        let searched = side.at.saturating_add(bytes.len()).saturating_sub(search.from);
        // Each response has its request before it.
        if dir == Dir::S2c && ids.is_empty() {
            return (bytes.len(), false);
        }
        // After a loss, the next packet usually begins with a message.
        if side.at == search.from.saturating_add(search.lost) && judge.begins_likely(bytes, &search.effort) {
            return (0, true);
        }
        for at in 0..bytes.len() {
            let rest = bytes.get(at..).unwrap_or(&[]);
            if judge.begins_whole(rest, &search.effort) {
                return (at, true);
            }
            if judge.may_begin(rest, MAX_LENGTH, &search.effort) {
                return (at, rest.len() >= BELIEVED);
            }
            if search.effort.get() > most_effort(searched) {
                break;
            }
        }
        (bytes.len(), false)
    }

    /// Whether the buffer begins with a message whose end is missing, according to a search.
    fn has_front(&mut self, dir: Dir) -> bool {
        let least = frame::PREFIX.saturating_add(self.kind(dir).min_len());
        // What a search left in the buffer may begin a message.
        self.side(dir).buffer.len() >= least
    }

    /// Ends a search, and reports the skipped bytes.
    fn end_search(&mut self, dir: Dir, time: u64, each: &mut Each<'_>) -> io::Result<()> {
        let side = self.side(dir);
        let Some(search) = side.search.take().filter(|search| search.from < side.at) else { return Ok(()) };
        each(Entry {
            dir,
            span: search.from..side.at,
            bytes: &[],
            missing: search.lost,
            why: Why::Lost,
            time: Some(time),
            what: What::Skipped { reason: search.reason },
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
            Dir::C2s => self.exchange.request(content, at, Some(time)),
            Dir::S2c => self.exchange.response(content),
        };
        let end = at.saturating_add(bytes.len());
        self.side(dir).at = end.saturating_add(missing);
        each(Entry { dir, span: at..end, bytes, missing, why, time: Some(time), what })
    }
}

impl Search {
    fn new(from: usize, reason: Option<DecodeErrorKind>) -> Self {
        Search { from, lost: 0, reason, effort: Cell::default() }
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
                    connection.receive(*dir, time, chunk, usize::MAX, &mut each).unwrap();
                }
            }
            connection.close(time, &mut |entry| panic!("{entry:?} is left")).unwrap();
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
                connection.receive(Dir::C2s, 0, chunk, ROOM, &mut each).unwrap();
                assert!(connection.held() <= 2 * ROOM, "{} bytes", connection.held());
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
