//! Tests the feature `zstd-decode` in a build without `zstd`, where the caller's memory is the window.

#[path = "../../fuzz/heap-free/beside_libzstd.rs"]
mod beside_libzstd;
#[path = "../no_alloc/guard.rs"]
mod guard;
mod memory;
mod readers;
#[path = "../../examples/share_fetch/src/work.rs"]
mod readme;
#[path = "../records/zstd_blocks.rs"]
mod zstd_blocks;

use kafka_view::compression::{Codec, CompressError, compress};
use kafka_view::records::HEADER_LEN;
use test_support::cases::one_of;
use test_support::content::ZSTD_BATCHES;
use test_support::rng::Rng;

#[test]
fn this_build_only_decompresses() {
    assert!(Codec::Zstd.can_decompress());
    assert!(!Codec::Zstd.can_compress(), "another package has turned on `zstd`, so build this one alone");
    assert_eq!(compress(Codec::Zstd, b"x", &mut [0; 100]), Err(CompressError::Unavailable(Codec::Zstd)));
}

#[test]
fn the_fuzz_target_accepts_damaged_batches_and_random_recipes() {
    let mut rng = Rng::new(1);
    for (_, batch) in ZSTD_BATCHES.iter().filter(|(_, batch)| batch.len() < 3000) {
        for _ in 0..2000 / one_of(20) {
            let mut payload = batch[HEADER_LEN..].to_vec();
            let at = rng.below(payload.len());
            payload[at] ^= 1 << rng.below(8);
            beside_libzstd::check(&payload);
            beside_libzstd::check(&rng.bytes(at));
        }
    }
}
