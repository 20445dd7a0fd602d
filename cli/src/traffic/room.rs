//! Divides the memory for connections among them.

use crate::limits;

/// The number of bytes that one connection may hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Room {
    /// Of an incomplete message, and of the segments that wait for a retransmission.
    pub message: usize,
    /// For its requests in flight.
    pub requests: usize,
}

impl Room {
    /// The room of a connection while memory is not short.
    pub const FULL: Room = Pool::new(limits::CONNECTIONS.most).room();
}

/// The number of bytes that connections hold.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Held {
    /// Of incomplete messages, and of the segments that wait for a retransmission.
    pub messages: usize,
    /// For requests in flight that can be forgotten.
    pub requests: usize,
}

/// The memory that connections share for messages and requests.
///
/// Requests that are never answered must not crowd out messages, so they get at most half of it.
pub struct Pool {
    size: usize,
    held: Held,
}

impl Pool {
    /// Takes two thirds of `limit`. The rest is left for the connections themselves.
    pub const fn new(limit: usize) -> Self {
        Pool { size: limit / 3 * 2, held: Held { messages: 0, requests: 0 } }
    }

    pub fn add(&mut self, held: Held) {
        self.held.messages += held.messages;
        self.held.requests += held.requests;
    }

    pub fn remove(&mut self, held: Held) {
        self.held.messages -= held.messages;
        self.held.requests -= held.requests;
    }

    /// The room of a connection whose own bytes were removed from the pool.
    pub const fn room(&self) -> Room {
        let largest = self.size / 4;
        let free = self.size.saturating_sub(self.held.messages + self.held.requests);
        Room { message: if free < largest { free } else { largest }, requests: largest / 2 }
    }

    /// If requests exceed their half, returns the bytes of requests that each of `connections` may keep, even a silent one.
    ///
    /// That frees a quarter of the half, so the connections are rarely visited.
    pub fn request_share(&self, connections: impl Iterator<Item = Held>) -> Option<usize> {
        let half = self.size / 2;
        (self.held.requests > half).then(|| half / 4 * 3 / connections.filter(|held| held.requests > 0).count())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_manual_has_these_figures() {
        let held = |messages: usize, requests: usize| Held { messages: messages << 20, requests: requests << 20 };
        let pool = |messages, requests| Pool { held: held(messages, requests), ..Pool::new(limits::CONNECTIONS.most) };
        assert_eq!(Room::FULL, Room { message: 64 << 20, requests: 32 << 20 });
        assert_eq!(pool(64, 128).room(), Room::FULL);
        assert_eq!(pool(200, 0).room().message, 56 << 20);
        assert_eq!(pool(300, 0).room().message, 0);
        let connections = [held(0, 32), held(0, 32), held(0, 32), held(0, 32), held(9, 0)];
        assert_eq!(pool(9, 128).request_share(connections.into_iter()), None);
        assert_eq!(pool(9, 129).request_share(connections.into_iter()), Some(24 << 20));
    }
}
