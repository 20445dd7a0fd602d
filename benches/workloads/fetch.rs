//! Reads a FetchResponse with 100 records in each of 10 partitions.

use super::workload::{Workload, encoded, leak};
use super::{floor, records};
use kafka_view::messages::fetch::{
    FetchResponse, FetchResponseView, FetchableTopicResponse, PartitionData, PartitionDataView,
};
use kafka_view::records::ReadCommitted;
use kafka_view::{Decode, Uuid};

pub const VERSION: i16 = 17;

pub fn workloads() -> Vec<Workload> {
    let bytes = response();
    let decompressor = records::decompressor();
    vec![
        Workload::read("read Fetch", "view", &bytes, |bytes| {
            every_partition(bytes, |partition| records::every_record(partition.records.unwrap(), records::verify_crc))
        }),
        Workload::read("read Fetch", "ReadCommitted", &bytes, |bytes| every_partition(bytes, committed_records)),
        Workload::read("read Fetch", "RecordReader", &bytes, move |bytes| {
            every_partition(bytes, |partition| {
                records::by_reader(partition.records.unwrap(), &mut decompressor.borrow_mut())
            })
        }),
        Workload::read("read Fetch", "floor", &bytes, floor::read_fetch),
    ]
}

pub fn response() -> Vec<u8> {
    let batch = leak(records::batch(100, 0));
    let partitions = leak((0..10).map(|partition_index| PartitionData {
        partition_index,
        high_watermark: 100,
        records: Some(batch.into()),
        ..Default::default()
    }));
    let topics =
        [FetchableTopicResponse { topic_id: Uuid([1; 16]), partitions: partitions.into(), ..Default::default() }];
    encoded(&FetchResponse { responses: (&topics).into(), ..Default::default() }, VERSION)
}

/// Sums up the index, error code, high watermark and records of every partition.
fn every_partition(bytes: &[u8], of_records: impl Fn(&PartitionDataView<'_>) -> u64) -> u64 {
    let mut sum = 0u64;
    for topic in FetchResponseView::decode(bytes, VERSION).unwrap().responses {
        for partition in topic.partitions {
            sum += partition.partition_index as u64 + partition.error_code.0 as u64 + partition.high_watermark as u64;
            sum += of_records(&partition);
        }
    }
    sum
}

fn committed_records(partition: &PartitionDataView<'_>) -> u64 {
    let mut sum = 0u64;
    let mut table = [0; 16];
    let mut filter = ReadCommitted::new(partition.aborted_transactions.unwrap_or_default(), &mut table).unwrap();
    for batch in partition.records.unwrap().batches() {
        let batch = batch.unwrap();
        if filter.admits(&batch).unwrap() {
            for record in batch.records().unwrap() {
                sum += records::of_record(&record.unwrap());
            }
        }
    }
    sum
}
