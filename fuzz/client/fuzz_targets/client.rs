//! Plays the broker for the client. `client/tests/simulation/src/schedule/hostile.rs` describes the input and the checks.
#![no_main]

use libfuzzer_sys::fuzz_target;

fuzz_target!(|data: &[u8]| client_simulation::schedule::hostile::run(data));
