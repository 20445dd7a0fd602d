//! Times ShareFetch, OffsetFetch and the CRCs, or all workloads with the feature `all`, and prints their allocations. Checks
//! that all ways return the same result and that this crate never allocates.

use criterion::{Criterion, Throughput, criterion_group, criterion_main};
use kafka_view::compression::Codec;
use std::collections::HashMap;
use std::time::Duration;
use workloads::workload::Workload;

/// The names and ways that run without the feature `all`.
const DEFAULT_WORKLOADS: &[(&str, &[&str])] = &[
    ("consume ShareFetch, 1 partition", &["ShareDelivery"]),
    ("read ShareFetch, 1 partition", &["acquired", "view"]),
    ("read ShareFetch, 100 partitions", &["acquired", "view"]),
    ("read OffsetFetch", &["committed_offsets", "view"]),
    ("write ShareFetch", &["value"]),
    ("write OffsetFetch", &["value"]),
    ("checksum, 300 B", &["hardware", "tables"]),
    ("checksum, 11 kB", &["hardware", "tables"]),
    ("legacy checksum, 11 kB", &["crc32"]),
];

fn selected() -> Vec<Workload> {
    let mut workloads = workloads::enabled();
    if !cfg!(feature = "all") {
        workloads.retain(|w| DEFAULT_WORKLOADS.iter().any(|(name, ways)| *name == w.name && ways.contains(&w.way)));
        let expected: usize = DEFAULT_WORKLOADS.iter().map(|(_, ways)| ways.len()).sum();
        assert_eq!(workloads.len(), expected, "a default workload is missing");
        #[cfg(feature = "zstd-decode")]
        workloads.extend(workloads::zstd_batches::workloads());
    }
    workloads
}

fn speed(c: &mut Criterion) {
    let mut checksums = HashMap::new();
    let mut summary = String::from("allocations per operation\n");
    for mut workload in selected() {
        let (name, way) = (workload.name.clone(), workload.way);
        let checksum = workload.checksum();
        let expected = *checksums.entry(name.clone()).or_insert(checksum);
        assert_eq!(checksum, expected, "{name} by {way} returns another result");
        // Only the features `zstd` and `native` need a heap, and some of the libraries that serve as the floor.
        let is_library = way == "floor" && ["compress snappy", "decompress gzip"].contains(&&*name);
        let is_native_gzip = cfg!(feature = "native") && name == "decompress gzip";
        let is_zstd_on_heap = Codec::Zstd.can_compress() && name.starts_with("decompress zstd");
        let may_allocate = ((is_zstd_on_heap || is_native_gzip) && way == "view") || is_library;
        let allocations = workload.allocations();
        assert_eq!(allocations > 0, may_allocate, "allocations of {name} by {way}");
        summary += &format!("{allocations:6}  {name}/{way}\n");

        let mut group = c.benchmark_group(&name);
        group.throughput(Throughput::Bytes(workload.len() as u64));
        group.bench_function(way, |b| b.iter(|| workload.measured_operation()));
        group.finish();
    }
    print!("{summary}");
}

criterion_group! {
    name = benches;
    config = Criterion::default().warm_up_time(Duration::from_millis(500)).measurement_time(Duration::from_secs(3));
    targets = speed
}
criterion_main!(benches);
