use example::device;
use kafka_view::records::BatchEvent;
use kafka_view::share::{AcknowledgeType, Acknowledgements, AcquiredRange, ShareError};
use kafka_view::{ErrorCode, Uuid};

#[path = "../../examples/async_fetch/main.rs"]
#[allow(dead_code, reason = "its `main` prints")]
pub mod example;

#[derive(Default)]
struct Offsets {
    staged: Vec<i64>,
    committed: Vec<(i32, i64)>,
    acks: Acknowledgements<{ device::RANGES }>,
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

    fn finish(&mut self, topic_id: Uuid, _: i32, acks: Acknowledgements<{ device::RANGES }>) {
        assert_ne!(topic_id, Uuid::ZERO);
        self.acks = acks;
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
    assert!(offsets.acks.iter().eq([(0..=7, AcknowledgeType::ACCEPT)]));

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
    assert!(matches!(result, Err(device::FetchError::Share(ShareError::Batch(_)))));
    assert!(offsets.committed.is_empty() && offsets.acks.iter().eq([(0..=7, AcknowledgeType::RELEASE)]));
}
