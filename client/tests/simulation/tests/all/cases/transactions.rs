//! Aborted and open transactions.

use super::{ONE_SOCKET, requests, world};
use client_simulation::app::{ConsumerApp, GroupApp, Size};
use client_simulation::model::{Fault, Profile, Quirk};
use client_simulation::{App, BOOTSTRAP};
use kafka_view::ApiKey;
use kafka_view::compression::Codec;
use kafka_view_client::consumer::{ConsumerConfig, PartitionStatus, Start};
use kafka_view_client::group::GroupConfig;

const ON_HEAP: Size = Size { sockets: 8, buffer_len: 2 << 20 };

/// A log in which all producers begin a transaction, write to it in turns, and then end it.
#[derive(Clone, Copy, Debug)]
struct Workload {
    producers: i64,
    transactions: i64,
    batches_per_transaction: usize,
    value_len: usize,
    /// Of this many transactions of a producer, the last one commits.
    commit_interval: i64,
}

/// What reading a whole log has cost.
#[derive(Debug)]
struct Cost {
    /// The bytes of the responses, as a multiple of the log.
    traffic: f64,
    fetches: usize,
}

const TWO_PRODUCERS: Workload =
    Workload { producers: 2, transactions: 2400, batches_per_transaction: 1, value_len: 1000, commit_interval: 2 };

const WORKLOADS: [Workload; 7] = [
    TWO_PRODUCERS,
    Workload { producers: 1, value_len: 4, commit_interval: 50, ..TWO_PRODUCERS },
    Workload { producers: 3, value_len: 4, ..TWO_PRODUCERS },
    Workload { producers: 5, value_len: 200, batches_per_transaction: 3, commit_interval: 3, ..TWO_PRODUCERS },
    Workload { producers: 12, value_len: 200, batches_per_transaction: 4, transactions: 600, ..TWO_PRODUCERS },
    Workload { producers: 40, ..TWO_PRODUCERS },
    Workload { producers: 40, value_len: 4, commit_interval: 50, ..TWO_PRODUCERS },
];

impl Workload {
    fn write(&self, app: &mut ConsumerApp<'_, '_>) {
        for round in 1..=self.transactions / self.producers {
            let aborts = round % self.commit_interval != 0;
            for _ in 0..self.batches_per_transaction {
                for producer in 0..self.producers {
                    app.writer.write_sized_in_transaction(app.world, 0, producer, self.value_len, aborts);
                }
            }
            app.writer.end_transactions(app.world);
        }
    }

    /// Checks that a consumer gets exactly the committed records.
    fn read(&self, size: Size) -> Cost {
        let config = ConsumerConfig::new(BOOTSTRAP);
        let mut world = world(1);
        ConsumerApp::with(&mut world, &config, size, Codec::None, |app| {
            self.write(app);
            app.assign(0, Start::Offset(0));
            app.catch_up();
            let committed = app.writer.records.iter().filter(|record| !record.is_aborted);
            assert!(app.received.iter().copied().eq(committed.map(|record| (0, record.entry.offset))), "{self:?}");
        });
        let log_len: usize = world.cluster.partitions[0].log.batches.iter().map(|batch| batch.bytes.len()).sum();
        let fetches = requests(&world, ApiKey::FETCH).len();
        let cost = Cost { traffic: world.cluster.fetches.response_bytes as f64 / log_len as f64, fetches };
        println!("{self:?}, {size:?}: {cost:?}");
        cost
    }
}

#[test]
#[cfg_attr(kafka_view_small, ignore = "a microcontroller keeps no transactions on the heap")]
fn a_consumer_with_a_heap_downloads_aborted_transactions_once() {
    let more_producers_than_rows = Workload { producers: 600, value_len: 100, ..TWO_PRODUCERS };
    for workload in WORKLOADS.into_iter().chain([more_producers_than_rows]) {
        let cost = workload.read(ON_HEAP);
        assert!((1.0..1.2).contains(&cost.traffic) && cost.fetches < 10, "{workload:?}: {cost:?}");
    }
}

#[test]
fn a_table_that_overflows_does_not_multiply_the_download() {
    let max_traffic = if cfg!(kafka_view_small) { 4.0 } else { 1.5 };
    for workload in WORKLOADS {
        for buffer_len in [4 << 10, 1 << 20] {
            let cost = workload.read(Size { sockets: 1, buffer_len });
            assert!((1.0..max_traffic).contains(&cost.traffic), "{workload:?}, {buffer_len} bytes: {cost:?}");
        }
    }
}

#[test]
fn fetches_grow_again_after_many_aborts() {
    let config = ConsumerConfig::new(BOOTSTRAP);
    ConsumerApp::with(&mut world(1), &config, Size { sockets: 1, buffer_len: 1 << 20 }, Codec::None, |app| {
        Workload { producers: 300, transactions: 300, value_len: 4, ..TWO_PRODUCERS }.write(app);
        app.assign(0, Start::Offset(0));
        app.catch_up();
        let fetches_before = requests(app.world, ApiKey::FETCH).len();
        for _ in 0..2000 {
            app.writer.write_sized(app.world, 0, 1, 1000);
        }
        app.catch_up();
        let fetches = requests(app.world, ApiKey::FETCH).len() - fetches_before;
        assert!(fetches < 25, "{fetches} fetches");
    });
}

/// The end, the high watermark, the offsets that are held back, and the lag.
fn ends(status: PartitionStatus<'_>) -> [Option<i64>; 4] {
    [status.end, status.high_watermark, status.held_back(), status.lag()]
}

fn first_ends(app: &ConsumerApp<'_, '_>) -> [Option<i64>; 4] {
    ends(app.consumer.partitions().next().unwrap())
}

fn config_with_group() -> ConsumerConfig<'static> {
    let mut config = ConsumerConfig::new(BOOTSTRAP);
    config.group = Some("group");
    config
}

/// Writes two records, a transaction of three that stays open and will abort, and four more records.
fn write_around_open_transaction(app: &mut ConsumerApp<'_, '_>) {
    app.writer.write(app.world, 0, 2);
    app.writer.write_in_transaction(app.world, 0, 100, 3, true);
    app.writer.write(app.world, 0, 4);
}

#[test]
fn the_status_shows_that_an_open_transaction_holds_a_consumer_back() {
    for (profile, size) in [(Profile::Current, ON_HEAP), (Profile::Current, ONE_SOCKET), (Profile::EventHubs, ON_HEAP)]
    {
        let mut world = world(1);
        world.cluster.profile = profile;
        ConsumerApp::with(&mut world, &config_with_group(), size, Codec::None, |app| {
            write_around_open_transaction(app);
            app.assign(0, Start::Earliest);
            app.run_for(5000);
            app.commit().unwrap();
            assert_eq!(first_ends(app), [2, 9, 7, 7].map(Some), "{profile:?}");

            app.writer.write(app.world, 0, 1);
            app.run_until("the status shows the new record", |app| first_ends(app) == [2, 10, 8, 8].map(Some));
            app.writer.end_transactions(app.world);
            app.catch_up();
            app.commit().unwrap();
            assert_eq!(first_ends(app), [11, 11, 0, 0].map(Some));
            assert_eq!(app.received, [0, 1, 5, 6, 7, 8, 9].map(|offset| (0, offset)));
        });
    }
}

#[test]
fn a_query_finds_an_open_transaction_without_a_fetch() {
    for (read_committed, expected) in [(true, [2, 9, 7, 8]), (false, [9, 9, 0, 8])] {
        let mut config = config_with_group();
        config.read_committed = read_committed;
        ConsumerApp::with(&mut world(1), &config, ONE_SOCKET, Codec::None, |app| {
            write_around_open_transaction(app);
            app.world.cluster.partitions[0].commits.push((1, 0));
            app.appetite = 0;
            app.assign(0, Start::Committed);
            app.consumer.query_offsets();
            app.run_until("the query has ended", |app| app.consumer.query_result() == Some(Ok(())));
            assert_eq!(first_ends(app), expected.map(Some));
            assert_eq!(requests(app.world, ApiKey::FETCH), []);
        });
    }
}

#[test]
fn a_position_inside_an_open_transaction_causes_no_busy_loop() {
    for (size, seeks_later) in [(ON_HEAP, false), (ON_HEAP, true), (ONE_SOCKET, false)] {
        ConsumerApp::with(&mut world(1), &config_with_group(), size, Codec::None, |app| {
            write_around_open_transaction(app);
            if seeks_later {
                app.assign(0, Start::Earliest);
                app.run_for(1000);
                app.received.clear();
            }
            app.assign(0, Start::Offset(7));
            let is_busy = app.run(60_000, |app| requests(app.world, ApiKey::FETCH).len() > 300);
            assert!(!is_busy, "{size:?}");
            app.writer.end_transactions(app.world);
            assert!(app.run(2000, |app| app.received.len() == 2));
            assert_eq!(app.received, [(0, 7), (0, 8)]);
        });
    }
}

#[test]
fn a_start_at_a_timestamp_sees_past_an_open_transaction() {
    for (size, has_recent_records) in [(ON_HEAP, true), (ON_HEAP, false), (ONE_SOCKET, true), (ONE_SOCKET, false)] {
        ConsumerApp::with(&mut world(1), &config_with_group(), size, Codec::None, |app| {
            write_around_open_transaction(app);
            app.run_for(1000);
            let start = Start::Timestamp(app.world.cluster.unix_ms());
            if has_recent_records {
                app.writer.write(app.world, 0, 2);
            }
            app.assign(0, start);
            app.commit().unwrap();
            assert_eq!(app.world.cluster.partitions[0].commits.last().map(|commit| commit.0), Some(9));
            if !has_recent_records {
                app.writer.write(app.world, 0, 2);
            }
            app.writer.end_transactions(app.world);
            app.catch_up();
            assert_eq!(app.received, [(0, 9), (0, 10)]);
        });
    }
}

#[test]
fn a_start_at_a_timestamp_skips_no_record_that_arrives_during_the_lookup() {
    ConsumerApp::with(&mut world(1), &config_with_group(), ONE_SOCKET, Codec::None, |app| {
        app.writer.write(app.world, 0, 2);
        app.run_for(1000);
        app.world.cluster.faults.script(ApiKey::LIST_OFFSETS, [Fault::Stall(1000)]);
        app.assign(0, Start::Timestamp(app.world.cluster.unix_ms()));
        app.run_until("one lookup has its answer", |app| app.world.cluster.partitions[0].listed.len() == 1);
        app.writer.write(app.world, 0, 1);
        app.catch_up();
        assert_eq!(app.received, [(0, 2)]);
    });
}

#[test]
fn without_a_last_stable_offset_the_end_is_the_high_watermark() {
    let mut world = world(1);
    world.cluster.quirk = Some(Quirk::OmitsLastStableOffset);
    ConsumerApp::with(&mut world, &config_with_group(), ONE_SOCKET, Codec::None, |app| {
        app.writer.write(app.world, 0, 3);
        app.assign(0, Start::Earliest);
        app.catch_up();
        app.commit().unwrap();
        assert_eq!(first_ends(app), [3, 3, 0, 0].map(Some));
    });
}

#[test]
fn a_member_of_a_group_gets_only_committed_records() {
    let config = GroupConfig::new(BOOTSTRAP, "group", &["t"]);
    GroupApp::with(&mut world(1), &config, (1, ONE_SOCKET), |app| {
        for aborts in [true, false] {
            app.writer.write_in_transaction(app.world, 0, 100, 2, aborts);
            app.writer.end_transactions(app.world);
        }
        app.writer.write_in_transaction(app.world, 0, 100, 2, false);
        app.join();
        app.run_until("the member has committed", |app| app.committed(0) == Some(6));
        assert_eq!(app.received, [(0, 0, 3), (0, 0, 4)]);
        assert_eq!(ends(app.member(0).consumer.partitions().next().unwrap()), [6, 8, 2, 2].map(Some));
    });
}
