//! Records of streams groups in the topic `__consumer_offsets` (KIP-1071). `storage::consumer_offsets` decodes them.

#![cfg_attr(docsrs, doc(cfg(feature = "storage")))]

message! {
    /// The key of a streams group's epoch.
    data StreamsGroupMetadataKey, StreamsGroupMetadataKeyView, StreamsGroupMetadataKeyEvent:
        versions 0..=0, flexible none {
        /// The group ID.
        GroupId group_id: string, our_entity(groupId);
    }
}

message! {
    /// The epoch of a streams group, and what its assignment was computed from.
    data StreamsGroupMetadataValue, StreamsGroupMetadataValueView, StreamsGroupMetadataValueEvent:
        versions 0..=0, flexible 0.. {
        /// The group epoch.
        Epoch        epoch:         int32;
        /// Hash of the subscribed topics' metadata, to detect changes; 0 if there are none (KIP-1101).
        MetadataHash metadata_hash: int64;
    } tagged {
        /// Topology epoch that was validated against the existing topics; -1 if there is none.
        0 => ValidatedTopologyEpoch         validated_topology_epoch:          int32 = -1;
        /// Assignor configs of the last assignment; null if unknown.
        1 => LastAssignmentConfigs          last_assignment_configs:           [LastAssignmentConfig, LastAssignmentConfigView] nullable;
        /// Topology epoch of the stored description; -1 if there is none, -2 if an update was interrupted.
        2 => StoredDescriptionTopologyEpoch stored_description_topology_epoch: int32 = -1;
        /// Topology epoch of a description that could not be stored; -1 if there is none.
        3 => FailedDescriptionTopologyEpoch failed_description_topology_epoch: int32 = -1;
    }
    /// An assignor config.
    struct LastAssignmentConfig, LastAssignmentConfigView {
        /// The name.
        Key   key:   string;
        /// The value.
        Value value: string, secret(ConfigValue);
    }
}

message! {
    /// The key of a streams group member's metadata.
    data StreamsGroupMemberMetadataKey, StreamsGroupMemberMetadataKeyView, StreamsGroupMemberMetadataKeyEvent:
        versions 0..=0, flexible none {
        /// The group ID.
        GroupId  group_id:  string, our_entity(groupId);
        /// The member ID.
        MemberId member_id: string;
    }
}

message! {
    /// The client, rack and topology epoch of a streams group member.
    data StreamsGroupMemberMetadataValue, StreamsGroupMemberMetadataValueView, StreamsGroupMemberMetadataValueEvent:
        versions 0..=0, flexible 0.. {
        /// Group instance ID of a static member; null for a dynamic one (KIP-345).
        InstanceId         instance_id:          string nullable;
        /// The rack; null if unknown.
        RackId             rack_id:              string nullable;
        /// The client ID of the member.
        ClientId           client_id:            string;
        /// The host that the member connects from.
        ClientHost         client_host:          string;
        /// The rebalance timeout in milliseconds, for revoking tasks; -1 if unknown.
        RebalanceTimeoutMs rebalance_timeout_ms: int32 = -1;
        /// The member's topology epoch.
        TopologyEpoch      topology_epoch:       int32;
        /// ID of the client process, shared by all of its stream threads.
        ProcessId          process_id:           string;
        /// Address for interactive queries; null if there is none.
        UserEndpoint       user_endpoint:        (Endpoint, EndpointView) nullable = null;
        /// Client tags, by which standby tasks are spread.
        ClientTags         client_tags:          [KeyValue, KeyValueView];
    }
    /// The address of a member for interactive queries.
    struct Endpoint, EndpointView {
        /// The host name.
        Host host: string;
        /// The port.
        Port port: uint16;
    }
    /// A client tag.
    struct KeyValue, KeyValueView {
        /// The name.
        Key   key:   string;
        /// The value.
        Value value: string, secret(ConfigValue);
    }
}

message! {
    /// The key of a streams group's target assignment epoch.
    data StreamsGroupTargetAssignmentMetadataKey, StreamsGroupTargetAssignmentMetadataKeyView,
        StreamsGroupTargetAssignmentMetadataKeyEvent:
        versions 0..=0, flexible none {
        /// The group ID.
        GroupId group_id: string, our_entity(groupId);
    }
}

message! {
    /// The group epoch of a streams group's target assignment.
    data StreamsGroupTargetAssignmentMetadataValue, StreamsGroupTargetAssignmentMetadataValueView,
        StreamsGroupTargetAssignmentMetadataValueEvent:
        versions 0..=0, flexible 0.. {
        /// Group epoch of the target assignment.
        AssignmentEpoch assignment_epoch: int32;
    } tagged {
        /// When the assignment was computed, in milliseconds since 1970; 0 if unknown (KIP-1263).
        0 => AssignmentTimestamp assignment_timestamp: int64, ignorable;
    }
}

message! {
    /// The key of a streams group member's target assignment.
    data StreamsGroupTargetAssignmentMemberKey, StreamsGroupTargetAssignmentMemberKeyView,
        StreamsGroupTargetAssignmentMemberKeyEvent:
        versions 0..=0, flexible none {
        /// The group ID.
        GroupId  group_id:  string, our_entity(groupId);
        /// The member ID.
        MemberId member_id: string;
    }
}

message! {
    /// The target assignment of a streams group member.
    data StreamsGroupTargetAssignmentMemberValue, StreamsGroupTargetAssignmentMemberValueView,
        StreamsGroupTargetAssignmentMemberValueEvent:
        versions 0..=0, flexible 0.. {
        /// Active tasks, which process records.
        ActiveTasks  active_tasks:  [TaskIds, TaskIdsView];
        /// Standby tasks, which keep a copy of the state.
        StandbyTasks standby_tasks: [TaskIds, TaskIdsView];
        /// Warm-up tasks, which restore state before becoming active.
        WarmupTasks  warmup_tasks:  [TaskIds, TaskIdsView];
    }
    /// Tasks of a subtopology.
    struct TaskIds, TaskIdsView {
        /// The subtopology ID.
        SubtopologyId subtopology_id: string;
        /// The partition indexes; each is one task.
        Partitions    partitions:     [int32];
    }
}

message! {
    /// The key of a streams group member's current assignment.
    data StreamsGroupCurrentMemberAssignmentKey, StreamsGroupCurrentMemberAssignmentKeyView,
        StreamsGroupCurrentMemberAssignmentKeyEvent:
        versions 0..=0, flexible none {
        /// The group ID.
        GroupId  group_id:  string, our_entity(groupId);
        /// The member ID.
        MemberId member_id: string;
    }
}

message! {
    /// The current assignment of a streams group member, with the tasks that it must still revoke.
    data StreamsGroupCurrentMemberAssignmentValue, StreamsGroupCurrentMemberAssignmentValueView,
        StreamsGroupCurrentMemberAssignmentValueEvent:
        versions 0..=0, flexible 0.. {
        /// The member epoch.
        MemberEpoch                   member_epoch:                     int32;
        /// The previous member epoch.
        PreviousMemberEpoch           previous_member_epoch:            int32;
        /// 0 stable, 1 must revoke tasks, 2 waits for tasks that other members must revoke.
        State                         state:                            int8;
        /// Active tasks, which process records.
        ActiveTasks                   active_tasks:                     [CurrentTaskIds, CurrentTaskIdsView];
        /// Standby tasks, which keep a copy of the state.
        StandbyTasks                  standby_tasks:                    [CurrentTaskIds, CurrentTaskIdsView];
        /// Warm-up tasks, which restore state before becoming active.
        WarmupTasks                   warmup_tasks:                     [CurrentTaskIds, CurrentTaskIdsView];
        /// Active tasks that the member must still revoke.
        ActiveTasksPendingRevocation  active_tasks_pending_revocation:  [CurrentTaskIds, CurrentTaskIdsView];
        /// Standby tasks that the member must still revoke.
        StandbyTasksPendingRevocation standby_tasks_pending_revocation: [CurrentTaskIds, CurrentTaskIdsView];
        /// Warm-up tasks that the member must still revoke.
        WarmupTasksPendingRevocation  warmup_tasks_pending_revocation:  [CurrentTaskIds, CurrentTaskIdsView];
    }
    /// Tasks of a subtopology, and when the member got them.
    struct CurrentTaskIds, CurrentTaskIdsView named TaskIds {
        /// The subtopology ID.
        SubtopologyId subtopology_id: string;
        /// The partition indexes; each is one task.
        Partitions    partitions:     [int32];
    } tagged {
        /// Member epochs in which the tasks were assigned, in the order of `partitions`; null if unknown.
        0 => AssignmentEpochs assignment_epochs: [int32] nullable;
    }
}

message! {
    /// The key of a streams group's topology.
    data StreamsGroupTopologyKey, StreamsGroupTopologyKeyView, StreamsGroupTopologyKeyEvent:
        versions 0..=0, flexible none {
        /// The group ID.
        GroupId group_id: string, our_entity(groupId);
    }
}

message! {
    /// The topology of a streams group, as sent by its members.
    data StreamsGroupTopologyValue, StreamsGroupTopologyValueView, StreamsGroupTopologyValueEvent:
        versions 0..=0, flexible 0.. {
        /// The topology epoch.
        Epoch         epoch:         int32;
        /// The subtopologies.
        Subtopologies subtopologies: [Subtopology, SubtopologyView];
    }
    /// A subtopology: a part of the topology whose tasks are independent of all others.
    struct Subtopology, SubtopologyView {
        /// The subtopology ID.
        SubtopologyId           subtopology_id:            string;
        /// Source topics from outside the application.
        SourceTopics            source_topics:             [string], our_entity(topicName);
        /// Source topics from outside the application, by regular expression.
        SourceTopicRegex        source_topic_regex:        [string], our_entity(topicPattern);
        /// Changelog topics of the state stores.
        StateChangelogTopics    state_changelog_topics:    [TopicInfo, TopicInfoView];
        /// Repartition topics that the subtopology writes to.
        RepartitionSinkTopics   repartition_sink_topics:   [string], our_entity(topicName);
        /// Repartition topics that the subtopology reads from.
        RepartitionSourceTopics repartition_source_topics: [TopicInfo, TopicInfoView];
        /// Source topics that must have the same number of partitions.
        CopartitionGroups       copartition_groups:        [CopartitionGroup, CopartitionGroupView];
    }
    /// An internal topic of the application.
    struct TopicInfo, TopicInfoView {
        /// The topic name.
        Name              name:               string, our_entity(topicName);
        /// The number of partitions; 0 if not yet decided.
        Partitions        partitions:         int32;
        /// The replication factor; 0 for the broker's default.
        ReplicationFactor replication_factor: int16;
        /// Topic configs to set when creating the topic.
        TopicConfigs      topic_configs:      [TopicConfig, TopicConfigView];
    }
    /// A topic config.
    struct TopicConfig, TopicConfigView {
        /// The name.
        key   key:   string;
        /// The value.
        value value: string, secret(ConfigValue);
    }
    /// Source topics that must have the same number of partitions because they are joined, as indexes into the
    /// subtopology's lists.
    struct CopartitionGroup, CopartitionGroupView {
        /// Indexes into the subtopology's `source_topics`, from 0.
        SourceTopics            source_topics:             [int16];
        /// Indexes into the subtopology's `source_topic_regex`, from 0.
        SourceTopicRegex        source_topic_regex:        [int16];
        /// Indexes into the subtopology's `repartition_source_topics`, from 0.
        RepartitionSourceTopics repartition_source_topics: [int16];
    }
}
