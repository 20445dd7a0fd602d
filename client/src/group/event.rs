//! What a group consumer hands over.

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
    /// The member owns the partition. It continues at the group's offset, unless you seek.
    Assigned { topic: &'a str, partition: i32 },
    /// The group wants the partition back. You can still commit it: the member gives it up when you ask for the next event
    /// after the last `Revoked`, and its commits have ended.
    Revoked { topic: &'a str, partition: i32 },
    /// Another member may have the partition already, so it cannot be committed. The member was fenced, its session has
    /// expired, or the topic was created anew.
    Lost { topic: &'a str, partition: i32 },
}
