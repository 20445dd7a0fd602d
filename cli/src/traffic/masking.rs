//! Masks the credentials in an entry. Whatever is shown of it derives from the result.

use super::entry::{ClientId, Entry, What};
use crate::inspect;
use crate::inspect::secrets::{Mask, Piece};
use kafka_view::frame;
use kafka_view::schema::MessageKind;
use std::borrow::Cow;
use std::sync::Arc;

/// An entry without its secrets.
pub(super) struct Masked<'a> {
    /// Its bytes, after `start` others.
    pub(super) bytes: Cow<'a, [u8]>,
    pub(super) start: usize,
    pub(super) client_id: ClientId,
    has_masked_bytes: bool,
    has_masked_client_id: bool,
}

impl<'a> Masked<'a> {
    /// Copies the bytes only if they have secrets.
    pub(super) fn new(entry: &Entry<'a>, mask: &Mask) -> Self {
        match mask.find(entry.bytes, piece(entry)) {
            Some(found) => Masked::with_bytes(entry, mask, found.overwritten().into(), 0, true),
            None => Masked::with_bytes(entry, mask, entry.bytes.into(), 0, false),
        }
    }

    /// Puts the bytes into `buffer`, at the offset that they have in their stream. The buffer is as long as that stream.
    pub(super) fn at_its_offset(entry: &Entry<'_>, mask: &Mask, buffer: &'a mut [u8]) -> Self {
        let (buffer, _) = buffer.split_at_mut(entry.span.end);
        let (_, copy) = buffer.split_at_mut(entry.span.start);
        copy.copy_from_slice(entry.bytes);
        let found = mask.find(entry.bytes, piece(entry));
        if let Some(found) = &found {
            found.overwrite(copy);
        }
        Masked::with_bytes(entry, mask, Cow::Borrowed(buffer), entry.span.start, found.is_some())
    }

    fn with_bytes(entry: &Entry<'_>, mask: &Mask, bytes: Cow<'a, [u8]>, start: usize, has_masked_bytes: bool) -> Self {
        let client = entry.client();
        let masked_id = client.id.as_deref().filter(|_| client.may_be_secret).and_then(|id| mask.whole(id));
        let has_masked_client_id = masked_id.is_some();
        let client_id = masked_id.map(Arc::from).or_else(|| client.id.clone());
        Masked { bytes, start, client_id, has_masked_bytes, has_masked_client_id }
    }

    /// The header and the body of a request or a response.
    pub(super) fn content(&self) -> &[u8] {
        self.bytes.get(self.start + frame::PREFIX..).unwrap_or_default()
    }

    /// Tells the mask that the client ID is part of the output.
    pub(super) fn note_client_id(&self, mask: &Mask) {
        if self.has_masked_client_id {
            mask.note_use();
        }
    }

    /// Tells the mask that values or bytes are part of the output.
    pub(super) fn note_values(&self, mask: &Mask) {
        if self.has_masked_bytes {
            mask.note_use();
        }
    }
}

fn piece(entry: &Entry<'_>) -> Piece {
    let (kind, api, version) = match entry.what {
        What::Request { preamble, .. } => (MessageKind::Request, preamble.api_key, preamble.api_version),
        What::Response { request, version, .. } => (MessageKind::Response, request.api_key, version),
        // Without the handshake before it, a token passes for a fragment, an unmatched response or an unknown API.
        What::Token | What::Fragment | What::Unmatched { .. } => return Piece::Token,
        What::Skipped { .. } => return Piece::Unknown,
    };
    match api.request_header_version(version) {
        Some(_) => Piece::Message(inspect::What::Known { kind, api, version }),
        None => Piece::Token,
    }
}
