//! What a capture or a tap reports about a connection.

use super::account::Account;
use super::entry::Entry;
use super::failure::Failure;
use std::io;
use std::net::SocketAddr;

/// Receives the observations of all connections.
pub type Observe<'o> = dyn FnMut(&Peers, Observation<'_>) -> io::Result<()> + 'o;

/// The two ends of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Peers {
    /// The address of the client.
    pub client: SocketAddr,
    /// The address of the broker.
    pub broker: SocketAddr,
}

#[derive(Clone, Copy)]
pub enum Observation<'a> {
    /// A PROXY header has named the real client.
    Proxied { source: SocketAddr, time: u64 },
    /// A message, or bytes that are not one.
    Entry(&'a Entry<'a>),
    /// The connection or its observation has ended.
    End(&'a Outcome),
}

/// The state of a connection at its end.
#[derive(Default)]
pub struct Outcome {
    pub time: u64,
    /// The number of bytes that the broker has sent.
    pub received: usize,
    /// The bytes that are not in the span of any entry.
    pub account: Account,
    /// The number of requests that were forgotten before their responses came.
    pub unpaired: usize,
    /// Whether a search for the next message has used up its effort.
    pub has_given_up_search: bool,
    pub failure: Option<Failure>,
}
