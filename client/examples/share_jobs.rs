//! Runs eight jobs of a share group at a time, until Ctrl-C. A record is the number of seconds that its job takes, which may
//! exceed the group's lock duration.
//!
//! `cargo run --example share_jobs -- localhost:9092 workers jobs`

use kafka_view_client::share::{AcknowledgeType, Acquired, ShareConfig};
use kafka_view_client::{adapters::TokioNetwork, owned::ShareConsumer};
use std::time::Duration;

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let args: Vec<_> = std::env::args().skip(1).collect();
    let [broker, group, topic] = args.as_slice() else { return Err("usage: share_jobs BROKER GROUP TOPIC".into()) };
    let topics = [topic.as_str()];
    let mut config = ShareConfig::new(broker, group, &topics);
    config.max_records = 1; // leaves waiting jobs to other members; Kafka 4.1 still hands out whole batches
    let mut worker = ShareConsumer::new(TokioNetwork::new()?, &config, 4 << 20)?;

    let start = |record: Acquired<'_>| run(record.offset, record.value.unwrap_or_default().to_vec());
    worker.serve(8, tokio::signal::ctrl_c(), start).await?;
    Ok(worker.close().await?)
}

async fn run(offset: i64, value: Vec<u8>) -> AcknowledgeType {
    let Ok(seconds) = String::from_utf8_lossy(&value).parse() else { return AcknowledgeType::REJECT };
    tokio::time::sleep(Duration::from_secs(seconds)).await;
    println!("job {offset} took {seconds} s");
    AcknowledgeType::ACCEPT
}
