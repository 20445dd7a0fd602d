//! The parts that talk to a group's coordinator. Neither knows which kind of consumer it belongs to.

mod membership;
mod offsets;

pub(crate) use membership::{Answer, Assignment, Intent, MAX_TOPICS, MemberChange, Membership};
pub(crate) use offsets::{Committed, GroupOffset, Offsets, Outsider, Sender, TOPIC_RECREATED};
