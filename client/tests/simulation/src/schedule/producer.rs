//! A producer's schedule.

use super::setting::{self, any_partition};
use crate::app::{App, ProducerApp, Sent};
use crate::choose::Choose;
use crate::incident::Incident;
use crate::model::{DAY, Entry, Fault, HOUR, Partition, Topic};
use crate::world::{BOOTSTRAP, World};
use crate::writer::{MAX_RECORD_LEN, random_entry};
use kafka_view::records::HEADER_LEN;
use kafka_view::{ApiKey, ErrorCode, IS_MICROCONTROLLER};
use kafka_view_client::Error;
use kafka_view_client::producer::{Outcome, ProducerConfig};

/// A `max.message.bytes` that has room for any one random record.
const LOW_LIMIT: usize = HEADER_LEN + MAX_RECORD_LEN;

pub fn run(world: &mut World) {
    let is_stormy = setting::is_stormy(world);
    let mut config = ProducerConfig::new(BOOTSTRAP);
    config.client = setting::config(world);
    let rng = &mut world.rng;
    config.idempotent = !rng.one_in(10);
    config.linger_ms = rng.choose(&[0, 5, 300]);
    config.batch_size = rng.choose(&[80, 150, 16_384]);
    config.max_in_flight = rng.choose(&[1, 2, 5, 5, 5]);
    config.compression = setting::compression(rng);
    config.delivery_timeout_ms = rng.choose(&[None, Some(120_000), is_stormy.then_some(3000)]);
    config.log_append_time = rng.one_in(6);
    world.has_clock = !rng.one_in(5);
    world.cluster.sweeps_eagerly = !rng.one_in(4);
    world.cluster.partitions.iter_mut().for_each(|partition| partition.topic.log_append_time = config.log_append_time);
    if config.linger_ms == 0 {
        config.client.metadata_max_idle_ms = 5000;
    }
    let (size, backdates) = (setting::size(rng), rng.one_in(4));

    // Under these conditions, the only excuse for an outcome other than stored is `is_excused_by_truncation`.
    let is_patient = config.idempotent
        && config.delivery_timeout_ms.is_none()
        && (config.log_append_time || world.has_clock && !backdates)
        && world.rng.one_in(2);
    world.cluster.faults.only_retriable = is_patient;
    if is_stormy && !is_patient {
        setting::add_quirk(world);
    }

    // Every single record fits this limit, so it is no excuse either.
    let has_low_limit = is_patient && world.rng.one_in(2);
    if has_low_limit {
        event!("low limit", "");
        world.cluster.partitions.iter_mut().for_each(|partition| partition.topic.max_message_bytes = LOW_LIMIT);
    }

    // The tables of `on_heap` grow, and its producer keeps an agenda. A microcontroller has neither.
    let heap_len =
        (!IS_MICROCONTROLLER && world.rng.one_in(3)).then(|| world.rng.choose(&[8000, 8000, 20_000, 160_000]));
    let is_wide = heap_len.is_some() && world.rng.one_in(30);
    if heap_len.is_some() {
        config.client.request_buffer_len = ProducerConfig::new("").client.request_buffer_len;
    }
    if is_wide {
        event!("500 partitions", "");
        world.cluster.create(Topic { log_append_time: config.log_append_time, ..Topic::new("wide", 500) });
        world.network.max_chunk = world.network.max_chunk.max(300);
    }

    let script = |app: &mut ProducerApp<'_, '_>| {
        // Sending a record again would hide the outcome that a patient schedule has to explain.
        app.repeats = if is_patient { 0 } else { app.world.rng.choose(&[0, 0, 3]) };
        for _ in 0..10 + app.world.rng.below(50) {
            let partition = any_partition(app.world);
            match app.world.rng.below(24) {
                0 | 1 if is_stormy => setting::disturb(app.world),
                2 if is_stormy && !is_patient && app.world.rng.one_in(3) => {
                    let bytes = app.world.rng.choose(&[140, 140, LOW_LIMIT, 1 << 20]);
                    app.world.cause(Incident::Limit { partition, bytes })
                }
                3 => app.world.cause(Incident::SweepProducers),
                4 => app.producer.flush(),
                5 => offer(app, |app| app.try_send_batch(partition, 3)),
                6..13 => (0..app.world.rng.choose(&[1, 1, 3, 7])).for_each(|_| send(app, partition, backdates)),
                13 if has_low_limit => (0..20).for_each(|_| send(app, partition, backdates)),
                13 if app.blocks.1 >= 8 && app.world.rng.one_in(3) => send_large(app, partition),
                14 if is_wide => send_burst(app),
                15 if is_stormy && app.world.rng.one_in(2) => restart_leader(app, partition),
                16 if is_stormy => {
                    event!("disconnected", "");
                    app.producer.disconnect();
                }
                _ => setting::pass_time(app),
            }
        }
        if !app.world.is_honest() {
            return;
        }
        setting::heal(app.world);
        app.settle();
        if !is_stormy || is_patient && app.world.now() < 20 * HOUR as u64 {
            let has_failed = |sent: &Sent| !sent.is_stored() || sent.repeats > 0;
            let failed =
                app.sent.iter().position(|sent| has_failed(sent) && !is_excused_by_truncation(app.world, sent));
            assert_eq!(failed, None, "a record failed without a cause");
        }
        if is_stormy {
            (0..app.world.cluster.partitions.len())
                .step_by(if is_wide { 97 } else { 1 })
                .for_each(|partition| check_recovery(app, partition));
        } else {
            assert_eq!(app.errors, []);
            match app.world.rng.below(8) {
                0 if config.batch_size > 1000 => check_batches_grow_back(app),
                1..4 => check_keyless_records_move_on(app),
                _ => {}
            }
        }
    };
    match heap_len {
        Some(len) => ProducerApp::on_heap(world, &config, len, script),
        None => ProducerApp::with(world, &config, size, script),
    }
}

/// Sends keyed records to all partitions of the last topic, until the memory is full.
fn send_burst(app: &mut ProducerApp<'_, '_>) {
    for _ in 0..app.world.rng.choose(&[30, 700]) {
        let len = app.world.rng.choose(&[20, 200]);
        let mut sent = Sent { partition: None, ..app.record(app.world.cluster.partitions.len() - 1, len) };
        sent.entry.key = Some(app.sent.len().to_be_bytes().into());
        if app.try_send(&sent).is_err() {
            return;
        }
    }
}

fn send(app: &mut ProducerApp<'_, '_>, partition: usize, backdates: bool) {
    let mut sent = app.record(partition, 0);
    sent.entry = Entry { timestamp: sent.entry.timestamp, ..random_entry(app.world, app.sent.len()) };
    sent.partition = sent.partition.filter(|_| app.world.rng.one_in(2));
    if backdates && app.world.rng.one_in(2) {
        let now = app.world.cluster.unix_ms();
        sent.entry.timestamp = app.world.rng.choose(&[1000, now - DAY - HOUR, now - DAY + 500, now - 20 * HOUR]);
    }
    offer(app, |app| app.try_send(&sent));
}

/// Sends a record that is larger than a block even when it is compressed.
fn send_large(app: &mut ProducerApp<'_, '_>, partition: usize) {
    event!("large record", "record {}", app.sent.len());
    let sent = app.compressible_record(partition, app.blocks.0 * 5 / 2);
    offer(app, |app| app.try_send(&sent));
}

/// Restarts a partition's leader while several batches are in doubt. The leader then recognizes only the last one.
fn restart_leader(app: &mut ProducerApp<'_, '_>, partition: usize) {
    let leader = app.world.cluster.partitions[partition].leader;
    if leader < 0 {
        return;
    }
    // Batches are pipelined only after an acknowledgement.
    offer(app, |app| app.try_send_batch(partition, 1));
    app.run(2000, |app| app.producer.is_empty());

    // Silence leaves this batch and all later ones in doubt. The error leaves only this one in doubt, and unreplicated.
    let error = Fault::ErrorAfterAppend(ErrorCode::REQUEST_TIMED_OUT);
    for _ in 0..2 + app.world.rng.below(5) {
        let fault = app.world.rng.choose(&[Fault::None, Fault::Silence, error, error, error]);
        app.world.cluster.faults.script(ApiKey::PRODUCE, [fault]);
        offer(app, |app| app.try_send_batch(partition, 2));
    }
    let ms = app.world.rng.choose(&[10, 50, 300]);
    app.run_for(ms);
    app.world.cluster.faults.clear_script();

    app.world.cause(Incident::Stop(leader));
    if app.world.rng.one_in(2) {
        setting::pass_time(app);
    }
    app.world.cause(Incident::Start(leader));
    if app.world.rng.one_in(4) {
        move_leader_after_next_batch(app, partition);
    }
}

/// Elects a leader as soon as the current one has answered a batch. The new leader lacks what was not replicated.
fn move_leader_after_next_batch(app: &mut ProducerApp<'_, '_>, partition: usize) {
    let seen = app.world.cluster.partitions[partition].produced.len();
    app.run(2000, |app| app.world.cluster.partitions[partition].produced.len() > seen);
    let node = setting::any_node(app.world);
    app.world.cause(Incident::MoveLeader { partition, node, lag_ms: 0 });
}

/// Whether a record is unknown because a new leader lacked a batch that awaited its successor, which then met a gap.
fn is_excused_by_truncation(world: &World, sent: &Sent) -> bool {
    let out_of_order = Error::Broker(ApiKey::PRODUCE, ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER);
    if sent.outcome != Some(Outcome::Unknown(out_of_order)) {
        return false;
    }
    let partition = world.cluster.find(sent.topic, sent.partition.unwrap()).unwrap();
    world.cluster.partitions[partition].log.has_lost_unrecognized_batch
}

/// Offers records, and gives up if the memory stays full.
fn offer(app: &mut ProducerApp<'_, '_>, send: impl Fn(&mut ProducerApp<'_, '_>) -> Result<(), Error>) {
    let is_taken = |app: &mut ProducerApp<'_, '_>| match send(app) {
        Err(Error::Full) => {
            assert!(!app.producer.is_empty(), "an empty producer is full");
            false
        }
        Err(error) if setting::is_stormy(app.world) || !app.world.is_honest() => {
            event!("not accepted", "{error:?}");
            true
        }
        result => result.map(|()| true).unwrap(),
    };
    if !is_taken(app) {
        event!("backpressure", "record {}", app.sent.len());
        app.run(300, is_taken);
    }
}

/// No fault may disable a partition for good. Records can still fail until every silent connection has timed out.
fn check_recovery(app: &mut ProducerApp<'_, '_>, partition: usize) {
    let deadline = app.world.now() + 150_000;
    while app.world.now() < deadline {
        if app.try_send(&app.record(partition, 4)).is_ok() {
            app.settle();
            if app.sent.last().is_some_and(Sent::is_stored) {
                return;
            }
        }
        app.run_for(1000);
    }
    panic!("p{partition} does not recover");
}

/// A partition that fails gets only the keyless records that come before the producer can know.
fn check_keyless_records_move_on(app: &mut ProducerApp<'_, '_>) {
    let send = |app: &mut ProducerApp<'_, '_>| {
        let sent = Sent { partition: None, ..app.record(0, 4) };
        offer(app, |app| app.try_send(&sent));
        app.run_for(100);
    };
    let cluster = &app.world.cluster;
    let partition = app.world.rng.below(cluster.partitions[0].topic.partitions as usize);
    let Partition { topic, leader: node, .. } = cluster.partitions[partition];
    if !cluster.partitions.iter().any(|other| other.topic.name == topic.name && other.leader != node) {
        return;
    }
    send(app);
    app.settle();
    event!("keyless outage", "p{partition}");
    let incidents = [Incident::Stop(node), Incident::MoveLeader { partition, node: -1, lag_ms: 0 }];
    let (incident, first) = (app.world.rng.choose(&incidents), app.sent.len());
    app.world.cause(incident);
    (0..60).for_each(|_| send(app));
    app.run_for(3000);
    let stored = app.sent[first..].iter().filter(|sent| sent.is_stored()).count();
    assert!(stored >= 45, "only {stored} of 60 keyless records avoid the dead partition");
    setting::heal(app.world);
    app.settle();
}

/// `max.message.bytes` is low for a moment.
fn check_batches_grow_back(app: &mut ProducerApp<'_, '_>) {
    event!("limit lifted", "p0");
    let burst = |app: &mut ProducerApp<'_, '_>, bytes| {
        app.world.cause(Incident::Limit { partition: 0, bytes });
        let first = app.world.cluster.partitions[0].produced.len();
        (0..6).for_each(|_| offer(app, |app| app.try_send(&app.record(0, 20))));
        app.settle();
        app.world.cluster.partitions[0].produced[first..].iter().any(|(batch, _)| batch.entries.len() == 6)
    };
    burst(app, 100);
    assert!((0..100).any(|_| burst(app, 1 << 20)), "batches stay small");
}
