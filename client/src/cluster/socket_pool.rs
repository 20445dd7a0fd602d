//! The sockets of a cluster.
//!
//! When a broker needs a socket and none is free, a pool on the heap adds one. If the pool cannot grow, the brokers take
//! turns: a socket stops accepting requests, closes, and is connected to the broker that has waited longest.

use super::connect_queue::ConnectionKind;
use super::context::Context;
use super::lookup::{RowLookup, RowLookupStorage};
use super::nodes::SocketPeer;
use super::pooled_socket::PooledSocket;
use crate::bytes::split_off_front;
use crate::config::Config;
use crate::error::Error;
use crate::slot::{FixedCapacityVec, InvalidSlotFlag, ListStorage, Slot, SocketSlot, Table, TableStorage, slots};
use crate::time::NEVER;
use core::ops::{Deref, DerefMut};

/// The table of a client's sockets.
pub(crate) struct SocketPool<'m> {
    table: Table<'m, SocketSlot, PooledSocket<'m>>,
    /// Finds a socket by the peer that it was last connected to.
    by_peer: RowLookup<'m, SocketPeer>,
    /// One buffer for each socket that can still be added. A buffer is allocated only when its socket is added, because all of
    /// them together would take up a lot of address space.
    spare_buffers: &'m mut [FixedCapacityVec<u8>],
    settings: SocketInitializer<'m>,
    has_interrupted_idle_poll: bool,
}

/// Initializes each socket of a pool with the settings, a buffer, and a seed for SCRAM nonces.
#[derive(Clone, Copy)]
pub(super) struct SocketInitializer<'m> {
    pub config: &'m Config<'m>,
    /// The bytes for the socket's request buffer and receive window together.
    pub buffer_len: usize,
    /// The secret from which each socket derives its own seed for SCRAM nonces.
    pub secret: [u8; 16],
}

impl<'m> SocketInitializer<'m> {
    fn initialize(&self, pooled: &mut PooledSocket<'m>, socket: SocketSlot, buffer: &'m mut [u8]) {
        let seed = u128::from_ne_bytes(self.secret) ^ socket.index() as u128;
        pooled.connection.set_up(self.config, buffer, seed.to_ne_bytes());
    }
}

/// The storage for a [`SocketPool`]. It holds `N` sockets, or more after [`reserve`](Self::reserve).
pub(super) struct SocketPoolStorage<'m, const N: usize> {
    table: TableStorage<PooledSocket<'m>, N>,
    by_peer: RowLookupStorage,
    spare_buffers: ListStorage<FixedCapacityVec<u8>, 0>,
}

impl<'m, const N: usize> SocketPoolStorage<'m, N> {
    pub fn new() -> Self {
        SocketPoolStorage {
            table: TableStorage::from_fn(PooledSocket::unused),
            by_peer: RowLookupStorage::new(),
            spare_buffers: ListStorage::new(),
        }
    }

    /// On a host, reserves room on the heap for `capacity` sockets in all, without their buffers.
    #[cfg(feature = "alloc")]
    pub fn reserve(&mut self, capacity: usize) {
        self.table.reserve(capacity, PooledSocket::unused);
        self.by_peer.reserve(capacity, capacity);
        self.spare_buffers.reserve(capacity.saturating_sub(N));
        self.spare_buffers.list().fill_to_capacity(|| FixedCapacityVec::new(0));
    }

    /// A pool whose first `N` sockets share `bytes`. It can grow to `max_sockets`, as far as room has been reserved.
    pub fn build_pool(
        &'m mut self,
        settings: SocketInitializer<'m>,
        mut bytes: &'m mut [u8],
        max_sockets: usize,
        invalid_slot: &'m InvalidSlotFlag,
    ) -> Result<SocketPool<'m>, Error> {
        let mut table = self.table.table(invalid_slot)?;
        for socket in slots(N) {
            let buffer = split_off_front(&mut bytes, settings.buffer_len);
            settings.initialize(&mut table[socket], socket, buffer);
        }
        let spare_buffers = self.spare_buffers.as_mut_slice();
        let spare_count = max_sockets.saturating_sub(N).min(spare_buffers.len());
        Ok(SocketPool {
            table,
            by_peer: self.by_peer.lookup(),
            spare_buffers: spare_buffers.get_mut(..spare_count).unwrap_or_default(),
            settings,
            has_interrupted_idle_poll: false,
        })
    }
}

impl SocketPool<'_> {
    /// The number of sockets that the pool can grow to.
    pub fn max_sockets(&self) -> usize {
        self.len() + self.spare_buffers.len()
    }

    /// The open socket to a broker, whether or not it accepts requests.
    #[inline(never)]
    pub fn find_open_to_node(&self, node: i32, kind: ConnectionKind) -> Option<SocketSlot> {
        let peer = SocketPeer::Node(node, kind);
        self.by_peer.candidate_rows(&peer, self.len()).map(Slot::at).find(|socket| self[*socket].is_open_to(peer))
    }

    /// Whether a socket is closed, or the pool can grow.
    pub(super) fn has_free_socket(&self) -> bool {
        !self.spare_buffers.is_empty() || self.find_closed().is_some()
    }

    /// Returns a closed socket, and adds one if there is none.
    pub(super) fn find_closed_or_grow(&mut self) -> Option<SocketSlot> {
        self.find_closed().or_else(|| self.grow())
    }

    fn find_closed(&self) -> Option<SocketSlot> {
        self.find(|pooled| pooled.connection.is_closed())
    }

    /// Adds a socket. If the allocator has no room, the pool stops growing, and the brokers take turns.
    fn grow(&mut self) -> Option<SocketSlot> {
        let (buffer, other_buffers) = core::mem::take(&mut self.spare_buffers).split_first_mut()?;
        *buffer = FixedCapacityVec::zeroed(self.settings.buffer_len)?;
        self.spare_buffers = other_buffers;
        let socket = Slot::at(self.table.len());
        self.settings.initialize(&mut self.table[socket], socket, buffer);
        Some(socket)
    }

    /// Updates the index that [`find_open_to_node`](Self::find_open_to_node) uses. Call this after a socket has been given a
    /// new peer.
    pub(super) fn reindex_peers(&mut self) {
        self.by_peer.set_all_keys(self.table.iter().map(PooledSocket::peer));
    }

    /// Retires a connection that may lead to the wrong broker, so that the next request opens a new one. A pinned socket is
    /// kept, because closing it would release a share consumer's acquired records.
    pub fn reconnect_unless_pinned(&mut self, socket: Option<SocketSlot>) {
        let Some(socket) = socket else { return };
        if !self[socket].is_pinned() {
            debug!("reconnecting socket {:?}, which may lead to the wrong broker", socket);
            self[socket].retire();
        }
    }

    /// Closes a socket if it has an idle poll, which would hold up the next request. Returns whether it had one.
    #[inline(never)]
    pub fn interrupt_idle_poll(&mut self, socket: SocketSlot) -> bool {
        let has_idle_poll = self[socket].has_idle_poll_in_flight();
        if has_idle_poll {
            debug!("closing socket {:?} to end its idle poll", socket);
            self[socket].connection.close();
            self.has_interrupted_idle_poll = true;
        }
        has_idle_poll
    }

    /// Whether any idle poll has ever been interrupted.
    pub(super) fn has_interrupted_idle_poll(&self) -> bool {
        self.has_interrupted_idle_poll
    }

    /// Stops treating the sockets as any-broker connections, apart from `except`, to make room for a newer such connection.
    pub(super) fn release_any_broker_sockets(&mut self, except: Option<SocketSlot>) {
        for socket in self.slots() {
            if Some(socket) != except {
                self[socket].stop_using_for_any_broker();
            }
        }
    }

    /// Ends the step for each socket. If a broker is waiting and all sockets are open, this starts to free one of them: an
    /// unused socket at once, or else the socket whose turn ends first, once that turn is over.
    ///
    /// Returns whether a waiting broker cannot get a socket, because all sockets are pinned.
    pub(super) fn end_step(&mut self, is_broker_waiting: bool, context: &mut Context<'_>) -> bool {
        let mut first_available = None;
        let mut first_available_at = NEVER;
        let mut previously_draining = None;
        let mut are_all_open = true;
        let mut are_all_pinned = true;
        for socket in self.slots() {
            let pooled = &mut self[socket];
            if pooled.is_draining() {
                previously_draining = Some(socket);
            }
            let available_at = pooled.end_step();
            if available_at < first_available_at {
                first_available = Some(socket);
                first_available_at = available_at;
            }
            are_all_open &= pooled.connection.is_open();
            are_all_pinned &= pooled.is_pinned();
        }

        let needs_socket = is_broker_waiting && are_all_open;
        let mut draining = None;
        if let Some(socket) = first_available {
            if needs_socket && context.poll_timer(first_available_at).is_ready() {
                self[socket].drain_for_reassignment();
                draining = Some(socket);
            }
        }
        if previously_draining.is_some() && previously_draining != draining {
            // A socket that refused requests in this step accepts them again.
            context.wake_now();
        }
        needs_socket && are_all_pinned
    }
}

impl<'m> Deref for SocketPool<'m> {
    type Target = Table<'m, SocketSlot, PooledSocket<'m>>;

    fn deref(&self) -> &Self::Target {
        &self.table
    }
}

impl DerefMut for SocketPool<'_> {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.table
    }
}
