//! Compares `RequestValidator` with the library's readers.

use super::*;
use crate::policy::request::Request;
use crate::vectors;
use kafka_view::frame;
use kafka_view::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use test_support::rng::Rng;

const ALLOW: ValueGuard = ValueGuard { refuses_followers: false, prefix: 0 };

/// The requests that Kafka's serializers wrote for the library's tests: each frame's content, and the start of its body.
fn requests() -> Vec<(Vec<u8>, usize)> {
    let requests = vectors::bodies("Request").into_iter().map(|(api, version, body)| {
        let content = vectors::request(api, version, &body);
        let start = content.len() - body.len();
        (content, start)
    });
    requests.collect()
}

#[test]
fn the_last_byte_is_cleared_exactly_if_the_request_decodes() {
    let mut rng = Rng::new(1);
    for (valid, body) in requests() {
        let places: Vec<_> = (body..valid.len()).collect();
        for round in 0..30 {
            let mut content = valid.clone();
            match (round, rng.pick(&places)) {
                (1..5, Some(&at)) => content.truncate(at),
                (5.., Some(&at)) => content[at] = *rng.pick(&[0, 1, 2, 3, 9, 0x80, 0xff]).unwrap(),
                _ => {}
            }
            let len = content.len();
            let mut check = RequestValidator::new(&content, PREFIX + len, ALLOW).unwrap();
            let received = (body..len).step_by(round + 1).chain([len]);
            let mut results = received.map(|received| check.clear(&content[..received], len));
            let end = results.find(|result| !matches!(result, Ok(cleared) if *cleared < len)).unwrap();
            assert_eq!(end.is_ok(), Request::whole(&content).is_ok(), "{}", hex::encode(&content));
        }
    }
}

#[test]
fn guards_find_every_name_in_the_start_of_a_request() {
    let entities =
        [TopicName, TopicId, GroupId, TopicPattern, TransactionalIdPattern, CoordinatorKey, ConfigResource, BrokerId];
    for (content, body) in requests() {
        let mut check = RequestValidator::new(&content, PREFIX + content.len(), ALLOW).unwrap();
        let mut starts = (body..=content.len()).map(|received| &content[..received]);
        let start = starts.find(|start| check.clear(start, content.len()).is_ok() && !check.expects_names()).unwrap();
        let [start, whole] = [Request::start(start, &check), Request::whole(&content)].map(Result::unwrap);
        assert!(start.select(&entities).unwrap().eq(whole.select(&entities).unwrap()), "{}", hex::encode(&content));
    }
}

#[test]
fn a_payload_is_cleared_before_it_arrives() {
    let partitions = [PartitionProduceData { records: Some([7; 10_000][..].into()), ..Default::default() }; 2];
    let topics = [TopicProduceData { partition_data: (&partitions).into(), ..Default::default() }; 2];
    let (request, mut frame) = (ProduceRequest { topic_data: (&topics).into(), ..Default::default() }, Vec::new());
    frame::append_request(&kafka_view::UncheckedPartitions(&request), 13, 1, None, &mut frame).unwrap();
    let (len, payload) = (frame.len(), frame.iter().position(|byte| *byte == 7).unwrap());
    let mut check = RequestValidator::new(&frame[PREFIX..100], len, ALLOW).unwrap();
    assert_eq!(check.clear(&frame[..100], len), Ok(payload + 10_000));
    assert!(Request::start(&frame[PREFIX..100], &check).is_err());
    check.clear(&frame[..21_000], len).unwrap();
    assert!(Request::start(&frame[PREFIX..21_000], &check).is_ok());
}
