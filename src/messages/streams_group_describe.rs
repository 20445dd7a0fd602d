//! StreamsGroupDescribe: describes streams groups, with their members and tasks (KIP-1071).

message! {
    /// Describes streams groups, which are Kafka Streams applications (KIP-1071).
    request StreamsGroupDescribeRequest, StreamsGroupDescribeRequestView, StreamsGroupDescribeRequestEvent:
        key 89, versions 0..=1, flexible 0.., listeners broker {
        /// The group IDs.
        GroupIds                    group_ids:                     [string], entity(groupId);
        /// Whether to return the client's allowed operations (KIP-430).
        IncludeAuthorizedOperations include_authorized_operations: bool;
        /// Whether to return all processing nodes of the topology, if the broker stores them (KIP-1331).
        IncludeTopologyDescription  include_topology_description:  bool @(1..);
    }
}

message! {
    /// Streams groups with their members and tasks. Version 1 adds the topology description (KIP-1331) and the assignor
    /// (KIP-1357).
    response StreamsGroupDescribeResponse, StreamsGroupDescribeResponseView, StreamsGroupDescribeResponseEvent:
        key 89, versions 0..=1, flexible 0.. {
        /// Throttle time in milliseconds; 0 if no quota was exceeded.
        ThrottleTimeMs throttle_time_ms: int32;
        /// The groups.
        Groups         groups:           [DescribedGroup, DescribedGroupView];
    }
    /// A group.
    struct DescribedGroup, DescribedGroupView {
        /// The error for this group.
        ErrorCode                 error_code:                  error_code;
        /// The error as text; null if there is none.
        ErrorMessage              error_message:               string nullable = null, our_entity(errorMessage);
        /// The group ID.
        GroupId                   group_id:                    string, entity(groupId);
        /// The group state: `Empty`, `NotReady`, `Assigning`, `Reconciling`, `Stable` or `Dead`.
        GroupState                group_state:                 string;
        /// The group epoch; incremented when a new assignment is needed.
        GroupEpoch                group_epoch:                 int32;
        /// Group epoch of the target assignment; lower than `group_epoch` while a new one is pending.
        AssignmentEpoch           assignment_epoch:            int32;
        /// The subtopologies and their topics; null if unknown.
        Topology                  topology:                    (Topology, TopologyView) nullable = null;
        /// The members.
        Members                   members:                     [Member, MemberView];
        /// Bit field of the client's allowed operations (KIP-430); `i32::MIN` if not requested.
        AuthorizedOperations      authorized_operations:       int32 = i32::MIN;
        /// The topology with all processing nodes; null unless `topology_description_status` is 3 (KIP-1331).
        TopologyDescription       topology_description:
            (TopologyDescription, TopologyDescriptionView) nullable @(1..) = null;
        /// 0 not requested, 1 not stored, 2 could not be read, 3 returned (KIP-1331).
        TopologyDescriptionStatus topology_description_status: int8 @(1..);
        /// Name of the assignor for the next assignment; null on error (KIP-1357).
        AssignorName              assignor_name:               string nullable @(1..) = null, ignorable;
    }
    /// The subtopologies of an application and their topics, without processing nodes.
    struct Topology, TopologyView {
        /// The topology epoch; a changed topology has a higher one.
        Epoch         epoch:         int32;
        /// The subtopologies; null if not yet known.
        Subtopologies subtopologies: [Subtopology, SubtopologyView] nullable = null;
    }
    /// A subtopology: a part of the topology whose tasks are independent of all others.
    struct Subtopology, SubtopologyView {
        /// The subtopology ID.
        SubtopologyId           subtopology_id:            string;
        /// Source topics from outside the application.
        SourceTopics            source_topics:             [string], entity(topicName);
        /// Repartition topics that the subtopology writes to.
        RepartitionSinkTopics   repartition_sink_topics:   [string], entity(topicName);
        /// Changelog topics of the state stores.
        StateChangelogTopics    state_changelog_topics:    [TopicInfo, TopicInfoView];
        /// Repartition topics that the subtopology reads from.
        RepartitionSourceTopics repartition_source_topics: [TopicInfo, TopicInfoView];
    }
    /// An internal topic of the application.
    struct TopicInfo, TopicInfoView {
        /// The topic name.
        Name              name:               string, entity(topicName);
        /// The number of partitions; 0 if not yet decided.
        Partitions        partitions:         int32;
        /// The replication factor; 0 for the broker's default.
        ReplicationFactor replication_factor: int16;
        /// Topic configs to set when creating the topic.
        TopicConfigs      topic_configs:      [KeyValue, KeyValueView];
    }
    /// A topic config or a client tag.
    struct KeyValue, KeyValueView {
        /// The name.
        Key   key:   string;
        /// The value.
        Value value: string, secret(ConfigValue);
    }
    /// A member.
    struct Member, MemberView {
        /// The member ID.
        MemberId         member_id:         string;
        /// The member epoch.
        MemberEpoch      member_epoch:      int32;
        /// Group instance ID of a static member; null for a dynamic one (KIP-345).
        InstanceId       instance_id:       string nullable = null;
        /// The rack; null if unknown.
        RackId           rack_id:           string nullable = null;
        /// The client ID of the member.
        ClientId         client_id:         string;
        /// The host that the member connects from.
        ClientHost       client_host:       string;
        /// The member's topology epoch, which may be behind the group's.
        TopologyEpoch    topology_epoch:    int32;
        /// ID of the client process, shared by all of its stream threads.
        ProcessId        process_id:        string;
        /// Address for interactive queries; null if there is none.
        UserEndpoint     user_endpoint:     (Endpoint, EndpointView) nullable = null;
        /// Client tags, such as the zone, by which standby tasks are spread (KIP-708).
        ClientTags       client_tags:       [KeyValue, KeyValueView];
        /// Changelog offsets that the tasks have restored, as last reported.
        TaskOffsets      task_offsets:      [TaskOffset, TaskOffsetView];
        /// End offsets of the tasks' changelogs, as last reported.
        TaskEndOffsets   task_end_offsets:  [TaskOffset, TaskOffsetView];
        /// The member's current assignment.
        Assignment       assignment:        (Assignment, AssignmentView);
        /// The member's target assignment.
        TargetAssignment target_assignment: (Assignment, AssignmentView);
        /// Whether the member still uses the classic protocol.
        IsClassic        is_classic:        bool;
    }
    /// The address of an application instance.
    struct Endpoint, EndpointView {
        /// The host name.
        Host host: string;
        /// The port.
        Port port: uint16;
    }
    /// A changelog position of a task.
    struct TaskOffset, TaskOffsetView {
        /// The subtopology ID.
        SubtopologyId subtopology_id: string;
        /// The partition index.
        Partition     partition:      int32;
        /// Sum of the offsets in all changelogs of the task.
        Offset        offset:         int64;
    }
    /// The tasks of a member.
    struct Assignment, AssignmentView {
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
    /// A topology with all of its processing nodes.
    struct TopologyDescription, TopologyDescriptionView {
        /// The subtopologies.
        Subtopologies subtopologies: [TopologyDescriptionSubtopology, TopologyDescriptionSubtopologyView];
        /// The global state stores, which every instance holds in full.
        GlobalStores  global_stores: [TopologyDescriptionGlobalStore, TopologyDescriptionGlobalStoreView];
    }
    /// A subtopology: a set of connected nodes.
    struct TopologyDescriptionSubtopology, TopologyDescriptionSubtopologyView {
        /// The subtopology ID.
        SubtopologyId subtopology_id: string;
        /// The nodes.
        Nodes         nodes:          [TopologyDescriptionNode, TopologyDescriptionNodeView];
    }
    /// A processing node.
    struct TopologyDescriptionNode, TopologyDescriptionNodeView {
        /// The node name, unique in the topology.
        Name         name:          string;
        /// 1 source, 2 processor, 3 sink.
        NodeType     node_type:     int8;
        /// Topics that a source node reads.
        SourceTopics source_topics: [string], entity(topicName);
        /// Topic that a sink node writes to; null if it is chosen for each record.
        SinkTopic    sink_topic:    string nullable = null, entity(topicName);
        /// State stores that a processor node uses.
        Stores       stores:        [string];
        /// Names of the downstream nodes. Upstream links follow from these.
        Successors   successors:    [string];
    }
    /// A global state store, as the two nodes that fill it.
    struct TopologyDescriptionGlobalStore, TopologyDescriptionGlobalStoreView {
        /// The source node that reads the store's topic.
        Source    source:    (TopologyDescriptionNode, TopologyDescriptionNodeView);
        /// The processor node that writes to the store.
        Processor processor: (TopologyDescriptionNode, TopologyDescriptionNodeView);
    }
}
