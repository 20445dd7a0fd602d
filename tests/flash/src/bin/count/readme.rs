//! Runs the example's `work` from its source.

#[path = "../../../../../examples/share_fetch/src/work.rs"]
mod example;

use core::hint::black_box;
use kafka_view::records::crc32c;
use kafka_view::share::{AcknowledgeType, AcquiredRecord};
use kafka_view::{compression::Decompressor, frame};

/// Reads the same fields as the baseline, and returns the number of accepted offsets.
#[inline(never)]
pub fn accept_all(response: &[u8], decompressor: &mut Decompressor<'_>) -> usize {
    accept(response, decompressor, |record| {
        black_box((record.offset, record.timestamp, record.key, record.value, record.headers.len()));
    })
}

/// Checks the records in the README's response from a real broker, and returns the number of accepted offsets.
#[inline(never)]
pub fn read_recording(decompressor: &mut Decompressor<'_>) -> usize {
    let received = include_bytes!("../../../../../examples/data/share-fetch-response.bin");
    let mut first_values = [None, Some(&b"value number 5"[..]), Some(b"value number 7")].into_iter();
    let mut offsets = 0..8;
    let accepted = accept(black_box(&received[frame::PREFIX..]), decompressor, |record| {
        assert!(offsets.next() == Some(record.offset) && record.delivery_count == 1);
        assert!(first_values.next().is_none_or(|value| value == record.value));
    });
    assert!(offsets.is_empty());
    accepted
}

/// The same for a real broker's response with zstd batches from Java and librdkafka.
#[inline(never)]
pub fn read_zstd_recording(decompressor: &mut Decompressor<'_>) -> usize {
    /// The sum of the CRC-32C of each value that was given to the producers.
    const EXPECTED_SUM: u64 = 304_998_276_978;
    let received = include_bytes!("../../../../data/zstd/share-fetch-response.bin");
    let mut sum = 0;
    let accepted = accept(black_box(&received[frame::PREFIX..]), decompressor, |record| {
        sum += u64::from(crc32c(record.value.unwrap_or_default()));
    });
    assert!(sum == EXPECTED_SUM);
    accepted
}

fn accept(response: &[u8], decompressor: &mut Decompressor<'_>, mut read: impl FnMut(&AcquiredRecord<'_>)) -> usize {
    let mut accepted = 0;
    let process = |record: &AcquiredRecord<'_>| {
        read(record);
        AcknowledgeType::ACCEPT
    };
    let report = |_, _, error| panic!("{error}");
    let result = example::work(response, 1, decompressor, process, report, |topic| {
        for partition in topic.partitions.iter() {
            for batch in partition.acknowledgement_batches.iter() {
                assert!(batch.acknowledge_types.iter().eq([AcknowledgeType::ACCEPT.0]));
                accepted += (batch.last_offset - batch.first_offset + 1) as usize;
            }
        }
    });
    assert!(result.is_ok());
    accepted
}
