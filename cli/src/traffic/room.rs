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
    pub const FULL: Room = Room::new(limits::CONNECTIONS.most, 0, 1);

    /// The room of one of `connections` that share `limit`, while the others hold `others` bytes of messages and requests.
    pub(super) const fn new(limit: usize, others: usize, connections: usize) -> Self {
        // The last third is left for the connections themselves.
        let shared = limit / 3 * 2;
        let largest = shared / 4;
        let free = shared.saturating_sub(others);
        if free >= largest {
            return Room { message: largest, requests: largest / 2 };
        }
        // Requests that are never answered must not crowd out messages, so they get equal parts of one half.
        let parts = if connections > 4 { connections } else { 4 };
        Room { message: free, requests: shared / 2 / parts }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_manual_has_these_figures() {
        let room = |others: usize, connections| Room::new(limits::CONNECTIONS.most, others << 20, connections);
        assert_eq!(Room::FULL, Room { message: 64 << 20, requests: 32 << 20 });
        assert_eq!(room(192, 1024), Room::FULL);
        assert_eq!(room(200, 1024), Room { message: 56 << 20, requests: 128 << 10 });
        assert_eq!(room(300, 2), Room { message: 0, requests: 32 << 20 });
    }
}
