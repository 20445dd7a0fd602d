//! Reads the messages of all connections from their bytes.

use super::event::Event;
use crate::limits;
use crate::traffic::connection::Connection;
use crate::traffic::observation::{Observation, Observe, Peers};
use crate::traffic::room::Room;
use std::collections::HashMap;
use std::io;

/// The open connections.
#[derive(Default)]
pub struct Observer {
    connections: HashMap<u64, Open>,
    /// The number of bytes that all of them hold.
    held: usize,
}

/// An open connection.
struct Open {
    connection: Connection,
    peers: Peers,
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
                let open = self.open();
                if let Some(Open { connection, peers }) = self.connections.get_mut(&id) {
                    let others = self.held.saturating_sub(connection.held());
                    let room = Room::new(limits::CONNECTIONS.most, others, open);
                    connection
                        .receive(dir, time, &bytes, room, &mut |entry| each(peers, Observation::Entry(&entry)))?;
                    self.held = others.saturating_add(connection.held());
                }
            }
            Event::Closed { connection: id, first, time } => {
                if let Some(Open { connection, peers }) = self.connections.remove(&id) {
                    self.held = self.held.saturating_sub(connection.held());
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
}
