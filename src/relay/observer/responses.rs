//! The responses that have reports.

use super::Body;
use super::metadata::Metadata;
use super::offset_fetch::OffsetFetch;
use super::share_acknowledge::ShareAcknowledge;
use super::share_fetch::ShareFetch;
use super::stream::{Reports, Stream};
use crate::relay::report::MissCause;
use crate::relay::requests_in_flight::LAST_SINGLE_GROUP_VERSION;
use crate::window::Window;
use crate::{ApiKey, DecodeError, frame};

#[expect(clippy::large_enum_variant, reason = "there is no heap to put a large one on")]
pub(in crate::relay) enum ResponseBody {
    ShareFetch(Stream<ShareFetch>),
    ShareAcknowledge(Stream<ShareAcknowledge>),
    OffsetFetch(Stream<OffsetFetch>),
    Metadata(Stream<Metadata>),
}

impl Body for ResponseBody {
    const APIS: &'static [ApiKey] =
        &[ApiKey::SHARE_FETCH, ApiKey::SHARE_ACKNOWLEDGE, ApiKey::OFFSET_FETCH, ApiKey::METADATA];

    fn find(start: &[u8], api_key: ApiKey, version: i16) -> Result<(usize, usize), DecodeError> {
        let preamble = frame::response_preamble(start, api_key, version, usize::MAX)?;
        Ok((preamble.size, preamble.body_len))
    }

    #[inline]
    fn new(api_key: ApiKey, version: i16, len: usize, has_group: bool) -> Result<Self, MissCause> {
        Ok(match api_key {
            ApiKey::SHARE_FETCH => Self::ShareFetch(Stream::new(len, version)?),
            ApiKey::SHARE_ACKNOWLEDGE => Self::ShareAcknowledge(Stream::new(len, version)?),
            ApiKey::OFFSET_FETCH if version <= LAST_SINGLE_GROUP_VERSION && !has_group => {
                return Err(MissCause::NameTooLong);
            }
            ApiKey::OFFSET_FETCH => Self::OffsetFetch(Stream::new(len, version)?),
            _ => Self::Metadata(Stream::new(len, version)?),
        })
    }

    #[inline] // see "Programs compile their own decoders" in docs/contributing/architecture.md
    fn read(&mut self, piece: &[u8], window: &mut Window<'_>, reports: &mut Reports<'_>) -> Result<(), MissCause> {
        match self {
            Self::ShareFetch(stream) => stream.read(piece, window, reports),
            Self::ShareAcknowledge(stream) => stream.read(piece, window, reports),
            Self::OffsetFetch(stream) => stream.read(piece, window, reports),
            Self::Metadata(stream) => stream.read(piece, window, reports),
        }
    }
}
