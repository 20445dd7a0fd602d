//! Prints how far a consumer group lags in each partition: `cargo run --example lag -- localhost:9092 billing orders`

use kafka_view_client::consumer::{ConsumerConfig, Memory, Start};
use kafka_view_client::{adapters::StdNetwork, blocking::Consumer};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let args: Vec<_> = std::env::args().skip(1).collect();
    let [broker, group, _, ..] = args.as_slice() else { return Err("usage: lag BROKER GROUP TOPIC..".into()) };
    let mut config = ConsumerConfig::new(broker);
    config.group = Some(group);
    let mut memory = Memory::on_heap(4 << 20);
    let mut consumer = Consumer::new(StdNetwork::new()?, &config, &mut memory)?;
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
