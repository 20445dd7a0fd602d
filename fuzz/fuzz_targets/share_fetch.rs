//! Fuzzes ShareFetch: the library agrees with the naive model in `models/src/share_fetch.rs`.
#![no_main]

use kafka_view_fuzz_models::{mutate_choices, share_fetch};
use libfuzzer_sys::{Corpus, fuzz_mutator, fuzz_target};

fuzz_target!(|data: &[u8]| -> Corpus { share_fetch::check(data) });

fuzz_mutator!(|data: &mut [u8], size: usize, max_size: usize, seed: u32| {
    mutate_choices(data, size, max_size, seed)
});
