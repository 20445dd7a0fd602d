//! Signs that a leader has moved.

use crate::fields;
use kafka_view::frame;
use kafka_view::messages::Message;
use kafka_view::schema::{ChunkedSelect, Entity, MessageKind, Value};
use kafka_view::{ApiKey, DecodeError, ErrorCode};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// Counts the signs that the cluster has changed. Each one ends the cached answers of all listeners.
#[derive(Clone, Default)]
pub struct Changes(Arc<AtomicU64>);

impl Changes {
    /// Looks at an error code after the start of a response. Metadata itself brings its client up to date.
    pub fn inspect_late(&self, api: ApiKey, code: Value<'_>) {
        let Value::Int(code) = code else { return };
        if api != ApiKey::METADATA && i16::try_from(code).is_ok_and(|code| is_about_leader(ErrorCode(code))) {
            self.note();
        }
    }

    pub fn note(&self) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }

    pub(super) fn count(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }

    /// Looks for signs in what has arrived of a response. Returns its first error.
    pub fn inspect(&self, api: ApiKey, version: i16, content: &[u8]) -> Option<ErrorCode> {
        let mut errors = fields::errors(api, version, content).peekable();
        let first = errors.peek().copied();
        if changes_metadata(api) || errors.any(|code| is_sign(api, code)) {
            self.note();
        }
        first
    }
}

/// Looks for signs in a response that streams, where an error may follow megabytes of records.
pub struct LateErrors {
    api: ApiKey,
    select: ChunkedSelect,
}

impl LateErrors {
    /// Starts on the first bytes of a frame. `None` for Metadata, which itself brings its client up to date.
    pub fn new(api: ApiKey, version: i16, start: &[u8]) -> Option<Box<Self>> {
        let message = Message::of(api, MessageKind::Response).filter(|_| api != ApiKey::METADATA)?;
        let body_len = frame::response_preamble(start, api, version, usize::MAX).ok()?.body_len;
        let select = ChunkedSelect::new(message.schema(), body_len, version, &[Entity::ErrorCode]).ok()?;
        Some(Box::new(LateErrors { api, select }))
    }

    /// Works like [`ChunkedSelect::read`], but stops nothing. An unreadable response counts as a sign.
    pub fn scan(&mut self, received: &[u8], left: usize, changes: &Changes) -> usize {
        let cleared = self.select.read(received, left, |code| {
            changes.inspect_late(self.api, code.value);
            Ok::<(), DecodeError>(())
        });
        cleared.inspect_err(|_| changes.note()).unwrap_or(left)
    }
}

fn changes_metadata(api: ApiKey) -> bool {
    matches!(
        api,
        ApiKey::CREATE_TOPICS
            | ApiKey::CREATE_PARTITIONS
            | ApiKey::DELETE_TOPICS
            | ApiKey::ELECT_LEADERS
            | ApiKey::ALTER_PARTITION_REASSIGNMENTS
            | ApiKey::UNREGISTER_BROKER
            | ApiKey::UPDATE_FEATURES
    )
}

fn is_sign(api: ApiKey, code: ErrorCode) -> bool {
    // Clients often ask for the metadata of missing topics.
    let is_missing = matches!(code, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION | ErrorCode::UNKNOWN_TOPIC_ID);
    is_about_leader(code) && !(api == ApiKey::METADATA && is_missing)
}

/// Whether clients ask for new metadata after this error.
fn is_about_leader(code: ErrorCode) -> bool {
    matches!(
        code,
        ErrorCode::NOT_LEADER_OR_FOLLOWER
            | ErrorCode::LEADER_NOT_AVAILABLE
            | ErrorCode::REPLICA_NOT_AVAILABLE
            | ErrorCode::BROKER_NOT_AVAILABLE
            | ErrorCode::LISTENER_NOT_FOUND
            | ErrorCode::NETWORK_EXCEPTION
            | ErrorCode::FENCED_LEADER_EPOCH
            | ErrorCode::UNKNOWN_LEADER_EPOCH
            | ErrorCode::OFFSET_NOT_AVAILABLE
            | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
            | ErrorCode::UNKNOWN_TOPIC_ID
            | ErrorCode::INCONSISTENT_TOPIC_ID
            | ErrorCode::FETCH_SESSION_TOPIC_ID_ERROR
            | ErrorCode::NOT_COORDINATOR
            | ErrorCode::NOT_CONTROLLER
            | ErrorCode::KAFKA_STORAGE_ERROR
            | ErrorCode::REBOOTSTRAP_REQUIRED
    )
}
