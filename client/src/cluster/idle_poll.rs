//! Idle polls: long polls that wait much longer than `max_wait_ms`, so that a consumer without records costs few bytes.
//!
//! A broker serves each connection in order, so an idle poll would hold up any other request. A part that asks for the socket
//! therefore *interrupts* the poll by closing the connection. That costs a login, so only a quiet connection gets idle polls.

use super::brokers::Brokers;
use super::request::SentRequest;
use super::socket_pool::SocketPool;
use crate::slot::SocketSlot;

/// The default of the consumers' `max_wait_ms`.
pub(crate) const DEFAULT_MAX_WAIT_MS: u32 = 500;
/// The default of the consumers' `idle_wait_ms`.
pub(crate) const DEFAULT_IDLE_WAIT_MS: u32 = 20_000;

/// How long a connection has to be quiet before its first idle poll.
const QUIET_PERIOD_MS: u64 = 5000;
/// The longer quiet period that applies once any idle poll has been interrupted. Otherwise, an application that sends a request
/// every few seconds would pay for a new login each time.
const QUIET_PERIOD_AFTER_INTERRUPT_MS: u64 = 60_000;

impl Brokers<'_> {
    /// Caps `idle_wait_ms` at two thirds of the request timeout. An idle poll gets no longer timeout than a normal poll, so its
    /// response has to arrive well before that timeout.
    pub fn capped_idle_wait_ms(&self, idle_wait_ms: u32) -> u32 {
        idle_wait_ms.min(self.context.config().request_timeout_ms / 3 * 2)
    }

    /// How long the broker may hold an idle poll on this socket, or `None` if the next poll should be a normal one.
    ///
    /// A client with a `group` also needs a spare socket, because requests to the coordinator would interrupt the poll.
    pub fn idle_poll_wait_ms(&self, socket: SocketSlot, idle_wait_ms: u32, group: Option<&str>) -> Option<u32> {
        let pooled = &self.sockets[socket];
        let wait_ms = self.capped_idle_wait_ms(idle_wait_ms);
        let quiet_period_ms =
            if self.sockets.has_interrupted_idle_poll() { QUIET_PERIOD_AFTER_INTERRUPT_MS } else { QUIET_PERIOD_MS };
        let is_quiet = pooled.connection.was_long_poll_empty()
            && pooled.connection.is_idle()
            && pooled.quiet_since() + quiet_period_ms <= self.context.now();
        let is_worthwhile = wait_ms >= 2 * DEFAULT_MAX_WAIT_MS;
        if !is_quiet || !is_worthwhile {
            return None;
        }
        let would_be_interrupted =
            self.is_refreshing_metadata() || (group.is_some() && !self.has_more_sockets_than_leaders());
        (!would_be_interrupted).then_some(wait_ms)
    }
}

impl SentRequest {
    /// Marks this request as an idle poll, which other requests may interrupt.
    pub fn mark_as_idle_poll(self, sockets: &mut SocketPool<'_>) {
        sockets[self.socket()].set_idle_poll(self.correlation_id());
    }
}
