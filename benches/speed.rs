//! Times ShareFetch, OffsetFetch and the CRCs, or all workloads with the feature `all`, and prints their allocations. Checks
//! that all ways return the same result and that this crate never allocates, not even on first use.

use criterion::{Criterion, Throughput, criterion_group, criterion_main};
use kafka_view::compression::Codec;
use std::collections::HashMap;
use std::time::Duration;
use workloads::workload::Workload;
use workloads::{allocations, consume_compressed};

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

/// Only the feature `zstd` can compress, and it selects the decoder on the heap. Any package in the build can turn it on.
const IS_ZSTD_ON_HEAP: bool = Codec::Zstd.can_compress();

fn selected() -> Vec<Workload> {
    let mut workloads = workloads::enabled();
    if !cfg!(feature = "all") {
        workloads.retain(|w| DEFAULT_WORKLOADS.iter().any(|(name, ways)| *name == w.name && ways.contains(&w.way)));
        let expected: usize = DEFAULT_WORKLOADS.iter().map(|(_, ways)| ways.len()).sum();
        assert_eq!(workloads.len(), expected, "a default workload is missing");
        #[cfg(feature = "zstd-decode")]
        workloads.extend(workloads::zstd_batches::workloads());
    }
    workloads.push(consume_compressed::lz4());
    if !IS_ZSTD_ON_HEAP {
        workloads.push(consume_compressed::zstd());
    }
    workloads
}

/// Whether the library needs a heap for this workload, which it does only with the features `zstd` and `native`.
fn needs_heap(name: &str, way: &str) -> bool {
    let is_native_gzip = cfg!(feature = "native") && name == "decompress gzip";
    let is_zstd_on_heap = IS_ZSTD_ON_HEAP && name.starts_with("decompress zstd");
    way == "view" && (is_native_gzip || is_zstd_on_heap)
}

fn speed(c: &mut Criterion) {
    assert_eq!(allocations::during(|| Box::new(0)), 1, "allocations are not counted");
    let mut checksums = HashMap::new();
    let mut summary = String::from("allocations in the first two operations\n");
    for mut workload in selected() {
        let (name, way) = (workload.name.clone(), workload.way);
        let on_first_use = workload.allocations();
        let allocations = on_first_use + workload.allocations();
        if way != "floor" {
            assert_eq!(allocations > 0, needs_heap(&name, way), "allocations of {name} by {way}");
        }
        let checksum = workload.checksum();
        let expected = *checksums.entry(name.clone()).or_insert(checksum);
        assert_eq!(checksum, expected, "{name} by {way} returns another result");
        summary += &format!("{allocations:6}  {name}/{way}\n");

        let mut group = c.benchmark_group(&name);
        group.throughput(Throughput::Bytes(workload.len() as u64));
        group.bench_function(way, |b| b.iter(|| workload.measured_operation()));
        group.finish();
    }
    print!("{summary}");
    if IS_ZSTD_ON_HEAP {
        println!("`ShareDelivery` on zstd is omitted, because the feature `zstd` selects the heap in this build.");
    }
}

criterion_group! {
    name = benches;
    config = Criterion::default().warm_up_time(Duration::from_millis(500)).measurement_time(Duration::from_secs(3));
    targets = speed
}
criterion_main!(benches);
