//! Tells messages from other bytes.

use kafka_view::frame::{self, FrameKind};
use kafka_view::messages::Message;
use kafka_view::messages::api_versions::ApiVersionsResponseView;
use kafka_view::messages::header::{RequestHeaderView, ResponseHeaderView};
use kafka_view::schema::{MessageKind, skip};
use kafka_view::{ApiKey, DecodeError};
use std::cell::Cell;

/// The longest plausible message. Kafka refuses requests above 100 MiB by default, and no response comes near
/// this size, so a larger length means that the bytes are not a message.
pub const MAX_LENGTH: usize = 1 << 30;

/// Brokers refuse larger requests by default (`socket.request.max.bytes`), and responses are rarely larger.
pub const LIKELY_LENGTH: usize = 100 << 20;

/// Maximum number of APIs and versions to try for a response whose correlation id several requests share. Real clients
/// need one or two.
pub const MAX_OF_AN_ID: usize = 64;

/// Some clients write a few bytes after a body.
const MAX_TRAILING: usize = 8;

/// This many consecutive frames with plausible lengths cannot be a coincidence.
const CHAIN: usize = 8;

/// The requests that a response may answer.
pub trait Requests {
    /// Whether `accept` accepts the API and version of a request with this correlation ID.
    fn any(&self, id: i32, accept: &mut dyn FnMut(ApiKey, i16) -> bool) -> bool;
}

/// Distinguishes messages from other bytes. Its methods add the number of bytes that they decode to `effort`.
#[derive(Clone, Copy)]
pub enum Judge<'i> {
    /// Identifies a request by its header.
    Request,
    /// Identifies a response by the requests that it may answer.
    Response(&'i dyn Requests),
}

impl Judge<'_> {
    pub const fn kind(self) -> FrameKind {
        match self {
            Judge::Request => FrameKind::Request,
            Judge::Response(_) => FrameKind::Response,
        }
    }

    /// Whether the content of a frame is exactly one message. Messages may have trailing bytes, but those prove
    /// nothing.
    pub fn is_message(self, content: &[u8], effort: &Cell<usize>) -> bool {
        self.read(content, effort, |read| read == Ok(0))
    }

    /// Like `is_message`, but allows the few trailing bytes that real clients write.
    pub fn is_padded_message(self, content: &[u8], effort: &Cell<usize>) -> bool {
        self.read(content, effort, |read| read.is_ok_and(|rest| rest <= MAX_TRAILING))
    }

    /// Whether a frame begins with a message.
    pub fn is_readable(self, content: &[u8], effort: &Cell<usize>) -> bool {
        self.read(content, effort, |read| read.is_ok())
    }

    /// Whether the content is an incomplete message.
    pub fn is_front(self, content: &[u8], effort: &Cell<usize>) -> bool {
        let goes_on = |read: Result<usize, DecodeError>| read.is_err_and(|error| error.is_incomplete());
        content.len() < self.kind().min_len() || self.read(content, effort, goes_on)
    }

    /// Whether `more` bytes could complete this content.
    pub fn may_complete(self, content: &[u8], more: usize, effort: &Cell<usize>) -> bool {
        self.read(content, effort, |read| match read {
            Ok(rest) => rest.saturating_add(more) <= MAX_TRAILING,
            Err(error) => error.is_incomplete() && error.missing as usize <= more,
        })
    }

    /// Classifies the bytes after a frame.
    pub fn next(self, mut bytes: &[u8], effort: &Cell<usize>) -> Next {
        for _ in 0..CHAIN {
            if bytes.len() < frame::PREFIX {
                return Next::Frames;
            }
            match frame::split(bytes, self.kind(), usize::MAX) {
                Ok((content, _)) if self.is_readable(content, effort) => return Next::Frames,
                Ok((_, rest)) => bytes = rest,
                Err(error) => {
                    let front = bytes.get(frame::PREFIX..).unwrap_or(&[]);
                    let is_front = error.is_incomplete()
                        && (self.is_front(front, effort) || self.may_complete(front, error.missing as usize, effort));
                    return if is_front { Next::Front } else { Next::Other };
                }
            }
        }
        Next::Frames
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
            Judge::Response(requests) => correlation_id(content).is_some_and(|id| {
                requests.any(id, &mut |api, version| {
                    read(ResponseHeaderView::split(content, api, version).and_then(|(_, rest)| {
                        body(api, MessageKind::Response, answered_version(api, version, rest), rest)
                    }))
                })
            }),
        }
    }
}

/// What follows a frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Next {
    /// More frames, or the end of the stream.
    Frames,
    /// Possibly the beginning of another frame. This counts only if the frame before it is certain.
    Front,
    /// Something else.
    Other,
}

/// The correlation ID of a response.
pub fn correlation_id(content: &[u8]) -> Option<i32> {
    content.first_chunk().map(|id| i32::from_be_bytes(*id))
}

/// The version in which a broker answers a request of this version.
pub fn answered_version(api: ApiKey, version: i16, body: &[u8]) -> i16 {
    if api == ApiKey::API_VERSIONS { ApiVersionsResponseView::answered_version(body, version) } else { version }
}

fn spend(effort: &Cell<usize>, bytes: usize) {
    effort.set(effort.get().saturating_add(bytes));
}
