//! Puts the TCP segments of one direction into order.
//!
//! A hole is filled by a retransmission, unless the receiver has already acknowledged those bytes. Then the capture has
//! missed them.

use super::segment::{Segment, distance};
use std::borrow::Cow;
use std::collections::BTreeMap;

/// The time to wait for a retransmission if the capture has no acknowledgments, in microseconds.
const MAX_WAIT: u64 = 3_000_000;

/// The memory that a waiting segment takes besides its bytes.
const OVERHEAD: usize = 128;

/// One direction of a connection. Offsets count from the beginning of the connection or of the capture.
#[derive(Default)]
pub struct Reassembly {
    /// The sequence number of offset 0.
    base: Option<u32>,
    /// Whether the capture has the SYN.
    pub is_new: bool,
    /// Whether the capture has any segment.
    pub is_captured: bool,
    /// The offset of the next byte to pass on.
    next: i64,
    /// The lowest offset of a captured byte. It is negative if bytes from before the capture were retransmitted.
    lowest: i64,
    /// The highest offset that the sender has reached, and the highest that the receiver has acknowledged.
    sent: i64,
    acked: Option<i64>,
    /// The offset of the FIN.
    end: Option<i64>,
    /// The time at which the bytes before `next` were complete.
    time: u64,
    /// Segments after a hole, by their offsets and captured sizes.
    early: BTreeMap<(i64, usize), Piece<'static>>,
    /// The number of bytes in memory.
    pub held: usize,
}

/// The next piece of a stream.
pub struct Piece<'a> {
    pub time: u64,
    pub bytes: Cow<'a, [u8]>,
    /// The number of bytes after them that were not captured.
    pub lost: usize,
}

impl Reassembly {
    /// Takes a segment. Returns its new bytes if they are the next ones.
    pub fn add<'a>(&mut self, segment: &Segment<'a>) -> Option<Piece<'a>> {
        self.is_captured = true;
        // A reset may have any sequence number, and its payload is not part of the stream.
        if segment.rst {
            return None;
        }
        let at = self.offset(segment.start());
        let end = at + segment.size() as i64;
        self.is_new |= segment.syn;
        self.sent = self.sent.max(end);
        if segment.fin {
            self.end = Some(end);
        }
        if segment.size() == 0 {
            return None;
        }
        if !self.is_new {
            self.lowest = self.lowest.min(at);
        }
        let &Segment { time, payload, cut: lost, .. } = segment;
        if at <= self.next {
            return self.advance(at, Piece { time, bytes: payload.into(), lost });
        }
        self.early.entry((at, payload.len())).or_insert_with(|| {
            self.held += OVERHEAD + payload.len();
            Piece { time, bytes: payload.to_vec().into(), lost }
        });
        None
    }

    /// Takes an acknowledgment. If the capture has no earlier bytes, the stream begins there.
    pub fn acknowledge(&mut self, ack: u32) {
        self.acked = Some(self.offset(ack)).max(self.acked);
    }

    /// Returns the next piece from the waiting segments. Waits for a hole to be filled, unless that is hopeless or
    /// `cannot_wait` is set.
    pub fn take(&mut self, now: u64, cannot_wait: bool) -> Option<Piece<'static>> {
        loop {
            let first = self.early.first_entry()?;
            let ((at, _), time) = (*first.key(), first.get().time);
            if at > self.next {
                let is_lost = self.acked.map_or(now.saturating_sub(time) > MAX_WAIT, |acked| acked >= at);
                return if is_lost || cannot_wait { self.lose_until(at, time) } else { None };
            }
            let piece = first.remove();
            self.held -= OVERHEAD + piece.bytes.len();
            if self.early.is_empty() {
                // An empty tree keeps its root.
                self.early = BTreeMap::new();
            }
            if let Some(piece) = self.advance(at, piece) {
                return Some(piece);
            }
        }
    }

    /// Returns the loss of the bytes that were sent after the last captured one.
    pub fn take_tail(&mut self, now: u64) -> Option<Piece<'static>> {
        let reached = self.sent.max(self.acked.unwrap_or(0));
        // A single missing sequence number is a FIN that was not captured.
        self.lose_until(self.end.or((reached > self.next + 1).then_some(reached))?, now)
    }

    /// Whether the sender has finished, and all its bytes were passed on.
    pub fn has_ended(&self) -> bool {
        self.end.is_some_and(|end| self.next >= end)
    }

    /// Whether the receiver has acknowledged a FIN that the capture lacks.
    pub fn has_unseen_fin(&self) -> bool {
        self.end.is_none() && self.acked == Some(self.sent + 1)
    }

    /// Whether a segment opens another connection.
    pub fn is_replaced_by(&self, segment: &Segment<'_>) -> bool {
        segment.syn && self.base.is_some_and(|base| base != segment.start())
    }

    /// The number of bytes that were passed on, including lost ones.
    pub fn passed(&self) -> u64 {
        self.next.unsigned_abs()
    }

    /// The number of bytes that came too late to be passed on, because they belong before offset 0.
    pub fn late(&self) -> u64 {
        self.lowest.unsigned_abs()
    }

    fn offset(&mut self, seq: u32) -> i64 {
        let next = self.base.get_or_insert(seq).wrapping_add(u32::try_from(self.next & 0xffff_ffff).unwrap_or(0));
        self.next + distance(next, seq)
    }

    fn lose_until(&mut self, end: i64, time: u64) -> Option<Piece<'static>> {
        self.advance(self.next, Piece { time, bytes: Cow::default(), lost: usize::try_from(end - self.next).ok()? })
    }

    /// Moves past a piece at offset `at`, and returns the part of it that is new.
    fn advance<'a>(&mut self, at: i64, mut piece: Piece<'a>) -> Option<Piece<'a>> {
        let old = usize::try_from(self.next - at).ok()?;
        let new = (piece.bytes.len() + piece.lost).checked_sub(old).filter(|&new| new > 0)?;
        if old > 0 {
            piece.bytes = piece.bytes.get(old..).unwrap_or_default().to_vec().into();
        }
        self.next += new as i64;
        self.time = self.time.max(piece.time);
        Some(Piece { time: self.time, lost: piece.lost.min(new), ..piece })
    }
}
