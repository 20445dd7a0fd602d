//! A Produce, ShareFetch or ShareAcknowledge request that lists a partition twice fails to encode, unless its array of topics is a view's.

use kafka_view::messages::produce::*;
use kafka_view::messages::share_acknowledge::{
    AcknowledgePartition, AcknowledgeTopic, ShareAcknowledgeRequest, ShareAcknowledgeRequestView,
};
use kafka_view::messages::share_fetch::{FetchPartition, FetchTopic, ShareFetchRequest, ShareFetchRequestView};
use kafka_view::messages::{api_versions::ApiVersionsResponseView, header::RequestHeader};
use kafka_view::{
    ApiKey, Decode, Encode, EncodeError, EncodeErrorKind, Request, UncheckedPartitions, Uuid, VersionError,
    array_from_fn, array_from_iter, frame,
};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::Index;
use proptest::test_runner::RngSeed;
use std::collections::BTreeSet;
use std::sync::Mutex;
use std::sync::atomic::{AtomicI32, Ordering::Relaxed};

/// A topic's name, and its partitions.
type Entry<'a> = (&'a str, &'a [i32]);

/// The number of partitions that one pass of the check keeps.
const KEYS_PER_PASS: i32 = if cfg!(kafka_view_small) { 16 } else { 128 };

/// The most partitions that the check compares.
const LIMIT: i32 = 10_000;

/// An ID that ends in a name of up to 16 bytes.
fn id(name: &str) -> Uuid {
    let mut id = Uuid([1; 16]);
    id.0[16 - name.len()..].copy_from_slice(name.as_bytes());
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

fn unchecked_body(request: &impl Request, version: i16) -> Vec<u8> {
    let mut body = Vec::new();
    UncheckedPartitions(request).append_to(version, &mut body).unwrap();
    body
}

fn has_repeat(entries: &[Entry<'_>]) -> bool {
    let mut seen = BTreeSet::new();
    entries.iter().any(|(name, indexes)| indexes.iter().any(|index| !seen.insert((name, index))))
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

/// Whether the three requests refuse these entries. Slices, generated arrays and the merged topics of views must agree.
fn are_refused(entries: &[Entry<'_>]) -> bool {
    fn lists<T>(entries: &[Entry<'_>], partition: impl Fn(i32) -> T) -> Vec<Vec<T>> {
        Vec::from_iter(entries.iter().map(|(_, indexes)| Vec::from_iter(indexes.iter().copied().map(&partition))))
    }
    let names = || entries.iter().map(|(name, _)| *name);

    let partitions = lists(entries, partition);
    let topics = Vec::from_iter(names().zip(&partitions).map(|(name, list)| topic(name, id(name), list)));
    let produce = ProduceRequest::new(&topics);
    // A gateway merges the requests of several devices, here with up to two entries each.
    let bodies = Vec::from_iter(topics.chunks(2).map(|topics| unchecked_body(&ProduceRequest::new(topics), 12)));
    let views = bodies.iter().flat_map(|body| ProduceRequestView::decode(body, 12).unwrap().topic_data);
    let merged = Vec::from_iter(views.clone().map(TopicProduceData::from));
    let merged_by_iterator = array_from_iter(views.clone());
    let merged_and_changed = array_from_fn(|topics| {
        for topic in views.clone() {
            let partitions = topic.partition_data.encode_with(|partition, place| place.write(partition.into()));
            topics.push(TopicProduceData { partition_data: (&partitions).into(), ..topic.into() });
        }
    });
    // Every second entry is the gateway's own.
    let mixed = Vec::from_iter((0..topics.len()).map(|at| if at % 2 == 0 { merged[at] } else { topics[at] }));

    let partitions = lists(entries, |index| AcknowledgePartition::new(index, &[]));
    let topics = Vec::from_iter(names().zip(&partitions).map(|(name, list)| AcknowledgeTopic::new(id(name), list)));
    let acknowledge = ShareAcknowledgeRequest::new("g", "m", 1, &topics);
    let body = unchecked_body(&acknowledge, 1);
    let view = ShareAcknowledgeRequestView::decode(&body, 1).unwrap();
    let merged_acknowledge = Vec::from_iter(view.topics.iter().map(AcknowledgeTopic::from));

    let partitions = lists(entries, |index| FetchPartition::new(index, &[]));
    let topics = array_from_iter(names().zip(&partitions).map(|(name, list)| FetchTopic::new(id(name), list)));
    let fetch = ShareFetchRequest::new("g", "m", 1, &topics);
    let body = unchecked_body(&fetch, 1);
    let merged_fetch = array_from_iter(ShareFetchRequestView::decode(&body, 1).unwrap().topics);

    let verdicts = [
        is_refused(&produce, 12),
        is_refused(&produce, 13),
        with_generated(entries, || (), |request| is_refused(&request, 12)),
        is_refused(&ProduceRequest::new(&merged), 12),
        is_refused(&ProduceRequest::new(&merged_by_iterator), 12),
        is_refused(&ProduceRequest::new(&merged_and_changed), 12),
        is_refused(&ProduceRequest::new(&mixed), 8),
        is_refused(&acknowledge, 1),
        is_refused(&ShareAcknowledgeRequest::new("g", "m", 1, &merged_acknowledge), 1),
        is_refused(&fetch, 1),
        is_refused(&ShareFetchRequest::new("g", "m", 1, &merged_fetch), 1),
    ];
    assert_eq!(verdicts, [verdicts[0]; 11], "{entries:?}");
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
            assert_eq!(are_refused(&entries), has_repeat(&entries), "{entries:?}");
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 40, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Default::default() })]

    /// The requests need several passes. Each is tried without a repeat, and then with a copy of one partition in any entry.
    #[test]
    fn the_encoder_agrees_with_a_set_on_large_requests(
        mut lists in vec((0..5_usize, vec(prop_oneof![0..300, any::<i32>()], 0..100)), 1..10),
        (source, target, place) in any::<(Index, Index, Index)>(),
    ) {
        const NAMES: [&str; 5] = ["a", "b", "orders-1", "orders-10", "orders-eu-west-1"];
        let verdicts = |lists: &[(usize, Vec<i32>)]| {
            let entries = Vec::from_iter(lists.iter().map(|(topic, indexes)| (NAMES[*topic], &indexes[..])));
            (are_refused(&entries), has_repeat(&entries))
        };
        let mut seen = BTreeSet::new();
        for (topic, indexes) in &mut lists {
            indexes.retain(|index| seen.insert((*topic, *index)));
        }
        prop_assert_eq!(verdicts(&lists), (false, false));

        prop_assume!(!seen.is_empty());
        let (_, copy) = *source.get(&Vec::from_iter(seen));
        let (_, indexes) = target.get_mut(&mut lists);
        indexes.insert(place.index(indexes.len() + 1), copy);
        let (is_refused, has_repeat) = verdicts(&lists);
        prop_assert_eq!(is_refused, has_repeat);
    }
}

#[test]
fn every_partition_is_compared_with_the_next_and_the_last() {
    // Unlike consecutive indexes, squares collide in the table.
    let distinct = Vec::from_iter((0..2 * KEYS_PER_PASS + 2).rev().map(|root| partition(root * root)));
    for at in 0..distinct.len() {
        for (len, place) in [(at + 1, "next"), (distinct.len(), "last")] {
            let partitions = [&distinct[..len], &distinct[at..=at]].concat();
            assert!(is_refused(&ProduceRequest::new(&[topic("a", Uuid::ZERO, &partitions)]), 12), "{at}, {place}");
        }
    }
}

/// A weak hash would give similar names or IDs keys that are close enough for an index to bridge the gap.
#[test]
fn similar_topics_are_not_mistaken_for_each_other() {
    let partitions = [0, 1, 256, i32::MAX, -1].map(partition);
    let mut names = Vec::new();
    for number in 0..100 {
        names.push(format!("{number}"));
        names.push(format!("\0{number}"));
        names.push(format!("{number:08}00000000"));
        names.push(format!("00000000{:08}", number + 1));
        names.push(format!("{0:08}{0:08}", number + 1));
    }
    let topics = Vec::from_iter(names.iter().map(|name| topic(name, id(name), &partitions)));
    assert!(!is_refused(&ProduceRequest::new(&topics), 12));
    assert!(!is_refused(&ProduceRequest::new(&topics), 13));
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
fn a_proxy_can_forward_any_request() {
    let repeated = [partition(0); 2];
    let too_many = Vec::from_iter((0..=LIMIT).rev().map(partition));
    for partitions in [&repeated[..], &too_many] {
        let topics = [topic("a", id("a"), partitions); 2];
        let body = unchecked_body(&ProduceRequest::new(&topics), 9);
        let view = ProduceRequestView::decode(&body, 9).unwrap();
        let changed = view.topic_data.encode_with(|_, place| place.write(topics[0]));
        for topic_data in [view.topic_data.into(), (&changed).into()] {
            let request = ProduceRequest { topic_data, ..view.into() };
            let mut forwarded = Vec::new();
            request.append_to(9, &mut forwarded).unwrap();
            assert_eq!(forwarded, body);
            assert!(!is_refused(&request, 3));
        }
    }

    let partitions = [FetchPartition::new(0, &[]); 2];
    let body = unchecked_body(&ShareFetchRequest::new("g", "m", 1, &[FetchTopic::new(id("a"), &partitions)]), 1);
    assert!(!is_refused(&ShareFetchRequest::from(ShareFetchRequestView::decode(&body, 1).unwrap()), 2));

    let partitions = [AcknowledgePartition::new(0, &[]); 2];
    let topics = [AcknowledgeTopic::new(id("a"), &partitions)];
    let body = unchecked_body(&ShareAcknowledgeRequest::new("g", "m", 1, &topics), 1);
    assert!(!is_refused(&ShareAcknowledgeRequest::from(ShareAcknowledgeRequestView::decode(&body, 1).unwrap()), 2));
}

/// Returns the number of passes that the check takes, and its error.
fn passes_and_error(entries: &[Entry<'_>]) -> (i32, Option<EncodeErrorKind>) {
    let runs = AtomicI32::new(0);
    let count_run = || _ = runs.fetch_add(1, Relaxed);
    let error = with_generated(entries, count_run, |request| request.encoded_len(12).err());
    // One run counts the topics, and one writes them.
    (runs.into_inner() - 2, error.map(|error| error.kind))
}

#[test]
fn the_check_takes_the_documented_passes() {
    let ascending = Vec::from_iter(0..KEYS_PER_PASS);
    let descending = Vec::from_iter((0..3 * KEYS_PER_PASS).rev());
    assert_eq!(passes_and_error(&[("a", &ascending)]), (1, None));
    assert_eq!(passes_and_error(&[("a", &[]), ("b", &ascending)]), (1, None));
    assert_eq!(passes_and_error(&[("a", &[0]), ("b", &ascending)]), (2, None));
    assert_eq!(passes_and_error(&[("c", &ascending), ("a", &ascending), ("b", &ascending)]), (3, None));
    // The first pass finds that the partitions do not ascend.
    assert_eq!(passes_and_error(&[("a", &descending)]), (4, None));
}

#[test]
fn a_request_beyond_the_limit_is_refused_after_one_pass() {
    let too_many = Some(EncodeErrorKind::TooManyPartitions);
    let half = Vec::from_iter(0..LIMIT / 2);
    let most_passes = (LIMIT + KEYS_PER_PASS - 1) / KEYS_PER_PASS;
    assert_eq!(passes_and_error(&[("a", &half), ("b", &half)]), (most_passes, None));
    assert_eq!(passes_and_error(&[("a", &half), ("b", &half), ("c", &[0])]), (1, too_many));
    // The pass ends at the limit, so only the writer runs the last entry's iterator.
    let runs = AtomicI32::new(0);
    let partitions = Vec::from_iter((0..2 * LIMIT).map(partition));
    let counted = array_from_iter([partition(0)].into_iter().inspect(|_| _ = runs.fetch_add(1, Relaxed)));
    let last = TopicProduceData { partition_data: (&counted).into(), ..topic("a", id("a"), &[]) };
    let error = ProduceRequest::new(&[topic("a", id("a"), &partitions), last]).encoded_len(12).unwrap_err();
    assert_eq!((Some(error.kind), runs.into_inner()), (too_many, 1));
    assert!(error.to_string().contains("UncheckedPartitions"), "{error}");

    let empty_entries = vec![("a", &[][..]); LIMIT as usize + 1];
    assert_eq!(passes_and_error(&empty_entries[1..]), (1, None));
    assert_eq!(passes_and_error(&empty_entries), (0, too_many));
}

#[test]
fn one_topic_with_ascending_partitions_has_no_limit() {
    let mut indexes = Vec::from_iter([i32::MIN].into_iter().chain(-1..2 * LIMIT));
    assert_eq!(passes_and_error(&[("a", &indexes)]), (1, None));
    indexes.push(-2);
    assert_eq!(passes_and_error(&[("a", &indexes)]), (2, Some(EncodeErrorKind::TooManyPartitions)));
}

#[test]
fn the_check_ends_even_if_an_array_keeps_growing() {
    let runs = AtomicI32::new(0);
    let topics = array_from_fn(|topics| {
        let len = 1000 * (runs.fetch_add(1, Relaxed) + 1);
        assert!(len < 2 * LIMIT, "the check does not end");
        let partitions = array_from_iter((0..len).rev().map(partition));
        topics.push(TopicProduceData { partition_data: (&partitions).into(), ..Default::default() });
    });
    assert_eq!(ProduceRequest::new(&topics).encoded_len(9).unwrap_err().kind, EncodeErrorKind::TooManyPartitions);
}
