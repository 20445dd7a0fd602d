//! The example's `work` on responses that fail in part, and the `ShareDelivery` that it is built on.

use super::share::{TOPIC, batch, encode, response, three_batches, with_partitions};
use crate::readme::work;
use crate::support::vectors::{bytes_of, rows, version_of};
use kafka_view::compression::{Codec, Decompressor};
use kafka_view::messages::share_fetch::{PartitionData, ShareFetchResponse, ShareFetchResponseView};
use kafka_view::records::{BatchSettings, NewRecord, RecordBatchBuilder};
use kafka_view::share::{AcknowledgeType as Type, AcquiredRecord, ShareDelivery, ShareError, Step};
use kafka_view::{Decode, ErrorCode, ReadError, frame};
use std::ops::RangeInclusive;

const MEMORY: usize = 1 << 17;

#[derive(Debug, Default)]
struct Run {
    processed: Vec<i64>,
    reported: Vec<(i32, ShareError)>,
    acks: Vec<(i32, RangeInclusive<i64>, Type)>,
    requests: usize,
    failure: Option<ShareError>,
}

fn run_with(body: &[u8], version: i16, memory: usize, outcome: fn(i64) -> Type) -> Run {
    let content = [&[0; 5], body].concat(); // a correlation ID and an empty tag section
    let mut memory = vec![0; memory];
    let mut run = Run::default();
    let process = |record: &AcquiredRecord<'_>| {
        run.processed.push(record.offset);
        outcome(record.offset)
    };
    let report = |_, partition, error| run.reported.push((partition, error));
    let result = work(&content, version, &mut Decompressor::new(&mut memory, 1 << 24), process, report, |topic| {
        run.requests += 1;
        for partition in topic.partitions.iter() {
            for acks in partition.acknowledgement_batches.iter() {
                let kind = Type(acks.acknowledge_types.iter().next().unwrap());
                run.acks.push((partition.partition_index, acks.first_offset..=acks.last_offset, kind));
            }
        }
    });
    Run { failure: result.err(), ..run }
}

fn accept_all(body: &[u8]) -> Run {
    run_with(body, 1, MEMORY, |_| Type::ACCEPT)
}

pub fn partition(partition_index: i32, log: &[u8], ranges: &[(i64, i64)]) -> PartitionData<'static> {
    let response = ShareFetchResponseView::decode(response(log, ranges).leak(), 1).unwrap();
    let (_, partition) = response.partitions().unwrap().next().unwrap();
    PartitionData { partition_index, ..partition.into() }
}

fn healthy(partition_index: i32) -> PartitionData<'static> {
    partition(partition_index, &batch(&[0, 1, 2], Codec::None), &[(0, 2)])
}

fn log(offsets: impl Iterator<Item = i64>, codec: Codec) -> Vec<u8> {
    Vec::from_iter(offsets).chunks(8).flat_map(|offsets| batch(offsets, codec)).collect()
}

#[test]
fn recorded_responses_yield_what_java_yields() {
    for row in rows("share.jsonl") {
        let run = run_with(&bytes_of(&row), version_of(&row), MEMORY, |_| Type::REJECT);
        let offsets_of =
            |kind| Vec::from_iter(run.acks.iter().filter(|ack| ack.2 == kind).flat_map(|ack| ack.1.clone()));
        let records = row["records"].as_array().unwrap();
        assert_eq!(run.processed, Vec::from_iter(records.iter().map(|record| record["offset"].as_i64().unwrap())));
        assert_eq!(offsets_of(Type::REJECT), run.processed);
        assert_eq!(serde_json::json!(offsets_of(Type::GAP)), row["gaps"]);
        assert_eq!((run.reported, run.failure), (vec![], None));
    }
}

#[test]
fn a_failed_partition_is_reported_and_the_others_are_acknowledged() {
    let error_code = ErrorCode::TOPIC_AUTHORIZATION_FAILED;
    let failed = PartitionData { partition_index: 1, error_code, ..Default::default() };
    let run = accept_all(&with_partitions(&[healthy(0), failed, partition(2, &[], &[]), healthy(3)]));
    assert_eq!(run.acks, [(0, 0..=2, Type::ACCEPT), (3, 0..=2, Type::ACCEPT)]);
    assert!(matches!(run.reported[..], [(1, ShareError::Broker(error))] if error.code == error_code));
    assert_eq!((run.requests, run.failure), (2, None));
}

#[test]
fn a_corrupt_batch_is_reported_and_the_others_are_acknowledged() {
    let mut batches = three_batches(Codec::None);
    batches[1][80] ^= 1;
    let run = accept_all(&response(&batches.concat(), &[(0, 8)]));
    assert_eq!(run.acks, [(0, 0..=2, Type::ACCEPT), (0, 3..=5, Type::RELEASE), (0, 6..=8, Type::ACCEPT)]);
    assert!(matches!((&run.reported[..], run.failure), ([(0, ShareError::Batch(_))], None)));
}

#[test]
fn an_invalid_batch_length_releases_the_rest_of_its_partition() {
    for batch_length in [-1_i32, 3, 100_000] {
        let mut batches = three_batches(Codec::None);
        batches[1][8..12].copy_from_slice(&batch_length.to_be_bytes());
        let run = accept_all(&with_partitions(&[partition(0, &batches.concat(), &[(0, 8)]), healthy(1)]));
        assert_eq!(run.acks, [(0, 0..=2, Type::ACCEPT), (0, 3..=8, Type::RELEASE), (1, 0..=2, Type::ACCEPT)]);
        assert_eq!((run.reported.len(), run.failure), (1, None), "{batch_length}");
    }
}

#[test]
fn a_truncated_batch_is_reported_if_it_has_acquired_offsets() {
    let whole = batch(&[0, 1, 2], Codec::None);
    let last = batch(&[10, 11, 12], Codec::None);
    let error = format!("invalid length at byte {}", whole.len() + 8);
    for len in 0..last.len() {
        let log = [&whole, &last[..len]].concat();
        // Compaction has removed the offsets 3 to 9.
        for last_acquired in [2, 9, 10, 12, 483] {
            let run = accept_all(&response(&log, &[(0, last_acquired)]));
            let has_base_offset = len >= 8;
            let expected = (has_base_offset && last_acquired >= 10).then(|| error.clone());
            let reported = Vec::from_iter(run.reported.iter().map(|(_, error)| error.to_string()));
            assert_eq!(reported, expected.as_slice(), "{len} bytes, up to offset {last_acquired}");
            let released = (last_acquired > 2).then_some((0, 3..=last_acquired, Type::RELEASE));
            assert_eq!(&run.acks[1..], released.as_slice());
            assert_eq!((run.processed, run.failure), (vec![0, 1, 2], None));
        }
    }
}

#[test]
fn a_truncated_batch_is_reported_once_for_all_its_ranges() {
    let ranges = Vec::from_iter((0..100).map(|n| (2 * n, 2 * n)));
    for magic in [2, 9] {
        let mut log = batch(&[10, 198], Codec::None);
        log[16] = magic;
        log.pop();
        let run = accept_all(&with_partitions(&[partition(0, &log, &ranges), partition(1, &log, &ranges)]));
        assert!(matches!(run.reported[..], [(0, ShareError::Batch(_)), (1, ShareError::Batch(_))]));
        assert_eq!((run.acks.len(), run.failure), (200, None));
    }
}

#[test]
fn a_response_above_the_limit_is_a_configuration_error() {
    for (length, is_configuration) in [(1001_i32, true), (1000, false), (1, false), (-1, false)] {
        let error = frame::split(&length.to_be_bytes(), frame::FrameKind::Response, 1000).unwrap_err();
        assert_eq!(ShareError::from(error).is_configuration(), is_configuration, "{error}");
        // The `io` module wraps the error like this.
        assert_eq!(ShareError::from(ReadError::Decode(error)).is_configuration(), is_configuration, "{error}");
    }
}

#[test]
fn full_acknowledgements_are_sent() {
    let outcome = |offset| if offset % 4 == 3 { Type::REJECT } else { Type::ACCEPT };
    for codec in [Codec::None, Codec::Lz4] {
        let run = run_with(&response(&log(0..2000, codec), &[(0, 1999)]), 1, MEMORY, outcome);
        let each = run.acks.into_iter().flat_map(|(_, offsets, kind)| offsets.map(move |offset| (offset, kind)));
        assert!(each.eq((0..2000).map(|offset| (offset, outcome(offset)))));
        assert_eq!((run.requests, run.failure), (34, None));
    }
}

#[test]
fn any_number_of_ranges_without_a_record_is_acknowledged() {
    let ranges = Vec::from_iter((0..100).map(|n| (2 * n, 2 * n)));
    for (log, kind) in [(batch(&[200], Codec::None), Type::GAP), (vec![], Type::RELEASE)] {
        let expected = Vec::from_iter(ranges.iter().map(|&(first, last)| (0, first..=last, kind)));
        assert_eq!(accept_all(&response(&log, &ranges)).acks, expected);
    }
}

#[test]
fn gaps_between_accepted_records_cause_no_requests() {
    for codec in [Codec::None, Codec::Lz4] {
        let run = accept_all(&response(&log((1..400).step_by(2), codec), &[(0, 399)]));
        assert_eq!(run.processed, Vec::from_iter((1..400).step_by(2)));
        assert_eq!((run.requests, run.acks), (1, vec![(0, 0..=0, Type::GAP), (0, 1..=399, Type::ACCEPT)]));
    }
}

#[test]
fn a_configuration_error_is_returned_after_everything_is_sent() {
    let compressed = three_batches(Codec::Snappy);
    // No build has a codec with the number 7.
    let mut unknown = compressed.clone();
    unknown[1][22] |= 7;
    let crc = kafka_view::records::crc32c(&unknown[1][21..]);
    unknown[1][17..21].copy_from_slice(&crc.to_be_bytes());
    for (batches, memory) in [(compressed, 9), (unknown, MEMORY)] {
        let body = with_partitions(&[partition(0, &batches.concat(), &[(0, 8)]), healthy(1)]);
        let run = run_with(&body, 1, memory, |_| Type::ACCEPT);
        assert_eq!(run.acks[..3], [(0, 0..=2, Type::ACCEPT), (0, 3..=5, Type::RELEASE), (0, 6..=8, Type::ACCEPT)]);
        assert_eq!(run.acks[3..], [(1, 0..=2, Type::ACCEPT)]);
        assert!(run.failure.unwrap().is_configuration());
        assert_eq!(run.reported, [(0, run.failure.unwrap())]);
    }
}

#[test]
fn a_record_that_does_not_fit_is_released_alone() {
    let mut plain = vec![0; 3 * MEMORY];
    let mut builder = RecordBatchBuilder::new(&mut plain, BatchSettings::default()).unwrap();
    for len in [9, 2 * MEMORY, 9] {
        builder.push(&NewRecord { value: Some(&vec![7; len]), ..Default::default() }).unwrap();
    }
    let mut compressed = vec![0; 3 * MEMORY];
    let batch = builder.finish().unwrap().compress(Codec::Lz4, &mut compressed).unwrap();
    let run = accept_all(&response(batch.as_bytes(), &[(0, 2)]));
    assert_eq!(run.acks, [(0, 0..=0, Type::ACCEPT), (0, 1..=1, Type::RELEASE), (0, 2..=2, Type::ACCEPT)]);
    assert!(run.failure.unwrap().is_configuration());
}

#[test]
fn a_failed_or_truncated_response_is_an_error() {
    let body = encode(&ShareFetchResponse { error_code: ErrorCode::SHARE_SESSION_NOT_FOUND, ..Default::default() }, 1);
    assert_eq!(accept_all(&body).failure.unwrap().to_string(), "the request failed with SHARE_SESSION_NOT_FOUND");
    assert!(matches!(accept_all(&body[..5]).failure, Some(ShareError::Decode(_))));
}

#[test]
fn stopping_at_any_step_sends_what_was_processed_once() {
    let first = partition(0, &three_batches(Codec::Lz4).concat(), &[(0, 1), (3, 4), (6, 6)]);
    let body = with_partitions(&[first, healthy(1)]);
    let response = ShareFetchResponseView::decode(&body, 1).unwrap();
    let mut memory = vec![0; MEMORY];
    let mut decompressor = Decompressor::new(&mut memory, 1 << 24);
    for (last_step, count) in [1, 2, 3, 3, 4, 5, 5, 6, 7, 8, 8].into_iter().enumerate() {
        let mut delivery = ShareDelivery::<3>::new(&response, &mut decompressor);
        let mut processed = Vec::new();
        let mut sent = Vec::new();
        for number in 0.. {
            let Some((topic_id, index, step)) = delivery.next_step().unwrap() else { break };
            assert_eq!(topic_id, TOPIC);
            match step {
                Step::Process(record) => processed.push((index, record.offset)),
                Step::Report(error) => panic!("{error}"),
                Step::Send(acks) => sent.extend(acks.iter().flat_map(|ack| ack.0).map(|offset| (index, offset))),
            }
            if number == last_step {
                delivery.stop();
            }
            delivery.acknowledge(Type::ACCEPT);
        }
        assert_eq!((processed.len(), sent), (count, processed), "step {last_step}");
    }
}

#[test]
fn refused_acknowledgements_are_reported_and_the_partition_is_read() {
    let acknowledge_error_code = ErrorCode::INVALID_RECORD_STATE;
    let refused = PartitionData { acknowledge_error_code, ..healthy(0) };
    let failed = PartitionData { acknowledge_error_code, error_code: ErrorCode::NOT_LEADER_OR_FOLLOWER, ..healthy(1) };
    let run = accept_all(&with_partitions(&[refused, failed]));
    let expected = [
        "acknowledging partition 0 failed with INVALID_RECORD_STATE",
        "acknowledging partition 1 failed with INVALID_RECORD_STATE",
        "partition 1 failed with NOT_LEADER_OR_FOLLOWER",
    ];
    assert_eq!(Vec::from_iter(run.reported.iter().map(|(_, error)| error.to_string())), expected);
    assert_eq!((run.acks, run.failure), (vec![(0, 0..=2, Type::ACCEPT)], None));
}

#[test]
fn a_flush_sends_once() {
    let body = response(&log(0..8, Codec::None), &[(0, 7)]);
    let mut decompressor = Decompressor::new(&mut [], 0);
    let mut delivery = ShareDelivery::<32>::new(&ShareFetchResponseView::decode(&body, 1).unwrap(), &mut decompressor);
    let mut sent = Vec::new();
    while let Some((_, _, step)) = delivery.next_step().unwrap() {
        match step {
            Step::Process(record) if record.offset == 2 => delivery.flush(),
            Step::Send(acks) => sent.extend(acks.iter().map(|ack| ack.0)),
            _ => {}
        }
        delivery.acknowledge(Type::ACCEPT);
    }
    assert_eq!(sent, [0..=2, 3..=7]);
}
