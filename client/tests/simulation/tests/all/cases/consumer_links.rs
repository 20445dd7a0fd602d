//! Consumers with their default settings and a backlog, on narrow and flaky links.

use client_simulation::app::{ConsumerApp, GroupApp, ShareApp, Size};
use client_simulation::model::{LOCK_MS, Topic};
use client_simulation::writer::Writer;
use client_simulation::{App, Bottleneck, World};
use kafka_view::compression::Codec;
use kafka_view::{ApiKey, IS_MICROCONTROLLER};
use kafka_view_client::consumer::{self, Consumer, ConsumerConfig, Start};
use kafka_view_client::group::GroupConfig;
use kafka_view_client::share::{self, ShareConfig, ShareConsumer};
use std::collections::BTreeSet;
use test_support::cases::one_of;

const BOOTSTRAP: &str = "broker-0";
const MEMORY_LEN: usize = 4 << 20;
/// Java's `batch.size`.
const BATCH_LEN: usize = 16_384;

/// Records that wait in a topic, which has one partition for each broker.
#[derive(Clone, Copy, Debug)]
struct Backlog {
    link: Bottleneck,
    leaders: usize,
    value_len: usize,
    batches: usize,
}

impl Backlog {
    /// Each of the links, with one leader and with three.
    fn all(value_len: usize) -> impl Iterator<Item = Self> {
        let links = [(Bottleneck::SATELLITE, 90), (Bottleneck::FLAKY, 240)].into_iter();
        let most = 9000 * value_len / BATCH_LEN;
        links.flat_map(move |(link, batches)| {
            [1, 3].map(|leaders| Backlog { link, leaders, value_len, batches: batches.min(most) })
        })
    }

    fn world(&self) -> World {
        let mut world = World::new(0, self.leaders);
        world.cluster.create(Topic::new("t", self.leaders as i32));
        world.cluster.partitions.iter_mut().for_each(|partition| partition.share.delivery_limit = 5);
        world.network.bottleneck = Some(self.link);
        world
    }

    /// Returns the number of records.
    fn write(&self, world: &mut World, writer: &mut Writer) -> usize {
        let count = (BATCH_LEN / (self.value_len + 10)).max(1);
        (0..self.batches).for_each(|batch| writer.write_sized(world, batch % self.leaders, count, self.value_len));
        count * self.batches
    }

    /// Checks the use of the link, from the start of the client until it has had every record.
    #[track_caller]
    fn check(&self, world: &World) {
        let batches = world.cluster.partitions.iter().flat_map(|partition| &partition.log.batches);
        let stored: usize = batches.map(|batch| batch.bytes.len()).sum();
        let percent = 100 * self.link.transfer_ms(stored) / world.now();
        let cost = world.network.carried() as f64 / stored as f64;
        let figures = format!("{self:?}: {percent}% of the link, {cost:.2} bytes per stored byte");
        println!("{figures}");
        // A microcontroller asks for few records at a time, and does not size its Fetch requests.
        assert!(IS_MICROCONTROLLER || percent >= 70 && cost <= 1.3, "{figures}");
    }
}

fn with_share_consumer(world: &mut World, script: impl FnOnce(&mut ShareApp<'_, '_>)) {
    let config = ShareConfig::new(BOOTSTRAP, "group", &["t"]);
    let mut memory = share::Memory::on_heap(MEMORY_LEN);
    let consumer = ShareConsumer::new(&config, &mut memory, world.entropy()).unwrap();
    ShareApp::around(world, consumer, Codec::None, script);
}

fn with_consumer(world: &mut World, script: impl FnOnce(&mut ConsumerApp<'_, '_>)) {
    let config = ConsumerConfig::new(BOOTSTRAP);
    let mut memory = consumer::Memory::on_heap(MEMORY_LEN);
    let consumer = Consumer::new(&config, &mut memory, world.entropy()).unwrap();
    ConsumerApp::around(world, &config, consumer, Codec::None, |app| {
        (0..app.world.cluster.partitions.len()).for_each(|partition| app.assign(partition, Start::Earliest));
        script(app);
    });
}

fn with_member(world: &mut World, script: impl FnOnce(&mut GroupApp<'_, '_>)) {
    let config = GroupConfig::new(BOOTSTRAP, "group", &["t"]);
    GroupApp::with(world, &config, (1, Size { sockets: 8, buffer_len: 2 << 20 }), |app| {
        app.join();
        script(app);
    });
}

/// The number of different records among the deliveries.
fn jobs(app: &ShareApp<'_, '_>) -> usize {
    BTreeSet::from_iter(app.received.iter().map(|job| (job.0, job.1))).len()
}

fn run_all_jobs(app: &mut ShareApp<'_, '_>, count: usize) {
    let is_done = app.run(1_000_000, |app| app.received.len() >= count && jobs(app) == count);
    assert!(is_done, "{} of {count} jobs have run", jobs(app));
}

#[test]
fn a_share_consumer_fills_a_poor_link_and_uses_up_no_job() {
    // The model holds few such records, and three leaders would need longer to even out the first break.
    let small = Backlog::all(100).filter(|backlog| backlog.leaders == 1);
    for backlog in small.chain([2000, 20_000].into_iter().flat_map(Backlog::all)).step_by(one_of(5)) {
        with_share_consumer(&mut backlog.world(), |app| {
            let count = backlog.write(app.world, &mut app.writer);
            run_all_jobs(app, count);
            backlog.check(app.world);
            for partition in &app.world.cluster.partitions {
                let most = partition.share.acquired.iter().map(|(_, deliveries)| *deliveries).max();
                let expired = partition.share.expired_locks;
                assert!(expired == 0 && most <= Some(3), "{backlog:?}: {expired} expired, {most:?} deliveries");
            }
        });
    }
}

#[test]
fn a_partition_consumer_fills_a_poor_link() {
    for backlog in Backlog::all(1000).step_by(one_of(3)) {
        with_consumer(&mut backlog.world(), |app| {
            let count = backlog.write(app.world, &mut app.writer);
            app.run_until("every record has arrived", |app| app.received.len() == count);
            backlog.check(app.world);
        });
    }
}

#[test]
fn a_group_consumer_fills_a_poor_link() {
    for backlog in Backlog::all(1000).step_by(one_of(3)) {
        with_member(&mut backlog.world(), |app| {
            let count = backlog.write(app.world, &mut app.writer);
            app.run_until("every record has arrived", |app| app.received.len() >= count);
            backlog.check(app.world);
            assert_eq!(app.repeats(), 0);
        });
    }
}

/// 6.5 MB, of which most is left when the link collapses.
const COLLAPSING: Backlog = Backlog { link: Bottleneck::FAST, leaders: 1, value_len: 2000, batches: 400 };

/// Drops the link to 64 kbit/s in the middle of a response, and checks the next four minutes.
fn collapse<A: App>(app: &mut A, received: impl Fn(&A) -> usize) {
    const MS: u64 = 240_000;
    app.run_until("1 MB is on its way", |app| app.world().network.carried() > 1 << 20);
    app.world().network.bottleneck = Some(Bottleneck::SATELLITE);
    app.run_for(100); // for what has passed the link
    let (records, carried) = (received(app), app.world().network.carried());
    app.run_for(MS);
    let stored = (received(app) - records) * (COLLAPSING.value_len + 10);
    let percent = 100 * Bottleneck::SATELLITE.transfer_ms(stored) / MS;
    let cost = (app.world().network.carried() - carried) as f64 / stored as f64;
    println!("{percent}% of the link, {cost:.2} bytes per stored byte");
    assert!(percent >= 70 && cost <= 1.3, "{percent}% of the link, {cost:.2} bytes per stored byte");
}

#[test]
fn a_share_consumer_follows_a_link_that_collapses() {
    with_share_consumer(&mut COLLAPSING.world(), |app| {
        COLLAPSING.write(app.world, &mut app.writer);
        collapse(app, jobs);
        assert!(app.received.iter().all(|job| job.2 <= 2));
    });
}

#[test]
fn partition_and_group_consumers_follow_a_link_that_collapses() {
    with_consumer(&mut COLLAPSING.world(), |app| {
        COLLAPSING.write(app.world, &mut app.writer);
        collapse(app, |app| app.received.len());
    });
    with_member(&mut COLLAPSING.world(), |app| {
        COLLAPSING.write(app.world, &mut app.writer);
        collapse(app, |app| app.received.len());
        assert_eq!(app.repeats(), 0);
    });
}

#[test]
fn a_share_consumer_needs_few_requests_on_a_fast_link() {
    let backlog = Backlog { link: Bottleneck::new(1 << 30, 0), ..COLLAPSING };
    with_share_consumer(&mut backlog.world(), |app| {
        let count = backlog.write(app.world, &mut app.writer);
        run_all_jobs(app, count);
        let requests = super::requests(app.world, ApiKey::SHARE_FETCH).len();
        println!("{requests} requests");
        assert!(requests <= if IS_MICROCONTROLLER { count / 64 + 10 } else { 12 }, "{requests} requests");
    });
}

/// It cannot arrive within a lock, and a smaller request would not help.
#[test]
fn a_share_consumer_waits_for_a_batch_that_outlasts_the_lock() {
    let backlog = Backlog { link: Bottleneck::SATELLITE, leaders: 1, value_len: 200_000, batches: 2 };
    assert!(backlog.link.transfer_ms(backlog.value_len) > LOCK_MS);
    with_share_consumer(&mut backlog.world(), |app| {
        let count = backlog.write(app.world, &mut app.writer);
        run_all_jobs(app, count);
    });
}
