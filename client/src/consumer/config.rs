//! The settings of a partition consumer.

use crate::cluster::{DEFAULT_IDLE_WAIT_MS, DEFAULT_MAX_WAIT_MS};
use crate::config::Config;
use crate::fetched::{BatchMode, DEFAULT_WINDOW_LEN};

/// The settings of a [`Consumer`](super::Consumer). Start with [`new`](Self::new), and assign to the fields.
#[derive(Clone, Copy, Debug)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub struct ConsumerConfig<'a> {
    /// How to reach the cluster.
    pub client: Config<'a>,
    /// The group that stores offsets. The broker refuses a partition consumer's commits while the group has members.
    /// Default: none.
    pub group: Option<&'a str>,
    /// Where to continue without a committed offset, or when the position is out of range. Default: the earliest offset.
    pub reset: Reset,
    /// Whether to return one error each time that retention or truncation moves the position. If the group's offset is invalid
    /// too, the new position is committed first, so that a restart continues from there. Default: `true`.
    pub report_resets: bool,
    /// Whether to leave out the records of aborted transactions, and to wait at an open transaction until it ends.
    /// [`PartitionStatus::held_back`](super::PartitionStatus::held_back) shows such a wait. Default: `true`.
    pub read_committed: bool,
    /// How long a broker waits for `min_bytes`. Default: 500 ms.
    pub max_wait_ms: u32,
    /// Replaces `max_wait_ms` while there are no records, which saves bytes. A new record ends the wait at once.
    /// A seek during the wait reconnects.
    ///
    /// It applies only while `max_wait_ms` and `min_bytes` have their defaults, and the coordinator of a `group` has a socket
    /// of its own. It is limited to two thirds of `request_timeout_ms`. Less than a second turns it off. Default: 20 s.
    pub idle_wait_ms: u32,
    /// The bytes of records that a broker waits for. Default: 1.
    pub min_bytes: u32,
    /// A soft limit for the size of a response. A higher limit needs no more memory. A host asks only for what it can read in a
    /// few seconds. Default: 50 MiB.
    pub max_bytes: u32,
    /// A soft limit for each partition in a response. Default: `None`, the size of the record buffer. On hosts, that default
    /// grows to an equal share of the response, and to at least 16 batches, because a broker truncates the last batch.
    pub max_partition_bytes: Option<u32>,
    /// The size of the receive buffer of each socket, in bytes. An lz4, snappy or zstd block has to fit.
    /// Default: 512 on microcontrollers, and 256 KiB on hosts.
    pub window_len: usize,
    /// How to read a batch that exceeds the record buffer. Default: [`BatchMode::VERIFIED`].
    pub batch_mode: BatchMode,
}

impl<'a> ConsumerConfig<'a> {
    /// The default settings, with a bootstrap list.
    #[must_use]
    pub const fn new(bootstrap: &'a str) -> Self {
        ConsumerConfig {
            client: Config::new(bootstrap),
            group: None,
            reset: Reset::Earliest,
            report_resets: true,
            read_committed: true,
            max_wait_ms: DEFAULT_MAX_WAIT_MS,
            idle_wait_ms: DEFAULT_IDLE_WAIT_MS,
            min_bytes: 1,
            max_bytes: 50 << 20,
            max_partition_bytes: None,
            window_len: DEFAULT_WINDOW_LEN,
            batch_mode: BatchMode::VERIFIED,
        }
    }

    /// The bytes that a [`Memory`](super::Memory) needs for `sockets` sockets and a record buffer of `buffer_len` bytes.
    #[must_use]
    pub const fn memory_len(&self, sockets: usize, buffer_len: usize) -> usize {
        let per_socket = self.client.request_buffer_len.saturating_add(self.window_len);
        per_socket.saturating_mul(sockets).saturating_add(buffer_len)
    }
}

/// Where to start reading a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum Start {
    /// At the group's committed offset, or else as [`ConsumerConfig::reset`] says.
    Committed,
    /// At the oldest record.
    Earliest,
    /// After the newest record.
    Latest,
    /// At this offset.
    Offset(i64),
    /// At the first record with at least this timestamp, in milliseconds since the Unix epoch, or else after the newest.
    /// Records behind an open transaction count too, although `read_committed` delivers them only once it has ended.
    Timestamp(i64),
}

/// What to do without a valid position, like Kafka's `auto.offset.reset`.
///
/// After truncation, both `Earliest` and `Latest` continue where the logs diverge.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum Reset {
    /// Continue at the oldest record.
    Earliest,
    /// Continue after the newest record.
    Latest,
    /// Keep the position, and repeat the error until the application assigns another.
    Fail,
}

impl Reset {
    /// Where the policy continues, or `None` if it does not reset.
    pub(super) const fn start_after_reset(self) -> Option<Start> {
        match self {
            Reset::Earliest => Some(Start::Earliest),
            Reset::Latest => Some(Start::Latest),
            Reset::Fail => None,
        }
    }
}
