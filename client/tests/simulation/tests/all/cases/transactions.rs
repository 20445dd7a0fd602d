//! Aborted and open transactions.

use super::{requests, world};
use client_simulation::app::{ConsumerApp, Size};
use client_simulation::{App, BOOTSTRAP};
use kafka_view::ApiKey;
use kafka_view::compression::Codec;
use kafka_view_client::consumer::{ConsumerConfig, Start};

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
    /// The bytes on the link, as a multiple of the log.
    traffic: f64,
    fetches: usize,
}

const TWO_PRODUCERS: Workload =
    Workload { producers: 2, transactions: 2400, batches_per_transaction: 1, value_len: 1000, commit_interval: 2 };

const WORKLOADS: [Workload; 6] = [
    TWO_PRODUCERS,
    Workload { producers: 1, value_len: 4, commit_interval: 50, ..TWO_PRODUCERS },
    Workload { producers: 3, value_len: 4, ..TWO_PRODUCERS },
    Workload { producers: 5, value_len: 200, batches_per_transaction: 3, commit_interval: 3, ..TWO_PRODUCERS },
    Workload { producers: 12, value_len: 200, batches_per_transaction: 4, transactions: 600, ..TWO_PRODUCERS },
    Workload { producers: 40, ..TWO_PRODUCERS },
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
        let mut config = ConsumerConfig::new(BOOTSTRAP);
        config.read_committed = true;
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
        let cost = Cost { traffic: world.network.carried() as f64 / log_len as f64, fetches };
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
        assert!(cost.traffic < 1.2 && cost.fetches < 10, "{workload:?}: {cost:?}");
    }
}

#[test]
fn a_table_that_overflows_does_not_multiply_the_download() {
    let max_traffic = if cfg!(kafka_view_small) { 4.0 } else { 1.5 };
    for workload in WORKLOADS {
        for buffer_len in [4 << 10, 1 << 20] {
            let cost = workload.read(Size { sockets: 1, buffer_len });
            assert!(cost.traffic < max_traffic, "{workload:?}, {buffer_len} bytes: {cost:?}");
        }
    }
}

#[test]
fn fetches_grow_again_after_many_aborts() {
    let mut config = ConsumerConfig::new(BOOTSTRAP);
    config.read_committed = true;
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
