//! Every fuzz target has seeds. `fuzz/seeds` writes them to the folder `KAFKA_VIEW_SEEDS`, with a subfolder for each target.
//!
//! `records/compression.rs` writes more seeds for the codecs.

use std::collections::BTreeSet;
use std::path::PathBuf;
use test_support::seeds::{self, SAMPLED, UNSEEDED};

#[test]
fn every_target_has_seeds() {
    for target in SAMPLED {
        assert!(!seeds::samples(target).is_empty(), "{target} has no seeds");
    }
    let others = UNSEEDED.into_iter().chain(SAMPLED).map(String::from);
    let seeded: BTreeSet<_> = seeds::from_vectors().into_keys().chain(others).collect();
    assert_eq!(seeded, seeds::targets().into_keys().collect());
}

#[test]
#[ignore = "needs KAFKA_VIEW_SEEDS"]
fn write_seeds() {
    let corpus = PathBuf::from(std::env::var_os("KAFKA_VIEW_SEEDS").expect("fuzz/seeds should set KAFKA_VIEW_SEEDS"));
    for (target, seeds) in seeds::from_vectors() {
        let folder = corpus.join(target);
        std::fs::create_dir_all(&folder).unwrap();
        for (seed, number) in seeds.iter().zip(1..) {
            std::fs::write(folder.join(format!("seed-{number:05}")), seed).unwrap();
        }
    }
}
