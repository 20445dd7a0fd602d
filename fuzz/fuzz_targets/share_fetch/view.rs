//! Checks `AcquiredReader`.

use super::AMPLE;
use super::acks::{self, add_checked};
use super::model::{Fault, Model, Outcome};
use kafka_view::compression::Decompressor;
use kafka_view::messages::share_fetch::PartitionDataView;
use kafka_view::share::{AcknowledgeType as Type, Acknowledgements, ShareError};
use kafka_view::{DecodeError, ReadError};

/// Compares each call of `next_record` with the model. Between the calls, `actions` choose what the member does.
pub fn check_calls<const N: usize>(
    partition: &PartitionDataView<'_>,
    decompressor: &mut Decompressor<'_>,
    model: &Model,
    actions: &[u8],
) {
    let mut reader = partition.acquired(decompressor).expect("the partition has no error");
    let mut acks = Acknowledgements::<N>::new();
    let mut postponed = Vec::new();
    for (call, action) in model.calls.iter().zip(actions.iter().cycle()) {
        let mut expected = acks.clone();
        for ack in &call.acks {
            add_checked(&mut expected, ack.clone());
        }
        let result = reader.next_record(&mut acks);
        let delivery = result.map(|found| found.map(|found| (found.record.into(), found.delivery_count)));
        assert_eq!(delivery.map_err(Fault::from), call.result, "{result:?}");
        assert_eq!(acks::list(&acks), acks::list(&expected), "after {result:?}");
        match result {
            Ok(Some(record)) => act(&mut acks, &mut postponed, record.offset, *action),
            Err(ShareError::Batch(ReadError::Decode(error))) => {
                assert!(decode_errors(partition).contains(&error), "plain loops do not report {error:?}");
            }
            _ => {}
        }
    }
    let at_end = acks::list(&acks);
    assert_eq!(reader.next_record(&mut acks), Ok(None));
    assert_eq!(acks::list(&acks), at_end);
    for ack in postponed {
        add_checked(&mut acks, ack);
    }
    acks::assert_encodes(&acks);
}

/// Acknowledges a record now, later or never, and sometimes other offsets as well.
fn act<const N: usize>(acks: &mut Acknowledgements<N>, postponed: &mut Vec<acks::Ack>, offset: i64, action: u8) {
    let kind = match action % 8 {
        1 => Type::RELEASE,
        2 => Type::REJECT,
        3 => Type::RENEW,
        4 => Type::GAP,
        _ => Type::ACCEPT,
    };
    let shifted = |first: i64, last: i64| (offset.wrapping_add(first)..=offset.wrapping_add(last), kind);
    let ack = (offset..=offset, kind);
    match action / 8 % 16 {
        1 => postponed.push(ack),
        2 => postponed.insert(0, ack),
        3 => {}
        4 => {
            acks.clear();
            add_checked(acks, ack);
        }
        5 => add_checked(acks, shifted(-1, -1)),
        6 => add_checked(acks, shifted(-2, -2)),
        7 => add_checked(acks, shifted(-3, 0)),
        8 => add_checked(acks, shifted(0, 2)),
        9 => add_checked(acks, shifted(0, -1)),
        10 => {
            add_checked(acks, ack);
            add_checked(acks, shifted(1, 1));
        }
        _ => add_checked(acks, ack),
    }
}

/// The errors of plain loops over the batches and records. Unlike the model's faults, they have a kind and a position.
fn decode_errors(partition: &PartitionDataView<'_>) -> Vec<DecodeError> {
    let batches = partition.records.unwrap_or_default().batches();
    let results = batches.map(|batch| {
        let batch = batch?;
        batch.verify_crc()?;
        batch.records()?.try_for_each(|record| record.map(|_| ()))
    });
    results.filter_map(Result::err).collect()
}

/// Reads with a decompressor that may be too small. The reader may then release more, but only after an error says so.
pub fn check_with_little_memory(partition: &PartitionDataView<'_>, decompressor: &mut Decompressor<'_>, model: &Model) {
    let mut reader = partition.acquired(decompressor).expect("the partition has no error");
    let mut acks = Acknowledgements::<AMPLE>::new();
    let mut outcome = Outcome::default();
    while let Some(result) = reader.next_record(&mut acks).transpose() {
        match result {
            Ok(found) => {
                acks.accept(found.offset).expect("there is room");
                outcome.deliveries.push((found.record.into(), found.delivery_count));
            }
            Err(error) => outcome.errors.push(error),
        }
    }
    outcome.acks = acks::list(&acks);
    model.assert_safe(&outcome);
    if !outcome.errors.iter().any(ShareError::is_configuration) {
        model.assert_equal(&outcome);
    }
}
