//! Runs eight jobs of a share group at a time, until Ctrl-C. A record is the number of seconds that its job takes, which may
//! exceed the group's lock duration.
//!
//! The group needs a start offset: see "Set up the group" in `docs/share-groups.md`.
//!
//! `cargo run --example share_jobs -- localhost:9092 workers jobs`

use kafka_view_client::{Client, share::AcknowledgeType};
use std::time::Duration;

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let args: Vec<_> = std::env::args().skip(1).collect();
    let [broker, group, topic] = args.as_slice() else { return Err("usage: share_jobs BROKER GROUP TOPIC".into()) };
    let mut worker = Client::new(broker).tokio().share_consumer(group, &[topic]).await?;
    let stop = tokio::signal::ctrl_c();
    let result = worker.serve(8, stop, |job| run(job.offset, job.value.unwrap_or_default().to_vec())).await;
    if let Err(error) = worker.close().await {
        eprintln!("some jobs may run again: {error}");
    }
    Ok(result?)
}

async fn run(offset: i64, value: Vec<u8>) -> AcknowledgeType {
    let Ok(seconds) = String::from_utf8_lossy(&value).parse() else { return AcknowledgeType::REJECT };
    tokio::time::sleep(Duration::from_secs(seconds)).await;
    println!("job {offset} took {seconds} s");
    AcknowledgeType::ACCEPT
}
