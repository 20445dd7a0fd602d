//! The membership of one share group, as in `GroupMetadataManager`.

use super::cluster::Cluster;
use super::request::{Reply, Request, each, require};
use kafka_view::ErrorCode;
use kafka_view::messages::share_group_heartbeat::*;
use std::collections::BTreeMap;

const HEARTBEAT_INTERVAL_MS: i32 = 5000;
const SESSION_TIMEOUT_MS: u64 = 45_000;

pub struct ShareGroup {
    pub members: BTreeMap<String, Member>,
    /// Partitions that are assigned only to members outside the simulation.
    pub withheld: Vec<usize>,
    /// How often a member joined.
    pub joins: usize,
    /// The group's `share.auto.offset.reset`, if it has chosen one. Whatever it says, the partitions start at offset 0.
    pub start_offset: Option<&'static str>,
    epoch: i32,
}

impl Default for ShareGroup {
    fn default() -> Self {
        ShareGroup {
            members: BTreeMap::new(),
            withheld: Vec::new(),
            joins: 0,
            start_offset: Some("earliest"),
            epoch: 0,
        }
    }
}

#[derive(Default)]
pub struct Member {
    epoch: i32,
    previous_epoch: i32,
    topics: Vec<String>,
    assignment: Vec<usize>,
    expires_at: u64,
}

impl Cluster {
    pub(super) fn heartbeat(&mut self, request: &Request<'_>) -> Reply {
        let view: ShareGroupHeartbeatRequestView = request.decode();
        let result = self.check_coordinator(request).and_then(|()| self.update_member(&view));
        trace!("  member {} in epoch {}: {result:?}", view.member_id, view.member_epoch);
        let (member_epoch, assignment) = match result {
            Ok(update) => update,
            Err(error_code) => {
                let is_full = error_code == ErrorCode::GROUP_MAX_SIZE_REACHED;
                let error_message = is_full.then(|| "The share group has reached its maximum capacity.".into());
                return request.reply(&ShareGroupHeartbeatResponse { error_code, error_message, ..Default::default() });
            }
        };
        let assigned = each(assignment.iter().flatten(), |at| &self.partitions[*at]);
        let indexes = each(assigned.chunk_by(|a, b| a.topic_id == b.topic_id), |topic| {
            (topic[0].topic_id, each(topic, |partition| partition.index))
        });
        let topics = each(&indexes, |(id, indexes)| TopicPartitions {
            topic_id: *id,
            partitions: indexes.into(),
            ..Default::default()
        });
        request.reply(&ShareGroupHeartbeatResponse {
            throttle_time_ms: request.throttle_ms(),
            member_id: Some(view.member_id),
            member_epoch,
            heartbeat_interval_ms: if member_epoch < 0 { 0 } else { HEARTBEAT_INTERVAL_MS },
            assignment: assignment.map(|_| Assignment { topic_partitions: (&topics).into(), ..Default::default() }),
            ..Default::default()
        })
    }

    /// Returns the member's epoch, and its assignment if that changed or the request has all fields.
    fn update_member(
        &mut self,
        view: &ShareGroupHeartbeatRequestView<'_>,
    ) -> Result<(i32, Option<Vec<usize>>), ErrorCode> {
        let (group, id) = (&mut self.group, view.member_id.to_string());
        require(!id.is_empty(), ErrorCode::INVALID_REQUEST)?;
        group.members.retain(|_, member| self.now < member.expires_at);
        match view.member_epoch {
            -1 => return group.members.remove(&id).map(|_| (-1, None)).ok_or(ErrorCode::UNKNOWN_MEMBER_ID),
            0 => {
                require(
                    view.subscribed_topic_names.is_some_and(|names| !names.is_empty()),
                    ErrorCode::INVALID_REQUEST,
                )?;
                group.joins += 1;
                group.members.entry(id.clone()).or_default();
            }
            _ => {}
        }
        let member = group.members.get_mut(&id).ok_or(ErrorCode::UNKNOWN_MEMBER_ID)?;
        // The previous epoch is accepted, because the response with the current one may have been lost.
        require([0, member.epoch, member.previous_epoch].contains(&view.member_epoch), ErrorCode::FENCED_MEMBER_EPOCH)?;
        member.expires_at = self.now + SESSION_TIMEOUT_MS;
        if let Some(names) = view.subscribed_topic_names {
            member.topics = each(names, |name| name.to_string());
        }
        let target: Vec<_> = (0..self.partitions.len())
            .filter(|at| member.topics.iter().any(|name| name == self.partitions[*at].topic.name))
            .filter(|at| !group.withheld.contains(at))
            .collect();
        let has_changed = member.epoch == 0 || member.assignment != target;
        if has_changed {
            group.epoch += 1;
            (member.previous_epoch, member.epoch, member.assignment) = (member.epoch, group.epoch, target);
        }
        Ok((member.epoch, (has_changed || view.subscribed_topic_names.is_some()).then(|| member.assignment.clone())))
    }
}
