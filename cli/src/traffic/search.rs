//! Finds the next message in a stream that begins inside a message, has a gap, or may be another protocol.
//!
//! Every offset is tried. A message counts once it is whole and valid, because the beginning of one proves little: the
//! zeros in a batch header read as a huge Produce v0 request. Incomplete messages are therefore only candidates, and the
//! search continues past them. A candidate is accepted only if its end will never arrive and its header is convincing.

use super::judge::{Judge, LIKELY_LENGTH, MAX_LENGTH, Next, correlation_id};
use kafka_view::ApiKey;
use kafka_view::frame::{self, FrameKind, PREFIX};
use kafka_view::messages::header::{RequestHeaderView, RequestPreamble};
use std::cell::Cell;
use std::mem;

/// A search may decode this many bytes for each byte of the stream. Most offsets fail after a few bytes, but in a
/// hostile stream each offset may begin what looks like a message until near its end.
const EFFORT_PER_BYTE: usize = 16;

/// A search may always decode this many bytes, even in a short stream.
const MIN_EFFORT: usize = 1 << 20;

/// Maximum number of incomplete messages to keep track of.
const MAX_CANDIDATES: usize = 16;

/// The longest message to wait for if its header is not convincing: twice the default `max.request.size`.
const MAX_DOUBTFUL: usize = 2 << 20;

/// The longest client ID that counts as evidence.
const MAX_NAME: usize = 255;

/// The length of the shortest Produce request with a record.
const MIN_PRODUCE: usize = 61;

/// A search through bytes that may still be arriving.
#[derive(Default)]
pub struct Search {
    /// The kind of place at which the bytes begin.
    place: Place,
    /// The number of offsets in the bytes that were tried.
    tried: usize,
    /// The number of bytes that the stream has had, which limits the effort of all its searches.
    received: usize,
    /// The number of bytes that the last call kept. The latest packet begins after them.
    kept: usize,
    /// Whether the stream has lost bytes. Each loss is another chance for other bytes to look like a message.
    is_lossy: bool,
    candidates: Vec<Candidate>,
    /// The number of bytes decoded so far.
    effort: Cell<usize>,
    has_given_up: bool,
}

/// How likely a message is to begin at an offset, most likely first.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd)]
pub enum Place {
    /// The first byte of a connection: certain, unless it is another protocol.
    Opening,
    /// The first captured byte, the first after a gap, or the first after a frame: likely.
    #[default]
    Boundary,
    /// The first byte of a later packet.
    Packet,
    /// Any other offset.
    Inside,
}

/// What follows the bytes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum End {
    /// More may arrive.
    Open,
    /// No more are available. This many were lost, if that is the reason.
    Cut(usize),
}

/// The result of a search so far.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Found {
    /// A message begins at this offset.
    Message(usize),
    /// A message whose end is not available begins at this offset.
    Front(usize),
    /// No message begins before this offset. The next call must pass the bytes from there on.
    NotBefore(usize),
}

/// An offset at which a message may begin.
struct Candidate {
    at: usize,
    place: Place,
    /// The number of bytes from `at` that justify another look.
    due: usize,
    /// Whether it is accepted if its end never arrives.
    is_convincing: bool,
}

enum Verdict {
    Yes,
    No,
    Wait { due: usize, is_convincing: bool },
}

impl Search {
    pub fn new(place: Place) -> Self {
        Search { place, ..Search::default() }
    }

    /// Begins another search in the same stream.
    pub fn restart(&mut self, place: Place) {
        let Search { received, is_lossy, has_given_up, .. } = *self;
        *self = Search { received, is_lossy, has_given_up, effort: self.effort.clone(), ..Search::new(place) };
    }

    /// Asks for more evidence from now on, because the stream has lost bytes.
    pub fn note_loss(&mut self) {
        self.is_lossy = true;
    }

    /// Whether the search waits for the end of a likely message.
    pub fn has_convincing_candidate(&self) -> bool {
        self.candidates.iter().any(|candidate| candidate.is_convincing)
    }

    /// Whether the search has passed over offsets because it had used up its effort, or had too many likely messages.
    pub const fn has_given_up(&self) -> bool {
        self.has_given_up
    }

    /// Allows more effort, because the stream has grown.
    pub fn earn(&mut self, count: usize) {
        self.received = self.received.saturating_add(count);
    }

    /// Searches the bytes that the last call did not rule out, followed by those that have arrived since.
    pub fn find(&mut self, judge: Judge<'_>, bytes: &[u8], end: End) -> Found {
        for candidate in mem::take(&mut self.candidates) {
            if end == End::Open && bytes.len() < candidate.at + candidate.due {
                self.candidates.push(candidate);
            } else if self.try_offset(judge, bytes, candidate.at, candidate.place, end) {
                return Found::Message(candidate.at);
            }
        }
        let max_effort = self.received.max(bytes.len()).saturating_mul(EFFORT_PER_BYTE).max(MIN_EFFORT);
        let shortest = PREFIX + judge.kind().min_len();
        for (at, header) in bytes.windows(shortest).enumerate().skip(self.tried) {
            // This rules out nearly all offsets in text, and in encrypted or compressed data.
            if at > 0 && header.first().is_some_and(|&high| usize::from(high) > LIKELY_LENGTH >> 24) {
                continue;
            }
            if self.effort.get() > max_effort {
                self.has_given_up = true;
                break;
            }
            let place = match at {
                0 => self.place,
                _ if at == self.kept => Place::Packet,
                _ => Place::Inside,
            };
            if self.try_offset(judge, bytes, at, place, end) {
                return Found::Message(at);
            }
        }
        (self.tried, self.kept) = (bytes.len().saturating_sub(shortest - 1), bytes.len());
        if end == End::Open {
            return self.rule_out(self.candidates.first().map_or(self.tried, |first| first.at));
        }
        // A response has too little in its header to be trusted in the middle of a packet.
        let is_placed = |candidate: &Candidate| matches!(judge, Judge::Request) || candidate.place < Place::Inside;
        match mem::take(&mut self.candidates).iter().find(|candidate| candidate.is_convincing && is_placed(candidate)) {
            Some(candidate) => Found::Front(candidate.at),
            None => self.rule_out(bytes.len()),
        }
    }

    fn rule_out(&mut self, count: usize) -> Found {
        if count > 0 {
            self.place = Place::Inside;
        }
        self.tried = self.tried.saturating_sub(count);
        self.kept -= count;
        self.candidates.iter_mut().for_each(|candidate| candidate.at -= count);
        Found::NotBefore(count)
    }

    /// Returns whether a message begins at an offset. Adds a candidate if it takes more bytes to tell.
    fn try_offset(&mut self, judge: Judge<'_>, bytes: &[u8], at: usize, place: Place, end: End) -> bool {
        let limit = if place == Place::Opening { MAX_LENGTH } else { LIKELY_LENGTH };
        let Some(frame) = bytes.get(at..).and_then(|rest| Frame::of(rest, judge.kind(), limit)) else { return false };
        let verdict = match judge {
            Judge::Request => self.judge_request(&frame, place, end),
            Judge::Response(_) => self.judge_response(judge, &frame, place),
        };
        if let Verdict::Wait { due, is_convincing } = verdict {
            if self.candidates.len() == MAX_CANDIDATES {
                // The first candidate stays, because all others may be its records.
                let weak = self.candidates.iter().skip(1).position(|candidate| !candidate.is_convincing);
                self.candidates.remove(1 + weak.unwrap_or(0));
                self.has_given_up |= weak.is_none();
            }
            self.candidates.push(Candidate { at, place, due, is_convincing });
        }
        matches!(verdict, Verdict::Yes)
    }

    fn judge_request(&self, frame: &Frame<'_>, place: Place, end: End) -> Verdict {
        let (judge, effort) = (Judge::Request, &self.effort);
        let Some(header) = Header::of(frame).filter(|header| header.is_known() || place <= Place::Boundary) else {
            return Verdict::No;
        };
        // A damaged or oversized first request is what the user is looking for.
        if place == Place::Opening && header.is_plausible() {
            return Verdict::Yes;
        }
        // A response with a small correlation ID reads as a Produce request, with a topic for its client ID.
        let is_produce = header.preamble.api_key == ApiKey::PRODUCE;
        let is_too_short = is_produce && frame.length() < MIN_PRODUCE;
        if frame.missing > 0 {
            let is_named = matches!(header.client, Client::Named | Client::PartlyNamed) && !is_too_short;
            let is_valid = || judge.may_complete(frame.content, frame.missing, effort);
            return if place <= Place::Boundary {
                let ends_with_gap = end == End::Cut(frame.missing) && (!is_produce || header.client == Client::Null);
                frame.wait((is_named || ends_with_gap) && is_valid())
            } else if (is_named || header.client == Client::Missing || frame.length() <= MAX_DOUBTFUL) && is_valid() {
                frame.wait(is_named && !header.is_zeros())
            } else {
                Verdict::No
            };
        }
        let is_valid = || judge.is_padded_message(frame.content, effort);
        match (header.client, place) {
            (Client::Named, Place::Packet | Place::Inside) => {
                (is_valid() && judge.next(frame.next, effort) != Next::Other).into()
            }
            (Client::Named, _) => ((frame.next.is_empty() && header.is_usual() && !is_produce) || is_valid()).into(),
            _ if is_too_short => Verdict::No,
            (_, Place::Packet | Place::Inside) => self.judge_anonymous(frame, &header, place, end),
            _ => (is_valid() || (header.is_newer_client() && frame.next.is_empty())).into(),
        }
    }

    /// Judges a whole request without a client ID. Tables of small numbers have those by chance, so it must fill its
    /// packets, or its successor must fit, too.
    fn judge_anonymous(&self, frame: &Frame<'_>, header: &Header, place: Place, end: End) -> Verdict {
        let (judge, effort) = (Judge::Request, &self.effort);
        if self.candidates.iter().any(|outer| outer.is_convincing) || !judge.is_message(frame.content, effort) {
            return Verdict::No;
        }
        if frame.next.len() < PREFIX + judge.kind().min_len() {
            return match end {
                _ if frame.next.is_empty() && place == Place::Packet => Verdict::Yes,
                End::Open => Verdict::Wait { due: 0, is_convincing: false },
                End::Cut(_) => (header.client == Client::Null || (frame.next.is_empty() && header.is_usual())).into(),
            };
        }
        let Some(next) = Frame::of(frame.next, judge.kind(), LIKELY_LENGTH) else { return Verdict::No };
        let Some(Header { preamble, client }) = Header::of(&next) else { return Verdict::No };
        let step = preamble.correlation_id.wrapping_sub(header.preamble.correlation_id);
        let is_in_order = (0..256).contains(&step) && (step > 0 || header.client == Client::Null);
        let is_valid = || match next.missing {
            0 => judge.is_message(next.content, effort),
            missing => judge.may_complete(next.content, missing, effort),
        };
        (is_in_order && [header.client, Client::Missing].contains(&client) && is_valid()).into()
    }

    fn judge_response(&self, judge: Judge<'_>, frame: &Frame<'_>, place: Place) -> Verdict {
        /// Smaller numbers are too common in any message to identify a response.
        const DISTINCT_ID: i32 = 256;
        /// This many valid bytes make up for a small ID.
        const LONG_FRONT: usize = 1 << 12;
        let effort = &self.effort;
        let Some(id) = expected_id(judge, frame) else { return Verdict::No };
        if frame.missing > 0 {
            let is_convincing = place != Place::Inside || id >= DISTINCT_ID || frame.content.len() >= LONG_FRONT;
            let is_valid = judge.may_complete(frame.content, frame.missing, effort);
            if is_valid {
                frame.wait(is_convincing && judge.has_usual_values(frame.content, effort))
            } else {
                Verdict::No
            }
        } else if place > Place::Boundary {
            (judge.is_message(frame.content, effort) && judge.may_follow(id, frame.next, effort)).into()
        } else {
            // The length and the leader epoch of a batch read as the length and the ID of an invalid response.
            let may_be_invalid = frame.next.is_empty() && (!self.is_lossy || judge.is_undecodable(id));
            (may_be_invalid || judge.is_padded_message(frame.content, effort)).into()
        }
    }
}

impl From<bool> for Verdict {
    fn from(is_message: bool) -> Self {
        if is_message { Verdict::Yes } else { Verdict::No }
    }
}

/// Whether the frame at the start of `bytes` suggests that an earlier search chose the wrong offset.
pub fn is_doubtful(judge: Judge<'_>, bytes: &[u8]) -> bool {
    let Some(frame) = Frame::of(bytes, judge.kind(), MAX_LENGTH) else { return false };
    frame.content.len() >= judge.kind().min_len()
        && match judge {
            Judge::Request => Header::of(&frame).is_none_or(|header| !header.is_plausible() && !header.is_usual()),
            Judge::Response(_) => frame.length() > MAX_DOUBTFUL && expected_id(judge, &frame).is_none(),
        }
}

/// The correlation ID of a response, if a request has it.
fn expected_id(judge: Judge<'_>, frame: &Frame<'_>) -> Option<i32> {
    let Judge::Response(requests) = judge else { return None };
    correlation_id(frame.content).filter(|&id| requests.any(id, &mut |_, _| true))
}

/// Bytes that are read as a frame, which may be incomplete.
struct Frame<'a> {
    content: &'a [u8],
    missing: usize,
    next: &'a [u8],
}

impl<'a> Frame<'a> {
    fn of(bytes: &'a [u8], kind: FrameKind, limit: usize) -> Option<Self> {
        let (length, rest) = (frame::length(bytes, kind, limit).ok()?, bytes.get(PREFIX..)?);
        let (content, next) = rest.split_at(length.min(rest.len()));
        Some(Frame { content, missing: length - content.len(), next })
    }

    fn length(&self) -> usize {
        self.content.len() + self.missing
    }

    /// Waits for more of the header, or for twice the bytes, which keeps the total effort linear.
    fn wait(&self, is_convincing: bool) -> Verdict {
        let more = if self.content.len() <= MAX_NAME { 1 } else { self.content.len().min(self.missing) };
        Verdict::Wait { due: PREFIX + self.content.len() + more, is_convincing }
    }
}

/// The evidence in a request header.
struct Header {
    preamble: RequestPreamble,
    client: Client,
}

/// What is in the place of the client ID.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Client {
    /// Printable text.
    Named,
    /// Printable text whose end is missing.
    PartlyNamed,
    Null,
    Empty,
    /// Too few bytes to tell.
    Missing,
    Other,
}

impl Header {
    fn of(frame: &Frame<'_>) -> Option<Self> {
        // Vendors use large API keys, but no negative ones, and no large versions.
        let [0..0x80, _, 0, _, _, _, _, _, rest @ ..] = frame.content else { return None };
        let client = match rest.split_first_chunk().map(|(len, text)| (usize::from(u16::from_be_bytes(*len)), text)) {
            None => Client::Missing,
            Some((0xffff, _)) => Client::Null,
            Some((0, _)) => Client::Empty,
            Some((len, text)) if len > MAX_NAME.min(text.len() + frame.missing) => Client::Other,
            Some((len, text)) if !text.iter().take(len).all(|byte| matches!(byte, b' '..=b'~')) => Client::Other,
            Some((len, text)) if text.len() >= len => Client::Named,
            Some((_, [] | [_])) => Client::Missing,
            Some(_) => Client::PartlyNamed,
        };
        Some(Header { preamble: RequestHeaderView::preamble(frame.content).ok()?, client })
    }

    fn is_known(&self) -> bool {
        self.preamble.api_key.has_version(self.preamble.api_version)
    }

    /// Whether API and version are four zero bytes, which any binary data has.
    fn is_zeros(&self) -> bool {
        (self.preamble.api_key, self.preamble.api_version) == (ApiKey::PRODUCE, 0)
    }

    /// Whether this is the first request of a client that is newer than this program.
    fn is_newer_client(&self) -> bool {
        self.preamble.api_key == ApiKey::API_VERSIONS && !self.is_known()
    }

    /// Whether the API and version suggest a request.
    fn is_usual(&self) -> bool {
        (self.is_known() && !self.is_zeros()) || self.is_newer_client()
    }

    /// Whether the header alone identifies a request, where one is expected.
    fn is_plausible(&self) -> bool {
        self.client == Client::Named || (matches!(self.client, Client::Null | Client::Empty) && self.is_usual())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A stream that causes one search after another must not get a new allowance for each.
    #[test]
    fn searches_share_their_effort() {
        let request = [&b"\0\x01\0\x0f\0\x24\0\0\0\0\0\x07\0\x01c\0\x01\0\0"[..], &[b'x'; 1 << 16]].concat();
        let is_found = |search: &mut Search| {
            search.restart(Place::Inside);
            search.find(Judge::Request, &request, End::Open) == Found::Message(0)
        };
        let mut search = Search::default();
        assert_eq!((0..100).filter(|_| is_found(&mut search)).count(), EFFORT_PER_BYTE + 1);
        assert!(search.has_given_up());
        search.earn(2 * request.len());
        assert!(is_found(&mut search));
    }

    #[test]
    fn dropping_a_convincing_candidate_is_giving_up() {
        // The beginning of a SaslAuthenticate request with 64 KiB of data.
        let front = b"\0\x01\0\x11\0\x24\0\0\x7f\x7f\x7f\x7f\0\x03app\0\x01\0\0xxxxxxxxxxxxxxxx";
        for (fronts, has_given_up) in [(MAX_CANDIDATES - 4, false), (MAX_CANDIDATES + 1, true)] {
            let mut search = Search::new(Place::Inside);
            search.find(Judge::Request, &front.repeat(fronts), End::Open);
            assert_eq!(search.has_given_up(), has_given_up, "{fronts} candidates");
        }
    }
}
