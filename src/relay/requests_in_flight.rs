//! The state that the two halves of a relay share.

use super::name::Name;
use crate::in_flight::{CorrelationError, InFlight, Received, Sent};
use crate::messages::header::{RequestHeaderView, RequestPreamble, skip_request_header};
use crate::messages::offset_fetch::OffsetFetchRequestView;
use crate::messages::share_acknowledge::ShareAcknowledgeRequestView;
use crate::messages::share_fetch::ShareFetchRequestView;
use crate::wire::{Read, Reader};
use crate::{ApiKey, Decode, Schema, Str};

/// The requests of a relayed connection that wait for their responses: at most `IN_FLIGHT` of the [`Memory`](super::Memory). Further
/// requests [wait](super::RequestStep::Wait).
///
/// Put it into a `Mutex` if the two halves run in different threads. In one thread, pass `|| &mut in_flight` to both.
pub struct RequestsInFlight<const IN_FLIGHT: usize = 256> {
    /// Each request says whether `group_id` is its group.
    table: InFlight<IN_FLIGHT, bool>,
    /// The group of the requests whose responses do not name it.
    group_id: Name,
    /// The number of Produce requests with `acks` 0 that have had no answer.
    unanswered_one_way: u32,
    /// Whether the broker answers such requests.
    answers_one_way: bool,
}

impl<const IN_FLIGHT: usize> RequestsInFlight<IN_FLIGHT> {
    pub(super) const fn new() -> Self {
        let table = InFlight::new();
        RequestsInFlight { table, group_id: Name::EMPTY, unanswered_one_way: 0, answers_one_way: false }
    }

    #[inline(never)] // Otherwise, the new table adds to the stack frame of the user's loop.
    pub(super) fn reset(&mut self) {
        *self = Self::new();
    }

    /// Whether the broker is still going to send a response, wanted or not.
    #[cfg(feature = "embedded-io-async")]
    pub(super) const fn expects_response(&self) -> bool {
        !self.table.is_empty() || self.answers_one_way && self.unanswered_one_way > 0
    }

    /// Enters the frame whose content starts with these bytes, or returns `None` if the frame has to wait for a response. `group_id` is
    /// the result of [`group_of`].
    pub(super) fn request(
        &mut self,
        start: &[u8],
        group_id: Option<Str<'_>>,
    ) -> Result<Option<Sent>, CorrelationError> {
        if let Some(group_id) = group_id.filter(|group_id| *group_id != self.group_id.as_str()) {
            if self.table.iter().any(|(_, has_group)| *has_group) {
                return Ok(None);
            }
            self.group_id.set(group_id);
        }
        let sent = match self.table.request_with(start, group_id.is_some()) {
            Err(CorrelationError::Full) => return Ok(None),
            sent => sent?,
        };
        if let Sent::OneWay(_) = sent {
            self.unanswered_one_way = self.unanswered_one_way.saturating_add(1);
        }
        Ok(Some(sent))
    }

    /// Removes the request that a frame answers. The context of the result is the group of that request.
    pub(super) fn response(&mut self, start: &[u8]) -> Result<Received<Option<Str<'_>>>, CorrelationError> {
        let received = self.table.response(start);
        if let Err(CorrelationError::UnwantedResponse(_)) = received {
            self.answers_one_way = true;
            self.unanswered_one_way = self.unanswered_one_way.saturating_sub(1);
        }
        let Received::Response(response) = received? else { return Ok(Received::Token) };
        Ok(Received::Response(response.map(|has_group| has_group.then(|| self.group_id.as_str()))))
    }
}

/// The last version of OffsetFetch with a single group, which the response does not name.
pub(super) const LAST_SINGLE_GROUP_VERSION: i16 = 7;

/// The group of a request whose response does not name it: ShareFetch, ShareAcknowledge, or OffsetFetch up to version 7. `None` for
/// other frames, and if the ID is null, is too long, or does not end within these bytes.
pub(super) fn group_of(start: &[u8]) -> Option<Str<'_>> {
    /// Checks at compile time that the group ID comes first.
    const fn flexible_from(schema: &Schema) -> i16 {
        assert!(schema.starts_with_group_id());
        schema.flexible_from
    }

    let RequestPreamble { api_key, api_version: version, .. } = RequestHeaderView::preamble(start).ok()?;
    let flexible_from = match api_key {
        ApiKey::SHARE_FETCH => const { flexible_from(ShareFetchRequestView::SCHEMA) },
        ApiKey::SHARE_ACKNOWLEDGE => const { flexible_from(ShareAcknowledgeRequestView::SCHEMA) },
        ApiKey::OFFSET_FETCH if version <= LAST_SINGLE_GROUP_VERSION => {
            const { flexible_from(OffsetFetchRequestView::SCHEMA) }
        }
        _ => return None,
    };
    let body = skip_request_header(start, api_key.request_header_version(version))?;
    let mut r = Reader::new(body, version, version >= flexible_from);
    let group_id = Str::read_nullable(&mut r, true);
    r.check().ok()?;
    group_id.filter(|group_id| Name::fits(*group_id))
}

show!([const IN_FLIGHT: usize] RequestsInFlight<IN_FLIGHT>, |in_flight| { len: in_flight.table.len() });
