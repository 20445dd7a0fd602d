//! The sockets of a cluster. If there are too few, brokers take turns.

use super::context::Context;
use super::link::Link;
use super::nodes::Peer;
use super::queue::Lane;
use crate::slot::{SocketSlot, Table};
use crate::time::NEVER;

pub(crate) type Links<'m> = Table<'m, SocketSlot, Link<'m>>;

impl Links<'_> {
    /// The open socket to a broker, whether or not it takes requests.
    #[inline(never)]
    pub fn to_node(&self, node: i32, lane: Lane) -> Option<SocketSlot> {
        self.find(|link| link.is_open_to(Peer::Node(node, lane)))
    }

    pub(super) fn free(&self) -> Option<SocketSlot> {
        self.find(|link| link.connection.is_closed())
    }

    /// Replaces a connection that may lead to the wrong broker, unless that would release records.
    pub fn reconnect(&mut self, socket: Option<SocketSlot>) {
        if let Some(socket) = socket.filter(|socket| !self[*socket].is_pinned()) {
            debug!("reconnecting socket {:?}, which may lead to the wrong broker", socket);
            self[socket].retire();
        }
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
