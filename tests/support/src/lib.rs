//! Code that the tests, benchmarks and fuzz targets of all packages share.
//!
//! Modules with dependencies beyond the library need a feature, so that a fuzz target builds quickly.

#[cfg(feature = "data")]
pub mod any_capture;
pub mod any_message;
pub mod boundaries;
#[cfg(feature = "data")]
pub mod by_view;
#[cfg(feature = "data")]
pub mod capture;
pub mod cases;
pub mod changes;
pub mod chunks;
pub mod codecs;
#[cfg(feature = "content")]
pub mod content;
#[cfg(feature = "data")]
pub mod declarations;
pub mod feeding;
pub mod java;
#[cfg(feature = "data")]
pub mod json;
pub mod ports;
#[cfg(feature = "data")]
pub mod records_size;
pub mod rng;
#[cfg(feature = "data")]
pub mod seeds;
pub mod servers;
pub mod signals;
pub mod small_heap;
pub mod streaming;
pub mod strict;
pub mod topic_ids;
pub mod tree;
#[cfg(feature = "values")]
pub mod values;
pub mod varints;
#[cfg(feature = "data")]
pub mod vectors;

/// The library with all messages, for its unit tests, which compile only some.
pub use kafka_view;

use std::path::{Path, PathBuf};

/// Resolves a path from the root of the repository.
pub fn project(path: impl AsRef<Path>) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(path)
}
