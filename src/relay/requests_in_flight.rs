//! The state that the two halves of a relay share.

use super::name::Name;
use crate::in_flight::{CorrelationError, InFlight, Received, Sent};
use crate::messages::header::{RequestHeaderView, skip_request_header};
use crate::messages::offset_fetch::OffsetFetchRequestView;
use crate::messages::share_acknowledge::ShareAcknowledgeRequestView;
use crate::messages::share_fetch::ShareFetchRequestView;
use crate::wire::{Read, Reader};
use crate::{ApiKey, Decode, Str};

/// The requests of a relayed connection that wait for their responses: at most `IN_FLIGHT` of the [`Memory`](super::Memory). Further
/// requests [wait](super::RequestStep::Wait).
///
/// Put it into a `Mutex` if the two halves run in different threads. In one thread, pass `|| &mut in_flight` to both.
pub struct RequestsInFlight<const IN_FLIGHT: usize = 256> {
    /// Each request says whether `group_id` is its group.
    table: InFlight<IN_FLIGHT, bool>,
    /// The group of the requests whose responses do not name it.
    group_id: Name,
}

impl<const IN_FLIGHT: usize> RequestsInFlight<IN_FLIGHT> {
    pub(super) const fn new() -> Self {
        RequestsInFlight { table: InFlight::new(), group_id: Name::EMPTY }
    }

    #[inline(never)] // Otherwise, the new table adds to the stack frame of the user's loop.
    pub(super) fn reset(&mut self) {
        self.table = InFlight::new();
    }

    #[cfg(feature = "embedded-io-async")]
    pub(super) const fn is_empty(&self) -> bool {
        self.table.is_empty()
    }

    /// Enters the frame whose content starts with these bytes. `group_id` is the result of [`group_of`].
    ///
    /// It fails with `Full` if the frame has to wait for a response.
    pub(super) fn request(&mut self, start: &[u8], group_id: Option<Str<'_>>) -> Result<Sent, CorrelationError> {
        if let Some(group_id) = group_id.filter(|group_id| *group_id != self.group_id.as_str()) {
            if self.table.iter().any(|(_, has_group)| *has_group) {
                return Err(CorrelationError::Full);
            }
            self.group_id.set(group_id);
        }
        self.table.request_with(start, group_id.is_some())
    }

    /// Removes the request that a frame answers. The context of the result is the group of that request.
    pub(super) fn response(&mut self, start: &[u8]) -> Result<Received<Option<Str<'_>>>, CorrelationError> {
        let Received::Response(response) = self.table.response(start)? else { return Ok(Received::Token) };
        Ok(Received::Response(response.map(|has_group| has_group.then(|| self.group_id.as_str()))))
    }
}

/// The group of a request whose response does not name it: ShareFetch, ShareAcknowledge, or OffsetFetch up to version 7. `None` for
/// other frames, and if the ID is null, is too long, or does not end within these bytes.
pub(super) fn group_of(start: &[u8]) -> Option<Str<'_>> {
    let request = RequestHeaderView::preamble(start).ok()?;
    let version = request.api_version;
    let flexible_from = match request.api_key {
        ApiKey::SHARE_FETCH => const { ShareFetchRequestView::SCHEMA.flexible_from },
        ApiKey::SHARE_ACKNOWLEDGE => const { ShareAcknowledgeRequestView::SCHEMA.flexible_from },
        ApiKey::OFFSET_FETCH if version <= 7 => const { OffsetFetchRequestView::SCHEMA.flexible_from },
        _ => return None,
    };
    let body = skip_request_header(start, request.api_key.request_header_version(version))?;
    // All three start with the group ID.
    let mut r = Reader::new(body, version, version >= flexible_from);
    let group_id = Str::read_nullable(&mut r, true);
    r.check().ok()?;
    group_id.filter(|group_id| Name::fits(*group_id))
}

show!([const IN_FLIGHT: usize] RequestsInFlight<IN_FLIGHT>, |in_flight| { len: in_flight.table.len() });
