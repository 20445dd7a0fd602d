//! Fuzzes the relay: on random chunks, it agrees with the views on whole frames. See `models/src/relay.rs`.
#![no_main]

use kafka_view_fuzz_models::{mutate_choices, relay};
use libfuzzer_sys::{fuzz_mutator, fuzz_target, fuzzer_mutate};

fuzz_target!(|data: &[u8]| {
    relay::check(data);
});

fuzz_mutator!(|data: &mut [u8], size: usize, max_size: usize, seed: u32| {
    mutate_choices(data, size, max_size, seed, fuzzer_mutate)
});
