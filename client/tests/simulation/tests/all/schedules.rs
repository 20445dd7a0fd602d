//! A sample of the seeded schedules. `simulate` runs more.

use client_simulation::hostile;
use client_simulation::schedule::{self, Client};
use test_support::rng::Rng;

/// Also checks that the schedules reach `events`, without which they would prove little.
fn run(client: Client, events: &[&str]) {
    let tally = schedule::run_all(client, 0..250).unwrap_or_else(|failure| panic!("{failure}"));
    for event in ["faulty request", "write cut", "leader moved", "re-authentication", "sleep"].iter().chain(events) {
        assert!(tally.contains_key(event), "no schedule has the event '{event}': {tally:#?}");
    }
    assert!(!tally.contains_key("unsupported version"));
}

#[test]
fn producer() {
    run(
        Client::Producer,
        &["stored", "refused", "unknown", "sent again", "backpressure", "duplicate recognized", "producer expired"],
    );
}

#[test]
fn partition_consumer() {
    run(Client::Consumer, &["record", "commit", "out of range", "truncation noticed", "batch corrupted"]);
}

#[test]
fn share_consumer() {
    run(
        Client::Share,
        &["acknowledged", "acknowledgement failed", "lock expired", "share session refused", "batch corrupted"],
    );
}

/// Runs the fuzz target on random input.
#[test]
fn hostile_broker() {
    let cases = std::env::var("PROPTEST_CASES").map_or(300, |cases| cases.parse().unwrap());
    for seed in 0..cases {
        let mut rng = Rng::new(seed);
        let mut input = rng.bytes(3);
        for _ in 0..20 {
            input.extend(vec![0; rng.below(8)]);
            input.extend([rng.byte() | 128, rng.byte(), rng.byte(), rng.byte()]);
        }
        if std::panic::catch_unwind(|| hostile::run(&input)).is_err() {
            client_simulation::trace::enable();
            println!("seed {seed}, input {input:?}");
            hostile::run(&input);
            unreachable!("the target should depend only on its input");
        }
    }
}
