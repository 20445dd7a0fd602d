//! FetchSnapshot: reads a snapshot of the metadata log in chunks (KIP-630).

message! {
    /// Fetches a chunk of a metadata log snapshot, after a Fetch response has named the snapshot (KIP-630).
    request FetchSnapshotRequest, FetchSnapshotRequestView, FetchSnapshotRequestEvent:
        key 59, versions 0..=1, flexible 0.., listeners controller {
        /// Node ID of the replica; -1 if it has none.
        ReplicaId replica_id: int32 = -1, entity(brokerId);
        /// Maximum bytes to return, over all snapshots.
        MaxBytes  max_bytes:  int32 = i32::MAX;
        /// The topics: only `__cluster_metadata`.
        Topics    topics:     [RequestTopicSnapshot, RequestTopicSnapshotView];
    } tagged {
        /// The cluster ID; null to skip the check.
        0 => ClusterId cluster_id: string nullable = null, our_entity(clusterId);
    }
    /// A topic.
    struct RequestTopicSnapshot, RequestTopicSnapshotView named TopicSnapshot {
        /// The topic name.
        Name       name:       string, entity(topicName);
        /// The partitions.
        Partitions partitions: [RequestPartitionSnapshot, RequestPartitionSnapshotView];
    }
    /// A partition, with the snapshot to fetch.
    struct RequestPartitionSnapshot, RequestPartitionSnapshotView named PartitionSnapshot {
        /// The partition index.
        Partition          partition:            int32;
        /// Leader epoch known to the replica; -1 if unknown.
        CurrentLeaderEpoch current_leader_epoch: int32;
        /// The snapshot ID.
        SnapshotId         snapshot_id:          (SnapshotId, SnapshotIdView);
        /// Position in the snapshot to fetch from, in bytes.
        Position           position:             int64;
    } tagged {
        /// The replica's directory ID (KIP-853).
        0 => ReplicaDirectoryId replica_directory_id: uuid @(1..), ignorable;
    }
    uses SnapshotId, SnapshotIdView;
}

message! {
    /// A chunk of a metadata log snapshot.
    response FetchSnapshotResponse, FetchSnapshotResponseView, FetchSnapshotResponseEvent:
        key 59, versions 0..=1, flexible 0.. {
        /// Throttle time in milliseconds; 0 if no quota was exceeded.
        ThrottleTimeMs throttle_time_ms: int32, ignorable;
        /// The error for the whole request.
        ErrorCode      error_code:       error_code;
        /// The topics: only `__cluster_metadata`.
        Topics         topics:           [ResponseTopicSnapshot, ResponseTopicSnapshotView];
    } tagged {
        /// Addresses of the nodes in `current_leader` (KIP-853).
        0 => NodeEndpoints node_endpoints: [NodeEndpoint, NodeEndpointView] @(1..);
    }
    /// A topic.
    struct ResponseTopicSnapshot, ResponseTopicSnapshotView named TopicSnapshot {
        /// The topic name.
        Name       name:       string, entity(topicName);
        /// The partitions.
        Partitions partitions: [ResponsePartitionSnapshot, ResponsePartitionSnapshotView];
    }
    /// A partition, with a chunk of its snapshot.
    struct ResponsePartitionSnapshot, ResponsePartitionSnapshotView named PartitionSnapshot {
        /// The partition index.
        Index            index:             int32;
        /// The error for this partition.
        ErrorCode        error_code:        error_code;
        /// The snapshot ID.
        SnapshotId       snapshot_id:       (SnapshotId, SnapshotIdView);
        /// Size of the whole snapshot in bytes.
        Size             size:              int64;
        /// Position of the chunk in the snapshot, in bytes.
        Position         position:          int64;
        /// The chunk of the snapshot. It is declared as bytes, because it may start and end inside a batch.
        UnalignedRecords unaligned_records: bytes, secret(MetadataLog);
    } tagged {
        /// The current leader, if not this node.
        0 => CurrentLeader current_leader: (LeaderIdAndEpoch, LeaderIdAndEpochView);
    }
    /// The leader of a partition.
    struct LeaderIdAndEpoch, LeaderIdAndEpochView {
        /// Node ID of the leader; -1 if unknown.
        LeaderId    leader_id:    int32, entity(brokerId);
        /// The leader epoch.
        LeaderEpoch leader_epoch: int32;
    }
    /// The address of a node.
    struct NodeEndpoint, NodeEndpointView {
        /// The node ID.
        NodeId node_id: int32, map_key, entity(brokerId);
        /// The host name.
        Host   host:    string, our_entity(host);
        /// The port.
        Port   port:    uint16, our_entity(port);
    }
    uses SnapshotId, SnapshotIdView;
}

shared! {
    /// The ID of a metadata log snapshot.
    struct SnapshotId, SnapshotIdView {
        /// The offset after the last record in the snapshot.
        EndOffset end_offset: int64;
        /// Leader epoch of the last record in the snapshot.
        Epoch     epoch:      int32;
    }
}
