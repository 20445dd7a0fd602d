//! A broker crashes. This disturbs the other tests, so it runs after them.

use super::setup::{Listener::*, *};
use client_simulation::model::Topic;
use test_support::java::cluster;

#[test]
#[ignore = "needs Kafka: tests/kafka/run client"]
fn records_arrive_once_and_in_order_while_a_leader_crashes() {
    crash_a_leader(Topic::new("restart", 3), 200);
}

#[test]
#[ignore = "needs Kafka: tests/kafka/run client"]
fn batches_are_split_while_a_leader_crashes() {
    crash_a_leader(Topic { max_message_bytes: 400, ..Topic::new("restart-split", 3) }, 5000);
}

fn crash_a_leader(topic: Topic, batch_size: usize) {
    let topic = create(topic);
    let mut producer = producer(tcp(), config(Plain), |config| config.batch_size = batch_size);
    let mut consumer = consumer(tcp(), config(Plain), topic);
    send(&mut producer, topic, 0..1000);
    producer.flush().unwrap();
    expect(&mut consumer, 0..1000);

    let (node, mut next) = (leader(topic).0, 1000);
    for (command, pause_ms) in [("kill", 1), ("restart", 200)] {
        let first = next;
        let launcher = std::thread::spawn(move || cluster(&[command, &port().to_string(), &node.to_string()]));
        while !launcher.is_finished() || next < first + 1000 {
            send(&mut producer, topic, next..next + 50);
            producer.run_for(std::time::Duration::from_millis(pause_ms)).unwrap();
            next += 50;
            // A busy cluster takes such small batches more slowly than they are queued, so an unlimited backlog would expire.
            if next % 1000 == 0 {
                producer.flush().unwrap();
            }
        }
        launcher.join().unwrap();
        producer.flush().unwrap();
        expect(&mut consumer, first..next);
        consumer.commit().unwrap();
    }
}
