//! Fuzzes `committed_offsets` and `requested_groups`: in every version, they yield what was written.
//!
//! The model writes each message field by field, without the library, and notes what a reader has to find.
#![no_main]

use kafka_view::messages::offset_fetch::{
    CommittedOffset, OffsetFetchRequestTopicsView, OffsetFetchRequestView, OffsetFetchResponseView, RequestedGroup,
};
use kafka_view::{BrokerError, Decode, ErrorScope};
use kafka_view_fuzz::{BodyWriter, Input, assert_yields};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|data: &[u8]| offset_fetch(data));

/// Input: whether it is a request, the version, the number of items to take with `next`, then choices for the fields.
fn offset_fetch(data: &[u8]) {
    let mut input = Input(data);
    let is_request = input.bool();
    let version = i16::from(input.byte() % 11);
    let split = input.byte();
    let mut writer = BodyWriter::new(input, version >= 6);
    if is_request {
        let expected = write_request(&mut writer, version);
        let request = OffsetFetchRequestView::decode(&writer.body, version).expect("the request is valid");
        assert_yields(|| request.requested_groups(), Group::from, &expected, split);
        for (group, expected) in request.requested_groups().zip(&expected) {
            if let Some(topics) = &expected.topics {
                assert_yields(|| group.topics().expect("the group lists topics"), Topic::from, topics, split);
            }
        }
    } else {
        let expected = write_response(&mut writer, version);
        let response = OffsetFetchResponseView::decode(&writer.body, version).expect("the response is valid");
        assert_yields(
            || response.committed_offsets(),
            |item| item.map(Offset::from).map_err(failure),
            &expected,
            split,
        );
    }
}

fn write_request<'a>(writer: &mut BodyWriter<'a>, version: i16) -> Vec<Group<'a>> {
    let mut groups = Vec::new();
    if version <= 7 {
        groups.push(write_requested_group(writer, version));
    } else {
        for _ in 0..writer.count() {
            groups.push(write_requested_group(writer, version));
            writer.tags();
        }
    }
    if version >= 7 {
        writer.body.push(writer.input.bool().into()); // RequireStable
    }
    writer.tags();
    groups
}

fn write_requested_group<'a>(writer: &mut BodyWriter<'a>, version: i16) -> Group<'a> {
    let group_id = writer.string();
    let member_id = if version >= 9 { writer.nullable_string() } else { None };
    let member_epoch = if version >= 9 { writer.int32() } else { -1 };
    if version >= 2 && writer.input.byte() % 4 == 3 {
        writer.write_length(None);
        return Group { group_id, member_id, member_epoch, topics: None };
    }
    let mut topics = Vec::new();
    for _ in 0..writer.count() {
        let name = if version <= 9 { writer.string() } else { b"" };
        let topic_id = if version >= 10 { writer.uuid() } else { [0; 16] };
        let partition_indexes = (0..writer.count()).map(|_| writer.int32()).collect();
        topics.push(Topic { name, topic_id, partition_indexes, tags: writer.tags() });
    }
    Group { group_id, member_id, member_epoch, topics: Some(topics) }
}

fn write_response<'a>(writer: &mut BodyWriter<'a>, version: i16) -> Vec<Result<Offset<'a>, Failure>> {
    let mut items = Vec::new();
    let mut add_group = |offsets: Vec<_>, scope, code| match code {
        0 => items.extend(offsets.into_iter().map(Ok)),
        _ => items.push(Err((scope, code))),
    };
    if version >= 3 {
        writer.int32(); // ThrottleTimeMs
    }
    if version <= 7 {
        let offsets = write_offsets(writer, version, None);
        let code = if version >= 2 { writer.error_code() } else { 0 };
        add_group(offsets, ErrorScope::Request, code);
    } else {
        for position in 0..writer.count() {
            let group_id = writer.string();
            let offsets = write_offsets(writer, version, Some(group_id));
            add_group(offsets, ErrorScope::Group { position }, writer.error_code());
            writer.tags();
        }
    }
    writer.tags();
    items
}

fn write_offsets<'a>(writer: &mut BodyWriter<'a>, version: i16, group_id: Option<&'a [u8]>) -> Vec<Offset<'a>> {
    let mut offsets = Vec::new();
    for _ in 0..writer.count() {
        // An empty name and a zero ID identify no topic, so they read as absent.
        let topic_name = (version <= 9).then(|| writer.string()).filter(|name| !name.is_empty());
        let topic_id = (version >= 10).then(|| writer.uuid()).filter(|id| *id != [0; 16]);
        for _ in 0..writer.count() {
            let partition_index = writer.int32();
            let committed = writer.int64();
            let leader_epoch = (version >= 5).then(|| writer.int32()).filter(|epoch| *epoch >= 0);
            let metadata = writer.nullable_string();
            let offset = match writer.error_code() {
                0 if committed < 0 => Ok(None),
                0 => Ok(Some(committed)),
                code => Err((ErrorScope::Partition { index: partition_index }, code)),
            };
            writer.tags();
            offsets.push(Offset { group_id, topic_name, topic_id, partition_index, offset, leader_epoch, metadata });
        }
        writer.tags();
    }
    offsets
}

#[derive(Debug, PartialEq)]
struct Group<'a> {
    group_id: &'a [u8],
    member_id: Option<&'a [u8]>,
    member_epoch: i32,
    topics: Option<Vec<Topic<'a>>>,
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
struct Topic<'a> {
    name: &'a [u8],
    topic_id: [u8; 16],
    partition_indexes: Vec<i32>,
    tags: Vec<(u32, &'a [u8])>,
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

#[derive(Debug, PartialEq)]
struct Offset<'a> {
    group_id: Option<&'a [u8]>,
    topic_name: Option<&'a [u8]>,
    topic_id: Option<[u8; 16]>,
    partition_index: i32,
    offset: Result<Option<i64>, Failure>,
    leader_epoch: Option<i32>,
    metadata: Option<&'a [u8]>,
}

impl<'a> From<CommittedOffset<'a>> for Offset<'a> {
    fn from(committed: CommittedOffset<'a>) -> Self {
        Offset {
            group_id: committed.group_id.map(|id| id.as_bytes()),
            topic_name: committed.topic_name.map(|name| name.as_bytes()),
            topic_id: committed.topic_id.map(|id| id.0),
            partition_index: committed.partition_index,
            offset: committed.offset.map_err(failure),
            leader_epoch: committed.leader_epoch,
            metadata: committed.metadata.map(|metadata| metadata.as_bytes()),
        }
    }
}

/// The scope and the code of a [`BrokerError`].
type Failure = (ErrorScope, i16);

fn failure(error: BrokerError) -> Failure {
    (error.scope, error.code.0)
}
