//! The requests that await their responses, oldest first.
//!
//! Correlation IDs are consecutive, so a request's ID is also its position in a ring buffer.

use kafka_view::ApiKey;

/// The most requests in flight on one connection. A broker recognizes duplicates of only a producer's last five batches.
pub(crate) const MAX_IN_FLIGHT: usize = 5;

const RING_LEN: usize = MAX_IN_FLIGHT.next_power_of_two();

/// The queue of one connection's requests in flight.
pub(super) struct InFlightRequests {
    len: u8,
    /// The correlation ID of the oldest request. IDs continue across reconnections, so that a lost request is not mistaken for
    /// a new one.
    oldest_id: i32,
    /// The correlation ID of the first request since the latest `clear`.
    first_id: i32,
    /// Indexed by correlation ID.
    ring: [InFlightEntry; RING_LEN],
}

/// What the connection has to know about a request in order to read its response.
#[derive(Clone, Copy)]
pub(super) struct InFlightEntry {
    pub api: ApiKey,
    pub version: i16,
    /// The extension of the request's timeout: for a long poll, or for a large request on a narrow link.
    pub wait_ms: u32,
    /// Whether the rest of its response is to be skipped.
    pub is_finished: bool,
}

impl InFlightEntry {
    const NONE: Self = InFlightEntry { api: ApiKey(0), version: 0, wait_ms: 0, is_finished: false };
}

impl InFlightRequests {
    pub const EMPTY: Self =
        InFlightRequests { len: 0, oldest_id: 0, first_id: 0, ring: [InFlightEntry::NONE; RING_LEN] };

    pub fn len(&self) -> usize {
        self.len.into()
    }

    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    pub fn contains(&self, id: i32) -> bool {
        (id.wrapping_sub(self.oldest_id) as usize) < self.len()
    }

    /// Whether a request was sent on the current connection, and not on an earlier one.
    pub fn has_sent(&self, id: i32) -> bool {
        (id.wrapping_sub(self.first_id) as u32) < self.next_id().wrapping_sub(self.first_id) as u32
    }

    /// Whether a request was the last one before the latest `clear`.
    pub fn was_last_before_clear(&self, id: i32) -> bool {
        id.wrapping_add(1) == self.first_id
    }

    pub fn oldest_id(&self) -> i32 {
        self.oldest_id
    }

    pub fn next_id(&self) -> i32 {
        self.oldest_id.wrapping_add(self.len.into())
    }

    /// The oldest request. The entry is meaningless if no request is in flight.
    pub fn oldest(&self) -> &InFlightEntry {
        self.ring.get(self.oldest_id as usize % RING_LEN).unwrap_or(&InFlightEntry::NONE)
    }

    pub fn apis(&self) -> impl Iterator<Item = ApiKey> {
        self.ring.iter().cycle().skip(self.oldest_id as usize % RING_LEN).take(self.len()).map(|entry| entry.api)
    }

    /// Adds a request, and returns its correlation ID.
    pub fn push(&mut self, api: ApiKey, version: i16, wait_ms: u32) -> i32 {
        debug_assert!(self.len() < MAX_IN_FLIGHT, "the connection should be ready");
        let id = self.next_id();
        if let Some(entry) = self.ring.get_mut(id as usize % RING_LEN) {
            *entry = InFlightEntry { api, version, wait_ms, is_finished: false };
        }
        self.len += 1;
        id
    }

    /// Marks a request whose response is to be skipped.
    pub fn finish(&mut self, id: i32) {
        debug_assert!(self.contains(id), "request {id} should be in flight");
        if let Some(entry) = self.ring.get_mut(id as usize % RING_LEN) {
            entry.is_finished = true;
        }
    }

    /// Removes the oldest request.
    pub fn pop(&mut self) {
        debug_assert!(self.oldest().is_finished && !self.is_empty(), "a response should have been read");
        self.oldest_id = self.oldest_id.wrapping_add(1);
        self.len -= 1;
    }

    /// Drops all requests, which are then lost. Their correlation IDs are not used again.
    pub fn clear(&mut self) {
        self.oldest_id = self.next_id();
        self.first_id = self.oldest_id;
        self.len = 0;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_wrap_and_a_lost_request_stays_lost() {
        let mut in_flight = InFlightRequests { oldest_id: i32::MAX, ..InFlightRequests::EMPTY };
        let ids = [ApiKey::FETCH, ApiKey::METADATA].map(|api| in_flight.push(api, 4, 0));
        assert_eq!(ids, [i32::MAX, i32::MIN]);
        in_flight.finish(ids[0]);
        in_flight.pop();
        assert!(!in_flight.contains(ids[0]));
        assert_eq!(in_flight.oldest().api, ApiKey::METADATA);
        in_flight.clear();
        assert_ne!(in_flight.push(ApiKey::FETCH, 4, 0), ids[1]);
        assert!(!in_flight.contains(ids[1]) && !in_flight.has_sent(ids[1]));
    }
}
