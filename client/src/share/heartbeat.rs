//! Sends ShareGroupHeartbeat when the member's [`Membership`] asks for it, and applies the assignment in each response.

use super::application::ApplicationState;
use super::config::ShareConfig;
use super::sessions::ShareSessions;
use crate::cluster::{Brokers, CoordinatorFinder, RequestSender, SentRequest, TopicCache};
use crate::coordination::{
    AssignmentStatus, HeartbeatOutcome, MAX_TOPICS, Membership, MembershipChange, MembershipIntent,
};
use crate::error::Error;
use crate::slot::SocketSlot;
use kafka_view::messages::share_group_heartbeat::{AssignmentView, ShareGroupHeartbeatRequest};
use kafka_view::{ApiKey, Str};

/// Applies the assignment in a heartbeat response that has arrived, and sends the next heartbeat if it is due. A member that has
/// been fenced loses all of its partitions.
#[inline(never)]
pub(super) fn advance_heartbeats(
    member: &mut Membership,
    coordinator: &mut CoordinatorFinder,
    brokers: &mut Brokers<'_>,
    sessions: &mut ShareSessions<'_>,
    app: &ApplicationState,
    intent: MembershipIntent,
) {
    let sent_at = member.heartbeat_sent_at();
    let elapsed_ms = u32::try_from(brokers.context.now().saturating_sub(sent_at)).unwrap_or(u32::MAX);
    let shares_socket = member.heartbeat_socket().is_some_and(|socket| sessions.sockets[socket].is_open());
    let may_be_delayed = shares_socket || !app.job_time.is_app_waiting_since(sent_at);
    let change = member.receive_heartbeat_response::<ShareGroupHeartbeatRequest<'_>>(
        brokers,
        coordinator,
        |response, topics| {
            sessions.round_trip.on_heartbeat(elapsed_ms, may_be_delayed);
            let new_assignment = response.assignment.as_ref().filter(|_| response.error_code.is_ok());
            let assignment = apply_assignment(sessions, topics, new_assignment);
            HeartbeatOutcome {
                code: response.error_code,
                epoch: response.member_epoch,
                interval_ms: response.heartbeat_interval_ms,
                assignment,
            }
        },
    );
    if change == MembershipChange::Fenced {
        sessions.revoke_all();
    }
    let config = sessions.config();
    member.send_heartbeat_if_due(brokers, coordinator, config.group, intent, |brokers, socket, id, epoch| {
        send_share_group_heartbeat(brokers, socket, config, id, epoch)
    });
    member.watch_connection(brokers);
}

/// Applies the assignment of a response, if it has one. Returns the status of the member's resulting assignment.
fn apply_assignment(
    sessions: &mut ShareSessions<'_>,
    topics: &mut TopicCache<'_>,
    assignment: Option<&AssignmentView<'_>>,
) -> Result<AssignmentStatus, Error> {
    if let Some(assignment) = assignment {
        let is_complete = sessions.apply_assignment(topics, assignment)?;
        if !is_complete {
            return Ok(AssignmentStatus::Incomplete);
        }
    }
    Ok(if sessions.has_assigned_partitions() { AssignmentStatus::Complete } else { AssignmentStatus::Empty })
}

fn send_share_group_heartbeat(
    brokers: &mut Brokers<'_>,
    socket: SocketSlot,
    config: &ShareConfig<'_>,
    member_id: Str<'_>,
    member_epoch: i32,
) -> Option<SentRequest> {
    let sender = RequestSender::for_api(&mut brokers.sockets, socket, ApiKey::SHARE_GROUP_HEARTBEAT, 1..=1)?;
    let mut topics = [Str::default(); MAX_TOPICS];
    for (entry, name) in topics.iter_mut().zip(config.topics) {
        *entry = (*name).into();
    }
    let request = ShareGroupHeartbeatRequest {
        group_id: config.group.into(),
        member_id,
        member_epoch,
        // The subscription makes the coordinator repeat the assignment, so a lost response does no harm.
        subscribed_topic_names: Some(topics.get(..config.topics.len())?.into()),
        ..Default::default()
    };
    sender.send(&mut brokers.sockets, &request, 0)
}
