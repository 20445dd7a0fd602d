//! Checks a share consumer: it returns only acquired records, finishes only what the application finished, and reports
//! a true result for each acknowledgement.

use super::run::{App, Size};
use crate::model::Entry;
use crate::world::World;
use crate::writer::Writer;
use kafka_view::compression::{Codec, Decompressor};
use kafka_view::messages::share_fetch::AcknowledgeType;
use kafka_view_client::Error;
use kafka_view_client::share::{ConsumeError, Memory, Receipt, ShareConfig, ShareConsumer};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

pub struct ShareApp<'a, 'm> {
    pub world: &'a mut World,
    pub consumer: ShareConsumer<'m>,
    pub writer: Writer,
    /// Whether the application keeps its records instead of acknowledging them.
    pub holds: bool,
    /// How to acknowledge the next records. After these, it accepts.
    pub verdicts: VecDeque<AcknowledgeType>,
    pub unreadable_verdict: AcknowledgeType,
    /// Partitions, offsets and delivery counts.
    pub received: Vec<(usize, i64, i16)>,
    pub acks: Vec<Ack>,
    pub errors: Vec<ConsumeError>,
    held: Vec<(usize, i64, Receipt)>,
    /// How often each element occurs in `received`.
    received_counts: BTreeMap<(usize, i64, i16), usize>,
}

#[derive(Debug)]
pub struct Ack {
    pub partition: usize,
    pub offset: i64,
    pub kind: AcknowledgeType,
    pub result: Option<Result<(), Error>>,
}

impl ShareApp<'_, '_> {
    /// Runs `script` with a new member, and then checks what the brokers were told.
    pub fn with(
        world: &mut World,
        config: &ShareConfig<'_>,
        size: Size,
        codec: Codec,
        script: impl FnOnce(&mut ShareApp<'_, '_>),
    ) {
        match size.sockets {
            ..=2 => Self::sized::<2>(world, config, size, codec, script),
            8 => {
                trace!("{config:?}, {size:?}, {codec:?}");
                let mut memory = Memory::on_heap(config.memory_len(8, size.buffer_len));
                let consumer = ShareConsumer::new(config, &mut memory, world.entropy()).unwrap();
                Self::around(world, consumer, codec, script);
            }
            _ => Self::sized::<4>(world, config, size, codec, script),
        }
    }

    /// Like `with`, which provides at least two sockets, but with exactly `SOCKETS`.
    pub fn sized<const SOCKETS: usize>(
        world: &mut World,
        config: &ShareConfig<'_>,
        size: Size,
        codec: Codec,
        script: impl FnOnce(&mut ShareApp<'_, '_>),
    ) {
        trace!("{config:?}, {size:?}, {codec:?}");
        let mut history = vec![0; if codec == Codec::None { 0 } else { 200_000 }];
        let mut decompressor = Decompressor::new(&mut history, 1 << 20);
        let bytes = vec![0xAA; config.memory_len(SOCKETS, size.buffer_len)];
        let mut memory = Memory::<_, SOCKETS, 6, 2, 3>::new(bytes);
        let mut consumer = ShareConsumer::new(config, &mut memory, world.entropy()).unwrap();
        if codec != Codec::None {
            consumer.set_decompressor(&mut decompressor);
        }
        Self::around(world, consumer, codec, script);
    }

    /// Like `with`, for a member that has memory of its own.
    pub fn around(
        world: &mut World,
        consumer: ShareConsumer<'_>,
        codec: Codec,
        script: impl FnOnce(&mut ShareApp<'_, '_>),
    ) {
        let (verdicts, received, acks, errors, held) = Default::default();
        let mut app = ShareApp {
            world,
            consumer,
            writer: Writer::new(codec),
            holds: false,
            unreadable_verdict: AcknowledgeType::RELEASE,
            verdicts,
            received,
            acks,
            errors,
            held,
            received_counts: BTreeMap::new(),
        };
        script(&mut app);
        if app.world.is_honest() {
            app.check_brokers();
        }
    }

    #[track_caller]
    pub fn catch_up(&mut self) {
        self.run_until("every offset is finished", |app| {
            app.world.cluster.partitions.iter().all(|it| it.share.start() == it.log.end())
        });
        self.run_until("every acknowledgement has a result", |app| app.pending().is_none());
    }

    /// Acknowledges a held record, and sends that without a fetch.
    pub fn accept_and_flush(&mut self) {
        assert!(self.acknowledge());
        self.consumer.flush();
    }

    pub fn start_closing(&mut self) {
        self.held.clear();
        self.consumer.close();
    }

    #[track_caller]
    pub fn close(&mut self) {
        self.start_closing();
        self.run_until("the consumer is closed", |app| app.consumer.is_closed());
        let pending = self.pending();
        assert!(pending.is_none(), "{pending:?} has no result");
    }

    /// An acknowledgement that lacks a result. If a record was delivered twice, two that are queued become one.
    fn pending(&self) -> Option<&Ack> {
        let is_latest = |at: usize, ack: &Ack| {
            self.acks[at + 1..].iter().all(|later| (later.partition, later.offset) != (ack.partition, ack.offset))
        };
        self.acks.iter().enumerate().find(|(at, ack)| ack.result.is_none() && is_latest(*at, ack)).map(|(_, ack)| ack)
    }

    fn check_brokers(&self) {
        let acks = BTreeSet::from_iter(self.acks.iter().map(|ack| (ack.partition, ack.offset, ack.kind.0)));
        for (at, partition) in self.world.cluster.partitions.iter().enumerate() {
            for &(offset, kind) in &partition.share.acknowledged {
                let is_harmless = [AcknowledgeType::RELEASE, AcknowledgeType::RENEW].contains(&kind)
                    || partition.log.entry(offset).is_none();
                assert!(
                    is_harmless || acks.contains(&(at, offset, kind.0)),
                    "p{at} offset {offset} was finished as {kind:?} without the application"
                );
            }
        }
    }

    fn take_results(&mut self) -> bool {
        let mut has_results = false;
        while let Some(report) = self.consumer.acknowledged() {
            has_results = true;
            event!(if report.result.is_ok() { "acknowledged" } else { "acknowledgement failed" }, "{report:?}");
            if !self.world.is_honest() {
                continue;
            }
            let at = self.world.cluster.find(report.topic, report.partition).unwrap();
            let partition = &self.world.cluster.partitions[at];
            for offset in (report.first_offset..=report.last_offset).filter(|it| partition.log.entry(*it).is_some()) {
                let is_applied = partition.share.acknowledged.iter().rev().any(|it| *it == (offset, report.kind));
                assert!(is_applied || report.result.is_err(), "no broker confirmed p{at} offset {offset}");
                let ack = self
                    .acks
                    .iter_mut()
                    .rfind(|ack| (ack.offset, ack.partition, ack.kind, ack.result) == (offset, at, report.kind, None));
                match ack {
                    Some(ack) => ack.result = Some(report.result),
                    None if report.kind == AcknowledgeType::RENEW => {}
                    // The consumer itself releases what it cannot hand over.
                    None => assert_eq!(report.kind, AcknowledgeType::RELEASE, "p{at} offset {offset} awaits no result"),
                }
            }
        }
        has_results
    }

    /// Acknowledges one of the held records, in any order.
    fn acknowledge(&mut self) -> bool {
        let which = self.world.rng.below(self.held.len());
        let (partition, offset, receipt) = self.held[which];
        let kind = *self.verdicts.front().unwrap_or(&AcknowledgeType::ACCEPT);
        let result = match self.consumer.acknowledge(receipt, kind) {
            Err(Error::Full) => return false,
            result => result.err().map(Err),
        };
        trace!("acknowledge p{partition} offset {offset} as {kind:?}: {result:?}");
        self.verdicts.pop_front();
        // A later acknowledgement replaces a renewal that is still queued, so renewals need no result.
        if kind != AcknowledgeType::RENEW {
            self.acks.push(Ack { partition, offset, kind, result });
            self.held.swap_remove(which);
        }
        true
    }

    /// If the consumer is full, the lock is left to expire.
    fn acknowledge_unreadable(&mut self, receipt: Receipt, error: ConsumeError) {
        let ConsumeError::Unreadable { topic, partition, first_offset, last_offset, .. } = error else {
            panic!("{error:?} comes with a receipt")
        };
        let kind = self.unreadable_verdict;
        if self.consumer.acknowledge(receipt, kind).is_ok() && self.world.is_honest() {
            let partition = self.world.cluster.find(self.consumer.topic(&topic), partition).unwrap();
            let log = &self.world.cluster.partitions[partition].log;
            let offsets = (first_offset..=last_offset).filter(|offset| log.entry(*offset).is_some());
            self.acks.extend(offsets.map(|offset| Ack { partition, offset, kind, result: None }));
        }
    }

    fn poll(&mut self) -> bool {
        match self.consumer.poll() {
            Ok(None) => return false,
            Ok(Some(record)) if !self.world.is_honest() => {
                event!("record", "offset {}", record.offset);
                self.held.push((0, record.offset, record.receipt));
            }
            Ok(Some(record)) => {
                let at = self.world.cluster.find(record.topic, record.partition).unwrap();
                let (partition, offset, count) =
                    (&self.world.cluster.partitions[at], record.offset, record.delivery_count);
                event!("record", "p{at} offset {offset}, delivery {count}");
                assert_eq!(Some(&Entry::new(&record)), partition.log.entry(offset), "a record changed");
                let mut acquisitions = partition.share.acquired.iter().rev().filter(|it| **it == (offset, count));
                let received = self.received_counts.entry((at, offset, count)).or_default();
                assert!(acquisitions.nth(*received).is_some(), "p{at} offset {offset} is not acquired");
                *received += 1;
                self.received.push((at, offset, count));
                self.held.push((at, offset, record.receipt));
            }
            Err(error) => {
                event!("error", "{error:?}");
                self.errors.push(error);
                if let Some(receipt) = self.consumer.unreadable() {
                    self.acknowledge_unreadable(receipt, error);
                }
            }
        }
        true
    }
}

impl App for ShareApp<'_, '_> {
    fn world(&mut self) -> &mut World {
        self.world
    }

    fn work(&mut self) -> bool {
        self.world.advance(&mut self.consumer);
        let has_results = self.take_results();
        let mut steps = 0;
        while if self.holds || self.held.is_empty() { self.poll() } else { self.acknowledge() } {
            steps += 1;
            assert!(steps < 100_000, "poll never runs dry");
        }
        has_results || steps > 0
    }

    fn wait(&mut self, until: u64) {
        self.world.wait(&mut self.consumer, until);
    }
}
