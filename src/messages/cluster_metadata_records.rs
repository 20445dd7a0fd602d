//! Records of the metadata log, the topic `__cluster_metadata`, and of its snapshots (KIP-500, KIP-630).
//! `storage::cluster_metadata` decodes them.

#![cfg_attr(docsrs, doc(cfg(feature = "storage")))]

message! {
    /// Registers a broker (KIP-631). The broker stays fenced until it has caught up with the metadata log.
    data RegisterBrokerRecord, RegisterBrokerRecordView, RegisterBrokerRecordEvent:
        versions 0..=4, flexible 0.. {
        /// The broker ID.
        BrokerId             broker_id:              int32, entity(brokerId);
        /// Whether the broker is migrating from ZooKeeper (KIP-866).
        IsMigratingZkBroker  is_migrating_zk_broker: bool @(2..);
        /// The incarnation ID, random at each start.
        IncarnationId        incarnation_id:         uuid;
        /// The broker epoch, set at registration.
        BrokerEpoch          broker_epoch:           int64;
        /// The broker's listeners.
        EndPoints            end_points:             [BrokerEndpoint, BrokerEndpointView];
        /// The features that the broker supports.
        Features             features:               [BrokerFeature, BrokerFeatureView];
        /// The rack; null if unknown.
        Rack                 rack:                   string nullable;
        /// Whether the broker is fenced: it leads no partitions.
        Fenced               fenced:                 bool = true;
        /// Whether the broker is in controlled shutdown, and gives up its leaderships (KIP-841).
        InControlledShutdown in_controlled_shutdown: bool @(1..);
    } tagged {
        /// IDs of the online log directories (KIP-858).
        0 => LogDirs         log_dirs:          [uuid] @(3..);
        /// IDs of the cordoned log directories, which get no new replicas; null if not known yet (KIP-1066).
        1 => CordonedLogDirs cordoned_log_dirs: [uuid] nullable @(4..) = null;
    }
    /// A listener of the broker.
    struct BrokerEndpoint, BrokerEndpointView {
        /// The listener name.
        Name             name:              string, map_key;
        /// The host name.
        Host             host:              string, our_entity(host);
        /// The port.
        Port             port:              uint16, our_entity(port);
        /// The security protocol: 0 PLAINTEXT, 1 SSL, 2 SASL_PLAINTEXT, 3 SASL_SSL.
        SecurityProtocol security_protocol: int16;
    }
    /// A feature that the broker supports.
    struct BrokerFeature, BrokerFeatureView {
        /// The feature name.
        Name                name:                  string, map_key;
        /// The lowest supported level.
        MinSupportedVersion min_supported_version: int16;
        /// The highest supported level.
        MaxSupportedVersion max_supported_version: int16;
    }
}

message! {
    /// Unregisters a broker.
    data UnregisterBrokerRecord, UnregisterBrokerRecordView, UnregisterBrokerRecordEvent:
        versions 0..=0, flexible 0.. {
        /// The broker ID.
        BrokerId    broker_id:    int32, entity(brokerId);
        /// The broker epoch, set at registration.
        BrokerEpoch broker_epoch: int64;
    }
}

message! {
    /// Creates a topic. Records for its partitions follow.
    data TopicRecord, TopicRecordView, TopicRecordEvent:
        versions 0..=0, flexible 0.. {
        /// The topic name.
        Name    name:     string, entity(topicName);
        /// The topic ID.
        TopicId topic_id: uuid, our_entity(topicId);
    }
}

message! {
    /// Creates a partition. In a snapshot, this is the partition's current state. Version 1 adds log directories
    /// (KIP-858), version 2 eligible leader replicas (KIP-966).
    data PartitionRecord, PartitionRecordView, PartitionRecordEvent:
        versions 0..=2, flexible 0.. {
        /// The partition index.
        PartitionId      partition_id:      int32 = -1;
        /// The topic ID.
        TopicId          topic_id:          uuid, our_entity(topicId);
        /// Broker IDs of the replicas, preferred leader first.
        Replicas         replicas:          [int32], entity(brokerId);
        /// Broker IDs of the in-sync replicas.
        Isr              isr:               [int32], our_entity(brokerId);
        /// Broker IDs of the replicas being removed.
        RemovingReplicas removing_replicas: [int32], entity(brokerId);
        /// Broker IDs of the replicas being added.
        AddingReplicas   adding_replicas:   [int32], entity(brokerId);
        /// Broker ID of the leader; -1 if there is none.
        Leader           leader:            int32 = -1, entity(brokerId);
        /// The leader epoch.
        LeaderEpoch      leader_epoch:      int32 = -1;
        /// The partition epoch; incremented by each change.
        PartitionEpoch   partition_epoch:   int32 = -1;
        /// Log directory IDs of the replicas, in the order of `replicas` (KIP-858).
        Directories      directories:       [uuid] @(1..);
    } tagged {
        /// 0 recovered, 1 recovering from an unclean leader election (KIP-704).
        0 => LeaderRecoveryState    leader_recovery_state:    int8;
        /// Broker IDs of the eligible leader replicas; null if there are none (KIP-966). They are out of sync but have
        /// all committed records.
        1 => EligibleLeaderReplicas eligible_leader_replicas: [int32] nullable @(2..) = null, entity(brokerId);
        /// Broker IDs of the last known eligible leader replicas; null if there are none (KIP-966). They are a last
        /// resort when no eligible replica is left.
        2 => LastKnownElr           last_known_elr:           [int32] nullable @(2..) = null, entity(brokerId);
    }
}

message! {
    /// Sets or removes a config.
    data ConfigRecord, ConfigRecordView, ConfigRecordEvent:
        versions 0..=0, flexible 0.. {
        /// The resource type: 2 topic, 4 broker, 16 client metrics (KIP-714), 32 group (KIP-848).
        ResourceType resource_type: int8, our_entity(configResourceType);
        /// The resource name; a broker ID for brokers, empty for the default of all brokers.
        ResourceName resource_name: string, our_entity(configResource);
        /// The config name, such as `retention.ms`.
        Name         name:          string;
        /// The config value, as text; null removes the config.
        Value        value:         string nullable, secret(ConfigValue);
    }
}

message! {
    /// Changes a partition; unchanged fields are left out. Version 1 adds log directories (KIP-858), version 2 eligible
    /// leader replicas (KIP-966).
    data PartitionChangeRecord, PartitionChangeRecordView, PartitionChangeRecordEvent:
        versions 0..=2, flexible 0.. {
        /// The partition index.
        PartitionId partition_id: int32 = -1;
        /// The topic ID.
        TopicId     topic_id:     uuid, our_entity(topicId);
    } tagged {
        /// Broker IDs of the in-sync replicas; null if unchanged.
        0 => Isr                    isr:                      [int32] nullable = null, entity(brokerId);
        /// Broker ID of the leader; -1 if there is none, -2 if unchanged.
        1 => Leader                 leader:                   int32 = -2, entity(brokerId);
        /// Broker IDs of the replicas, preferred leader first; null if unchanged.
        2 => Replicas               replicas:                 [int32] nullable = null, entity(brokerId);
        /// Broker IDs of the replicas being removed; null if unchanged.
        3 => RemovingReplicas       removing_replicas:        [int32] nullable = null, entity(brokerId);
        /// Broker IDs of the replicas being added; null if unchanged.
        4 => AddingReplicas         adding_replicas:          [int32] nullable = null, entity(brokerId);
        /// 0 recovered, 1 recovering from an unclean leader election, -1 if unchanged (KIP-704).
        5 => LeaderRecoveryState    leader_recovery_state:    int8 = -1;
        /// Broker IDs of the eligible leader replicas; null if unchanged (KIP-966). They are out of sync but have all
        /// committed records.
        6 => EligibleLeaderReplicas eligible_leader_replicas: [int32] nullable @(2..) = null, entity(brokerId);
        /// Broker IDs of the last known eligible leader replicas; null if unchanged (KIP-966). They are a last resort
        /// when no eligible replica is left.
        7 => LastKnownElr           last_known_elr:           [int32] nullable @(2..) = null, entity(brokerId);
        /// Log directory IDs of the replicas, in the same order; null if unchanged (KIP-858).
        8 => Directories            directories:              [uuid] nullable @(1..) = null;
    }
}

message! {
    /// Fences a broker: it leads no partitions. BrokerRegistrationChangeRecord replaces this record (KIP-746).
    data FenceBrokerRecord, FenceBrokerRecordView, FenceBrokerRecordEvent:
        versions 0..=0, flexible 0.. {
        /// The broker ID.
        Id    id:    int32, entity(brokerId);
        /// The broker epoch, set at registration.
        Epoch epoch: int64;
    }
}

message! {
    /// Unfences a broker. BrokerRegistrationChangeRecord replaces this record (KIP-746).
    data UnfenceBrokerRecord, UnfenceBrokerRecordView, UnfenceBrokerRecordEvent:
        versions 0..=0, flexible 0.. {
        /// The broker ID.
        Id    id:    int32, entity(brokerId);
        /// The broker epoch, set at registration.
        Epoch epoch: int64;
    }
}

message! {
    /// Deletes a topic, with its partitions.
    data RemoveTopicRecord, RemoveTopicRecordView, RemoveTopicRecordEvent:
        versions 0..=0, flexible 0.. {
        /// The topic ID.
        TopicId topic_id: uuid, our_entity(topicId);
    }
}

message! {
    /// Creates or renews a delegation token.
    data DelegationTokenRecord, DelegationTokenRecordView, DelegationTokenRecordEvent:
        versions 0..=0, flexible 0.. {
        /// Principal that owns the token, such as `User:alice`.
        Owner               owner:                string;
        /// Principal that requested the token, such as `User:alice`.
        Requester           requester:            string;
        /// Principals that may renew the token, such as `User:alice`.
        Renewers            renewers:             [string];
        /// The issue time, in milliseconds since 1970.
        IssueTimestamp      issue_timestamp:      int64;
        /// The latest possible expiry time, in milliseconds since 1970.
        MaxTimestamp        max_timestamp:        int64;
        /// The expiry time, in milliseconds since 1970.
        ExpirationTimestamp expiration_timestamp: int64;
        /// The token ID.
        TokenId             token_id:             string;
    }
}

message! {
    /// Sets a user's SCRAM credential.
    data UserScramCredentialRecord, UserScramCredentialRecordView, UserScramCredentialRecordEvent:
        versions 0..=0, flexible 0.. {
        /// The user name.
        Name       name:       string;
        /// The SCRAM mechanism: 1 SCRAM-SHA-256, 2 SCRAM-SHA-512.
        Mechanism  mechanism:  int8;
        /// The random salt.
        Salt       salt:       bytes, secret(Credential);
        /// The stored key, which verifies the client's proof (RFC 5802).
        StoredKey  stored_key: bytes, secret(Credential);
        /// The server key, which proves the server's identity (RFC 5802).
        ServerKey  server_key: bytes, secret(Credential);
        /// The number of hash iterations.
        Iterations iterations: int32;
    }
}

message! {
    /// Sets the level of a cluster feature (KIP-584).
    data FeatureLevelRecord, FeatureLevelRecordView, FeatureLevelRecordEvent:
        versions 0..=0, flexible 0.. {
        /// The feature name.
        Name         name:          string;
        /// The finalized level; 0 disables the feature.
        FeatureLevel feature_level: int16;
    }
}

message! {
    /// Sets or removes a client quota (KIP-546).
    data ClientQuotaRecord, ClientQuotaRecordView, ClientQuotaRecordEvent:
        versions 0..=0, flexible 0.. {
        /// Components of the entity, such as a user and a client ID.
        Entity entity: [EntityData, EntityDataView];
        /// The quota name, such as `producer_byte_rate`.
        Key    key:    string;
        /// The limit, in the unit of the quota.
        Value  value:  float64;
        /// Whether to remove the quota.
        Remove remove: bool;
    }
    /// A component of a quota entity.
    struct EntityData, EntityDataView {
        /// The entity type: `user`, `client-id` or `ip` (KIP-612).
        EntityType entity_type: string;
        /// The entity name; null for the default entity, used where no other quota matches.
        EntityName entity_name: string nullable;
    }
}

message! {
    /// Allocates a block of producer IDs to a broker (KIP-730).
    data ProducerIdsRecord, ProducerIdsRecordView, ProducerIdsRecordEvent:
        versions 0..=0, flexible 0.. {
        /// The broker ID.
        BrokerId       broker_id:        int32, entity(brokerId);
        /// The broker epoch, set at registration; -1 if unknown.
        BrokerEpoch    broker_epoch:     int64 = -1;
        /// First producer ID after the block: the next one to allocate.
        NextProducerId next_producer_id: int64, our_entity(producerId);
    }
}

message! {
    /// Changes a broker's registration; unchanged fields are left out (KIP-746). Version 1 adds controlled shutdown
    /// (KIP-841), version 2 log directories (KIP-858), version 3 cordoned log directories (KIP-1066).
    data BrokerRegistrationChangeRecord, BrokerRegistrationChangeRecordView, BrokerRegistrationChangeRecordEvent:
        versions 0..=3, flexible 0.. {
        /// The broker ID.
        BrokerId    broker_id:    int32, entity(brokerId);
        /// The broker epoch, set at registration.
        BrokerEpoch broker_epoch: int64;
    } tagged {
        /// 1 fenced, -1 unfenced, 0 if unchanged.
        0 => Fenced               fenced:                 int8;
        /// 1 in controlled shutdown, 0 if unchanged (KIP-841).
        1 => InControlledShutdown in_controlled_shutdown: int8 @(1..);
        /// IDs of the online log directories; empty if unchanged (KIP-858).
        2 => LogDirs              log_dirs:               [uuid] @(2..);
        /// IDs of the cordoned log directories, which get no new replicas; null if unchanged (KIP-1066).
        3 => CordonedLogDirs      cordoned_log_dirs:      [uuid] nullable @(3..) = null;
    }
}

message! {
    /// Adds an ACL (KIP-801).
    data AccessControlEntryRecord, AccessControlEntryRecordView, AccessControlEntryRecordEvent:
        versions 0..=0, flexible 0.. {
        /// The ACL ID.
        Id             id:              uuid;
        /// The resource type: 2 topic, 3 group, 4 cluster, 5 transactional ID, 6 delegation token, 7 user.
        ResourceType   resource_type:   int8, our_entity(aclResourceType);
        /// The resource name; `*` for all of this type, `kafka-cluster` for the cluster.
        ResourceName   resource_name:   string, our_entity(aclResource);
        /// The pattern type of the resource name: 3 literal, 4 prefixed (KIP-290).
        PatternType    pattern_type:    int8;
        /// The principal, such as `User:alice`; `User:*` for everyone.
        Principal      principal:       string;
        /// The client's host or IP address; `*` for any.
        Host           host:            string;
        /// The operation: 2 all, 3 read, 4 write, 5 create, 6 delete, 7 alter, 8 describe, 9 cluster action, 10
        /// describe configs, 11 alter configs, 12 idempotent write, 13 create tokens, 14 describe tokens, 15 two-phase
        /// commit (KIP-939).
        Operation      operation:       int8;
        /// The permission type: 2 deny, 3 allow.
        PermissionType permission_type: int8;
    }
}

message! {
    /// Removes an ACL (KIP-801).
    data RemoveAccessControlEntryRecord, RemoveAccessControlEntryRecordView, RemoveAccessControlEntryRecordEvent:
        versions 0..=0, flexible 0.. {
        /// The ACL ID.
        Id id: uuid;
    }
}

message! {
    /// Changes nothing. The controller writes it periodically to advance the log (KIP-835).
    data NoOpRecord, NoOpRecordView, NoOpRecordEvent:
        versions 0..=0, flexible 0.. {}
}

message! {
    /// Records the progress of a migration from ZooKeeper (KIP-866).
    data ZkMigrationStateRecord, ZkMigrationStateRecordView, ZkMigrationStateRecordEvent:
        versions 0..=0, flexible 0.. {
        /// 0 none, 1 migrating, 2 preparing, 3 done (KIP-866). Kafka 3.4 wrote 1 for preparing.
        ZkMigrationState zk_migration_state: int8;
    }
}

message! {
    /// Removes a user's SCRAM credential.
    data RemoveUserScramCredentialRecord, RemoveUserScramCredentialRecordView, RemoveUserScramCredentialRecordEvent:
        versions 0..=0, flexible 0.. {
        /// The user name.
        Name      name:      string;
        /// The SCRAM mechanism: 1 SCRAM-SHA-256, 2 SCRAM-SHA-512.
        Mechanism mechanism: int8;
    }
}

message! {
    /// Begins a metadata transaction, whose records take effect together or not at all (KIP-868).
    data BeginTransactionRecord, BeginTransactionRecordView, BeginTransactionRecordEvent:
        versions 0..=0, flexible 0.. {
    } tagged {
        /// The purpose of the transaction; null if not given.
        0 => Name name: string nullable = null;
    }
}

message! {
    /// Commits the metadata transaction (KIP-868).
    data EndTransactionRecord, EndTransactionRecordView, EndTransactionRecordEvent:
        versions 0..=0, flexible 0.. {}
}

message! {
    /// Aborts the metadata transaction: its records have no effect (KIP-868).
    data AbortTransactionRecord, AbortTransactionRecordView, AbortTransactionRecordEvent:
        versions 0..=0, flexible 0.. {
    } tagged {
        /// The reason for the abort; null if not given.
        0 => Reason reason: string nullable = null;
    }
}

message! {
    /// Removes a delegation token.
    data RemoveDelegationTokenRecord, RemoveDelegationTokenRecordView, RemoveDelegationTokenRecordEvent:
        versions 0..=0, flexible 0.. {
        /// The token ID.
        TokenId token_id: string;
    }
}

message! {
    /// Registers a controller with the active controller (KIP-919).
    data RegisterControllerRecord, RegisterControllerRecordView, RegisterControllerRecordEvent:
        versions 0..=0, flexible 0.. {
        /// The controller ID.
        ControllerId     controller_id:      int32, our_entity(brokerId);
        /// The incarnation ID, random at each start.
        IncarnationId    incarnation_id:     uuid;
        /// Whether the controller is ready to migrate from ZooKeeper (KIP-866).
        ZkMigrationReady zk_migration_ready: bool;
        /// The controller's listeners.
        EndPoints        end_points:         [ControllerEndpoint, ControllerEndpointView];
        /// The features that the controller supports.
        Features         features:           [ControllerFeature, ControllerFeatureView];
    }
    /// A listener of the controller.
    struct ControllerEndpoint, ControllerEndpointView {
        /// The listener name.
        Name             name:              string, map_key;
        /// The host name.
        Host             host:              string, our_entity(host);
        /// The port.
        Port             port:              uint16, our_entity(port);
        /// The security protocol: 0 PLAINTEXT, 1 SSL, 2 SASL_PLAINTEXT, 3 SASL_SSL.
        SecurityProtocol security_protocol: int16;
    }
    /// A feature that the controller supports.
    struct ControllerFeature, ControllerFeatureView {
        /// The feature name.
        Name                name:                  string, map_key;
        /// The lowest supported level.
        MinSupportedVersion min_supported_version: int16;
        /// The highest supported level.
        MaxSupportedVersion max_supported_version: int16;
    }
}

message! {
    /// Clears the eligible leader replicas of a topic, or of all topics (KIP-966).
    data ClearElrRecord, ClearElrRecordView, ClearElrRecordEvent:
        versions 0..=0, flexible 0.. {
        /// The topic name; empty for all topics.
        TopicName topic_name: string, entity(topicName);
    }
}

message! {
    /// Unregisters a controller (KIP-1312).
    data UnregisterControllerRecord, UnregisterControllerRecordView, UnregisterControllerRecordEvent:
        versions 0..=0, flexible 0.. {
        /// The controller ID.
        ControllerId controller_id: int32, our_entity(brokerId);
    }
}
