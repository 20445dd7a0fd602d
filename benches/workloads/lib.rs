//! The operations that the benches measure. `benches/README.md` describes each workload.
//!
//! Each module covers one kind of message, read or written with this crate. [`floor`] does the same with code
//! that is written for one workload.
#![allow(clippy::len_without_is_empty, clippy::new_without_default, reason = "only the benchmarks use this crate")]

pub mod allocations;
pub mod checksum;
#[cfg(feature = "all")]
pub mod codecs;
pub mod consume;
#[cfg(feature = "speed")]
pub mod consume_compressed;
pub mod fetch;
pub mod floor;
pub mod member;
pub mod metadata;
pub mod offset_fetch;
pub mod produce;
pub mod records;
pub mod share_fetch;
pub mod timing;
pub mod workload;
#[cfg(feature = "zstd-decode")]
pub mod zstd_batches;

use workload::Workload;

/// Returns the workloads of messages and records, and `more`, sorted by name.
pub fn all(more: impl IntoIterator<Item = Workload>) -> Vec<Workload> {
    let mut all = share_fetch::workloads();
    all.extend(consume::workloads());
    all.extend(offset_fetch::workloads());
    all.extend(fetch::workloads());
    all.extend(produce::workloads());
    all.extend(metadata::workloads());
    all.extend(records::workloads());
    all.extend(checksum::workloads());
    all.extend(more);
    all.sort_by(|a, b| a.name.cmp(&b.name));
    all
}

/// Same as [`all`], with the codecs' workloads that the features select.
pub fn enabled() -> Vec<Workload> {
    let of_codecs: Vec<Vec<Workload>> = vec![
        #[cfg(feature = "all")]
        codecs::workloads(),
        #[cfg(feature = "zstd-decode")]
        zstd_batches::workloads(),
    ];
    all(of_codecs.into_iter().flatten())
}

/// Runs each workload for `callgrind`. Prints a line before each: name, way, length, checksum and allocations.
///
/// Runs each operation once before it is measured, so that one-time work is not counted.
pub fn run_for_callgrind(workloads: Vec<Workload>) {
    let only = std::env::var("ONLY").unwrap_or_default();
    for mut workload in workloads.into_iter().filter(|workload| workload.name.contains(&only)) {
        let (checksum, allocations) = (workload.checksum(), workload.allocations());
        println!("{}\t{}\t{}\t{checksum}\t{allocations}", workload.name, workload.way, workload.len());
        std::hint::black_box(workload.measured_operation());
    }
}
