//! Tells messages from other bytes.

use kafka_view::frame::{self, FrameKind};
use kafka_view::messages::Message;
use kafka_view::messages::api_versions::ApiVersionsResponseView;
use kafka_view::messages::header::{RequestHeaderView, ResponseHeaderView};
use kafka_view::schema::{Event, FieldType, MessageKind, Value, Walk, skip};
use kafka_view::{ApiKey, DecodeError};
use std::cell::Cell;
use std::ops::RangeInclusive;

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

/// Kafka's error codes, with room for future ones.
const USUAL_ERROR_CODES: RangeInclusive<i64> = -1..=255;

/// The most that a correlation ID grows from one response to the next. Clients count across their connections.
const MAX_ID_STEP: i32 = 256;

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

    /// Whether the beginning of a response has the values of a real one. Nearly any bytes decode as a beginning.
    pub fn has_usual_values(self, content: &[u8], effort: &Cell<usize>) -> bool {
        let (Judge::Response(requests), Some(id)) = (self, correlation_id(content)) else { return false };
        requests.any(id, &mut |api, version| {
            let Ok((_, body)) = ResponseHeaderView::split(content, api, version) else { return true };
            let Some(schema) = Message::of(api, MessageKind::Response).map(Message::schema) else { return true };
            let Ok(walk) = Walk::new(schema, body, answered_version(api, version, body)) else { return true };
            walk.map_while(Result::ok).all(|step| {
                spend(effort, step.end.saturating_sub(step.start) as usize);
                let field_type = step.field.and_then(|field| schema.field(field)).map(|field| field.field_type());
                match step.event {
                    Event::Value(Value::Int(code)) if field_type == Some(FieldType::ErrorCode) => {
                        USUAL_ERROR_CODES.contains(&code)
                    }
                    Event::Value(Value::String(text)) => text.to_str().is_ok_and(|text| !text.contains('\0')),
                    Event::UnknownTag(_) => false,
                    _ => true,
                }
            })
        })
    }

    /// Whether the response with this ID has an unknown API or version.
    pub fn is_undecodable(self, id: i32) -> bool {
        matches!(self, Judge::Response(requests) if requests.any(id, &mut |api, version| !api.has_version(version)))
    }

    /// Whether the bytes after the response with this ID may be more responses, even to requests that were not captured.
    pub fn may_follow(self, id: i32, bytes: &[u8], effort: &Cell<usize>) -> bool {
        let next_id = bytes.get(frame::PREFIX..).and_then(correlation_id);
        let is_in_order = next_id.is_some_and(|next| (1..=MAX_ID_STEP).contains(&next.wrapping_sub(id)));
        (is_in_order && frame::length(bytes, self.kind(), LIKELY_LENGTH).is_ok())
            || self.next(bytes, effort) != Next::Other
    }

    /// Whether `next` begins with the response to another request than `frame` answers. Both include their length.
    pub fn is_another_response(self, frame: &[u8], next: &[u8], effort: &Cell<usize>) -> bool {
        let [content, next_content] = [frame, next].map(|bytes| bytes.get(frame::PREFIX..).unwrap_or_default());
        correlation_id(content) != correlation_id(next_content)
            && self.has_usual_values(next_content, effort)
            && self.next(next, effort) != Next::Other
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
