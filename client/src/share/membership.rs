//! Joins the group, sends heartbeats, follows the assignment, and leaves.

use super::config::MAX_TOPICS;
use super::state::{Member, ShareConsumer, SharePartition};
use crate::cluster::{Backoff, Cluster, Coordinator, Partition, Ticket, Topics};
use crate::connection::Status;
use crate::error::{Error, Resource};
use crate::fetched::report_refusal;
use kafka_view::messages::share_group_heartbeat::{AssignmentView, ShareGroupHeartbeatRequest};
use kafka_view::{ApiKey, ErrorCode, Str};

const API: ApiKey = ApiKey::SHARE_GROUP_HEARTBEAT;
const LEAVE_EPOCH: i32 = -1;

/// How many heartbeats are sent early while the assignment is empty, as it is until the group has set up its partitions.
const EARLY_HEARTBEATS: u32 = 8;

impl Member {
    pub fn new(cluster: &mut Cluster<'_>) -> Self {
        // The last character of a UUID has only two bits.
        let mut id = [b'A'; 22];
        for character in id.iter_mut().take(21) {
            let [random, ..] = cluster.random().to_le_bytes();
            *character = if random < 128 { b'A' } else { b'a' } + random % 26;
        }
        let coordinator = Coordinator::new();
        Member {
            epoch: 0,
            has_joined: false,
            is_leaving: false,
            request: None,
            sent_at: 0,
            backoff: Backoff::NONE,
            coordinator,
            id,
        }
    }
}

impl ShareConsumer<'_> {
    /// The ID under which the group lists this member.
    #[must_use]
    pub fn member_id(&self) -> &str {
        core::str::from_utf8(&self.member.id).unwrap_or_default()
    }

    /// The member's epoch, which grows when the group changes. It is 0 while the member is joining.
    #[must_use]
    pub fn member_epoch(&self) -> i32 {
        self.member.epoch
    }

    /// The assigned topics and partitions. Other members may have the same ones.
    pub fn assignment(&self) -> impl Iterator<Item = (&str, i32)> {
        let topics = &self.fetcher.cluster.topics;
        let assigned = topics.partitions().iter().zip(self.used()).filter(|(_, partition)| partition.is_assigned);
        assigned.map(|(found, _)| (topics.name(found.topic), found.index))
    }

    /// Starts to send the remaining acknowledgements, close the sessions and leave the group. The brokers release all other
    /// records of this member. An outage is retried without limit, so set a deadline of your own.
    pub fn close(&mut self) {
        self.is_closing = true;
    }

    /// Whether [`close`](Self::close) has finished, and all results have been taken.
    #[must_use]
    pub fn is_closed(&self) -> bool {
        self.can_leave() && !self.member.has_joined && self.is_flushed()
    }

    fn can_leave(&self) -> bool {
        self.is_closing && self.sessions.iter().all(|session| session.peer.is_none())
    }

    /// There is one heartbeat at a time, so a response cannot be mistaken for a later heartbeat's.
    #[inline(never)]
    pub(super) fn heartbeat(&mut self) -> Option<()> {
        if let Some(ticket) = self.member.request {
            self.read_heartbeat(ticket)?;
        }
        let can_leave = self.can_leave();
        let (member, cluster) = (&mut self.member, &mut self.fetcher.cluster);
        let is_done = self.is_closing && !member.has_joined;
        if is_done && !member.coordinator.is_asking() {
            return None;
        }
        let node = member.coordinator.node(cluster, self.config.group)?;
        if is_done || can_leave == member.is_leaving && !cluster.is_due(member.backoff.until) {
            return None;
        }
        let socket = cluster.control_socket(node)?;
        let version = cluster.version(socket, API, 1..=1)?;
        let mut topics = [Str::default(); MAX_TOPICS];
        topics.iter_mut().zip(self.config.topics).for_each(|(entry, name)| *entry = (*name).into());
        let request = ShareGroupHeartbeatRequest {
            group_id: self.config.group.into(),
            member_id: member.id.as_slice().into(),
            member_epoch: if can_leave { LEAVE_EPOCH } else { member.epoch },
            // The subscription makes the coordinator repeat the assignment, so a lost response does no harm.
            subscribed_topic_names: Some(topics.get(..self.config.topics.len())?.into()),
            ..Default::default()
        };
        member.request = Some(cluster.send(socket, &request, version, 0)?);
        (member.has_joined, member.is_leaving, member.sent_at) = (true, can_leave, cluster.now());
        Some(())
    }

    /// Returns `None` until the request has ended.
    #[inline(never)]
    fn read_heartbeat(&mut self, ticket: Ticket) -> Option<()> {
        let (member, cluster) = (&mut self.member, &mut self.fetcher.cluster);
        let is_lost = cluster.status(ticket) == Status::Lost;
        let (connection, topics) = cluster.connection_and_topics(ticket.socket)?;
        let response = connection.response::<ShareGroupHeartbeatRequest<'_>>(ticket.id).transpose()?;
        member.request = None;
        let response = match response {
            Ok(response) => response,
            Err(error) => {
                if !is_lost {
                    connection.fail(error);
                }
                cluster.backoff(&mut member.backoff);
                return Some(());
            }
        };
        let (code, epoch, interval_ms) = (response.error_code, response.member_epoch, response.heartbeat_interval_ms);
        let is_fenced = matches!(code, ErrorCode::UNKNOWN_MEMBER_ID | ErrorCode::FENCED_MEMBER_EPOCH)
            || code == ErrorCode::GROUP_ID_NOT_FOUND && member.epoch > 0;
        let assignment =
            if is_fenced { Some(AssignmentView::default()) } else { response.assignment.filter(|_| code.is_ok()) };
        let assigned = assignment.map_or(Ok(true), |assignment| assign(&assignment, topics, self.partitions));
        connection.throttle(response.throttle_time_ms);
        cluster.abandon(ticket);
        cluster.backoff(&mut member.backoff);
        match assigned {
            Ok(true) => {}
            Ok(false) => cluster.refresh(),
            Err(error) => cluster.report(error),
        }
        let error = Error::Broker(API, code);
        if is_fenced {
            member.epoch = 0;
            cluster.note(error);
        } else if !code.is_ok() {
            report_refusal(cluster, error);
            member.coordinator.forget(cluster);
        } else {
            member.epoch = epoch;
            let is_settled =
                matches!(assigned, Ok(true)) && self.partitions.iter().any(|partition| partition.is_assigned);
            // A busy application reads the response late.
            let due = member.sent_at + u64::from(interval_ms.max(1).unsigned_abs());
            if is_settled {
                member.backoff.failures = 0;
            }
            if is_settled || member.backoff.failures > EARLY_HEARTBEATS || due < member.backoff.until {
                member.backoff.until = due;
            }
        }
        member.has_joined = !member.is_leaving || error.is_retriable();
        Some(())
    }
}

/// Marks the assigned partitions. Returns `false` if some have to wait for metadata, or for the slots of revoked ones.
fn assign(
    assignment: &AssignmentView<'_>,
    topics: &mut Topics<'_>,
    partitions: &mut [SharePartition],
) -> Result<bool, Error> {
    let (mut count, mut is_complete) = (0, true);
    partitions.iter_mut().for_each(|partition| partition.is_assigned = false);
    for assigned in assignment.topic_partitions {
        let topic = topics.find_id(assigned.topic_id);
        for index in assigned.partitions {
            count += 1;
            match topic
                .and_then(|topic| find_slot(topics, partitions, topic, index))
                .and_then(|slot| partitions.get_mut(slot))
            {
                Some(partition) => partition.is_assigned = true,
                None => is_complete = false,
            }
        }
    }
    Resource::Partitions.check(partitions.len(), count).map(|()| is_complete)
}

/// Finds the slot of a partition, or adds one, or reuses a revoked partition's slot.
fn find_slot(topics: &mut Topics<'_>, partitions: &[SharePartition], topic: usize, index: i32) -> Option<usize> {
    if let Ok(slot) = topics.add_partition(topic, index) {
        return Some(slot);
    }
    let is_done = |old: &SharePartition| old.socket.is_none() && old.unread.is_empty() && old.is_flushed();
    let slot = partitions.iter().position(|old| !old.is_assigned && is_done(old))?;
    *topics.partition_mut(slot).filter(|_| index >= 0)? = Partition { topic, index, leader: -1, leader_epoch: -1 };
    Some(slot)
}
