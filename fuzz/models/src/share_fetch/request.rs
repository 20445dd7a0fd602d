//! Checks the decoders of a request, and the requests that carry `Acknowledgements`.

use super::acks::{self, Ack, add_checked};
use super::settings::Settings;
use crate::{Body, BodyReader, BodyWriter, Input, decode_checked, encode_checked};
use kafka_view::messages::share_acknowledge::{AcknowledgePartition, AcknowledgeTopic, ShareAcknowledgeRequest};
use kafka_view::messages::share_fetch::{FetchPartition, FetchTopic, ShareFetchRequest, ShareFetchRequestView};
use kafka_view::share::{AcknowledgeType as Type, Acknowledgements};
use kafka_view::{Encode, EncodeErrorKind, Uuid};
use std::collections::BTreeSet;

/// Uses the choices twice: as the fields of a request, and as acknowledgements in any order.
pub fn check(input: Input<'_>, settings: &Settings) {
    let mut writer = BodyWriter::new(input.clone(), true);
    fields(&mut writer, settings.version);
    let body = writer.finish();
    let mut reader = BodyReader::new(&body, true);
    let acks = fields(&mut reader, settings.version);
    if let Some(view) = decode_checked::<ShareFetchRequestView<'_>>(&body, settings.version, reader) {
        assert_eq!(ShareFetchRequest::new("group", "member", 1, view.topics).is_renew_ack, has_renewal(&acks));
        check_duplicates(&view, settings.version);
    }
    match settings.capacity_choice % 3 {
        0 => check_acks::<5>(input),
        1 => check_acks::<2>(input),
        _ => check_acks::<64>(input),
    }
}

/// A decoded request can always be encoded. The same topics in a slice cannot if a partition is repeated.
fn check_duplicates(view: &ShareFetchRequestView<'_>, version: i16) {
    encode_checked(&ShareFetchRequest::from(*view), version);

    let listed = Vec::from_iter(view.topics);
    let partitions =
        Vec::from_iter(listed.iter().map(|topic| Vec::from_iter(topic.partitions.iter().map(FetchPartition::from))));
    // The encoder refuses to check a larger request.
    if listed.len().max(partitions.iter().map(Vec::len).sum()) > 10_000 {
        return;
    }
    let topics =
        Vec::from_iter(listed.iter().zip(&partitions).map(|(topic, list)| FetchTopic::new(topic.topic_id, &list[..])));
    let merged = Vec::from_iter(view.topics.iter().map(FetchTopic::from));
    let expected = repeats_partition(view).then_some(EncodeErrorKind::DuplicatePartition);
    for topics in [topics, merged] {
        let error = ShareFetchRequest { topics: topics[..].into(), ..(*view).into() }.encoded_len(version).err();
        assert_eq!(error.map(|error| error.kind), expected);
    }
}

/// Whether the request lists a partition twice.
fn repeats_partition(request: &ShareFetchRequestView<'_>) -> bool {
    let mut seen = BTreeSet::new();
    request
        .topics
        .iter()
        .any(|topic| topic.partitions.iter().any(|partition| !seen.insert((topic.topic_id, partition.partition_index))))
}

fn check_acks<const N: usize>(mut input: Input<'_>) {
    let base = [0, -1, (1 << 32) - 8, i64::MAX - 15][usize::from(input.byte() % 4)];
    let mut acks = Acknowledgements::<N>::default();
    for choices in input.0.chunks_exact(2).take(24) {
        let first = base + i64::from(choices[0] % 16);
        let last = first.saturating_add((choices[0] / 16).saturating_sub(8).into());
        match choices[1] {
            240.. => acks.clear(),
            kind => add_checked(&mut acks, (first..=last, Type((kind % 5).cast_signed()))),
        }
    }
    let expected = acks::list(&acks);
    let is_renewal = has_renewal(&expected);

    let partitions = [FetchPartition::new(0, &[]), FetchPartition::new(1, &acks)];
    let topics = [FetchTopic::new(Uuid([1; 16]), &partitions)];
    let request = ShareFetchRequest::new("group", "member", 1, &topics);
    let limits = [request.max_wait_ms, request.min_bytes, request.max_bytes, request.max_records, request.batch_size];
    assert_eq!((request.is_renew_ack, limits.map(|limit| limit == 0)), (is_renewal, [is_renewal; 5]));
    let body = encode_checked(&request, 2);
    let mut reader = BodyReader::new(&body, true);
    assert_eq!(fields(&mut reader, 2), expected);
    reader.finish().expect("the request is valid");

    let partitions = [AcknowledgePartition::new(1, &acks)];
    let topics = [AcknowledgeTopic::new(Uuid([1; 16]), &partitions)];
    assert_eq!(ShareAcknowledgeRequest::new("group", "member", 1, &topics).is_renew_ack, is_renewal);
}

fn has_renewal(acks: &[Ack]) -> bool {
    acks.iter().any(|(_, kind)| *kind == Type::RENEW)
}

/// Writes or reads a request, and returns the acknowledgements of all partitions.
fn fields<'a>(body: &mut impl Body<'a>, version: i16) -> Vec<Ack> {
    body.nullable_string(); // GroupId
    body.nullable_string(); // MemberId
    body.int32(); // ShareSessionEpoch
    body.int32(); // MaxWaitMs
    body.int32(); // MinBytes
    body.int32(); // MaxBytes
    if version >= 1 {
        body.int32(); // MaxRecords
        body.int32(); // BatchSize
    }
    if version >= 2 {
        body.int8(); // ShareAcquireMode
        body.bool(); // IsRenewAck
    }
    let mut acks = Vec::new();
    for _ in 0..body.count() {
        body.uuid(); // TopicId
        for _ in 0..body.count() {
            partition(body, version, &mut acks);
        }
        body.tags();
    }
    for _ in 0..body.count() {
        body.uuid(); // the ID of a forgotten topic
        for _ in 0..body.count() {
            body.int32();
        }
        body.tags();
    }
    body.tags();
    acks
}

fn partition<'a>(body: &mut impl Body<'a>, version: i16, acks: &mut Vec<Ack>) {
    body.int32(); // PartitionIndex
    if version == 0 {
        body.int32(); // PartitionMaxBytes
    }
    for _ in 0..body.count() {
        let offsets = body.int64()..=body.int64();
        for _ in 0..body.count() {
            acks.push((offsets.clone(), Type(body.int8())));
        }
        body.tags();
    }
    body.tags();
}
