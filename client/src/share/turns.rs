//! Decides when the sessions take turns to acquire records, instead of fetching from all brokers at once.
//!
//! A fetch acquires at least one record, so one fetch from each broker can be too much for the application.
//!
//! Only a session whose previous fetch has supplied records gets a *turn*, and it does not long poll then. So an idle broker holds
//! up no job.

use super::application::ApplicationState;
use super::session::ShareRequestKind;
use super::sessions::ShareSessions;
use crate::cluster::Brokers;
use crate::slot::SocketSlot;

/// Whether the next fetch of the session on this socket is a turn.
pub(super) fn needs_turn(sessions: &ShareSessions<'_>, app: &ApplicationState, socket: SocketSlot) -> bool {
    sessions.flow(socket).window.has_supplied_record() && wants_few_records(sessions, app)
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
    app.slowdown.is_active() || app.would_exceed_prefetch_limit(sessions.open_session_count())
}
