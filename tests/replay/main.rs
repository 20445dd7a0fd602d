//! Runs the fuzz targets on their seeds, without libFuzzer.
//!
//! The targets are modules of this one program, so they share the build of the other tests. This crate stands in for the
//! crates that they import, and its `fuzz_target!` makes a test.
#![allow(unused_attributes, reason = "each target says `no_main`")]

extern crate self as kafka_view_fuzz;
#[cfg(feature = "programs")]
extern crate self as kafka_view_fuzz_command;
extern crate self as kafka_view_fuzz_models;
extern crate self as libfuzzer_sys;

#[cfg(feature = "programs")]
#[path = "../../fuzz/command/src/lib.rs"]
mod command_shared;
#[allow(unused_imports, reason = "what it re-exports from `models` is already in this crate")]
#[path = "../../fuzz/src/lib.rs"]
mod library_shared;
#[path = "../../fuzz/models/src/lib.rs"]
mod models;

#[path = "../../fuzz/fuzz_targets"]
mod library {
    mod answer;
    mod builder;
    mod chunks;
    mod chunks_records;
    mod committed;
    mod compress;
    mod debug;
    mod decode;
    mod edit;
    mod framed;
    mod frames;
    mod gzip;
    mod headers;
    mod in_flight;
    mod lz4;
    mod offset_fetch;
    mod reader;
    mod records;
    mod reencode;
    mod relay;
    mod rewrite;
    mod share_fetch;
    mod snappy;
    mod storage;
    mod strict;
    mod text;
    mod varints;
    mod zstd;
}

#[cfg(feature = "programs")]
#[path = "../../fuzz/command/fuzz_targets"]
mod command {
    mod capture;
    mod conversation;
    mod explain;
    mod inputs;
    mod json;
    mod json_text;
    mod lines;
    mod segment;
}

#[cfg(feature = "programs")]
#[path = "../../fuzz/client/fuzz_targets"]
mod clients {
    mod client;
    mod outbox;
}

#[cfg(feature = "programs")]
#[path = "../../fuzz/gateway/fuzz_targets/gateway.rs"]
mod gateway;

#[cfg(feature = "programs")]
use command_shared::*;
pub use library_shared::*;
pub use models::*;
use std::collections::BTreeMap;
use std::panic::catch_unwind;
use std::sync::LazyLock;
use test_support::cases::one_of;
use test_support::rng::Rng;
use test_support::seeds::{self, SAMPLED, UNSEEDED};

/// Whether a target could use its input.
#[derive(PartialEq)]
pub enum Corpus {
    Keep,
    Reject,
}

impl From<()> for Corpus {
    fn from((): ()) -> Self {
        Corpus::Keep
    }
}

macro_rules! fuzz_target {
    ($target:expr) => {
        fn run_target(data: &[u8]) -> crate::Corpus {
            let target = $target;
            crate::Corpus::from(target(data))
        }

        #[test]
        fn accepts_its_seeds() {
            crate::replay(module_path!(), run_target);
        }
    };
}
use fuzz_target;

macro_rules! fuzz_mutator {
    ($mutator:expr) => {
        #[test]
        fn accepts_most_of_its_mutants() {
            crate::replay_mutants(run_target, $mutator);
        }
    };
}
use fuzz_mutator;

/// Changes the last byte, or adds the first one.
fn fuzzer_mutate(data: &mut [u8], size: usize, _max_size: usize) -> usize {
    let last = size.saturating_sub(1);
    data[last] = data[last].wrapping_add(1);
    last + 1
}

fn replay_mutants(target: fn(&[u8]) -> Corpus, mutator: fn(&mut [u8], usize, usize, u32) -> usize) {
    const MAX_SIZE: usize = 1500;
    let mut data = [0; MAX_SIZE];
    let mut size = 0;
    let mut kept = 0;
    for seed in 0..1000 {
        size = mutator(&mut data, size, MAX_SIZE, seed);
        kept += usize::from(target(&data[..size]) == Corpus::Keep);
    }
    assert!(kept > 800, "only {kept} of 1000 mutants were valid");
}

fn replay(module: &str, target: fn(&[u8]) -> Corpus) {
    let name = module.rsplit("::").next().unwrap();
    let seeds = seeds_of(name);
    let mut kept = 0;
    for seed in seeds.iter().step_by(one_of(seeds.len().div_ceil(50))) {
        let verdict = catch_unwind(|| target(seed)).unwrap_or_else(|_| panic!("{name} fails on {}", hex::encode(seed)));
        kept += usize::from(verdict == Corpus::Keep);
    }
    assert!(kept > 0, "{name} has rejected all of its seeds");
}

fn seeds_of(target: &str) -> Vec<Vec<u8>> {
    static FROM_VECTORS: LazyLock<BTreeMap<String, Vec<Vec<u8>>>> = LazyLock::new(seeds::from_vectors);
    if SAMPLED.contains(&target) {
        return seeds::samples(target);
    }
    if UNSEEDED.contains(&target) {
        let max_len = seeds::targets()[target];
        let mut rng = Rng::new(1);
        return (1..=100).map(|percent| rng.bytes(max_len * percent / 100)).collect();
    }
    FROM_VECTORS[target].clone()
}

/// `peer` is left to the fuzzer, because it needs another project's codec. `tests/heap-free` runs `zstd_decode`.
#[test]
fn every_target_is_a_module() {
    let mut missing = seeds::targets();
    missing.retain(|name, _| !include_str!("main.rs").contains(&format!("mod {name};")));
    assert_eq!(Vec::from_iter(missing.keys()), ["peer", "zstd_decode"]);
}
