//! Answers an OffsetFetch request in any version.

use super::{
    OffsetFetchRequestTopicView, OffsetFetchRequestView, OffsetFetchResponse, OffsetFetchResponseGroup,
    OffsetFetchResponsePartition, OffsetFetchResponsePartitions, OffsetFetchResponseTopic, OffsetFetchResponseTopics,
    RequestedGroup,
};
use crate::wire::{ElementSink, Generator, Write, Writer};
use crate::{ApiKey, Array, Encode, ErrorCode, Items, Names, Response, Schema, Str, Uuid, array_from_iter};

/// The first version with an error code for the whole group, and with requests for all topics (KIP-88).
const FIRST_WITH_GROUP_ERROR: i16 = 2;
/// The first version with several groups (KIP-709).
const FIRST_BATCHED: i16 = 8;

impl<'a> OffsetFetchRequestView<'a> {
    /// Returns the response to this request, in any version and without a heap. Encode it in the request's version.
    ///
    /// **`look_up` must only read**, because it runs more than once, while the response is encoded.
    ///
    /// `look_up` gets each of the [`requested_groups`](Self::requested_groups), and either pushes the group's topics or returns
    /// the group's error. An error discards any topics that were pushed, and goes where clients of the version expect it:
    ///
    /// | versions | place of a group's error |
    /// |---|---|
    /// | 0 and 1 | every requested partition |
    /// | 2 to 7 | the response |
    /// | from 8 | the group |
    ///
    /// A new group is not an error: its partitions have no offset. Return `NOT_COORDINATOR` only for another server's group, and
    /// an error such as `COORDINATOR_NOT_AVAILABLE` if your lookup fails. "No offset" would make those consumers reset their positions.
    /// `Err(ErrorCode::NONE)` would read as a group without offsets, so it is sent as `UNKNOWN_SERVER_ERROR`.
    ///
    /// ```
    /// use kafka_view::messages::offset_fetch::{OffsetFetchRequestView, OffsetFetchResponsePartitions};
    /// use kafka_view::{Decode, frame};
    ///
    /// let request = OffsetFetchRequestView::decode(b"\0\x01g\0\0\0\x01\0\x01t\0\0\0\x01\0\0\0\x07", 1)?;
    /// // This server coordinates every group, and no group has committed an offset.
    /// let response = request.answer(|group, topics| {
    ///     // `None` asks for all topics with committed offsets, so here it gets an empty list.
    ///     for topic in group.topics().into_iter().flatten() {
    ///         let partitions = topic.partition_indexes.iter().map(|index| OffsetFetchResponsePartitions::new(index, None));
    ///         topics.push(topic.name, topic.topic_id, partitions);
    ///     }
    ///     Ok(())
    /// });
    /// assert_eq!(frame::encode_response(&response, 1, 7, &mut [0; 64]), Ok(35));
    /// # Ok::<(), kafka_view::DecodeError>(())
    /// ```
    ///
    /// Each pass of the encoder runs `look_up` up to twice per group: to count the topics, and to write them. The rules for
    /// [generated elements](Items#generated-elements) apply.
    pub fn answer<F>(&self, look_up: F) -> OffsetFetchAnswer<'a, F>
    where
        F: Fn(RequestedGroup<'a>, &mut TopicsWriter<'_, '_>) -> Result<(), ErrorCode> + Sync,
    {
        OffsetFetchAnswer { throttle_time_ms: 0, request: *self, look_up }
    }

    /// Whether the request can have been decoded in this version. Only its arrays remember their version.
    fn is_of(&self, version: i16) -> bool {
        match self.topics {
            Some(topics) => version == topics.version().max(self.groups.version()),
            None => (FIRST_WITH_GROUP_ERROR..FIRST_BATCHED).contains(&version),
        }
    }
}

/// An OffsetFetch response that looks up its offsets while it is encoded. [`OffsetFetchRequestView::answer`] returns it.
///
/// Encoding fails with [`UnsupportedVersion`](crate::EncodeErrorKind::UnsupportedVersion) in a version that does not fit the
/// request.
#[must_use]
pub struct OffsetFetchAnswer<'a, F> {
    /// Throttle time in milliseconds, initially 0. Versions below 3 ignore it.
    pub throttle_time_ms: i32,
    request: OffsetFetchRequestView<'a>,
    look_up: F,
}

/// The closure of [`OffsetFetchRequestView::answer`].
trait LookUp<'a>: Fn(RequestedGroup<'a>, &mut TopicsWriter<'_, '_>) -> Result<(), ErrorCode> + Sync {}

impl<'a, F: Fn(RequestedGroup<'a>, &mut TopicsWriter<'_, '_>) -> Result<(), ErrorCode> + Sync> LookUp<'a> for F {}

impl<'a, F: LookUp<'a>> Write for OffsetFetchAnswer<'a, F> {
    fn write(&self, w: &mut Writer<'_>) {
        if !self.request.is_of(w.version) {
            return w.reject_version();
        }
        let topics;
        let mut response = OffsetFetchResponse { throttle_time_ms: self.throttle_time_ms, ..Default::default() };
        if w.version >= FIRST_BATCHED {
            response.groups = Items::generated(self);
        } else {
            topics = GroupTopics::count(RequestedGroup::single(&self.request), &self.look_up, w.version);
            response.topics = Items::generated(&topics);
            if w.version >= FIRST_WITH_GROUP_ERROR {
                response.error_code = topics.error_code();
            }
        }
        response.write(w);
    }
}

/// Yields the groups, from version 8.
impl<'a, F: LookUp<'a>> Generator for OffsetFetchAnswer<'a, F> {
    fn len(&self) -> usize {
        self.request.groups.len()
    }

    fn run(&self, sink: &mut ElementSink<'_>) {
        for group in self.request.requested_groups() {
            let topics = GroupTopics::count(group, &self.look_up, self.request.groups.version());
            sink.push(&OffsetFetchResponseGroup {
                group_id: group.group_id,
                topics: Items::generated(&topics),
                error_code: topics.error_code(),
                ..Default::default()
            });
        }
    }
}

impl<'a, F> Encode for OffsetFetchAnswer<'a, F>
where
    F: Fn(RequestedGroup<'a>, &mut TopicsWriter<'_, '_>) -> Result<(), ErrorCode> + Sync,
{
    const SCHEMA: &'static Schema = OffsetFetchResponse::SCHEMA;
    const NAMES: &'static Names = OffsetFetchResponse::NAMES;
}

impl<'a, F> Response for OffsetFetchAnswer<'a, F>
where
    F: Fn(RequestedGroup<'a>, &mut TopicsWriter<'_, '_>) -> Result<(), ErrorCode> + Sync,
{
    const API_KEY: ApiKey = ApiKey::OFFSET_FETCH;
}

show!([F] OffsetFetchAnswer<'_, F>, |answer| { throttle_time_ms });

/// Receives the topics of one group in [`OffsetFetchRequestView::answer`].
pub struct TopicsWriter<'w, 'b> {
    sink: &'w mut ElementSink<'b>,
    version: i16,
}

impl TopicsWriter<'_, '_> {
    /// Appends a topic with its partitions. The response has the `name` up to version 9, and the `topic_id` from version 10.
    ///
    /// For a requested topic, pass the request's name and ID. A server without topic IDs must not offer version 10.
    pub fn push<'n, 'p>(
        &mut self,
        name: impl Into<Str<'n>>,
        topic_id: Uuid,
        partitions: impl IntoIterator<Item = OffsetFetchResponsePartitions<'p>, IntoIter: Clone + Sync>,
    ) {
        let name = name.into();
        if self.version >= FIRST_BATCHED {
            let partitions = &array_from_iter(partitions);
            self.sink.push(&OffsetFetchResponseTopics {
                name,
                topic_id,
                partitions: partitions.into(),
                ..Default::default()
            });
        } else {
            let partitions = &array_from_iter(partitions.into_iter().map(OffsetFetchResponsePartitions::single));
            self.sink.push(&OffsetFetchResponseTopic { name, partitions: partitions.into(), ..Default::default() });
        }
    }
}

show!(TopicsWriter<'_, '_>, |topics| { version, len: topics.sink.len() });

impl<'a> OffsetFetchResponsePartitions<'a> {
    /// A partition with its committed offset, or with `None` if the group has committed none.
    #[must_use]
    #[inline]
    pub fn new(partition_index: i32, committed_offset: Option<i64>) -> Self {
        Self { partition_index, committed_offset: committed_offset.unwrap_or(-1), ..Default::default() }
    }

    /// A partition whose offset is unknown because of an error, such as `UNKNOWN_TOPIC_ID`.
    #[must_use]
    #[inline]
    pub fn failed(partition_index: i32, error_code: ErrorCode) -> Self {
        Self { error_code, ..Self::new(partition_index, None) }
    }

    /// The same fields in the struct of the versions up to 7.
    #[inline]
    fn single(self) -> OffsetFetchResponsePartition<'a> {
        OffsetFetchResponsePartition {
            partition_index: self.partition_index,
            committed_offset: self.committed_offset,
            committed_leader_epoch: self.committed_leader_epoch,
            metadata: self.metadata,
            error_code: self.error_code,
            unknown_tagged_fields: self.unknown_tagged_fields,
        }
    }
}

/// Yields the topics of one group, as the struct that the version uses.
struct GroupTopics<'f, 'a, F> {
    group: RequestedGroup<'a>,
    look_up: &'f F,
    version: i16,
    /// The number of topics that `look_up` pushed in its first run, or its error.
    counted: Result<usize, ErrorCode>,
}

impl<'f, 'a, F: LookUp<'a>> GroupTopics<'f, 'a, F> {
    fn count(group: RequestedGroup<'a>, look_up: &'f F, version: i16) -> Self {
        let mut sink = ElementSink::counting();
        let counted = match look_up(group, &mut TopicsWriter { sink: &mut sink, version }) {
            Ok(()) => Ok(sink.len()),
            Err(ErrorCode::NONE) => Err(ErrorCode::UNKNOWN_SERVER_ERROR),
            Err(error_code) => Err(error_code),
        };
        GroupTopics { group, look_up, version, counted }
    }

    fn error_code(&self) -> ErrorCode {
        self.counted.err().unwrap_or(ErrorCode::NONE)
    }

    /// The topics whose partitions must report an error of the group, because the version has no other place for it.
    fn topics_for_error(&self) -> Array<'a, OffsetFetchRequestTopicView<'a>> {
        match self.group.topics {
            Some(topics) if self.version < FIRST_WITH_GROUP_ERROR => topics.single,
            _ => Array::default(),
        }
    }
}

impl<'a, F: LookUp<'a>> Generator for GroupTopics<'_, 'a, F> {
    fn len(&self) -> usize {
        self.counted.unwrap_or_else(|_| self.topics_for_error().len())
    }

    fn run(&self, sink: &mut ElementSink<'_>) {
        let mut topics = TopicsWriter { sink, version: self.version };
        if let Err(error_code) = self.counted {
            let failed = |index| OffsetFetchResponsePartitions::failed(index, error_code);
            for topic in self.topics_for_error() {
                topics.push(topic.name, Uuid::ZERO, topic.partition_indexes.iter().map(failed));
            }
        } else if (self.look_up)(self.group, &mut topics).is_err() {
            sink.report_change();
        }
    }
}
