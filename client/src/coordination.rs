//! The parts that talk to a group's coordinator: the membership with its heartbeats, and the group's offsets.
//!
//! Neither part knows which kind of consumer it belongs to.

mod membership;
mod offset_requests;
mod offsets;

pub(crate) use membership::{
    AssignmentStatus, HeartbeatOutcome, MAX_TOPICS, MemberChange, Membership, MembershipIntent,
};
pub(crate) use offsets::{
    CommittedOffsetLookup, GroupOffset, GroupOffsetManager, OffsetRequestSender, StandaloneConsumer, TOPIC_RECREATED,
};
