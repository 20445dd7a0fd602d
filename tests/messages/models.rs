//! ShareFetch and OffsetFetch agree with the naive models of their fuzz targets, on the committed seeds and on seeded inputs.

use kafka_view_fuzz_models::{offset_fetch, share_fetch};
use std::panic::catch_unwind;
use test_support::rng::Rng;
use test_support::seeds;

const SEEDED_INPUTS: usize = 5000;

#[test]
fn share_fetch_agrees_with_its_model() {
    check_inputs("share_fetch", share_fetch::check);
}

#[test]
fn offset_fetch_agrees_with_its_model() {
    check_inputs("offset_fetch", offset_fetch::check);
}

fn check_inputs<T>(target: &str, check: fn(&[u8]) -> T) {
    let committed = seeds::samples(target);
    assert!(!committed.is_empty(), "{target} has no seeds");
    let len = seeds::targets()[target];
    let mut rng = Rng::new(1);
    let seeded = (0..SEEDED_INPUTS).map(|_| choices(&mut rng, len));
    for input in committed.into_iter().chain(seeded) {
        assert!(catch_unwind(|| check(&input)).is_ok(), "{target} fails on {}", hex::encode(&input));
    }
}

/// Half of the choices are 0, the ordinary case, so that an early error seldom hides the rest of the message.
fn choices(rng: &mut Rng, len: usize) -> Vec<u8> {
    (0..len).map(|_| if rng.one_in(2) { 0 } else { rng.byte() }).collect()
}
