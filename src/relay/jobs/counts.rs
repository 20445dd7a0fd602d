//! What a relay tells the user about jobs.

use crate::Str;
use core::ops::AddAssign;

/// Adds up the [`JobCounts`] of one or more relays. Any `Fn(Option<Str<'_>>, JobCounts)` is a counter.
///
/// [`Relay::count_jobs`](crate::relay::Relay::count_jobs) has an example. Both halves of a relay call the same counter. So keep its sums in
/// a `RefCell`, or in a `Mutex` if threads or tasks share it.
pub trait JobCounter {
    /// Adds counts to the sum of a [group](crate::relay::MessageHead#groups), which is `None` if the relay does not know it. A message waits
    /// meanwhile, so this should not block.
    fn add(&self, group_id: Option<Str<'_>>, counts: JobCounts);
}

impl<F: Fn(Option<Str<'_>>, JobCounts)> JobCounter for F {
    #[inline]
    fn add(&self, group_id: Option<Str<'_>>, counts: JobCounts) {
        self(group_id, counts);
    }
}

/// How many jobs a share group has acquired, and how they have ended. A job is an offset that a share group delivers.
///
/// Add them up with `+=`, which saturates. No field ever decreases.
///
/// - The offsets can include transaction markers and gaps. An acknowledgement of the type `GAP` or `RENEW` ends no job.
/// - A job is acquired at each delivery. It has no ending if its lock expires, or if its member closes or loses its connection before
///   acknowledging it.
/// - Confirmed means that the broker has answered without an error. Kafka also does that for offsets below the group's start offset, and
///   for the earlier entries of a partition that a request lists twice, although it ignores both. So a slow member's jobs can count
///   although another member has ended them, or Kafka has archived them.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct JobCounts {
    /// The jobs that members have acquired, except those that the broker drops from a [throttled](crate::relay::Report::Throttled) response.
    pub acquired: u64,
    /// The jobs that members have asked to accept, release or reject, whether the broker has confirmed that or not.
    pub acknowledged: u64,
    /// The jobs that the broker has confirmed as accepted.
    pub accepted: u64,
    /// The jobs that the broker has confirmed as released.
    pub released: u64,
    /// The jobs that the broker has confirmed as rejected.
    pub rejected: u64,
    /// The requests and responses that were invalid, or had a value that is too large for the [buffers](super::JobMemory). Their
    /// remaining jobs are in none of the counts.
    pub missed_messages: u64,
}

impl JobCounts {
    /// No jobs, as the start of a sum.
    pub const ZERO: Self =
        JobCounts { acquired: 0, acknowledged: 0, accepted: 0, released: 0, rejected: 0, missed_messages: 0 };

    /// The acknowledged jobs that the broker has not confirmed. It may or may not have applied them.
    ///
    /// Jobs are in doubt while their request is in flight. They stay in doubt:
    ///
    /// - if the relay ends before it has read the response;
    /// - if the response has an error for the request, or for the acknowledgements of any partition;
    /// - if the request or the response is [missed](Self::missed_messages), or the relay had no [room](super::JobMemory) for the request.
    ///
    /// Call this on a group's sum, where it is never negative. A single increment that only confirms jobs gives a negative number.
    #[must_use]
    #[inline]
    pub const fn in_doubt(&self) -> i64 {
        let confirmed = self.accepted.saturating_add(self.released).saturating_add(self.rejected);
        0_i64.saturating_add_unsigned(self.acknowledged).saturating_sub_unsigned(confirmed)
    }
}

impl AddAssign for JobCounts {
    #[inline]
    fn add_assign(&mut self, other: Self) {
        self.acquired = self.acquired.saturating_add(other.acquired);
        self.acknowledged = self.acknowledged.saturating_add(other.acknowledged);
        self.accepted = self.accepted.saturating_add(other.accepted);
        self.released = self.released.saturating_add(other.released);
        self.rejected = self.rejected.saturating_add(other.rejected);
        self.missed_messages = self.missed_messages.saturating_add(other.missed_messages);
    }
}

show!(JobCounts, |counts| { acquired, acknowledged, accepted, released, rejected, in_doubt: counts.in_doubt(), missed_messages });
