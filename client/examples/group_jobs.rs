//! Runs eight jobs of a consumer group at a time, in order within each partition, until Ctrl-C. A record is the number of seconds
//! that its job takes, which may exceed the group's session timeout.
//!
//! `cargo run --example group_jobs -- localhost:9092 workers jobs`

use kafka_view_client::Client;
use std::{num::ParseIntError, time::Duration};

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let args: Vec<_> = std::env::args().skip(1).collect();
    let [broker, group, topic] = args.as_slice() else { return Err("usage: group_jobs BROKER GROUP TOPIC".into()) };
    let mut worker = Client::new(broker).tokio().group_consumer(group, &[topic]).await?;
    worker.serve(8, tokio::signal::ctrl_c(), |job| run(job.offset, job.value.unwrap_or_default().to_vec())).await?;
    Ok(worker.close().await?)
}

async fn run(offset: i64, value: Vec<u8>) -> Result<(), ParseIntError> {
    let seconds = String::from_utf8_lossy(&value).parse()?;
    tokio::time::sleep(Duration::from_secs(seconds)).await;
    println!("job {offset} took {seconds} s");
    Ok(())
}
