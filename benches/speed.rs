//! Measures the time of every workload. Checks that all ways return the same result and that this crate never
//! allocates.

use criterion::{Criterion, Throughput, criterion_group, criterion_main};
use std::collections::HashMap;
use workloads::codecs;

fn speed(c: &mut Criterion) {
    let mut checksums = HashMap::new();
    for mut workload in workloads::all(codecs::workloads()) {
        let (name, way) = (workload.name.clone(), workload.way);
        let checksum = workload.checksum();
        let expected = *checksums.entry(name.clone()).or_insert(checksum);
        assert_eq!(checksum, expected, "{name} by {way} returns another result");
        // Only the zstd decoder needs a heap, and some of the libraries that serve as the floor.
        let is_library = way == "floor" && ["compress snappy", "decompress gzip"].contains(&&*name);
        let may_allocate = (name == "decompress zstd" && way == "view") || is_library;
        assert_eq!(workload.allocations() > 0, may_allocate, "allocations of {name} by {way}");

        let mut group = c.benchmark_group(&name);
        group.throughput(Throughput::Bytes(workload.len() as u64));
        group.bench_function(way, |b| b.iter(|| workload.measured_operation()));
        group.finish();
    }
}

criterion_group!(benches, speed);
criterion_main!(benches);
