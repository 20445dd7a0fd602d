//! The share consumer's idle poll: a ShareFetch that waits for records, but acquires none.
//!
//! A broker keeps a long poll open after its connection has closed. Each record that the broker acquires for such a poll uses
//! up a delivery, so five abandoned polls could get a record archived. An abandoned poll that acquires nothing is harmless.
//!
//! The response to an idle poll is empty. If the response comes early, there are records to acquire.
//!
//! A *long* idle poll waits for `idle_wait_ms`, and other requests interrupt it. A *short* one waits as long as any other ShareFetch,
//! and is never interrupted. Only a consumer with `max_records` 1 sends short ones, between its [turns](super::turns).
//! The timers assume the long wait. That is harmless for a short poll, because a turn follows it anyway.

use super::session::{IdlePollState, ShareRequestKind};
use super::sessions::ShareSessions;
use crate::cluster::{Brokers, DEFAULT_MAX_WAIT_MS};
use crate::slot::SocketSlot;

/// The `max_records` of an idle poll. Kafka acquires nothing for a number below 1, but answers 0 without waiting.
pub(super) const NO_RECORDS: i32 = -1;

/// The wait of a long idle poll, if the session on a socket can send one.
pub(super) fn long_wait_ms(brokers: &Brokers<'_>, sessions: &ShareSessions<'_>, socket: SocketSlot) -> Option<u32> {
    let config = sessions.config();
    let wait_ms = brokers.idle_poll_wait_ms(socket, config.idle_wait_ms, Some(config.group))?;
    let is_idle = config.max_wait_ms == DEFAULT_MAX_WAIT_MS
        && sessions.supports_long_idle_polls(socket)
        && sessions
            .active_partitions_on(socket)
            .all(|partition| partition.is_in_broker_session() && partition.is_idle());
    is_idle.then_some(wait_ms)
}

/// Handles a step that has found no response to the idle poll on a socket. In the second half of the wait, it marks the poll as
/// unanswered, so that a response after the end of the wait is not taken as a sign of records.
pub(super) fn on_no_response(brokers: &mut Brokers<'_>, sessions: &mut ShareSessions<'_>, socket: SocketSlot) {
    let wait_ms = brokers.capped_idle_wait_ms(sessions.config().idle_wait_ms);
    let halfway = sessions.sockets[socket].sent_at() + u64::from(wait_ms / 2);
    let is_past_halfway = brokers.context.poll_timer(halfway).is_ready();
    if is_past_halfway && brokers.context.now() < earliest_wait_expiry(brokers, sessions, socket) {
        sessions.sockets[socket].set_request_kind(ShareRequestKind::IdlePoll(IdlePollState::UnansweredAtHalfway));
    }
}

/// Whether the response on a socket is for an idle poll, and may have come early because there are records to acquire.
pub(super) fn may_have_found_records(brokers: &Brokers<'_>, sessions: &ShareSessions<'_>, socket: SocketSlot) -> bool {
    match sessions.sockets[socket].idle_poll_state() {
        None => false,
        Some(IdlePollState::Sent) => true,
        Some(IdlePollState::UnansweredAtHalfway) => {
            brokers.context.now() < earliest_wait_expiry(brokers, sessions, socket)
        }
    }
}

/// The earliest time at which the broker's wait for the idle poll on a socket can expire.
pub(super) fn earliest_wait_expiry(brokers: &Brokers<'_>, sessions: &ShareSessions<'_>, socket: SocketSlot) -> u64 {
    // The clocks of both sides are rounded, and run at slightly different rates.
    let wait_ms = brokers.capped_idle_wait_ms(sessions.config().idle_wait_ms);
    sessions.sockets[socket].sent_at() + u64::from(wait_ms - wait_ms / 256)
}
