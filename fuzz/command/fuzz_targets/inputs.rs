//! Fuzzes pasted text and index files.
#![no_main]

use libfuzzer_sys::fuzz_target;

fuzz_target!(|data: &[u8]| {
    let folder = std::env::temp_dir().join(format!("kafka-view-fuzz-{}", std::process::id()));
    command_support::inputs::check(data, &folder);
});
