//! Arrays from iterators and closures, and servers that use them.

use crate::armed;
use crate::offset_server::{Groups, Topic, respond};
use kafka_view::messages::header::RequestHeaderView;
use kafka_view::messages::offset_fetch::*;
use kafka_view::messages::share_fetch::ShareFetchRequest;
use kafka_view::{Decode, Encode, ErrorCode, Request, array_from_fn, array_from_iter, frame};
use test_support::servers::{TOPIC_ID, logs, offset_fetch_request, respond_to_share_fetch, share_fetch_request};

const PARTITIONS: i32 = 10_000;

#[test]
fn refusing_a_group_does_not_allocate() {
    for version in OffsetFetchRequest::SCHEMA.versions() {
        let request = offset_fetch_request(version, &["other"], Some(2));
        let (_, body) = RequestHeaderView::split(&request).unwrap();
        let request = OffsetFetchRequestView::decode(body, version).unwrap();
        armed(|| request.answer(|_, _| Err(ErrorCode::NOT_COORDINATOR)).encode(version, &mut [0; 128])).unwrap();
    }
}

#[test]
fn the_offset_server_does_not_allocate() {
    let offsets = (0..PARTITIONS).map(|index| (index, i64::from(index))).collect();
    let groups = Groups::from([("g".into(), vec![Topic { name: "orders".into(), id: TOPIC_ID, offsets }])]);
    let mut out = vec![0; 1 << 20];
    for version in OffsetFetchRequest::SCHEMA.versions() {
        let mut ask = |group, partitions| {
            let request = offset_fetch_request(version, &[group], partitions);
            let len = armed(|| respond(&groups, &request, &mut out)).unwrap();
            let (_, response) =
                frame::decode_response::<OffsetFetchRequest>(&out[frame::PREFIX..len], version).unwrap();
            response.committed_offsets().map(|committed| committed?.offset).collect::<Result<Vec<_>, _>>()
        };
        let all = Ok((0..i64::from(PARTITIONS)).map(Some).collect());
        assert_eq!(ask("g", Some(PARTITIONS)), all);
        assert_eq!(ask("new", Some(2)), Ok(vec![None, None]));
        if version >= 2 {
            assert_eq!(ask("g", None), all);
        }
    }
}

#[test]
fn a_share_fetch_response_with_borrowed_records_does_not_allocate() {
    let logs = logs(PARTITIONS);
    let mut out = vec![0; 2 << 20];
    for version in ShareFetchRequest::SCHEMA.versions() {
        let request = share_fetch_request(version, PARTITIONS);
        let len = armed(|| respond_to_share_fetch(&logs, &request, &mut out));
        let (_, response) = frame::decode_response::<ShareFetchRequest>(&out[frame::PREFIX..len], version).unwrap();
        assert!(response.partitions().unwrap().map(|(_, partition)| partition.records.unwrap().as_bytes()).eq(&logs));
    }
}

#[test]
fn generating_changing_and_answering_do_not_allocate() {
    armed(|| {
        let topics = array_from_fn(|topics| {
            let indexes = array_from_iter(0..3);
            let partition_indexes = (&indexes).into();
            topics.push(OffsetFetchRequestTopics { name: "t".into(), partition_indexes, ..Default::default() });
        });
        let groups = [OffsetFetchRequestGroup::new("g", &topics)];
        let request = OffsetFetchRequest::new(&groups);
        assert_eq!(request.best_version(0..=10), Ok(9));
        let mut buf = [0; 64];
        let len = request.encode(9, &mut buf).unwrap();

        let view = OffsetFetchRequestView::decode(&buf[..len], 9).unwrap();
        let same = view.groups.encode_with(|group, place| place.write(group.into()));
        assert_eq!(OffsetFetchRequest::new(&same).encoded_len(9), Ok(len));

        let response = view.answer(|_, topics| {
            let failed = OffsetFetchResponsePartitions::failed(1, ErrorCode::UNSTABLE_OFFSET_COMMIT);
            topics.push("t", TOPIC_ID, [OffsetFetchResponsePartitions::new(0, Some(5)), failed]);
            Ok(())
        });
        assert_eq!(response.encode(9, &mut [0; 64]), Ok(56));
    });
}
