//! The world of one draw. As time passes, it causes the event, writes a consumer's records, and notes a sender's.

use super::event::{Event, OUTAGE_MS};
use super::ledger::Ledger;
use super::shape::Shape;
use crate::model::{Entry, Topic};
use crate::world::World;
use crate::writer;
use kafka_view::compression::Codec;
use kafka_view::records::BatchSettings;
use test_support::rng::Rng;

pub const TOPIC: &str = "orders";

/// The time that a trial gets, besides a multiple of what its bytes need on the link.
const PATIENCE_MS: u64 = 240_000;
/// Kafka's default `group.share.delivery.count.limit`.
const DELIVERY_LIMIT: i16 = 5;

pub(super) struct Trial {
    pub seed: u64,
    pub shape: Shape,
    pub world: World,
    pub ledger: Ledger,
    pub ends_at: u64,
    phase: Phase,
    /// For a consumer: the number of records that are in the logs.
    written_count: usize,
    /// For a sender: the end of each log, and the cluster's changes, when the ledger was last updated.
    noted_ends: Vec<i64>,
    noted_changes: u64,
}

#[derive(Clone, Copy)]
enum Phase {
    Before(Event),
    During(Event),
    Calm,
}

impl Trial {
    pub fn new(seed: u64, draw_shape: impl FnOnce(&mut Rng) -> Shape) -> Self {
        let rng = &mut Rng::new(seed);
        let shape = draw_shape(rng);
        let items = shape.workload(rng);
        let mut world = World::new(seed, shape.brokers);
        trace!("{shape:?}");
        world.network.bottleneck = Some(shape.link);
        // Kafka looks for expired producers only every ten minutes. So these brokers recognize every resend.
        world.cluster.sweeps_eagerly = false;
        world.cluster.create(Topic::new(TOPIC, shape.partitions as i32));
        for partition in &mut world.cluster.partitions {
            partition.share.delivery_limit = DELIVERY_LIMIT;
        }
        Trial {
            seed,
            shape,
            world,
            ends_at: PATIENCE_MS + 4 * shape.link.transfer_ms(items.iter().map(|item| item.len).sum()),
            ledger: Ledger::new(items),
            phase: shape.event.map_or(Phase::Calm, Phase::Before),
            written_count: 0,
            noted_ends: vec![0; shape.partitions],
            noted_changes: 0,
        }
    }

    /// Does all that is due, and returns when something happens next.
    pub fn step(&mut self) -> u64 {
        let event_at = self.advance_event();
        let write_at = if self.shape.role.is_sender() { u64::MAX } else { self.write_due_records() };
        let network_at = self.world.network.serve(&mut self.world.cluster);
        if self.shape.role.is_sender() {
            self.note_stored_records();
        }
        event_at.min(write_at).min(network_at)
    }

    pub fn entry(&self, id: usize) -> Entry {
        let item = &self.ledger.items[id];
        let timestamp = self.world.cluster.unix_ms() - item.age_ms;
        Entry { timestamp, value: writer::value(id, item.len), ..Entry::default() }
    }

    fn advance_event(&mut self) -> u64 {
        let begins_at = self.shape.event_at;
        let ends_at = begins_at + OUTAGE_MS;
        match self.phase {
            Phase::Before(_) if self.world.now() < begins_at => begins_at,
            Phase::Before(event) => {
                event.begin(&mut self.world);
                self.phase = Phase::During(event);
                ends_at
            }
            Phase::During(_) if self.world.now() < ends_at => ends_at,
            Phase::During(event) => {
                event.end(&mut self.world);
                self.phase = Phase::Calm;
                u64::MAX
            }
            Phase::Calm => u64::MAX,
        }
    }

    fn write_due_records(&mut self) -> u64 {
        let items = &self.ledger.items;
        let Some(next) = items.get(self.written_count) else { return u64::MAX };
        if self.world.now() < next.due_at {
            return next.due_at;
        }
        let end = items.partition_point(|item| item.due_at <= self.world.now());
        let mut due = Vec::from_iter((self.written_count..end).map(|id| (items[id].partition, id)));
        due.sort_unstable();
        let batch_count = (self.shape.batch_len / self.shape.record_len).max(1);
        for records in due.chunk_by(|a, b| a.0 == b.0).flat_map(|records| records.chunks(batch_count)) {
            let entries = records.iter().zip(0..).map(|((_, id), offset)| Entry { offset, ..self.entry(*id) });
            let entries = Vec::from_iter(entries);
            self.write_batch(records[0].0, &entries);
        }
        self.written_count = end;
        self.write_due_records()
    }

    fn write_batch(&mut self, partition: usize, entries: &[Entry]) {
        let mut batch = writer::batch(BatchSettings::default(), entries);
        if self.shape.codec != Codec::None {
            batch.bytes = writer::compressed(&batch.view(), self.shape.codec);
        }
        trace!("p{partition} gets {} records in {} bytes", entries.len(), batch.bytes.len());
        self.ledger.add_payload(batch.bytes.len());
        let log = &mut self.world.cluster.partitions[partition].log;
        log.append(batch);
        log.replicate();
        self.world.cluster.changes += 1;
    }

    fn note_stored_records(&mut self) {
        let cluster = &self.world.cluster;
        if self.noted_changes == cluster.changes {
            return;
        }
        self.noted_changes = cluster.changes;
        for (partition, end) in cluster.partitions.iter().zip(&mut self.noted_ends) {
            for batch in partition.log.batches_from(*end) {
                for entry in &batch.entries {
                    self.ledger.add_arrival(writer::id_of(entry), cluster.now);
                }
                *end = batch.last + 1;
            }
        }
    }
}
