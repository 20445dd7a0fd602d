//! A share consumer's schedule.

use super::setting::{self, TOPICS, any_partition};
use crate::app::ShareApp;
use crate::choose::Choose;
use crate::incident::Incident;
use crate::model::{NegativeMaxRecords, Profile};
use crate::world::{BOOTSTRAP, World};
use kafka_view::messages::share_fetch::AcknowledgeType;
use kafka_view_client::share::ShareConfig;

pub fn run(world: &mut World) {
    let is_stormy = setting::is_stormy(world);
    // That closes the connection, and so ends its share session.
    world.cluster.rejects_reauthentication &= is_stormy;
    let mut verdicts = vec![AcknowledgeType::ACCEPT, AcknowledgeType::RELEASE, AcknowledgeType::REJECT];
    match world.cluster.profile {
        Profile::EventHubs => world.cluster.profile = Profile::EarlyShareGroups,
        _ => verdicts.push(AcknowledgeType::RENEW),
    }
    if world.rng.one_in(4) {
        world.cluster.negative_max_records = NegativeMaxRecords::Refused;
    }
    let topics: Vec<_> = TOPICS.into_iter().filter(|topic| world.cluster.find(*topic, 0).is_ok()).collect();
    let mut config = ShareConfig::new(BOOTSTRAP, "group", &topics);
    config.client = setting::config(world);
    config.client.request_buffer_len = config.client.request_buffer_len.max(448);
    let rng = &mut world.rng;
    config.max_records = rng.choose(&[1, 2, 10, 500]);
    config.max_wait_ms = rng.choose(&[500, 1500]);
    config.max_bytes = rng.choose(&[400, 1 << 20]);
    let (size, codec) = (setting::consumer_size(rng), setting::codec(rng));
    config.window_len = setting::window_len(rng, codec);
    setting::narrow_the_link(world);

    ShareApp::with(world, &config, size, codec, |app| {
        (0..app.world.rng.below(8)).for_each(|_| app.writer.write_any(app.world));
        for _ in 0..10 + app.world.rng.below(40) {
            let (partition, skip) = (any_partition(app.world), app.world.rng.below(6) as i64);
            match app.world.rng.below(28) {
                0 | 1 if is_stormy => setting::disturb(app.world),
                2 if is_stormy => {
                    app.world.cause(if skip < 3 { Incident::EvictShareSessions } else { Incident::EvictMembers })
                }
                3 if is_stormy => app.world.cause(Incident::Rebalance(partition)),
                4 | 5 => app.world.cause(Incident::Rival { partition, skip, accepts: !is_stormy || skip != 1 }),
                6 | 7 => app.verdicts.extend((0..=skip).map(|_| app.world.rng.choose(&verdicts))),
                8 => app.consumer.flush(),
                9..16 => app.writer.write_any(app.world),
                16 if skip < 2 && !app.holds => setting::rest(app),
                _ => {
                    app.holds = (is_stormy || !app.holds) && app.world.rng.one_in(5);
                    setting::pass_time(app);
                }
            }
        }
        if !app.world.is_honest() {
            app.start_closing();
            return setting::pass_time(app);
        }
        app.holds = false;
        if app.world.rng.one_in(4) {
            // In the middle of the work, and of the storm.
            app.start_closing();
            setting::pass_time(app);
            setting::heal(app.world);
        } else {
            setting::heal(app.world);
            app.catch_up();
        }
        app.close();
        if !is_stormy {
            check_calm(app);
        }
    });
}

fn check_calm(app: &mut ShareApp<'_, '_>) {
    assert!(app.errors.is_empty(), "errors without a fault: {:?}", app.errors);
    let failed = app.acks.iter().find(|ack| ack.result != Some(Ok(())));
    assert!(failed.is_none(), "{failed:?} failed without a fault");
    for &(at, offset, count) in &app.received {
        let releases = app
            .acks
            .iter()
            .filter(|ack| (ack.offset, ack.partition, ack.kind) == (offset, at, AcknowledgeType::RELEASE));
        assert!(count as usize <= 1 + releases.count(), "the client used up a delivery of p{at} offset {offset}");
    }
    // A broker notices a closed connection when its idle poll ends.
    app.world.sleep(22_000);
    let cluster = &app.world.cluster;
    assert!(cluster.group.joins <= 1 && cluster.group.members.is_empty(), "the member did not join and leave once");
    assert!(cluster.share_sessions.iter().all(|session| session.has_refused_idle_poll), "a share session is left");
    assert!(
        cluster.partitions.iter().all(|it| !it.share.has_locks() && it.share.expired_locks == 0),
        "a lock was left to expire"
    );
}
