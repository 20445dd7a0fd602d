//! Reads and writes a ProduceRequest with a finished batch of 100 records for each of 10 partitions.

use super::workload::{Workload, encoded, leak};
use super::{floor, records};
use kafka_view::messages::produce::{PartitionProduceData, ProduceRequest, ProduceRequestView, TopicProduceData};
use kafka_view::{Decode, Encode};
use std::sync::LazyLock;

pub const VERSION: i16 = 12;
const TOPIC: &str = "readings";
pub const PARTITIONS: i32 = 10;

pub fn workloads() -> Vec<Workload> {
    let value = request();
    let bytes = encoded(&value, VERSION);
    let batches = leak((0..PARTITIONS).map(batch));
    vec![
        Workload::read("read Produce", "view", &bytes, by_view),
        Workload::read("read Produce", "floor", &bytes, floor::read_produce),
        Workload::write("write Produce", "value", bytes.len(), move |buf| value.encode(VERSION, buf).unwrap()),
        Workload::write("write Produce", "floor", bytes.len(), |buf| floor::write_produce(TOPIC, batches, buf)),
    ]
}

pub fn request() -> ProduceRequest<'static> {
    request_of(PARTITIONS, batch)
}

/// Returns the batch of a partition.
pub type BatchOf = fn(i32) -> &'static [u8];

pub fn request_of(partitions: i32, batch: BatchOf) -> ProduceRequest<'static> {
    let partition = |index| PartitionProduceData { index, records: Some(batch(index).into()), ..Default::default() };
    let partition_data = leak((0..partitions).map(partition)).into();
    ProduceRequest::new(leak([TopicProduceData { name: TOPIC.into(), partition_data, ..Default::default() }]))
}

/// The batch of a partition. All ways copy it from the same address.
pub fn batch(partition: i32) -> &'static [u8] {
    static BATCHES: LazyLock<Vec<Vec<u8>>> = LazyLock::new(|| vec![records::batch(100, 0); PARTITIONS as usize]);
    &BATCHES[partition as usize]
}

/// Same as [`batch`], with one record, and the same for all partitions.
pub fn one_record(_partition: i32) -> &'static [u8] {
    static BATCH: LazyLock<Vec<u8>> = LazyLock::new(|| records::batch(1, 0));
    &BATCH
}

/// Sums up the index and the records of every partition.
fn by_view(bytes: &[u8]) -> u64 {
    let mut sum = 0u64;
    for topic in ProduceRequestView::decode(bytes, VERSION).unwrap().topic_data {
        for partition in topic.partition_data {
            sum += partition.index as u64 + records::every_record(partition.records.unwrap(), records::verify_crc);
        }
    }
    sum
}
