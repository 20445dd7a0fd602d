//! Produces from eight tasks, with the servers, TLS and login of a properties file.
//!
//! `cargo run --example shared_producer -- client.properties orders`

use kafka_view_client::Client;

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error + Send + Sync>> {
    let args: Vec<_> = std::env::args().skip(1).collect();
    let [file, topic] = args.as_slice() else { return Err("usage: shared_producer PROPERTIES TOPIC".into()) };
    let producer = Client::from_file(file)?.tokio().shared_producer().await?;
    let mut tasks = tokio::task::JoinSet::new();
    for number in 0..8 {
        let producer = producer.clone();
        let topic = topic.clone();
        tasks.spawn(async move { producer.send(&topic, None, format!("task {number}").as_bytes()).await });
    }
    for queued in tasks.join_all().await {
        println!("{:?}", queued?.await?);
    }
    Ok(producer.close().await?)
}
