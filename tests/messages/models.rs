//! ShareFetch, OffsetFetch and the relay agree with the models of their fuzz targets, on the committed seeds and on seeded inputs.

use kafka_view_fuzz_models::{offset_fetch, relay, share_fetch};
use std::panic::catch_unwind;
use test_support::cases::one_of;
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

#[test]
fn the_relay_agrees_with_the_views_on_whole_frames() {
    let mut rng = Rng::new(1);
    let (mut streamed, mut missed, mut waits) = (0, 0, 0);
    for _ in 0..1500 / one_of(4) {
        let input = choices(&mut rng, 1000);
        let coverage = catch_unwind(|| relay::check(&input));
        let coverage = coverage.unwrap_or_else(|_| panic!("relay fails on {}", hex::encode(&input)));
        streamed += coverage.streamed;
        missed += coverage.missed;
        waits += coverage.waits;
    }
    assert!(
        streamed > 300 / one_of(5) && missed > 100 / one_of(5) && waits > 100 / one_of(5),
        "{streamed} {missed} {waits}"
    );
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
