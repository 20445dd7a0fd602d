//! Reads the messages of all connections from their bytes.

use super::event::Event;
use crate::traffic::{Connection, Entry, MAX_OF_ALL, MAX_OF_MESSAGE, Peers};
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
    /// The time of the last bytes.
    time: u64,
}

impl Observer {
    /// The number of open connections.
    pub fn open(&self) -> usize {
        self.connections.len()
    }

    /// Takes an event. Calls `each` for each message that it completes.
    ///
    /// # Errors
    /// Fails if `each` fails.
    pub fn take(&mut self, event: Event, each: &mut dyn FnMut(&Peers, &Entry<'_>) -> io::Result<()>) -> io::Result<()> {
        match event {
            Event::Opened(id, peers) => {
                self.connections.insert(id, Open { connection: Connection::new(0, 0, true), peers, time: 0 });
            }
            Event::Bytes { connection: id, dir, time, bytes } => {
                if let Some(Open { connection, peers, time: last }) = self.connections.get_mut(&id) {
                    *last = time;
                    let others = self.held.saturating_sub(connection.held());
                    let room = MAX_OF_ALL.saturating_sub(others).min(MAX_OF_MESSAGE);
                    connection.receive(dir, time, &bytes, room, &mut |entry| each(peers, &entry))?;
                    self.held = others.saturating_add(connection.held());
                }
            }
            Event::Closed(id) => {
                if let Some(Open { connection, peers, time }) = self.connections.remove(&id) {
                    self.held = self.held.saturating_sub(connection.held());
                    connection.close(time, &mut |entry| each(&peers, &entry))?;
                }
            }
            Event::Note(_) => {}
        }
        Ok(())
    }
}
