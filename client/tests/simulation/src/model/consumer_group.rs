//! The membership of one consumer group (KIP-848), as in `GroupMetadataManager` and `CurrentAssignmentBuilder`.

use super::cluster::Cluster;
use super::request::{Reply, Request, each, require};
use kafka_view::messages::consumer_group_heartbeat::*;
use kafka_view::{ErrorCode, Str, Uuid};
use std::collections::{BTreeMap, BTreeSet};

/// Topic IDs and partition indexes.
type Partitions = BTreeSet<(Uuid, i32)>;

pub struct ConsumerGroup {
    pub members: BTreeMap<String, Member>,
    pub session_timeout_ms: u64,
    pub heartbeat_interval_ms: i32,
    /// Whether a known member that joins again is fenced, as by older brokers.
    pub fences_rejoins: bool,
    /// The assignor deals out the partitions in turn, and starts with this member.
    pub rotation: usize,
    /// Partitions that are assigned only to members outside the simulation.
    pub withheld: Vec<usize>,
    /// Every heartbeat that reached the coordinator: its member, its epoch and its time.
    pub heartbeats: Vec<(String, i32, u64)>,
    /// Every commit that was accepted from a member.
    pub commits: Vec<Commit>,
    epoch: i32,
}

#[derive(Default)]
pub struct Member {
    pub epoch: i32,
    previous_epoch: i32,
    topics: Vec<String>,
    target: Partitions,
    assigned: Partitions,
    /// The partitions that it has to give up before its epoch grows.
    revoking: Partitions,
    rebalance_timeout_ms: u64,
    session_ends_at: u64,
    revocation_ends_at: u64,
}

#[derive(Clone, Copy, Debug)]
pub struct Commit {
    pub partition: usize,
    pub offset: i64,
    /// Kafka does not check this.
    pub is_by_owner: bool,
}

impl Default for ConsumerGroup {
    fn default() -> Self {
        ConsumerGroup {
            members: BTreeMap::new(),
            session_timeout_ms: 45_000,
            heartbeat_interval_ms: 5000,
            fences_rejoins: false,
            rotation: 0,
            withheld: Vec::new(),
            heartbeats: Vec::new(),
            commits: Vec::new(),
            epoch: 0,
        }
    }
}

impl Member {
    fn holds(&self, partition: &(Uuid, i32)) -> bool {
        self.assigned.contains(partition) || self.revoking.contains(partition)
    }

    fn is_alive(&self, now: u64) -> bool {
        now < self.session_ends_at && (self.revoking.is_empty() || now < self.revocation_ends_at)
    }

    /// Moves toward the target of the group's `epoch`. Partitions that are not `is_free` have to wait for their owner.
    fn reconcile(&mut self, epoch: i32, owned: &Partitions, is_free: impl Fn(&(Uuid, i32)) -> bool, now: u64) {
        if !self.revoking.is_disjoint(owned) {
            return;
        }
        let has_revoked = !self.revoking.is_empty();
        self.revoking = self.assigned.difference(&self.target).copied().collect();
        self.assigned.retain(|partition| self.target.contains(partition));
        let next = if self.revoking.is_disjoint(owned) {
            self.revoking.clear();
            self.assigned.extend(self.target.iter().copied().filter(is_free));
            epoch
        } else {
            event!("revocation", "{} partitions", self.revoking.len());
            self.revocation_ends_at = now + self.rebalance_timeout_ms;
            self.epoch + i32::from(has_revoked)
        };
        if next != self.epoch {
            (self.previous_epoch, self.epoch) = (self.epoch, next);
        }
    }
}

impl Cluster {
    /// Whether the group counts a partition as this member's.
    pub fn is_owner(&self, member: &str, partition: usize) -> bool {
        let member = self.consumer_group.members.get(member).filter(|member| member.is_alive(self.now));
        member.is_some_and(|member| {
            member.holds(&(self.partitions[partition].topic_id, self.partitions[partition].index))
        })
    }

    /// Checks the member of an OffsetCommit or OffsetFetch, as `ConsumerGroup` does.
    pub(super) fn check_member(&self, id: Str<'_>, epoch: i32) -> Result<(), ErrorCode> {
        let member = id.to_str().ok().and_then(|id| self.consumer_group.members.get(id));
        let member = member.filter(|member| member.is_alive(self.now)).ok_or(ErrorCode::UNKNOWN_MEMBER_ID)?;
        if member.epoch != epoch {
            event!("stale epoch", "{epoch} instead of {}", member.epoch);
        }
        require(member.epoch == epoch, ErrorCode::STALE_MEMBER_EPOCH)
    }

    pub(super) fn consumer_group_heartbeat(&mut self, request: &Request<'_>) -> Reply {
        let view: ConsumerGroupHeartbeatRequestView = request.decode();
        if let Some(name) = view.server_assignor.filter(|name| !matches!(name.to_str(), Ok("uniform" | "range"))) {
            let message = format!("ServerAssignor {name} is not supported. Supported assignors: uniform, range.");
            return request.reply(&ConsumerGroupHeartbeatResponse {
                error_code: ErrorCode::UNSUPPORTED_ASSIGNOR,
                error_message: Some(message.as_str().into()),
                ..Default::default()
            });
        }
        let result = self.check_coordinator(request).and_then(|()| self.update_consumer(&view));
        trace!(
            "  member {} in epoch {}: {:?}",
            view.member_id,
            view.member_epoch,
            result.as_ref().map(|it| (it.0, it.1.len()))
        );
        let (member_epoch, assigned) = match result {
            Ok(update) => update,
            Err(error_code) => {
                return request.reply(&ConsumerGroupHeartbeatResponse { error_code, ..Default::default() });
            }
        };
        let indexes = each(assigned.chunk_by(|a, b| a.0 == b.0), |topic| (topic[0].0, each(topic, |it| it.1)));
        let topics = each(&indexes, |(id, indexes)| TopicPartitions {
            topic_id: *id,
            partitions: indexes.into(),
            ..Default::default()
        });
        let is_member = member_epoch > 0;
        request.reply(&ConsumerGroupHeartbeatResponse {
            throttle_time_ms: request.throttle_ms(),
            member_id: Some(view.member_id),
            member_epoch,
            heartbeat_interval_ms: if is_member { self.consumer_group.heartbeat_interval_ms } else { 0 },
            assignment: is_member.then(|| Assignment { topic_partitions: (&topics).into(), ..Default::default() }),
            ..Default::default()
        })
    }

    /// Returns the member's epoch and assignment.
    fn update_consumer(
        &mut self,
        view: &ConsumerGroupHeartbeatRequestView<'_>,
    ) -> Result<(i32, Vec<(Uuid, i32)>), ErrorCode> {
        let (Some(names), Some(owned), 1..) =
            (view.subscribed_topic_names, view.topic_partitions, view.rebalance_timeout_ms)
        else {
            panic!("a heartbeat should have all fields: {view:?}");
        };
        assert!(view.member_epoch != 0 || owned.is_empty(), "a member should join without partitions");
        let owned: Partitions =
            owned.iter().flat_map(|topic| topic.partitions.iter().map(move |index| (topic.topic_id, index))).collect();
        let (group, id, now) = (&mut self.consumer_group, view.member_id.to_string(), self.now);
        group.heartbeats.push((id.clone(), view.member_epoch, now));
        group.members.retain(|id, member| {
            if !member.is_alive(now) {
                event!("member expired", "{id}");
            }
            member.is_alive(now)
        });
        let mut member = match (view.member_epoch, group.members.get(&id)) {
            (0, None) => Member::default(),
            (_, None) => return Err(ErrorCode::UNKNOWN_MEMBER_ID),
            (-1, Some(_)) => return Ok(group.members.remove(&id).map(|_| (-1, Vec::new())).unwrap()),
            (epoch, Some(member)) => {
                // The response with the current epoch may have been lost.
                let is_behind = epoch == member.previous_epoch && owned.is_subset(&member.assigned);
                let is_valid = epoch == member.epoch || is_behind || epoch == 0 && !group.fences_rejoins;
                require(is_valid, ErrorCode::FENCED_MEMBER_EPOCH)?;
                group.members.remove(&id).unwrap()
            }
        };
        group.epoch += i32::from(member.epoch == 0);
        member.topics = each(names, |name| name.to_string());
        member.rebalance_timeout_ms = view.rebalance_timeout_ms as u64;
        member.session_ends_at = now + group.session_timeout_ms;
        group.members.insert(id.clone(), member);
        self.assign_targets();

        let group = &mut self.consumer_group;
        let mut member = group.members.remove(&id).unwrap();
        member.reconcile(group.epoch, &owned, |partition| !group.members.values().any(|it| it.holds(partition)), now);
        let update = (member.epoch, Vec::from_iter(member.assigned.iter().copied()));
        group.members.insert(id, member);
        Ok(update)
    }

    /// Deals out the partitions, and starts a new epoch if that changes anything.
    fn assign_targets(&mut self) {
        let group = &mut self.consumer_group;
        let mut targets = vec![Partitions::new(); group.members.len()];
        for (at, partition) in self.partitions.iter().enumerate().filter(|(at, _)| !group.withheld.contains(at)) {
            let subscribers = group.members.values().enumerate();
            let subscribers =
                subscribers.filter(|(_, member)| member.topics.iter().any(|name| name == partition.topic.name));
            let count = subscribers.clone().count().max(1);
            if let Some((index, _)) = subscribers.clone().nth((at + group.rotation) % count) {
                targets[index].insert((partition.topic_id, partition.index));
            }
        }
        if group.members.values().zip(&targets).any(|(member, target)| member.target != *target) {
            group.epoch += 1;
            group.members.values_mut().zip(targets).for_each(|(member, target)| member.target = target);
        }
    }
}
