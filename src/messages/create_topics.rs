//! CreateTopics: creates topics (KIP-4).

message! {
    /// Creates topics (KIP-4). Since version 4, the number of partitions and the replication factor can be left to the
    /// broker's defaults (KIP-464). Since version 6, a quota may reject the request (KIP-599).
    request CreateTopicsRequest, CreateTopicsRequestView, CreateTopicsRequestEvent:
        key 19, versions 0..=7, flexible 5.., listeners broker controller {
        /// The topics to create.
        Topics       topics:        [CreatableTopic, CreatableTopicView];
        /// How long to wait for the new topics, in milliseconds.
        timeoutMs    timeout_ms:    int32 = 60000;
        /// Whether to validate the request without applying it.
        validateOnly validate_only: bool @(1..);
    }
    /// A topic to create.
    struct CreatableTopic, CreatableTopicView {
        /// The topic name.
        Name              name:               string, map_key, entity(topicName);
        /// The number of partitions; -1 for the default, or if `assignments` is set (KIP-464).
        NumPartitions     num_partitions:     int32;
        /// The replication factor; -1 for the default, or if `assignments` is set (KIP-464).
        ReplicationFactor replication_factor: int16;
        /// The replicas of each partition; empty to let the controller choose.
        Assignments       assignments:        [CreatableReplicaAssignment, CreatableReplicaAssignmentView];
        /// The configs that differ from the defaults.
        Configs           configs:            [CreatableTopicConfig, CreatableTopicConfigView];
    }
    /// The replicas of a partition.
    struct CreatableReplicaAssignment, CreatableReplicaAssignmentView {
        /// The partition index.
        PartitionIndex partition_index: int32, map_key;
        /// Broker IDs of the replicas, preferred leader first.
        BrokerIds      broker_ids:      [int32], entity(brokerId);
    }
    /// A config entry.
    struct CreatableTopicConfig, CreatableTopicConfigView {
        /// The config name, such as `retention.ms`.
        Name  name:  string, map_key;
        /// The config value, as text; null is rejected.
        Value value: string nullable, secret(ConfigValue);
    }
}

message! {
    /// The result of creating the topics; since version 5, with their configs (KIP-525).
    response CreateTopicsResponse, CreateTopicsResponseView, CreateTopicsResponseEvent:
        key 19, versions 0..=7, flexible 5.. {
        /// Throttle time in milliseconds; 0 if no quota was exceeded.
        ThrottleTimeMs throttle_time_ms: int32 @(2..), ignorable;
        /// The result for each topic.
        Topics         topics:           [CreatableTopicResult, CreatableTopicResultView];
    }
    /// The result for a topic.
    struct CreatableTopicResult, CreatableTopicResultView {
        /// The topic name.
        Name              name:               string, map_key, entity(topicName);
        /// The topic ID (KIP-516).
        TopicId           topic_id:           uuid @(7..), replaced_by(name), our_entity(topicId);
        /// The error for this topic.
        ErrorCode         error_code:         error_code;
        /// The error as text; null if there is none.
        ErrorMessage      error_message:      string nullable @(1..), ignorable, our_entity(errorMessage);
        /// The number of partitions; -1 if the client may not see it (KIP-525).
        NumPartitions     num_partitions:     int32 @(5..) = -1, ignorable;
        /// The replication factor; -1 if the client may not see it (KIP-525).
        ReplicationFactor replication_factor: int16 @(5..) = -1, ignorable;
        /// All configs, including defaults; null if the client may not see them (KIP-525).
        Configs           configs:
            [CreatableTopicConfigs, CreatableTopicConfigsView] nullable @(5..), ignorable;
    } tagged {
        /// The error for the configs; the topic itself was created (KIP-525).
        0 => TopicConfigErrorCode topic_config_error_code: error_code @(5..), ignorable;
    }
    /// A config entry.
    struct CreatableTopicConfigs, CreatableTopicConfigsView {
        /// The config name, such as `retention.ms`.
        Name         name:          string;
        /// The config value, as text; null if sensitive.
        Value        value:         string nullable, secret(ConfigValue);
        /// Whether the config is read-only while the broker runs.
        ReadOnly     read_only:     bool;
        /// 1 topic, 2 broker, 3 all brokers, 4 server properties file, 5 built-in default, 6 broker logger, 7 client
        /// metrics, 8 group; 0 or -1 if unknown (KIP-226).
        ConfigSource config_source: int8 = -1, ignorable;
        /// Whether the config is sensitive, such as a password.
        IsSensitive  is_sensitive:  bool;
    }
}
