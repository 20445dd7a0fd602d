//! The parts that talk to a group's coordinator: the membership with its heartbeats, and the group's offsets.
//!
//! Neither part knows which kind of consumer it belongs to.

mod membership;
mod offset_requests;
mod offsets;

pub(crate) use membership::{
    AssignmentStatus, HeartbeatOutcome, MAX_TOPICS, Membership, MembershipChange, MembershipIntent,
};
pub(crate) use offsets::{
    CommittedOffsetLookup, GroupOffsetManager, OffsetRequestSender, PartitionCommitState, StandaloneConsumer,
    TOPIC_RECREATED,
};
