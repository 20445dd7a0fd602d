//! A *watch* is the share consumer's idle poll: a ShareFetch that waits for records, but acquires none.
//!
//! A broker keeps a long poll open after its connection has closed. Each record that it acquires for that poll uses up a
//! delivery, so five abandoned polls could get a record archived. An abandoned watch is harmless.
//!
//! The response to a watch is empty. If it comes early, there are records to acquire.

use super::session::{Purpose, Watch};
use super::sessions::Sessions;
use crate::cluster::{Brokers, DEFAULT_WAIT_MS};
use crate::slot::SocketSlot;

/// The `max_records` of a watch. Kafka acquires nothing below 1, but answers 0 without waiting.
pub(super) const NO_RECORDS: i32 = -1;

/// The wait of a watch, if the session on a socket has nothing else to do.
pub(super) fn wait_ms(brokers: &Brokers<'_>, sessions: &Sessions<'_>, socket: SocketSlot) -> Option<u32> {
    let config = sessions.config();
    let wait_ms = brokers.idle_wait_if_ready(socket, config.idle_wait_ms, true)?;
    let is_idle = config.max_wait_ms == DEFAULT_WAIT_MS
        && sessions.may_watch(socket)
        && sessions.at(socket).all(|partition| partition.is_listed() && partition.is_idle());
    is_idle.then_some(wait_ms)
}

/// Marks a watch as silent if it has no response in the second half of its wait.
pub(super) fn note_silence(brokers: &mut Brokers<'_>, sessions: &mut Sessions<'_>, socket: SocketSlot) {
    let wait_ms = brokers.idle_wait_ms(sessions.config().idle_wait_ms);
    let halfway = sessions.sockets[socket].sent_at() + u64::from(wait_ms / 2);
    if brokers.context.poll_timer(halfway).is_ready() && brokers.context.now() < ends_at(brokers, sessions, socket) {
        sessions.sockets[socket].set_purpose(Purpose::Watch(Watch::Silent));
    }
}

/// Whether the response to a watch may be a sign of records.
pub(super) fn has_news(brokers: &Brokers<'_>, sessions: &Sessions<'_>, socket: SocketSlot, watch: Watch) -> bool {
    watch == Watch::Started || brokers.context.now() < ends_at(brokers, sessions, socket)
}

/// The earliest time at which the broker's wait can expire.
pub(super) fn ends_at(brokers: &Brokers<'_>, sessions: &Sessions<'_>, socket: SocketSlot) -> u64 {
    // The clocks of both sides round, and run at slightly different rates.
    let wait_ms = brokers.idle_wait_ms(sessions.config().idle_wait_ms);
    sessions.sockets[socket].sent_at() + u64::from(wait_ms - wait_ms / 256)
}
