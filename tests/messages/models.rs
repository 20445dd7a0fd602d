//! ShareFetch, OffsetFetch and the relay agree with the models of their fuzz targets, on the committed seeds and on seeded inputs.

use kafka_view_fuzz_models::relay::{self, Situation};
use kafka_view_fuzz_models::{offset_fetch, share_fetch};
use std::panic::catch_unwind;
use test_support::cases::one_of;
use test_support::rng::Rng;
use test_support::seeds;

const SEEDED_INPUTS: usize = 5000;

/// How often the relay's inputs have to reach each situation.
const RELAY_SITUATIONS: [(Situation, usize); 19] = [
    (Situation::StreamedResponse, 300),
    (Situation::StreamedTypes, 100),
    (Situation::InvalidBatch, 100),
    (Situation::FailedShareAcknowledge, 100),
    (Situation::MissedRequest, 100),
    (Situation::MissedResponse, 100),
    (Situation::UnknownGroup, 100),
    (Situation::WaitForRoom, 100),
    (Situation::OtherGroup, 100),
    (Situation::ConfirmedJobs, 100),
    (Situation::RefusedJobs, 100),
    (Situation::UnansweredJobs, 100),
    (Situation::PaddedAddresses, 100),
    (Situation::DroppedAnswer, 100),
    (Situation::RepeatedHandBack, 100),
    (Situation::ReadBeforeHandBack, 100),
    (Situation::ResetAfterClose, 100),
    (Situation::ResetAfterError, 100),
    (Situation::ResetMidway, 100),
];

#[test]
fn share_fetch_agrees_with_its_model() {
    check_inputs("share_fetch", share_fetch::check);
}

#[test]
fn offset_fetch_agrees_with_its_model() {
    check_inputs("offset_fetch", offset_fetch::check);
}

#[test]
fn the_relay_agrees_with_the_views_on_whole_frames() {
    let mut rng = Rng::new(1);
    let mut coverages = Vec::new();
    for _ in 0..2000 / one_of(4) {
        let input = choices(&mut rng, 1000);
        let coverage = catch_unwind(|| relay::check(&input));
        coverages.push(coverage.unwrap_or_else(|_| panic!("relay fails on {}", hex::encode(&input))));
    }
    for (situation, least) in RELAY_SITUATIONS {
        let count: usize = coverages.iter().map(|coverage| coverage.count(situation)).sum();
        println!("{situation:?}: {count}");
        assert!(count >= least / one_of(5), "{situation:?} occurs only {count} times");
    }
}

fn check_inputs<T>(target: &str, check: fn(&[u8]) -> T) {
    let committed = seeds::samples(target);
    assert!(!committed.is_empty(), "{target} has no seeds");
    let len = seeds::targets()[target];
    let mut rng = Rng::new(1);
    let seeded = (0..SEEDED_INPUTS / one_of(3)).map(|_| choices(&mut rng, len));
    for input in committed.into_iter().chain(seeded) {
        assert!(catch_unwind(|| check(&input)).is_ok(), "{target} fails on {}", hex::encode(&input));
    }
}

/// Half of the choices are 0, the ordinary case, so that an early error seldom hides the rest of the message.
fn choices(rng: &mut Rng, len: usize) -> Vec<u8> {
    (0..len).map(|_| if rng.one_in(2) { 0 } else { rng.byte() }).collect()
}
