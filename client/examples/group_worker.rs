//! Prints the partition and offset of each record as a member of a consumer group, until Ctrl-C.
//!
//! `cargo run --example group_worker -- localhost:9092 workers readings`

use kafka_view_client::Client;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let args: Vec<_> = std::env::args().skip(1).collect();
    let [bootstrap, group, topic] = &args[..] else { return Err("usage: group_worker BOOTSTRAP GROUP TOPIC".into()) };
    let mut worker = Client::new(bootstrap).tokio().group_consumer(group, &[topic]).await?;
    let mut interrupt = std::pin::pin!(tokio::signal::ctrl_c());
    loop {
        let record = tokio::select! {
            record = worker.recv() => record?,
            _ = &mut interrupt => break,
        };
        println!("{} {}", record.partition, record.offset);
    }
    let committed = worker.commit().await; // the last record is finished too
    let closed = worker.close().await; // leaves the group even if the commit has failed
    Ok(committed.and(closed)?)
}
