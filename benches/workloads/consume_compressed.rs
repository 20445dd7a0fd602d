//! Runs the README's loop on compressed batches. These workloads have no floor, so only `speed` measures them.

use super::consume::by_delivery;
use super::share_fetch::response;
use super::workload::Workload;
use super::{allocations, records};
use kafka_view::Records;
use kafka_view::compression::Codec;

/// One batch of 100 records, which the library has compressed.
pub fn lz4() -> Workload {
    let plain = records::batch(100, 0);
    let batch = Records::from(&plain[..]).batches().next().unwrap().unwrap();
    let buf = vec![0; plain.len()].leak();
    let compressed = allocations::forbid(|| batch.compress(Codec::Lz4, buf)).unwrap();
    assert_eq!(compressed.codec(), Codec::Lz4, "the batch has not shrunk");
    consume("consume ShareFetch, lz4", &response(compressed.as_bytes(), 1, 1, 1))
}

/// A real broker's response, with 85 records from Java and 85 from librdkafka.
pub fn zstd() -> Workload {
    let frame = include_bytes!("../../tests/data/zstd/share-fetch-response.bin");
    consume("consume ShareFetch, zstd", &frame[9..])
}

fn consume(name: &str, body: &[u8]) -> Workload {
    let decompressor = records::decompressor();
    Workload::read(name, "ShareDelivery", body, move |bytes| by_delivery(bytes, &mut decompressor.borrow_mut()))
}
