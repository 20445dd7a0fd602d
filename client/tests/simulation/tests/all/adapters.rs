//! The adapters against the model cluster: cancellation at every await point, and real sockets.

mod deadlines;
mod embassy;
mod embedded;
mod group;
mod host;
mod keepalive;
mod large_blocks;
mod large_records;
mod member_reports;
mod neighbors;
mod reauthentication;
mod resets;
mod retries;
mod serve;
mod service;
mod slow_worker;
mod threaded_model;
mod trailing_bytes;
mod wire;
mod workers;

use client_simulation::model::{Cluster, Connection, Served, Topic};

const TOPIC: &str = "readings";

fn cluster(nodes: usize) -> Cluster {
    let mut cluster = Cluster::new(0, nodes);
    cluster.sweeps_eagerly = false; // the hosts' wall clock is not the model's
    cluster.create(Topic::new(TOPIC, 3));
    cluster
}

/// The responses to the requests that `bytes` complete.
fn answer(cluster: &mut Cluster, connection: &mut Connection, bytes: &[u8]) -> Vec<u8> {
    connection.input.extend(bytes);
    let mut responses = Vec::new();
    loop {
        match connection.serve(cluster) {
            Served::BusyUntil(time) => cluster.advance(time),
            Served::Response(response, _) => responses.extend(response),
            Served::Idle | Served::Close => return responses,
        }
    }
}

/// Checks that the values start with the numbers below `count`, once each, and ascending within a partition.
fn assert_stored(cluster: &Cluster, count: u32) {
    let mut all = Vec::new();
    for partition in &cluster.partitions {
        let numbers: Vec<_> =
            partition.log.entries().map(|entry| u32::from_be_bytes(*entry.value.first_chunk().unwrap())).collect();
        assert!(numbers.is_sorted(), "{numbers:?}");
        all.extend(numbers);
    }
    all.sort_unstable();
    assert_eq!(all, Vec::from_iter(0..count));
}
