//! Fuzzes OffsetFetch: the library agrees with the naive model in `models/src/offset_fetch.rs`.
#![no_main]

use kafka_view_fuzz_models::{mutate_choices, offset_fetch};
use libfuzzer_sys::{fuzz_mutator, fuzz_target, fuzzer_mutate};

fuzz_target!(|data: &[u8]| offset_fetch::check(data));

fuzz_mutator!(|data: &mut [u8], size: usize, max_size: usize, seed: u32| {
    mutate_choices(data, size, max_size, seed, fuzzer_mutate)
});
