//! Idle polls: long polls that wait much longer than `max_wait_ms`, so that a consumer without records costs few bytes.
//!
//! A broker serves each connection in order, so an idle poll would hold up any other request. Whoever asks for its socket
//! therefore *interrupts* it, which closes the connection. That costs a login, so only a quiet connection gets idle polls.

use super::brokers::Brokers;
use super::call::Ticket;
use super::links::Links;
use crate::slot::SocketSlot;

/// The defaults of the consumers' `max_wait_ms` and `idle_wait_ms`.
pub(crate) const DEFAULT_WAIT_MS: u32 = 500;
pub(crate) const DEFAULT_IDLE_WAIT_MS: u32 = 20_000;

/// How long a connection has to be quiet before its first idle poll.
const QUIET_MS: u64 = 5000;
/// Replaces `QUIET_MS` once any idle poll has been interrupted, so that regular requests do not cost a login each.
const WARY_QUIET_MS: u64 = 60_000;

impl Brokers<'_> {
    /// Limits `idle_wait_ms`. An idle poll keeps the timeout of a normal poll, so its response has to arrive well before that.
    pub fn idle_wait_ms(&self, idle_wait_ms: u32) -> u32 {
        idle_wait_ms.min(self.context.config().request_timeout_ms / 3 * 2)
    }

    /// The wait of an idle poll, if the socket is ready for one.
    ///
    /// A client that `has_group` also needs a spare socket, because requests to the coordinator would interrupt the poll.
    pub fn idle_wait_if_ready(&self, socket: SocketSlot, idle_wait_ms: u32, has_group: bool) -> Option<u32> {
        let (link, wait_ms) = (&self.links[socket], self.idle_wait_ms(idle_wait_ms));
        let quiet_ms = if self.links.was_interrupted() { WARY_QUIET_MS } else { QUIET_MS };
        let is_ready = link.connection.was_poll_empty()
            && link.connection.is_idle()
            && link.quiet_since() + quiet_ms <= self.context.now()
            && wait_ms >= 2 * DEFAULT_WAIT_MS
            && !self.is_refreshing()
            && (!has_group || self.has_spare_socket());
        is_ready.then_some(wait_ms)
    }
}

impl Ticket {
    /// Lets other requests interrupt this one.
    pub fn mark_idle(self, links: &mut Links<'_>) {
        links[self.socket()].set_idle_poll(self.id());
    }
}
