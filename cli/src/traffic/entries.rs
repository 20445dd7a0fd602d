//! Merges the messages of both directions into one sequence, and matches responses to requests.

use super::entry::{Context, Entry, What, Why};
use super::exchange::{Exchange, unpaired_error};
use super::judge::{Judge, MAX_OF_AN_ID, Requests, correlation_id};
use super::room::Room;
use super::stream::{self, Dir, Piece, PieceKind};
use super::timing::Timing;
use crate::error::Error;
use crate::inspect::budget::Budget;
use crate::limits;
use kafka_view::ApiKey;
use kafka_view::frame::{self, FrameKind};
use kafka_view::in_flight::InFlight;
use kafka_view::messages::header::{RequestHeaderView, RequestPreamble};
use std::cell::Cell;
use std::collections::{HashMap, VecDeque};

/// The APIs and versions of the requests, by correlation id.
type Ids = HashMap<i32, Vec<(ApiKey, i16)>>;

impl Requests for Ids {
    fn any(&self, id: i32, accept: &mut dyn FnMut(ApiKey, i16) -> bool) -> bool {
        self.get(&id).is_some_and(|requests| requests.iter().any(|&(api, version)| accept(api, version)))
    }
}

/// Iterates over the messages of a conversation: in their true order if there is timing, otherwise with each request
/// before its response.
pub struct Conversation<'a> {
    c2s: &'a [u8],
    s2c: &'a [u8],
    timing: Option<Timing>,
    /// The pieces of the client's stream that were not returned yet.
    requests: VecDeque<Piece>,
    /// By correlation id: the APIs and versions of all requests, and the number of requests not returned yet.
    ids: Ids,
    to_come: HashMap<i32, usize>,
    /// The position in the broker's stream, and the next piece there with the kind of frame that it was read as.
    at: usize,
    next_response: Option<(FrameKind, Piece)>,
    exchange: Exchange,
}

impl<'a> Conversation<'a> {
    /// Combines the two streams of a connection.
    ///
    /// # Errors
    /// Fails if the streams are in the wrong order, or have too many requests.
    pub fn new(c2s: &'a [u8], s2c: &'a [u8], timing: Option<Timing>) -> Result<Self, Error> {
        let requests = requests(c2s);
        if requests.len() > limits::REQUESTS.most {
            return Err(Error::input(format_args!("the client's stream exceeds {}", limits::REQUESTS)));
        }
        if are_swapped(c2s, &requests, s2c) {
            return Err(Error::Usage(
                "the requests are in the second stream: are the streams in the wrong order?".to_owned(),
            ));
        }
        let (mut ids, mut to_come) = (Ids::new(), HashMap::new());
        for piece in &requests {
            if let Some(preamble) = preamble(c2s, piece) {
                let of = (preamble.api_key, preamble.api_version);
                // Without a known header version, the response cannot be read.
                if preamble.api_key.request_header_version(preamble.api_version).is_some() {
                    let same: &mut Vec<_> = ids.entry(preamble.correlation_id).or_default();
                    if same.len() < MAX_OF_AN_ID && !same.contains(&of) {
                        same.push(of);
                    }
                }
                let count = to_come.entry(preamble.correlation_id).or_insert(0_usize);
                *count = count.saturating_add(1);
            }
        }
        Ok(Conversation {
            c2s,
            s2c,
            timing,
            requests,
            ids,
            to_come,
            at: 0,
            next_response: None,
            exchange: Exchange::default(),
        })
    }

    /// The requests without a response so far, oldest first.
    pub fn unanswered(&self) -> impl Iterator<Item = (RequestPreamble, &Context)> {
        self.exchange.unanswered()
    }

    /// The number of requests that were forgotten because too many were in flight.
    #[must_use]
    pub const fn forgotten(&self) -> usize {
        self.exchange.forgotten
    }

    /// The error for the responses to forgotten requests.
    pub(super) fn limit_error(&self) -> Option<String> {
        unpaired_error(self.exchange.unpaired)
    }

    /// The requests whose response can be read: correlation id, API and version.
    pub(super) fn known_requests(&self) -> impl Iterator<Item = (i32, ApiKey, i16)> {
        self.ids.iter().flat_map(|(&id, of)| of.iter().map(move |&(api, version)| (id, api, version)))
    }

    pub(super) const fn has_timing(&self) -> bool {
        self.timing.is_some()
    }

    /// The budget for both directions, doubled because a tree decompresses the records a second time.
    pub(crate) fn budget(&self) -> Budget {
        Budget::of(self.c2s.len().saturating_add(self.s2c.len()).saturating_mul(2))
    }

    /// The number of bytes in the direction that has more.
    pub(super) fn longest_stream(&self) -> usize {
        self.c2s.len().max(self.s2c.len())
    }

    /// The bytes of a direction.
    #[must_use]
    pub const fn stream(&self, dir: Dir) -> &'a [u8] {
        match dir {
            Dir::C2s => self.c2s,
            Dir::S2c => self.s2c,
        }
    }

    /// The next piece from the broker. The requests in flight determine which kind of frame it is.
    fn peek_response(&mut self) -> Option<&Piece> {
        let kind = self.exchange.response_kind();
        if self.next_response.as_ref().is_none_or(|(seen_as, _)| *seen_as != kind) {
            let piece = stream::next(self.s2c, self.at, kind, Judge::Response(&self.ids));
            self.next_response = piece.map(|piece| (kind, piece));
        }
        self.next_response.as_ref().map(|(_, piece)| piece)
    }

    /// Whether the next entry comes from the broker.
    fn broker_is_next(&mut self) -> bool {
        let Some(response) = self.peek_response().cloned() else { return false };
        let Some(request) = self.requests.front() else { return true };
        if let Some(timing) = &self.timing {
            return timing.of(Dir::S2c, response.span.end).0 < timing.of(Dir::C2s, request.span.end).0;
        }
        if matches!(response.kind, PieceKind::Skipped { .. }) {
            return true;
        }
        let id = correlation_id(content(self.s2c, &response));
        if self.exchange.response_kind() == FrameKind::Raw {
            // Some mechanisms leave the last token unanswered. The response to the next request follows instead.
            return self.exchange.owed_tokens > 0
                && (id.is_none() || id != preamble(self.c2s, request).map(|of| of.correlation_id));
        }
        let is_in_flight = id.is_some_and(|id| self.exchange.is_in_flight(id));
        // A response too short to contain an id can only be the last one from the broker.
        is_in_flight || id.is_some_and(|id| self.to_come.get(&id).is_none_or(|&count| count == 0))
    }

    /// Counts a request as returned.
    fn has_come(&mut self, content: &[u8]) {
        let id = RequestHeaderView::preamble(content).ok().map(|preamble| preamble.correlation_id);
        if let Some(count) = id.and_then(|id| self.to_come.get_mut(&id)) {
            *count = count.saturating_sub(1);
        }
    }
}

impl<'a> Iterator for Conversation<'a> {
    type Item = Entry<'a>;

    fn next(&mut self) -> Option<Entry<'a>> {
        let (dir, piece, stream) = if self.broker_is_next() {
            let (_, piece) = self.next_response.take()?;
            self.at = piece.span.end;
            self.exchange.hear_broker();
            (Dir::S2c, piece, self.s2c)
        } else {
            (Dir::C2s, self.requests.pop_front()?, self.c2s)
        };
        let time = self.timing.as_ref().and_then(|timing| timing.of(dir, piece.span.end).1);
        let content = content(stream, &piece);
        let missing = if let PieceKind::Cut { missing } = piece.kind { missing } else { 0 };
        let what = match piece.kind {
            PieceKind::Skipped { reason } => What::Skipped { reason },
            _ if dir == Dir::C2s => {
                self.has_come(content);
                self.exchange.request(content, piece.span.start, time, Room::FULL)
            }
            _ => self.exchange.response(content),
        };
        let bytes = stream.get(piece.span.clone()).unwrap_or(&[]);
        Some(Entry { dir, span: piece.span, bytes, missing, why: Why::End, time, what })
    }
}

/// Whether the first stream has no requests, although the second begins with one.
fn are_swapped(first: &[u8], pieces: &VecDeque<Piece>, second: &[u8]) -> bool {
    let is_request = |stream: &[u8], piece: &Piece| Judge::Request.is_message(content(stream, piece), &Cell::default());
    !pieces.iter().any(|piece| is_request(first, piece))
        && requests(second).front().is_some_and(|piece| is_request(second, piece))
}

/// Splits a client's stream into pieces.
fn requests(stream: &[u8]) -> VecDeque<Piece> {
    let (mut pieces, mut at) = (VecDeque::new(), 0);
    // Tracks when SASL tokens follow.
    let mut in_flight = InFlight::<1>::new();
    while let Some(piece) = stream::next(stream, at, in_flight.request_kind(), Judge::Request) {
        if !matches!(piece.kind, PieceKind::Skipped { .. }) {
            in_flight.forget_oldest();
            // A request that is too small is reported later, when it is returned.
            let _ = in_flight.request(content(stream, &piece));
        }
        at = piece.span.end;
        pieces.push_back(piece);
        if pieces.len() > limits::REQUESTS.most {
            break;
        }
    }
    pieces
}

/// The content of a frame, possibly cut off by the end of the stream, or the skipped bytes.
fn content<'a>(stream: &'a [u8], piece: &Piece) -> &'a [u8] {
    let bytes = stream.get(piece.span.clone()).unwrap_or(&[]);
    let prefix = if matches!(piece.kind, PieceKind::Skipped { .. }) { 0 } else { frame::PREFIX };
    bytes.get(prefix..).unwrap_or(&[])
}

/// The API, version and correlation id of a request.
fn preamble(stream: &[u8], piece: &Piece) -> Option<RequestPreamble> {
    let is_frame = !matches!(piece.kind, PieceKind::Skipped { .. });
    is_frame.then(|| RequestHeaderView::preamble(content(stream, piece)).ok()).flatten()
}
