//! Messages that are appended to a `Vec`: the result is that of `encode`, whatever the spare capacity.

use kafka_view::messages::offset_fetch::{
    OffsetFetchResponse, OffsetFetchResponseGroup, OffsetFetchResponsePartition, OffsetFetchResponsePartitions,
    OffsetFetchResponsePartitionsView, OffsetFetchResponseTopic, OffsetFetchResponseTopics,
};
use kafka_view::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use kafka_view::{Encode, Items, array_from_iter, frame};
use std::iter::repeat_n;
use std::sync::atomic::{AtomicUsize, Ordering};

const ENOUGH: usize = 1 << 20;

#[track_caller]
fn check(message: &impl Encode, version: i16) {
    let mut buf = vec![0; ENOUGH];
    let expected = message.encode(version, &mut buf);
    let len = expected.unwrap_or(0);
    assert_eq!(message.encoded_len(version), expected);
    for spare_len in [0, 1024, 1025, len / 2, len.saturating_sub(1), len, ENOUGH] {
        let mut out = Vec::with_capacity(3 + spare_len);
        out.extend(b"abc");
        assert_eq!(message.append_to(version, &mut out), expected, "with {spare_len} spare bytes");
        assert!(out == [b"abc", &buf[..len]].concat(), "with {spare_len} spare bytes");
        if expected.is_ok() && spare_len >= len {
            assert_eq!(out.capacity(), 3 + spare_len, "the message fits without an allocation");
        }
    }
}

fn with_offsets<'a>(
    topics: usize,
    partitions: impl Into<Items<'a, OffsetFetchResponsePartitions<'a>, OffsetFetchResponsePartitionsView<'a>>>,
    run: impl FnOnce(&OffsetFetchResponse<'_>),
) {
    let topic = OffsetFetchResponseTopics { name: "t".into(), partitions: partitions.into(), ..Default::default() };
    let topics = vec![topic; topics];
    let groups = [OffsetFetchResponseGroup { topics: (&topics).into(), ..Default::default() }];
    run(&OffsetFetchResponse { groups: (&groups).into(), ..Default::default() });
}

#[test]
fn the_elements_that_do_not_fit_are_counted_exactly() {
    for metadata in [String::new(), "m".repeat(300)] {
        let partition =
            OffsetFetchResponsePartitions { metadata: Some(metadata.as_str().into()), ..Default::default() };
        for (topics, partitions) in [(1, 1), (1, 30), (1, 2000), (100, 1), (100, 20)] {
            with_offsets(topics, &vec![partition; partitions], |response| check(response, 9));
            with_offsets(topics, &array_from_iter(repeat_n(partition, partitions)), |response| check(response, 9));
        }
    }
}

#[test]
fn the_first_error_is_reported_at_its_offset_beyond_the_first_attempt() {
    let too_long = "m".repeat(40_000);
    let mut partitions = vec![OffsetFetchResponsePartition::default(); 200];
    for has_earlier_error in [false, true] {
        partitions[150].metadata = has_earlier_error.then_some(too_long.as_str().into());
        let topics = ["t", &too_long].map(|name| OffsetFetchResponseTopic {
            name: name.into(),
            partitions: (&partitions).into(),
            ..Default::default()
        });
        let response = OffsetFetchResponse { topics: (&topics).into(), ..Default::default() };
        assert!(response.encoded_len(5).is_err());
        check(&response, 5);
    }
}

#[test]
fn a_small_message_takes_one_pass_and_a_large_one_two() {
    for (topics, passes) in [(1, 1), (300, 2)] {
        let count = AtomicUsize::new(0);
        let partitions = array_from_iter((0..20).map(|index| {
            count.fetch_add(1, Ordering::Relaxed);
            OffsetFetchResponsePartitions::new(index, Some(7))
        }));
        with_offsets(topics, &partitions, |response| {
            frame::append_response(response, 9, 1, &mut Vec::with_capacity(ENOUGH)).unwrap();
        });
        assert_eq!(count.into_inner(), passes * topics * 20);
    }
}

#[test]
fn records_are_copied_to_their_places() {
    let bytes: Vec<u8> = (0..=250).cycle().take(4000).collect();
    // The other fields of 200 partitions exceed the first attempt.
    for count in [1, 2, 10, 200] {
        let partition = |index: usize| PartitionProduceData {
            index: index as i32,
            records: (index % 7 != 3).then(|| bytes[index..][..(index + 1) % 5 * 900].into()),
            ..Default::default()
        };
        let partitions: Vec<_> = (0..count).map(partition).collect();
        let generated = array_from_iter((0..count).map(partition));
        for partition_data in [(&partitions).into(), (&generated).into()] {
            let topics = [TopicProduceData { name: "t".into(), partition_data, ..Default::default() }];
            let request = ProduceRequest::new(&topics);
            check(&request, 8);
            check(&request, 12);
            let mut expected = vec![0; ENOUGH];
            let len = frame::encode_request(&request, 12, 1, None, &mut expected).unwrap();
            let mut out = Vec::with_capacity(ENOUGH);
            assert_eq!(frame::append_request(&request, 12, 1, None, &mut out), Ok(len));
            assert!(out == expected[..len]);
        }
    }
}
