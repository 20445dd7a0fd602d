//! Compares a plain producer with a shared one, whose eight tasks await their outcomes later. The topic must exist.
//!
//! `cargo run --release --example shared_rate -- localhost:9092 bench [RECORDS]`

use kafka_view_client::adapters::{Producer, TokioNetwork};
use kafka_view_client::owned::SharedProducer;
use kafka_view_client::producer::{Memory, ProducerConfig};
use std::collections::VecDeque;
use std::time::Instant;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

const VALUE: [u8; 100] = [b'x'; 100];
const MEMORY_LEN: usize = 4 << 20;
const TASKS: u32 = 8;
const ROUNDS: usize = 5;
/// The outcomes that a task leaves for later. The memory holds fewer records, so only it limits the tasks.
const WINDOW: usize = 50_000;

#[tokio::main]
async fn main() -> Result<()> {
    let args: Vec<_> = std::env::args().skip(1).collect();
    let [broker, topic, rest @ ..] = args.as_slice() else {
        return Err("usage: shared_rate BROKER TOPIC [RECORDS]".into());
    };
    let each = rest.first().map_or(Ok(2_000_000), |records| records.parse())? / TASKS;
    let (config, mut ratios) = (ProducerConfig::new(broker), Vec::new());
    for _ in 0..ROUNDS {
        let (plain, shared) = (plain(&config, topic, each * TASKS).await?, shared(&config, topic, each).await?);
        println!("plain {plain:.0} records/s, shared {shared:.0} records/s");
        ratios.push(shared / plain);
    }
    ratios.sort_by(f64::total_cmp);
    println!("median ratio {:.2}", ratios[ROUNDS / 2]);
    Ok(())
}

async fn plain(config: &ProducerConfig<'_>, topic: &str, count: u32) -> Result<f64> {
    let mut memory = Memory::on_heap(MEMORY_LEN);
    let mut producer = Producer::connect(TokioNetwork::new()?, config, &mut memory).await?;
    let start = Instant::now();
    for _ in 0..count {
        producer.send(topic, None, &VALUE).await?;
    }
    producer.flush().await?;
    Ok(f64::from(count) / start.elapsed().as_secs_f64())
}

async fn shared(config: &ProducerConfig<'_>, topic: &str, each: u32) -> Result<f64> {
    let producer = SharedProducer::connect(TokioNetwork::new()?, config, MEMORY_LEN).await?;
    let start = Instant::now();
    for task in Vec::from_iter((0..TASKS).map(|_| tokio::spawn(send(producer.clone(), topic.into(), each)))) {
        task.await??;
    }
    Ok(f64::from(each * TASKS) / start.elapsed().as_secs_f64())
}

async fn send(producer: SharedProducer, topic: String, count: u32) -> Result<()> {
    let mut outcomes = VecDeque::new();
    for sent in 1..=count {
        outcomes.push_back(producer.send(&topic, None, &VALUE).await?);
        let kept = if sent == count { 0 } else { WINDOW };
        while let Some(outcome) = (outcomes.len() > kept).then(|| outcomes.pop_front()).flatten() {
            outcome.await?;
        }
    }
    Ok(())
}
