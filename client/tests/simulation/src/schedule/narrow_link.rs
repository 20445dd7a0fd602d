//! A backlog and a narrow link, which may break or start out fast. Once the faults end, the client has to use the link well.

use super::setting::{self, any_partition};
use crate::app::{App, OutboxApp, ProducerApp, Sent, Site, Size};
use crate::bottleneck::Bottleneck;
use crate::choose::Choose;
use crate::incident::Incident;
use crate::storage::Drive;
use crate::world::{BOOTSTRAP, World};
use kafka_view_client::outbox::{Geometry, Medium, OutboxConfig};
use kafka_view_client::producer::{Memory, Outcome, Producer, ProducerConfig};

/// The bytes of all values. At 64 kbit/s, they take longer than the default timeout.
const BACKLOG_LEN: usize = 300_000;

/// For timeouts, backoff and logins.
const SLACK_MS: u64 = 150_000;

/// To connect, to read the versions and the metadata, and to get the response, with a backoff of about one more.
const ROUND_TRIPS_PER_RETRY: u64 = 5;

pub struct NarrowLink {
    bottleneck: Bottleneck,
    /// Whether the link is fast at first.
    collapses: bool,
}

impl NarrowLink {
    /// Puts the client behind a random link.
    pub fn install(world: &mut World) -> Self {
        let rng = &mut world.rng;
        let bottleneck = Bottleneck {
            breaks_each_ms: rng.choose(&[None, None, Some(10_000), Some(25_000)]),
            ..Bottleneck::new(rng.choose(&[8000, 8000, 16_000, 64_000]), rng.choose(&[0, 40, 600]))
        };
        let collapses = rng.one_in(2);
        event!("narrow link", "{bottleneck:?}, collapses: {collapses}");
        world.network.bottleneck = Some(if collapses { Bottleneck::FAST } else { bottleneck });
        world.network.max_chunk = usize::MAX;
        NarrowLink { bottleneck, collapses }
    }

    pub fn collapse(&self, world: &mut World) {
        world.network.bottleneck = Some(self.bottleneck);
    }

    /// The time in which a client has to move `len` bytes.
    pub fn allowance_ms(&self, len: usize) -> u64 {
        3 * self.bottleneck.transfer_ms(len) + SLACK_MS
    }

    /// Whether a broker may have stored a batch that is too large to confirm between two breaks. That happens if the link was
    /// fast at first, or if it has no time for a request of the size that the client chooses before the first break.
    fn excuses_doubt(&self, config: &ProducerConfig<'_>, is_stormy: bool) -> bool {
        let Bottleneck { breaks_each_ms: Some(period_ms), round_trip_ms, .. } = self.bottleneck else { return false };
        let first_target_ms = u64::from(config.client.request_timeout_ms / 4);
        let is_period_short = period_ms < ROUND_TRIPS_PER_RETRY * round_trip_ms + first_target_ms;
        self.collapses || is_stormy || is_period_short
    }
}

fn producer_config(world: &mut World) -> ProducerConfig<'static> {
    let mut config = ProducerConfig::new(BOOTSTRAP);
    config.client.sasl = setting::config(world).sasl;
    config.client.request_timeout_ms = world.rng.choose(&[8000, 30_000, 30_000]);
    config.delivery_timeout_ms = None;
    world.cluster.faults.only_retriable = true;
    config
}

/// Makes the record one for any partition, with or without a key, or leaves its partition.
fn vary(world: &mut World, mut sent: Sent) -> Sent {
    if world.rng.one_in(3) {
        sent.partition = None;
        sent.entry.key = world.rng.one_in(2).then(|| world.rng.bytes(4));
    }
    sent
}

/// Some partitions get most of the records, so that batches are large.
fn partition(world: &mut World) -> usize {
    if world.rng.one_in(4) { any_partition(world) } else { 0 }
}

/// After a storm, a silent connection keeps a large request for its extra time, of at most a millisecond per byte.
fn storm_allowance_ms(is_stormy: bool) -> u64 {
    if is_stormy { 2 * BACKLOG_LEN as u64 } else { 0 }
}

pub fn run_producer(world: &mut World) {
    let is_stormy = setting::is_stormy(world);
    let link = NarrowLink::install(world);
    let config = producer_config(world);
    let len = world.rng.choose(&[300, 2000, 9000]);
    let script = |app: &mut ProducerApp<'_, '_>| {
        for is_last in [false, true] {
            for _ in 0..BACKLOG_LEN / len {
                let partition = partition(app.world);
                let sent = app.record(partition, len);
                let sent = vary(app.world, sent);
                app.run_until("the producer has room", |app| app.try_send(&sent).is_ok());
            }
            let ms = app.world.rng.duration(if is_last { 100 } else { 5000 });
            app.run_for(ms);
        }
        link.collapse(app.world);
        for _ in 0..app.world.rng.below(20) {
            if is_stormy && app.world.rng.one_in(4) {
                let node = setting::any_node(app.world);
                let incident = app.world.rng.choose(&[Incident::Reset(node), Incident::DropSilently(node)]);
                app.world.cause(incident);
            }
            setting::pass_time(app);
        }
        setting::heal(app.world);
        let waiting = app.sent.iter().filter(|sent| sent.outcome.is_none()).count();
        let allowance_ms = link.allowance_ms(waiting * len) + storm_allowance_ms(is_stormy);
        assert!(app.run(allowance_ms, |app| app.producer.is_empty()), "no progress, although the link allows it");
        let is_excused =
            |sent: &Sent| link.excuses_doubt(&config, is_stormy) && matches!(sent.outcome, Some(Outcome::Unknown(_)));
        let failed = app.sent.iter().position(|sent| !sent.is_stored() && !is_excused(sent));
        assert_eq!(failed, None, "a record failed without a cause");
    };
    let mut memory = Memory::<_, 4, 6, 2, 3, 24>::new(vec![0; 4 * BACKLOG_LEN]);
    if kafka_view::IS_MICROCONTROLLER || world.rng.one_in(3) {
        let producer = Producer::new(&config, &mut memory, world.entropy()).unwrap();
        ProducerApp::run_script(world, &config, producer, (BACKLOG_LEN / 6, 24), script);
    } else {
        ProducerApp::on_heap(world, &config, 4 * BACKLOG_LEN, script);
    }
}

pub fn run_outbox(world: &mut World) {
    let is_stormy = setting::is_stormy(world);
    let link = NarrowLink::install(world);
    let mut config = OutboxConfig::new(BOOTSTRAP);
    config.producer = producer_config(world);
    config.buffer_len = 16 << 10;
    let len = world.rng.choose(&[300, 2000, 9000]);
    let size = Some(Size { sockets: 3, buffer_len: BACKLOG_LEN / 2 });
    let mut site = Site::new(Drive::new(Geometry::new(Medium::Disk, 14, 64 << 10, 1), 0));
    site.boot(world, &config, size, |app| {
        for is_last in [false, true] {
            store(app, len);
            let ms = app.world.rng.duration(if is_last { 100 } else { 5000 });
            app.run_for(ms);
        }
        link.collapse(app.world);
        (0..app.world.rng.below(20)).for_each(|_| setting::pass_time(app));
    });
    for _ in 0..world.rng.below(6) {
        site.drive.chip().cut();
        site.boot(world, &config, size, |app| {
            (0..app.world.rng.below(20)).for_each(|_| setting::pass_time(app));
        });
    }
    site.drive.chip().cut();
    setting::heal(world);
    site.boot(world, &config, size, |app| {
        app.sync().unwrap();
        let allowance_ms = link.allowance_ms(app.site.status.records as usize * len) + storm_allowance_ms(is_stormy);
        assert!(app.run(allowance_ms, |app| app.outbox.is_empty()), "no progress, although the link allows it");
    });
    site.check(world);
    if site.status.possible_duplicates > 0 {
        event!("counted on a narrow link", "");
        // A broker also closes the connection if the SASL session ends during a request.
        let longest_request_ms = link.bottleneck.transfer_ms(BACKLOG_LEN);
        let has_short_sessions = world.cluster.sasl_lifetime_ms.is_some_and(|ms| (1..longest_request_ms).contains(&ms));
        let breaks = link.bottleneck.breaks_each_ms.is_some() || has_short_sessions;
        assert!(is_stormy || (link.collapses && breaks), "records are counted without a cause");
    }
}

fn store(app: &mut OutboxApp<'_, '_>, len: usize) {
    for _ in 0..BACKLOG_LEN / len {
        let partition = partition(app.world);
        let sent = app.record(partition, len);
        let sent = vary(app.world, sent);
        app.send(&sent).unwrap();
    }
    app.sync().unwrap();
}
