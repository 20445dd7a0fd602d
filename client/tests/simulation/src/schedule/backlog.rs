//! A consumer with a backlog on a narrow link, which may break regularly or collapse. Nothing else goes wrong, so the consumer
//! has to keep up with the link, and no job may use up its deliveries.

use super::setting::any_partition;
use crate::app::{App, ConsumerApp, GroupApp, ShareApp, Size};
use crate::bottleneck::Bottleneck;
use crate::choose::Choose;
use crate::model::Profile;
use crate::world::{BOOTSTRAP, World};
use crate::writer::Writer;
use kafka_view::compression::Codec;
use kafka_view_client::consumer::{ConsumerConfig, Start};
use kafka_view_client::group::GroupConfig;
use kafka_view_client::share::ShareConfig;
use std::collections::BTreeSet;

const LINKS: [Bottleneck; 4] = [
    Bottleneck::SATELLITE,
    Bottleneck::FLAKY,
    Bottleneck::TUNNEL,
    Bottleneck { breaks_each_ms: Some(20_000), ..Bottleneck::new(16_000, 300) },
];

/// A consumer may take this multiple of the link's time, after a start that may include a break and an expired lock.
const SLOWDOWN: u64 = 3;
const START_MS: u64 = 45_000;

/// A socket for each leader, and one for the coordinator.
const SIZE: Size = Size { sockets: 4, buffer_len: 1 << 20 };

pub fn consumer(world: &mut World) {
    prepare(world);
    ConsumerApp::with(world, &ConsumerConfig::new(BOOTSTRAP), SIZE, Codec::None, |app| {
        (0..app.world.cluster.partitions.len()).for_each(|partition| app.assign(partition, Start::Earliest));
        drain(app, |app| (&mut *app.world, &mut app.writer), |app| app.received.len());
    });
}

pub fn group(world: &mut World) {
    let topics = prepare(world);
    GroupApp::with(world, &GroupConfig::new(BOOTSTRAP, "group", &topics), (1, SIZE), |app| {
        app.join();
        drain(app, |app| (&mut *app.world, &mut app.writer), |app| app.received.len());
        assert_eq!(app.repeats(), 0, "the member has lost its partitions");
    });
}

pub fn share(world: &mut World) {
    let topics = prepare(world);
    ShareApp::with(world, &ShareConfig::new(BOOTSTRAP, "group", &topics), SIZE, Codec::None, |app| {
        let jobs = |app: &ShareApp<'_, '_>| BTreeSet::from_iter(app.received.iter().map(|job| (job.0, job.1))).len();
        drain(app, |app| (&mut *app.world, &mut app.writer), jobs);
    });
}

/// Takes away the other faults, and returns the topics.
fn prepare(world: &mut World) -> Vec<&'static str> {
    let World { cluster, network, .. } = world;
    cluster.faults.percent = 0;
    cluster.failing_node = None;
    cluster.sasl_lifetime_ms = None;
    cluster.profile = Profile::Current;
    cluster.partitions.iter_mut().for_each(|partition| partition.share.delivery_limit = 5);
    network.cut_percent = 0;
    network.max_chunk = usize::MAX;
    network.bottleneck = Some(Bottleneck::FAST);
    let mut topics = Vec::from_iter(cluster.partitions.iter().map(|partition| partition.topic.name));
    topics.dedup();
    topics
}

/// Writes a backlog, and waits for as long as the link needs. `received` counts the different records.
fn drain<A: App>(app: &mut A, parts: fn(&mut A) -> (&mut World, &mut Writer), received: impl Fn(&A) -> usize) {
    let rng = &mut app.world().rng;
    let link = Bottleneck { sends_after_close: rng.one_in(2), ..rng.choose(&LINKS) };
    let (idle_ms, fast_ms) = (rng.choose(&[0, 3000, 40_000]), rng.choose(&[0, 0, 50, 200]));
    let (value_len, batch_len) = (rng.choose(&[1000, 2000, 20_000]), rng.choose(&[2000, 16_000, 30_000]));
    event!("narrow link", "{link:?} after {fast_ms} ms, for values of {value_len} in batches of {batch_len} bytes");
    if fast_ms == 0 {
        app.world().network.bottleneck = Some(link);
    }
    app.run_for(idle_ms);

    let (world, writer) = parts(app);
    let mut len = 0;
    while len < 500_000 {
        let (partition, count) = (any_partition(world), 1 + world.rng.below((batch_len / value_len).max(1)));
        writer.write_sized(world, partition, count, value_len);
        len += count * value_len;
    }
    let count = writer.records.len();
    app.run_for(fast_ms);
    app.world().network.bottleneck = Some(link);
    let mut is_drained = app.run(START_MS + SLOWDOWN * link.transfer_ms(len), |app| received(app) == count);
    if !is_drained && has_job_at_risk(app.world()) {
        is_drained = app.run(link.transfer_ms((count - received(app)) * batch_len), |app| received(app) == count);
    }
    assert!(is_drained, "only {} of {count} records have arrived, although the link would allow all", received(app));
}

/// Whether expired locks have left a job with at most one more delivery. To lose no job, a share consumer then acquires as
/// little as one record for each batch that it downloads.
fn has_job_at_risk(world: &World) -> bool {
    world.cluster.partitions.iter().any(|partition| {
        let share = &partition.share;
        share.acquired.iter().any(|(_, delivery_count)| *delivery_count >= share.delivery_limit - 1)
    })
}
