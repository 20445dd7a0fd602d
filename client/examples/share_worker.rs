//! Prints jobs as a member of a share group, until Ctrl-C. Start several, and they share the work.
//!
//! The group needs a start offset: see "Set up the group" in `docs/share-groups.md`.
//!
//! `cargo run --example share_worker -- localhost:9092 workers jobs`

use kafka_view_client::Client;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let args: Vec<_> = std::env::args().skip(1).collect();
    let [broker, group, topic] = args.as_slice() else { return Err("usage: share_worker BROKER GROUP TOPIC".into()) };
    let mut worker = Client::new(broker).tokio().share_consumer(group, &[topic]).await?;
    let mut interrupt = std::pin::pin!(tokio::signal::ctrl_c());
    loop {
        let job = tokio::select! {
            job = worker.recv() => job?,
            _ = &mut interrupt => break,
        };
        let receipt = job.receipt;
        if let Ok(text) = std::str::from_utf8(job.value.unwrap_or_default()) {
            println!("{}-{} at {}: {text:?}", job.topic, job.partition, job.offset);
            worker.accept(receipt).await?;
        } else {
            worker.reject(receipt).await?;
        }
    }
    if let Err(error) = worker.close().await {
        eprintln!("some jobs may run again: {error}");
    }
    Ok(())
}
