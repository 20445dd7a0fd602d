//! Messages that are encoded without copying their records, or into a `Vec`: the bytes are those of `encode`.

use kafka_view::frame::{self, PREFIX};
use kafka_view::messages::delete_topics::{DeleteTopicsRequest, DeleteTopicsRequestView};
use kafka_view::messages::fetch::{AbortedTransaction, FetchResponse, FetchableTopicResponse, PartitionData};
use kafka_view::messages::metadata::{MetadataResponse, MetadataResponseTopic, MetadataResponseView};
use kafka_view::messages::produce::{
    NodeEndpoint, PartitionProduceData, PartitionProduceDataView, ProduceRequest, ProduceRequestView, ProduceResponse,
    ProduceResponseView, TopicProduceData,
};
use kafka_view::{Decode, Encode, EncodeError, EncodeErrorKind, Pieces, Records, Request, Response, Str, TaggedField};
use proptest::collection::vec;
use proptest::prelude::*;

/// The size of a buffer for any message in this file.
const ENOUGH: usize = 1 << 14;

fn encoded(encode: impl Fn(&mut [u8]) -> Result<usize, EncodeError>) -> Vec<u8> {
    let mut bytes = vec![0; ENOUGH];
    let len = encode(&mut bytes).unwrap();
    bytes.truncate(len);
    bytes
}

/// Checks the pieces of a request and of its frame. `records` must stay where they are, including empty ones.
fn check_request<R: Request>(request: &R, version: i16, records: &[&[u8]]) {
    let needed = check_body(request, version, records);
    let (id, mut buf) = (Some("client".into()), vec![0xaa; ENOUGH]);
    let frame = encoded(|buf| frame::encode_request(request, version, 7, id, buf));
    check_pieces(frame::request_pieces(request, version, 7, id, &mut buf).unwrap(), &frame, records);
    let needed = frame.len() - request.encoded_len(version).unwrap() + needed;
    for short in [0, PREFIX - 1, PREFIX, 20, needed - 1].into_iter().filter(|short| *short < needed) {
        let pieces = frame::request_pieces(request, version, 7, id, &mut buf[..short]);
        let error = pieces.map(|pieces| pieces.left()).unwrap_err();
        assert_eq!(error.kind, EncodeErrorKind::BufferTooSmall { needed }, "in {short} bytes");
    }
    assert!(frame::request_pieces(request, version, 7, id, &mut buf[..needed]).is_ok());
}

/// Checks the pieces of a response and of its frame.
fn check_response<R: Response>(response: &R, version: i16, records: &[&[u8]]) {
    check_body(response, version, records);
    let mut buf = vec![0xaa; ENOUGH];
    let frame = encoded(|buf| frame::encode_response(response, version, 7, buf));
    assert_eq!(frame::response_len(response, version), Ok(frame.len()));
    check_pieces(frame::response_pieces(response, version, 7, &mut buf).unwrap(), &frame, records);
}

/// Checks the pieces of a body. Returns the size of the buffer for it.
fn check_body<M: Encode>(message: &M, version: i16, records: &[&[u8]]) -> usize {
    let body = encoded(|buf| message.encode(version, buf));
    let size: usize = records.iter().map(|records| records.len()).sum();
    let needed = body.len() - size + 4 * records.len();
    for short in (0..needed).step_by(1 + needed / 9).chain([needed - 1]) {
        let error = message.encode_pieces(version, &mut vec![0; short]).map(|pieces| pieces.left()).unwrap_err();
        assert_eq!(error.kind, EncodeErrorKind::BufferTooSmall { needed }, "in {short} bytes");
    }
    check_pieces(message.encode_pieces(version, &mut vec![0xaa; needed]).unwrap(), &body, records);
    needed
}

fn check_pieces<'p>(pieces: Pieces<'p, impl Iterator<Item = &'p [u8]> + Clone>, expected: &[u8], records: &[&[u8]]) {
    let all: Vec<_> = pieces.clone().collect();
    assert_eq!(hex::encode(all.concat()), hex::encode(expected));
    assert!(all.iter().all(|piece| !piece.is_empty()));
    let records: Vec<_> = records.iter().filter(|records| !records.is_empty()).collect();
    let stayed = all.iter().filter(|piece| records.iter().any(|records| std::ptr::eq(**piece, **records)));
    assert_eq!(stayed.count(), records.len());

    // A socket accepts any number of bytes at a time.
    for step in [1, 3, 50, 1000] {
        let (mut pieces, mut sent) = (pieces.clone(), 0);
        while pieces.left() > 0 {
            assert_eq!(pieces.left(), expected.len() - sent);
            assert!(!pieces.first().is_empty() && expected[sent..].starts_with(pieces.first()));
            pieces.advance(step);
            sent = expected.len().min(sent + step);
        }
        assert_eq!((sent, pieces.first(), pieces.next()), (expected.len(), &[][..], None));
    }
}

/// The records of each partition of each topic.
fn topics() -> impl Strategy<Value = Vec<Vec<Option<Vec<u8>>>>> {
    let bytes = |len| vec(proptest::num::u8::ANY, len).prop_map(Some);
    let records = prop_oneof![1 => Just(None), 1 => bytes(0..1), 4 => bytes(1..6), 2 => bytes(120..200)];
    vec(vec(records, 0..4), 0..4)
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 30, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn records_stay(given in topics()) {
        let apart: Vec<&[u8]> = given.iter().flatten().flatten().map(Vec::as_slice).collect();
        let tags = [TaggedField { tag: 9, bytes: b"tag" }];

        let mut indexes = 0..;
        let partitions: Vec<Vec<_>> = given
            .iter()
            .map(|topic| {
                let partitions = topic.iter().zip(&mut indexes).map(|(records, index)| PartitionProduceData {
                    index,
                    records: records.as_deref().map(Records::from),
                    ..Default::default()
                });
                partitions.collect()
            })
            .collect();
        let topics: Vec<_> = partitions
            .iter()
            .map(|partitions| TopicProduceData {
                name: "topic".into(),
                topic_id: kafka_view::Uuid([7; 16]),
                partition_data: partitions.into(),
                ..Default::default()
            })
            .collect();
        let request = ProduceRequest { topic_data: (&topics).into(), ..Default::default() };
        for version in ProduceRequest::SCHEMA.versions() {
            check_request(&request, version, &apart);
        }
        check_request(&ProduceRequest { unknown_tagged_fields: (&tags).into(), ..request }, 9, &apart);

        // Records between other fields, and before tagged ones.
        let aborted = [AbortedTransaction::default(); 2];
        let partitions: Vec<Vec<_>> = given
            .iter()
            .map(|topic| {
                let partitions = topic.iter().map(|records| PartitionData {
                    aborted_transactions: Some((&aborted).into()),
                    records: records.as_deref().map(Records::from),
                    unknown_tagged_fields: (&tags).into(),
                    ..Default::default()
                });
                partitions.collect()
            })
            .collect();
        let topics: Vec<_> = partitions
            .iter()
            .map(|partitions| FetchableTopicResponse { partitions: partitions.into(), ..Default::default() })
            .collect();
        let response = FetchResponse { responses: (&topics).into(), ..Default::default() };
        for version in 12..=18 {
            check_response(&response, version, &apart);
        }
    }
}

/// A proxy that renames a topic copies neither its partitions nor their records.
#[test]
fn arrays_from_views_stay() {
    let partitions =
        [1, 2].map(|index| PartitionProduceData { index, records: Some((&[7; 90][..]).into()), ..Default::default() });
    let topics = [TopicProduceData { name: "t".into(), partition_data: (&partitions).into(), ..Default::default() }];
    let request = ProduceRequest { topic_data: (&topics).into(), ..Default::default() };
    let received = encoded(|buf| request.encode(12, buf));

    let view = ProduceRequestView::decode(&received, 12).unwrap();
    check_request(&ProduceRequest::from(view), 12, &[view.topic_data.as_bytes()]);
    let topic = view.topic_data.iter().next().unwrap();
    let topics = [TopicProduceData { name: "renamed".into(), ..topic.into() }];
    let renamed = ProduceRequest { topic_data: (&topics).into(), ..view.into() };
    check_request(&renamed, 12, &[topic.partition_data.as_bytes()]);
    // In another version, the elements have other bytes.
    check_request(&renamed, 8, &[]);
    check_request(&renamed, 11, &[]);

    // Arrays without records are copied.
    let topics = [MetadataResponseTopic::default(); 3];
    let response = MetadataResponse { topics: (&topics).into(), ..Default::default() };
    let received = encoded(|buf| response.encode(12, buf));
    let view = MetadataResponseView::decode(&received, 12).unwrap();
    check_response(&MetadataResponse::from(view), 12, &[]);
    check_response(&MetadataResponse::from(view), 9, &[]);
}

#[test]
fn errors_are_those_of_encode() {
    let topics = [TopicProduceData { name: "t".into(), ..Default::default() }];
    let tags = [TaggedField { tag: 9, bytes: &[] }];
    let request =
        ProduceRequest { topic_data: (&topics).into(), unknown_tagged_fields: (&tags).into(), ..Default::default() };
    let mut buf = [0; 100];
    for version in [3, 99] {
        let error = request.encode(version, &mut buf).unwrap_err();
        assert_eq!(request.encode_pieces(version, &mut buf).map(|pieces| pieces.left()), Err(error));
        let error = frame::encode_request(&request, version, 1, None, &mut buf).unwrap_err();
        let pieces = frame::request_pieces(&request, version, 1, None, &mut buf);
        assert_eq!(pieces.map(|pieces| pieces.left()), Err(error));
    }
    let response = ProduceResponse::default();
    let pieces = frame::response_pieces(&response, 99, 1, &mut buf);
    assert_eq!(pieces.map(|pieces| pieces.left()).unwrap_err().kind, EncodeErrorKind::UnsupportedVersion);
}

#[test]
fn the_offset_of_an_error_counts_the_records_before_it() {
    let partitions = [PartitionProduceData { records: Some([7; 500][..].into()), ..Default::default() }; 2];
    let topics = [TopicProduceData { partition_data: (&partitions).into(), ..Default::default() }];
    let tags = [TaggedField { tag: 9, bytes: &[] }];
    let request = ProduceRequest { unknown_tagged_fields: (&tags).into(), ..ProduceRequest::new(&topics) };
    let error = request.encoded_len(3).unwrap_err();
    for len in 0..100 {
        assert_eq!(request.encode_pieces(3, &mut vec![0; len]).map(|pieces| pieces.left()), Err(error));
    }
}

/// Elements that change while they are encoded give the same bytes as elements that were stored first: in any version, in
/// arrays inside them, in tagged fields, and with records.
#[test]
fn elements_change_on_the_way() {
    let partitions =
        [1, 2].map(|index| PartitionProduceData { index, records: Some((&[7; 90][..]).into()), ..Default::default() });
    let topics = ["a", "bc"].map(|name| TopicProduceData {
        name: name.into(),
        partition_data: (&partitions).into(),
        ..Default::default()
    });
    let request = ProduceRequest { topic_data: (&topics).into(), ..Default::default() };
    let received = encoded(|buf| request.encode(9, buf));
    let view = ProduceRequestView::decode(&received, 9).unwrap();
    let names: Vec<String> = view.topic_data.iter().map(|topic| format!("tenant.{}", topic.name)).collect();
    let next = |partition: PartitionProduceDataView<'_>| partition.index + 1;
    for version in [3, 9, 12] {
        let partitions: Vec<Vec<_>> = view
            .topic_data
            .iter()
            .map(|topic| {
                topic.partition_data.iter().map(|p| PartitionProduceData { index: next(p), ..p.into() }).collect()
            })
            .collect();
        let stored: Vec<_> = view
            .topic_data
            .iter()
            .zip(names.iter().zip(&partitions))
            .map(|(topic, (name, partitions))| TopicProduceData {
                name: name.as_str().into(),
                partition_data: partitions.into(),
                ..topic.into()
            })
            .collect();
        let stored = ProduceRequest { topic_data: (&stored).into(), ..view.into() };

        let topics = view.topic_data.encode_with(|topic, place| {
            let name = format!("tenant.{}", topic.name);
            let partitions = topic
                .partition_data
                .encode_with(|p, place| place.write(PartitionProduceData { index: next(p), ..p.into() }));
            let partition_data = (&partitions).into();
            place.write(TopicProduceData { name: name.as_str().into(), partition_data, ..topic.into() })
        });
        let changing = ProduceRequest { topic_data: (&topics).into(), ..view.into() };
        assert_eq!(changing.encoded_len(version), stored.encoded_len(version));
        assert_eq!(encoded(|buf| changing.encode(version, buf)), encoded(|buf| stored.encode(version, buf)));
        check_request(&changing, version, &[]);
        assert_eq!((changing.topic_data.len(), changing.topic_data.iter().count()), (2, 0));
        let same = changing;
        assert_eq!(changing, same);
        assert_ne!(changing, stored);
        assert_ne!(stored, changing);
    }

    // A tagged array, and one of strings.
    let endpoints = [1, 2].map(|node_id| NodeEndpoint { node_id, host: "h".into(), ..Default::default() });
    let response = ProduceResponse { node_endpoints: (&endpoints).into(), ..Default::default() };
    let received = encoded(|buf| response.encode(10, buf));
    let view = ProduceResponseView::decode(&received, 10).unwrap();
    let changing = view.node_endpoints.encode_with(|node, place| {
        place.write(NodeEndpoint { host: format!("node-{}", node.node_id).as_str().into(), ..node.into() })
    });
    let changing = ProduceResponse { node_endpoints: (&changing).into(), ..view.into() };
    let received = encoded(|buf| changing.encode(10, buf));
    let hosts = ProduceResponseView::decode(&received, 10).unwrap().node_endpoints.iter().map(|node| node.host);
    assert!(hosts.map(|host| host.to_string()).eq(["node-1", "node-2"]));

    let names = [Str::from("a"), Str::from("b")];
    let request = DeleteTopicsRequest { topic_names: (&names).into(), ..Default::default() };
    let received = encoded(|buf| request.encode(1, buf));
    let view = DeleteTopicsRequestView::decode(&received, 1).unwrap();
    let changing = view.topic_names.encode_with(|name, place| place.write(format!("t.{name}").as_str().into()));
    let changing = DeleteTopicsRequest { topic_names: (&changing).into(), ..view.into() };
    let received = encoded(|buf| changing.encode(4, buf));
    assert!(
        DeleteTopicsRequestView::decode(&received, 4).unwrap().topic_names.iter().eq(["t.a", "t.b"].map(Str::from))
    );
}

#[test]
fn messages_are_appended_to_a_vec() {
    let topics = vec![TopicProduceData { name: "topic".into(), ..Default::default() }; 200];
    for count in [0, 1, 200] {
        let topics = topics[..count].to_vec();
        let request = ProduceRequest { topic_data: (&topics).into(), ..Default::default() };
        let response = ProduceResponse::default();
        let body = encoded(|buf| request.encode(9, buf));
        for capacity in [0, 3, 100, ENOUGH] {
            let mut out = Vec::with_capacity(capacity);
            out.extend(b"abc");
            assert_eq!(request.append_to(9, &mut out), Ok(body.len()));
            assert_eq!(out, [b"abc", &body[..]].concat());
            let (framed, answered) = (
                encoded(|buf| frame::encode_request(&request, 9, 5, Some("me".into()), buf)),
                encoded(|buf| frame::encode_response(&response, 9, 5, buf)),
            );
            out.clear();
            assert_eq!(frame::append_request(&request, 9, 5, Some("me".into()), &mut out), Ok(framed.len()));
            assert_eq!(frame::append_response(&response, 9, 5, &mut out), Ok(answered.len()));
            assert_eq!(out, [&framed[..], &answered].concat());
            let error = request.append_to(99, &mut out).unwrap_err();
            assert_eq!((error.kind, out.len()), (EncodeErrorKind::UnsupportedVersion, framed.len() + answered.len()));
        }
    }
}
