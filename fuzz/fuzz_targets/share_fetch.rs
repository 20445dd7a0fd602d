//! Fuzzes ShareFetch: the library agrees with the naive model in `models/src/share_fetch.rs`.
#![no_main]

use kafka_view_fuzz_models::{mutate_choices, share_fetch};
use libfuzzer_sys::{Corpus, fuzz_mutator, fuzz_target, fuzzer_mutate};
use std::cell::Cell;

fuzz_target!(|data: &[u8]| -> Corpus { share_fetch::check(data).map_or(Corpus::Keep, ration_large_bodies) });

fuzz_mutator!(|data: &mut [u8], size: usize, max_size: usize, seed: u32| {
    mutate_choices(data, size, max_size, seed, fuzzer_mutate)
});

/// Admits a large body to the corpus only while such bodies are rare among the recent executions.
///
/// Each one is slow and reaches new loop counts, so they would otherwise fill the corpus and take most of the time.
fn ration_large_bodies(len: usize) -> Corpus {
    const LARGE: usize = 2000;
    const SMALL_PER_LARGE: i64 = 100;
    const MAX_CREDIT: i64 = 10 * SMALL_PER_LARGE;
    // The initial credit admits the large seeds.
    thread_local! { static CREDIT: Cell<i64> = const { Cell::new(MAX_CREDIT) } }
    let is_large = len >= LARGE;
    let change = if is_large { -SMALL_PER_LARGE } else { 1 };
    let credit = (CREDIT.get() + change).clamp(-MAX_CREDIT, MAX_CREDIT);
    CREDIT.set(credit);
    if is_large && credit < 0 { Corpus::Reject } else { Corpus::Keep }
}
