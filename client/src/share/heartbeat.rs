//! ShareGroupHeartbeat, for the member's [`Membership`].

use super::config::ShareConfig;
use super::sessions::Sessions;
use crate::cluster::{Brokers, Channel, Ticket};
use crate::coordination::{Answer, Assignment, Intent, MAX_TOPICS, MemberChange, Membership};
use crate::slot::SocketSlot;
use kafka_view::messages::share_group_heartbeat::ShareGroupHeartbeatRequest;
use kafka_view::{ApiKey, Str};

/// Follows the assignment in the latest response, and sends the next heartbeat if it is due.
#[inline(never)]
pub(super) fn advance(member: &mut Membership, brokers: &mut Brokers<'_>, sessions: &mut Sessions<'_>, intent: Intent) {
    let change = member.receive::<ShareGroupHeartbeatRequest<'_>>(brokers, |response, topics| {
        let new = response.assignment.as_ref().filter(|_| response.error_code.is_ok());
        let assignment =
            new.map_or(Ok(true), |new| sessions.assign(topics, new)).map(|is_complete| match is_complete {
                false => Assignment::Incomplete,
                true if sessions.partitions.all().any(|slot| sessions.partitions[slot].is_assigned()) => {
                    Assignment::Complete
                }
                true => Assignment::Empty,
            });
        let (code, epoch, interval_ms) = (response.error_code, response.member_epoch, response.heartbeat_interval_ms);
        Answer { code, epoch, interval_ms, assignment }
    });
    if change == MemberChange::Fenced {
        sessions.revoke_all();
    }
    let config = sessions.config();
    member.send(brokers, config.group, intent, |brokers, socket, id, epoch| send(brokers, socket, config, id, epoch));
}

fn send(
    brokers: &mut Brokers<'_>,
    socket: SocketSlot,
    config: &ShareConfig<'_>,
    id: Str<'_>,
    epoch: i32,
) -> Option<Ticket> {
    let channel = Channel::open(&mut brokers.links, socket, ApiKey::SHARE_GROUP_HEARTBEAT, 1..=1)?;
    let mut topics = [Str::default(); MAX_TOPICS];
    topics.iter_mut().zip(config.topics).for_each(|(entry, name)| *entry = (*name).into());
    let request = ShareGroupHeartbeatRequest {
        group_id: config.group.into(),
        member_id: id,
        member_epoch: epoch,
        // The subscription makes the coordinator repeat the assignment, so a lost response does no harm.
        subscribed_topic_names: Some(topics.get(..config.topics.len())?.into()),
        ..Default::default()
    };
    channel.send(&mut brokers.links, &request, 0)
}
