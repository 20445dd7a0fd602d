//! A Produce, ShareFetch or ShareAcknowledge request that lists a partition twice fails to encode, unless it comes from a view.

use kafka_view::messages::produce::*;
use kafka_view::messages::share_acknowledge::{AcknowledgePartition, AcknowledgeTopic, ShareAcknowledgeRequest};
use kafka_view::messages::share_fetch::{FetchPartition, FetchTopic, ShareFetchRequest, ShareFetchRequestView};
use kafka_view::messages::{api_versions::ApiVersionsResponseView, header::RequestHeader};
use kafka_view::{
    ApiKey, Decode, Encode, EncodeError, EncodeErrorKind, Request, UncheckedPartitions, Uuid, VersionError,
    array_from_fn, array_from_iter, frame,
};
use std::collections::BTreeSet;
use std::sync::Mutex;
use std::sync::atomic::{AtomicI32, Ordering::Relaxed};

/// A topic's name, and its partitions.
type Entry<'a> = (&'a str, &'a [i32]);

fn id(name: &str) -> Uuid {
    let mut id = Uuid([1; 16]);
    id.0[15] = name.as_bytes()[0];
    id
}

fn partition(index: i32) -> PartitionProduceData<'static> {
    PartitionProduceData { index, ..Default::default() }
}

fn topic<'a>(name: &'a str, topic_id: Uuid, partitions: &'a [PartitionProduceData<'a>]) -> TopicProduceData<'a> {
    TopicProduceData { name: name.into(), topic_id, partition_data: partitions.into(), ..Default::default() }
}

#[track_caller]
fn is_refused<R: Encode>(request: &R, version: i16) -> bool {
    let Err(error) = request.encoded_len(version) else { return false };
    assert_eq!(error.kind, EncodeErrorKind::DuplicatePartition);
    let (_, field) = error.named::<R>().field().unwrap();
    assert!(["TopicData", "Topics"].contains(&field), "{field}");
    true
}

/// Calls `then` with a Produce request whose topics come from a closure, and its partitions from iterators.
fn with_generated<T>(entries: &[Entry<'_>], on_run: impl Fn() + Sync, then: impl Fn(ProduceRequest<'_>) -> T) -> T {
    let lock = Mutex::new(());
    let topics = array_from_fn(|topics| {
        let _guard = lock.try_lock().expect("the closure does not run inside itself");
        on_run();
        let mut copy = String::new();
        for (name, indexes) in entries {
            copy.replace_range(.., name); // all names have the same address
            let partitions = array_from_iter(indexes.iter().copied().map(partition));
            topics.push(TopicProduceData { partition_data: (&partitions).into(), ..topic(&copy, id(name), &[]) });
        }
    });
    then(ProduceRequest::new(&topics))
}

/// Whether the three requests refuse these entries. Slices and generated arrays must agree.
fn are_refused(entries: &[Entry<'_>]) -> bool {
    fn lists<T>(entries: &[Entry<'_>], partition: impl Fn(i32) -> T) -> Vec<Vec<T>> {
        Vec::from_iter(entries.iter().map(|(_, indexes)| Vec::from_iter(indexes.iter().copied().map(&partition))))
    }
    let names = || entries.iter().map(|(name, _)| *name);

    let partitions = lists(entries, partition);
    let topics = Vec::from_iter(names().zip(&partitions).map(|(name, list)| topic(name, id(name), list)));
    let produce = ProduceRequest::new(&topics);
    let partitions = lists(entries, |index| AcknowledgePartition::new(index, &[]));
    let topics = Vec::from_iter(names().zip(&partitions).map(|(name, list)| AcknowledgeTopic::new(id(name), list)));
    let acknowledge = ShareAcknowledgeRequest::new("g", "m", 1, &topics);
    let partitions = lists(entries, |index| FetchPartition::new(index, &[]));
    let topics = array_from_iter(names().zip(&partitions).map(|(name, list)| FetchTopic::new(id(name), list)));
    let fetch = ShareFetchRequest::new("g", "m", 1, &topics);

    let verdicts = [
        is_refused(&produce, 12),
        is_refused(&produce, 13),
        with_generated(entries, || (), |request| is_refused(&request, 12)),
        is_refused(&acknowledge, 1),
        is_refused(&fetch, 1),
    ];
    assert_eq!(verdicts, [verdicts[0]; 5], "{entries:?}");
    verdicts[0]
}

#[test]
fn a_repeat_is_refused_wherever_it_is() {
    assert!(are_refused(&[("a", &[0, 0])]));
    assert!(are_refused(&[("a", &[9, 3, 7, 5, 8, 5, 1])]));
    assert!(are_refused(&[("a", &[0]), ("b", &[0]), ("a", &[0])]));
    assert!(are_refused(&[("a", &[i32::MAX, i32::MIN, i32::MAX])]));
    assert!(are_refused(&[("a", &[i32::MIN, -1, i32::MIN])]));
    assert!(!are_refused(&[("a", &[i32::MAX, 0, i32::MIN, -1])]));
    assert!(!are_refused(&[("a", &[2, 0, 1]), ("b", &[0]), ("a", &[3])]));
    assert!(!are_refused(&[]));
}

/// Tries every sequence of up to five steps, each of which starts an entry or adds a partition to it.
#[test]
fn the_encoder_agrees_with_a_set() {
    for len in 0..=5 {
        for mut steps in 0..5_u32.pow(len) {
            let mut entries = vec![("a", Vec::new())];
            for _ in 0..len {
                match steps % 5 {
                    3 => entries.push(("a", Vec::new())),
                    4 => entries.push(("b", Vec::new())),
                    index => entries.last_mut().unwrap().1.push(index as i32),
                }
                steps /= 5;
            }
            let entries = Vec::from_iter(entries.iter().map(|(name, indexes)| (*name, &indexes[..])));
            let mut seen = BTreeSet::new();
            let has_repeat = entries.iter().any(|(name, indexes)| indexes.iter().any(|it| !seen.insert((name, it))));
            assert_eq!(are_refused(&entries), has_repeat, "{entries:?}");
        }
    }
}

#[test]
fn topics_are_compared_by_what_the_version_encodes() {
    let partitions = [partition(0)];
    let pair = |topics: [(&str, Uuid); 2], version| {
        let topics = topics.map(|(name, topic_id)| topic(name, topic_id, &partitions));
        ProduceRequest::new(&topics).encoded_len(version).err().map(|error| error.kind)
    };
    let refused = Some(EncodeErrorKind::DuplicatePartition);
    for version in 0..=12 {
        assert_eq!(pair([("a", Uuid::ZERO), ("b", Uuid::ZERO)], version), None);
        assert_eq!(pair([("a", id("a")), ("a", id("b"))], version), refused);
    }
    assert_eq!(pair([("a", id("a")), ("a", id("b"))], 13), None);
    assert_eq!(pair([("a", id("a")), ("b", id("a"))], 13), refused);
    // The missing IDs are the cause, although they also make the topics look alike.
    assert_eq!(pair([("a", Uuid::ZERO), ("b", Uuid::ZERO)], 13), Some(EncodeErrorKind::FieldNotInVersion));

    let (longest, too_long) = ("a".repeat(249), "a".repeat(1000));
    let names = ["a", "aa", &("a".repeat(248) + "b"), &longest, &too_long];
    for first in names {
        for second in names {
            let expected = refused.filter(|_| first == second);
            assert_eq!(pair([(first, Uuid::ZERO), (second, Uuid::ZERO)], 12), expected);
        }
    }
}

#[test]
fn every_function_that_encodes_refuses_a_repeat() {
    fn errors(request: &impl Request) -> [Option<EncodeError>; 10] {
        let header = RequestHeader { request_api_key: ApiKey::PRODUCE, request_api_version: 9, ..Default::default() };
        let (buf, out) = (&mut [0; 128], &mut Vec::new());
        [
            request.encode(9, buf).err(),
            request.encoded_len(9).err(),
            request.append_to(9, out).err(),
            request.encode_pieces(9, buf).err(),
            frame::encode_request(request, 9, 1, None, buf).err(),
            frame::encode_request_with_header(request, &header, buf).err(),
            frame::append_request(request, 9, 1, None, out).err(),
            frame::append_request_with_header(request, &header, out).err(),
            frame::request_len(request, 9, None).err(),
            frame::request_pieces(request, 9, 1, None, buf).err(),
        ]
    }
    let partitions = [partition(0); 2];
    let topics = [topic("a", Uuid::ZERO, &partitions)];
    let request = ProduceRequest::new(&topics);
    let kinds = errors(&request).map(|error| error.map(|error| error.kind));
    assert_eq!(kinds, [Some(EncodeErrorKind::DuplicatePartition); 10]);
    assert_eq!(request.best_version(3..=13), Err(VersionError::Encode(request.encoded_len(12).unwrap_err())));
    assert_eq!(errors(&UncheckedPartitions(&request)), [None; 10]);
}

#[test]
fn an_unchecked_request_is_otherwise_the_same() {
    let partitions = [PartitionProduceData { records: Some([7; 500][..].into()), ..Default::default() }];
    let topics = [topic("a", Uuid::ZERO, &partitions)];
    let request = ProduceRequest { transactional_id: Some("t".into()), ..ProduceRequest::new(&topics) };
    let (mut buf, mut expected) = ([0; 64], Vec::new());
    request.append_to(9, &mut expected).unwrap();
    assert_eq!(Vec::from_iter(UncheckedPartitions(&request).encode_pieces(9, &mut buf).unwrap()).concat(), expected);

    // This broker has Produce 3 to 13, and no features.
    let broker = ApiVersionsResponseView::decode(b"\0\0\0\0\0\x01\0\0\0\x03\0\x0d", 0).unwrap();
    assert_eq!(broker.best_version_for(&UncheckedPartitions(&request)), Ok(11));
    assert_eq!(UncheckedPartitions(&request).best_version(13..=13), Err(VersionError::MissingTopicNameOrId));
    let strict = ShareFetchRequest { share_acquire_mode: 1, ..Default::default() };
    assert_eq!(UncheckedPartitions(&strict).best_version(1..=1), Err(VersionError::TooOld { needed: 2 }));
}

#[test]
fn a_proxy_can_forward_a_repeat() {
    let partitions = [partition(0); 2];
    let topics = [topic("a", id("a"), &partitions); 2];
    let mut body = Vec::new();
    UncheckedPartitions(&ProduceRequest::new(&topics)).append_to(9, &mut body).unwrap();
    let view = ProduceRequestView::decode(&body, 9).unwrap();

    let stored = Vec::from_iter(view.topic_data.iter().map(TopicProduceData::from));
    let changed_topics = view.topic_data.encode_with(|_, place| place.write(topics[0]));
    let changed_partitions = array_from_fn(|topics| {
        for topic in view.topic_data {
            let partitions = topic.partition_data.encode_with(|partition, place| place.write(partition.into()));
            topics.push(TopicProduceData { partition_data: (&partitions).into(), ..topic.into() });
        }
    });
    for topic_data in [view.topic_data.into(), (&stored).into(), (&changed_topics).into(), (&changed_partitions).into()]
    {
        let request = ProduceRequest { topic_data, ..view.into() };
        let mut forwarded = Vec::new();
        request.append_to(9, &mut forwarded).unwrap();
        assert_eq!(forwarded, body);
        assert!(!is_refused(&request, 3));
    }
    // The program's own entries are still checked.
    assert!(is_refused(&ProduceRequest::new(&[stored[0], topics[0]]), 9));

    let partitions = [FetchPartition::new(0, &[]); 2];
    let topics = [FetchTopic::new(id("a"), &partitions)];
    let mut body = Vec::new();
    UncheckedPartitions(&ShareFetchRequest::new("g", "m", 1, &topics)).append_to(1, &mut body).unwrap();
    assert!(!is_refused(&ShareFetchRequest::from(ShareFetchRequestView::decode(&body, 1).unwrap()), 2));
}

#[test]
fn the_check_takes_the_documented_passes() {
    let extra_passes = |entries: &[Entry<'_>]| {
        let runs = AtomicI32::new(0);
        let count_run = || _ = runs.fetch_add(1, Relaxed);
        with_generated(entries, count_run, |request| request.encoded_len(12).unwrap());
        runs.into_inner() - 2 // one run counts the topics, and one writes them
    };
    let ascending = Vec::from_iter(0..40);
    let descending = Vec::from_iter((0..40).rev());
    assert_eq!(extra_passes(&[("a", &ascending)]), 1);
    assert_eq!(extra_passes(&Vec::from_iter(ascending.chunks(1).map(|indexes| ("a", indexes)))), 1);
    assert_eq!(extra_passes(&[("c", &ascending), ("a", &ascending), ("b", &ascending)]), 3);
    assert_eq!(extra_passes(&[("a", &descending)]), 40);
    let interleaved = Vec::from_iter(["a", "b"].into_iter().cycle().zip(descending.chunks(2)));
    assert!(extra_passes(&interleaved) <= 40);
    // Entries without partitions to check, like those of a view, take no passes of their own.
    assert_eq!(extra_passes(&[("a", &[]), ("b", &[]), ("c", &[0])]), 1);
}

#[test]
fn the_check_ends_even_if_an_array_keeps_growing() {
    let runs = AtomicI32::new(0);
    let topics = array_from_fn(|topics| {
        let len = runs.fetch_add(1, Relaxed) + 2;
        assert!(len < 1000, "the check does not end");
        let partitions = array_from_iter((0..len).rev().map(partition));
        topics.push(TopicProduceData { partition_data: (&partitions).into(), ..Default::default() });
    });
    assert!(!is_refused(&ProduceRequest::new(&topics), 9));
}
