//! Decides when the sessions take turns to acquire records, instead of fetching from all brokers at once.
//!
//! Only the sessions whose latest fetch has supplied records take turns, and they do not long poll. So an idle broker holds up no
//! job, and a silent one gets no second turn.

use super::application::ApplicationState;
use super::session::ShareRequestKind;
use super::sessions::ShareSessions;
use crate::cluster::Brokers;
use crate::slot::SocketSlot;

/// Whether another session is acquiring records in its turn, on a connection that has not stalled.
pub(super) fn is_turn_taken(brokers: &Brokers<'_>, sessions: &ShareSessions<'_>, app: &ApplicationState) -> bool {
    sessions.sockets.slots().any(|socket| {
        sessions.sockets[socket].request_kind() == Some(ShareRequestKind::Acquire)
            && takes_turns(sessions, app, socket)
            && !brokers.is_stalled(socket)
    })
}

/// Whether the other sessions wait while the session on this socket acquires records.
pub(super) fn takes_turns(sessions: &ShareSessions<'_>, app: &ApplicationState, socket: SocketSlot) -> bool {
    sessions.flow(socket).window.has_supplied() && is_one_fetch_each_too_much(sessions, app)
}

/// A fetch acquires at least one record, and downloads that record's whole batch. If the link is too slow for even one batch,
/// several at once could outlast their locks.
fn is_one_fetch_each_too_much(sessions: &ShareSessions<'_>, app: &ApplicationState) -> bool {
    let open_sessions = sessions.open_session_count();
    let batch_len = sessions.fetcher.store.latest_batch_len();
    let exceeds_link = sessions.link_sizer.max_bytes(batch_len) < batch_len;
    app.slowdown.is_active() || app.would_exceed_prefetch_limit(open_sessions) || exceeds_link
}
