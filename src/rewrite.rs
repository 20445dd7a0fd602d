//! Changes any message on its way: names, IDs and addresses, in every API and version.
//!
//! A proxy selects fields by what they identify, and a closure changes them. This works for every message, without code for each.
//! Everything else is copied byte for byte: unknown tagged fields, long varints, bytes after the message. So a
//! tagged field that this crate does not know yet passes unchanged, even if it holds a name.
//!
//! ```
//! use kafka_view::{Encode, Str, messages::metadata::*, rewrite::Rewriter, schema::{Entity, Value}};
//!
//! // Puts "tenant." before the names of topics, groups and transactions.
//! let mut rewriter = Rewriter::new(Entity::RENAMING, |field| {
//!     if let Value::String(name) = field.value() {
//!         field.replace_pieces(&[b"tenant.", name.as_bytes()]);
//!     }
//! });
//!
//! let topics = [MetadataRequestTopic { name: Some("orders".into()), ..Default::default() }];
//! let request = MetadataRequest { topics: Some((&topics).into()), ..Default::default() };
//! let (mut body, mut out) = ([0; 64], [0; 64]);
//! let len = request.encode(12, &mut body)?;
//! let changed = rewriter.message(MetadataRequest::SCHEMA, 12, &body[..len], &mut out)?;
//!
//! let topics = [MetadataRequestTopic { name: Some("tenant.orders".into()), ..Default::default() }];
//! let expected = MetadataRequest { topics: Some((&topics).into()), ..Default::default() };
//! let len = expected.encode(12, &mut body)?;
//! assert_eq!(changed.map(|len| &out[..len]), Some(&body[..len])); // `None`: forward the original
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! Every proxy also has to replace the addresses of brokers ([`Field::address`]), and keep clients to versions that it can read
//! ([`narrow_api_versions`], [`refuse_api_versions`]). A [`Relay`](crate::relay::Relay) does both for you.

mod address;
mod draft;
mod editor;
mod frame_head;
mod in_chunks;
mod padded;
mod padding;
mod pass;
mod versions;

pub use address::Address;
pub use editor::{Array, Editor, Field};
pub use in_chunks::{ChunkedRewrite, Piece};
pub use padded::PaddedRewrite;
pub use versions::{mask_api_versions, narrow_api_versions, refuse_api_versions};

use crate::ApiKey;
use crate::error::{DecodeError, EncodeError};
use crate::frame::PREFIX;
use crate::messages::Message;
use crate::messages::header::{RequestHeaderView, ResponseHeaderView};
use crate::schema::{Entities, Entity, MessageKind, Schema};
use crate::show::padded;
use crate::wire::Buffer;
#[cfg(feature = "alloc")]
use crate::wire::append_with;
#[cfg(feature = "alloc")]
use alloc::vec::Vec;
use core::fmt;
use draft::Draft;
use pass::Pass;

/// Changes the selected fields of messages.
///
/// The [module](self) has an example. An editor is called once for each selected field, in wire order.
///
/// To rename topics, select [`Entity::RENAMING`]. A rule on [`Entity::TopicName`] fails for a message that identifies a topic by its
/// ID, unless the selection says how to treat IDs.
pub struct Rewriter<E> {
    entities: Entities,
    editor: E,
}

impl<F: FnMut(&mut Field<'_, '_>)> Rewriter<F> {
    /// Calls `edit` for each field that identifies one of these entities.
    pub fn new(entities: &[Entity], edit: F) -> Self {
        Self::with_editor(entities, edit)
    }
}

impl<E: Editor> Rewriter<E> {
    /// Calls an [`Editor`] for each field that identifies one of these entities.
    pub fn with_editor(entities: &[Entity], editor: E) -> Self {
        Rewriter { entities: Entities::of(entities), editor }
    }

    /// The editor.
    pub fn editor(&mut self) -> &mut E {
        &mut self.editor
    }

    /// Changes a message body, and writes it into `out`. Returns its length, or `None` if nothing was changed: forward the
    /// original then. Bytes after the message are copied, too.
    ///
    /// # Errors
    /// An invalid message, or a change that does not fit its field or the message. If `out` is too small, the error has the size that it
    /// needs, and the editor sees all fields again in the next try. The size is exact, unless elements were left out: then it can be a
    /// few bytes more than the length of the changed message.
    pub fn message(
        &mut self,
        schema: &'static Schema,
        version: i16,
        body: &[u8],
        out: &mut [u8],
    ) -> Result<Option<usize>, RewriteError> {
        self.write_message(schema, version, body, Buffer::Fixed(out))
    }

    /// Changes a request, and writes it into `out`, ready to send: with its header, and with its length in front. `frame` is the
    /// content of a frame, as [`frame::split`](crate::frame::split) returns it.
    ///
    /// # Errors
    /// Those of [`message`](Self::message) for the header and the body. A frame that ends too early is
    /// [`InvalidLength`](crate::DecodeErrorKind::InvalidLength), because more bytes cannot help. An unknown API or version is
    /// [`UnsupportedVersion`](crate::DecodeErrorKind::UnsupportedVersion); only ApiVersions passes in any version.
    pub fn request(&mut self, frame: &[u8], out: &mut [u8]) -> Result<Option<usize>, RewriteError> {
        self.write_request(frame, Buffer::Fixed(out))
    }

    /// Changes a response, as [`request`](Self::request) changes a request. Pass the API and the version that
    /// [`InFlight::response`](crate::in_flight::InFlight::response) returns.
    ///
    /// # Errors
    /// The errors of [`request`](Self::request).
    pub fn response(
        &mut self,
        api_key: ApiKey,
        version: i16,
        frame: &[u8],
        out: &mut [u8],
    ) -> Result<Option<usize>, RewriteError> {
        self.write_response(api_key, version, frame, Buffer::Fixed(out))
    }

    fn write_message(
        &mut self,
        schema: &'static Schema,
        version: i16,
        body: &[u8],
        out: Buffer<'_>,
    ) -> Result<Option<usize>, RewriteError> {
        let mut draft = Draft::new(body, out, 0);
        Pass::new(&mut self.editor, &mut draft, schema, version, self.entities).run(0, body)?;
        Ok(draft.finish()?)
    }

    fn write_request(&mut self, frame: &[u8], out: Buffer<'_>) -> Result<Option<usize>, RewriteError> {
        let (header, body) = RequestHeaderView::split(frame).map_err(DecodeError::closed)?;
        let (api_key, version) = (header.request_api_key, header.request_api_version);
        self.frame(frame, body, Message::of(api_key, MessageKind::Request), version, out)
    }

    fn write_response(
        &mut self,
        api_key: ApiKey,
        version: i16,
        frame: &[u8],
        out: Buffer<'_>,
    ) -> Result<Option<usize>, RewriteError> {
        let (_, body) = ResponseHeaderView::split(frame, api_key, version).map_err(DecodeError::closed)?;
        self.frame(frame, body, Message::of(api_key, MessageKind::Response), version, out)
    }

    #[expect(clippy::arithmetic_side_effects, reason = "the body is a part of the frame")]
    fn frame(
        &mut self,
        frame: &[u8],
        body: &[u8],
        message: Option<Message>,
        version: i16,
        out: Buffer<'_>,
    ) -> Result<Option<usize>, RewriteError> {
        let Some(schema) = message.map(Message::schema) else { return Ok(None) };
        if schema.api_key == Some(ApiKey::API_VERSIONS) && !schema.has_version(version) {
            return Ok(None);
        }
        let mut draft = Draft::new(frame, out, PREFIX);
        let body_start = frame.len() - body.len();
        let pass = Pass::new(&mut self.editor, &mut draft, schema, version, self.entities);
        pass.run(body_start, body).map_err(|error| error.closed().shifted(body_start))?;
        Ok(draft.finish_start(frame.len(), 0)?)
    }

    /// Appends a changed message body to `out`. Returns its length, or `None` if nothing was changed; `out` is unchanged then, and
    /// after an error. The editor sees each field once, however much the message grows.
    ///
    /// # Errors
    /// The errors of [`message`](Self::message), except for a buffer that is too small.
    #[cfg(feature = "alloc")]
    #[cfg_attr(docsrs, doc(cfg(feature = "alloc")))]
    pub fn append_message(
        &mut self,
        schema: &'static Schema,
        version: i16,
        body: &[u8],
        out: &mut Vec<u8>,
    ) -> Result<Option<usize>, RewriteError> {
        append_changed(out, |buf| self.write_message(schema, version, body, buf))
    }

    /// Appends a changed request to `out`, as [`append_message`](Self::append_message) appends a body.
    ///
    /// # Errors
    /// The errors of [`request`](Self::request), except for a buffer that is too small.
    #[cfg(feature = "alloc")]
    #[cfg_attr(docsrs, doc(cfg(feature = "alloc")))]
    pub fn append_request(&mut self, frame: &[u8], out: &mut Vec<u8>) -> Result<Option<usize>, RewriteError> {
        append_changed(out, |buf| self.write_request(frame, buf))
    }

    /// Appends a changed response to `out`, as [`append_message`](Self::append_message) appends a body.
    ///
    /// # Errors
    /// The errors of [`response`](Self::response), except for a buffer that is too small.
    #[cfg(feature = "alloc")]
    #[cfg_attr(docsrs, doc(cfg(feature = "alloc")))]
    pub fn append_response(
        &mut self,
        api_key: ApiKey,
        version: i16,
        frame: &[u8],
        out: &mut Vec<u8>,
    ) -> Result<Option<usize>, RewriteError> {
        append_changed(out, |buf| self.write_response(api_key, version, frame, buf))
    }
}

show!([E] Rewriter<E>, |rewriter| { entities });

/// Appends the changed message that `write` returns, if it does.
#[cfg(feature = "alloc")]
fn append_changed(
    out: &mut Vec<u8>,
    write: impl FnOnce(Buffer<'_>) -> Result<Option<usize>, RewriteError>,
) -> Result<Option<usize>, RewriteError> {
    let mut is_changed = false;
    let len = append_with(out, |out| {
        let len = write(Buffer::after(out, usize::MAX))?;
        is_changed = len.is_some();
        Ok::<_, RewriteError>(len.unwrap_or(0))
    })?;
    Ok(is_changed.then_some(len))
}

/// Why a message could not be changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub enum RewriteError {
    /// The original is invalid, or has a topic ID that the selection [would miss](Entity::TopicName).
    Decode(DecodeError),
    /// A change does not fit the message, or the changed message does not fit the buffer.
    Encode(EncodeError),
    /// The [`Window`](crate::Window) is full, but a [`ChunkedRewrite`] or a [`PaddedRewrite`] has to see more of the frame at once.
    WindowTooSmall {
        /// The capacity that is always sufficient.
        needed: usize,
    },
}

impl RewriteError {
    /// The size that the buffer needs, if it was too small.
    #[must_use]
    pub const fn needed(&self) -> Option<usize> {
        if let RewriteError::Encode(error) = self { error.needed() } else { None }
    }
}

impl From<DecodeError> for RewriteError {
    fn from(error: DecodeError) -> Self {
        RewriteError::Decode(error)
    }
}

impl From<EncodeError> for RewriteError {
    fn from(error: EncodeError) -> Self {
        RewriteError::Encode(error)
    }
}

impl fmt::Display for RewriteError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        padded(f, &|f| match self {
            RewriteError::Decode(error) => error.fmt(f),
            RewriteError::Encode(error) => error.fmt(f),
            RewriteError::WindowTooSmall { needed } => write!(f, "window too small: {needed} bytes are sufficient"),
        })
    }
}

impl core::error::Error for RewriteError {
    fn source(&self) -> Option<&(dyn core::error::Error + 'static)> {
        match self {
            RewriteError::Decode(error) => Some(error),
            RewriteError::Encode(error) => Some(error),
            RewriteError::WindowTooSmall { .. } => None,
        }
    }
}
