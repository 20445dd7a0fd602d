//! Tokio clients that share a task or a thread with other work.

use super::owned::{Shared, config, network, record, shared};
use crate::adapters::TOPIC;
use kafka_view_client::consumer::{ConsumerConfig, Start};
use kafka_view_client::group::GroupConfig;
use kafka_view_client::owned::{Consumer, GroupConsumer, Producer, ShareConsumer, SharedProducer};
use kafka_view_client::share::ShareConfig;
use std::time::Duration;

const LEN: usize = 4 << 20;

/// Longer than a client works without yielding.
const JOB: Duration = Duration::from_millis(4);

/// Repeats a `select!` whose other branch is always ready and then takes a while, until the call has won three times.
///
/// The call is polled first, which a fair `select!` does only in half of its turns.
macro_rules! assert_progress {
    ($call:expr, $job:expr) => {
        let mut wins = 0;
        for turn in 0.. {
            tokio::select! {
                biased;
                result = $call => wins += usize::from(result.is_ok()),
                () = async {} => {}
            }
            if wins == 3 {
                break;
            }
            assert!(turn < 500, "the client is starved");
            $job;
        }
    };
}

async fn filled() -> Shared {
    let cluster = shared(1);
    let mut producer = Producer::new(network(&cluster), &config(), LEN).unwrap();
    producer.send_all([record(b"job").partition(0); 10]).await.unwrap();
    producer.flush().await.unwrap();
    cluster
}

#[tokio::test]
async fn a_producer_makes_progress_beside_a_busy_branch() {
    let mut producer = Producer::new(network(&shared(1)), &config(), LEN).unwrap();
    producer.ready().await.unwrap();
    assert_progress!(producer.send_all([record(b"")]), tokio::time::sleep(JOB).await);
}

#[tokio::test]
async fn a_partition_consumer_makes_progress_beside_a_busy_branch() {
    let mut consumer = Consumer::new(network(&filled().await), &ConsumerConfig::new("broker-0"), LEN).unwrap();
    consumer.assign(TOPIC, 0, Start::Earliest).unwrap();
    assert_progress!(consumer.recv(), tokio::time::sleep(JOB).await);
}

#[tokio::test]
async fn a_group_consumer_makes_progress_beside_a_busy_branch() {
    let config = GroupConfig::new("broker-0", "group", &[TOPIC]);
    let mut consumer = GroupConsumer::new(network(&filled().await), &config, LEN).unwrap();
    assert_progress!(consumer.recv(), tokio::time::sleep(JOB).await);
}

#[tokio::test]
async fn a_share_consumer_makes_progress_beside_a_busy_branch() {
    let config = ShareConfig::new("broker-0", "group", &[TOPIC]);
    let mut consumer = ShareConsumer::new(network(&filled().await), &config, LEN).unwrap();
    assert_progress!(consumer.recv(), tokio::time::sleep(JOB).await);
}

/// The other branch blocks the thread, so the producer's task stays overdue.
#[tokio::test]
async fn a_shared_producer_makes_progress_beside_a_busy_branch() {
    let producer = SharedProducer::new(network(&shared(1)), &config(), LEN).unwrap();
    let record = record(b"");
    assert_progress!(producer.send_record(&record), std::thread::sleep(JOB));
}

#[tokio::test]
async fn a_client_that_never_waits_lets_other_tasks_and_branches_run() {
    let mut producer = Producer::new(network(&shared(1)), &config(), LEN).unwrap();
    producer.ready().await.unwrap();
    for _ in 0..3 {
        let busy = async {
            for _ in 0..20 {
                std::thread::sleep(JOB);
                producer.run_for(Duration::ZERO).await.unwrap();
            }
        };
        tokio::select! {
            biased;
            () = busy => panic!("the other task is starved"),
            _ = tokio::spawn(async {}) => {}
        }
    }
}
