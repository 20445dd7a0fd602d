//! Opens arbitrary images of an outbox. `client/tests/simulation/src/image.rs` describes the input and the checks.
#![no_main]

use libfuzzer_sys::fuzz_target;

fuzz_target!(|data: &[u8]| {
    client_simulation::image::run(data);
});
