//! Checks the model's throttled ShareFetch responses against those that Kafka has sent.

use client_simulation::World;
use client_simulation::model::{Cluster, Connection, Fault, Served, Topic};
use client_simulation::writer::Writer;
use kafka_view::compression::Codec;
use kafka_view::messages::share_fetch::{FetchPartition, FetchTopic, ShareFetchRequest, ShareFetchResponseView};
use kafka_view::share::Acknowledgements;
use kafka_view::{ApiKey, Decode, frame};

#[test]
fn the_model_throttles_a_share_fetch_as_kafka_does() {
    for (release, version) in [("4.1.1", 1), ("4.4.0", 2)] {
        for (outcome, acknowledged) in [("none", None), ("accepted", Some(0)), ("refused", Some(1))] {
            let path = test_support::project(format!("tests/data/throttled/{release}-{outcome}.bin"));
            let recorded = std::fs::read(path).unwrap();
            let recorded = ShareFetchResponseView::decode(&recorded, version).unwrap();

            let mut world = World::new(0, 1);
            world.cluster.create(Topic::new("t", 1));
            let mut writer = Writer::new(Codec::None);
            (0..3).for_each(|_| writer.write(&mut world, 0, 1));
            let cluster = &mut world.cluster;
            cluster.partitions[0].share.lock_ms = 30_000;
            cluster
                .faults
                .script(ApiKey::SHARE_FETCH, [Fault::None, Fault::ThrottleAndDrop(recorded.throttle_time_ms)]);
            let mut connection = Connection::new(0, 0, 0);
            fetch(cluster, &mut connection, version, 0, None);
            cluster.partitions[0].share.acquire("rival", 1, 0).unwrap();
            let modeled = fetch(cluster, &mut connection, version, 1, acknowledged);
            let (_, modeled) = frame::decode_response::<ShareFetchRequest>(&modeled, version).unwrap();

            assert_eq!(describe(&modeled), describe(&recorded), "{release}, {outcome}");
            assert!(cluster.partitions[0].share.acquired.contains(&(2, 1)), "the dropped record was acquired");
        }
    }
}

/// Asks for one record, and returns the response without its length.
fn fetch(cluster: &mut Cluster, connection: &mut Connection, version: i16, epoch: i32, accept: Option<i64>) -> Vec<u8> {
    let mut acks = Acknowledgements::<1>::new();
    accept.into_iter().for_each(|offset| acks.accept(offset).unwrap());
    let partitions = [FetchPartition::new(0, &acks)];
    let topics = [FetchTopic::new(cluster.partitions[0].topic_id, &partitions)];
    let request = ShareFetchRequest { max_records: 1, ..ShareFetchRequest::new("group", "member", epoch, &topics) };
    frame::append_request(&request, version, epoch, None, &mut connection.input).unwrap();
    assert!(matches!(connection.serve(cluster), Served::BusyUntil(0)));
    let Served::Response(response, _) = connection.serve(cluster) else { panic!("no response") };
    response[frame::PREFIX..].to_vec()
}

/// All fields but the topic IDs and the texts of errors.
fn describe(response: &ShareFetchResponseView<'_>) -> String {
    let mut response = *response;
    let topics = std::mem::take(&mut response.responses);
    let partitions = Vec::from_iter(topics.iter().flat_map(|topic| topic.partitions).map(|mut partition| {
        partition.acknowledge_error_message = None;
        partition
    }));
    format!("{response:?} with {} topics: {partitions:?}", topics.len())
}
