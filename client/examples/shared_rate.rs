//! Compares a plain producer with a shared one, whose eight tasks await their outcomes later. The topic must exist.
//!
//! `cargo run --release --example shared_rate -- localhost:9092 bench [RECORDS]`

use kafka_view_client::Client;
use kafka_view_client::adapters::{Producer, TokioNetwork};
use kafka_view_client::owned::SharedProducer;
use kafka_view_client::producer::{Memory, ProducerConfig};
use std::collections::VecDeque;
use std::time::Instant;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

const VALUE: [u8; 100] = [b'x'; 100];
const MEMORY_LEN: usize = 4 << 20;
const TASKS: u32 = 8;
const RUNS: usize = 5;
/// The outcomes that a task leaves for later. The memory holds fewer records, so only the memory limits the tasks.
const WINDOW: usize = 50_000;

#[tokio::main]
async fn main() -> Result<()> {
    let args: Vec<_> = std::env::args().skip(1).collect();
    let [broker, topic, rest @ ..] = args.as_slice() else {
        return Err("usage: shared_rate BROKER TOPIC [RECORDS]".into());
    };
    let records_per_task = rest.first().map_or(Ok(2_000_000), |records| records.parse())? / TASKS;
    let config = ProducerConfig::new(broker);
    let mut ratios = Vec::new();
    for _ in 0..RUNS {
        let plain = plain_rate(&config, topic, records_per_task * TASKS).await?;
        let shared = shared_rate(broker, topic, records_per_task).await?;
        println!("plain {plain:.0} records/s, shared {shared:.0} records/s");
        ratios.push(shared / plain);
    }
    ratios.sort_by(f64::total_cmp);
    println!("median ratio {:.2}", ratios[RUNS / 2]);
    Ok(())
}

async fn plain_rate(config: &ProducerConfig<'_>, topic: &str, count: u32) -> Result<f64> {
    let mut memory = Memory::on_heap(MEMORY_LEN);
    let mut producer = Producer::connect(TokioNetwork::new()?, config, &mut memory).await?;
    let start = Instant::now();
    for _ in 0..count {
        producer.send(topic, None, &VALUE).await?;
    }
    producer.flush().await?;
    Ok(f64::from(count) / start.elapsed().as_secs_f64())
}

async fn shared_rate(broker: &str, topic: &str, records_per_task: u32) -> Result<f64> {
    let producer = Client::new(broker).memory(MEMORY_LEN).tokio().shared_producer().await?;
    let start = Instant::now();
    let tasks =
        Vec::from_iter((0..TASKS).map(|_| tokio::spawn(send(producer.clone(), topic.into(), records_per_task))));
    for task in tasks {
        task.await??;
    }
    Ok(f64::from(records_per_task * TASKS) / start.elapsed().as_secs_f64())
}

async fn send(producer: SharedProducer, topic: String, count: u32) -> Result<()> {
    let mut outcomes = VecDeque::new();
    for _ in 0..count {
        outcomes.push_back(producer.send(&topic, None, &VALUE).await?);
        if outcomes.len() > WINDOW {
            if let Some(oldest) = outcomes.pop_front() {
                oldest.await?;
            }
        }
    }
    for outcome in outcomes {
        outcome.await?;
    }
    Ok(())
}
