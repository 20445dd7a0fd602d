//! What a poll of a group consumer returns.

use crate::consumer::Fetched;

/// A record, or a change of the member's partitions.
///
/// Each partition has one `Assigned`, then its records, and then one `Revoked` or `Lost`, unless the consumer closes first.
#[derive(Clone, Copy, Debug, PartialEq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
#[allow(missing_docs, reason = "the variants describe their fields")]
pub enum Event<'a> {
    /// The next record of one of the partitions.
    Record(Fetched<'a>),
    /// The member owns the partition. Reading continues at the group's offset, unless you seek.
    #[non_exhaustive]
    Assigned { topic: &'a str, partition: i32 },
    /// The group wants the partition back, and no more of its records follow. Commit now: the member gives the partition up
    /// at the first poll after the last `Revoked`, once its commits have ended.
    #[non_exhaustive]
    Revoked { topic: &'a str, partition: i32 },
    /// Another member may have the partition already, so it cannot be committed. The member was fenced, its session has
    /// expired, or the topic was recreated.
    #[non_exhaustive]
    Lost { topic: &'a str, partition: i32 },
}
