//! Checks `answer`: the model reads what the server has looked up, with each error in its version's place.

use super::group::Group;
use super::response::{self, Failure, Offset};
use crate::{BodyReader, encode_checked};
use kafka_view::messages::offset_fetch::{OffsetFetchRequestView, OffsetFetchResponsePartitions as Partition};
use kafka_view::{Encode, EncodeErrorKind, ErrorCode, ErrorScope, Uuid};
use std::sync::atomic::{AtomicBool, Ordering};

const THROTTLE_TIME_MS: i32 = 250;
const LEADER_EPOCH: i32 = 9;
const METADATA: &[u8] = b"metadata";

/// `choice` selects the groups that fail.
pub fn check(request: &OffsetFetchRequestView<'_>, version: i16, groups: &[Group<'_>], choice: u8) {
    let mut answer = request.answer(|group, topics| {
        for topic in group.topics().into_iter().flatten() {
            topics.push(topic.name, topic.topic_id, topic.partition_indexes.iter().filter_map(look_up));
        }
        group_error(group.group_id.as_bytes(), choice).map_or(Ok(()), Err)
    });
    answer.throttle_time_ms = THROTTLE_TIME_MS;
    let body = encode_checked(&answer, version);
    let mut reader = BodyReader::new(&body, version >= 6);
    let found = response::fields(&mut reader, version);
    reader.finish().expect("the answer is valid");
    assert_eq!(found.items, expected_items(groups, version, choice));
    assert_eq!(found.throttle_time_ms, (version >= 3).then_some(THROTTLE_TIME_MS));
    assert_eq!(found.discarded_topics, 0);

    // Without an array, a request does not remember its exact version.
    let has_no_array = version <= 7 && groups[0].topics.is_none();
    let fitting = if has_no_array { 2..=7 } else { version..=version };
    for other in (0..=10).filter(|other| !fitting.contains(other)) {
        assert_eq!(answer.encoded_len(other).map_err(|error| error.kind), Err(EncodeErrorKind::UnsupportedVersion));
    }
    if !groups.is_empty() {
        assert_notices_late_failure(request, version);
    }
}

/// A lookup that fails only in its second run must not pass for a success.
fn assert_notices_late_failure(request: &OffsetFetchRequestView<'_>, version: i16) {
    let has_run = AtomicBool::new(false);
    let answer = request.answer(|_, topics| {
        topics.push("topic", Uuid([1; 16]), []);
        if has_run.swap(true, Ordering::Relaxed) { Err(ErrorCode::NOT_COORDINATOR) } else { Ok(()) }
    });
    assert_eq!(answer.encoded_len(version).map_err(|error| error.kind), Err(EncodeErrorKind::ElementsChanged));
}

fn group_error(group_id: &[u8], choice: u8) -> Option<ErrorCode> {
    match (group_id.len() + usize::from(choice)) % 4 {
        2 => Some(ErrorCode::NOT_COORDINATOR),
        3 => Some(ErrorCode::NONE),
        _ => None,
    }
}

/// The server's offset for a partition. `None` leaves the partition out.
fn stored(index: i32) -> Option<Result<Option<i64>, ErrorCode>> {
    match index.rem_euclid(4) {
        0 => Some(Ok(Some(i64::from(index).pow(2)))),
        1 => Some(Ok(None)),
        2 => Some(Err(ErrorCode::UNKNOWN_TOPIC_ID)),
        _ => None,
    }
}

fn look_up(index: i32) -> Option<Partition<'static>> {
    Some(match stored(index)? {
        Ok(offset) => Partition {
            committed_leader_epoch: LEADER_EPOCH,
            metadata: offset.map(|_| METADATA.into()),
            ..Partition::new(index, offset)
        },
        Err(code) => {
            let failed = Partition::failed(index, code);
            assert_eq!(failed.committed_offset, -1);
            failed
        }
    })
}

fn expected_items<'a>(groups: &[Group<'a>], version: i16, choice: u8) -> Vec<Result<Offset<'a>, Failure>> {
    let mut items = Vec::new();
    for (position, group) in groups.iter().enumerate() {
        let error = match group_error(group.group_id, choice) {
            Some(ErrorCode::NONE) => Some(ErrorCode::UNKNOWN_SERVER_ERROR),
            error => error,
        };
        match (error, version) {
            (Some(code), 2..=7) => items.push(Err((ErrorScope::Request, code.0))),
            (Some(code), 8..) => items.push(Err((ErrorScope::Group { position }, code.0))),
            _ => items.extend(expected_offsets(group, version, error).into_iter().map(Ok)),
        }
    }
    items
}

fn expected_offsets<'a>(group: &Group<'a>, version: i16, group_error: Option<ErrorCode>) -> Vec<Offset<'a>> {
    let mut offsets = Vec::new();
    for topic in group.topics.iter().flatten() {
        for &index in &topic.partition_indexes {
            let Some(offset) = group_error.map(Err).or(stored(index)) else { continue };
            offsets.push(Offset {
                group_id: (version >= 8).then_some(group.group_id),
                topic_name: Some(topic.name).filter(|name| !name.is_empty()),
                topic_id: Some(topic.topic_id).filter(|id| *id != [0; 16]),
                partition_index: index,
                offset: offset.map_err(|code| (ErrorScope::Partition { index }, code.0)),
                leader_epoch: (version >= 5 && offset.is_ok()).then_some(LEADER_EPOCH),
                metadata: offset.map_or(Some(b""), |offset| offset.map(|_| METADATA)),
            });
        }
    }
    offsets
}
