//! Decides when the sessions take turns to acquire records, instead of fetching from all brokers at once.
//!
//! A fetch acquires at least one record, so one fetch from each broker can be too much for the application.
//!
//! A session whose previous fetch has supplied records gets a *turn*, and it does not long poll then. An idle broker is polled
//! without a turn, so its wait holds up no job.
//!
//! With `max_records` 1, the application may close after any job, so a session's first fetch is a turn too. Other limits have no such
//! *first turn*, because each idle broker would delay the first job.

use super::application::ApplicationState;
use super::session::ShareRequestKind;
use super::sessions::ShareSessions;
use crate::cluster::Brokers;
use crate::slot::SocketSlot;

/// How long a first turn waits for records. A broker loads a partition's state for the group's first session, and drops it with the
/// last one. So a fetch that does not wait can miss a backlog.
pub(super) const FIRST_TURN_WAIT_MS: u32 = 100;

/// Whether the session on this socket needs a turn, because its broker is not known to be idle.
pub(super) fn needs_turn(sessions: &ShareSessions<'_>, app: &ApplicationState, socket: SocketSlot) -> bool {
    let window = &sessions.flow(socket).window;
    if !wants_single_records(sessions) {
        return window.has_supplied_record() && wants_few_records(sessions, app);
    }
    // The one offset of a fetch can be a transaction marker, and more records can follow it.
    needs_first_turn(sessions, socket) || window.has_supplied_offset()
}

/// Whether idle sessions wait for records without acquiring them, even if the wait is only `max_wait_ms`.
///
/// Otherwise, a record could be acquired while the application runs its last job. The close would hand that record to the open poll
/// of the next such worker, until Kafka archives it.
pub(super) fn uses_short_idle_polls(sessions: &ShareSessions<'_>) -> bool {
    wants_single_records(sessions) && !sessions.are_idle_polls_disabled()
}

/// Whether the next fetch of the session on this socket is its first turn.
pub(super) fn needs_first_turn(sessions: &ShareSessions<'_>, socket: SocketSlot) -> bool {
    wants_single_records(sessions) && !sessions.sockets[socket].has_sent_request()
}

/// Whether a session may acquire records only after another session's response.
pub(super) fn must_wait(brokers: &Brokers<'_>, sessions: &ShareSessions<'_>, app: &ApplicationState) -> bool {
    // These jobs are so slow that even the idle sessions fetch one at a time. Their brokers may all get records at once.
    if app.job_time.would_outlast_lock(sessions.open_session_count(), sessions.lock_ms()) {
        return sessions.expects_response(brokers, ShareRequestKind::Acquire);
    }
    wants_few_records(sessions, app) && is_turn_taken(brokers, sessions)
}

fn is_turn_taken(brokers: &Brokers<'_>, sessions: &ShareSessions<'_>) -> bool {
    sessions.sockets.slots().any(|socket| {
        sessions.sockets[socket].has_turn && sessions.expects_response_on(brokers, socket, ShareRequestKind::Acquire)
    })
}

fn wants_few_records(sessions: &ShareSessions<'_>, app: &ApplicationState) -> bool {
    wants_single_records(sessions)
        || app.slowdown.is_active()
        || app.would_exceed_prefetch_limit(sessions.open_session_count())
}

fn wants_single_records(sessions: &ShareSessions<'_>) -> bool {
    sessions.config().max_records == 1
}
