//! Kafka's error codes.

mod context;

/// An error code in a response.
///
/// The codes of Kafka 4.4 are constants. Any other number is valid as well, because a newer broker may send new codes.
///
/// ```
/// use kafka_view::{ErrorAction, ErrorCode};
///
/// let code = ErrorCode::from(3);
/// assert_eq!(code, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
/// assert_eq!(code.action(), ErrorAction::RefreshMetadata);
/// assert_eq!(code.name(), Some("UNKNOWN_TOPIC_OR_PARTITION"));
/// assert_eq!(format!("{code} {code:?}"), "UNKNOWN_TOPIC_OR_PARTITION ErrorCode(3 UNKNOWN_TOPIC_OR_PARTITION)");
///
/// let newer = ErrorCode(999);
/// assert_eq!(newer.name(), None);
/// assert_eq!(format!("{newer} {newer:?}"), "999 ErrorCode(999)");
/// ```
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
#[repr(transparent)]
pub struct ErrorCode(pub i16);

/// What a client does about an error code. [`ErrorCode::action`] returns it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum ErrorAction {
    /// Go on: the request has had its effect, now or when it was sent before.
    Continue,
    /// Send the request again after a pause.
    Retry,
    /// Request new metadata. Then send the request to the broker that now leads the partition, or to the new controller.
    RefreshMetadata,
    /// Ask for the coordinator of the group or transaction (FindCoordinator). Then send the request to it.
    FindCoordinator,
    /// Forget the known brokers, and connect to one of the bootstrap servers.
    Rebootstrap,
    /// Choose another version of the API. ApiVersions lists those that the broker supports.
    NegotiateVersion,
    /// Open a new fetch session or share session, with epoch 0 and all partitions.
    ReopenSession,
    /// Distribute the records over smaller batches. [`GiveUp`](Self::GiveUp) if there is only one record.
    SplitBatch,
    /// Request a new producer ID (InitProducerId). Then send the batch again:
    /// [`set_producer`](crate::records::RecordBatchMut::set_producer) writes the new ID into it. Sequences start at 0 again in
    /// every partition.
    ///
    /// This is for producers without a transactional ID. In a transaction it would lose the earlier batches, so
    /// [`ErrorCode::action_in_transaction`] never returns it.
    RenewProducerId,
    /// Abort the transaction, and repeat all of it in the next one. If the abort fails in this way too, [`GiveUp`](Self::GiveUp).
    ///
    /// A failed batch leaves a gap in the sequence numbers, which takes a new epoch. EndTxn returns one since version 5.
    /// Otherwise send InitProducerId with the current ID and epoch, so that a fenced producer stays fenced.
    AbortTransaction,
    /// Join the group again, and continue with the partitions that it assigns. Do not repeat an offset commit for other
    /// partitions: they may belong to another member now. After [`STALE_MEMBER_EPOCH`](ErrorCode::STALE_MEMBER_EPOCH), a
    /// heartbeat is enough.
    RejoinGroup,
    /// Continue at another offset of the partition. ListOffsets returns the first and the last one.
    ResetOffset,
    /// Report the error. The same request would fail again.
    GiveUp,
}

/// A row has the code, Kafka's name, the action unless it is [`GiveUp`](ErrorAction::GiveUp), and the meaning.
macro_rules! error_codes {
    ($($code:literal $name:ident $($action:ident)? $doc:literal;)+) => {
        impl ErrorCode {
            $(#[doc = $doc] pub const $name: Self = Self($code);)+

            /// Every code of Kafka 4.4, in ascending order.
            pub const ALL: &'static [Self] = &[$(Self::$name),+];

            /// Kafka's name of the code. `None` if Kafka 4.4 does not have the code.
            #[must_use]
            pub const fn name(self) -> Option<&'static str> {
                match self.0 {
                    $($code => Some(stringify!($name)),)+
                    _ => None,
                }
            }

            #[cfg(feature = "defmt")]
            fn interned_name(self) -> Option<impl defmt::Format> {
                #[derive(defmt::Format)]
                #[allow(non_camel_case_types, clippy::upper_case_acronyms, reason = "the names are Kafka's")]
                enum Name { $($name),+ }

                match self.0 {
                    $($code => Some(Name::$name),)+
                    _ => None,
                }
            }

            /// What a producer, consumer or admin client does about the code, outside of a transaction.
            /// [`action_for`](Self::action_for) also considers the API. A producer with a transactional ID must use
            /// [`action_in_transaction`](Self::action_in_transaction).
            ///
            /// ```
            /// use kafka_view::{ErrorAction, ErrorCode};
            ///
            /// let answer = ErrorCode::NOT_LEADER_OR_FOLLOWER; // to a Produce request
            /// match answer.action() {
            ///     ErrorAction::Continue => println!("the broker has the records"),
            ///     ErrorAction::RefreshMetadata => println!("another broker leads the partition"),
            ///     ErrorAction::Retry => println!("wait, and send the same batch again"),
            ///     _ => println!("failed: {answer}"),
            /// }
            /// ```
            ///
            /// It follows Kafka's Java client, except for four codes that the Java client only reports:
            /// [`BROKER_NOT_AVAILABLE`](Self::BROKER_NOT_AVAILABLE), [`RECORD_LIST_TOO_LARGE`](Self::RECORD_LIST_TOO_LARGE),
            /// [`ELECTION_NOT_NEEDED`](Self::ELECTION_NOT_NEEDED) and [`NEW_LEADER_ELECTED`](Self::NEW_LEADER_ELECTED).
            ///
            /// It is [`GiveUp`](ErrorAction::GiveUp) for unknown codes. Telemetry (KIP-714) is not covered: after
            /// [`UNKNOWN_SUBSCRIPTION_ID`](Self::UNKNOWN_SUBSCRIPTION_ID), a client sends GetTelemetrySubscriptions.
            #[must_use]
            pub const fn action(self) -> ErrorAction {
                match self.0 {
                    $($($code => ErrorAction::$action,)?)+
                    _ => ErrorAction::GiveUp,
                }
            }
        }
    };
}

error_codes! {
    -1 UNKNOWN_SERVER_ERROR "An unexpected error in the broker.";
    0 NONE Continue "Success.";
    1 OFFSET_OUT_OF_RANGE ResetOffset "The log does not have the offset, or no longer has it.";
    2 CORRUPT_MESSAGE Retry "A record batch is damaged, too large, or lacks a needed key.";
    3 UNKNOWN_TOPIC_OR_PARTITION RefreshMetadata "The broker does not have the topic or partition.";
    4 INVALID_FETCH_SIZE "The fetch size is invalid.";
    5 LEADER_NOT_AVAILABLE RefreshMetadata "The partition has no leader right now.";
    6 NOT_LEADER_OR_FOLLOWER RefreshMetadata "The broker is not the leader of the partition, or has no replica of it.";
    7 REQUEST_TIMED_OUT Retry "The broker could not finish within the time limit.";
    8 BROKER_NOT_AVAILABLE RefreshMetadata "The broker that is needed cannot be reached.";
    9 REPLICA_NOT_AVAILABLE RefreshMetadata "The broker has no usable replica of the partition.";
    10 MESSAGE_TOO_LARGE SplitBatch "A record batch is above the topic's size limit.";
    11 STALE_CONTROLLER_EPOCH "The sender follows a controller that has been replaced.";
    12 OFFSET_METADATA_TOO_LARGE "The metadata of a committed offset is too long.";
    13 NETWORK_EXCEPTION RefreshMetadata "The connection closed before the response.";
    14 COORDINATOR_LOAD_IN_PROGRESS Retry "The coordinator is still loading its state.";
    15 COORDINATOR_NOT_AVAILABLE FindCoordinator "The coordinator is not available yet.";
    16 NOT_COORDINATOR FindCoordinator "Another broker coordinates this group or transaction.";
    17 INVALID_TOPIC_EXCEPTION "The topic name is invalid, or the topic is internal.";
    18 RECORD_LIST_TOO_LARGE SplitBatch "A record batch does not fit in one log segment.";
    19 NOT_ENOUGH_REPLICAS Retry "Nothing was written: too few replicas are in sync.";
    20 NOT_ENOUGH_REPLICAS_AFTER_APPEND Retry "The records were written, but too few replicas have them.";
    21 INVALID_REQUIRED_ACKS "`acks` is not -1, 0 or 1.";
    22 ILLEGAL_GENERATION RejoinGroup "The member has another generation of the group.";
    23 INCONSISTENT_GROUP_PROTOCOL "The member shares no assignment protocol with its group.";
    24 INVALID_GROUP_ID "The group ID is invalid, for example empty.";
    25 UNKNOWN_MEMBER_ID RejoinGroup "The group has no such member.";
    26 INVALID_SESSION_TIMEOUT "The session timeout is outside the broker's limits.";
    27 REBALANCE_IN_PROGRESS RejoinGroup "The members have to join their group again.";
    28 INVALID_COMMIT_OFFSET_SIZE "The record of the offset commit would be too large.";
    29 TOPIC_AUTHORIZATION_FAILED "The principal may not do this to the topic.";
    30 GROUP_AUTHORIZATION_FAILED "The principal may not do this to the group.";
    31 CLUSTER_AUTHORIZATION_FAILED "The principal may not do this to the cluster.";
    32 INVALID_TIMESTAMP "A record's time is too far from the broker's clock.";
    33 UNSUPPORTED_SASL_MECHANISM "The listener does not offer this SASL mechanism.";
    34 ILLEGAL_SASL_STATE "The request is not allowed in this state of the SASL authentication.";
    35 UNSUPPORTED_VERSION NegotiateVersion "The broker does not support this version of the API.";
    36 TOPIC_ALREADY_EXISTS "There is already a topic with this name.";
    37 INVALID_PARTITIONS "The number of partitions is invalid.";
    38 INVALID_REPLICATION_FACTOR "The number of replicas is invalid, or above the number of brokers.";
    39 INVALID_REPLICA_ASSIGNMENT "The replica assignment is invalid.";
    40 INVALID_CONFIG "A configuration is unknown, or has an invalid value.";
    41 NOT_CONTROLLER RefreshMetadata "The node is not the active controller.";
    42 INVALID_REQUEST "The request is invalid.";
    43 UNSUPPORTED_FOR_MESSAGE_FORMAT "The partition's record format is too old for the request.";
    44 POLICY_VIOLATION "A policy of the cluster forbids the request.";
    45 OUT_OF_ORDER_SEQUENCE_NUMBER RenewProducerId "The producer's sequence has a gap.";
    46 DUPLICATE_SEQUENCE_NUMBER Continue "The producer's batch was appended before.";
    47 INVALID_PRODUCER_EPOCH "The producer's epoch is older than the current one.";
    48 INVALID_TXN_STATE "The state of the transaction does not allow this.";
    49 INVALID_PRODUCER_ID_MAPPING "The producer ID does not belong to the transactional ID.";
    50 INVALID_TRANSACTION_TIMEOUT "The transaction timeout is above the broker's limit.";
    51 CONCURRENT_TRANSACTIONS Retry "The previous step of the transaction is not finished yet.";
    52 TRANSACTION_COORDINATOR_FENCED "A newer coordinator has taken over the transaction.";
    53 TRANSACTIONAL_ID_AUTHORIZATION_FAILED "The principal may not use the transactional ID.";
    54 SECURITY_DISABLED "The cluster runs without an authorizer.";
    55 OPERATION_NOT_ATTEMPTED AbortTransaction "Skipped, because another part of the request failed.";
    56 KAFKA_STORAGE_ERROR RefreshMetadata "The broker cannot read or write one of its disks.";
    57 LOG_DIR_NOT_FOUND "The broker is not configured with that log directory.";
    58 SASL_AUTHENTICATION_FAILED "The SASL authentication failed.";
    59 UNKNOWN_PRODUCER_ID RenewProducerId "The partition has no state for the producer.";
    60 REASSIGNMENT_IN_PROGRESS "The partition's replicas are already being moved.";
    61 DELEGATION_TOKEN_AUTH_DISABLED "The cluster does not hand out delegation tokens.";
    62 DELEGATION_TOKEN_NOT_FOUND "There is no such delegation token.";
    63 DELEGATION_TOKEN_OWNER_MISMATCH "The principal neither owns nor may renew the token.";
    64 DELEGATION_TOKEN_REQUEST_NOT_ALLOWED "This kind of connection may not manage delegation tokens.";
    65 DELEGATION_TOKEN_AUTHORIZATION_FAILED "The principal may not do this to the token.";
    66 DELEGATION_TOKEN_EXPIRED "The delegation token has expired.";
    67 INVALID_PRINCIPAL_TYPE "The broker does not support principals of this type.";
    68 NON_EMPTY_GROUP "The group still has members.";
    69 GROUP_ID_NOT_FOUND "There is no such group.";
    70 FETCH_SESSION_ID_NOT_FOUND ReopenSession "The broker has dropped the fetch session.";
    71 INVALID_FETCH_SESSION_EPOCH ReopenSession "The fetch session expects another epoch.";
    72 LISTENER_NOT_FOUND RefreshMetadata "The leader lacks the listener that the request came through.";
    73 TOPIC_DELETION_DISABLED "The cluster is configured to keep every topic.";
    74 FENCED_LEADER_EPOCH RefreshMetadata "The client's leader epoch is older than the broker's.";
    75 UNKNOWN_LEADER_EPOCH Retry "The client's leader epoch is newer than the broker's.";
    76 UNSUPPORTED_COMPRESSION_TYPE "This version of the API does not support the codec.";
    77 STALE_BROKER_EPOCH "The broker has registered again since then.";
    78 OFFSET_NOT_AVAILABLE Retry "The new leader does not know its latest offsets yet.";
    79 MEMBER_ID_REQUIRED RejoinGroup "Join again, with the member ID from this response.";
    80 PREFERRED_LEADER_NOT_AVAILABLE RefreshMetadata "The replica that should lead cannot.";
    81 GROUP_MAX_SIZE_REACHED "The group admits no more members.";
    82 FENCED_INSTANCE_ID "Another member has taken over the static instance ID.";
    83 ELIGIBLE_LEADERS_NOT_AVAILABLE RefreshMetadata "No replica that may lead is alive.";
    84 ELECTION_NOT_NEEDED Continue "The partition already has the leader that was wanted.";
    85 NO_REASSIGNMENT_IN_PROGRESS "There is no reassignment to cancel.";
    86 GROUP_SUBSCRIBED_TO_TOPIC "The offsets cannot be deleted, because members are subscribed to the topic.";
    87 INVALID_RECORD "The broker rejected a record.";
    88 UNSTABLE_OFFSET_COMMIT Retry "An open transaction may still change the committed offset.";
    89 THROTTLING_QUOTA_EXCEEDED Retry "The client has used up its quota for now.";
    90 PRODUCER_FENCED "Another producer has taken over the transactional ID.";
    91 RESOURCE_NOT_FOUND "A resource in the request does not exist.";
    92 DUPLICATE_RESOURCE "A resource is in the request more than once.";
    93 UNACCEPTABLE_CREDENTIAL "The broker does not accept such a credential.";
    94 INCONSISTENT_VOTER_SET "The nodes have different sets of voters.";
    95 INVALID_UPDATE_VERSION "A feature cannot be set to that level.";
    96 FEATURE_UPDATE_FAILED "The controller failed to record the new feature levels.";
    97 PRINCIPAL_DESERIALIZATION_FAILURE "The controller cannot read the principal of a forwarded request.";
    98 SNAPSHOT_NOT_FOUND "The node has no such snapshot.";
    99 POSITION_OUT_OF_RANGE "The position lies outside the snapshot.";
    100 UNKNOWN_TOPIC_ID RefreshMetadata "The broker knows no topic with this ID.";
    101 DUPLICATE_BROKER_REGISTRATION "A live broker already has the ID.";
    102 BROKER_ID_NOT_REGISTERED "The cluster has no broker with the ID.";
    103 INCONSISTENT_TOPIC_ID RefreshMetadata "The log belongs to another topic of that name.";
    104 INCONSISTENT_CLUSTER_ID "The request is meant for another cluster.";
    105 TRANSACTIONAL_ID_NOT_FOUND "The coordinator knows no such transactional ID.";
    106 FETCH_SESSION_TOPIC_ID_ERROR ReopenSession "The fetch session mixes topic names and IDs.";
    107 INELIGIBLE_REPLICA "A replica may not enter the in-sync set.";
    108 NEW_LEADER_ELECTED Continue "The change went through, and moved the leadership away.";
    109 OFFSET_MOVED_TO_TIERED_STORAGE "The offset is only in remote storage.";
    110 FENCED_MEMBER_EPOCH RejoinGroup "The group has moved past the member; it must rejoin.";
    111 UNRELEASED_INSTANCE_ID "The member that holds the instance ID has not left yet.";
    112 UNSUPPORTED_ASSIGNOR "The group cannot use the member's assignor.";
    113 STALE_MEMBER_EPOCH RejoinGroup "The member's epoch is old. Its next heartbeat returns a new one.";
    114 MISMATCHED_ENDPOINT_TYPE "A broker was asked as a controller, or the reverse.";
    115 UNSUPPORTED_ENDPOINT_TYPE "The API cannot ask about this kind of endpoint.";
    116 UNKNOWN_CONTROLLER_ID "There is no controller with the ID.";
    117 UNKNOWN_SUBSCRIPTION_ID "The client's telemetry subscription is no longer valid. Request a new one.";
    118 TELEMETRY_TOO_LARGE "The pushed metrics are above the broker's limit.";
    119 INVALID_REGISTRATION "The controller does not accept the registration.";
    120 TRANSACTION_ABORTABLE AbortTransaction "The transaction has to be aborted. The next one can go on.";
    121 INVALID_RECORD_STATE "The record's state does not allow this acknowledgement.";
    122 SHARE_SESSION_NOT_FOUND ReopenSession "The broker has dropped the share session.";
    123 INVALID_SHARE_SESSION_EPOCH ReopenSession "The share session expected another epoch.";
    124 FENCED_STATE_EPOCH "The share partition's state belongs to another epoch.";
    125 INVALID_VOTER_KEY "The request is for another directory of the voter.";
    126 DUPLICATE_VOTER "The node is already a voter.";
    127 VOTER_NOT_FOUND "The node is not a voter.";
    128 INVALID_REGULAR_EXPRESSION "The regular expression of the subscription is invalid.";
    129 REBOOTSTRAP_REQUIRED Rebootstrap "The client has to start again from the bootstrap servers.";
    130 STREAMS_INVALID_TOPOLOGY "The Streams topology is invalid.";
    131 STREAMS_INVALID_TOPOLOGY_EPOCH "The epoch of the Streams topology is invalid.";
    132 STREAMS_TOPOLOGY_FENCED "The group has a newer Streams topology.";
    133 SHARE_SESSION_LIMIT_REACHED Retry "The broker has no room for another share session.";
    134 GROUP_DELETION_FAILED "The group could not be deleted. A message says why.";
    135 STREAMS_TOPOLOGY_DESCRIPTION_UPDATE_FAILED "The description of the topology was not stored. A message says why.";
    136 CONTROLLER_ID_NOT_REGISTERED "The cluster has no registered controller with the ID.";
}

impl ErrorCode {
    /// Whether the code is [`NONE`](Self::NONE), which means success.
    #[must_use]
    pub const fn is_ok(self) -> bool {
        self.0 == 0
    }

    /// Whether the same request may succeed later. Some of these errors need new metadata, another broker or a new session
    /// first: see [`action`](Self::action).
    #[must_use]
    pub const fn is_retriable(self) -> bool {
        use ErrorAction::{FindCoordinator, RefreshMetadata, ReopenSession, Retry};
        matches!(self.action(), Retry | RefreshMetadata | FindCoordinator | ReopenSession)
    }
}

named_number!(ErrorCode);

#[cfg(test)]
mod tests {
    use super::{ErrorAction, ErrorCode};

    #[test]
    fn codes_are_unique_and_have_no_gaps() {
        assert!(ErrorCode::ALL.iter().map(|code| code.0).eq(-1..=136));
        let named = (i16::MIN..=i16::MAX).filter(|&code| ErrorCode(code).name().is_some());
        assert!(named.eq(-1..=136));
    }

    #[test]
    fn names_are_kafkas() {
        assert_eq!(ErrorCode(-1).name(), Some("UNKNOWN_SERVER_ERROR"));
        assert_eq!(ErrorCode(17).name(), Some("INVALID_TOPIC_EXCEPTION"));
        assert_eq!(ErrorCode(35).name(), Some("UNSUPPORTED_VERSION"));
        assert_eq!(ErrorCode(136).name(), Some("CONTROLLER_ID_NOT_REGISTERED"));
        assert_eq!(ErrorCode::UNSUPPORTED_VERSION, ErrorCode(35));
        assert_eq!(ErrorCode::SHARE_SESSION_LIMIT_REACHED, ErrorCode(133));
    }

    #[test]
    fn only_zero_is_ok() {
        assert!(ErrorCode::NONE.is_ok() && ErrorCode::default().is_ok());
        assert!(!ErrorCode::UNKNOWN_SERVER_ERROR.is_ok() && !ErrorCode(999).is_ok());
    }

    /// Kafka's Java client decides by the exception that its `Errors` has for the code, or by the code itself.
    #[test]
    fn actions_are_those_of_kafkas_clients() {
        let actions = [
            // `Sender` and librdkafka count a batch as sent if the broker already has it. The last two codes say that a
            // partition has the wanted leader, or a new one.
            (ErrorAction::Continue, &[0, 46, 84, 108][..]),
            // `RetriableException` without one of its subclasses below.
            (ErrorAction::Retry, &[2, 7, 14, 19, 20, 51, 75, 78, 88, 89, 133]),
            // `InvalidMetadataException`; 8 as in librdkafka; 41 as in `KafkaAdminClient`.
            (ErrorAction::RefreshMetadata, &[3, 5, 6, 8, 9, 13, 41, 56, 72, 74, 80, 83, 100, 103]),
            // `RefreshRetriableException` that is not about metadata.
            (ErrorAction::FindCoordinator, &[15, 16]),
            // `Metadata` and `NetworkClient`.
            (ErrorAction::Rebootstrap, &[129]),
            (ErrorAction::NegotiateVersion, &[35]),
            // `FetchSessionHandler` and `ShareSessionHandler`.
            (ErrorAction::ReopenSession, &[70, 71, 106, 122, 123]),
            // `Sender` splits for 10 only. A batch that is larger than a log segment (18) also fits once it is smaller.
            (ErrorAction::SplitBatch, &[10, 18]),
            // `TransactionManager`.
            (ErrorAction::RenewProducerId, &[45, 59]),
            (ErrorAction::AbortTransaction, &[55, 120]),
            // `AbstractCoordinator`, `ConsumerCoordinator` and the heartbeats of the newer protocol.
            (ErrorAction::RejoinGroup, &[22, 25, 27, 79, 110, 113]),
            // `FetchCollector`.
            (ErrorAction::ResetOffset, &[1]),
        ];
        for &code in ErrorCode::ALL {
            let mut found = actions.iter().filter(|(_, codes)| codes.contains(&code.0)).map(|(action, _)| *action);
            assert_eq!(code.action(), found.next().unwrap_or(ErrorAction::GiveUp), "{code}");
            assert_eq!(found.next(), None, "{code}");
        }
        assert_eq!(ErrorCode(137).action(), ErrorAction::GiveUp);
    }

    #[test]
    fn retriable_as_in_kafka() {
        // The codes for which Kafka has a `RetriableException`.
        let kafkas = [
            2, 3, 5, 6, 7, 9, 13, 14, 15, 16, 19, 20, 41, 51, 56, 70, 71, 72, 74, 75, 78, 80, 83, 84, 88, 89, 100, 103,
            106, 122, 123, 133,
        ];
        for &code in ErrorCode::ALL {
            // See above.
            let differs = [ErrorCode::BROKER_NOT_AVAILABLE, ErrorCode::ELECTION_NOT_NEEDED].contains(&code);
            assert_eq!(code.is_retriable(), kafkas.contains(&code.0) != differs, "{code}");
        }
        assert!(ErrorCode::NOT_LEADER_OR_FOLLOWER.is_retriable() && ErrorCode::NOT_CONTROLLER.is_retriable());
        // Both are worth another attempt, but not of the same request; Kafka does not class them so.
        assert!(!ErrorCode::REBALANCE_IN_PROGRESS.is_retriable() && !ErrorCode::STALE_MEMBER_EPOCH.is_retriable());
        assert!(!ErrorCode::NONE.is_retriable() && !ErrorCode::UNSUPPORTED_VERSION.is_retriable());
        assert!(!ErrorCode(999).is_retriable());
    }
}
