//! The simplest application for each client. The adapters, settings and memory are those that `Client` uses.

use super::event::Event;
use super::host::Host;
use super::property::Verdict;
use super::shape::{Role, Shape};
use super::trial::{TOPIC, Trial};
use crate::storage::Drive;
use kafka_view_client::Error;
use kafka_view_client::adapters::{Consumer, GroupConsumer, Outbox, Producer, ShareConsumer, block_on};
use kafka_view_client::consumer::{self, ConsumerConfig, Start};
use kafka_view_client::group::{self, GroupConfig};
use kafka_view_client::outbox::{Geometry, Medium, OutboxConfig, OutboxError};
use kafka_view_client::producer::{self, Delivery, Outcome, ProducerConfig, Record};
use kafka_view_client::share::{self, AcknowledgeType, ShareConfig};
use std::time::Duration;

/// The memory that a `Client` starts with, and may grow to.
pub const MEMORY_LEN: usize = 4 << 20;
pub const MEMORY_LIMIT: usize = 128 << 20;
pub const GROUP: &str = "billing";

/// How often an application looks for new records to send, and for the end of the trial.
const TURN: Duration = Duration::from_secs(1);
/// The framing of a record that has a batch to itself.
const FRAMING_LEN: usize = 80;

/// Runs the trial of a seed.
pub fn run(role: Role, seed: u64) -> Verdict {
    let host = &Host::new(role, seed);
    match role {
        Role::Producer => block_on(run_producer(host)),
        Role::Outbox => block_on(run_outbox(host)),
        Role::Consumer => block_on(run_consumer(host)),
        Role::Group => block_on(run_group_consumer(host)),
        Role::Share => block_on(run_share_consumer(host)),
    }
    host.verdict()
}

/// Runs a producer whose records expire unless `send` waits for the link.
pub fn run_long_backlog(seed: u64) -> Verdict {
    let host = &Host::of_trial(Trial::new(seed, Shape::draw_long_backlog));
    block_on(run_producer(host));
    host.verdict()
}

async fn run_producer(host: &Host) {
    let mut config = ProducerConfig::new(host.bootstrap());
    config.client.memory_limit = MEMORY_LIMIT;
    let mut memory = producer::Memory::on_heap(MEMORY_LEN);
    let producer = Producer::new(host.network(), &config, &mut memory).unwrap();
    let mut producer = producer.on_delivery(|delivery| note_outcome(host, delivery));
    let mut next_id = 0;
    while !host.is_over() {
        send_due(host, &mut next_id, async |record| producer.send_record(record).await.unwrap()).await;
        producer.run_for(TURN).await.unwrap();
    }
    // The last batches may be stored and still await their resend. `note_outcome` sees the failures.
    let _ = producer.flush().await;
    assert!(producer.machine().is_empty(), "a record has no outcome");
}

async fn run_outbox(host: &Host) {
    let config = OutboxConfig::new(host.bootstrap());
    let mut memory = producer::Memory::on_heap(MEMORY_LEN + config.buffer_len);
    // The sectors are those of a file, and eight of them hold any workload.
    let drive = Drive::new(Geometry::new(Medium::Disk, 8, 2 << 20, 1), 0);
    let mut outbox = Outbox::open(drive, host.network(), &config, &mut memory).await.unwrap();
    let mut next_id = 0;
    while !host.is_over() {
        send_due(host, &mut next_id, async |record| outbox.send_record(record).await.unwrap()).await;
        outbox.sync().await.unwrap();
        outbox.run_for(TURN).await.unwrap();
    }
    // The last round may be stored and still await its resend.
    let settled = outbox.settle(120 * TURN).await;
    assert_eq!(matches!(settled, Err(OutboxError::Refused { .. })), outbox.status().refused > 0, "{settled:?}");
    outbox.settle(Duration::ZERO).await.unwrap();
}

async fn run_consumer(host: &Host) {
    let mut config = ConsumerConfig::new(host.bootstrap());
    config.client.memory_limit = MEMORY_LIMIT;
    let mut memory = consumer::Memory::on_heap(MEMORY_LEN);
    let mut consumer = Consumer::new(host.network(), &config, &mut memory).unwrap();
    consumer.assign_all(TOPIC, Start::Earliest).unwrap();
    while !host.is_over() {
        match consumer.recv_timeout(TURN).await {
            Ok(Some(record)) => host.receive(&record),
            Ok(None) => {}
            Err(error) => host.exit(error),
        }
    }
}

async fn run_group_consumer(host: &Host) {
    let mut config = GroupConfig::new(host.bootstrap(), GROUP, &[TOPIC]);
    config.consumer.client.memory_limit = MEMORY_LIMIT;
    let mut memory = group::Memory::on_heap(MEMORY_LEN);
    let mut member = GroupConsumer::new(host.network(), &config, &mut memory).unwrap();
    while !host.is_over() {
        match member.recv_timeout(TURN).await {
            Ok(Some(record)) => host.receive(&record),
            Ok(None) => {}
            Err(error) => host.exit(error),
        }
    }
}

async fn run_share_consumer(host: &Host) {
    let mut config = ShareConfig::new(host.bootstrap(), GROUP, &[TOPIC]);
    config.client.memory_limit = MEMORY_LIMIT;
    let mut memory = share::Memory::on_heap(MEMORY_LEN);
    let mut worker = ShareConsumer::new(host.network(), &config, &mut memory).unwrap();
    while !host.is_over() {
        match worker.recv_timeout(TURN).await {
            Ok(Some(job)) => {
                let receipt = job.receipt;
                let kind = host.run_job(&job).map_or(AcknowledgeType::RELEASE, |()| AcknowledgeType::ACCEPT);
                worker.acknowledge(receipt, kind).await.unwrap();
            }
            Ok(None) => {}
            Err(error) => host.exit(error),
        }
    }
}

async fn send_due(host: &Host, next_id: &mut usize, mut send: impl AsyncFnMut(&Record<'_>)) {
    loop {
        let id = *next_id;
        let now = host.trial.borrow().world.now();
        let item = host.trial.borrow().ledger.items.get(id).copied();
        let Some(item) = item.filter(|item| item.due_at <= now) else { return };
        let entry = host.trial.borrow().entry(id);
        let record = Record::new(TOPIC, &entry.value).partition(item.partition as i32);
        send(&record.timestamp(entry.timestamp).id(id as u32)).await;
        *next_id += 1;

        let trial = &mut *host.trial.borrow_mut();
        // The client is not to blame for the time that the application spent in `send` for earlier records.
        trial.ledger.items[id].due_at = now;
        trial.ledger.add_payload(item.len + FRAMING_LEN);
    }
}

fn note_outcome(host: &Host, delivery: &Delivery<'_, '_>) {
    let trial = &mut *host.trial.borrow_mut();
    let outcome = delivery.outcome();
    trace!("{delivery:?} in {:?}, from record {:?}", delivery.partition(), delivery.ids().next());
    // The producer cannot know that the broker still remembers batches with old timestamps.
    let has_event_begun = trial.world.now() >= trial.shape.event_at;
    let is_resend_unsafe =
        trial.shape.age_ms > 0 && has_event_begun && trial.shape.event.is_some_and(Event::can_lose_request);
    for id in delivery.ids() {
        let item = &mut trial.ledger.items[id as usize];
        let may_expire = has_event_begun && trial.shape.can_outage_overfill(item.partition);
        match outcome {
            Outcome::Stored { .. } => assert!(item.copies > 0, "record {id} is reported as stored, and is not"),
            Outcome::Unknown(_) if is_resend_unsafe => item.is_owed = false,
            Outcome::Unknown(Error::TimedOut) | Outcome::Refused(Error::TimedOut) if may_expire => item.is_owed = false,
            _ if item.is_owed => {
                trial.ledger.first_error.get_or_insert_with(|| outcome.to_string());
            }
            _ => {}
        }
    }
}
