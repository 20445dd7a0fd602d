//! An outbox in scripted situations. `Site::check` compares the cluster's logs with what it has confirmed and counted.

mod attempts;
mod golden;
mod golden_rounds;
mod limits;
mod losses;
mod medium;
mod narrow_links;
mod other_brokers;
mod partitions;
mod pausing;
mod rebuilding;
mod repairing;
mod retries;
mod splitting;
mod updates;

use super::{ROOMY, world};
use client_simulation::app::{OutboxApp, Sent, Site};
use client_simulation::model::{DAY, Fault, PASSWORD, Topic, USER};
use client_simulation::storage::{Drive, Mishap};
use client_simulation::{App, BOOTSTRAP, Incident, World};
use kafka_view::records::crc32c;
use kafka_view::{ApiKey, ErrorCode};
use kafka_view_client::adapters::block_on;
use kafka_view_client::outbox::{Geometry, Medium, Obstacle, OutboxConfig, OutboxError, WhenFull};
use kafka_view_client::producer::Compression;
use kafka_view_client::{AuthError, Error, Sasl};
use test_support::cases::one_of;

const CONFIG: OutboxConfig = {
    let mut config = OutboxConfig::new(BOOTSTRAP);
    (config.buffer_len, config.producer.client.request_buffer_len) = (516, 1024);
    config
};

const FLASH: Geometry = Geometry::new(Medium::Flash, 5, 1024, 8);
const DISK: Geometry = Geometry::new(Medium::Disk, 5, 1024, 1);

/// A cluster with the topic `t` of three partitions, and a device.
struct Rig {
    world: World,
    site: Site,
    config: OutboxConfig<'static>,
}

impl Rig {
    fn new(geometry: Geometry) -> Self {
        Rig { world: world(3), site: Site::new(Drive::new(geometry, 0)), config: CONFIG }
    }

    /// One boot, which ends in a power cut.
    fn boot<T>(&mut self, script: impl FnOnce(&mut OutboxApp<'_, '_>) -> T) -> T {
        let result = self.site.boot(&mut self.world, &self.config, Some(ROOMY), script);
        self.site.drive.chip().cut();
        result
    }

    /// Boots and drains. Returns the number of records in the cluster.
    fn finish(&mut self) -> usize {
        self.boot(|app| app.drain());
        self.site.check(&mut self.world);
        self.stored()
    }

    fn stored(&self) -> usize {
        self.world.cluster.partitions.iter().map(|partition| partition.log.entries().count()).sum()
    }

    fn image(&self) -> Vec<u8> {
        self.site.drive.chip().bytes.clone()
    }

    fn load(&mut self, geometry: Geometry, image: Vec<u8>) {
        self.site.drive = Drive::with_image(geometry, image, 0);
    }

    /// Changes each header, and gives it a valid checksum.
    fn edit_headers(&mut self, edit: impl Fn(&mut [u8])) {
        let geometry = self.site.drive.chip().geometry;
        let mut image = self.image();
        for header in image.chunks_mut(64).filter(|bytes| bytes.starts_with(b"KVOB")) {
            edit(header);
            let crc = crc32c(&header[..60]);
            header[60..].copy_from_slice(&crc.to_le_bytes());
        }
        self.load(geometry, image);
    }
}

fn on_both_media(case: impl Fn(&mut Rig)) {
    [FLASH, DISK].into_iter().for_each(|geometry| case(&mut Rig::new(geometry)));
}

/// Confirms records until the storage is full, and returns their number.
fn fill(app: &mut OutboxApp<'_, '_>) -> usize {
    let count = (0..).take_while(|index| app.send(&app.record(index % 3, 20)).is_ok()).count();
    assert_eq!((app.send(&app.record(0, 20)), app.sync()), (Err(OutboxError::Full), Ok(())));
    count
}

/// The cluster stores the records that wait, but its answer never arrives.
fn send_unanswered(app: &mut OutboxApp<'_, '_>) {
    app.world.cluster.faults.script(ApiKey::PRODUCE, [Fault::Silence]);
    app.run_until("the request has arrived", |app| app.world.cluster.faults.is_script_finished());
}

fn run_into(app: &mut OutboxApp<'_, '_>, obstacle: Obstacle) {
    app.run_for(60_000);
    assert_eq!(app.site.status.obstacle, Some(obstacle));
}

#[test]
fn a_round_is_also_recognized_if_the_start_turns_compression_on() {
    let mut rig = Rig::new(Geometry::new(Medium::Disk, 5, 16_384, 1));
    rig.boot(|app| {
        app.store(0, 200);
        send_unanswered(app);
    });
    assert!(rig.world.cluster.partitions[0].produced[0].0.view().size() > 2 * ROOMY.buffer_len);
    rig.config.producer.compression = Some(Compression::LZ4);
    assert_eq!((rig.finish(), rig.site.status.possible_duplicates), (200, 0));
}

#[test]
fn a_round_without_an_answer_is_recognized_after_a_start() {
    on_both_media(|rig| {
        rig.boot(|app| {
            app.store(0, 5);
            send_unanswered(app);
            app.store(0, 2);
        });
        assert_eq!((rig.stored(), rig.finish(), rig.site.status.possible_duplicates), (5, 7, 0));
    });
}

#[test]
fn a_broker_that_has_forgotten_the_producer_duplicates_one_counted_round() {
    let mut rig = Rig::new(FLASH);
    rig.boot(|app| {
        app.store(0, 5);
        send_unanswered(app);
        app.store(0, 2);
    });
    rig.world.sleep(2 * DAY as u64);
    rig.world.cause(Incident::SweepProducers);
    assert_eq!((rig.finish(), rig.site.status.possible_duplicates), (12, 5));
}

#[test]
fn without_a_clock_a_topic_with_append_time_gets_no_duplicates() {
    let mut rig = Rig::new(FLASH);
    (rig.world.has_clock, rig.config.producer.log_append_time) = (false, true);
    rig.world.cluster.partitions.iter_mut().for_each(|partition| partition.topic.log_append_time = true);
    rig.boot(|app| {
        app.store(0, 5);
        send_unanswered(app);
    });
    assert_eq!(rig.finish(), 5);
}

#[test]
fn another_cluster_holds_the_queue_until_the_operator_agrees() {
    let mut rig = Rig::new(FLASH);
    rig.boot(|app| {
        app.store(0, 1);
        app.drain();
        app.store(0, 2);
    });
    rig.world.cluster.id = "rebuilt";
    rig.boot(|app| {
        run_into(app, Obstacle::OtherCluster);
        block_on(app.outbox.bind(Some("a third one"))).unwrap();
        run_into(app, Obstacle::OtherCluster);
        block_on(app.outbox.bind(Some("rebuilt"))).unwrap();
    });
    assert_eq!((rig.stored(), rig.finish()), (1, 3));
}

#[test]
fn a_missing_topic_holds_the_queue_until_it_exists_or_its_record_is_given_up() {
    let missing = Error::Broker(ApiKey::METADATA, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
    let mut rig = Rig::new(FLASH);
    rig.boot(|app| {
        ["late", "late", "t"].into_iter().for_each(|topic| app.send(&Sent { topic, ..app.record(0, 20) }).unwrap());
        app.sync().unwrap();
        assert!(!app.outbox.refuse_next());
        run_into(app, Obstacle::Fault(missing));
        assert_eq!((app.site.status.records, app.site.status.age_ms >= Some(60_000)), (3, true));
        assert!(app.outbox.refuse_next());
        run_into(app, Obstacle::Fault(missing));
        app.world.cluster.create(Topic::new("late", 1));
    });
    assert_eq!((rig.finish(), rig.site.status.refused, rig.site.records[0].1.refusal), (2, 1, Some(missing)));
}

#[test]
fn giving_up_a_record_spares_a_partition_that_only_waits() {
    let denied = ErrorCode::TOPIC_AUTHORIZATION_FAILED;
    let mut rig = Rig::new(FLASH);
    rig.boot(|app| {
        app.world.cause(Incident::Stop(1));
        app.store(0, 1);
        app.store(1, 1);
        app.world.cluster.faults.script(ApiKey::PRODUCE, [Fault::Error(denied); 1000]);
        run_into(app, Obstacle::Fault(Error::Broker(ApiKey::PRODUCE, denied)));
        assert!(app.outbox.refuse_next());
        app.run_for(60_000);
    });
    assert_eq!(Vec::from_iter(rig.site.records.iter().map(|(_, fate)| fate.refusal.is_some())), [true, false]);
}

#[test]
fn a_wrong_password_is_no_reason_to_give_up_a_record() {
    let mut rig = Rig::new(FLASH);
    (rig.world.cluster.sasl_lifetime_ms, rig.config.producer.client.bootstrap) = (Some(0), "broker-0");
    rig.config.producer.client.sasl = Some(Sasl::plain(USER, "wrong"));
    rig.boot(|app| {
        app.store(0, 2);
        run_into(app, Obstacle::Fault(AuthError::Rejected.into()));
        assert!(!app.outbox.refuse_next());
    });
    rig.config.producer.client.sasl = Some(Sasl::plain(USER, PASSWORD));
    assert_eq!(rig.finish(), 2);
}

#[test]
fn dropping_the_oldest_records_keeps_the_newest_and_counts_the_others() {
    on_both_media(|rig| {
        rig.config.when_full = WhenFull::DropOldest;
        rig.boot(|app| app.store(0, 300));
        let waiting = rig.site.waiting();
        assert!(waiting.len() > 30 && waiting.iter().copied().eq(300 - waiting.len()..300), "{waiting:?}");
        assert_eq!(rig.finish() as u64 + rig.site.status.dropped, 300);
    });
}

#[test]
fn other_content_is_left_unchanged_until_it_is_formatted() {
    type Spoil = fn(&mut Rig, Geometry);
    let cases: [(Spoil, OutboxError<Mishap>); 3] = [
        (|rig, geometry| rig.load(geometry, b"a file system".repeat(400)[..5120].into()), OutboxError::Foreign),
        (|rig, _| rig.edit_headers(|header| header[4] = 2), OutboxError::NewerFormat),
        (
            |rig, geometry| rig.load(Geometry::new(geometry.medium, 4, 1024, geometry.unit_len), rig.image()),
            OutboxError::OtherGeometry,
        ),
    ];
    for (spoil, error) in cases {
        on_both_media(|rig| {
            rig.boot(|app| app.store(0, 3));
            let geometry = rig.site.drive.chip().geometry;
            spoil(rig, geometry);
            let image = rig.image();
            rig.site.records.clear();
            rig.boot(|app| assert_eq!((app.send(&app.record(0, 20)), app.sync()), (Err(error), Err(error))));
            assert!(rig.image() == image);
            rig.boot(|app| {
                block_on(app.outbox.format()).unwrap();
                app.store(0, 2);
            });
            assert_eq!(rig.finish(), 2);
        });
    }
}

#[test]
fn a_copy_of_another_size_goes_on_with_the_open_round() {
    for (sectors, result) in [(4, Err(OutboxError::Full)), (9, Ok(()))] {
        on_both_media(|rig| {
            let geometry = rig.site.drive.chip().geometry;
            let target = Drive::new(Geometry::new(geometry.medium, sectors, 1024, geometry.unit_len), 0);
            let count = rig.boot(|app| {
                app.store(0, 30);
                app.drain();
                let count = 30 + fill(app);
                send_unanswered(app);
                assert_eq!(block_on(app.outbox.copy_to(target.clone(), &mut [0; 300])), result);
                count
            });
            if result.is_ok() {
                rig.site.drive = target;
            }
            assert_eq!((rig.finish(), rig.site.status.possible_duplicates), (count, 0));
        });
    }
}

/// The figures of docs/performance/outbox.md.
#[test]
fn erases_are_spread_evenly_and_a_reading_takes_few_bytes() {
    let cases =
        [(4, 1, 100, 55), (4, 1, 1, 170), (4, 100, 100, 52), (32, 1, 1, 237), (32, 1, 100, 69), (32, 100, 100, 56)];
    for (unit_len, per_sync, per_round, expected_len) in cases.into_iter().step_by(one_of(5)) {
        let mut rig = Rig::new(Geometry::new(Medium::Flash, 8, 4096, unit_len));
        for _ in 0..10 {
            rig.boot(|app| {
                for _ in 0..200 / per_round {
                    (0..per_round / per_sync).for_each(|_| app.store(0, per_sync));
                    app.drain();
                }
            });
        }
        let chip = rig.site.drive.chip();
        let (least, most) = (chip.erases.iter().min().unwrap(), chip.erases.iter().max().unwrap());
        assert!(*least > 1 && most - least <= 1, "{:?}", chip.erases);
        assert_eq!(chip.bytes_written / 2000, expected_len);
    }
}
