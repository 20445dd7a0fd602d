//! What the threads of the connections report to the thread that shows it.

use crate::traffic::{Dir, Peers};
use std::time::Duration;

/// The longest time until a signal or a key is noticed.
pub const TICK: Duration = Duration::from_millis(100);

/// Something that happened on a connection, or a note for the user.
pub enum Event {
    /// A connection was opened.
    Opened(u64, Peers),
    /// Bytes have arrived.
    Bytes {
        /// The connection.
        connection: u64,
        /// Their direction.
        dir: Dir,
        /// The time in microseconds since the Unix epoch.
        time: u64,
        /// The bytes as the client or the broker sent them.
        bytes: Vec<u8>,
    },
    /// A connection was closed.
    Closed {
        /// The connection.
        connection: u64,
        /// The direction that ended first, unless the tap closed it.
        first: Option<Dir>,
        /// The time in microseconds since the Unix epoch.
        time: u64,
    },
    /// A note.
    Note(String),
}
