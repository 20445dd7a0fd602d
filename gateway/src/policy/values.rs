//! Guards the values of a request while it streams.

use super::guard::{Allowed, Denied, Verdict};
use crate::config::Listener;
use kafka_view::frame::PREFIX;
use kafka_view::messages::Message;
use kafka_view::messages::header::RequestHeaderView;
use kafka_view::schema::Entity::{self, *};
use kafka_view::schema::{ChunkedSelect, MessageKind, Schema, Value};
use kafka_view::{ApiKey, DecodeError, DecodeErrorKind, ErrorCode};
use std::sync::LazyLock;

/// The names that may get a tenant's prefix.
pub const PREFIXED: &[Entity] = &[TopicName, GroupId, TransactionalId, CoordinatorKey, ConfigResource];

/// The other fields that must have arrived before a tenant's request is admitted.
const IDS_AND_PATTERNS: &[Entity] = &[TopicId, BrokerId, ProducerId, ClusterId, TopicPattern, TransactionalIdPattern];

/// What guards see of a request.
pub static GUARDED: LazyLock<Vec<Entity>> = LazyLock::new(|| [Entity::STRINGS, IDS_AND_PATTERNS].concat());

/// Validates a request of any size, and tells which bytes may go upstream.
///
/// It clears the last byte only if the whole request is valid, and [`ValueGuard`] allows each value.
pub struct RequestValidator {
    select: ChunkedSelect,
    values: ValueGuard,
}

impl RequestValidator {
    /// Starts on a frame of `len` bytes. `content` is what has arrived after its length.
    pub fn new(content: &[u8], len: usize, values: ValueGuard) -> Result<Self, Denied> {
        let (header, schema, body) = split(content)?;
        values.guard(OtherString, header.client_id.map_or(Value::Null, Value::String))?;
        let body_len = len - PREFIX - (content.len() - body.len());
        let select = ChunkedSelect::new(schema, body_len, header.request_api_version, &GUARDED)?;
        Ok(RequestValidator { select, values })
    }

    /// Returns how many of the frame's last `left` bytes are cleared. `received` starts with the first of them.
    pub fn clear(&mut self, received: &[u8], left: usize) -> Result<usize, Denied> {
        self.select.read(received, left, |field| self.values.guard(field.entity, field.value).map(|Allowed| ()))
    }

    /// Whether the last byte is cleared.
    pub fn is_done(&self) -> bool {
        self.select.is_complete()
    }

    /// Whether the unread part of the request may have a name or an ID.
    pub fn expects_names(&self) -> bool {
        self.expects(PREFIXED) || self.expects(IDS_AND_PATTERNS)
    }

    pub fn expects(&self, entities: &[Entity]) -> bool {
        !self.select.remaining(entities).is_zero()
    }
}

/// The guard for the single values of a request, which works while the request streams.
pub struct ValueGuard {
    refuses_followers: bool,
    /// The length of the tenant's prefix.
    prefix: usize,
}

impl ValueGuard {
    pub fn new(listener: &Listener, api: ApiKey) -> Self {
        let refuses_followers = api == ApiKey::FETCH && (listener.prefix.is_some() || listener.read_only);
        ValueGuard { refuses_followers, prefix: listener.prefix.as_ref().map_or(0, String::len) }
    }

    pub fn guard(&self, entity: Entity, value: Value<'_>) -> Verdict {
        /// The replica IDs of an ordinary consumer and of a debugging one.
        const CONSUMERS: [i64; 2] = [-1, -2];
        let ValueGuard { refuses_followers, prefix } = *self;
        match (entity, value) {
            // A follower's Fetch reports a replica's progress, which moves the high watermark.
            (BrokerId, Value::Int(id)) if refuses_followers && !CONSUMERS.contains(&id) => {
                Err(Denied::Refused(ErrorCode::CLUSTER_AUTHORIZATION_FAILED))
            }
            (_, Value::String(text)) => {
                // A broker ID as text is the name of a configuration resource.
                let is_name = PREFIXED.contains(&entity) || entity == BrokerId;
                guard_length(if is_name { prefix } else { 0 }, text.as_bytes())
            }
            _ => Ok(Allowed),
        }
    }
}

/// Refuses a string that Kafka could not write again, because it replaces invalid UTF-8 with U+FFFD, which has three bytes. One such
/// string in a group or transaction makes ListGroups or ListTransactions fail for everyone.
fn guard_length(prefix: usize, text: &[u8]) -> Verdict {
    let replaced = |invalid: &[u8]| if invalid.is_empty() { 0 } else { char::REPLACEMENT_CHARACTER.len_utf8() };
    let len: usize = text.utf8_chunks().map(|chunk| chunk.valid().len() + replaced(chunk.invalid())).sum();
    i16::try_from(prefix + len).map(|_| Allowed).map_err(|_| Denied::Refused(ErrorCode::INVALID_REQUEST))
}

/// The header, schema and body of a request in a known version.
pub(super) fn split(content: &[u8]) -> Result<(RequestHeaderView<'_>, &'static Schema, &[u8]), DecodeError> {
    const UNKNOWN: DecodeError = DecodeError { kind: DecodeErrorKind::UnsupportedVersion, offset: 0, missing: 0 };
    let (header, body) = RequestHeaderView::split(content)?;
    let schema = Message::of(header.request_api_key, MessageKind::Request).map(Message::schema);
    Ok((header, schema.filter(|schema| schema.has_version(header.request_api_version)).ok_or(UNKNOWN)?, body))
}

#[cfg(test)]
mod tests;
