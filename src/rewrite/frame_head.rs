//! What the first bytes of a frame say about the rest.

#![expect(clippy::arithmetic_side_effects, reason = "positions stay inside the frame, whose length fits into a usize")]

use crate::ApiKey;
use crate::error::{DecodeError, DecodeErrorKind};
use crate::frame::{self, PREFIX};
use crate::messages::Message;
use crate::schema::{ChunkedSelect, Entities, MessageKind, Schema};

/// The message in a frame. Positions and lengths include the frame's length prefix.
#[derive(Clone, Copy)]
pub(super) struct FrameHead {
    /// `None` if the frame passes unread, as an unknown version of ApiVersions does.
    pub schema: Option<&'static Schema>,
    pub version: i16,
    pub body_start: usize,
    pub len: usize,
}

impl FrameHead {
    pub(super) fn request(start: &[u8], limit: usize) -> Result<Self, DecodeError> {
        let head = frame::request_head(start, limit)?;
        let schema = Message::of(head.api_key, MessageKind::Request).map(Message::schema);
        Ok(Self::new(schema, head.api_version, head.size, head.size + head.body_len))
    }

    pub(super) fn response(api_key: ApiKey, version: i16, start: &[u8], limit: usize) -> Result<Self, DecodeError> {
        let schema = Message::of(api_key, MessageKind::Response).map(Message::schema);
        Self::response_with_schema(schema, api_key, version, start, limit)
    }

    pub(super) fn response_with_schema(
        schema: Option<&'static Schema>,
        api_key: ApiKey,
        version: i16,
        start: &[u8],
        limit: usize,
    ) -> Result<Self, DecodeError> {
        let preamble = frame::response_preamble(start, api_key, version, limit)?;
        Ok(Self::new(schema, version, preamble.size, preamble.size + preamble.body_len))
    }

    fn new(schema: Option<&'static Schema>, version: i16, body_start: usize, len: usize) -> Self {
        let schema = schema.filter(|schema| schema.has_version(version));
        FrameHead { schema, version, body_start, len }
    }

    pub(super) fn known_schema(&self) -> Result<&'static Schema, DecodeError> {
        self.schema.ok_or(DecodeError::new(DecodeErrorKind::UnsupportedVersion, PREFIX))
    }

    /// Starts to read the body, including the embedded messages that may have selected fields.
    pub(super) fn select(&self, entities: Entities) -> Result<ChunkedSelect, DecodeError> {
        let body_len = self.len - self.body_start;
        let candidates = entities.with_refused().candidates();
        ChunkedSelect::with_candidates(self.known_schema()?, body_len, self.version, entities, candidates)
    }

    /// Turns an error's offset in the body into one in the frame.
    pub(super) fn in_frame(&self, error: DecodeError) -> DecodeError {
        error.shifted(self.body_start)
    }
}
