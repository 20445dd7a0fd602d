//! Requests above `limits.buffer` pass the guards while they stream.

use crate::guards::{READ_ONLY, SMALL_POOL, TENANT};
use crate::support::{Broker, Gateway, content_of, framed, rows};
use kafka_view::messages::describe_groups::DescribeGroupsRequest;
use kafka_view::messages::fetch::{FetchRequest, FetchTopic, ReplicaState};
use kafka_view::messages::header::{RequestHeader, RequestHeaderView};
use kafka_view::messages::heartbeat::HeartbeatRequest;
use kafka_view::messages::leave_group::{LeaveGroupRequest, MemberIdentity};
use kafka_view::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use kafka_view::messages::sync_group::{SyncGroupRequest, SyncGroupRequestAssignment};
use kafka_view::{ApiKey, Encode};
use std::io::Write;
use std::time::Duration;
use test_support::cases::one_of;
use test_support::rng::Rng;

fn start(settings: &str) -> (Broker, Gateway) {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, &format!("{settings}\n{SMALL_POOL}"));
    (broker, gateway)
}

fn large_fetch(replica_id: i32) -> Vec<u8> {
    let topics = vec![FetchTopic::default(); 5000];
    let replica_state = ReplicaState { replica_id, ..Default::default() };
    content_of(
        &FetchRequest { topics: topics.as_slice().into(), replica_state, max_bytes: 1, ..Default::default() },
        15,
    )
}

#[test]
fn large_requests_pass_only_if_they_are_valid() {
    let (assignment, groups) = (vec![7; 2_200_000], vec!["group".into(); 20_000]);
    let assignments = [SyncGroupRequestAssignment { assignment: &assignment, ..Default::default() }];
    let sync = SyncGroupRequest { assignments: (&assignments).into(), ..Default::default() };
    let describe = DescribeGroupsRequest { groups: groups.as_slice().into(), ..Default::default() };
    for settings in [READ_ONLY, r#"apis = ["SyncGroup", "DescribeGroups", "Fetch"]"#] {
        let (broker, gateway) = start(settings);
        for (api, request) in [
            (ApiKey::SYNC_GROUP, content_of(&sync, 5)),
            (ApiKey::DESCRIBE_GROUPS, content_of(&describe, 0)),
            (ApiKey::FETCH, large_fetch(-1)),
        ] {
            assert!(!gateway.client().survives(&request[..request.len() - 1]), "{settings}: {api}");
            assert!(gateway.client().survives(&request), "{settings}: {api}");
            assert!(broker.requests_to(api) == [request]);
        }
    }
}

#[test]
fn a_quota_needs_only_the_start_of_a_fetch() {
    let (broker, gateway) = start("bytes_per_second = 1000");
    assert!(gateway.client().survives(&large_fetch(-1)));
    assert!(broker.requests_to(ApiKey::FETCH) == [large_fetch(-1)]);
}

#[test]
fn a_follower_is_cut_off() {
    let (broker, gateway) = start(READ_ONLY);
    assert!(!gateway.client().survives(&large_fetch(2)));
    gateway.wait_for("cut off a Fetch request");
    assert!(broker.requests_to(ApiKey::FETCH).is_empty());
}

#[test]
fn a_tenants_request_streams_after_its_last_name() {
    let (broker, gateway) = start(TENANT);
    let leave = |group: &str, last: &[u8]| {
        let mut members = vec![MemberIdentity { member_id: "member".into(), ..Default::default() }; 10_000];
        members.push(MemberIdentity { member_id: last.into(), ..Default::default() });
        content_of(
            &LeaveGroupRequest { group_id: group.into(), members: members.as_slice().into(), ..Default::default() },
            5,
        )
    };
    assert!(!gateway.client().survives(&leave("g", &[0xff; 11_000])));
    assert!(gateway.client().survives(&leave("g", &[b'm'; 32_767])));
    assert!(broker.requests_to(ApiKey::LEAVE_GROUP) == [leave("a.g", &[b'm'; 32_767])]);
}

#[test]
fn requests_before_one_that_is_cut_off_get_their_responses() {
    let (broker, gateway) = start(TENANT);
    broker.state().delay = Duration::from_millis(200);
    let records = vec![7; 100_000];
    let partitions = [PartitionProduceData { records: Some(records[..].into()), ..Default::default() }];
    let topics = [TopicProduceData { partition_data: (&partitions).into(), ..Default::default() }];
    for acks in [0, 1] {
        let request = content_of(&ProduceRequest { acks, topic_data: (&topics).into(), ..Default::default() }, 9);
        let mut client = gateway.client();
        let id = client.send(&HeartbeatRequest::default(), 4);
        client.stream.write_all(&framed(&request[..request.len() - 1])).unwrap();
        assert_eq!(client.receive()[..4], id.to_be_bytes());
        assert!(!client.survives(&request));
    }
}

/// A long client ID moves the end of the gateway's first read into the body, and trailing bytes make the request stream.
#[test]
fn a_tenants_request_is_treated_alike_whole_and_streaming() {
    const FIRST_READ: usize = 32 << 10;
    let ((broker, gateway), mut rng, mut passed) = (start(TENANT), Rng::new(1), 0);
    let mut client = gateway.client();
    let mut rows = rows("Request");
    // The gateway rejects a Produce request whose `acks` lies beyond the first read.
    rows.retain(|row| (1..1000).contains(&row.body.len()) && row.api != ApiKey::PRODUCE);
    rows.retain(|row| row.api.request_header_version(row.version) != Some(0)); // has no client ID
    let step = one_of(7);
    for row in rows.into_iter().step_by(step) {
        let mut forwarded = |id_len: usize, trailing: usize| {
            let (id, mut request) = ("c".repeat(id_len), Vec::new());
            let header = RequestHeader {
                request_api_key: row.api,
                request_api_version: row.version,
                client_id: Some(id.as_str().into()),
                ..Default::default()
            };
            header.append_to(row.api.request_header_version(row.version).unwrap(), &mut request).unwrap();
            if !client.survives(&[&request[..], &row.body, &vec![0; trailing]].concat()) {
                client = gateway.client();
            }
            let arrived = std::mem::take(&mut broker.state().requests);
            let mut arrived = arrived.iter().map(|request| RequestHeaderView::split(request).unwrap());
            arrived
                .find(|(seen, _)| seen.client_id == header.client_id)
                .map(|(_, body)| body[..body.len() - trailing].to_vec())
        };
        let (whole, cut) = (forwarded(1, 0), *rng.pick(&Vec::from_iter(0..row.body.len())).unwrap());
        // The frame's length and the rest of the header have at most 15 bytes.
        assert_eq!(forwarded(FIRST_READ - 15 - cut, 100), whole, "{} {} at {cut}", row.api, row.version);
        passed += usize::from(whole.is_some());
    }
    assert!(passed > 200 / step, "{passed}");
}

#[test]
fn a_large_assignment_gets_the_prefix() {
    let (broker, gateway) = start(TENANT);
    let sync = |group: &str, topic: &[u8]| {
        let assignment = [b"\0\0\0\0\0\x01", topic, &[0; 4], &50_000_i32.to_be_bytes(), &[7; 50_000]].concat();
        let assignments = [SyncGroupRequestAssignment { assignment: &assignment, ..Default::default() }];
        content_of(
            &SyncGroupRequest { group_id: group.into(), assignments: (&assignments).into(), ..Default::default() },
            3,
        )
    };
    assert!(gateway.client().survives(&sync("g", b"\0\x01t")));
    assert!(broker.requests_to(ApiKey::SYNC_GROUP) == [sync("a.g", b"\0\x03a.t")]);
}
