//! Checks `ShareDelivery`: its steps, the content of each `Send`, and when it comes.

use super::acks::{self, Ack};
use super::fault::Fault;
use super::model::{Finding, Model};
use super::response::Partition;
use super::settings::Settings;
use kafka_view::compression::Decompressor;
use kafka_view::messages::share_fetch::ShareFetchResponseView;
use kafka_view::share::{AcknowledgeType as Type, ShareDelivery, ShareError, Step};
use kafka_view::{DecodeErrorKind, ErrorScope, ReadError};
use std::collections::VecDeque;
use std::mem::take;

pub fn check(
    view: &ShareFetchResponseView<'_>,
    models: &[Model<'_>],
    decompressor: &mut Decompressor<'_>,
    settings: &Settings,
) {
    let check_steps = match settings.capacity_choice % 3 {
        0 => check_steps::<32>,
        1 => check_steps::<2>,
        _ => check_steps::<4>,
    };
    check_steps(view, models, decompressor, settings);
}

fn check_steps<const N: usize>(
    view: &ShareFetchResponseView<'_>,
    models: &[Model<'_>],
    decompressor: &mut Decompressor<'_>,
    settings: &Settings,
) {
    let mut delivery = ShareDelivery::<N>::new(view, decompressor);
    let mut failure = view.partitions().err().map(ShareError::from);
    let mut expected = Expected::new(if view.error_code.is_ok() { models } else { &[] }, N);
    let mut unacknowledged = None;
    for (step_count, action) in settings.actions.iter().cycle().enumerate() {
        if settings.stop_after == Some(step_count) {
            delivery.stop();
            expected.stop();
        }
        if *action >= 192 {
            delivery.flush();
            expected.flush();
        }
        let kinds: &[Type] = match action % 8 {
            1 => &[Type::RELEASE],
            2 => &[Type::REJECT],
            3 => &[Type::RENEW],
            4 => &[],
            5 => &[Type::ACCEPT, Type::REJECT],
            _ => &[Type::ACCEPT],
        };
        for &kind in kinds {
            delivery.acknowledge(kind);
            if let Some(offset) = unacknowledged.take() {
                acks::append(&mut expected.unsent, (offset..=offset, kind));
            }
        }
        let Some(partition) = expected.begin_step() else { break };
        let (topic_id, index, step) = delivery.next_step().expect("an error comes last").expect("a step is missing");
        assert_eq!((topic_id.0, index), (partition.topic_id, partition.index));
        expected.compare(&step);
        unacknowledged = None;
        match step {
            Step::Process(record) => unacknowledged = Some(record.offset),
            Step::Report(error) if error.is_configuration() => failure = failure.or(Some(error)),
            _ => {}
        }
    }
    assert_eq!(delivery.next_step().map(|step| step.is_none()), failure.map_or(Ok(true), Err));
    assert!(matches!(delivery.next_step(), Ok(None)));
}

/// What a delivery has left to do.
struct Expected<'m> {
    later_partitions: &'m [Model<'m>],
    partition: Option<&'m Partition<'m>>,
    /// The broker's errors for the current partition.
    refusals: VecDeque<Fault>,
    findings: &'m [Finding],
    unsent: Vec<Ack>,
    capacity: usize,
    sending: Sending,
}

#[derive(PartialEq)]
enum Sending {
    WhenFull,
    AtOnce,
    /// The latest step was a `Send`, which also satisfies a `flush` during that step.
    Done,
}

impl<'m> Expected<'m> {
    fn new(models: &'m [Model<'m>], capacity: usize) -> Self {
        Expected {
            later_partitions: models,
            partition: None,
            refusals: VecDeque::new(),
            findings: &[],
            unsent: Vec::new(),
            capacity,
            sending: Sending::WhenFull,
        }
    }

    fn stop(&mut self) {
        self.later_partitions = &[];
        self.findings = &[];
    }

    fn flush(&mut self) {
        if self.sending == Sending::WhenFull {
            self.sending = Sending::AtOnce;
        }
    }

    /// Returns the partition of the next step, or `None` after the last step.
    fn begin_step(&mut self) -> Option<&'m Partition<'m>> {
        if self.sending == Sending::Done {
            self.sending = Sending::WhenFull;
        }
        while self.refusals.is_empty() && self.findings.is_empty() && self.unsent.is_empty() {
            let Model { partition, findings, .. } = self.later_partitions.split_off_first()?;
            let scope = ErrorScope::Partition { index: partition.index };
            if partition.acknowledge_error_code != 0 {
                self.refusals.push_back(Fault::Acknowledge(scope, partition.acknowledge_error_code));
            }
            match partition.error_code {
                0 => self.findings = findings,
                code => self.refusals.push_back(Fault::Broker(scope, code)),
            }
            self.partition = Some(partition);
        }
        self.partition
    }

    fn compare<const N: usize>(&mut self, step: &Step<'_, N>) {
        if let Some(refusal) = self.refusals.pop_front() {
            assert!(matches!(step, Step::Report(error) if Fault::of(*error) == refusal), "{step:?} is not {refusal:?}");
            return;
        }
        // Missing offsets may fill the ranges in the same step as the record or the error after them.
        let was_due = self.is_due();
        self.pass_missing();
        if let Step::Send(acks) = step {
            assert!(self.is_due() || self.findings.is_empty(), "{step:?} is early");
            assert_eq!(acks::list(acks), take(&mut self.unsent));
            self.sending = Sending::Done;
            return;
        }
        assert!(!was_due, "{step:?} comes before {:?} is sent", self.unsent);
        match (step, self.findings.split_off_first()) {
            (Step::Process(found), Some(Finding::Record(delivery))) => {
                assert_eq!((found.record.into(), found.delivery_count), *delivery);
            }
            (Step::Report(error), Some(Finding::Fault(fault))) => assert_eq!(Fault::of(*error), *fault),
            (Step::Report(ShareError::Batch(ReadError::Decode(error))), Some(Finding::Truncated { start })) => {
                assert_eq!((error.kind, error.offset as usize), (DecodeErrorKind::InvalidLength, start + 8));
            }
            (_, finding) => panic!("{step:?} is not {finding:?}"),
        }
    }

    /// Acknowledges the next offsets without a record, until a `Send` is due. A gap joins the accepted range before it.
    fn pass_missing(&mut self) {
        while !self.is_due() {
            let [Finding::Missing((offsets, kind)), later @ ..] = self.findings else { break };
            let follows_accepted = acks::type_at(&self.unsent, offsets.start() - 1) == Some(Type::ACCEPT);
            let kind = if *kind == Type::GAP && follows_accepted { Type::ACCEPT } else { *kind };
            acks::append(&mut self.unsent, (offsets.clone(), kind));
            self.findings = later;
        }
    }

    fn is_due(&self) -> bool {
        match self.sending {
            Sending::AtOnce => !self.unsent.is_empty(),
            Sending::WhenFull | Sending::Done => self.unsent.len() + 2 > self.capacity,
        }
    }
}
