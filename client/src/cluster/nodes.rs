//! The brokers that a client knows.

use super::backoff::Backoff;
use crate::address::Address;
use crate::config::{Config, IS_HOST};
use heapless::String;

pub(super) const MAX_HOST_LEN: usize = if IS_HOST { 255 } else { 127 };

/// A broker answers a connection's requests in order, so those that must not wait for a long poll need another one.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Lane {
    Data,
    Control,
}

/// The place of a broker, or of the bootstrap list, in the queue for sockets.
#[derive(Clone, Copy)]
pub(super) struct Candidate {
    pub backoff: Backoff,
    /// The number of its latest connection attempt. The lowest goes next.
    pub turn: u32,
    /// The connection that it lacks in this round.
    pub wants: Option<Lane>,
}

impl Candidate {
    pub const NEW: Self = Candidate { backoff: Backoff::NONE, turn: 0, wants: None };
}

pub(super) struct Node {
    pub candidate: Candidate,
    pub id: i32,
    pub port: u16,
    /// Whether the metadata that is arriving has named it.
    pub is_listed: bool,
    pub host: String<MAX_HOST_LEN, u8>,
}

impl Node {
    pub const UNUSED: Self = Node { candidate: Candidate::NEW, id: 0, port: 0, is_listed: false, host: String::new() };

    pub fn address(&self) -> Address<'_> {
        Address { host: self.host.as_str(), port: self.port }
    }
}

/// Where a peer listens. The address is empty if that is unknown.
#[inline(never)]
pub(super) fn address<'a>(peer: Peer, nodes: &'a [Node], config: &Config<'a>) -> Address<'a> {
    match peer {
        Peer::Bootstrap(entry) => config.bootstrap_address(entry),
        Peer::Node(id, _) => nodes.iter().find(|node| node.id == id).map(Node::address).unwrap_or_default(),
        Peer::Retired => Address::default(),
    }
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Peer {
    /// An entry of the bootstrap list.
    Bootstrap(usize),
    Node(i32, Lane),
    /// The socket finishes its requests, and then closes.
    Retired,
}
