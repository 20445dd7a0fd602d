//! An outbox's schedule: many boots, most of which end in a power cut.

use super::setting::{self, any_partition};
use crate::app::{App, OutboxApp, Site, Size};
use crate::choose::Choose;
use crate::incident::Incident;
use crate::model::{DAY, Entry, HOUR, Profile};
use crate::storage::{Drive, Mishap, Misread};
use crate::world::{BOOTSTRAP, World};
use crate::writer::{MAX_RECORD_LEN, random_entry};
use kafka_view::IS_MICROCONTROLLER;
use kafka_view_client::outbox::{Geometry, Medium, Obstacle, OutboxConfig, OutboxError, WhenFull};

struct Plan {
    is_stormy: bool,
    /// Nothing happens that excuses a duplicate or a refusal.
    is_patient: bool,
    /// Some records have old or future timestamps.
    misdates: bool,
    may_damage: bool,
}

pub fn run(world: &mut World) {
    let mut config = OutboxConfig::new(BOOTSTRAP);
    config.producer.client = setting::config(world);
    // A microcontroller reads a response whole, which is impossible if the broker has to name each invalid record.
    let can_read_refusals = !IS_MICROCONTROLLER || world.cluster.profile != Profile::FlexibleOnly;
    let (is_stormy, rng) = (setting::is_stormy(world), &mut world.rng);
    let is_patient = rng.one_in(2);
    let mut plan = Plan {
        is_stormy,
        is_patient,
        misdates: !is_patient && rng.one_in(2) && can_read_refusals,
        may_damage: !is_patient && rng.one_in(2),
    };
    config.producer.linger_ms = rng.choose(&[0, 5, 300]);
    config.producer.batch_size = rng.choose(&[80, 300, 16_384, 16_384]);
    config.producer.compression = setting::compression(rng);
    config.producer.log_append_time = rng.one_in(5);
    config.when_full = if !is_patient && rng.one_in(3) { WhenFull::DropOldest } else { WhenFull::Wait };
    config.buffer_len = rng.choose(&[516, 516, 2000]);
    world.has_clock = is_patient && !config.producer.log_append_time || !rng.one_in(3);
    world.cluster.faults.only_retriable = is_patient;
    world.cluster.partitions.iter_mut().for_each(|it| it.topic.log_append_time = config.producer.log_append_time);

    // Each record fits, and no batch is stored under a higher limit. So splitting excuses no duplicate.
    if rng.one_in(3) {
        event!("low limit", "");
        world.cluster.partitions.iter_mut().for_each(|it| it.topic.max_message_bytes = MAX_RECORD_LEN + 70);
    }

    let (medium, unit_len) = rng.choose(&[(Medium::Disk, 1), (Medium::Disk, 1), (Medium::Disk, 16)]);
    let (medium, unit_len) =
        if rng.one_in(2) { (Medium::Flash, rng.choose(&[1, 4, 8, 32])) } else { (medium, unit_len) };
    let geometry = Geometry::new(medium, rng.choose(&[4, 4, 5, 9]), rng.choose(&[1024, 1024, 2048]), unit_len);
    let mut site = Site::new(Drive::new(geometry, rng.below(1 << 30) as u64));
    site.drive.chip().tears_badly = !is_patient && rng.one_in(2);
    site.drive.chip().erases_to_zero = medium == Medium::Flash && rng.one_in(4);
    let mut size = (IS_MICROCONTROLLER || !rng.one_in(8)).then(|| setting::size(rng));
    if size.is_none() {
        config.producer.client.request_buffer_len = OutboxConfig::new("").producer.client.request_buffer_len;
    }
    trace!("{config:?}, {geometry:?}, patient: {is_patient}");

    if !is_patient {
        setting::add_quirk(world);
    }

    // The first topic gains its last partition later. Stale metadata can hide it again.
    let count = world.cluster.partitions[0].topic.partitions;
    set_partitions(world, (count - 1).max(1));
    for _ in 0..10 + world.rng.below(30) {
        if world.rng.one_in(10) {
            set_partitions(world, count);
        } else if !is_patient && world.rng.one_in(10) {
            event!("partition hidden", "");
            set_partitions(world, (count - 1).max(1));
        }
        if !is_patient && world.rng.one_in(10) {
            size = size.map(|size| Size { buffer_len: size.buffer_len, ..setting::size(&mut world.rng) });
        }
        site.boot(world, &config, size, |app| live(app, &mut plan));
        let ms = world.rng.duration(20_000);
        world.sleep(ms);
    }
    site.drive.chip().plan = None;
    set_partitions(world, count);
    setting::heal(world);
    site.boot(world, &config, size, |app| {
        // A torn write may have left a unit that fails once.
        (0..3).find(|_| app.sync().is_ok()).expect("the storage should recover");
        // A refusal takes a few rounds.
        while !app.outbox.is_empty() {
            let before = app.site.status;
            app.run_until("records leave", |app| {
                app.outbox.is_empty() || {
                    (app.site.status.records, app.site.status.refused) != (before.records, before.refused)
                }
            });
        }
    });
    let duplicated = site.check(world);
    if is_patient && world.now() < 20 * HOUR as u64 {
        event!("patient", "");
        assert_eq!(duplicated, 0, "records are duplicated without a cause");
        // After a start, only a clock shows that a broker must remember the producer.
        let counted = if world.has_clock { site.status.possible_duplicates } else { 0 };
        assert_eq!([counted, site.status.refused, site.status.dropped, site.status.damaged], [0; 4]);
    }
}

fn set_partitions(world: &mut World, count: i32) {
    let name = world.cluster.partitions[0].topic.name;
    world.cluster.partitions.iter_mut().filter(|it| it.topic.name == name).for_each(|it| it.topic.partitions = count);
}

/// One boot.
fn live(app: &mut OutboxApp<'_, '_>, plan: &mut Plan) {
    plan_mishap(app);
    if app.sync().is_err() && !app.has_power() {
        event!("cut during recovery", "");
    }
    // Without forwarding, the storage fills up.
    let forwards = !app.world.rng.one_in(4);
    if app.world.rng.one_in(8) {
        start_paused(app);
    }
    for _ in 0..app.world.rng.below(30) {
        if !app.has_power() {
            return;
        }
        plan_mishap(app);
        match app.world.rng.below(24) {
            0 if plan.is_stormy => setting::disturb(app.world),
            1 if !plan.is_patient && app.world.rng.one_in(8) => {
                let (partition, bytes) = (any_partition(app.world), app.world.rng.choose(&[140, 400, 1 << 20]));
                app.world.cause(Incident::Limit { partition, bytes });
                app.site.declines = app.world.rng.choose(&[0, 2]);
            }
            2 if plan.may_damage && app.world.rng.one_in(4) => damage(app, plan),
            3..8 => (0..app.world.rng.choose(&[1, 1, 3, 9])).for_each(|_| _ = send(app, plan)),
            8..13 => _ = app.sync(),
            13 if forwards && app.world.rng.one_in(2) => pause(app),
            14 if forwards && plan.is_stormy => {
                event!("disconnected", "");
                app.outbox.disconnect();
            }
            _ if forwards => setting::pass_time(app),
            _ => {}
        }
    }
    if app.has_power() && app.world.rng.one_in(4) {
        event!("crash", "the cache stays");
    } else if app.has_power() {
        app.site.drive.chip().cut();
    }
}

/// The device learns the date only some time after its start.
fn start_paused(app: &mut OutboxApp<'_, '_>) {
    let has_clock = std::mem::replace(&mut app.world.has_clock, false);
    pause(app);
    app.world.has_clock = has_clock;
}

fn pause(app: &mut OutboxApp<'_, '_>) {
    event!("paused", "");
    app.outbox.set_paused(true);
    setting::pass_time(app);
    assert_eq!(app.outbox.status(app.world.time()).obstacle, Some(Obstacle::Paused));
    app.outbox.set_paused(false);
}

fn plan_mishap(app: &mut OutboxApp<'_, '_>) {
    let (rng, mut chip) = (&mut app.world.rng, app.site.drive.chip());
    if chip.plan.is_none() {
        let mishap = rng.choose(&[Mishap::PowerCut, Mishap::PowerCut, Mishap::PowerCut, Mishap::Failure, Mishap::Hang]);
        let operations = rng.choose(&[30, 100, 100, 300]);
        chip.plan = Some((rng.below(operations), mishap));
        chip.stays_busy_for = rng.duration(200) as usize;
    }
    if chip.misread.is_none() && rng.one_in(2) {
        let misread = if rng.one_in(4) { Misread::Fill(0x55) } else { Misread::Bit(rng.below(2048)) };
        chip.misread = Some((rng.below(40), misread));
    }
}

/// Returns whether the record is accepted.
fn send(app: &mut OutboxApp<'_, '_>, plan: &Plan) -> bool {
    let partition = any_partition(app.world);
    let mut sent = app.record(partition, 0);
    sent.entry = Entry { timestamp: sent.entry.timestamp, ..random_entry(app.world, app.site.records.len()) };
    sent.partition = sent.partition.filter(|_| app.world.rng.one_in(2));
    if plan.misdates && app.world.rng.one_in(3) {
        let now = app.world.cluster.unix_ms();
        sent.entry.timestamp = app.world.rng.choose(&[1000, now - DAY - HOUR, now - DAY + 500, now + 9 * DAY]);
    }
    match app.send(&sent) {
        Ok(()) => return true,
        Err(OutboxError::Full) => event!("full", ""),
        Err(OutboxError::Storage(_)) => {}
        Err(error) => panic!("a record is not accepted: {error:?}"),
    }
    false
}

/// A few bytes go bad, once. A record is confirmed first, because damage at the very end looks like a torn write.
fn damage(app: &mut OutboxApp<'_, '_>, plan: &mut Plan) {
    if send(app, plan) && app.sync().is_ok() {
        let (len, size) = (1 + app.world.rng.below(8), app.site.drive.chip().bytes.len());
        let start = app.world.rng.below(size - len);
        let lost = app.site.damage(start..start + len);
        assert!(lost <= 2, "{len} damaged bytes take {lost} records");
        plan.may_damage = false;
    }
}
