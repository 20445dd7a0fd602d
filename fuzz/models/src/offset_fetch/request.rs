//! Checks the decoders of a request, `requested_groups`, and the constructors.

use super::answer;
use super::group::{Group, Topic};
use crate::{Body, BodyReader, assert_yields, decode_checked, encode_checked};
use kafka_view::messages::offset_fetch::{OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestView};
use kafka_view::{Encode, EncodeErrorKind, Request};

pub fn check(body: &[u8], version: i16, choice: u8) {
    let mut reader = BodyReader::new(body, version >= 6);
    let groups = fields(&mut reader, version);
    let Some(request) = decode_checked::<OffsetFetchRequestView<'_>>(body, version, reader) else { return };
    assert_yields(|| request.requested_groups(), Group::from, &groups, choice);
    for (group, expected) in request.requested_groups().zip(&groups) {
        if let Some(topics) = &expected.topics {
            assert_yields(|| group.topics().expect("the group lists topics"), Topic::from, topics, choice);
        }
    }
    answer::check(&request, version, &groups, choice);
    check_constructors(&request, version, groups);
}

/// Asks for the same offsets again, as a client outside the groups.
fn check_constructors(view: &OffsetFetchRequestView<'_>, version: i16, mut expected: Vec<Group<'_>>) {
    let groups = Vec::from_iter(view.groups.iter().map(|group| match group.topics {
        Some(topics) => OffsetFetchRequestGroup::new(group.group_id, topics),
        None => OffsetFetchRequestGroup::all_topics(group.group_id),
    }));
    let request = match version {
        ..=7 => OffsetFetchRequest::single_group(view.group_id, view.topics.map(Into::into), version),
        _ => OffsetFetchRequest::new(&groups[..]),
    };
    assert_eq!(request.require_stable, version >= 7);
    let keeps_topics = version <= 7 || expected.iter().all(|group| group.keeps_topics(version));
    assert_eq!(request.best_version(version..=version).ok(), keeps_topics.then_some(version));
    if version >= 8 {
        let other = if version == 10 { 9 } else { 10 };
        assert_eq!(request.keeps_topics(other), expected.iter().all(|group| group.keeps_topics(other)));
        // A decoded topic has either its name or its ID, and the other version has no place for that one.
        let mut topics = expected.iter().flat_map(|group| group.topics.iter().flatten());
        let loses_topic = topics.any(|topic| !topic.name.is_empty() || topic.topic_id != [0; 16]);
        let error = request.encoded_len(other).err().map(|error| error.kind);
        assert_eq!(error, loses_topic.then_some(EncodeErrorKind::FieldNotInVersion));
    }
    for group in &mut expected {
        group.member_id = None;
        group.member_epoch = -1;
    }
    let body = encode_checked(&request, version);
    let mut reader = BodyReader::new(&body, version >= 6);
    assert_eq!(fields(&mut reader, version), expected);
    reader.finish().expect("the request is valid");
}

/// Writes or reads a request.
pub fn fields<'a>(body: &mut impl Body<'a>, version: i16) -> Vec<Group<'a>> {
    let mut groups = Vec::new();
    if version <= 7 {
        groups.push(group(body, version));
    } else {
        for _ in 0..body.count() {
            groups.push(group(body, version));
            body.tags();
        }
    }
    if version >= 7 {
        body.bool(); // RequireStable
    }
    body.tags();
    groups
}

fn group<'a>(body: &mut impl Body<'a>, version: i16) -> Group<'a> {
    let group_id = body.string();
    let member_id = if version >= 9 { body.nullable_string() } else { None };
    let member_epoch = if version >= 9 { body.int32() } else { -1 };
    let count = if version >= 2 { body.nullable_count() } else { Some(body.count()) };
    let Some(count) = count else { return Group { group_id, member_id, member_epoch, topics: None } };
    let mut topics = Vec::new();
    for _ in 0..count {
        let name = if version <= 9 { body.string() } else { b"" };
        let topic_id = if version >= 10 { body.uuid() } else { [0; 16] };
        let partition_indexes = (0..body.count()).map(|_| body.int32()).collect();
        topics.push(Topic { name, topic_id, partition_indexes, tags: body.tags() });
    }
    Group { group_id, member_id, member_epoch, topics: Some(topics) }
}
