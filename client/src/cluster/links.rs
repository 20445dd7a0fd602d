//! The sockets of a cluster. If there are too few, brokers take turns.

use super::context::Context;
use super::link::Link;
use super::lookup::{Index, Lookup};
use super::nodes::Peer;
use super::queue::Lane;
use crate::config::Config;
#[cfg(feature = "alloc")]
use crate::limits;
use crate::platform::HostOnly;
use crate::slot::{Reserved, Slot, SocketSlot, Table};
use crate::time::NEVER;
use core::ops::{Deref, DerefMut};

/// A table of sockets. On the heap, it grows when a broker needs a socket and none is free.
pub(crate) struct Links<'m> {
    table: Table<'m, SocketSlot, Link<'m>>,
    /// By the peer that a socket was last connected to.
    by_peer: Lookup<'m, Peer>,
    spares: HostOnly<Spares<'m>>,
    /// Whether an idle poll has ever been interrupted.
    was_interrupted: bool,
}

/// The sockets that can still be added.
struct Spares<'m> {
    /// Each is empty until its socket is added, because together they would take much address space.
    buffers: &'m mut [Reserved<u8>],
    set_up: SetUp<'m>,
}

/// What each socket starts with.
#[derive(Clone, Copy)]
pub(super) struct SetUp<'m> {
    pub config: &'m Config<'m>,
    pub buffer_len: usize,
    pub secret: [u8; 16],
}

impl<'m> SetUp<'m> {
    pub fn apply(&self, link: &mut Link<'m>, socket: SocketSlot, buffer: &'m mut [u8]) {
        let seed = u128::from_ne_bytes(self.secret) ^ socket.index() as u128;
        link.connection.set_up(self.config, buffer, seed.to_ne_bytes());
    }
}

/// The memory of [`Links`] in `Memory::on_heap`, apart from the table.
pub(super) struct HeapLinks {
    buffers: Reserved<Reserved<u8>>,
    by_peer: Index,
}

#[cfg(feature = "alloc")]
impl HeapLinks {
    pub fn new() -> Self {
        let mut buffers = Reserved::new(limits::SOCKETS);
        while buffers.push(Reserved::new(0)).is_ok() {}
        HeapLinks { buffers, by_peer: Index::new(limits::SOCKETS, limits::SOCKETS) }
    }
}

impl<'m> Links<'m> {
    pub(super) fn new(table: Table<'m, SocketSlot, Link<'m>>) -> Self {
        Links { table, by_peer: Lookup::SEARCH, spares: HostOnly::NONE, was_interrupted: false }
    }

    /// Lets the table grow to `limit` sockets.
    pub(super) fn grow_on(&mut self, heap: &'m mut HeapLinks, limit: usize, set_up: SetUp<'m>) {
        let buffers = heap.buffers.get_mut(self.len()..limit.min(self.capacity())).unwrap_or_default();
        self.spares = HostOnly::new(|| Spares { buffers, set_up });
        self.by_peer = Lookup::new(&mut heap.by_peer);
    }

    /// The number of sockets that the table can grow to.
    pub fn limit(&self) -> usize {
        self.len() + self.spares.get().map_or(0, |spares| spares.buffers.len())
    }

    /// The open socket to a broker, whether or not it takes requests.
    #[inline(never)]
    pub fn to_node(&self, node: i32, lane: Lane) -> Option<SocketSlot> {
        let peer = Peer::Node(node, lane);
        self.by_peer.candidates(&peer, self.len()).map(Slot::at).find(|socket| self[*socket].is_open_to(peer))
    }

    pub(super) fn has_free(&self) -> bool {
        self.len() < self.limit() || self.closed().is_some()
    }

    /// A closed socket, or else a new one.
    pub(super) fn free(&mut self) -> Option<SocketSlot> {
        self.closed().or_else(|| self.grow())
    }

    fn closed(&self) -> Option<SocketSlot> {
        self.find(|link| link.connection.is_closed())
    }

    /// If the allocator has no room, the brokers take turns on the sockets that there are.
    fn grow(&mut self) -> Option<SocketSlot> {
        let spares = self.spares.get_mut()?;
        let (buffer, rest) = core::mem::take(&mut spares.buffers).split_first_mut()?;
        (*buffer, spares.buffers) = (Reserved::zeroed(spares.set_up.buffer_len)?, rest);
        let socket = Slot::at(self.table.len());
        spares.set_up.apply(&mut self.table[socket], socket, buffer);
        Some(socket)
    }

    /// Lets [`to_node`](Self::to_node) find the sockets that have been opened or identified.
    pub(super) fn index_peers(&mut self) {
        if self.by_peer.len().is_some() {
            self.table.iter().enumerate().for_each(|(row, link)| self.by_peer.set(row, &link.peer()));
        }
    }

    /// Replaces a connection that may lead to the wrong broker, unless that would release records.
    pub fn reconnect(&mut self, socket: Option<SocketSlot>) {
        if let Some(socket) = socket.filter(|socket| !self[*socket].is_pinned()) {
            debug!("reconnecting socket {:?}, which may lead to the wrong broker", socket);
            self[socket].retire();
        }
    }

    /// Closes a socket whose idle poll is in the way. Returns whether it had one.
    #[inline(never)]
    pub fn interrupt(&mut self, socket: SocketSlot) -> bool {
        let has_idle_poll = self[socket].has_idle_poll();
        if has_idle_poll {
            debug!("closing socket {:?} to end its idle poll", socket);
            self[socket].connection.close();
            self.was_interrupted = true;
        }
        has_idle_poll
    }

    pub(super) fn was_interrupted(&self) -> bool {
        self.was_interrupted
    }

    /// Makes room for a newer probe, which may have a socket already.
    pub(super) fn end_probes(&mut self, except: Option<SocketSlot>) {
        for socket in self.slots().filter(|socket| Some(*socket) != except) {
            self[socket].end_probe();
        }
    }

    /// Ends a round. If a broker is waiting, it frees an unused socket, or else the one whose turn ends first.
    ///
    /// Returns whether a broker is waiting, and all sockets are pinned.
    pub(super) fn rotate(&mut self, mut is_contended: bool, context: &mut Context<'_>) -> bool {
        let (mut victim, mut earliest, mut was_draining, mut are_all_pinned) = (None, NEVER, None, true);
        for socket in self.slots() {
            let link = &mut self[socket];
            if link.is_draining() {
                was_draining = Some(socket);
            }
            if let Some(free_at) = link.end_round().filter(|free_at| *free_at < earliest) {
                (victim, earliest) = (Some(socket), free_at);
            }
            is_contended &= link.connection.is_open();
            are_all_pinned &= link.is_pinned();
        }
        let victim = victim.filter(|_| is_contended && context.poll_timer(earliest).is_ready());
        if let Some(socket) = victim {
            self[socket].drain();
        }
        if was_draining.is_some() && was_draining != victim {
            context.wake(); // a socket that refused requests in this round accepts them again
        }
        is_contended && are_all_pinned
    }
}

impl<'m> Deref for Links<'m> {
    type Target = Table<'m, SocketSlot, Link<'m>>;

    fn deref(&self) -> &Self::Target {
        &self.table
    }
}

impl DerefMut for Links<'_> {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.table
    }
}
