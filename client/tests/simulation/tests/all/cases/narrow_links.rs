//! A producer with its default settings, behind a modem or tunnel.

#![cfg(not(kafka_view_small))]

use super::producer::{outcomes, wire};
use super::world;
use client_simulation::app::{ProducerApp, Sent};
use client_simulation::model::Fault;
use client_simulation::{App, BOOTSTRAP, Bottleneck, World};
use kafka_view::{ApiKey, ErrorCode};
use kafka_view_client::producer::ProducerConfig;
use test_support::cases::one_of;

pub const LINKS: [Bottleneck; 3] = [Bottleneck::SATELLITE, Bottleneck::FLAKY, Bottleneck::TUNNEL];

/// What has crossed the link since some moment.
pub struct Meter {
    started_at: u64,
    carried: usize,
    stored: usize,
}

impl Meter {
    pub fn start(world: &World) -> Self {
        Meter { started_at: world.now(), carried: world.network.carried(), stored: stored_len(world) }
    }

    /// Checks that new values fill 70 % of the link, at a cost of at most 1.3 bytes each.
    #[track_caller]
    pub fn assert_good_use(&self, world: &World) {
        let link = world.network.bottleneck.unwrap();
        let stored = stored_len(world) - self.stored;
        let filled = link.transfer_ms(stored) as f64 / (world.now() - self.started_at) as f64;
        let cost = (world.network.carried() - self.carried) as f64 / stored as f64;
        assert!(filled >= 0.7 && cost <= 1.3, "{filled:.2} of the link, {cost:.2} bytes per byte: {link:?}");
    }
}

fn stored_len(world: &World) -> usize {
    world.cluster.partitions.iter().flat_map(|it| it.log.entries()).map(|entry| entry.value.len()).sum()
}

pub(super) fn produce(link: Bottleneck, partitions: i32, script: impl FnOnce(&mut ProducerApp<'_, '_>)) {
    let mut world = world(partitions);
    world.network.bottleneck = Some(link);
    let mut config = ProducerConfig::new(BOOTSTRAP);
    config.delivery_timeout_ms = None;
    ProducerApp::on_heap(&mut world, &config, 4 << 20, script);
}

pub(super) fn send(app: &mut ProducerApp<'_, '_>, count: usize, len: usize) {
    (0..count).for_each(|_| app.try_send(&app.record(0, len)).unwrap());
}

/// Lets the window grow on a fast link.
pub(super) fn warm_up(app: &mut ProducerApp<'_, '_>) {
    send(app, 100, 1000);
    app.settle();
}

pub(super) fn assert_all_stored(app: &mut ProducerApp<'_, '_>) {
    assert_eq!(outcomes(app), "S".repeat(app.sent.len()));
}

#[test]
fn a_backlog_fills_the_link() {
    for (link, partitions) in LINKS.into_iter().flat_map(|link| [(link, 1), (link, 30)]).step_by(one_of(5)) {
        produce(link, partitions, |app| {
            let meter = Meter::start(app.world);
            for number in 0..6000_u32 {
                let mut sent = Sent { partition: None, ..app.record(0, 200) };
                sent.entry.key = Some(number.to_be_bytes().into());
                app.try_send(&sent).unwrap();
            }
            assert_all_stored(app);
            meter.assert_good_use(app.world);
        });
    }
}

#[test]
fn a_batch_in_doubt_is_split_when_the_link_collapses() {
    produce(Bottleneck::FAST, 1, |app| {
        warm_up(app);
        app.world.network.bottleneck = Some(Bottleneck::SATELLITE);
        let meter = Meter::start(app.world);
        send(app, 1900, 1000);
        assert_all_stored(app);
        meter.assert_good_use(app.world);
        assert!(wire(app, 0).contains(&(0, 100, 1)), "there is no probe");
    });
}

#[test]
fn a_stored_batch_is_confirmed_although_the_link_has_collapsed() {
    produce(Bottleneck::FAST, 1, |app| {
        warm_up(app);
        let first = wire(app, 0).len();
        app.world.cluster.faults.script(ApiKey::PRODUCE, [Fault::Silence]);
        send(app, 900, 1000);
        app.run_until("the batch has arrived", |app| wire(app, 0).len() > first);
        app.world.network.bottleneck = Some(Bottleneck::SATELLITE);
        assert_all_stored(app);
        assert_eq!(wire(app, 0)[first..], [(0, 100, 900), (0, 100, 1), (0, 100, 900)]);
        assert_eq!(app.world.cluster.partitions[0].produced[first + 1].1, ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER);
    });
}

#[test]
fn a_stored_batch_that_the_link_never_carries_again_ends_as_unknown() {
    produce(Bottleneck::FAST, 1, |app| {
        warm_up(app);
        let first = wire(app, 0).len();
        app.world.cluster.faults.script(ApiKey::PRODUCE, [Fault::Silence]);
        send(app, 900, 1000);
        app.run_until("the batch has arrived", |app| wire(app, 0).len() > first);
        app.world.network.bottleneck = Some(Bottleneck::FLAKY);
        send(app, 10, 1000);
        assert_eq!(outcomes(app), ["S".repeat(100), "U".repeat(900), "S".repeat(10)].concat());
    });
}

/// Such as a leader that waits for its replicas.
#[test]
fn a_batch_whose_attempts_are_answered_needs_no_probe() {
    produce(Bottleneck::FAST, 1, |app| {
        let faults = [Fault::LoseResponse, Fault::LoseResponse, Fault::None].into_iter();
        let timeouts = [Fault::ErrorAfterAppend(ErrorCode::REQUEST_TIMED_OUT); 12];
        warm_up(app);
        let first = wire(app, 0).len();
        app.world.cluster.faults.script(ApiKey::PRODUCE, faults.chain(timeouts));
        send(app, 900, 1000);
        assert_all_stored(app);
        assert_eq!(wire(app, 0)[first..].iter().filter(|(_, _, count)| *count < 900).count(), 1);
    });
}

#[test]
fn a_record_that_takes_longer_than_the_timeout_gets_more_time() {
    produce(Bottleneck::SATELLITE, 1, |app| {
        send(app, 2, 900_000);
        assert_all_stored(app);
        // Only the first attempt is wasted.
        assert!(app.world.network.carried() < 2_350_000);
    });
}

#[test]
fn a_fast_link_gets_full_batches_after_one_response() {
    produce(Bottleneck::FAST, 1, |app| {
        send(app, 900, 1000);
        assert_all_stored(app);
        assert_eq!(wire(app, 0).len(), 2);
    });
}
