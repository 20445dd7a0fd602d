//! Checks `ShareDelivery`.

use super::OUTPUT_LIMIT;
use super::acks;
use super::generate::{Partition, Response};
use super::model::{Fault, Model};
use kafka_view::Decode;
use kafka_view::compression::Decompressor;
use kafka_view::messages::share_fetch::ShareFetchResponseView;
use kafka_view::share::{AcknowledgeType as Type, ShareDelivery, ShareError, Step};

/// Compares the steps of a whole response with the models of its partitions. `actions` choose the acknowledgements.
pub fn check<const N: usize>(response: &Response, models: &[Model], memory: &mut [u8], actions: &[u8; 8]) {
    let view = ShareFetchResponseView::decode(&response.body, response.version).expect("the response is valid");
    let mut decompressor = Decompressor::new(memory, OUTPUT_LIMIT);
    let mut delivery = ShareDelivery::<N>::new(&view, &mut decompressor);
    let mut failure = view.partitions().err().map(ShareError::from);
    if failure.is_none() {
        for (written, model) in response.partitions.iter().zip(models) {
            if written.acknowledge_error_code != 0 {
                let Step::Report(ShareError::Acknowledge(error)) = next_step(&mut delivery, written) else {
                    panic!("the refused acknowledgements are not reported")
                };
                assert_eq!(error.code.0, written.acknowledge_error_code);
            }
            if written.error_code == 0 {
                failure = failure.or(check_partition(&mut delivery, written, model, actions));
            } else {
                let step = next_step(&mut delivery, written);
                assert!(matches!(step, Step::Report(ShareError::Broker(error)) if error.code.0 == written.error_code));
            }
        }
    }
    assert_eq!(delivery.next_step().map(|step| step.is_none()), failure.map_or(Ok(true), Err));
    assert!(matches!(delivery.next_step(), Ok(None)));
}

/// Takes steps until the partition has all its results and acknowledgements. Returns its first configuration error.
fn check_partition<const N: usize>(
    delivery: &mut ShareDelivery<'_, '_, N>,
    written: &Partition,
    model: &Model,
    actions: &[u8; 8],
) -> Option<ShareError> {
    let kind_of = |offset: i64| {
        let action = usize::from(actions[offset as usize % 8]);
        [Type::ACCEPT, Type::RELEASE, Type::REJECT, Type::RENEW][action % 4]
    };
    let mut expected = Vec::new();
    for call in &model.calls {
        expected.extend_from_slice(&call.acks);
        if let Ok(Some((record, _))) = &call.result {
            expected.push((record.offset..=record.offset, kind_of(record.offset)));
        }
    }
    let last_offset = |acks: &[acks::Ack]| acks.last().map(|(offsets, _)| *offsets.end());
    let mut results = Vec::from_iter(model.calls.iter().filter_map(|call| call.result.clone().transpose()));
    if let Some(index) = model.truncated_call {
        results.insert(index, Err(Fault::Unreadable));
    }
    let mut results = results.into_iter().peekable();
    let mut sent = Vec::new();
    let mut failure = None;
    while results.peek().is_some() || last_offset(&sent) < last_offset(&expected) {
        match next_step(delivery, written) {
            Step::Process(found) => {
                assert_eq!(Some(Ok((found.record.into(), found.delivery_count))), results.next());
                let kind = kind_of(found.offset);
                delivery.acknowledge(kind);
            }
            Step::Report(error) => {
                assert_eq!(Some(Err(Fault::from(error))), results.next());
                failure = failure.or(Some(error).filter(ShareError::is_configuration));
            }
            Step::Send(acks) => {
                assert!(!acks.is_empty());
                sent.extend(acks.iter());
            }
        }
        if actions[sent.len() % 8] >= 192 {
            delivery.flush();
        }
        // No record is waiting for an acknowledgement, so this must change nothing.
        delivery.acknowledge(Type::REJECT);
    }
    acks::assert_only_gaps_differ(&acks::merged(expected), &acks::merged(sent));
    failure
}

fn next_step<'x, const N: usize>(delivery: &'x mut ShareDelivery<'_, '_, N>, written: &Partition) -> Step<'x, N> {
    let (topic_id, index, step) = delivery.next_step().expect("an error comes last").expect("a step is missing");
    assert_eq!((topic_id.0, index), (written.topic_id, written.index));
    step
}
