//! Writes Produce requests with the check for repeated partitions. The floor is the same request as `UncheckedPartitions`.

use kafka_view::messages::produce::{PartitionProduceData, ProduceRequest, ProduceRequestView, TopicProduceData};
use kafka_view::{Decode, Encode, UncheckedPartitions};
use std::collections::HashSet;
use std::hash::{BuildHasherDefault, DefaultHasher};
use workloads::produce::{VERSION, one_record, request_of};
use workloads::workload::{Workload, encoded, leak};

pub fn workloads() -> Vec<Workload> {
    let in_hash_order = HashSet::<i32, BuildHasherDefault<DefaultHasher>>::from_iter(0..1000);
    let requests = [
        ("1 partition", request_of(1, one_record)),
        ("1,000 ascending partitions", request(1, 0..1000)),
        ("1,000 partitions in hash order", request(1, in_hash_order)),
        ("100 topics of 10 partitions", request(100, 0..10)),
        ("1,000 topics", request(1000, 0..1)),
        ("100 merged topics", merged(request(100, 0..10))),
    ];
    let ways = |(shape, request): (&str, ProduceRequest<'static>)| {
        let name = format!("check Produce, {shape}");
        let len = encoded(&request, VERSION).len();
        [
            Workload::write(&name, "value", len, move |buf| request.encode(VERSION, buf).unwrap()),
            Workload::write(&name, "floor", len, move |buf| {
                UncheckedPartitions(&request).encode(VERSION, buf).unwrap()
            }),
        ]
    };
    requests.into_iter().flat_map(ways).collect()
}

/// A request with one record for each of these partitions in each topic.
fn request(topics: usize, indexes: impl IntoIterator<Item = i32>) -> ProduceRequest<'static> {
    let partition =
        |index| PartitionProduceData { index, records: Some(one_record(index).into()), ..Default::default() };
    let partition_data = leak(indexes.into_iter().map(partition)).into();
    let topic = |number| {
        let name: &str = format!("readings-{number}").leak();
        TopicProduceData { name: name.into(), partition_data, ..Default::default() }
    };
    ProduceRequest::new(leak((0..topics).map(topic)))
}

/// The same request, with the topics of a view in a slice.
fn merged(request: ProduceRequest<'_>) -> ProduceRequest<'static> {
    let view = ProduceRequestView::decode(encoded(&request, VERSION).leak(), VERSION).unwrap();
    ProduceRequest::new(leak(view.topic_data.iter().map(TopicProduceData::from)))
}
