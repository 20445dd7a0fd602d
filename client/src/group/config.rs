//! The settings of a group consumer.

use crate::consumer::ConsumerConfig;
use crate::coordination::MAX_TOPICS;
use crate::error::Invalid;

/// The default of `auto_commit_ms`.
pub(crate) const DEFAULT_AUTO_COMMIT_MS: u32 = 5000;

/// The default request buffer on a host. It has room for a heartbeat with 10,000 partitions.
const HOST_REQUEST_LEN: usize = 48 << 10;

/// The settings of a [`GroupConsumer`](super::GroupConsumer). Start with [`new`](Self::new), and assign to the fields.
#[derive(Clone, Copy, Debug)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub struct GroupConfig<'a> {
    /// How to reach the cluster, the group's name, where a new group starts, and how to fetch.
    ///
    /// A heartbeat needs 4 bytes for each of the member's partitions, so `client.request_buffer_len` is 48 KiB on hosts. Keep
    /// that size if you replace `client` as a whole.
    pub consumer: ConsumerConfig<'a>,
    /// The topics to subscribe to: at most 8 on microcontrollers, and 2,048 on hosts. Their names have to fit into one request.
    pub topics: &'a [&'a str],
    /// How often to commit the finished records. They are also committed before a revocation, and when the consumer closes.
    /// With `None`, only the application commits. Default: 5 s.
    pub auto_commit_ms: Option<u32>,
    /// After this long without an answered heartbeat, the member has lost its partitions. Keep it at or below the group's
    /// `consumer.session.timeout.ms`, which brokers do not report. Default: 45 s, like Kafka's.
    pub session_timeout_ms: u32,
    /// How long the group waits for this member to give up a revoked partition. Default: 5 minutes.
    pub rebalance_timeout_ms: u32,
    /// The broker's assignor, such as `uniform` or `range`. Default: `None`, which leaves the choice to the group.
    pub assignor: Option<&'a str>,
}

impl<'a> GroupConfig<'a> {
    /// The default settings, with a bootstrap list, a group and its topics. A new group starts at the earliest offsets.
    #[must_use]
    pub const fn new(bootstrap: &'a str, group: &'a str, topics: &'a [&'a str]) -> Self {
        let mut consumer = ConsumerConfig::new(bootstrap);
        consumer.group = Some(group);
        if crate::platform::IS_HOST {
            consumer.client.request_buffer_len = HOST_REQUEST_LEN;
        }
        GroupConfig {
            consumer,
            topics,
            auto_commit_ms: Some(DEFAULT_AUTO_COMMIT_MS),
            session_timeout_ms: 45_000,
            rebalance_timeout_ms: 300_000,
            assignor: None,
        }
    }

    /// The bytes that a [`Memory`](super::Memory) with these `SOCKETS` needs for a record buffer of `buffer_len` bytes.
    #[must_use]
    pub const fn memory_len(&self, sockets: usize, buffer_len: usize) -> usize {
        self.consumer.memory_len(sockets, buffer_len)
    }

    pub(super) fn group(&self) -> &'a str {
        self.consumer.group.unwrap_or_default()
    }

    pub(super) fn validate(&self) -> Result<(), Invalid> {
        if self.group().is_empty() {
            Err(Invalid::Group)
        } else if !(1..=MAX_TOPICS).contains(&self.topics.len()) {
            Err(Invalid::Subscription)
        } else if self.auto_commit_ms == Some(0) || self.rebalance_timeout_ms == 0 {
            Err(Invalid::Timeout)
        } else if self.session_timeout_ms / 2 <= self.consumer.max_wait_ms {
            Err(Invalid::SessionTimeout)
        } else {
            Ok(())
        }
    }
}
