//! A paused outbox, and one that only ends its round.

use super::{CONFIG, DISK, FLASH, Rig, run_into, send_unanswered};
use client_simulation::model::{DAY, Fault};
use client_simulation::storage::Drive;
use client_simulation::{App, Incident};
use kafka_view::ApiKey;
use kafka_view_client::adapters::{Outbox, StdNetwork, block_on};
use kafka_view_client::outbox::{Obstacle, OutboxError};
use kafka_view_client::producer::{Memory, Record};
use kafka_view_client::{Machine, Time};
use std::net::TcpListener;

fn batches_sent(rig: &Rig) -> usize {
    rig.world.cluster.partitions[0].produced.len()
}

#[test]
fn a_paused_outbox_does_not_repeat_its_open_round() {
    let mut rig = Rig::new(DISK);
    rig.boot(|app| {
        app.store(0, 5);
        send_unanswered(app);
        app.outbox.set_paused(true);
        run_into(app, Obstacle::Paused);
        assert_eq!(app.world.cluster.partitions[0].produced.len(), 1);
        assert!(!app.outbox.refuse_next());
        app.outbox.set_paused(false);
        app.drain();
    });
    assert_eq!((batches_sent(&rig), rig.finish(), rig.site.status.possible_duplicates), (2, 5, 0));
}

#[test]
fn a_start_that_pauses_until_it_knows_the_date_counts_only_a_round_that_is_too_old() {
    for (off_ms, stored, counted) in [(1000, 5, 0), (2 * DAY as u64, 10, 5)] {
        let mut rig = Rig::new(FLASH);
        rig.boot(|app| {
            app.store(0, 5);
            send_unanswered(app);
        });
        rig.world.sleep(off_ms);
        rig.world.has_clock = false;
        rig.boot(|app| {
            app.outbox.set_paused(true);
            run_into(app, Obstacle::Paused);
            assert_eq!(app.world.cluster.partitions[0].produced.len(), 1);
            app.world.has_clock = true;
            app.outbox.set_paused(false);
            app.drain();
        });
        assert_eq!((rig.finish(), rig.site.status.possible_duplicates), (stored, counted));
    }
}

#[test]
fn the_age_of_a_round_that_was_rebuilt_with_a_stale_clock_is_taken_again_after_a_pause() {
    let mut rig = Rig::new(FLASH);
    rig.config.producer.log_append_time = true;
    rig.world.cluster.partitions.iter_mut().for_each(|partition| partition.topic.log_append_time = true);
    rig.boot(|app| {
        app.store(0, 5);
        send_unanswered(app);
    });
    let stale_date = rig.world.time().unix_ms;
    rig.world.sleep(2 * DAY as u64);
    rig.world.cause(Incident::SweepProducers);
    rig.world.cluster.faults.script(ApiKey::PRODUCE, [Fault::LoseRequest]);
    rig.boot(|app| {
        while !app.world.cluster.faults.is_script_finished() {
            let now = Time::new(app.world.now(), stale_date);
            block_on(app.outbox.work(now)).unwrap();
            app.outbox.advance(now);
            app.world.wait(&mut app.outbox, 0);
            app.world.sleep(1);
        }
        app.outbox.set_paused(true);
        app.run_for(1000);
        app.outbox.set_paused(false);
        app.drain();
    });
    assert_eq!((rig.finish(), rig.site.status.possible_duplicates), (10, 5));
}

#[test]
fn calls_that_would_wait_for_a_paused_outbox_fail() {
    let silent_broker = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = silent_broker.local_addr().unwrap().to_string();
    let mut config = CONFIG;
    config.producer.client.bootstrap = &address;
    let mut memory: Memory<'_, _> = Memory::new(vec![0; config.memory_len(1, 6, 512)]);
    let mut outbox = Outbox::new(Drive::new(FLASH, 0), StdNetwork::new().unwrap(), &config, &mut memory).unwrap();
    outbox.machine_mut().set_paused(true);
    let record = Record::new("t", b"21.5");
    while block_on(outbox.try_send(&record)).is_ok() {}
    let held = Err(OutboxError::Held(Obstacle::Paused));
    assert_eq!([block_on(outbox.send_record(&record)), block_on(outbox.flush())], [held; 2]);
}

#[test]
fn a_settling_outbox_ends_its_round_and_starts_no_other() {
    Rig::new(DISK).boot(|app| {
        app.store(0, 5);
        send_unanswered(app);
        app.store(0, 2);
        app.outbox.set_settling(true);
        assert!(!app.outbox.is_settled());
        app.run_for(100_000);
        assert_eq!((app.outbox.is_settled(), app.site.status.records), (true, 2));
        app.outbox.set_settling(false);
        app.drain();
    });
}

#[test]
fn settling_does_not_wait_for_the_linger_time() {
    let mut rig = Rig::new(FLASH);
    rig.config.producer.linger_ms = 60_000;
    rig.boot(|app| {
        app.store(0, 5);
        app.run_until("the round has started", |app| !app.outbox.is_settled());
        app.outbox.set_settling(true);
        assert!(app.run(1000, |app| app.outbox.is_settled()));
    });
}
