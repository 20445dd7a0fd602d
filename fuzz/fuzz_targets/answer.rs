//! Fuzzes `answer` and generated arrays: what they write decodes to what they were given, from a buffer as from a `Vec`.
//!
//! Input: an OffsetFetch or ShareFetch request with its header. The library's mutator keeps most inputs valid.
#![no_main]

use kafka_view::messages::{header::RequestHeaderView, offset_fetch::*, share_fetch::*};
use kafka_view::mutator::{Input, mutate};
use kafka_view::{ApiKey, Decode, ErrorCode, array_from_fn, array_from_iter};
use kafka_view_fuzz::encode_checked;
use libfuzzer_sys::{Corpus, fuzz_mutator, fuzz_target, fuzzer_mutate};

fuzz_target!(|data: &[u8]| -> Corpus { check(data).map_or(Corpus::Reject, |()| Corpus::Keep) });

fuzz_mutator!(|data: &mut [u8], size: usize, max_size: usize, seed: u32| {
    if seed.is_multiple_of(8) {
        return fuzzer_mutate(data, size, max_size);
    }
    mutate(Input::Request(&[ApiKey::OFFSET_FETCH, ApiKey::SHARE_FETCH]), data, size, max_size, seed, fuzzer_mutate)
});

fn check(data: &[u8]) -> Option<()> {
    let (header, body) = RequestHeaderView::split(data).ok()?;
    let version = header.request_api_version;
    match header.request_api_key {
        ApiKey::OFFSET_FETCH => check_answer(OffsetFetchRequestView::decode_prefix(body, version).ok()?.0, version),
        ApiKey::SHARE_FETCH => check_generated(ShareFetchRequestView::decode_prefix(body, version).ok()?.0, version),
        _ => return None,
    }
    Some(())
}

/// A group whose ID has an odd length fails, after it has pushed its topics. Negative partitions are left out.
fn check_answer(request: OffsetFetchRequestView<'_>, version: i16) {
    let fails = |group: &RequestedGroup<'_>| group.group_id.len() % 2 == 1;
    let answer = request.answer(|group, topics| {
        for topic in group.topics().into_iter().flatten() {
            let partition = |index: i32| OffsetFetchResponsePartitions::new(index, Some(index.into()));
            topics.push(
                topic.name,
                topic.topic_id,
                topic.partition_indexes.iter().filter(|index| *index >= 0).map(partition),
            );
        }
        if fails(&group) { Err(ErrorCode::NOT_COORDINATOR) } else { Ok(()) }
    });

    let mut expected = Vec::new();
    for group in request.requested_groups() {
        if fails(&group) && version >= 2 {
            expected.push(Err(ErrorCode::NOT_COORDINATOR));
            continue;
        }
        let group_id = (version >= 8).then_some(group.group_id);
        for topic in group.topics().into_iter().flatten() {
            for index in topic.partition_indexes.iter().filter(|index| *index >= 0 || fails(&group)) {
                let offset = if fails(&group) { Err(ErrorCode::NOT_COORDINATOR) } else { Ok(Some(index.into())) };
                expected.push(Ok((group_id, topic.name, topic.topic_id, index, offset)));
            }
        }
    }
    let bytes = encode_checked(&answer, version);
    let response = OffsetFetchResponseView::decode(&bytes, version).expect("the answer decodes");
    let found = response.committed_offsets().map(|found| {
        let found = found.map_err(|error| error.code)?;
        let offset = found.offset.map_err(|error| error.code);
        Ok((
            found.group_id,
            found.topic_name.unwrap_or_default(),
            found.topic_id.unwrap_or_default(),
            found.partition_index,
            offset,
        ))
    });
    assert_eq!(Vec::from_iter(found), expected);
}

/// Generates every level of the request's arrays, each with another kind of source. The request may repeat a partition, so its
/// topics must come from `encode_with`.
fn check_generated(request: ShareFetchRequestView<'_>, version: i16) {
    let topics = request.topics.encode_with(|topic, place| {
        let partitions = array_from_fn(|partitions| {
            for partition in topic.partitions {
                let batches = array_from_iter(partition.acknowledgement_batches);
                partitions.push(FetchPartition { acknowledgement_batches: (&batches).into(), ..partition.into() });
            }
        });
        place.write(FetchTopic { partitions: (&partitions).into(), ..topic.into() })
    });
    let generated = ShareFetchRequest { topics: (&topics).into(), ..request.into() };
    let bytes = encode_checked(&generated, version);
    let decoded = ShareFetchRequestView::decode(&bytes, version).expect("the request decodes");
    assert_eq!(ShareFetchRequest::from(decoded), request.into());
    let renews = |topics| ShareFetchRequest::new("g", "m", 1, topics).is_renew_ack;
    assert_eq!(renews(generated.topics), renews(request.topics.into()));
}
