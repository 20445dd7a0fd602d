//! A sample of the ordinary trials, with one test for each client. `simulate ordinary` runs more.

#![cfg(not(kafka_view_small))]

use client_simulation::ordinary::{self, GROUP, Host, MEMORY_LEN, Property, Role, TOPIC, Verdict};
use kafka_view_client::adapters::GroupConsumer;
use kafka_view_client::group::{GroupConfig, Memory, ServeError};
use std::future::{poll_fn, ready};
use std::task::Poll;
use test_support::cases::one_of;

/// Checks all properties in the sample, and in further seeds that have violated one of them.
#[track_caller]
fn check(run: impl Fn(u64) -> Verdict, seeds: &[u64]) {
    client_simulation::trace::enable_on_request();
    let verdicts = (0..sample_len()).chain(seeds.iter().copied()).map(run);
    let violations = verdicts.flat_map(|verdict| Property::ALL.map(|property| verdict.violation(property)));
    let violations = Vec::from_iter(violations.flatten());
    assert!(violations.is_empty(), "{}", violations.join("\n"));
}

fn sample_len() -> u64 {
    std::env::var("KAFKA_VIEW_TRIALS").map_or(15 / one_of(5_u64), |count| count.parse().unwrap())
}

/// A group's worker that calls `serve` again after each failed job. It needs tokio, which `simulate` lacks.
fn serve(seed: u64) -> Verdict {
    let host = Host::new(Role::Group, seed);
    let mut config = GroupConfig::new(host.bootstrap(), GROUP, &[TOPIC]);
    config.consumer.client.memory_limit = ordinary::MEMORY_LIMIT;
    let mut memory = Memory::on_heap(MEMORY_LEN);
    let mut member = GroupConsumer::new(host.network(), &config, &mut memory).unwrap();
    tokio::runtime::Builder::new_current_thread().build().unwrap().block_on(async {
        while !host.is_over() {
            // The network wakes the task before each wait.
            let stop = poll_fn(|_| if host.is_over() { Poll::Ready(()) } else { Poll::Pending });
            match member.serve(16, stop, |record| ready(host.run_job(&record))).await {
                Ok(()) | Err(ServeError::Job { .. }) => {}
                Err(error) => host.exit(error),
            }
        }
    });
    host.verdict()
}

#[test]
fn producer() {
    check(|seed| ordinary::run(Role::Producer, seed), &[11, 17, 47, 53, 140, 157, 176]);
}

#[test]
fn producer_with_a_long_backlog_for_three_brokers() {
    check(ordinary::run_long_backlog, &[19, 26]);
}

#[test]
fn outbox() {
    check(|seed| ordinary::run(Role::Outbox, seed), &[11, 20, 43, 49, 997]);
}

#[test]
fn consumer() {
    check(|seed| ordinary::run(Role::Consumer, seed), &[10, 36, 1046]);
}

#[test]
fn group_consumer() {
    check(|seed| ordinary::run(Role::Group, seed), &[3, 10, 32, 36, 1046]);
}

#[test]
fn group_worker() {
    check(serve, &[10, 20, 36, 43]);
}

#[test]
fn share_consumer() {
    check(|seed| ordinary::run(Role::Share, seed), &[8, 10, 21, 172]);
}
