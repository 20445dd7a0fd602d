//! The requests that await their responses, oldest first.

use kafka_view::ApiKey;

/// A broker recognizes the last five batches of a producer.
pub(crate) const MAX_IN_FLIGHT: usize = 5;

const RING_LEN: usize = MAX_IN_FLIGHT.next_power_of_two();

pub(super) struct InFlight {
    len: u8,
    /// Correlation IDs continue across reconnections, so that a lost request stays lost.
    oldest_id: i32,
    /// Indexed by correlation ID.
    ring: [Sent; RING_LEN],
}

#[derive(Clone, Copy)]
pub(super) struct Sent {
    pub api: ApiKey,
    pub version: i16,
    /// What its timeout is extended by: for a long poll, or for a large request on a narrow link.
    pub wait_ms: u32,
    /// Whether the rest of its response is to be skipped.
    pub is_finished: bool,
}

impl Sent {
    const NONE: Self = Sent { api: ApiKey(0), version: 0, wait_ms: 0, is_finished: false };
}

impl InFlight {
    pub const NONE: Self = InFlight { len: 0, oldest_id: 0, ring: [Sent::NONE; RING_LEN] };

    pub fn len(&self) -> usize {
        self.len.into()
    }

    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    pub fn contains(&self, id: i32) -> bool {
        (id.wrapping_sub(self.oldest_id) as usize) < self.len()
    }

    pub fn oldest_id(&self) -> i32 {
        self.oldest_id
    }

    pub fn next_id(&self) -> i32 {
        self.oldest_id.wrapping_add(self.len.into())
    }

    pub fn oldest(&self) -> &Sent {
        self.ring.get(self.oldest_id as usize % RING_LEN).unwrap_or(&Sent::NONE)
    }

    /// Adds a request, and returns its correlation ID.
    pub fn push(&mut self, api: ApiKey, version: i16, wait_ms: u32) -> i32 {
        debug_assert!(self.len() < MAX_IN_FLIGHT, "the connection should be ready");
        let id = self.next_id();
        if let Some(sent) = self.ring.get_mut(id as usize % RING_LEN) {
            *sent = Sent { api, version, wait_ms, is_finished: false };
        }
        self.len += 1;
        id
    }

    pub fn finish(&mut self, id: i32) {
        debug_assert!(self.contains(id), "request {id} should be in flight");
        if let Some(sent) = self.ring.get_mut(id as usize % RING_LEN) {
            sent.is_finished = true;
        }
    }

    pub fn pop(&mut self) {
        debug_assert!(self.oldest().is_finished && !self.is_empty(), "a response should have been read");
        (self.oldest_id, self.len) = (self.oldest_id.wrapping_add(1), self.len - 1);
    }

    pub fn lose_all(&mut self) {
        (self.oldest_id, self.len) = (self.next_id(), 0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_wrap_and_a_lost_request_stays_lost() {
        let mut in_flight = InFlight { oldest_id: i32::MAX, ..InFlight::NONE };
        let ids = [ApiKey::FETCH, ApiKey::METADATA].map(|api| in_flight.push(api, 4, 0));
        assert_eq!(ids, [i32::MAX, i32::MIN]);
        in_flight.finish(ids[0]);
        in_flight.pop();
        assert_eq!((in_flight.contains(ids[0]), in_flight.oldest().api), (false, ApiKey::METADATA));
        in_flight.lose_all();
        assert_ne!(in_flight.push(ApiKey::FETCH, 4, 0), ids[1]);
        assert!(!in_flight.contains(ids[1]));
    }
}
