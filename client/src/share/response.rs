//! Receives the response to a session's request, and ends the request or the whole session.
//!
//! A ShareFetch response is streamed by the [`ShareFetchReader`], a ShareAcknowledge response is read as a whole, and a Fetch
//! response is read by the same code as in a partition consumer.

use super::application::ApplicationState;
use super::feedback;
use super::idle_poll;
use super::receipt::{MALFORMED, SESSION_LOST, error_code_to_result};
use super::session::ShareRequestKind;
use super::sessions::ShareSessions;
use super::share_fetch_reader::{RESPONSES_PER_LOCK_DURATION, ShareFetchReader};
use crate::cluster::{BrokerError, Brokers, SentRequest};
use crate::error::Error;
use crate::fetched::{WhenBufferFull, target_response_ms};
use crate::slot::SocketSlot;
use core::task::Poll;
use kafka_view::messages::share_acknowledge::ShareAcknowledgeRequest;
use kafka_view::{ApiKey, ErrorCode};

/// Reads what has arrived of the response on a socket. Once the response is complete, it ends the request. After an error or a
/// request to close, it ends the whole session.
#[inline(never)]
pub(super) fn receive_session_response(
    reader: &mut ShareFetchReader,
    brokers: &mut Brokers<'_>,
    sessions: &mut ShareSessions<'_>,
    app: &mut ApplicationState,
    socket: SocketSlot,
) {
    let Some((request, kind)) = sessions.sockets[socket].request() else { return };
    let response_len = request.response_len(&brokers.sockets);
    let is_idle_poll = matches!(kind, ShareRequestKind::IdlePoll(_));
    if is_idle_poll && response_len.is_none() {
        idle_poll::on_no_response(brokers, sessions, socket);
    }
    let polled = match kind {
        ShareRequestKind::Acquire | ShareRequestKind::IdlePoll(_) => {
            reader.poll_response(brokers, sessions, app, request)
        }
        ShareRequestKind::Acknowledge | ShareRequestKind::Close => poll_share_acknowledge(brokers, sessions, request),
        ShareRequestKind::Refetch => return receive_refetch(brokers, sessions, request),
    };
    let Poll::Ready(mut outcome) = polled else { return };

    if is_idle_poll {
        outcome = disable_idle_polls_if_unsupported(reader, sessions, outcome);
    } else {
        let acquired_len = response_len.filter(|_| kind == ShareRequestKind::Acquire);
        adapt_response_size_limit(brokers, sessions, socket, outcome, acquired_len);
    }
    let is_share_fetch = is_idle_poll || kind == ShareRequestKind::Acquire;
    if is_share_fetch && matches!(outcome, Ok(ErrorCode::NONE)) {
        feedback::on_share_fetch_response(brokers, sessions, app, socket, reader.supply(), response_len.unwrap_or(0));
    }
    if kind == ShareRequestKind::Acquire && outcome.is_err() {
        app.on_response_lost(sessions.flow(socket).window.limit());
    }
    if let Some(code) = outcome.ok().filter(|code| !code.is_ok()) {
        BrokerError::new(ApiKey::SHARE_FETCH, code).log_and_report(brokers, socket);
        brokers.request_metadata_refresh(); // a topic may have been deleted
    }
    // If the response broke off in the middle of a partition, make the ranges that have arrived available.
    let unfinished =
        sessions.partitions.active_slots().find(|slot| sessions.fetcher.cursors[*slot].is_awaiting_response_on(socket));
    if let Some(slot) = unfinished {
        reader.finish_partition(sessions, slot);
    }
    sessions.fetcher.release_lane(brokers, request);
    match outcome.and_then(error_code_to_result) {
        Err(error) => sessions.end_session(&mut brokers.context, socket, error),
        Ok(()) if kind == ShareRequestKind::Close => sessions.end_session(&mut brokers.context, socket, SESSION_LOST),
        Ok(()) => finish_request(brokers, sessions, socket),
    }
}

/// Disables idle polls if the broker has refused one, or has acquired records for one. Returns the outcome to act on.
fn disable_idle_polls_if_unsupported(
    reader: &ShareFetchReader,
    sessions: &mut ShareSessions<'_>,
    outcome: Result<ErrorCode, Error>,
) -> Result<ErrorCode, Error> {
    match outcome {
        Ok(ErrorCode::INVALID_REQUEST) => {
            sessions.disable_idle_polls();
            Err(SESSION_LOST) // the session ends, but the application gets no error
        }
        Ok(ErrorCode::NONE) if reader.has_acquired_records() => {
            sessions.disable_idle_polls();
            outcome
        }
        _ => outcome,
    }
}

/// Adapts the size of later responses to the link's measured speed and to lost requests. `acquired_len` is the length of the
/// response if the request was a ShareFetch that acquires records.
fn adapt_response_size_limit(
    brokers: &Brokers<'_>,
    sessions: &mut ShareSessions<'_>,
    socket: SocketSlot,
    outcome: Result<ErrorCode, Error>,
    acquired_len: Option<usize>,
) {
    let now = brokers.context.now();
    let sent_at = sessions.sockets[socket].sent_at();
    match (outcome, acquired_len) {
        (Err(_), _) => sessions.link_sizer.on_request_lost(sent_at, now),
        (Ok(ErrorCode::NONE), Some(len)) => {
            let target_ms = target_response_ms(brokers.sockets[socket].connection.round_trip_ms());
            let target_ms = target_ms.min(sessions.lock_ms() / RESPONSES_PER_LOCK_DURATION);
            sessions.link_sizer.on_response(len, sent_at, now, target_ms);
        }
        _ => {}
    }
}

/// Reads a ShareAcknowledge response. The result is the response's error code.
fn poll_share_acknowledge(
    brokers: &mut Brokers<'_>,
    sessions: &mut ShareSessions<'_>,
    request: SentRequest,
) -> Poll<Result<ErrorCode, Error>> {
    request.poll_whole_response::<ShareAcknowledgeRequest<'_>, _>(brokers, |response, metadata| {
        sessions.set_lock_ms(response.acquisition_lock_timeout_ms);
        for topic in response.responses {
            for partition in topic.partitions {
                let slot = sessions.find_partition(
                    metadata.topics,
                    request.socket(),
                    &topic.topic_id,
                    partition.partition_index,
                );
                if let Some(slot) = slot {
                    let result = error_code_to_result(partition.error_code);
                    sessions.update_renewed_locks(request.socket(), slot, result);
                    sessions.on_ack_result(slot, result);
                }
            }
        }
        response.error_code
    })
}

/// Reads a Fetch response. If it has no records, as under a quota that never admits the batch, its partitions back off so
/// that the other partitions can continue.
fn receive_refetch(brokers: &mut Brokers<'_>, sessions: &mut ShareSessions<'_>, request: SentRequest) {
    let response_len = request.response_len(&brokers.sockets).unwrap_or(0);
    let polled = sessions.fetcher.poll_fetch(brokers, request, None, WhenBufferFull::Skip);
    if polled.is_pending() {
        return;
    }
    sessions.sockets[request.socket()].on_request_finished();
    if sessions.fetcher.response(request.socket()).has_records() {
        feedback::on_refetch_response(sessions, request.socket(), response_len, brokers.context.now());
        return;
    }
    let retry_at = brokers.context.time_after_ms(sessions.config().client.max_backoff_ms);
    for slot in sessions.partitions.active_slots() {
        if sessions.partitions[slot].is_attached_to(request.socket()) && sessions.should_refetch(brokers, slot) {
            sessions.fetcher.cursors[slot].backoff.pause_until(retry_at);
            brokers.context.wake_at(retry_at);
        }
    }
}

/// Ends a request after which the session continues, and logs the acknowledgements that have failed. Acknowledgements that
/// the response has left out fail too.
fn finish_request(brokers: &mut Brokers<'_>, sessions: &mut ShareSessions<'_>, socket: SocketSlot) {
    let session = &mut sessions.sockets[socket];
    // Keep the socket until all partitions have been added. If another broker took it now, each new session would start with the
    // same partitions, and the others would never be fetched.
    if session.request_kind() == Some(ShareRequestKind::Acquire) && session.has_more_partitions_to_add {
        brokers.sockets[socket].postpone_reassignment(brokers.context.now());
    }
    session.on_request_finished();
    let mut active = sessions.partitions.active_cursor();
    while let Some(slot) = active.next(&sessions.partitions) {
        let partition = &mut sessions.partitions[slot];
        if !partition.is_attached_to(socket) {
            continue;
        }
        partition.on_ack_result(Err(MALFORMED));
        if let Some(Err(error)) = partition.acks.unreported_result() {
            // `renew` and `serve` report a failed renewal themselves.
            warn_if!(
                !partition.acks.has_sent_renewal() && brokers.admit_broker_warning(socket, error),
                "{}: acknowledgements for {}: {}",
                brokers.peer_name(socket),
                brokers.topics.partition_name(slot),
                error
            );
        }
    }
}
