//! Masks the credentials in an entry before its fields or bytes are shown.

use super::entry::{Entry, What};
use crate::inspect::secrets::Mask;
use crate::inspect::{self, StartsWith};
use kafka_view::schema::MessageKind;
use std::borrow::Cow;

/// The bytes of an entry without their secrets.
pub fn masked<'a>(entry: &Entry<'a>, mask: &Mask) -> Cow<'a, [u8]> {
    let (kind, api, version) = match entry.what {
        What::Request { preamble, .. } => (MessageKind::Request, preamble.api_key, preamble.api_version),
        What::Response { request, version, .. } => (MessageKind::Response, request.api_key, version),
        // Without the handshake before it, a token passes for a fragment, an unmatched response or an unknown API.
        What::Token | What::Fragment | What::Unmatched { .. } => return mask.token(entry.bytes),
        What::Skipped { .. } => return mask.unknown(entry.bytes),
    };
    if api.has_version(version) {
        mask.message(entry.bytes, inspect::What::Known { kind, api, version }, StartsWith::Frame)
    } else {
        mask.token(entry.bytes)
    }
}
