//! Fuzzes the heap-free zstd decoder beside libzstd, with an allocator that aborts.
#![no_main]

#[path = "../beside_libzstd.rs"]
mod beside_libzstd;
#[path = "../../../tests/no_alloc/guard.rs"]
mod guard;

use libfuzzer_sys::fuzz_target;

fuzz_target!(|data: &[u8]| beside_libzstd::check(data));
