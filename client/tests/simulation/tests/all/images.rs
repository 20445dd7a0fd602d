//! A sample of the inputs of the fuzz target `outbox`.

use client_simulation::image::{self, Outcome};
use std::collections::BTreeSet;
use test_support::cases::one_of;
use test_support::rng::Rng;

#[test]
fn any_image_opens_or_is_refused() {
    let run = |seed| {
        let outcome = std::panic::catch_unwind(|| image::run(&image::random_input(&mut Rng::new(seed))));
        outcome.unwrap_or_else(|_| panic!("the image of seed {seed} fails"))
    };
    let outcomes: BTreeSet<_> = (0..300 / one_of(4_u64)).map(run).collect();
    assert_eq!(outcomes, [Outcome::Refused, Outcome::Full, Outcome::Odd, Outcome::Sound].into());
}
