//! Checks a producer: stored means there once and in order, refused means absent, and unknown means at most once.
//! Each outcome comes within the delivery timeout.

use super::run::{App, Size};
use crate::model::{Batch, Entry};
use crate::world::World;
use crate::writer::{self, id_of};

use kafka_view::ErrorCode;
use kafka_view::compression::Codec;
use kafka_view::records::{BatchSettings, RecordHeader, partition_for_key};
use kafka_view_client::Error;
use kafka_view_client::producer::{Memory, Outcome, Producer, ProducerConfig, Record};
use std::collections::BTreeMap;

pub struct ProducerApp<'a, 'm> {
    pub world: &'a mut World,
    pub producer: Producer<'m>,
    /// The accepted records, by ID.
    pub sent: Vec<Sent>,
    pub errors: Vec<Error>,
    /// How many more batches with an unknown outcome to send again.
    pub repeats: usize,
    /// The bytes of one block of the producer's memory, and the number of blocks.
    pub blocks: (usize, usize),
    config: &'m ProducerConfig<'m>,
    /// When each record was accepted.
    accepted_at: Vec<u64>,
    /// All records before this ID have an outcome.
    settled_count: usize,
    /// When the delivery timeouts may last have restarted: after an absence, or behind records that were sent again.
    restarted_at: u64,
    /// Until when the application has attended to the producer.
    attended_until: u64,
}

#[derive(Clone, Debug, Default)]
pub struct Sent {
    pub topic: &'static str,
    pub partition: Option<i32>,
    /// Its offset is the place in the delivered batch.
    pub entry: Entry,
    pub outcome: Option<Outcome>,
    /// How often the application sent it again, and so accepted a duplicate.
    pub repeats: usize,
    /// Whether a producer with a codec has to compress it.
    pub is_compressible: bool,
}

impl ProducerApp<'_, '_> {
    /// Runs `script` with a new producer, and then checks the logs.
    pub fn with(
        world: &mut World,
        config: &ProducerConfig<'_>,
        size: Size,
        script: impl FnOnce(&mut ProducerApp<'_, '_>),
    ) {
        match (size.sockets, size.buffer_len) {
            (1, ..300) => Self::sized::<1, 2>(world, config, size, script),
            (1, _) => Self::sized::<1, 8>(world, config, size, script),
            (2, _) => Self::sized::<2, 4>(world, config, size, script),
            _ => Self::sized::<4, 24>(world, config, size, script),
        }
    }

    fn sized<const SOCKETS: usize, const BATCHES: usize>(
        world: &mut World,
        config: &ProducerConfig<'_>,
        size: Size,
        script: impl FnOnce(&mut ProducerApp<'_, '_>),
    ) {
        trace!("{config:?}, {size:?}, {BATCHES} batches");
        let bytes = vec![0xAA; config.memory_len(SOCKETS, BATCHES, size.buffer_len)];
        let mut memory = Memory::<_, SOCKETS, 6, 2, 3, BATCHES>::new(bytes);
        let producer = Producer::new(config, &mut memory, world.entropy()).unwrap();
        Self::run_script(world, config, producer, (size.buffer_len, BATCHES), script);
    }

    /// Like `with`, in the memory of `on_heap`. That counts as eight blocks.
    pub fn on_heap(
        world: &mut World,
        config: &ProducerConfig<'_>,
        len: usize,
        script: impl FnOnce(&mut ProducerApp<'_, '_>),
    ) {
        trace!("{config:?}, {len} bytes on the heap");
        let mut memory = Memory::on_heap(len);
        let producer = Producer::new(config, &mut memory, world.entropy()).unwrap();
        Self::run_script(world, config, producer, (len / 8, 8), script);
    }

    /// Like `with`, for a producer in any memory.
    pub fn run_script<'m>(
        world: &mut World,
        config: &'m ProducerConfig<'m>,
        producer: Producer<'m>,
        blocks: (usize, usize),
        script: impl FnOnce(&mut ProducerApp<'_, '_>),
    ) {
        let mut app = ProducerApp {
            world,
            producer,
            sent: Vec::new(),
            errors: Vec::new(),
            repeats: 0,
            blocks,
            config,
            accepted_at: Vec::new(),
            settled_count: 0,
            restarted_at: 0,
            attended_until: 0,
        };
        script(&mut app);
        if app.world.is_honest() {
            // Requests that the client has given up on may still be on their way.
            app.world.sleep(100_000);
            app.check_logs();
            app.check_retries();
            app.check_compression();
        }
    }

    /// The next record for a partition, with a value of `len` bytes.
    pub fn record(&self, partition: usize, len: usize) -> Sent {
        let partition = &self.world.cluster.partitions[partition];
        let timestamp = self.world.default_timestamp();
        let entry = Entry { timestamp, value: writer::value(self.sent.len(), len), ..Default::default() };
        Sent { topic: partition.topic.name, partition: Some(partition.index), entry, ..Default::default() }
    }

    /// Like `record`, with a value of which compression saves about two fifths.
    pub fn compressible_record(&mut self, partition: usize, len: usize) -> Sent {
        let mut sent = self.record(partition, len * 2 / 5);
        sent.entry.value.extend(self.world.rng.bytes(len * 3 / 5));
        Sent { is_compressible: true, ..sent }
    }

    pub fn try_send(&mut self, sent: &Sent) -> Result<(), Error> {
        let headers = writer::headers(&sent.entry);
        self.producer.send(&sent.record(&headers, self.world).id(self.sent.len() as u32), self.world.time())?;
        trace!("send {} to {} {:?}, key {:?}", self.sent.len(), sent.topic, sent.partition, sent.entry.key);
        self.sent.push(sent.clone());
        self.accepted_at.push(self.world.now());
        Ok(())
    }

    /// Sends a finished batch.
    pub fn try_send_batch(&mut self, partition: usize, count: usize) -> Result<(), Error> {
        let (id, first) = (self.sent.len(), self.record(partition, 4));
        let entry = |at| Entry { offset: at as i64, value: writer::value(id + at, 8), ..first.entry.clone() };
        let entries: Vec<_> = (0..count).map(entry).collect();
        let batch = writer::batch(BatchSettings::default(), &entries);
        self.producer.send_batch(first.topic, first.partition.unwrap(), batch.view(), id as u32, self.world.time())?;
        trace!("send {:?} to p{partition} as a batch", id..id + count);
        self.sent.extend(entries.into_iter().map(|entry| Sent { entry, ..first.clone() }));
        self.accepted_at.resize(self.sent.len(), self.world.now());
        Ok(())
    }

    #[track_caller]
    pub fn settle(&mut self) {
        self.run_until("every record has an outcome", |app| app.producer.is_empty());
        assert_eq!(self.sent.iter().position(|sent| sent.outcome.is_none()), None, "a record vanished");
    }

    fn check_logs(&self) {
        let mut copies = vec![0; self.sent.len()];
        for partition in &self.world.cluster.partitions {
            let mut latest = None;
            for entry in partition.log.entries() {
                let (id, sent) = (id_of(entry), &self.sent[id_of(entry)]);
                assert_eq!(*entry, Entry { offset: entry.offset, ..sent.entry.clone() }, "record {id} changed");
                assert_eq!(
                    (partition.topic.name, partition.index),
                    (sent.topic, sent.partition.unwrap_or(partition.index)),
                    "record {id} is in the wrong partition"
                );
                copies[id] += 1;
                if sent.is_stored() && sent.repeats == 0 && copies[id] == 1 {
                    assert!(latest.replace(id) < Some(id), "record {id} is stored out of order");
                }
            }
        }
        for (id, (sent, copies)) in self.sent.iter().zip(copies).enumerate() {
            let allowed = match sent.outcome {
                Some(Outcome::Stored { .. }) => 1..=1 + sent.repeats,
                Some(Outcome::Refused(_)) => 0..=sent.repeats,
                _ => 0..=1 + sent.repeats,
            };
            assert!(allowed.contains(&copies), "record {id} is {:?}, and in the log {copies} times", sent.outcome);
            if let Some(Outcome::Stored { base_offset: Some(base), .. }) = sent.outcome {
                let at = self.world.cluster.find(sent.topic, sent.partition.unwrap()).unwrap();
                let found = self.world.cluster.partitions[at].log.entry(base + sent.entry.offset);
                assert_eq!(found.map(id_of), Some(id), "the reported offset holds another record");
            }
        }
    }

    fn check_punctuality(&mut self) {
        let now = self.world.now();
        if std::mem::replace(&mut self.attended_until, now) != now {
            self.restarted_at = now;
        }
        let Some(timeout) = self.config.delivery_timeout_ms else { return };
        self.settled_count += self.sent[self.settled_count..].iter().take_while(|sent| sent.outcome.is_some()).count();
        let id = self.settled_count;
        if id < self.sent.len() {
            let deadline = self.accepted_at[id].max(self.restarted_at) + u64::from(timeout);
            assert!(now <= deadline, "record {id} has no outcome {} ms after its delivery timeout", now - deadline);
        }
    }

    fn check_compression(&self) {
        for partition in self.world.cluster.partitions.iter().filter(|_| self.config.compression.is_some()) {
            let refusals = [ErrorCode::UNSUPPORTED_COMPRESSION_TYPE, ErrorCode::UNSUPPORTED_FOR_MESSAGE_FORMAT];
            let before_refusal = partition.produced.iter().take_while(|(_, code)| !refusals.contains(code));
            for (batch, _) in before_refusal.filter(|(batch, _)| batch.view().codec() == Codec::None) {
                let id = id_of(&batch.entries[0]);
                assert!(!self.sent[id].is_compressible, "record {id} lost its compression");
            }
        }
    }

    /// Once a batch is in the log, its numbers may only come with the same records: a broker would confirm any others.
    fn check_retries(&self) {
        for partition in self.world.cluster.partitions.iter().filter(|_| self.config.idempotent) {
            let mut confirmed = BTreeMap::new();
            for (batch, _) in partition.produced.iter().filter(|(_, code)| code.is_ok()) {
                let view = batch.view();
                let numbers = (view.producer_id(), view.producer_epoch(), view.base_sequence());
                assert!(
                    *confirmed.entry(numbers).or_insert(&batch.entries) == &batch.entries,
                    "{numbers:?} was reused"
                );
            }
        }
    }
}

impl App for ProducerApp<'_, '_> {
    fn world(&mut self) -> &mut World {
        self.world
    }

    fn work(&mut self) -> bool {
        self.check_punctuality();
        self.world.advance(&mut self.producer);
        self.errors.extend(self.producer.take_error().inspect(|error| event!("error", "{error:?}")));
        let mut has_reports = false;
        while let Some(mut delivery) = self.producer.delivery() {
            has_reports = true;
            let (outcome, ids) = (delivery.outcome(), delivery.ids().map(|id| id as usize).collect::<Vec<_>>());
            let kind = match outcome {
                Outcome::Stored { .. } => "stored",
                Outcome::Refused(_) => "refused",
                Outcome::Unknown(_) => "unknown",
            };
            event!(kind, "{ids:?} in {} {:?}: {outcome:?}", delivery.topic(), delivery.partition());
            let repeats = matches!(outcome, Outcome::Unknown(_)) && self.repeats > 0;
            let batch = delivery.records().batches().next().unwrap().unwrap();
            batch.verify_crc().expect("a delivered batch should be fit to keep");
            let entries = Batch::new(&batch).entries;
            assert_eq!(entries.len(), delivery.count());
            assert!(
                entries.iter().map(id_of).take(ids.len()).eq(ids.iter().copied()),
                "the IDs are those of other records"
            );
            for (at, id) in entries.iter().map(id_of).enumerate() {
                let sent = &mut self.sent[id];
                assert_eq!(sent.outcome, None, "record {id} has a second outcome");
                assert_eq!(delivery.topic(), sent.topic);
                if let (Some(actual), true) = (delivery.partition(), self.world.is_honest()) {
                    let count = self.world.cluster.partitions.iter().filter(|it| it.topic.name == sent.topic).count();
                    let expected = sent.partition.or_else(|| partition_for_key(sent.entry.key.as_ref()?, count));
                    assert_eq!(actual, expected.unwrap_or(actual), "record {id} went to the wrong partition");
                    sent.partition = Some(actual);
                }
                sent.entry.offset = at as i64;
                sent.repeats += usize::from(repeats);
                sent.outcome = (!repeats).then_some(outcome);
            }
            if repeats {
                event!("sent again", "{ids:?}");
                self.repeats -= 1;
                self.restarted_at = self.world.now();
                delivery.send_again();
            }
        }
        has_reports
    }

    fn wait(&mut self, until: u64) {
        self.world.wait(&mut self.producer, until);
        self.attended_until = self.world.now();
    }
}

impl Sent {
    /// It leaves a timestamp of this moment to the client.
    pub(super) fn record<'a>(&'a self, headers: &'a [RecordHeader<'a>], world: &World) -> Record<'a> {
        let mut record = Record::new(self.topic, &self.entry.value).headers(headers);
        if let Some(key) = &self.entry.key {
            record = record.key(key);
        }
        if let Some(partition) = self.partition {
            record = record.partition(partition);
        }
        if self.entry.timestamp != world.default_timestamp() {
            record = record.timestamp(self.entry.timestamp);
        }
        record
    }

    pub fn is_stored(&self) -> bool {
        matches!(self.outcome, Some(Outcome::Stored { .. }))
    }
}
