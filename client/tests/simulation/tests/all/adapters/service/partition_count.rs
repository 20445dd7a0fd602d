//! `partition_count`, with which a program partitions records itself.

use super::deadline::{Deadline, until};
use super::tcp_broker::{ClosedPort, TcpBroker};
use crate::adapters::TOPIC;
use std::time::Duration;

#[test]
fn a_known_count_needs_no_broker() {
    let broker = TcpBroker::start();
    let mut producer = broker.client().producer().unwrap();
    assert_eq!(producer.partition_count(TOPIC).unwrap(), 3);
    drop(broker);
    assert_eq!(producer.partition_count(TOPIC).unwrap(), 3);
}

#[tokio::test]
async fn records_for_a_missing_topic_do_not_hold_up_the_count_of_another() {
    let broker = TcpBroker::start();
    let client = broker.client().grace_period(Duration::from_secs(3600));
    let shared = client.clone().tokio().shared_producer().await.unwrap();
    let _queued = shared.send("ordres", None, b"").await.unwrap();
    assert_eq!(shared.partition_count(TOPIC).await.unwrap(), 3);
    let mut producer = client.producer().unwrap();
    producer.send("ordres", None, b"").unwrap();
    assert_eq!(producer.partition_count(TOPIC).unwrap(), 3);
}

#[tokio::test]
async fn a_missing_topic_is_named() {
    let broker = TcpBroker::start();
    let client = broker.client().grace_period(Duration::ZERO);
    let shared = client.clone().tokio().shared_producer().await.unwrap();
    let mut producer = client.producer().unwrap();
    for result in [shared.partition_count("ordres").await, producer.partition_count("ordres")] {
        let error = result.unwrap_err();
        assert!(error.to_string().starts_with("topic \"ordres\" does not exist"), "{error}");
    }
    shared.ready().await.unwrap();
    producer.ready().unwrap();
    assert!(shared.partition_count("no spaces").await.is_err());
    shared.close().await.unwrap();
    assert_eq!(shared.partition_count(TOPIC).await.unwrap_err().to_string(), "the client is closed");
}

#[tokio::test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux for ClosedPort")]
async fn an_outage_is_waited_out_until_the_request_timeout() {
    let port = ClosedPort::new();
    let client = port.client().lazy().grace_period(Duration::ZERO);
    let impatient = client.clone().configure(|config| config.request_timeout_ms = 500);
    let mut producer = impatient.producer().unwrap();
    // On a busy machine, a call can time out before its connection has been refused.
    let deadline = Deadline::start();
    while producer.partition_count(TOPIC).unwrap_err().address() != Some(&*port.address) {
        deadline.check();
    }

    let shared = client.tokio().shared_producer().await.unwrap();
    let start_broker = async {
        until(|| shared.last_failure().is_some()).await;
        port.start_broker()
    };
    let (count, _broker) = tokio::join!(shared.partition_count(TOPIC), start_broker);
    assert_eq!(count.unwrap(), 3);
}
