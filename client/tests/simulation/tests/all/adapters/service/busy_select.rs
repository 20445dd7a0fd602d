//! Tokio clients that share a task or a thread with other work.

use super::deadline::HOUR_MS;
use super::owned::{Shared, client, network, record, shared};
use crate::adapters::TOPIC;
use kafka_view_client::Client;
use kafka_view_client::adapters::{Producer, TokioNetwork};
use kafka_view_client::consumer::Start;
use kafka_view_client::owned::Tokio;
use kafka_view_client::producer::{Memory, ProducerConfig};
use std::time::Duration;
use tokio::io::DuplexStream;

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

fn producer(cluster: &Shared) -> Producer<'static, TokioNetwork<DuplexStream>> {
    let config = Box::leak(Box::new(ProducerConfig::new("broker-0")));
    config.client.connect_timeout_ms = HOUR_MS;
    Producer::new(network(cluster), config, Box::leak(Memory::on_heap(LEN))).unwrap()
}

/// A lazy client of a cluster with ten records.
async fn filled() -> Client<Tokio> {
    let cluster = shared(1);
    let mut producer = producer(&cluster);
    producer.send_all([record(b"job").partition(0); 10]).await.unwrap();
    producer.flush().await.unwrap();
    client(&cluster).memory(LEN).lazy()
}

#[tokio::test]
async fn a_producer_makes_progress_beside_a_busy_branch() {
    let mut producer = producer(&shared(1));
    producer.ready().await.unwrap();
    assert_progress!(producer.send_all([record(b"")]), tokio::time::sleep(JOB).await);
}

#[tokio::test]
async fn a_partition_consumer_makes_progress_beside_a_busy_branch() {
    let mut consumer = filled().await.consumer().await.unwrap();
    consumer.assign(TOPIC, 0, Start::Earliest).unwrap();
    assert_progress!(consumer.recv(), tokio::time::sleep(JOB).await);
}

#[tokio::test]
async fn a_group_consumer_makes_progress_beside_a_busy_branch() {
    let mut consumer = filled().await.group_consumer("group", &[TOPIC]).await.unwrap();
    assert_progress!(consumer.recv(), tokio::time::sleep(JOB).await);
}

#[tokio::test]
async fn a_share_consumer_makes_progress_beside_a_busy_branch() {
    let mut consumer = filled().await.share_consumer("group", &[TOPIC]).await.unwrap();
    assert_progress!(consumer.recv(), tokio::time::sleep(JOB).await);
}

/// The other branch blocks the thread, so the producer's task stays overdue.
#[tokio::test]
async fn a_shared_producer_makes_progress_beside_a_busy_branch() {
    let producer = client(&shared(1)).memory(LEN).lazy().shared_producer().await.unwrap();
    let record = record(b"");
    assert_progress!(producer.send_record(&record), std::thread::sleep(JOB));
}

#[tokio::test]
async fn a_client_that_never_waits_lets_other_tasks_and_branches_run() {
    let mut producer = producer(&shared(1));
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
