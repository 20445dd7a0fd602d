//! OffsetFetch: reads the committed offsets of consumer groups.
//!
//! An [`OffsetFetchResponseView`] borrows from the response's body. Its fields differ between versions, so read it with
//! [`committed_offsets`](OffsetFetchResponseView::committed_offsets):
//!
//! ```
//! use kafka_view::Decode;
//! use kafka_view::messages::offset_fetch::{CommittedOffset, OffsetFetchResponseView};
//!
//! # let body = b"\0\0\0\0\x02\x02g\x02\x02t\x02\0\0\0\x05\0\0\0\0\0\0\0\x2a\0\0\0\x01\x01\0\0\0\0\0\0\0\0";
//! let response = OffsetFetchResponseView::decode(body, 9)?;
//! for committed in response.committed_offsets() {
//!     match committed {
//!         Ok(CommittedOffset { partition_index, offset, .. }) => match offset {
//!             Ok(Some(offset)) => println!("partition {partition_index} resumes at {offset}"),
//!             Ok(None) => println!("partition {partition_index} has no offset"),
//!             // An offset may exist, so do not reset the position.
//!             Err(error) => eprintln!("{error}"),
//!         },
//!         Err(error) => eprintln!("{error}"), // the request or one group has failed
//!     }
//! }
//! # Ok::<(), kafka_view::DecodeError>(())
//! ```
//!
//! [`NOTES`] has the version history, and the errors with what a client should do about each.
//!
//! A server should respond with [`OffsetFetchRequestView::answer`], because the versions report a group's error in three
//! different places.

mod answer;

pub use answer::{OffsetFetchAnswer, TopicsWriter};

use crate::message::{MessageStruct as _, is_identified};
use crate::schema::api_notes;
use crate::wire::Search;
use crate::{Array, ArrayIter, BrokerError, ErrorScope, Items, Str, Uuid};

// src/message.rs explains the grammar of these declarations.
message! {
    /// Reads the committed offsets of consumer groups: of one up to version 7, of several since version 8 (KIP-709).
    request OffsetFetchRequest, OffsetFetchRequestView, OffsetFetchRequestEvent:
        key 9, versions 0..=10, flexible 6.., listeners broker; topics identified_in {
        /// The group ID.
        GroupId       group_id:       string @(..=7), entity(groupId);
        /// The topics; null for all topics with committed offsets.
        Topics        topics:         [OffsetFetchRequestTopic, OffsetFetchRequestTopicView] nullable(2..=7) @(..=7),
            preset(None);
        /// The groups.
        Groups        groups:         [OffsetFetchRequestGroup, OffsetFetchRequestGroupView] @(8..);
        /// Whether to return a retriable error, not an offset, while a transaction is committing offsets (KIP-447).
        RequireStable require_stable: bool @(7..);
    }
    /// A topic, up to version 7.
    struct OffsetFetchRequestTopic, OffsetFetchRequestTopicView {
        /// The topic name.
        Name             name:              string, entity(topicName);
        /// The partition indexes.
        PartitionIndexes partition_indexes: [int32];
    }
    /// A group, from version 8.
    struct OffsetFetchRequestGroup, OffsetFetchRequestGroupView; search matches {
        /// The group ID.
        GroupId     group_id:     string, entity(groupId);
        /// The member ID; null with the classic protocol (KIP-848).
        MemberId    member_id:    string nullable @(9..) = null, ignorable;
        /// The member epoch; -1 with the classic protocol (KIP-848).
        MemberEpoch member_epoch: int32 @(9..) = -1, ignorable;
        /// The topics; null for all topics with committed offsets.
        Topics      topics:       [OffsetFetchRequestTopics, OffsetFetchRequestTopicsView] nullable, preset(None);
    }
    /// A topic, from version 8.
    struct OffsetFetchRequestTopics, OffsetFetchRequestTopicsView; search matches {
        /// The topic name; replaced by the topic ID in version 10.
        Name             name:              string @(..=9), replaced_by(topic_id), entity(topicName);
        /// The topic ID (KIP-848).
        TopicId          topic_id:          uuid @(10..), replaced_by(name), our_entity(topicId);
        /// The partition indexes.
        PartitionIndexes partition_indexes: [int32];
    }
}

message! {
    /// The committed offsets of consumer groups.
    response OffsetFetchResponse, OffsetFetchResponseView, OffsetFetchResponseEvent:
        key 9, versions 0..=10, flexible 6.. {
        /// Throttle time in milliseconds; 0 if no quota was exceeded.
        ThrottleTimeMs throttle_time_ms: int32 @(3..), ignorable;
        /// The result for each topic.
        Topics         topics:           [OffsetFetchResponseTopic, OffsetFetchResponseTopicView] @(..=7);
        /// The error for the whole request.
        ErrorCode      error_code:       error_code @(2..=7), repeated_in(topics, groups);
        /// The result for each group.
        Groups         groups:           [OffsetFetchResponseGroup, OffsetFetchResponseGroupView] @(8..);
    }
    /// The result for a topic, up to version 7.
    struct OffsetFetchResponseTopic, OffsetFetchResponseTopicView; search matches {
        /// The topic name.
        Name       name:       string, entity(topicName);
        /// The result for each partition.
        Partitions partitions: [OffsetFetchResponsePartition, OffsetFetchResponsePartitionView];
    }
    /// The result for a partition, up to version 7.
    struct OffsetFetchResponsePartition, OffsetFetchResponsePartitionView; search matches {
        /// The partition index.
        PartitionIndex       partition_index:        int32;
        /// Offset of the next record to consume; -1 if none was committed.
        CommittedOffset      committed_offset:       int64, preset(-1);
        /// Leader epoch of the last consumed record; -1 if unknown (KIP-320).
        CommittedLeaderEpoch committed_leader_epoch: int32 @(5..) = -1, ignorable;
        /// Metadata that the client stores with the offset.
        Metadata             metadata:               string nullable;
        /// The error for this partition.
        ErrorCode            error_code:             error_code;
    }
    /// The result for a group, from version 8.
    struct OffsetFetchResponseGroup, OffsetFetchResponseGroupView; search matches {
        /// The group ID.
        GroupId   group_id:   string, entity(groupId);
        /// The result for each topic.
        Topics    topics:     [OffsetFetchResponseTopics, OffsetFetchResponseTopicsView];
        /// The error for this group.
        ErrorCode error_code: error_code;
    }
    /// The result for a topic, from version 8.
    struct OffsetFetchResponseTopics, OffsetFetchResponseTopicsView {
        /// The topic name; replaced by the topic ID in version 10.
        Name       name:       string @(..=9), replaced_by(topic_id), entity(topicName);
        /// The topic ID (KIP-848).
        TopicId    topic_id:   uuid @(10..), replaced_by(name), our_entity(topicId);
        /// The result for each partition.
        Partitions partitions: [OffsetFetchResponsePartitions, OffsetFetchResponsePartitionsView];
    }
    /// The result for a partition, from version 8.
    struct OffsetFetchResponsePartitions, OffsetFetchResponsePartitionsView {
        /// The partition index.
        PartitionIndex       partition_index:        int32;
        /// Offset of the next record to consume; -1 if none was committed.
        CommittedOffset      committed_offset:       int64, preset(-1);
        /// Leader epoch of the last consumed record; -1 if unknown (KIP-320).
        CommittedLeaderEpoch committed_leader_epoch: int32 = -1, ignorable;
        /// Metadata that the client stores with the offset.
        Metadata             metadata:               string nullable;
        /// The error for this partition.
        ErrorCode            error_code:             error_code;
    }
}

impl<'a> OffsetFetchRequest<'a> {
    /// Asks for the offsets of groups. Needs version 8.
    ///
    /// It sets `require_stable`, so that a consumer does not resume from an offset that a transaction is replacing. A monitor
    /// should clear it, to get the last committed offset instead of `UNSTABLE_OFFSET_COMMIT`.
    #[must_use]
    pub fn new(groups: impl Into<Items<'a, OffsetFetchRequestGroup<'a>, OffsetFetchRequestGroupView<'a>>>) -> Self {
        Self { groups: groups.into(), require_stable: true, ..Default::default() }
    }

    /// Asks for the offsets of one group in a `version` up to 7, with `require_stable` if the version has it.
    ///
    /// `None` asks for all topics. Versions 0 and 1 cannot do that, so encoding fails there.
    #[must_use]
    pub fn single_group(
        group_id: impl Into<Str<'a>>,
        topics: Option<Items<'a, OffsetFetchRequestTopic<'a>, OffsetFetchRequestTopicView<'a>>>,
        version: i16,
    ) -> Self {
        Self { group_id: group_id.into(), topics, require_stable: version >= 7, ..Default::default() }
    }

    fn identified_in(&self, version: i16) -> bool {
        !self.groups.contains(Search::LostIn(version))
    }
}

impl OffsetFetchRequestTopics<'_> {
    #[inline]
    fn matches(&self, search: Search<'_>) -> bool {
        search.is_lost_unless(|version| is_identified(self.name, self.topic_id, version >= 10))
    }
}

impl<'a> OffsetFetchRequestGroup<'a> {
    /// Asks for the offsets of a group in these topics.
    #[must_use]
    pub fn new(
        group_id: impl Into<Str<'a>>,
        topics: impl Into<Items<'a, OffsetFetchRequestTopics<'a>, OffsetFetchRequestTopicsView<'a>>>,
    ) -> Self {
        Self { group_id: group_id.into(), topics: Some(topics.into()), ..Default::default() }
    }

    /// Asks for all offsets of a group.
    #[must_use]
    pub fn all_topics(group_id: impl Into<Str<'a>>) -> Self {
        Self { group_id: group_id.into(), ..Default::default() }
    }

    #[inline]
    fn matches(&self, search: Search<'_>) -> bool {
        match self.topics {
            Some(topics) => topics.contains(search),
            // The response would have only IDs, of topics that the client may not know.
            None => search.is_lost_unless(|version| version < 10),
        }
    }
}

impl OffsetFetchResponseTopic<'_> {
    #[inline]
    fn matches(&self, search: Search<'_>) -> bool {
        self.partitions.contains(search)
    }
}

impl OffsetFetchResponsePartition<'_> {
    #[inline]
    fn matches(&self, search: Search<'_>) -> bool {
        search.is_outcome(self.error_code)
    }
}

impl OffsetFetchResponseGroup<'_> {
    #[inline]
    fn matches(&self, search: Search<'_>) -> bool {
        search.is_outcome(self.error_code)
    }
}

impl<'a> OffsetFetchRequestView<'a> {
    /// Iterates over the groups that the request asks about, in any version. Up to version 7, there is exactly one.
    ///
    /// ```
    /// use kafka_view::{Decode, messages::offset_fetch::OffsetFetchRequestView};
    ///
    /// let version_1 = OffsetFetchRequestView::decode(b"\0\x01g\0\0\0\x01\0\x01t\0\0\0\x01\0\0\0\x07", 1)?;
    /// let version_8 = OffsetFetchRequestView::decode(b"\x02\x02g\x02\x02t\x02\0\0\0\x07\0\0\0\0", 8)?;
    /// for group in version_1.requested_groups().chain(version_8.requested_groups()) {
    ///     assert_eq!(group.group_id, "g");
    ///     let Some(topics) = group.topics() else { continue }; // asks for all topics
    ///     for topic in topics {
    ///         assert_eq!(topic.name, "t");
    ///         assert!(topic.partition_indexes.iter().eq([7]));
    ///     }
    /// }
    /// # Ok::<(), kafka_view::DecodeError>(())
    /// ```
    pub fn requested_groups(&self) -> impl Iterator<Item = RequestedGroup<'a>> + Clone + use<'a> {
        // An empty group ID is valid, and so is an empty list of groups. Only the version tells the two apart.
        let is_batched = self.groups.version() >= 8;
        let single = (!is_batched).then(|| RequestedGroup::single(self));
        single.into_iter().chain(self.groups.iter().map(RequestedGroup::batched))
    }
}

/// A group whose offsets a request asks for.
#[derive(Clone, Copy, PartialEq)]
#[non_exhaustive]
pub struct RequestedGroup<'a> {
    /// The group ID.
    pub group_id: Str<'a>,
    /// The member ID; `None` up to version 8, and with the classic protocol (KIP-848).
    pub member_id: Option<Str<'a>>,
    /// The member epoch; -1 up to version 8, and with the classic protocol (KIP-848).
    pub member_epoch: i32,
    /// `None` asks for all topics.
    topics: Option<RequestedTopics<'a>>,
}

/// The topics of a group in both layouts. The array of the other layout is empty.
#[derive(Clone, Copy, Default, PartialEq)]
struct RequestedTopics<'a> {
    single: Array<'a, OffsetFetchRequestTopicView<'a>>,
    batched: Array<'a, OffsetFetchRequestTopicsView<'a>>,
}

impl<'a> RequestedGroup<'a> {
    fn single(request: &OffsetFetchRequestView<'a>) -> Self {
        let topics = request.topics.map(|single| RequestedTopics { single, ..Default::default() });
        RequestedGroup { group_id: request.group_id, member_id: None, member_epoch: -1, topics }
    }

    fn batched(group: OffsetFetchRequestGroupView<'a>) -> Self {
        let topics = group.topics.map(|batched| RequestedTopics { batched, ..Default::default() });
        RequestedGroup {
            group_id: group.group_id,
            member_id: group.member_id,
            member_epoch: group.member_epoch,
            topics,
        }
    }

    /// Iterates over the topics, or returns `None` if the request asks for all topics with committed offsets.
    ///
    /// A topic has a name up to version 9, and an ID from version 10.
    #[must_use]
    pub fn topics(&self) -> Option<impl Iterator<Item = OffsetFetchRequestTopicsView<'a>> + Clone + use<'a>> {
        let topics = self.topics?;
        Some(topics.single.iter().map(|topic| topic.batched()).chain(topics.batched))
    }
}

show!(RequestedGroup<'_>, |group| { group_id, member_id, member_epoch });

impl<'a> OffsetFetchRequestTopicView<'a> {
    /// The same fields in the struct that replaces this one in version 8.
    fn batched(&self) -> OffsetFetchRequestTopicsView<'a> {
        OffsetFetchRequestTopicsView {
            name: self.name,
            partition_indexes: self.partition_indexes,
            tag_section: self.tag_section,
            ..Default::default()
        }
    }
}

impl<'a> OffsetFetchResponsePartitionsView<'a> {
    /// The same fields in the struct that this one replaces in version 8.
    pub(crate) fn single(&self) -> OffsetFetchResponsePartitionView<'a> {
        OffsetFetchResponsePartitionView {
            partition_index: self.partition_index,
            committed_offset: self.committed_offset,
            committed_leader_epoch: self.committed_leader_epoch,
            metadata: self.metadata,
            error_code: self.error_code,
            tag_section: self.tag_section,
            ..Default::default()
        }
    }
}

impl<'a> OffsetFetchResponseView<'a> {
    /// Iterates over the partitions of all groups and topics, in any version. The [crate's tour](crate#tour) has an
    /// example.
    ///
    /// A request or a group that failed is one `Err` in place of its partitions, and other groups follow. The error of
    /// a partition is in its [`offset`](CommittedOffset::offset). Brokers report a failure of the group for the request
    /// in versions 2 to 7, and for each partition before that.
    #[inline(always)]
    pub fn committed_offsets(&self) -> impl Iterator<Item = Result<CommittedOffset<'a>, BrokerError>> + use<'a> {
        let failure = ErrorScope::Request.check(self.error_code).err();
        let single_topics = if failure.is_none() { self.topics } else { Array::default() };
        CommittedOffsets {
            failure,
            single_topics: single_topics.iter(),
            groups: self.groups.iter(),
            group_count: self.groups.len(),
            group_id: None,
            batched_topics: Array::default().iter(),
            topic_name: Str::default(),
            topic_id: Uuid::ZERO,
            partitions: Array::default().iter(),
        }
    }
}

/// A position in the nested arrays of either layout. The arrays of the other layout are empty.
///
/// Nested iterator adapters take over three times as long, because they copy each item from level to level.
struct CommittedOffsets<'a> {
    /// The error of the whole request, until it has been returned.
    failure: Option<BrokerError>,
    /// The unread topics up to version 7.
    single_topics: ArrayIter<'a, OffsetFetchResponseTopicView<'a>>,
    /// The unread groups from version 8.
    groups: ArrayIter<'a, OffsetFetchResponseGroupView<'a>>,
    group_count: usize,
    /// The current group's ID and unread topics.
    group_id: Option<Str<'a>>,
    batched_topics: ArrayIter<'a, OffsetFetchResponseTopicsView<'a>>,
    /// The current topic's name, ID and unread partitions.
    topic_name: Str<'a>,
    topic_id: Uuid,
    partitions: ArrayIter<'a, OffsetFetchResponsePartitionView<'a>>,
}

// Version 8 only renamed the struct of a partition, so one loop reads both. Both structs must keep the same layout.
const _: () =
    assert!(OffsetFetchResponsePartitionView::FIELDS.len() == OffsetFetchResponsePartitionsView::FIELDS.len());

impl<'a> Iterator for CommittedOffsets<'a> {
    type Item = Result<CommittedOffset<'a>, BrokerError>;

    #[inline(always)]
    fn next(&mut self) -> Option<Self::Item> {
        loop {
            if let Some(partition) = self.partitions.next_inlined() {
                return Some(Ok(CommittedOffset::new(self.group_id, self.topic_name, self.topic_id, &partition)));
            } else if let Some(topic) = self.batched_topics.next_inlined() {
                self.topic_name = topic.name;
                self.topic_id = topic.topic_id;
                self.partitions = topic.partitions.cast().iter();
            } else if let Some(topic) = self.single_topics.next_inlined() {
                self.topic_name = topic.name;
                self.partitions = topic.partitions.iter();
            } else if let Some(error) = self.failure.take() {
                return Some(Err(error));
            } else {
                let position = self.group_count.wrapping_sub(self.groups.size_hint().0);
                let group = self.groups.next_inlined()?;
                if let Err(error) = (ErrorScope::Group { position }).check(group.error_code) {
                    return Some(Err(error));
                }
                self.group_id = Some(group.group_id);
                self.batched_topics = group.topics.iter();
            }
        }
    }

    #[inline]
    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.partitions.len(), None)
    }
}

/// What a group has committed for a partition.
#[derive(Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct CommittedOffset<'a> {
    /// The group ID. Up to version 7, the response has none, so this is `None` unless a relay supplies it from the request.
    pub group_id: Option<Str<'a>>,
    /// The topic name; `None` from version 10, or if it is empty.
    pub topic_name: Option<Str<'a>>,
    /// The topic ID; `None` up to version 9, or if it is zero.
    pub topic_id: Option<Uuid>,
    /// The partition index.
    pub partition_index: i32,
    /// The offset of the next record to consume, or `Ok(None)` if the group has committed none. After an error the
    /// offset is unknown, so a consumer must not reset its position.
    pub offset: Result<Option<i64>, BrokerError>,
    /// The leader epoch of the last consumed record, if known (KIP-320).
    pub leader_epoch: Option<i32>,
    /// Metadata that the client stored with the offset.
    pub metadata: Option<Str<'a>>,
}

impl<'a> CommittedOffset<'a> {
    #[inline(always)]
    pub(crate) fn new(
        group_id: Option<Str<'a>>,
        name: Str<'a>,
        id: Uuid,
        partition: &OffsetFetchResponsePartitionView<'a>,
    ) -> Self {
        let (offset, epoch) = (partition.committed_offset, partition.committed_leader_epoch);
        let status = ErrorScope::Partition { index: partition.partition_index }.check(partition.error_code);
        CommittedOffset {
            group_id,
            topic_name: (!name.is_empty()).then_some(name),
            topic_id: (id != Uuid::ZERO).then_some(id),
            partition_index: partition.partition_index,
            offset: status.map(|()| (offset >= 0).then_some(offset)),
            leader_epoch: (epoch >= 0).then_some(epoch),
            metadata: partition.metadata,
        }
    }
}

show!(CommittedOffset<'_>, |committed| {
    group_id, topic_name, topic_id, partition_index, offset, leader_epoch, metadata,
});

api_notes! {
    OFFSET_FETCH
    history {
        0  "Reads offsets from ZooKeeper. Kafka 4.0 removed this version.";
        1  "Reads offsets from the group's coordinator. The layout is unchanged.";
        2  "A null list of topics asks for all offsets of the group. An error of the group is reported once, and no longer \
            for each partition (KIP-88).";
        3  "The response reports the throttle time (KIP-124).";
        4  "A broker responds before it throttles, so the client has to wait for the throttle time itself (KIP-219).";
        5  "Each offset comes with its leader epoch, so a consumer can detect a truncated log (KIP-320).";
        6  "Lengths are compact, and structs end with tagged fields (KIP-482).";
        7  "RequireStable asks for an error instead of an offset that a transaction is about to replace (KIP-447).";
        8  "A request can name several groups, and each group has its own error (KIP-709).";
        9  "A member sends its ID and epoch (KIP-848). The coordinator checks them only if the group exists and is a \
            consumer or streams group, not a classic one.";
        10 "Topic IDs replace topic names (KIP-848). An offset that was committed for another topic ID reads as -1.";
    }
    errors {
        COORDINATOR_LOAD_IN_PROGRESS: Group, since 1,
            "The coordinator is still loading its groups.",
            "Retry at the same broker after a pause.";
        COORDINATOR_NOT_AVAILABLE: Group, since 1,
            "The broker's coordinator is starting or shutting down.",
            "Pause, send FindCoordinator, and retry at the broker that it names.";
        NOT_COORDINATOR: Group, since 1,
            "Another broker coordinates the group, or the cluster has not created its offsets topic yet. With RequireStable, \
             the wait for replication may also have timed out.",
            "Send FindCoordinator, and retry at the broker that it names.";
        GROUP_AUTHORIZATION_FAILED: Group, since 0,
            "The principal lacks the Describe permission on the group.",
            "Report the error. A retry fails until the ACLs change.";
        GROUP_ID_NOT_FOUND: Group, since 0,
            "The group does not exist. Kafka's schema lists this error, but Kafka 4.4 answers as for a group without offsets.",
            "Report the error.";
        UNKNOWN_MEMBER_ID: Group, since 9,
            "The group has no member with this ID, for example because its session has expired.",
            "Give up the assigned partitions, and rejoin with epoch 0. A client outside the group must send a null member ID, \
             not an empty one, and epoch -1.";
        STALE_MEMBER_EPOCH: Group, since 9,
            "The member epoch differs from the one that the coordinator holds.",
            "Retry with the epoch from the next heartbeat response.";
        ILLEGAL_GENERATION: Group, since 9,
            "The member epoch is wrong, and the member uses the classic protocol in a KIP-848 group.",
            "Rejoin the group. A classic member avoids this check by sending a null member ID and epoch -1.";
        UNKNOWN_SERVER_ERROR: Group, since 0,
            "The coordinator failed unexpectedly.",
            "Report the error. The broker's log has the cause.";
        UNSTABLE_OFFSET_COMMIT: Partition, since 7,
            "RequireStable is set, and an open transaction has a pending offset for the partition. A request for all topics \
             omits a partition whose only offset is pending.",
            "Retry after a pause. Do not reset the position, although the offset reads as -1.";
        TOPIC_AUTHORIZATION_FAILED: Partition, since 0,
            "The principal lacks the Describe permission on the topic. A request for all topics omits the topic instead.",
            "Report the error. A retry fails until the ACLs change.";
        UNKNOWN_TOPIC_ID: Partition, since 10,
            "The topic was deleted, or the coordinator has not learned of it yet.",
            "Retry after a pause. If the error persists, look up the topic ID again.";
        UNKNOWN_TOPIC_OR_PARTITION: Partition, since 0,
            "In version 0, the partition or its offset does not exist. Kafka 4.4 returns offset -1 without an error instead.",
            "In version 0, treat the partition as having no offset. Otherwise retry after a pause.";
    }
}
