//! LeaderAndIsr: assigns replicas and leaders to a broker; removed with ZooKeeper in Kafka 4.0.

message! {
    /// Tells a broker which partitions it hosts and who leads them. Only clusters with ZooKeeper use it. Version 2
    /// groups the partitions by topic; version 5 adds topic IDs (KIP-516).
    request LeaderAndIsrRequest, LeaderAndIsrRequestView, LeaderAndIsrRequestEvent:
        key 4, versions 0..=7, flexible 4.. {
        /// Node ID of the controller.
        ControllerId             controller_id:              int32, our_entity(brokerId);
        /// Whether the sender is a KRaft controller, during a migration from ZooKeeper (KIP-866).
        isKRaftController        is_kraft_controller:        bool @(7..);
        /// The controller epoch; older ones are rejected.
        ControllerEpoch          controller_epoch:           int32;
        /// The broker epoch, which reveals requests from before a restart; -1 if unknown (KIP-380).
        BrokerEpoch              broker_epoch:               int64 @(2..) = -1, ignorable;
        /// 0 unknown, 1 changed partitions only, 2 all partitions of the broker (KIP-516).
        Type                     type_:                      int8 @(5..);
        /// The partitions, each with its topic name.
        UngroupedPartitionStates ungrouped_partition_states:
            [LeaderAndIsrPartitionState, LeaderAndIsrPartitionStateView] @(..=1);
        /// The partitions by topic.
        TopicStates              topic_states:
            [LeaderAndIsrTopicState, LeaderAndIsrTopicStateView] @(2..);
        /// Addresses of the partition leaders.
        LiveLeaders              live_leaders:               [LeaderAndIsrLiveLeader, LeaderAndIsrLiveLeaderView];
    }
    /// The state of a partition.
    struct LeaderAndIsrPartitionState, LeaderAndIsrPartitionStateView {
        /// The topic name; moved to `topic_states` in version 2.
        TopicName           topic_name:            string @(..=1), ignorable, our_entity(topicName);
        /// The partition index.
        PartitionIndex      partition_index:       int32;
        /// Epoch of the controller that decided this state.
        ControllerEpoch     controller_epoch:      int32;
        /// Broker ID of the leader; -1 if there is none, -2 if the partition is being deleted.
        Leader              leader:                int32, our_entity(brokerId);
        /// The leader epoch.
        LeaderEpoch         leader_epoch:          int32;
        /// Broker IDs of the in-sync replicas.
        Isr                 isr:                   [int32], our_entity(brokerId);
        /// The partition epoch; with ZooKeeper, the version of the partition's znode.
        PartitionEpoch      partition_epoch:       int32;
        /// Broker IDs of the replicas.
        Replicas            replicas:              [int32], our_entity(brokerId);
        /// Broker IDs of the replicas being added (KIP-455).
        AddingReplicas      adding_replicas:       [int32] @(3..), ignorable, our_entity(brokerId);
        /// Broker IDs of the replicas being removed (KIP-455).
        RemovingReplicas    removing_replicas:     [int32] @(3..), ignorable, our_entity(brokerId);
        /// Whether the replica is new, so that it may be created while a log directory is offline (KIP-112).
        IsNew               is_new:                bool @(1..), ignorable;
        /// 0 recovered, 1 recovering from an unclean leader election (KIP-704).
        LeaderRecoveryState leader_recovery_state: int8 @(6..);
    }
    /// A topic.
    struct LeaderAndIsrTopicState, LeaderAndIsrTopicStateView {
        /// The topic name.
        TopicName       topic_name:       string, our_entity(topicName);
        /// The topic ID (KIP-516).
        TopicId         topic_id:         uuid @(5..), replaced_by(topic_name), our_entity(topicId);
        /// The partitions.
        PartitionStates partition_states: [LeaderAndIsrPartitionState, LeaderAndIsrPartitionStateView];
    }
    /// The address of a leader.
    struct LeaderAndIsrLiveLeader, LeaderAndIsrLiveLeaderView {
        /// The broker ID.
        BrokerId broker_id: int32, our_entity(brokerId);
        /// The host name.
        HostName host_name: string, our_entity(host);
        /// The port.
        Port     port:      int32, our_entity(port);
    }
}

message! {
    /// The result of changing replicas and leaders.
    response LeaderAndIsrResponse, LeaderAndIsrResponseView, LeaderAndIsrResponseEvent:
        key 4, versions 0..=7, flexible 4.. {
        /// The error for the whole request.
        ErrorCode       error_code:       error_code;
        /// The result for each partition, with its topic name.
        PartitionErrors partition_errors: [LeaderAndIsrPartitionError, LeaderAndIsrPartitionErrorView] @(..=4);
        /// The result for each topic.
        Topics          topics:           [LeaderAndIsrTopicError, LeaderAndIsrTopicErrorView] @(5..);
    }
    /// The result for a partition.
    struct LeaderAndIsrPartitionError, LeaderAndIsrPartitionErrorView {
        /// The topic name; replaced by the topic ID in version 5.
        TopicName      topic_name:      string @(..=4), ignorable, our_entity(topicName);
        /// The partition index.
        PartitionIndex partition_index: int32;
        /// The error for this partition.
        ErrorCode      error_code:      error_code;
    }
    /// The result for a topic.
    struct LeaderAndIsrTopicError, LeaderAndIsrTopicErrorView {
        /// The topic ID (KIP-516).
        TopicId         topic_id:         uuid, map_key, our_entity(topicId);
        /// The result for each partition.
        PartitionErrors partition_errors: [LeaderAndIsrPartitionError, LeaderAndIsrPartitionErrorView];
    }
}
