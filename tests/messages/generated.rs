//! Arrays from iterators and closures: they behave as slices do, and an erratic source cannot corrupt a message.

use crate::support::rng::Rng;
use kafka_view::frame::{self, FrameKind};
use kafka_view::messages::consumer_group_records::{
    ClassicMemberMetadata, ClassicProtocol, ConsumerGroupMemberMetadataValue, ConsumerGroupMemberMetadataValueView,
};
use kafka_view::messages::delete_topics::DeleteTopicsRequest;
use kafka_view::messages::list_offsets::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic, MAX_TIMESTAMP};
use kafka_view::messages::share_acknowledge::{
    AcknowledgePartition, AcknowledgeTopic, AcknowledgementBatch, ShareAcknowledgeRequest,
};
use kafka_view::messages::{fetch::*, header::ResponseHeaderView, offset_fetch::*};
use kafka_view::share::AcknowledgeType;
use kafka_view::{
    ApiKey, Decode, Encode, EncodeError, EncodeErrorKind, Items, Request, Str, Uuid, VersionError, array_from_fn,
    array_from_iter,
};
use std::collections::BTreeMap;
use std::panic::{RefUnwindSafe, UnwindSafe};
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

fn encoded(message: &impl Encode, version: i16) -> Result<Vec<u8>, EncodeError> {
    let mut bytes = Vec::new();
    message.append_to(version, &mut bytes).map(|_| bytes)
}

fn topic<'a>(name: &'a str, indexes: impl Into<Items<'a, i32>>) -> OffsetFetchRequestTopics<'a> {
    OffsetFetchRequestTopics { name: name.into(), partition_indexes: indexes.into(), ..Default::default() }
}

#[test]
fn three_levels_from_maps_have_the_bytes_and_errors_of_slices() {
    let mut rng = Rng::new(1);
    for _ in 0..50 {
        let mut data = BTreeMap::<String, BTreeMap<String, Vec<i32>>>::new();
        for _ in 0..rng.below(8) {
            // A compact count has two bytes from 127 on.
            let indexes = 0..*rng.pick(&[0, 1, 126, 127]).unwrap();
            data.entry("g".repeat(rng.below(3))).or_default().insert("t".repeat(rng.below(9)), indexes.collect());
        }
        let topics: Vec<Vec<_>> =
            data.values().map(|topics| topics.iter().map(|(name, indexes)| topic(name, indexes)).collect()).collect();
        let groups: Vec<_> =
            data.keys().zip(&topics).map(|(id, topics)| OffsetFetchRequestGroup::new(id.as_str(), topics)).collect();
        let stored = OffsetFetchRequest::new(&groups);

        let groups = array_from_fn(|groups| {
            for (id, wanted) in &data {
                let topics = array_from_fn(|topics| {
                    for (name, indexes) in wanted {
                        topics.push(topic(name, &array_from_iter(indexes.iter().copied())));
                    }
                });
                groups.push(OffsetFetchRequestGroup::new(id.as_str(), &topics));
            }
        });
        let generated = OffsetFetchRequest::new(&groups);
        for version in 0..=11 {
            assert_eq!(encoded(&generated, version), encoded(&stored, version));
            assert_eq!(generated.encoded_len(version), stored.encoded_len(version));
            assert_eq!(generated.encode(version, &mut [0; 20]), stored.encode(version, &mut [0; 20]));
            assert_eq!(generated.best_version(0..=version), stored.best_version(0..=version));
        }
    }
}

#[test]
fn strings_and_filtered_views_convert_into_elements() {
    let names = ["a", "b"].map(Str::from);
    let from_iter = array_from_iter("a b".split(' '));
    let from_fn = array_from_fn(|names| ('a'..='b').for_each(|name| names.push(name.to_string().as_str().into())));
    let delete = |topic_names| encoded(&DeleteTopicsRequest { topic_names, ..Default::default() }, 1).unwrap();
    assert_eq!(delete((&from_iter).into()), delete((&names).into()));
    assert_eq!(delete((&from_fn).into()), delete((&names).into()));

    let groups = names.map(OffsetFetchRequestGroup::all_topics);
    let bytes = encoded(&OffsetFetchRequest::new(&groups), 8).unwrap();
    let view = OffsetFetchRequestView::decode(&bytes, 8).unwrap();
    let kept = array_from_iter(view.groups.iter().filter(|group| group.group_id == "b"));
    assert_eq!(encoded(&OffsetFetchRequest::new(&kept), 9), encoded(&OffsetFetchRequest::new(&groups[1..]), 9));
}

#[test]
fn each_level_of_closures_adds_one_run_and_an_exact_iterator_runs_once() {
    let runs = [const { AtomicUsize::new(0) }; 4];
    let groups = array_from_fn(|groups| {
        runs[0].fetch_add(1, Relaxed);
        let topics = array_from_fn(|topics| {
            runs[1].fetch_add(1, Relaxed);
            topics.push(topic("a", &array_from_fn(|indexes| indexes.push(runs[2].fetch_add(1, Relaxed) as i32))));
            topics.push(topic("b", &array_from_iter((0..1).map(|_| runs[3].fetch_add(1, Relaxed) as i32))));
        });
        groups.push(OffsetFetchRequestGroup::new("g", &topics));
    });
    OffsetFetchRequest::new(&groups).encode(9, &mut [0; 99]).unwrap();
    assert_eq!(runs.map(AtomicUsize::into_inner), [2, 3, 4, 1]);
}

/// The body in a frame that must fill `bytes`.
fn body_of(bytes: &[u8], version: i16) -> Vec<u8> {
    let (content, rest) = frame::split(bytes, FrameKind::Response, usize::MAX).unwrap();
    assert!(rest.is_empty());
    ResponseHeaderView::split(content, ApiKey::FETCH, version).unwrap().1.to_vec()
}

/// The body of a response, from each way of encoding it.
fn bodies(response: &FetchResponse<'_>, version: i16) -> [Result<Vec<u8>, EncodeError>; 6] {
    let mut buf = [0xaa; 8192];
    let mut appended = Vec::new();
    [
        encoded(response, version),
        response.encode(version, &mut buf).map(|len| buf[..len].to_vec()),
        response.encode_pieces(version, &mut buf).map(|pieces| Vec::from_iter(pieces).concat()),
        frame::append_response(response, version, 7, &mut appended).map(|_| body_of(&appended, version)),
        frame::encode_response(response, version, 7, &mut buf).map(|len| body_of(&buf[..len], version)),
        frame::response_pieces(response, version, 7, &mut buf)
            .map(|pieces| body_of(&Vec::from_iter(pieces).concat(), version)),
    ]
}

#[test]
fn an_erratic_source_gives_an_error_or_a_well_formed_message() {
    let rng = Mutex::new(Rng::new(2));
    let usually = |usual: usize| {
        let mut rng = rng.lock().unwrap();
        if rng.one_in(8) { rng.below(2 * usual) } else { usual }
    };
    let bytes = || &[b'x'; 200][..usually(100)];
    let mut successes = [0; 6];
    for version in [4, 12, 16].repeat(200) {
        let partitions = array_from_fn(|partitions| {
            for _ in 0..usually(2) {
                let aborted =
                    array_from_iter([AbortedTransaction::default(); 2].into_iter().filter(|_| usually(1) > 0));
                let aborted_transactions = Some((&aborted).into());
                partitions.push(PartitionData {
                    records: Some(bytes().into()),
                    aborted_transactions,
                    ..Default::default()
                });
            }
        });
        // Pieces leave the records of these partitions in place, before and after the generated ones.
        let stored = [PartitionData { records: Some(b"stored"[..].into()), ..Default::default() }];
        let topics = [(&stored).into(), (&partitions).into(), (&stored).into()]
            .map(|partitions| FetchableTopicResponse { partitions, ..Default::default() });
        // A tagged field from version 16.
        let nodes = array_from_iter((15..version).map(|_| NodeEndpoint { host: bytes().into(), ..Default::default() }));
        let response =
            FetchResponse { responses: (&topics).into(), node_endpoints: (&nodes).into(), ..Default::default() };
        for (way, body) in bodies(&response, version).into_iter().enumerate() {
            match body {
                Ok(body) => {
                    let view = FetchResponseView::decode(&body, version).unwrap();
                    assert_eq!(view.responses.iter().last().map(Into::into), Some(topics[2]));
                    successes[way] += 1;
                }
                Err(error) => assert_eq!(error.kind, EncodeErrorKind::ElementsChanged),
            }
        }
    }
    assert!(successes.iter().all(|count| (100..500).contains(count)), "{successes:?}");
}

#[test]
fn the_error_names_the_array_whose_count_changed() {
    let count = AtomicUsize::new(2);
    let groups = array_from_fn(|groups| (0..count.load(Relaxed)).for_each(|_| groups.push(Default::default())));
    for changed in [0, 1, 3] {
        count.store(changed, Relaxed);
        let error = OffsetFetchRequest::new(&groups).encoded_len(9).unwrap_err();
        assert_eq!(
            error.named::<OffsetFetchRequest<'_>>().to_string(),
            "OffsetFetchRequest.Groups: data changed during encoding"
        );
    }
}

#[test]
fn appending_gives_up_on_a_source_that_keeps_growing() {
    let len = AtomicUsize::new(2000);
    let groups = array_from_fn(|groups| {
        groups.push(OffsetFetchRequestGroup::all_topics(&"g".repeat(len.fetch_add(1, Relaxed))))
    });
    let mut out = vec![1, 2];
    assert_eq!(
        OffsetFetchRequest::new(&groups).append_to(9, &mut out).unwrap_err().kind,
        EncodeErrorKind::ElementsChanged
    );
    assert_eq!(out, [1, 2]);
}

#[test]
fn too_many_elements_are_refused_without_a_pass() {
    let groups = array_from_iter(std::iter::repeat_n(OffsetFetchRequestGroup::default(), usize::MAX));
    assert_eq!(OffsetFetchRequest::new(&groups).encoded_len(9).unwrap_err().kind, EncodeErrorKind::TooLong);
}

#[test]
fn a_tagged_struct_is_left_out_or_has_the_size_of_its_array() {
    let member = |count, growth| {
        let len = AtomicUsize::new(0);
        let protocol =
            |_| ClassicProtocol { metadata: &[0; 9][..len.fetch_add(growth, Relaxed)], ..Default::default() };
        let protocols = array_from_iter((0..count).map(protocol));
        let classic = ClassicMemberMetadata { supported_protocols: (&protocols).into(), ..Default::default() };
        encoded(&ConsumerGroupMemberMetadataValue { classic_member_metadata: Some(classic), ..Default::default() }, 0)
    };
    assert_eq!(member(0, 0), encoded(&ConsumerGroupMemberMetadataValue::default(), 0));
    assert_eq!(member(1, 1).unwrap_err().kind, EncodeErrorKind::ElementsChanged);
    let bytes = member(2, 0).unwrap();
    let view = ConsumerGroupMemberMetadataValueView::decode(&bytes, 0).unwrap();
    assert_eq!(view.classic_member_metadata.unwrap().supported_protocols.len(), 2);
}

#[test]
fn requests_see_generated_topics_timestamps_and_renewals() {
    for (topic_id, version) in [(Uuid::ZERO, 12), (Uuid([1; 16]), 13)] {
        let topics = array_from_iter([FetchTopic { topic: "t".into(), topic_id, ..Default::default() }]);
        assert_eq!(FetchRequest { topics: (&topics).into(), ..Default::default() }.best_version(4..=13), Ok(version));
    }

    let partitions = array_from_iter([MAX_TIMESTAMP, 0].map(|timestamp| ListOffsetsPartition::new(0, timestamp)));
    let topics = array_from_iter([ListOffsetsTopic { partitions: (&partitions).into(), ..Default::default() }]);
    let request = ListOffsetsRequest { topics: (&topics).into(), ..Default::default() };
    assert_eq!(request.best_version(1..=6), Err(VersionError::TooOld { needed: 7 }));

    for kind in [AcknowledgeType::ACCEPT, AcknowledgeType::RENEW] {
        let kinds = array_from_iter([kind.0]);
        let batches =
            array_from_iter([AcknowledgementBatch { acknowledge_types: (&kinds).into(), ..Default::default() }]);
        let partitions = array_from_iter([AcknowledgePartition::new(0, &batches)]);
        let topics = array_from_iter([AcknowledgeTopic::new(Uuid::ZERO, &partitions)]);
        assert_eq!(ShareAcknowledgeRequest::new("g", "m", 1, &topics).is_renew_ack, kind == AcknowledgeType::RENEW);
    }
}

#[test]
fn generated_items_have_a_length_and_equal_only_themselves() {
    fn has_the_traits_of_a_slice(_: impl Copy + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe) {}
    const fn is_covariant<'short, 'long: 'short>(items: Items<'long, Str<'long>>) -> Items<'short, Str<'short>> {
        items
    }
    let one = array_from_iter(["a", "b"]);
    let other = array_from_iter(["a", "b"]);
    let items = is_covariant((&one).into());
    has_the_traits_of_a_slice(items);
    assert_eq!(items.len(), 2);
    assert_eq!(format!("{items:?}"), "2 of []");
    assert_eq!(items, (&one).into());
    assert_ne!(items, (&other).into());
    assert_ne!(items, Items::default());
}

#[test]
fn a_control_record_that_changes_its_size_is_refused() {
    use kafka_view::messages::voters_record::{Endpoint, Voter, VotersRecord};
    use kafka_view::records::{BatchSettings, BuildError, ControlRecord, RecordBatchBuilder};

    for lens in [[5, 5, 5], [5, 4, 4], [5, 6, 6], [5, 9, 9], [5, 5, 4], [5, 5, 6]] {
        let run = AtomicUsize::new(0);
        let endpoint =
            |_| Endpoint { host: "localhost"[..lens[run.fetch_add(1, Relaxed)]].into(), ..Default::default() };
        let endpoints = array_from_iter((0..1).map(endpoint));
        let voters = [Voter { endpoints: (&endpoints).into(), ..Default::default() }];
        let record = ControlRecord::KRaftVoters(VotersRecord { voters: (&voters).into(), ..Default::default() });
        let mut buf = [0; 200];
        let mut builder =
            RecordBatchBuilder::new(&mut buf, BatchSettings { is_control: true, ..Default::default() }).unwrap();
        let result = builder.push_control(0, &record);
        if lens == [5; 3] {
            assert_eq!(builder.finish().unwrap().records().unwrap().map(Result::unwrap).count(), 1);
        } else {
            assert!(
                matches!(result, Err(BuildError::Message(error)) if error.kind == EncodeErrorKind::ElementsChanged),
                "{lens:?}"
            );
        }
    }
}
