//! The API versions that a cluster offers.

use kafka_view::ApiKey;
use std::ops::RangeInclusive;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Profile {
    /// Kafka 4.4.
    Current,
    /// Kafka 4.1: ShareFetch 1 has no record limit and no renewal, and a group's offsets have no topic IDs.
    EarlyShareGroups,
    /// No topic IDs and no leader epochs, with the versions that users of Azure Event Hubs report.
    EventHubs,
    /// A future broker that has dropped the classic encoding of its main APIs.
    FlexibleOnly,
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
