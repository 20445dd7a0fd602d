//! Splits one direction of a connection into frames.
//!
//! In a stream that was captured from its first byte, each length leads to the next frame. If the capture begins inside
//! a message or has gaps, the next frame is found by searching for bytes that decode as a whole message and are
//! followed by others.

use kafka_view::frame::{self, FrameKind};
use kafka_view::messages::{
    Message,
    api_versions::ApiVersionsResponseView,
    header::{RequestHeaderView, RequestPreamble, ResponseHeaderView},
};
use kafka_view::schema::{MessageKind, skip};
use kafka_view::{ApiKey, DecodeError, DecodeErrorKind};
use std::cell::Cell;
use std::collections::HashMap;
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

/// A search may decode this many bytes for each byte of the stream. Most offsets fail after a few bytes, but in a
/// hostile stream each offset may begin what looks like a message until near its end.
const EFFORT_PER_BYTE: usize = 16;

/// A search may always decode this many bytes, even in a short stream.
const MIN_EFFORT: usize = 1 << 20;

/// Brokers refuse larger requests by default (`socket.request.max.bytes`), and responses are rarely larger.
const LIKELY_SIZE: u32 = 100 << 20;

/// The number of bytes that a search through `size` bytes may decode.
pub(super) fn most_effort(size: usize) -> usize {
    size.saturating_mul(EFFORT_PER_BYTE).max(MIN_EFFORT)
}

/// The APIs and versions of the requests, by correlation id.
pub type Ids = HashMap<i32, Vec<(ApiKey, i16)>>;

/// Distinguishes messages from other bytes.
#[derive(Clone, Copy)]
pub enum Judge<'i> {
    /// Identifies a request by its header.
    Request,
    /// Identifies a response by the requests that it may answer.
    Response(&'i Ids),
}

/// This many consecutive frames with plausible lengths cannot be a coincidence.
const CHAIN: usize = 8;

impl Judge<'_> {
    const fn kind(self) -> FrameKind {
        match self {
            Judge::Request => FrameKind::Request,
            Judge::Response(_) => FrameKind::Response,
        }
    }

    /// Whether the content of a frame is exactly one message. Messages may have trailing bytes, but those prove
    /// nothing.
    pub fn is_message(self, content: &[u8]) -> bool {
        self.ends_with(content, &Cell::default())
    }

    /// Like `is_message`, but adds the number of decoded bytes to `effort`.
    fn ends_with(self, content: &[u8], effort: &Cell<usize>) -> bool {
        self.read(content, effort, |read| read == Ok(0))
    }

    /// Whether a frame begins with a message.
    fn is_readable(self, content: &[u8], effort: &Cell<usize>) -> bool {
        self.read(content, effort, |read| read.is_ok())
    }

    /// Whether the content is an incomplete message.
    fn is_front(self, content: &[u8], effort: &Cell<usize>) -> bool {
        let goes_on = |read: Result<usize, DecodeError>| read.is_err_and(|error| error.is_incomplete());
        content.len() < self.kind().min_len() || self.read(content, effort, goes_on)
    }

    /// Whether the bytes begin with a whole message, followed by another one, by the beginning of one, or by nothing.
    pub(super) fn begins_whole(self, bytes: &[u8], effort: &Cell<usize>) -> bool {
        let Ok((content, next)) = frame::split(bytes, self.kind(), usize::MAX) else { return false };
        self.ends_with(content, effort) && Next::of(next, self, effort) != Next::Other
    }

    /// Whether the bytes begin with a whole message, where a message is likely to begin. Some clients write a few bytes too
    /// many.
    pub(super) fn begins_likely(self, bytes: &[u8], effort: &Cell<usize>) -> bool {
        const MAX_TRAILING: usize = 8;
        let content = frame::split(bytes, self.kind(), usize::MAX).map(|(content, _)| content);
        content.is_ok_and(|content| self.read(content, effort, |read| read.is_ok_and(|rest| rest <= MAX_TRAILING)))
    }

    /// Whether more bytes could make these the beginning of a message of at most `limit` bytes.
    pub(super) fn may_begin(self, bytes: &[u8], limit: usize, effort: &Cell<usize>) -> bool {
        let front = bytes.get(frame::PREFIX..).unwrap_or(&[]);
        match frame::length(bytes, self.kind(), limit) {
            Ok(length) if front.len() < self.kind().min_len() => front.len() < length,
            Ok(length) => self.read(front, effort, |read| {
                let needs =
                    |error: DecodeError| error.is_incomplete().then(|| front.len().saturating_add(missing(error)));
                read.err().and_then(needs).is_some_and(|needs| needs <= length)
            }),
            Err(error) => error.is_incomplete(),
        }
    }

    /// Decodes header and body in every possible way until `is_good` accepts the result: an error, or the number of
    /// bytes after the message.
    fn read(self, content: &[u8], effort: &Cell<usize>, is_good: impl Fn(Result<usize, DecodeError>) -> bool) -> bool {
        let body = |api: ApiKey, kind, version, body: &[u8]| {
            spend(effort, content.len().saturating_sub(body.len()));
            match Message::of(api, kind) {
                Some(message) => skip(message.schema(), body, version)
                    .inspect(|&used| spend(effort, used))
                    .map(|used| body.len().saturating_sub(used)),
                None => Ok(body.len()),
            }
        };
        let read =
            |read: Result<usize, DecodeError>| is_good(read.inspect_err(|error| spend(effort, error.offset as usize)));
        match self {
            Judge::Request => read(RequestHeaderView::split(content).and_then(|(header, rest)| {
                body(header.request_api_key, MessageKind::Request, header.request_api_version, rest)
            })),
            Judge::Response(ids) => {
                self.requests(ids, content).iter().any(|&(api, version)| {
                    read(ResponseHeaderView::split(content, api, version).and_then(|(_, rest)| {
                        body(api, MessageKind::Response, answered_version(api, version, rest), rest)
                    }))
                })
            }
        }
    }

    /// The APIs and versions that a response may have.
    fn requests<'i>(self, ids: &'i Ids, content: &[u8]) -> &'i [(ApiKey, i16)] {
        let id = content.first_chunk().map(|id| i32::from_be_bytes(*id));
        id.and_then(|id| ids.get(&id)).map_or(&[], Vec::as_slice)
    }
}

fn spend(effort: &Cell<usize>, bytes: usize) {
    effort.set(effort.get().saturating_add(bytes));
}

/// The version in which a broker answers a request of this version.
fn answered_version(api: ApiKey, version: i16, body: &[u8]) -> i16 {
    if api == ApiKey::API_VERSIONS { ApiVersionsResponseView::answered_version(body, version) } else { version }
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
            if kind == FrameKind::Raw
                || judge.ends_with(content, &effort)
                || Next::of(next, judge, &effort) == Next::Frames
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
            let is_tail = at == 0 && (!is_front || error.missing > LIKELY_SIZE);
            (if is_tail { piece(rest.len(), PieceKind::Skipped { reason: None }) } else { cut }, None)
        }
        Err(error) => (piece(rest.len(), PieceKind::Skipped { reason: Some(error.kind) }), Some(error.kind)),
    };
    let most = most_effort(rest.len());
    effort.set(0);
    let begins = |at: &usize| rest.get(*at..).is_some_and(|rest| judge.begins_whole(rest, &effort));
    let found = (1..rest.len()).take_while(|_| effort.get() <= most).find(begins);
    Some(found.map_or(doubtful, |len| piece(len, PieceKind::Skipped { reason })))
}

fn missing(error: DecodeError) -> usize {
    usize::try_from(error.missing).unwrap_or(usize::MAX)
}

/// Whether the bytes begin with the first request of a client that is newer than this program: ApiVersions in an unknown
/// version.
pub(super) fn begins_newer(bytes: &[u8]) -> bool {
    let content = frame::split(bytes, FrameKind::Request, usize::MAX).map(|(content, _)| content);
    content.and_then(RequestHeaderView::preamble).is_ok_and(|RequestPreamble { api_key, api_version, .. }| {
        api_key == ApiKey::API_VERSIONS && api_version > 0 && api_key.request_header_version(api_version).is_none()
    })
}

/// What follows a frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Next {
    /// More frames, or the end of the stream.
    Frames,
    /// Possibly the beginning of another frame. This counts only if the frame before it is certain.
    Front,
    /// Something else.
    Other,
}

impl Next {
    fn of(mut bytes: &[u8], judge: Judge<'_>, effort: &Cell<usize>) -> Self {
        for _ in 0..CHAIN {
            if bytes.len() < frame::PREFIX {
                return Next::Frames;
            }
            match frame::split(bytes, judge.kind(), usize::MAX) {
                Ok((content, _)) if judge.is_readable(content, effort) => return Next::Frames,
                Ok((_, rest)) => bytes = rest,
                Err(error) => {
                    let front = bytes.get(frame::PREFIX..).unwrap_or(&[]);
                    let is_front = error.is_incomplete() && judge.is_front(front, effort);
                    return if is_front { Next::Front } else { Next::Other };
                }
            }
        }
        Next::Frames
    }
}
