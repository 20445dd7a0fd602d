//! Decompresses the zstd batches of real producers into a buffer. The floor is libzstd, which also creates its state each time.

use crate::workload::Workload;
use kafka_view::compression::{Codec, decompress};
use kafka_view::records::HEADER_LEN;
use test_support::content::zstd_batch;

/// The name of each workload, and of its batch.
const BATCHES: [(&str, &str); 5] = [
    ("decompress zstd, one record from Java", "java-one"),
    ("decompress zstd, 15 kB from Java", "java-16k"),
    ("decompress zstd, 99 kB from Java", "java-busy"),
    ("decompress zstd, 393 kB from librdkafka", "librdkafka-busy"),
    ("decompress zstd, 889 kB from franz-go", "franz-busy"),
];

pub fn workloads() -> Vec<Workload> {
    let mut workloads = Vec::new();
    for (name, batch) in BATCHES {
        let payload = &zstd_batch(batch)[HEADER_LEN..];
        let len = zstd::decode_all(payload).unwrap().len();
        workloads.push(Workload::transform(name, "view", payload, len, |bytes, out| {
            decompress(Codec::Zstd, bytes, out).unwrap().len() as u64
        }));
        workloads.push(Workload::transform(name, "floor", payload, len, |bytes, out| {
            zstd::bulk::decompress_to_buffer(bytes, out).unwrap() as u64
        }));
    }
    workloads
}
