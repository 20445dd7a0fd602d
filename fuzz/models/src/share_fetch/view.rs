//! Checks `partitions` and `AcquiredReader`.

use super::acks::{self, add_checked};
use super::batches;
use super::fault::{Fault, assert_broker_error};
use super::model::{Finding, Model};
use super::settings::Settings;
use crate::assert_yields;
use kafka_view::ErrorScope;
use kafka_view::compression::Decompressor;
use kafka_view::messages::share_fetch::ShareFetchResponseView;
use kafka_view::share::{AcknowledgeType as Type, Acknowledgements, AcquiredReader, ShareError};

pub fn check(
    view: &ShareFetchResponseView<'_>,
    failure: Option<Fault>,
    models: &[Model<'_>],
    decompressor: &mut Decompressor<'_>,
    settings: &Settings,
) {
    assert_eq!(view.partitions().err().map(Fault::of), failure);
    let Ok(partitions) = view.partitions() else { return };
    // This takes a dozen passes over the partitions, so only some inputs ask for it.
    if settings.capacity_choice % 4 == 1 {
        assert_yields(
            || view.partitions().expect("the request has not failed"),
            |(topic_id, data)| (topic_id.0, data.partition_index),
            &Vec::from_iter(models.iter().map(|model| (model.partition.topic_id, model.partition.index))),
            settings.actions[0],
        );
    }
    let check_calls = match settings.capacity_choice % 5 {
        0 => check_calls::<64>,
        1 => check_calls::<0>,
        2 => check_calls::<1>,
        3 => check_calls::<2>,
        _ => check_calls::<5>,
    };
    for ((_, partition), model) in partitions.zip(models) {
        let reader = partition.acquired(decompressor);
        let scope = ErrorScope::Partition { index: model.partition.index };
        assert_broker_error(reader.as_ref().err().copied(), scope, model.partition.error_code);
        if let Ok(reader) = reader {
            check_calls(reader, model, &settings.actions);
        }
    }
}

/// Compares each call of `next_record` with the model. Between the calls, `actions` choose what the member does.
fn check_calls<const N: usize>(mut reader: AcquiredReader<'_, '_>, model: &Model<'_>, actions: &[u8]) {
    let mut acks = Acknowledgements::<N>::new();
    let mut postponed = Vec::new();
    let mut findings = model.findings.iter().filter(|finding| !matches!(finding, Finding::Truncated { .. }));
    for action in actions.iter().cycle() {
        let mut expected_acks = acks.clone();
        let mut expected = findings.next();
        while let Some(Finding::Missing(ack)) = expected {
            add_checked(&mut expected_acks, ack.clone());
            expected = findings.next();
        }
        let result = reader.next_record(&mut acks);
        let found = match result {
            Ok(found) => found.map(|found| Finding::Record((found.record.into(), found.delivery_count))),
            Err(error) => Some(Finding::Fault(Fault::of(error))),
        };
        assert_eq!(found.as_ref(), expected, "{result:?}");
        assert_eq!(acks::list(&acks), acks::list(&expected_acks), "after {result:?}");
        match result {
            Ok(Some(record)) => act(&mut acks, &mut postponed, record.offset, *action),
            Ok(None) => break,
            Err(ShareError::Batch(error)) => batches::assert_reported(model.partition.records, error),
            Err(_) => {}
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
