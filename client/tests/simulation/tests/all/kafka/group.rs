//! Consumer groups (KIP-848).

mod crew;

mod members {
    use super::super::setup::{Listener::*, *};
    use super::crew::{Crew, Kind, Order, PARTITIONS};
    use std::collections::BTreeMap;

    #[test]
    #[ignore = "needs Kafka 4: tests/kafka/run client"]
    fn clean_rebalances_repeat_nothing_and_kafkas_tool_shows_the_members_and_the_lag() {
        let mut crew = Crew::new("clean");
        let first = crew.join(Kind::Host);
        let second = crew.join(Kind::Device);
        crew.join(Kind::Host);
        crew.leave(first);
        crew.join(Kind::Device);
        crew.leave(second);
        crew.drain();
        assert_eq!(crew.repeats(), 0);

        crew.order_all(Order::Rest);
        let mut producer = producer(tcp(), config(Plain), |_| ());
        send(&mut producer, crew.topic, 0..77);
        producer.flush().unwrap();
        let rows = crew.describe();
        assert_eq!(rows.iter().map(|row| row.lag).sum::<i64>(), 77);
        assert_eq!(BTreeMap::from_iter(rows.into_iter().map(|row| (row.partition, row.member))), crew.owners());
    }

    mod restart {
        use super::*;
        use test_support::java::cluster;

        #[test]
        #[ignore = "needs Kafka 4: tests/kafka/run client"]
        fn no_record_is_missed_beside_other_clients_while_members_crash_and_the_coordinator_moves() {
            let mut crew = Crew::new("mixed");
            let [host, java, go, librdkafka, _] =
                [Kind::Host, Kind::Java, Kind::FranzGo, Kind::Librdkafka, Kind::Device].map(|kind| crew.join(kind));
            assert_eq!(crew.member_count(), 5);
            crew.leave(go);
            crew.crash(librdkafka);

            let (port, coordinator) = (port().to_string(), crew.coordinator());
            crew.meanwhile(|| cluster(&["kill", &port, &coordinator.to_string()]));
            crew.crash(host);
            let go = crew.join(Kind::FranzGo);
            assert_ne!(crew.coordinator(), coordinator);
            crew.meanwhile(|| cluster(&["restart", &port, &coordinator.to_string()]));

            let [librdkafka, _] = [Kind::Librdkafka, Kind::Host].map(|kind| crew.join(kind));
            crew.crash(go);
            crew.leave(librdkafka);
            crew.crash(java);
            let java = crew.join(Kind::Java);
            crew.leave(java);
            crew.drain();
            println!("{} records were repeated", crew.repeats());
            assert_eq!(
                BTreeMap::from_iter(crew.describe().into_iter().map(|row| (row.partition, row.member))),
                crew.owners()
            );
        }

        #[test]
        #[ignore = "needs Kafka 4: tests/kafka/run client"]
        fn concurrent_jobs_miss_no_record_beside_other_clients_through_long_jobs_and_crashes() {
            let mut crew = Crew::new("mixed-jobs");

            // Every partition has a long job, so the new member has to wait for some of them.
            let first = crew.join(Kind::Jobs);
            let long_jobs = crew.start_long_jobs(first, PARTITIONS as usize);
            let java = crew.join(Kind::Java);
            let second = crew.join(Kind::Jobs);
            crew.leave(first);
            crew.audit();
            assert!(long_jobs.iter().all(|number| crew.count_of(*number) == 1));
            assert_eq!(crew.repeats(), 0);

            let [go, librdkafka, third] = [Kind::FranzGo, Kind::Librdkafka, Kind::Jobs].map(|kind| crew.join(kind));
            assert_eq!(crew.member_count(), 5);
            crew.leave(go);
            crew.crash(librdkafka);

            let (port, coordinator) = (port().to_string(), crew.coordinator());
            crew.meanwhile(|| cluster(&["kill", &port, &coordinator.to_string()]));
            crew.crash(second);
            let go = crew.join(Kind::FranzGo);
            assert_ne!(crew.coordinator(), coordinator);
            crew.meanwhile(|| cluster(&["restart", &port, &coordinator.to_string()]));

            // This member crashes during a long job, after several commits that have to leave out the job's record.
            crew.start_long_jobs(third, 1);
            crew.meanwhile(|| std::thread::sleep(std::time::Duration::from_secs(10)));
            crew.crash(third);
            crew.join(Kind::Jobs);
            crew.crash(go);
            crew.crash(java);
            crew.audit();
            println!("{} records were repeated", crew.repeats());
        }
    }
}

mod old_broker {
    use super::super::setup::{Listener::*, *};
    use client_simulation::model::Topic;
    use kafka_view_client::blocking::GroupConsumer;
    use kafka_view_client::group::{GroupConfig, Memory};

    #[test]
    #[ignore = "needs Kafka 3.9: KAFKA_VERSION=3.9 tests/kafka/run client"]
    fn the_error_names_the_partition_consumer() {
        let topics = [create(Topic::new("old", 1))];
        let (config, mut memory) =
            (GroupConfig::new(config(Plain).bootstrap, "old", &topics), Memory::on_heap(4 << 20));
        let error = GroupConsumer::connect(tcp(), &config, &mut memory).map(drop).unwrap_err().to_string();
        assert!(error.contains("KIP-848") && error.contains("use the partition consumer"), "{error}");
    }
}
