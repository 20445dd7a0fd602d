//! Splits one direction of a connection into frames.
//!
//! In a stream that was captured from its first byte, each length leads to the next frame. If the capture begins inside
//! a message or has gaps, a search finds the next frame.

use super::judge::{Judge, LIKELY_LENGTH, Next};
use super::search::{End, Found, Place, Search};
use kafka_view::frame::{self, FrameKind};
use kafka_view::{DecodeError, DecodeErrorKind};
use std::cell::Cell;
use std::fmt;
use std::ops::Range;

/// The direction of a stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Dir {
    /// From the client to the broker.
    C2s,
    /// From the broker to the client.
    S2c,
}

impl fmt::Display for Dir {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if *self == Dir::C2s { "c2s" } else { "s2c" })
    }
}

/// A piece of a stream: a frame, or bytes that do not belong to one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Piece {
    /// Its bytes in the stream, including the length prefix of a frame.
    pub span: Range<usize>,
    /// The kind of piece.
    pub kind: PieceKind,
}

/// The kind of a [`Piece`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PieceKind {
    /// A frame.
    Frame,
    /// The beginning of a frame that is cut off by the end of the stream.
    Cut {
        /// The minimum number of missing bytes.
        missing: usize,
    },
    /// Bytes that do not belong to a frame, up to the next one.
    Skipped {
        /// The error, if they begin with an invalid frame length.
        reason: Option<DecodeErrorKind>,
    },
}

/// Returns the piece that begins at offset `at`, or `None` at the end of the stream.
#[must_use]
pub fn next(stream: &[u8], at: usize, kind: FrameKind, judge: Judge<'_>) -> Option<Piece> {
    let rest = stream.get(at..).filter(|rest| !rest.is_empty())?;
    let piece = |len: usize, kind| Piece { span: at..at.saturating_add(len), kind };
    let effort = Cell::default();
    // A doubtful first frame is used only if the search finds nothing better.
    let (doubtful, reason) = match frame::split(rest, kind, usize::MAX) {
        Ok((content, next)) => {
            let frame = piece(rest.len().saturating_sub(next.len()), PieceKind::Frame);
            // SASL tokens cannot be checked.
            if kind == FrameKind::Raw || judge.is_message(content, &effort) || judge.next(next, &effort) == Next::Frames
            {
                return Some(frame);
            }
            (frame, None)
        }
        Err(error) if error.is_incomplete() => {
            let cut = piece(rest.len(), PieceKind::Cut { missing: missing(error) });
            let front = rest.get(frame::PREFIX..).unwrap_or(&[]);
            let is_front = kind == FrameKind::Raw || judge.is_front(front, &effort);
            if is_front && (at > 0 || kind == FrameKind::Raw) {
                return Some(cut);
            }
            // At the start of a stream, these bytes may be the tail of a message.
            let is_tail = at == 0 && (!is_front || missing(error) > LIKELY_LENGTH);
            (if is_tail { piece(rest.len(), PieceKind::Skipped { reason: None }) } else { cut }, None)
        }
        Err(error) => (piece(rest.len(), PieceKind::Skipped { reason: Some(error.kind) }), Some(error.kind)),
    };
    Some(match Search::new(Place::Inside).find(judge, rest.get(1..)?, End::Cut(0)) {
        Found::Message(offset) => piece(1 + offset, PieceKind::Skipped { reason }),
        Found::Front(_) | Found::NotBefore(_) => doubtful,
    })
}

fn missing(error: DecodeError) -> usize {
    usize::try_from(error.missing).unwrap_or(usize::MAX)
}
