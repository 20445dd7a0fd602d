//! The second observer reports how jobs end, and the first one whether the broker agrees.

use super::halves::Slot;
use super::{request, response};
use kafka_view::messages::share_acknowledge::{
    AcknowledgePartition, AcknowledgeTopic, PartitionData, ShareAcknowledgeRequest, ShareAcknowledgeResponse,
    ShareAcknowledgeTopicResponse,
};
use kafka_view::messages::share_fetch::{
    AcknowledgementBatch, FetchPartition, FetchTopic, ForgottenTopic, ShareFetchRequest,
};
use kafka_view::relay::Memory;
use kafka_view::{ErrorCode, Uuid, frame};

const TOPIC: Uuid = Uuid([7; 16]);

fn batch(first_offset: i64, last_offset: i64, types: &[i8]) -> AcknowledgementBatch<'_> {
    AcknowledgementBatch { first_offset, last_offset, acknowledge_types: types.into(), ..Default::default() }
}

/// A ShareFetch and a ShareAcknowledge request with these batches for partition 9.
fn requests(group_id: &str, client_id: &str, batches: &[AcknowledgementBatch<'_>]) -> [Vec<u8>; 2] {
    let mut frames = [Vec::new(), Vec::new()];
    let client_id = Some(client_id.into());
    let partitions = [FetchPartition::new(8, &[]), FetchPartition::new(9, batches)];
    let topics = [FetchTopic::new(TOPIC, &partitions)];
    // These do not fit into the observer's buffer.
    let forgotten = [ForgottenTopic { topic_id: TOPIC, partitions: (&[1; 500]).into(), ..Default::default() }];
    let fetch = ShareFetchRequest::new(group_id, "member", 1, &topics);
    let fetch = ShareFetchRequest { forgotten_topics_data: (&forgotten).into(), ..fetch };
    frame::append_request(&fetch, 2, 5, client_id, &mut frames[0]).unwrap();
    let partitions = [AcknowledgePartition::new(9, batches)];
    let topics = [AcknowledgeTopic::new(TOPIC, &partitions)];
    let acknowledge = ShareAcknowledgeRequest::new(group_id, "member", 1, &topics);
    frame::append_request(&acknowledge, 2, 5, client_id, &mut frames[1]).unwrap();
    frames
}

/// Checks the reports of both requests against ranges, each of a first offset, a last offset and a type.
fn assert_reports(batches: &[AcknowledgementBatch<'_>], ranges: &[(i64, i64, i8)]) {
    let report = |(first, last, kind): &_| format!("g: {TOPIC}-9, {first} to {last} as {kind}");
    let expected: Vec<_> = ranges.iter().map(report).collect();
    for asked in requests("g", "client", batches) {
        for chunk_len in [1, 7, 5000] {
            let mut slot = Slot::with(Memory::<64, 64, 64>::with_sizes());
            slot.chunk_len = chunk_len;
            assert!(slot.request(&asked) == asked);
            assert_eq!(slot.reports(), expected);
        }
    }
}

#[test]
fn each_run_of_one_type_has_a_report() {
    let batches = [batch(0, 99, &[1]), batch(100, 104, &[1, 1, 2, 0, 0]), batch(105, 105, &[4])];
    assert_reports(&batches, &[(0, 99, 1), (100, 101, 1), (102, 102, 2), (103, 104, 0), (105, 105, 4)]);
    let last = i64::MAX;
    let batches = [batch(0, last, &[1]), batch(last - 1, last, &[1, 3])];
    assert_reports(&batches, &[(0, last, 1), (last - 1, last - 1, 1), (last, last, 3)]);
}

#[test]
fn two_thousand_types_pass_through_512_bytes() {
    let types: Vec<_> = (0..2002).map(|offset| if offset % 7 == 6 { 3 } else { 1 }).collect();
    let runs = |first| [(first, first + 5, 1), (first + 6, first + 6, 3)];
    assert_reports(&[batch(0, 2001, &types)], &(0..2002).step_by(7).flat_map(runs).collect::<Vec<_>>());
}

#[test]
fn a_malformed_batch_has_no_report() {
    for invalid in [batch(5, 4, &[1]), batch(-1, 4, &[1]), batch(0, 4, &[]), batch(0, 4, &[1, 2]), batch(0, 0, &[1, 2])]
    {
        assert_reports(&[invalid, batch(7, 8, &[3])], &[(7, 8, 3)]);
    }
}

#[test]
fn long_ids_cost_the_group_and_then_the_reports() {
    let text = "x".repeat(600);
    let without_group = format!("none: {TOPIC}-9, 0 to 0 as 1");
    let missed = "cause: ObserverBufferTooSmall { size: 512 } }";
    let hidden = "cause: Hidden(UnreadableHeader) }";
    for (group_len, client_len, end) in
        [(256, 1, &*without_group), (100, 250, &without_group), (600, 1, missed), (1, 300, hidden)]
    {
        for asked in requests(&text[..group_len], &text[..client_len], &[batch(0, 0, &[1])]) {
            let mut slot = Slot::with(Memory::<300, 64, 64>::with_sizes());
            assert!(slot.request(&asked) == asked);
            let reports = slot.reports();
            assert!(matches!(&reports[..], [report] if report.ends_with(end)), "{reports:?}");
        }
    }
}

#[test]
fn the_failures_of_share_acknowledge_are_reported() {
    let late = PartitionData { partition_index: 9, error_code: ErrorCode::INVALID_RECORD_STATE, ..Default::default() };
    let partitions = [PartitionData::default(), late];
    let topics = [ShareAcknowledgeTopicResponse { partitions: (&partitions).into(), ..Default::default() }];
    let refused = ShareAcknowledgeResponse { responses: (&topics).into(), ..Default::default() };
    let failed = ShareAcknowledgeResponse { error_code: ErrorCode::SHARE_SESSION_NOT_FOUND, ..Default::default() };
    let mut slot = Slot::new();
    for answer in [refused, failed, ShareAcknowledgeResponse::default()] {
        slot.request(&request(&ShareAcknowledgeRequest::new("g", "member", 1, &[]), 1));
        slot.respond(&response(&answer, 1));
    }
    let expected = ["g: not acknowledged: INVALID_RECORD_STATE", "g: nothing acknowledged: SHARE_SESSION_NOT_FOUND"];
    assert_eq!(slot.reports(), expected);
}
