//! The state that the two halves of a relay share.

use super::name::Name;
use crate::in_flight::{CorrelationError, InFlight, Received, Sent};
use crate::messages::header::RequestPreamble;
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
    table: InFlight<IN_FLIGHT, Ticket>,
    next_number: u16,
    /// The group of the requests whose responses do not name it.
    group_id: Name,
    /// The number of Produce requests with `acks` 0 that have had no answer.
    unanswered_one_way: u32,
    /// Whether the broker answers such requests.
    answers_one_way: bool,
}

/// The numbers of requests repeat after this many. A request waits while its number is still in flight.
const NUMBERS: u16 = 1 << 15;

/// What the table keeps with a request: its number, and in the highest bit whether `group_id` is its group.
#[derive(Clone, Copy)]
pub(super) struct Ticket(u16);

impl Ticket {
    const fn new(number: u16, has_group: bool) -> Self {
        Ticket(if has_group { number | NUMBERS } else { number })
    }

    pub(super) const fn number(self) -> u16 {
        self.0 % NUMBERS
    }

    const fn has_group(self) -> bool {
        self.0 >= NUMBERS
    }
}

impl<const IN_FLIGHT: usize> RequestsInFlight<IN_FLIGHT> {
    pub(super) const fn new() -> Self {
        let table = InFlight::new();
        RequestsInFlight { table, next_number: 0, group_id: Name::EMPTY, unanswered_one_way: 0, answers_one_way: false }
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

    /// Enters the frame whose content starts with these bytes, and returns it with the next number. Only a [`Sent::Request`] takes that
    /// number. `group_id` is the result of [`group_of`].
    pub(super) fn request(&mut self, start: &[u8], group_id: Option<Str<'_>>) -> Result<(Sent, u16), CorrelationError> {
        let number = self.next_number;
        // The numbers are given out in turn, so the oldest one is the first to come again.
        if self.table.iter().next().is_some_and(|(_, oldest)| oldest.number() == number) {
            return Err(CorrelationError::Full);
        }
        let has_group = group_id.is_some_and(|group_id| self.remember(group_id));
        let sent = self.table.request_with(start, Ticket::new(number, has_group))?;
        match sent {
            Sent::Request(_) => self.next_number = number.wrapping_add(1) % NUMBERS,
            Sent::OneWay(_) => self.unanswered_one_way = self.unanswered_one_way.saturating_add(1),
            Sent::Token => {}
        }
        Ok((sent, number))
    }

    /// Stores the group, unless requests for another group are in flight. Returns whether it is stored.
    fn remember(&mut self, group_id: Str<'_>) -> bool {
        if group_id == self.group_id.as_str() {
            return true;
        }
        let is_free = !self.table.iter().any(|(_, ticket)| ticket.has_group());
        is_free && self.group_id.set(group_id)
    }

    /// Removes the request that a frame answers, and copies its group, if the table has it.
    pub(super) fn response(
        &mut self,
        start: &[u8],
        group_id: &mut Option<Name>,
    ) -> Result<Received<Ticket>, CorrelationError> {
        let received = self.table.response(start);
        match received {
            Ok(Received::Response(response)) if response.context.has_group() => {
                Name::remember(group_id, Some(self.group_id.as_str()));
            }
            Err(CorrelationError::UnwantedResponse(_)) => {
                self.answers_one_way = true;
                self.unanswered_one_way = self.unanswered_one_way.saturating_sub(1);
            }
            Ok(_) | Err(_) => {}
        }
        received
    }
}

/// The last version of OffsetFetch with a single group, which the response does not name.
pub(super) const LAST_SINGLE_GROUP_VERSION: i16 = 7;

/// The group of a request whose response does not name it: ShareFetch, ShareAcknowledge, or OffsetFetch up to version 7. `None` for
/// other requests, and if the ID is null, is too long, or does not end within these first bytes of the body.
pub(super) fn group_of(request: RequestPreamble, body: &[u8]) -> Option<Str<'_>> {
    /// Checks at compile time that the group ID comes first.
    const fn flexible_from(schema: &Schema) -> i16 {
        assert!(schema.starts_with_group_id());
        schema.flexible_from
    }

    let RequestPreamble { api_key, api_version: version, .. } = request;
    let flexible_from = match api_key {
        ApiKey::SHARE_FETCH => const { flexible_from(ShareFetchRequestView::SCHEMA) },
        ApiKey::SHARE_ACKNOWLEDGE => const { flexible_from(ShareAcknowledgeRequestView::SCHEMA) },
        ApiKey::OFFSET_FETCH if version <= LAST_SINGLE_GROUP_VERSION => {
            const { flexible_from(OffsetFetchRequestView::SCHEMA) }
        }
        _ => return None,
    };
    let mut r = Reader::new(body, version, version >= flexible_from);
    let group_id = Str::read_nullable(&mut r, true);
    r.check().ok()?;
    group_id.filter(|group_id| Name::fits(*group_id))
}

show!([const IN_FLIGHT: usize] RequestsInFlight<IN_FLIGHT>, |in_flight| { len: in_flight.table.len() });
