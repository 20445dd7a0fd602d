use example::device;
use kafka_view::messages::share_fetch::{
    AcquiredRecords, PartitionData, ShareFetchResponse, ShareFetchableTopicResponse,
};
use kafka_view::records::{BatchEvent, BatchSettings, NewRecord, RecordBatchBuilder};
use kafka_view::share::{AcknowledgeType, Acknowledgements, AcquiredRange, ShareError};
use kafka_view::{ErrorCode, Uuid, frame};
use std::ops::RangeInclusive;

#[path = "../../examples/async_fetch/main.rs"]
#[allow(dead_code, reason = "its `main` prints")]
pub mod example;

#[derive(Default)]
struct Offsets {
    staged: Vec<i64>,
    committed: Vec<(i32, i64)>,
    acks: Vec<(RangeInclusive<i64>, AcknowledgeType)>,
    errors: Vec<ShareError>,
}

impl device::Worker for Offsets {
    fn stage(&mut self, event: BatchEvent<'_>) {
        let BatchEvent::Record(record) = event else { panic!("{event:?}") };
        self.staged.push(record.offset);
    }

    fn commit(&mut self, partition: i32, range: AcquiredRange) -> AcknowledgeType {
        let offsets = self.staged.iter().filter(|offset| range.offsets().contains(offset));
        self.committed.extend(offsets.map(|offset| (partition, *offset)));
        AcknowledgeType::ACCEPT
    }

    fn discard(&mut self) {
        self.staged.clear();
    }

    fn report(&mut self, _: i32, error: ShareError) {
        self.errors.push(error);
    }

    fn queue(&mut self, topic_id: Uuid, _: i32, acks: Acknowledgements<{ device::RANGES }>) {
        assert_ne!(topic_id, Uuid::ZERO);
        self.acks.extend(acks.iter());
    }
}

#[test]
fn a_device_fetches() {
    let input = std::fs::read(concat!(env!("CARGO_MANIFEST_DIR"), "/examples/async_fetch/response.bin")).unwrap();
    let run = |input: &[u8]| {
        let mut offsets = Offsets::default();
        (example::run(input, &mut offsets), offsets)
    };
    let (result, offsets) = run(&input);
    result.unwrap();
    assert!(offsets.committed.into_iter().eq((0..8).map(|offset| (0, offset))));
    assert!(offsets.acks.into_iter().eq([(0..=7, AcknowledgeType::ACCEPT)]));

    // The error code follows the frame's length, the correlation id, an empty tag section and the throttle time.
    let mut refused = input.clone();
    refused[4 + 4 + 1 + 4 + 1] = 3;
    let error = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
    let (result, _) = run(&refused);
    assert!(matches!(result, Err(device::FetchError::Share(ShareError::Broker(found))) if found.code == error));
    // A changed byte in a record makes the checksum wrong.
    let mut damaged = input.clone();
    let value = input.windows(5).position(|bytes| bytes == b"value").unwrap();
    damaged[value] ^= 1;
    let (result, offsets) = run(&damaged);
    result.unwrap();
    assert!(matches!(offsets.errors[..], [ShareError::Batch(_)]));
    assert!(offsets.committed.is_empty() && offsets.acks.into_iter().eq([(0..=7, AcknowledgeType::RELEASE)]));
}

#[test]
fn a_throttled_response_differs_from_an_idle_topic() {
    let run = |throttle_time_ms| {
        let mut bytes = Vec::new();
        let response = ShareFetchResponse { throttle_time_ms, ..Default::default() };
        frame::append_response(&response, 1, 0, &mut bytes).unwrap();
        example::run(&bytes, &mut Offsets::default())
    };
    assert!(matches!(run(0), Ok(())));
    assert!(matches!(run(700), Err(device::FetchError::Share(ShareError::Throttled { throttle_time_ms: 700 }))));
}

/// A frame with a partition that has failed, and one with this log, these acquired ranges and refused acknowledgements.
fn response(log: &[u8], ranges: impl Iterator<Item = RangeInclusive<i64>>) -> Vec<u8> {
    let range = |(first_offset, last_offset)| AcquiredRecords { first_offset, last_offset, ..Default::default() };
    let ranges: Vec<_> = ranges.map(RangeInclusive::into_inner).map(range).collect();
    let partitions = [
        PartitionData { partition_index: 1, error_code: ErrorCode::NOT_LEADER_OR_FOLLOWER, ..Default::default() },
        PartitionData {
            acknowledge_error_code: ErrorCode::INVALID_RECORD_STATE,
            records: Some(log.into()),
            acquired_records: (&ranges).into(),
            ..Default::default()
        },
    ];
    let topics = [ShareFetchableTopicResponse {
        topic_id: Uuid([7; 16]),
        partitions: (&partitions).into(),
        ..Default::default()
    }];
    let mut bytes = Vec::new();
    let response = ShareFetchResponse { responses: (&topics).into(), ..Default::default() };
    frame::append_response(&response, 1, 0, &mut bytes).unwrap();
    bytes
}

#[test]
fn every_committed_record_is_acknowledged() {
    let mut memory = [0; 2048];
    let mut batch = RecordBatchBuilder::new(&mut memory, BatchSettings::default()).unwrap();
    (0..100).for_each(|_| batch.push(&NewRecord::default()).unwrap());
    let acquired = (0..100).step_by(2);
    let intact = response(batch.finish().unwrap().as_bytes(), acquired.clone().map(|offset| offset..=offset));
    // The last partition ends with more tagged fields than there are bytes.
    let mut damaged = intact.clone();
    damaged[intact.len() - 4] = 99;

    for input in [&intact, &damaged] {
        let mut offsets = Offsets::default();
        assert_eq!(example::run(input, &mut offsets).is_ok(), *input == intact);
        let errors = Vec::from_iter(offsets.errors.iter().map(ShareError::to_string));
        let expected = [
            "partition 1 failed with NOT_LEADER_OR_FOLLOWER",
            "acknowledging partition 0 failed with INVALID_RECORD_STATE",
        ];
        assert_eq!(errors, expected);
        assert_eq!(
            offsets.acks,
            Vec::from_iter(acquired.clone().map(|offset| (offset..=offset, AcknowledgeType::ACCEPT)))
        );
    }
}

#[test]
fn a_corrupt_batch_is_released_however_full_the_acknowledgements_are() {
    let batch = |offsets: std::ops::Range<i64>, damage: u8| {
        let mut memory = [0; 1024];
        let settings = BatchSettings { base_offset: Some(offsets.start), ..Default::default() };
        let mut builder = RecordBatchBuilder::new(&mut memory, settings).unwrap();
        offsets.for_each(|_| builder.push(&NewRecord::default()).unwrap());
        let mut bytes = builder.finish().unwrap().as_bytes().to_vec();
        bytes[17] ^= damage; // in the checksum
        bytes
    };
    let log = [batch(0..50, 0), batch(50..51, 1), batch(51..52, 0), batch(52..53, 1)].concat();
    for earlier in 0..20 {
        let ranges = (0..earlier).map(|n| 2 * n..=2 * n).chain([50..=52]);
        let mut offsets = Offsets::default();
        example::run(&response(&log, ranges.clone()), &mut offsets).unwrap();
        assert!(offsets.acks.into_iter().flat_map(|ack| ack.0).eq(ranges.flatten()), "{earlier}");
    }
}
