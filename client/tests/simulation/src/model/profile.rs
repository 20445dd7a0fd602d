//! The API versions that a cluster offers, and where it departs from Apache Kafka.

use super::cluster::Cluster;
use kafka_view::{ApiKey, ErrorCode};
use std::ops::RangeInclusive;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Profile {
    /// Kafka 4.4.
    Current,
    /// Kafka 4.1: ShareFetch 1 has no record limit and no renewal, a closed session costs no delivery, and a group's offsets
    /// have no topic IDs.
    EarlyShareGroups,
    /// No topic IDs and no leader epochs, with the versions that users of Azure Event Hubs report.
    EventHubs,
    /// A future broker that has dropped the classic encoding of its main APIs.
    FlexibleOnly,
}

/// A behavior of other brokers, according to public reports or their source code.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Quirk {
    /// Event Hubs refuses compressed batches with error 43.
    RefusesCodecs(ErrorCode),
    /// Event Hubs closes the connection on a request above 1,046,528 bytes, as Kafka does above `socket.request.max.bytes`.
    ClosesAbove(usize),
    /// Event Hubs can answer with error 49. The model does so for the first producer ID.
    ExpiresProducerId,
    /// Event Hubs sends null `auth_bytes` when it refuses a login.
    NullAuthBytes,
    /// Redpanda before 2026 always reports an append time of -1.
    OmitsAppendTime,
    /// Tansu 0.6 answers an epoch that the producer has raised itself with error 90.
    FencesRaisedEpochs,
    /// Tansu 0.6 answers each batch that starts before the next sequence number with error 46.
    KeepsOnlyNextSequence,
    /// A broker without transactions leaves the last stable offset at its default of -1, and the aborted transactions null.
    OmitsLastStableOffset,
    /// A proxy can hide an API.
    Lacks(ApiKey),
    /// The protocol lets DescribeConfigs leave the source of a config unknown.
    OmitsConfigSources,
    /// A broker that ignores the keys in DescribeConfigs returns this many other configs.
    AddsConfigs(usize),
}

impl Cluster {
    pub(super) fn versions(&self, api: ApiKey) -> Option<RangeInclusive<i16>> {
        self.profile.versions(api).filter(|_| self.quirk != Some(Quirk::Lacks(api)))
    }
}

impl Profile {
    pub fn versions(self, api: ApiKey) -> Option<RangeInclusive<i16>> {
        let (current, event_hubs, flexible) = match api {
            ApiKey::PRODUCE => (3..=13, Some(7), 9),
            ApiKey::FETCH => (4..=18, Some(6), 12),
            ApiKey::LIST_OFFSETS => (1..=11, Some(2), 6),
            ApiKey::METADATA => (0..=13, Some(5), 9),
            ApiKey::OFFSET_COMMIT | ApiKey::OFFSET_FETCH if self == Profile::EarlyShareGroups => return Some(2..=9),
            ApiKey::OFFSET_COMMIT => (2..=10, Some(3), 8),
            ApiKey::OFFSET_FETCH => (1..=10, Some(3), 6),
            ApiKey::FIND_COORDINATOR => (0..=6, Some(1), 3),
            ApiKey::SASL_HANDSHAKE => (0..=1, Some(1), 0),
            ApiKey::API_VERSIONS => (0..=5, Some(1), 0),
            ApiKey::INIT_PRODUCER_ID => (0..=5, Some(1), 2),
            ApiKey::SASL_AUTHENTICATE => (0..=2, Some(1), 0),
            ApiKey::DESCRIBE_CONFIGS => (1..=4, None, 4),
            ApiKey::CONSUMER_GROUP_HEARTBEAT => (0..=1, None, 0),
            ApiKey::SHARE_GROUP_HEARTBEAT => (1..=1, None, 1),
            ApiKey::SHARE_FETCH | ApiKey::SHARE_ACKNOWLEDGE if self == Profile::EarlyShareGroups => return Some(1..=1),
            ApiKey::SHARE_FETCH | ApiKey::SHARE_ACKNOWLEDGE => (1..=2, None, 1),
            _ => return None,
        };
        match self {
            Profile::EventHubs => Some(*current.start()..=event_hubs?),
            Profile::FlexibleOnly => Some(flexible..=*current.end()),
            _ => Some(current),
        }
    }
}
