//! Reads the messages of all connections from their bytes.

use super::event::Event;
use crate::limits;
use crate::traffic::connection::Connection;
use crate::traffic::observation::{Observation, Observe, Peers};
use crate::traffic::room::Pool;
use std::collections::HashMap;
use std::io;

/// The open connections.
pub struct Observer {
    connections: HashMap<u64, Open>,
    pool: Pool,
}

/// An open connection.
struct Open {
    connection: Connection,
    peers: Peers,
}

impl Default for Observer {
    fn default() -> Self {
        Observer { connections: HashMap::new(), pool: Pool::new(limits::CONNECTIONS.most) }
    }
}

impl Observer {
    /// The number of open connections.
    pub fn open(&self) -> usize {
        self.connections.len()
    }

    /// Stops observing the open connections.
    pub fn finish(self, each: &mut Observe<'_>) -> io::Result<()> {
        self.connections
            .into_values()
            .try_for_each(|open| each(&open.peers, Observation::End(&open.connection.abandon())))
    }

    /// Takes an event. Calls `each` for each message that it completes.
    ///
    /// # Errors
    /// Fails if `each` fails.
    pub fn take(&mut self, event: Event, each: &mut Observe<'_>) -> io::Result<()> {
        match event {
            Event::Opened(id, peers) => {
                self.connections.insert(id, Open { connection: Connection::new(0, 0, true), peers });
            }
            Event::Bytes { connection: id, dir, time, bytes } => {
                if let Some(Open { connection, peers }) = self.connections.get_mut(&id) {
                    self.pool.remove(connection.held());
                    let room = self.pool.room();
                    let received = connection
                        .receive(dir, time, &bytes, room, &mut |entry| each(peers, Observation::Entry(&entry)));
                    self.pool.add(connection.held());
                    received?;
                }
                self.trim_requests();
            }
            Event::Closed { connection: id, first, time } => {
                if let Some(Open { connection, peers }) = self.connections.remove(&id) {
                    self.pool.remove(connection.held());
                    let closed = first.map(|dir| (dir, time));
                    let outcome =
                        connection.end(time, closed, &mut |entry| each(&peers, Observation::Entry(&entry)))?;
                    each(&peers, Observation::End(&outcome))?;
                }
            }
            Event::Note(_) => {}
        }
        Ok(())
    }

    /// Forgets the oldest requests of each connection if all requests exceed their part of the pool.
    fn trim_requests(&mut self) {
        let held = self.connections.values().map(|open| open.connection.held());
        let Some(share) = self.pool.request_share(held) else { return };
        for Open { connection, .. } in self.connections.values_mut() {
            self.pool.remove(connection.held());
            connection.trim_requests(share);
            self.pool.add(connection.held());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::traffic::stream::Dir;
    use test_support::capture::heartbeat;

    #[test]
    fn the_requests_of_silent_connections_leave_room_for_messages() {
        let mut observer = Observer { pool: Pool::new(500_000), ..Observer::default() };
        let room = observer.pool.room();
        let peers = Peers { client: ([192, 0, 2, 1], 20_000).into(), broker: ([192, 0, 2, 2], 9092).into() };
        let requests: Vec<_> = (0..200).flat_map(|id| heartbeat(id)[0].clone()).collect();
        for connection in 0..20 {
            let bytes = Event::Bytes { connection, dir: Dir::C2s, time: 0, bytes: requests.clone() };
            for event in [Event::Opened(connection, peers), bytes] {
                observer.take(event, &mut |_, _| Ok(())).unwrap();
            }
            assert_eq!(observer.pool.room(), room);
        }
    }
}
