//! Prints how far a consumer group lags in each partition: `cargo run --example lag -- localhost:9092 billing orders`

use kafka_view_client::{Client, consumer::Start};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let args: Vec<_> = std::env::args().skip(1).collect();
    let [broker, group, _, ..] = args.as_slice() else { return Err("usage: lag BROKER GROUP TOPIC..".into()) };
    let mut consumer = Client::new(broker).offset_group(group).consumer()?;
    for topic in &args[2..] {
        consumer.assign_all(topic, Start::Committed)?;
    }
    for status in consumer.offsets()? {
        match status.lag() {
            Some(lag) => println!("{}-{}: lag {lag}", status.topic, status.partition),
            None => println!("{}-{}: no committed offset", status.topic, status.partition),
        }
    }
    Ok(())
}
