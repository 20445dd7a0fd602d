//! Kafka's APIs: their keys, names, versions and header versions.

use core::ops::RangeInclusive;

/// The number of an API, which every request starts with.
///
/// Kafka's APIs are constants. Any other number is valid as well, because a peer may know newer APIs.
///
/// ```
/// use kafka_view::ApiKey;
///
/// let api = ApiKey::from(78);
/// assert_eq!(api, ApiKey::SHARE_FETCH);
/// assert_eq!(api.versions(), Some(0..=2)); // version 0 was an early draft
/// assert_eq!(api.kafka_versions(), Some(1..=2));
/// assert_eq!(format!("{api} {api:?}"), "ShareFetch ApiKey(78 ShareFetch)");
///
/// let newer = ApiKey(999);
/// assert_eq!(newer.name(), None);
/// assert_eq!(format!("{newer} {newer:?}"), "999 ApiKey(999)");
/// ```
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
#[repr(transparent)]
pub struct ApiKey(pub i16);

/// The versions of an API. They are the same for its request and its response. Bytes keep the table small for devices.
struct Facts {
    first: u8,
    last: u8,
    /// The first versions whose requests have header 1, 2 and 3, or [`NONE`].
    request_headers: [u8; 3],
}

/// In [`Facts::request_headers`]: no version has this header.
const NONE: u8 = u8::MAX;

impl Facts {
    /// Converts the columns of a row.
    #[expect(clippy::panic, reason = "evaluated at compile time")]
    const fn new(versions: RangeInclusive<u8>, request_headers: &[u8]) -> Self {
        let request_headers = match *request_headers {
            [one] => [one, NONE, NONE],
            [one, two] => [one, two, NONE],
            [one, two, three] => [one, two, three],
            _ => panic!("there are three headers with a client ID"),
        };
        Facts { first: *versions.start(), last: *versions.end(), request_headers }
    }

    fn versions(&self) -> RangeInclusive<i16> {
        self.first.into()..=self.last.into()
    }
}

/// A row has the key, the constant, Kafka's name, the versions of this crate, the versions that Kafka 4.4 accepts, and
/// the first versions whose requests have header 1, 2 and 3.
///
/// Flexible versions have header 2 or 3, so the second number is the first flexible version. An API whose first flexible
/// version has header 3 repeats the number: `[0, 1, 1]`.
macro_rules! apis {
    ($($key:literal $api:ident $name:literal $versions:expr, $kafka_versions:expr, $request_headers:expr;)+) => {
        impl ApiKey {
            $(
                #[doc = concat!("`", $name, "`, versions `", stringify!($versions), "`.")]
                pub const $api: Self = Self($key);
            )+

            /// Every known API, in ascending order of the keys.
            pub const ALL: &'static [Self] = &[$(Self::$api),+];

            /// The API with this name, which has to be spelled as [`name`](Self::name) returns it.
            ///
            /// ```
            /// use kafka_view::ApiKey;
            ///
            /// assert_eq!(ApiKey::from_name("ShareFetch"), Some(ApiKey::SHARE_FETCH));
            /// assert_eq!(ApiKey::from_name("ShareFetchRequest"), None);
            /// ```
            #[must_use]
            pub fn from_name(name: &str) -> Option<Self> {
                Self::ALL.iter().copied().find(|api| api.name() == Some(name))
            }

            /// Kafka's name of the API, without `Request` or `Response`. `None` if the API is unknown.
            #[must_use]
            pub fn name(self) -> Option<&'static str> {
                match self.0 {
                    $($key => Some($name),)+
                    _ => None,
                }
            }

            #[cfg(feature = "defmt")]
            fn interned_name(self) -> Option<defmt::Str> {
                match self.0 {
                    $($key => Some(defmt::intern!($name)),)+
                    _ => None,
                }
            }

            /// Separate from the name, so that programs that print no names do not contain any.
            fn facts(self) -> Option<&'static Facts> {
                // The keys start at 0 and have no gaps.
                const FACTS: &[Facts] = &[$(Facts::new($versions, &$request_headers)),+];
                FACTS.get(usize::try_from(self.0).ok()?)
            }

            fn accepted_by_kafka(self) -> Option<RangeInclusive<i16>> {
                const ACCEPTED: &[Option<RangeInclusive<i16>>] = &[$($kafka_versions),+];
                ACCEPTED.get(usize::try_from(self.0).ok()?)?.clone()
            }
        }
    };
}

apis! {
    0 PRODUCE "Produce" 0..=13, Some(3..=13), [0, 9];
    1 FETCH "Fetch" 0..=18, Some(4..=18), [0, 12];
    2 LIST_OFFSETS "ListOffsets" 0..=11, Some(1..=11), [0, 6];
    3 METADATA "Metadata" 0..=13, Some(0..=13), [0, 9];
    4 LEADER_AND_ISR "LeaderAndIsr" 0..=7, None, [0, 4];
    5 STOP_REPLICA "StopReplica" 0..=4, None, [0, 2];
    6 UPDATE_METADATA "UpdateMetadata" 0..=8, None, [0, 6];
    7 CONTROLLED_SHUTDOWN "ControlledShutdown" 0..=3, None, [1, 3];
    8 OFFSET_COMMIT "OffsetCommit" 0..=10, Some(2..=10), [0, 8];
    9 OFFSET_FETCH "OffsetFetch" 0..=10, Some(1..=10), [0, 6];
    10 FIND_COORDINATOR "FindCoordinator" 0..=6, Some(0..=6), [0, 3];
    11 JOIN_GROUP "JoinGroup" 0..=9, Some(0..=9), [0, 6];
    12 HEARTBEAT "Heartbeat" 0..=4, Some(0..=4), [0, 4];
    13 LEAVE_GROUP "LeaveGroup" 0..=5, Some(0..=5), [0, 4];
    14 SYNC_GROUP "SyncGroup" 0..=5, Some(0..=5), [0, 4];
    15 DESCRIBE_GROUPS "DescribeGroups" 0..=6, Some(0..=6), [0, 5];
    16 LIST_GROUPS "ListGroups" 0..=5, Some(0..=5), [0, 3];
    17 SASL_HANDSHAKE "SaslHandshake" 0..=1, Some(0..=1), [0];
    18 API_VERSIONS "ApiVersions" 0..=5, Some(0..=5), [0, 3];
    19 CREATE_TOPICS "CreateTopics" 0..=7, Some(2..=7), [0, 5];
    20 DELETE_TOPICS "DeleteTopics" 0..=6, Some(1..=6), [0, 4];
    21 DELETE_RECORDS "DeleteRecords" 0..=2, Some(0..=2), [0, 2];
    22 INIT_PRODUCER_ID "InitProducerId" 0..=6, Some(0..=6), [0, 2];
    23 OFFSET_FOR_LEADER_EPOCH "OffsetForLeaderEpoch" 0..=4, Some(2..=4), [0, 4];
    24 ADD_PARTITIONS_TO_TXN "AddPartitionsToTxn" 0..=5, Some(0..=5), [0, 3];
    25 ADD_OFFSETS_TO_TXN "AddOffsetsToTxn" 0..=4, Some(0..=4), [0, 3];
    26 END_TXN "EndTxn" 0..=5, Some(0..=5), [0, 3];
    27 WRITE_TXN_MARKERS "WriteTxnMarkers" 0..=2, Some(1..=2), [0, 1];
    28 TXN_OFFSET_COMMIT "TxnOffsetCommit" 0..=6, Some(0..=6), [0, 3];
    29 DESCRIBE_ACLS "DescribeAcls" 0..=3, Some(1..=3), [0, 2];
    30 CREATE_ACLS "CreateAcls" 0..=3, Some(1..=3), [0, 2];
    31 DELETE_ACLS "DeleteAcls" 0..=3, Some(1..=3), [0, 2];
    32 DESCRIBE_CONFIGS "DescribeConfigs" 0..=4, Some(1..=4), [0, 4];
    33 ALTER_CONFIGS "AlterConfigs" 0..=2, Some(0..=2), [0, 2];
    34 ALTER_REPLICA_LOG_DIRS "AlterReplicaLogDirs" 0..=2, Some(1..=2), [0, 2];
    35 DESCRIBE_LOG_DIRS "DescribeLogDirs" 0..=5, Some(1..=5), [0, 2];
    36 SASL_AUTHENTICATE "SaslAuthenticate" 0..=2, Some(0..=2), [0, 2];
    37 CREATE_PARTITIONS "CreatePartitions" 0..=3, Some(0..=3), [0, 2];
    38 CREATE_DELEGATION_TOKEN "CreateDelegationToken" 0..=3, Some(1..=3), [0, 2];
    39 RENEW_DELEGATION_TOKEN "RenewDelegationToken" 0..=2, Some(1..=2), [0, 2];
    40 EXPIRE_DELEGATION_TOKEN "ExpireDelegationToken" 0..=2, Some(1..=2), [0, 2];
    41 DESCRIBE_DELEGATION_TOKEN "DescribeDelegationToken" 0..=3, Some(1..=3), [0, 2];
    42 DELETE_GROUPS "DeleteGroups" 0..=3, Some(0..=3), [0, 2];
    43 ELECT_LEADERS "ElectLeaders" 0..=2, Some(0..=2), [0, 2];
    44 INCREMENTAL_ALTER_CONFIGS "IncrementalAlterConfigs" 0..=1, Some(0..=1), [0, 1];
    45 ALTER_PARTITION_REASSIGNMENTS "AlterPartitionReassignments" 0..=1, Some(0..=1), [0, 0];
    46 LIST_PARTITION_REASSIGNMENTS "ListPartitionReassignments" 0..=0, Some(0..=0), [0, 0];
    47 OFFSET_DELETE "OffsetDelete" 0..=0, Some(0..=0), [0];
    48 DESCRIBE_CLIENT_QUOTAS "DescribeClientQuotas" 0..=1, Some(0..=1), [0, 1];
    49 ALTER_CLIENT_QUOTAS "AlterClientQuotas" 0..=1, Some(0..=1), [0, 1];
    50 DESCRIBE_USER_SCRAM_CREDENTIALS "DescribeUserScramCredentials" 0..=0, Some(0..=0), [0, 0];
    51 ALTER_USER_SCRAM_CREDENTIALS "AlterUserScramCredentials" 0..=0, Some(0..=0), [0, 0];
    52 VOTE "Vote" 0..=2, Some(0..=2), [0, 0];
    53 BEGIN_QUORUM_EPOCH "BeginQuorumEpoch" 0..=1, Some(0..=1), [0, 1];
    54 END_QUORUM_EPOCH "EndQuorumEpoch" 0..=1, Some(0..=1), [0, 1];
    55 DESCRIBE_QUORUM "DescribeQuorum" 0..=2, Some(0..=2), [0, 0];
    56 ALTER_PARTITION "AlterPartition" 0..=3, Some(2..=3), [0, 0];
    57 UPDATE_FEATURES "UpdateFeatures" 0..=2, Some(0..=2), [0, 0];
    58 ENVELOPE "Envelope" 0..=0, Some(0..=0), [0, 0];
    59 FETCH_SNAPSHOT "FetchSnapshot" 0..=1, Some(0..=1), [0, 0];
    60 DESCRIBE_CLUSTER "DescribeCluster" 0..=2, Some(0..=2), [0, 0];
    61 DESCRIBE_PRODUCERS "DescribeProducers" 0..=0, Some(0..=0), [0, 0];
    62 BROKER_REGISTRATION "BrokerRegistration" 0..=4, Some(0..=4), [0, 0];
    63 BROKER_HEARTBEAT "BrokerHeartbeat" 0..=2, Some(0..=2), [0, 0];
    64 UNREGISTER_BROKER "UnregisterBroker" 0..=0, Some(0..=0), [0, 0];
    65 DESCRIBE_TRANSACTIONS "DescribeTransactions" 0..=0, Some(0..=0), [0, 0];
    66 LIST_TRANSACTIONS "ListTransactions" 0..=2, Some(0..=2), [0, 0];
    67 ALLOCATE_PRODUCER_IDS "AllocateProducerIds" 0..=0, Some(0..=0), [0, 0];
    68 CONSUMER_GROUP_HEARTBEAT "ConsumerGroupHeartbeat" 0..=1, Some(0..=1), [0, 0];
    69 CONSUMER_GROUP_DESCRIBE "ConsumerGroupDescribe" 0..=1, Some(0..=1), [0, 0];
    70 CONTROLLER_REGISTRATION "ControllerRegistration" 0..=0, Some(0..=0), [0, 0];
    71 GET_TELEMETRY_SUBSCRIPTIONS "GetTelemetrySubscriptions" 0..=0, Some(0..=0), [0, 0];
    72 PUSH_TELEMETRY "PushTelemetry" 0..=0, Some(0..=0), [0, 0];
    73 ASSIGN_REPLICAS_TO_DIRS "AssignReplicasToDirs" 0..=0, Some(0..=0), [0, 0];
    74 LIST_CONFIG_RESOURCES "ListConfigResources" 0..=1, Some(0..=1), [0, 0];
    75 DESCRIBE_TOPIC_PARTITIONS "DescribeTopicPartitions" 0..=0, Some(0..=0), [0, 0];
    76 SHARE_GROUP_HEARTBEAT "ShareGroupHeartbeat" 0..=1, Some(1..=1), [0, 0];
    77 SHARE_GROUP_DESCRIBE "ShareGroupDescribe" 0..=1, Some(1..=1), [0, 0];
    78 SHARE_FETCH "ShareFetch" 0..=2, Some(1..=2), [0, 0];
    79 SHARE_ACKNOWLEDGE "ShareAcknowledge" 0..=2, Some(1..=2), [0, 0];
    80 ADD_RAFT_VOTER "AddRaftVoter" 0..=1, Some(0..=1), [0, 0];
    81 REMOVE_RAFT_VOTER "RemoveRaftVoter" 0..=0, Some(0..=0), [0, 0];
    82 UPDATE_RAFT_VOTER "UpdateRaftVoter" 0..=0, Some(0..=0), [0, 0];
    83 INITIALIZE_SHARE_GROUP_STATE "InitializeShareGroupState" 0..=0, Some(0..=0), [0, 0];
    84 READ_SHARE_GROUP_STATE "ReadShareGroupState" 0..=0, Some(0..=0), [0, 0];
    85 WRITE_SHARE_GROUP_STATE "WriteShareGroupState" 0..=1, Some(0..=1), [0, 0];
    86 DELETE_SHARE_GROUP_STATE "DeleteShareGroupState" 0..=0, Some(0..=0), [0, 0];
    87 READ_SHARE_GROUP_STATE_SUMMARY "ReadShareGroupStateSummary" 0..=1, Some(0..=1), [0, 0];
    88 STREAMS_GROUP_HEARTBEAT "StreamsGroupHeartbeat" 0..=1, Some(0..=1), [0, 0];
    89 STREAMS_GROUP_DESCRIBE "StreamsGroupDescribe" 0..=1, Some(0..=1), [0, 0];
    90 DESCRIBE_SHARE_GROUP_OFFSETS "DescribeShareGroupOffsets" 0..=1, Some(0..=1), [0, 0];
    91 ALTER_SHARE_GROUP_OFFSETS "AlterShareGroupOffsets" 0..=0, Some(0..=0), [0, 0];
    92 DELETE_SHARE_GROUP_OFFSETS "DeleteShareGroupOffsets" 0..=0, Some(0..=0), [0, 0];
    93 STREAMS_GROUP_TOPOLOGY_DESCRIPTION_UPDATE "StreamsGroupTopologyDescriptionUpdate" 0..=0, Some(0..=0), [0, 0];
    94 UNREGISTER_CONTROLLER "UnregisterController" 0..=0, Some(0..=0), [0, 0];
}

impl ApiKey {
    /// The versions that this crate supports: all of Kafka 3.9 to 4.4. `None` if the API is unknown.
    #[must_use]
    pub fn versions(self) -> Option<RangeInclusive<i16>> {
        self.facts().map(Facts::versions)
    }

    /// Whether this crate supports a version of the API.
    ///
    /// ```
    /// use kafka_view::ApiKey;
    ///
    /// assert!(ApiKey::FETCH.has_version(18));
    /// assert!(!ApiKey::FETCH.has_version(99) && !ApiKey(999).has_version(0));
    /// ```
    #[must_use]
    pub fn has_version(self, version: i16) -> bool {
        self.facts().is_some_and(|facts| facts.versions().contains(&version))
    }

    /// The versions that are both between `min` and `max`, as a broker lists them in its ApiVersions response, and
    /// supported by this crate. `None` if there is no such version, or if the API is unknown.
    ///
    /// ```
    /// use kafka_view::ApiKey;
    ///
    /// assert_eq!(ApiKey::FETCH.common_versions(4, 99), Some(4..=18));
    /// assert_eq!(ApiKey::FETCH.common_versions(98, 99), None);
    /// ```
    #[must_use]
    pub fn common_versions(self, min: i16, max: i16) -> Option<RangeInclusive<i16>> {
        let (first, last) = self.versions()?.into_inner();
        let common = min.max(first)..=max.min(last);
        (!common.is_empty()).then_some(common)
    }

    /// The highest version that is both between `min` and `max`, as a broker lists them in its ApiVersions response, and
    /// supported by this crate. `None` if there is no such version, or if the API is unknown.
    ///
    /// That version may drop topic names, so use [`Request::best_version`](crate::Request::best_version) to send a request.
    ///
    /// ```
    /// use kafka_view::ApiKey;
    ///
    /// assert_eq!(ApiKey::FETCH.common_version(4, 11), Some(11));
    /// assert_eq!(ApiKey::FETCH.common_version(4, 99), Some(18));
    /// assert_eq!(ApiKey::FETCH.common_version(98, 99), None);
    /// ```
    #[must_use]
    pub fn common_version(self, min: i16, max: i16) -> Option<i16> {
        Some(*self.common_versions(min, max)?.end())
    }

    /// The versions that Kafka 4.4 accepts. `None` if the API is unknown, or was removed from Kafka.
    ///
    /// They differ from the ApiVersions response of a broker in two places. For old clients, the response has
    /// [`PRODUCE`](Self::PRODUCE) from version 0 on, although the broker refuses versions 0 to 2. It lacks version 6 of
    /// [`INIT_PRODUCER_ID`](Self::INIT_PRODUCER_ID), which is not final, unless the broker enables unstable versions.
    ///
    /// ```
    /// use kafka_view::ApiKey;
    ///
    /// assert_eq!(ApiKey::FETCH.kafka_versions(), Some(4..=18));
    /// assert_eq!(ApiKey::FETCH.versions(), Some(0..=18));
    /// assert_eq!(ApiKey::LEADER_AND_ISR.kafka_versions(), None); // removed with ZooKeeper
    /// ```
    #[must_use]
    pub fn kafka_versions(self) -> Option<RangeInclusive<i16>> {
        self.accepted_by_kafka()
    }

    /// The first version with compact lengths and tagged fields (KIP-482). `None` if no version has them.
    #[must_use]
    pub fn flexible_from(self) -> Option<i16> {
        let [_, flexible_from, _] = self.facts()?.request_headers;
        (flexible_from != NONE).then_some(flexible_from.into())
    }

    /// The header version of a request. `None` if the API or the version is unknown.
    ///
    /// - Flexible versions have header 2, others header 1 (KIP-482).
    /// - Header 3 comes with Kafka 4.5 (KIP-1313). No version that this crate supports has it yet.
    /// - Version 0 of [`CONTROLLED_SHUTDOWN`](Self::CONTROLLED_SHUTDOWN) has header 0, which has no client ID. This
    ///   exception is older than the KIPs about headers; Kafka 3's message generator has it.
    /// - Unknown versions of [`API_VERSIONS`](Self::API_VERSIONS) have header 2. A broker has to read the header of any
    ///   such request, to answer with [`UNSUPPORTED_VERSION`](crate::ErrorCode::UNSUPPORTED_VERSION) (KIP-511).
    ///
    /// ```
    /// use kafka_view::ApiKey;
    ///
    /// assert_eq!(ApiKey::FETCH.request_header_version(11), Some(1));
    /// assert_eq!(ApiKey::FETCH.request_header_version(12), Some(2));
    /// assert_eq!(ApiKey::FETCH.request_header_version(99), None);
    /// assert_eq!(ApiKey::API_VERSIONS.request_header_version(99), Some(2));
    /// ```
    #[must_use]
    pub fn request_header_version(self, version: i16) -> Option<i16> {
        let facts = self.facts()?;
        let version = if self == Self::API_VERSIONS { version.min(facts.last.into()) } else { version };
        // Each header is in use from its first version on, so the number of first versions is the version of the header.
        let headers = || facts.request_headers.iter().map(|first| i16::from(version >= i16::from(*first)));
        facts.versions().contains(&version).then(|| headers().sum())
    }

    /// The header version of a response. `None` if the API or the version is unknown.
    ///
    /// - Flexible versions have header 1, others header 0 (KIP-482).
    /// - All versions of [`API_VERSIONS`](Self::API_VERSIONS) have header 0. A client has to read this response before
    ///   it knows the versions of the broker, even if the broker answers in version 0 (KIP-511).
    ///
    /// ```
    /// use kafka_view::ApiKey;
    ///
    /// assert_eq!(ApiKey::FETCH.response_header_version(12), Some(1));
    /// assert_eq!(ApiKey::API_VERSIONS.response_header_version(3), Some(0)); // although version 3 is flexible
    /// ```
    #[must_use]
    pub fn response_header_version(self, version: i16) -> Option<i16> {
        if self == Self::API_VERSIONS {
            return Some(0);
        }
        self.has_version(version).then(|| self.flexible_from().is_some_and(|first| version >= first).into())
    }
}

named_number!(ApiKey);

#[cfg(test)]
mod tests {
    extern crate std;

    use super::ApiKey;

    #[test]
    fn keys_are_unique_and_have_no_gaps() {
        assert!(ApiKey::ALL.iter().map(|api| api.0).eq(0..=94));
        let named = (i16::MIN..=i16::MAX).filter(|&key| ApiKey(key).name().is_some());
        assert!(named.eq(0..=94));
    }

    #[test]
    fn names_lead_back() {
        for &api in ApiKey::ALL {
            assert_eq!(api.name().and_then(ApiKey::from_name), Some(api));
        }
    }

    #[test]
    fn kafkas_versions_are_known_versions() {
        for api in ApiKey::ALL {
            let versions = api.versions().unwrap();
            assert!(!versions.is_empty() && *versions.start() >= 0, "{api}");
            if let Some(kafka) = api.kafka_versions() {
                assert!(versions.contains(kafka.start()) && kafka.end() == versions.end(), "{api}");
            }
            if let Some(first) = api.flexible_from() {
                assert!(versions.contains(&first), "{api}");
            }
        }
    }

    #[test]
    fn common_versions_are_in_both_ranges() {
        for &api in ApiKey::ALL {
            let ours = api.versions().unwrap();
            for (min, max) in (-1..22).flat_map(|min| (-1..22).map(move |max| (min, max))) {
                assert_eq!(api.common_version(min, max), (min..=max).rev().find(|version| ours.contains(version)));
            }
        }
        assert_eq!(ApiKey::FETCH.common_version(i16::MIN, i16::MAX), Some(18));
        assert_eq!(ApiKey(999).common_version(0, 1), None);
    }

    #[test]
    fn kafka_dropped_four_apis() {
        let dropped = ApiKey::ALL.iter().filter(|api| api.kafka_versions().is_none());
        assert!(dropped.eq(&[
            ApiKey::LEADER_AND_ISR,
            ApiKey::STOP_REPLICA,
            ApiKey::UPDATE_METADATA,
            ApiKey::CONTROLLED_SHUTDOWN
        ]));
    }

    #[test]
    fn headers_follow_flexibility() {
        for &api in ApiKey::ALL {
            for version in api.versions().unwrap() {
                let flexible = api.flexible_from().is_some_and(|first| version >= first);
                let request = match (api, version, flexible) {
                    (ApiKey::CONTROLLED_SHUTDOWN, 0, _) => 0,
                    (_, _, flexible) => 1 + i16::from(flexible),
                };
                let response = if api == ApiKey::API_VERSIONS { 0 } else { i16::from(flexible) };
                assert_eq!(api.request_header_version(version), Some(request), "{api} {version}");
                assert_eq!(api.response_header_version(version), Some(response), "{api} {version}");
            }
        }
    }

    #[test]
    fn unknown_has_no_header() {
        for (api, version) in [(ApiKey::FETCH, 19), (ApiKey::FETCH, -1), (ApiKey(95), 0), (ApiKey(-1), 0)] {
            assert_eq!(api.request_header_version(version), None);
            assert_eq!(api.response_header_version(version), None);
        }
    }

    #[test]
    fn api_versions_can_always_be_negotiated() {
        for (version, request) in [(6, Some(2)), (i16::MAX, Some(2)), (-1, None)] {
            assert_eq!(ApiKey::API_VERSIONS.request_header_version(version), request);
            assert_eq!(ApiKey::API_VERSIONS.response_header_version(version), Some(0));
        }
    }

    #[test]
    fn text_is_padded() {
        assert_eq!(std::format!("{:<8}|{:>6}", ApiKey::FETCH, ApiKey(999)), "Fetch   |   999");
    }
}
