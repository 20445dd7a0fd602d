//! The settings of a share consumer.

use crate::config::{Config, IS_HOST};
use crate::fetched::DEFAULT_WINDOW_LEN;

pub(super) const MAX_TOPICS: usize = if IS_HOST { 2048 } else { 8 };

/// The settings of a [`ShareConsumer`](super::ShareConsumer). Start with [`new`](Self::new), and assign to the fields.
///
/// The first offset, the isolation level and the lock duration are settings of the group, on the broker.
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
    /// The most records to acquire from each broker at a time. The consumer starts with one, and follows the pace of your jobs.
    /// With ShareFetch 1, a broker exceeds it to finish a batch. Default: 64 on microcontrollers, and 500 on hosts.
    pub max_records: u32,
    /// How long a broker waits for a record. Acknowledgements and closing can wait that long. Default: 500 ms.
    pub max_wait_ms: u32,
    /// A soft limit for a response. The size of the record buffer also limits it. Default: 50 MiB.
    pub max_bytes: u32,
    /// The bytes in which each socket receives. An lz4, snappy or zstd block has to fit.
    /// Default: 512 on microcontrollers, and 256 KiB on hosts.
    pub window_len: usize,
}

impl<'a> ShareConfig<'a> {
    /// The default settings, with a bootstrap list, a group and its topics.
    #[must_use]
    pub const fn new(bootstrap: &'a str, group: &'a str, topics: &'a [&'a str]) -> Self {
        ShareConfig {
            client: Config::new(bootstrap),
            group,
            topics,
            max_records: if IS_HOST { 500 } else { 64 },
            max_wait_ms: 500,
            max_bytes: 50 << 20,
            window_len: DEFAULT_WINDOW_LEN,
        }
    }

    /// The acquired ranges that a session can hold. The minimum is for brokers that exceed `max_records`.
    pub(super) const fn ranges_per_session(&self) -> usize {
        if self.max_records < 16 { 16 } else { self.max_records as usize }
    }
}
