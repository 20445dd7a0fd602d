//! The settings of a share consumer.

use crate::cluster::{DEFAULT_IDLE_WAIT_MS, DEFAULT_MAX_WAIT_MS};
use crate::config::Config;
use crate::fetched::DEFAULT_WINDOW_LEN;

/// Whether the target has the code to acquire whole batches for an application with quick jobs.
const SUPPORTS_WHOLE_BATCHES: bool = crate::platform::IS_HOST;

/// The default limit on a host, until the consumer switches to whole batches.
pub(super) const HOST_RECORD_LIMIT: u32 = 500;

/// The fewest acquired ranges that a session can hold. It leaves room for brokers that exceed `max_records`.
const MIN_RANGES_PER_SESSION: usize = 16;

/// The settings of a [`ShareConsumer`](super::ShareConsumer). Start with [`new`](Self::new), and assign to the fields.
///
/// The start offset, the isolation level and the lock duration are settings of the group, on the broker. The group
/// [has to choose](crate::Invalid::StartOffset) its start offset.
#[derive(Clone, Copy, Debug)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub struct ShareConfig<'a> {
    /// How to reach the cluster.
    pub client: Config<'a>,
    /// The share group.
    pub group: &'a str,
    /// The topics to subscribe to: at most 8 on microcontrollers, and 2,048 on hosts. Their names have to fit into one request.
    pub topics: &'a [&'a str],
    /// The most records to acquire from each broker at a time. The consumer starts with few, and adapts to how long your jobs
    /// take, and to the delivery counts. A job is your work on one record. With ShareFetch 1, a broker can exceed the limit by many batches. Default: 64 on
    /// microcontrollers, and [`ADAPTIVE_MAX_RECORDS`](Self::ADAPTIVE_MAX_RECORDS) on hosts. Every other value is a fixed limit.
    ///
    /// A new consumer asks the brokers in turn, until it has sent two fetches per leader. It asks each for one record, or in `serve` for
    /// that broker's share of the free slots. Its first fetch from each broker waits up to 100 ms, whatever `max_wait_ms` is.
    ///
    /// With 1, the consumer always asks one broker at a time, and gets one record per round trip. That suits short-lived workers that
    /// wait together for bursts of jobs.
    pub max_records: u32,
    /// How long a broker waits for a record. Acknowledgements and closing can wait that long. While no record is locked, any
    /// value but 0 is raised to two round trips. Default: 500 ms.
    pub max_wait_ms: u32,
    /// Replaces `max_wait_ms` while there are no records, which saves bytes. Such a request acquires nothing, so the first
    /// record after it takes one more round trip.
    ///
    /// It applies only while `max_wait_ms` has its default, heartbeats have a socket of their own, and the broker runs
    /// Kafka 4.2 to 4.4.0. It is limited to two thirds of `request_timeout_ms`. Less than a second turns it off. Default: 20 s.
    pub idle_wait_ms: u32,
    /// A soft limit for a response. A response is also limited by the measured rate, and by the
    /// memory. Default: 50 MiB.
    pub max_bytes: u32,
    /// The size of each socket's receive buffer. An lz4, snappy or zstd block has to fit.
    /// Default: 512 on microcontrollers, and 256 KiB on hosts.
    pub window_len: usize,
    /// The pause between records while all jobs fail, so that they do not use up the deliveries of a whole backlog.
    ///
    /// The consumer slows down once you have released 16 first deliveries in a row. It also does if you receive that many, and
    /// then let a lock duration pass without any acknowledgement or renewal. Until your first accept or reject, redeliveries count too.
    ///
    /// It hands over the records that it has, and then acquires one record after each pause, or one batch on Kafka 4.1. An accept
    /// or a reject ends that. A longer pause also delays the good jobs behind a run of bad ones, and 0 turns the slowdown off.
    /// Default: 1 s.
    pub release_pause_ms: u32,
    /// Joins without checking that the group has chosen its start offset, which needs the ACL `DescribeConfigs` for the group.
    /// If the group has not, it can skip jobs without an error. Default: `false`.
    pub skip_start_offset_check: bool,
}

impl<'a> ShareConfig<'a> {
    /// The [`max_records`](Self::max_records) that lets the limit grow. The limit is 500, except that with `Memory::on_heap`,
    /// jobs that take under a millisecond get thousands of records, in whole batches. Under a fetch quota, slower jobs also get
    /// large batches whole, if they can finish them in time.
    ///
    /// Its value is 501, so that 500 remains a fixed limit. On a microcontroller, 501 is a fixed limit too.
    pub const ADAPTIVE_MAX_RECORDS: u32 = HOST_RECORD_LIMIT + 1;

    /// The default settings, with a bootstrap list, a group and its topics.
    #[must_use]
    pub const fn new(bootstrap: &'a str, group: &'a str, topics: &'a [&'a str]) -> Self {
        ShareConfig {
            client: Config::new(bootstrap),
            group,
            topics,
            max_records: if SUPPORTS_WHOLE_BATCHES { Self::ADAPTIVE_MAX_RECORDS } else { 64 },
            max_wait_ms: DEFAULT_MAX_WAIT_MS,
            idle_wait_ms: DEFAULT_IDLE_WAIT_MS,
            max_bytes: 50 << 20,
            window_len: DEFAULT_WINDOW_LEN,
            release_pause_ms: 1000,
            skip_start_offset_check: false,
        }
    }

    pub(super) const fn allows_whole_batches(&self) -> bool {
        SUPPORTS_WHOLE_BATCHES && self.max_records == Self::ADAPTIVE_MAX_RECORDS
    }

    /// The most records to acquire at a time, except with whole batches.
    pub(super) const fn strict_record_limit(&self) -> u32 {
        if self.allows_whole_batches() { HOST_RECORD_LIMIT } else { self.max_records }
    }

    /// The number of acquired ranges that a session can hold.
    pub(super) const fn ranges_per_session(&self) -> usize {
        let limit = self.strict_record_limit() as usize;
        if limit < MIN_RANGES_PER_SESSION { MIN_RANGES_PER_SESSION } else { limit }
    }

    /// The lowest `max_records` with which a session holds `count` more ranges.
    pub(super) fn max_records_for_more_ranges(&self, count: u32) -> u32 {
        let limit = u32::try_from(self.ranges_per_session()).unwrap_or(u32::MAX).saturating_add(count);
        if SUPPORTS_WHOLE_BATCHES && limit == Self::ADAPTIVE_MAX_RECORDS { limit + 1 } else { limit }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_adaptive_limit_allows_whole_batches() {
        let default = ShareConfig::new("broker", "group", &[]);
        assert_eq!(default.max_records == ShareConfig::ADAPTIVE_MAX_RECORDS, SUPPORTS_WHOLE_BATCHES);
        let allows = |max_records| ShareConfig { max_records, ..default }.allows_whole_batches();
        assert_eq!([ShareConfig::ADAPTIVE_MAX_RECORDS, 501].map(allows), [SUPPORTS_WHOLE_BATCHES; 2]);
        assert_eq!([500, 502].map(allows), [false; 2]);
    }
}
