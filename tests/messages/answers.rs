//! One closure answers OffsetFetch in every version. `tests/kafka/answers.rs` compares the bytes with Kafka's.

use crate::offset_server::{Groups, Topic, respond, serve};
use crate::support::boundaries::numbers;
use crate::support::servers::{TOPIC_ID, offset_fetch_request};
use kafka_view::messages::header::RequestHeaderView;
use kafka_view::messages::offset_fetch::{OffsetFetchResponsePartitions as Partition, *};
use kafka_view::{Decode, Encode, EncodeErrorKind, ErrorCode, ErrorScope, Uuid, frame};
use std::sync::atomic::{AtomicBool, Ordering};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

fn request(version: i16, groups: &[&str], partitions: Option<i32>) -> OffsetFetchRequestView<'static> {
    let (_, body) = RequestHeaderView::split(offset_fetch_request(version, groups, partitions).leak()).unwrap();
    OffsetFetchRequestView::decode(body, version).unwrap()
}

fn read_back(response: &impl Encode, version: i16) -> OffsetFetchResponseView<'static> {
    let mut bytes = Vec::new();
    response.append_to(version, &mut bytes).unwrap();
    OffsetFetchResponseView::decode(bytes.leak(), version).unwrap()
}

#[test]
fn an_error_replaces_the_topics_and_reads_back_in_every_version() {
    let codes =
        [(ErrorCode::NOT_COORDINATOR, ErrorCode::NOT_COORDINATOR), (ErrorCode::NONE, ErrorCode::UNKNOWN_SERVER_ERROR)];
    for version in OffsetFetchRequest::SCHEMA.versions() {
        for (returned, sent) in codes {
            let answer = request(version, &["g"], Some(2)).answer(|_, topics| {
                topics.push("discarded", TOPIC_ID, [Partition::new(9, Some(9))]);
                Err(returned)
            });
            let response = read_back(&answer, version);
            assert_eq!(response.topics.len(), usize::from(version < 2), "version {version}");
            assert!(response.groups.iter().all(|group| group.topics.is_empty()), "version {version}");
            let offsets = response.committed_offsets().map(|committed| committed?.offset);
            let errors: Vec<_> = offsets.map(Result::unwrap_err).map(|error| (error.scope, error.code)).collect();
            match version {
                0..2 => assert_eq!(errors, [0, 1].map(|index| (ErrorScope::Partition { index }, sent))),
                2..8 => assert_eq!(errors, [(ErrorScope::Request, sent)]),
                _ => assert_eq!(errors, [(ErrorScope::Group { position: 0 }, sent)]),
            }
        }
    }
}

#[test]
fn the_example_answers_an_unknown_topic_as_kafka_does() {
    let other = Topic { name: "other".into(), id: Uuid::ZERO, offsets: [(0, 5)].into() };
    let groups = Groups::from([("g".into(), vec![other])]);
    for (version, error_code) in [(9, ErrorCode::NONE), (10, ErrorCode::UNKNOWN_TOPIC_ID)] {
        let mut out = [0; 100];
        let len = respond(&groups, &offset_fetch_request(version, &["g"], Some(1)), &mut out).unwrap();
        let (_, response) = frame::decode_response::<OffsetFetchRequest>(&out[frame::PREFIX..len], version).unwrap();
        let partitions = response.groups.iter().flat_map(|group| group.topics).flat_map(|topic| topic.partitions);
        let found: Vec<_> = partitions.map(|partition| (partition.committed_offset, partition.error_code)).collect();
        assert_eq!(found, [(-1, error_code)]);
    }
}

#[test]
fn the_example_answers_a_new_group_without_offsets() {
    let topic = Topic { name: "orders".into(), id: TOPIC_ID, offsets: [(0, 42)].into() };
    let groups = Groups::from([("g".into(), vec![topic])]);
    for version in OffsetFetchRequest::SCHEMA.versions() {
        let ask = |partitions| {
            let mut out = [0; 100];
            let len = respond(&groups, &offset_fetch_request(version, &["new"], partitions), &mut out).unwrap();
            let (_, response) =
                frame::decode_response::<OffsetFetchRequest>(&out[frame::PREFIX..len], version).unwrap();
            Vec::from_iter(response.committed_offsets().map(|committed| committed?.offset))
        };
        assert_eq!(ask(Some(1)), [Ok(None)], "version {version}");
        if version >= 2 {
            assert_eq!(ask(None), [], "version {version}");
        }
    }
}

#[test]
fn every_version_gets_the_fields_that_it_has() {
    for version in OffsetFetchRequest::SCHEMA.versions() {
        let mut answer = request(version, &["g"], Some(2)).answer(|_, topics| {
            let first =
                Partition { committed_leader_epoch: 3, metadata: Some("m".into()), ..Partition::new(0, Some(5)) };
            topics.push("orders", TOPIC_ID, [first, Partition::failed(1, ErrorCode::TOPIC_AUTHORIZATION_FAILED)]);
            Ok(())
        });
        answer.throttle_time_ms = 20;
        let response = read_back(&answer, version);
        assert_eq!(response.throttle_time_ms, if version >= 3 { 20 } else { 0 });
        let [Ok(first), Ok(second)] = Vec::from_iter(response.committed_offsets())[..] else { panic!("{response:?}") };
        assert_eq!(first.group_id, (version >= 8).then_some("g".into()));
        assert_eq!(first.topic_name, (version < 10).then_some("orders".into()));
        assert_eq!(first.topic_id, (version >= 10).then_some(TOPIC_ID));
        assert_eq!(first.leader_epoch, (version >= 5).then_some(3));
        assert_eq!(first.metadata, Some("m".into()));
        assert_eq!(first.offset, Ok(Some(5)));
        assert_eq!(second.offset.unwrap_err().code, ErrorCode::TOPIC_AUTHORIZATION_FAILED);
    }
}

#[test]
fn only_a_negative_offset_or_leader_epoch_reads_as_none() {
    let epochs = Vec::from_iter(numbers::<i32>()).into_iter().cycle();
    for (offset, epoch) in numbers::<i64>().zip(epochs) {
        for version in [5, 7, 8, 10] {
            let partition = Partition { committed_leader_epoch: epoch, ..Partition::new(!epoch, Some(offset)) };
            let answer = request(version, &["g"], None).answer(|_, topics| {
                topics.push("orders", TOPIC_ID, [partition]);
                Ok(())
            });
            let committed = read_back(&answer, version).committed_offsets().next().unwrap().unwrap();
            assert_eq!(committed.partition_index, partition.partition_index);
            assert_eq!(committed.offset, Ok((offset >= 0).then_some(offset)));
            assert_eq!(committed.leader_epoch, (epoch >= 0).then_some(epoch));
        }
    }
}

#[test]
fn an_error_in_the_second_run_is_not_lost() {
    for version in OffsetFetchRequest::SCHEMA.versions() {
        let has_moved = AtomicBool::new(false);
        let answer = request(version, &["g"], Some(1)).answer(|_, topics| {
            topics.push("orders", TOPIC_ID, []);
            if has_moved.swap(true, Ordering::Relaxed) { Err(ErrorCode::NOT_COORDINATOR) } else { Ok(()) }
        });
        assert_eq!(answer.encode(version, &mut [0; 99]).unwrap_err().kind, EncodeErrorKind::ElementsChanged);
    }
}

#[test]
fn a_version_that_does_not_fit_the_request_is_refused() {
    let versions = |request: OffsetFetchRequestView<'_>| {
        let answer = request.answer(|_, _| Err(ErrorCode::NOT_COORDINATOR));
        Vec::from_iter((-1..20).filter(|&version| answer.encoded_len(version).is_ok()))
    };
    for version in OffsetFetchRequest::SCHEMA.versions() {
        assert_eq!(versions(request(version, &["g"], Some(1))), [version]);
    }
    assert_eq!(versions(request(8, &[], None)), [8]);
    assert_eq!(versions(request(5, &["g"], None)), [2, 3, 4, 5, 6, 7]);
}

#[tokio::test]
async fn the_example_answers_pipelined_requests_on_a_socket() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let mut client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
    let topic = Topic { name: "orders".into(), id: TOPIC_ID, offsets: [(0, 42)].into() };
    let groups = Groups::from([("g".into(), vec![topic])]);
    let server = tokio::spawn(serve(groups.into(), listener.accept().await.unwrap().0));
    for version in OffsetFetchRequest::SCHEMA.versions() {
        let request = offset_fetch_request(version, &["g"], Some(2));
        client.write_u32(request.len() as u32).await.unwrap();
        client.write_all(&request).await.unwrap();
    }
    for version in OffsetFetchRequest::SCHEMA.versions() {
        let mut content = vec![0; client.read_u32().await.unwrap() as usize];
        client.read_exact(&mut content).await.unwrap();
        let (correlation_id, response) = frame::decode_response::<OffsetFetchRequest>(&content, version).unwrap();
        assert_eq!(correlation_id, 7);
        assert!(response.committed_offsets().map(|committed| committed?.offset).eq([Ok(Some(42)), Ok(None)]));
    }
    drop(client);
    server.await.unwrap().unwrap();
}
