//! Runs `ShareDelivery` on compressed batches. These workloads have no floor, so only `speed` measures them.

use super::consume::by_delivery;
use super::share_fetch::response;
use super::workload::Workload;
use super::{allocations, records};
use kafka_view::compression::Codec;
use kafka_view::messages::share_fetch::ShareFetchResponseView;
use kafka_view::{Decode, Records};

/// One batch of 100 records, which the library has compressed.
pub fn lz4() -> Workload {
    let record_count = 100;
    let plain = records::batch(record_count, 0);
    let batch = Records::from(&plain[..]).batches().next().unwrap().unwrap();
    let buf = vec![0; plain.len()].leak();
    let compressed = allocations::forbid(|| batch.compress(Codec::Lz4, buf)).unwrap();
    assert_eq!(compressed.codec(), Codec::Lz4, "the batch has not shrunk");
    let sum = allocations::forbid(|| records::every_record(Records::from(&plain[..]), records::verify_crc));
    consume("consume ShareFetch, lz4", &response(compressed.as_bytes(), 1, 1, 1), sum + record_count as u64)
}

/// A real broker's response, with 85 records from Java and 85 from librdkafka.
pub fn zstd() -> Workload {
    let frame = include_bytes!("../../tests/data/zstd/share-fetch-response.bin");
    let body = &frame[9..];
    let record_count = 2 * 85;
    let mut decompressor = records::decompressor();
    let sum: u64 = allocations::forbid(|| {
        let partitions = ShareFetchResponseView::decode(body, 1).unwrap().partitions().unwrap();
        partitions.map(|(_, partition)| records::by_reader(partition.records.unwrap(), decompressor.get_mut())).sum()
    });
    consume("consume ShareFetch, zstd", body, sum + record_count)
}

/// `speed` has no second way to compare with, so the operation checks its own result.
///
/// `expected` is the sum of the records' fields, plus the number of acknowledged offsets.
fn consume(name: &str, body: &[u8], expected: u64) -> Workload {
    let decompressor = records::decompressor();
    Workload::read(name, "ShareDelivery", body, move |bytes| {
        let result = by_delivery(bytes, &mut decompressor.borrow_mut());
        assert_eq!(result, expected, "the loop must deliver and acknowledge every record");
        result
    })
}
