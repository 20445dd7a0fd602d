//! The model of a group in a request.

use kafka_view::messages::offset_fetch::{OffsetFetchRequestTopicsView, RequestedGroup};

#[derive(Debug, PartialEq)]
pub struct Group<'a> {
    pub group_id: &'a [u8],
    pub member_id: Option<&'a [u8]>,
    pub member_epoch: i32,
    pub topics: Option<Vec<Topic<'a>>>,
}

impl Group<'_> {
    /// Whether the broker and the client can identify all topics in this version.
    pub fn keeps_topics(&self, version: i16) -> bool {
        match &self.topics {
            Some(topics) if version >= 10 => topics.iter().all(|topic| topic.topic_id != [0; 16]),
            Some(topics) => topics.iter().all(|topic| !topic.name.is_empty()),
            None => version < 10,
        }
    }
}

impl<'a> From<RequestedGroup<'a>> for Group<'a> {
    fn from(group: RequestedGroup<'a>) -> Self {
        Group {
            group_id: group.group_id.as_bytes(),
            member_id: group.member_id.map(|id| id.as_bytes()),
            member_epoch: group.member_epoch,
            topics: group.topics().map(|topics| topics.map(Topic::from).collect()),
        }
    }
}

#[derive(Debug, PartialEq)]
pub struct Topic<'a> {
    pub name: &'a [u8],
    pub topic_id: [u8; 16],
    pub partition_indexes: Vec<i32>,
    pub tags: Vec<(u32, &'a [u8])>,
}

impl<'a> From<OffsetFetchRequestTopicsView<'a>> for Topic<'a> {
    fn from(topic: OffsetFetchRequestTopicsView<'a>) -> Self {
        Topic {
            name: topic.name.as_bytes(),
            topic_id: topic.topic_id.0,
            partition_indexes: topic.partition_indexes.iter().collect(),
            tags: topic.unknown_tagged_fields().iter().map(|field| (field.tag, field.bytes)).collect(),
        }
    }
}
