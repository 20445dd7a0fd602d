//! Validates a message that arrives in chunks, and finds its selected fields.

use super::entity::{Entities, Entity};
use super::remaining::Remaining;
use super::selector::{Found, Selector};
use super::step_reader::StepReader;
use super::{Schema, Selected};
use crate::error::{DecodeError, DecodeErrorKind, clamp};
use crate::wire::Reader;

/// Validates a message of any size while it arrives, and finds the same fields as [`Select`](super::Select).
///
/// It tells a proxy which bytes are *cleared* for forwarding. The last byte is cleared only if the whole message is valid, and a
/// broker discards a frame that is cut short. So a proxy can refuse a request at any point, by closing the connection.
///
/// A selected value and a known tagged field must each fit into the caller's buffer. Records and other skipped bytes are cleared
/// as soon as their length is known, so they need not pass through that buffer.
///
/// JoinGroup and SyncGroup carry topic names inside bytes. To see those, also select
/// [`ConsumerSubscription`](Entity::ConsumerSubscription) and [`ConsumerAssignment`](Entity::ConsumerAssignment), and decode them.
///
/// ```
/// use kafka_view::schema::{ChunkedSelect, Entity, Selected, Value};
/// use kafka_view::{Encode, messages::metadata::MetadataRequest};
///
/// let body = b"\0\0\0\x02\0\x06orders\0\x06secret";
/// let mut select = ChunkedSelect::new(MetadataRequest::SCHEMA, body.len(), 1, &[Entity::TopicName])?;
///
/// fn guard(topic: Selected<'_>) -> Result<(), Box<dyn std::error::Error>> {
///     if topic.value == Value::from("secret") { Err("forbidden topic".into()) } else { Ok(()) }
/// }
/// assert_eq!(select.read(&body[..15], body.len(), guard)?, 12);
/// assert!(select.read(&body[12..], body.len() - 12, guard).is_err());
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone)]
pub struct ChunkedSelect {
    selector: Selector,
    version: i16,
    is_flexible: bool,
    len: usize,
    /// The number of bytes after the selector's place.
    unread: usize,
    error: Option<DecodeError>,
}

impl ChunkedSelect {
    /// Starts on a message body of `len` bytes. Any bytes after the message count as part of it, and are ignored, as in Kafka.
    ///
    /// # Errors
    /// [`UnsupportedVersion`](DecodeErrorKind::UnsupportedVersion).
    pub fn new(schema: &'static Schema, len: usize, version: i16, entities: &[Entity]) -> Result<Self, DecodeError> {
        let entities = Entities::of(entities);
        Self::with_candidates(schema, len, version, entities, entities.with_refused().with_typed_names())
    }

    pub(crate) fn with_candidates(
        schema: &'static Schema,
        len: usize,
        version: i16,
        entities: Entities,
        candidates: Entities,
    ) -> Result<Self, DecodeError> {
        let r = schema.reader(&[], version)?;
        let selector = Selector::new(schema, &r, entities, candidates);
        Ok(ChunkedSelect { selector, version, is_flexible: r.flexible, len, unread: len, error: None })
    }

    /// Continues reading in `received`, which starts `left` bytes before the end of the body, and calls `visit` once for each selected field.
    ///
    /// Returns how many bytes are cleared, counted from the start of `received`. That may be more bytes than `received` has.
    /// `received` may start with the header or with bytes that were cleared earlier, and may end with bytes of the next frame.
    ///
    /// # Errors
    /// The errors of [`skip`](super::skip), with offsets in the body. [`InvalidLength`](DecodeErrorKind::InvalidLength) if the
    /// message does not end within its length, or if bytes before `received` were never cleared.
    /// [`UnselectedTopicId`](DecodeErrorKind::UnselectedTopicId) for a topic that a rule on [names](Entity::TopicName) would miss.
    /// The first error of `visit`, which thereby refuses the message. After any error, no more bytes are cleared, and later
    /// calls fail too.
    pub fn read<'a, E: From<DecodeError>>(
        &mut self,
        received: &'a [u8],
        left: usize,
        mut visit: impl FnMut(Selected<'a>) -> Result<(), E>,
    ) -> Result<usize, E> {
        if !self.is_complete() {
            let mut verdict = Ok(());
            self.resume(received, left, &mut |selector, source| {
                let mut found = Found::NOTHING;
                while verdict.is_ok() && selector.find_next(source, &mut found) {
                    verdict = Selected::of(&found).map_or(Ok(()), &mut visit);
                }
            })?;
            verdict.inspect_err(|_| self.cut_off())?;
        }
        Ok(if self.is_complete() { left } else { left.saturating_sub(self.unread) })
    }

    /// Makes the message end, invalid, at the selector's place.
    fn cut_off(&mut self) {
        let offset = self.len.saturating_sub(self.unread);
        self.error.get_or_insert(DecodeError::new(DecodeErrorKind::InvalidLength, offset));
    }

    /// Whether the message is valid, and all of its bytes are cleared.
    #[must_use]
    pub fn is_complete(&self) -> bool {
        self.selector.has_ended()
    }

    /// Counts the fields with one of these entities that come after the cleared bytes. Null values count, too.
    #[must_use]
    pub fn remaining(&self, entities: &[Entity]) -> Remaining {
        self.remaining_of(Entities::of(entities))
    }

    pub(crate) fn remaining_of(&self, entities: Entities) -> Remaining {
        self.selector.remaining(self.version, entities)
    }

    pub(crate) const fn unread(&self) -> usize {
        self.unread
    }

    pub(crate) fn selector(&self) -> &Selector {
        &self.selector
    }

    /// Lets `read` move the selector through `received`, and keeps the place where it stops. Positions count from `received`.
    pub(crate) fn resume<'a>(
        &mut self,
        received: &'a [u8],
        left: usize,
        read: &mut dyn FnMut(&mut Selector, &mut StepReader<'a>),
    ) -> Result<(), DecodeError> {
        // A reader marks its failure with a position above `isize::MAX`.
        if left < self.unread || isize::try_from(left).is_err() {
            self.cut_off();
        }
        if let Some(error) = self.error {
            return Err(error);
        }
        let received = received.get(..left).unwrap_or(received);
        let reader = Reader::new(received, self.version, self.is_flexible);
        let mut source = StepReader::chunk(reader, left.saturating_sub(self.unread), left);
        read(&mut self.selector, &mut source);
        debug_assert!(source.position() <= left, "a step ended after the message");
        self.unread = left.saturating_sub(source.position());

        let Err(error) = self.selector.check(&source) else { return Ok(()) };
        let offset = if error.is_incomplete() {
            let needed = received.len().saturating_add(error.missing as usize);
            if needed <= left && self.unread > 0 {
                return Ok(());
            }
            self.len
        } else {
            self.len.saturating_add(error.offset as usize).saturating_sub(left)
        };
        Err(*self.error.insert(DecodeError { offset: clamp(offset), ..error.closed() }))
    }
}

show!(ChunkedSelect, |select| { unread, version });
