//! Keeps the version negotiation between a client and a broker within what a proxy can read.

use super::RewriteError;
use super::draft::{Draft, Encoding, FieldContext};
use crate::error::{DecodeError, FieldId};
use crate::frame::{self, FrameKind, PREFIX};
use crate::messages::api_versions::{ApiVersionView, ApiVersionsResponse, ApiVersionsResponseView};
use crate::messages::header::{RequestHeaderView, RequestPreamble, ResponseHeaderView};
use crate::wire::{Buffer, Read, Reader, Write};
use crate::{ApiKey, Decode, ErrorCode};
use core::ops::RangeInclusive;

/// The newest version of ApiVersions that this crate can read.
const NEWEST: i16 = *ApiVersionsResponseView::SCHEMA.versions().end();

/// Limits an ApiVersions response to the versions that `allowed` returns for each API, and removes APIs with none left.
///
/// `frame` is the content of a frame, and `version` is the version of the request. The new frame is written to `out` with its
/// length prefix, and its length is returned. It is never longer than the original.
///
/// Pass [`ApiKey::versions`] to allow everything that this crate can read. ApiVersions itself is always limited to that, or a
/// refused client would retry the same version forever. Everything else is copied byte for byte.
///
/// ```
/// use kafka_view::{ApiKey, rewrite::narrow_api_versions};
///
/// // ShareFetch in versions 1 to 9, and an unknown API.
/// let frame = [0, 0, 0, 7, 0, 0, 0, 0, 0, 2, 0, 78, 0, 1, 0, 9, 3, 231, 0, 0, 0, 6];
/// let mut out = [0; 64];
/// let len = narrow_api_versions(&frame, 0, ApiKey::versions, &mut out)?;
/// assert_eq!(out[..len], [0, 0, 0, 16, 0, 0, 0, 7, 0, 0, 0, 0, 0, 1, 0, 78, 0, 1, 0, 2]);
/// # Ok::<(), kafka_view::rewrite::RewriteError>(())
/// ```
///
/// # Errors
/// An invalid response, a successful one in an unknown version, or an `out` that is too small.
#[expect(clippy::arithmetic_side_effects, reason = "positions and counts stay inside the validated frame")]
pub fn narrow_api_versions(
    frame: &[u8],
    version: i16,
    mut allowed: impl FnMut(ApiKey) -> Option<RangeInclusive<i16>>,
    out: &mut [u8],
) -> Result<usize, RewriteError> {
    let (_, body) = ResponseHeaderView::split(frame, ApiKey::API_VERSIONS, version).map_err(DecodeError::closed)?;
    let body_start = frame.len() - body.len();
    let (_, version, _) = ApiVersionsResponseView::decode_or_fallback(body, version)
        .map_err(|error| error.closed().shifted(body_start))?;
    let is_flexible = ApiVersionsResponseView::SCHEMA.is_flexible(version);
    let context = FieldContext { field: FieldId::default(), version, is_flexible };

    let mut draft = Draft::new(frame, Buffer::Fixed(out), PREFIX);
    let mut r = Reader::new(frame, version, is_flexible);
    let count_at = body_start + size_of::<ErrorCode>();
    r.set_position(count_at);
    let listed = r.count(false).unwrap_or(0);
    let count = draft.length(count_at, r.position(), Encoding::Long { is_flexible });
    let mut kept = 0;
    for _ in 0..listed {
        let start = r.position();
        let api = ApiVersionView::read(&mut r);
        let place = draft.place_of(start);
        match allowed(api.api_key).and_then(|allowed| intersection(&api, allowed)) {
            Some((min, max)) => {
                let entry = [api.api_key.0, min, max];
                draft.remove(place, start, start + size_of_val(&entry));
                draft.write(context, &mut |w| i16::write_all(&entry, w));
                kept += 1;
            }
            None => draft.remove(place, start, r.position()),
        }
    }
    if kept < listed {
        draft.set_length(count, kept as usize);
    }
    draft.force_copy();
    Ok(draft.finish_start(frame.len(), 0)?.unwrap_or_default())
}

/// The lowest and highest version of an API that the broker supports and the proxy allows.
fn intersection(api: &ApiVersionView<'_>, allowed: RangeInclusive<i16>) -> Option<(i16, i16)> {
    let limit = if api.api_key == ApiKey::API_VERSIONS { NEWEST } else { i16::MAX };
    let (min, max) = (api.min_version.max(*allowed.start()), api.max_version.min(*allowed.end()).min(limit));
    (min <= max).then_some((min, max))
}

/// Returns the frame that answers an ApiVersions request in an unknown version, or `None` for any other request.
///
/// Send it instead of forwarding the request, after the responses to all earlier requests. It is a broker's
/// [refusal](ApiVersionsResponse::refusal), so the client retries in a known version (KIP-511).
///
/// ```
/// use kafka_view::{messages::header::RequestHeaderView, rewrite::refuse_api_versions};
///
/// let version_99 = RequestHeaderView::preamble(b"\0\x12\0\x63\0\0\0\x07")?;
/// assert_eq!(refuse_api_versions(version_99), Some(*b"\0\0\0\x10\0\0\0\x07\0\x23\0\0\0\x01\0\x12\0\0\0\x05"));
/// # Ok::<(), kafka_view::DecodeError>(())
/// ```
#[must_use]
pub fn refuse_api_versions(request: RequestPreamble) -> Option<[u8; 20]> {
    if request.api_key != ApiKey::API_VERSIONS || request.api_key.has_version(request.api_version) {
        return None;
    }
    let mut refusal = [0; 20];
    frame::encode_response(&ApiVersionsResponse::refusal(), 0, request.correlation_id, &mut refusal).ok()?;
    Some(refusal)
}

/// Makes the broker refuse an ApiVersions request that is newer than this crate. It takes the place of
/// [`refuse_api_versions`] in relays that send no responses of their own.
///
/// `start` is the start of a request frame: at least 12 bytes, including the length prefix. Forward the returned bytes instead
/// of its first eight. They name a version that no broker supports. Any other request returns `None`.
///
/// Replacing the broker's successful response with a refusal would not work: a SASL listener closes the connection when the
/// client retries.
#[must_use]
pub fn mask_api_versions(start: &[u8]) -> Option<[u8; 8]> {
    frame::length(start, FrameKind::Request, usize::MAX).ok()?;
    let request = RequestHeaderView::preamble(start.get(PREFIX..)?).ok()?;
    let mut masked: [u8; 8] = *start.first_chunk()?;
    *masked.last_chunk_mut()? = i16::MAX.to_be_bytes();
    (request.api_key == ApiKey::API_VERSIONS && request.api_version > NEWEST).then_some(masked)
}
