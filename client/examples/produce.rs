//! Sends values to partition 0: `cargo run --example produce -- localhost:9092 orders first second third`

use kafka_view_client::producer::{Memory, Outcome, ProducerConfig, Record};
use kafka_view_client::{adapters::StdNetwork, blocking::Producer};
use std::{error::Error, process::exit};

const DELIVERY_TIMEOUT_MS: u32 = 10_000;

fn main() {
    let args: Vec<_> = std::env::args().skip(1).collect();
    let [broker, topic, _, ..] = args.as_slice() else {
        eprintln!("usage: produce BROKER TOPIC VALUE..");
        exit(2);
    };
    let offset = produce(broker, topic, &args[2..], DELIVERY_TIMEOUT_MS).unwrap_or_else(|error| {
        eprintln!("produce: {error}");
        exit(1)
    });
    println!("{} records in partition 0 from offset {offset}", args.len() - 2);
}

/// Returns the offset of the first value.
pub fn produce(broker: &str, topic: &str, values: &[String], timeout_ms: u32) -> Result<i64, Box<dyn Error>> {
    let mut config = ProducerConfig::new(broker);
    config.linger_ms = u32::MAX;
    config.batch_size = 1 << 20;
    config.delivery_timeout_ms = Some(timeout_ms);
    let (mut memory, mut first) = (Memory::<_>::new(vec![0; 12 << 20]), None);
    let mut producer = Producer::new(StdNetwork::new()?, &config, &mut memory)?.on_delivery(|delivery| {
        if let Outcome::Stored { base_offset, .. } = delivery.outcome() {
            first.get_or_insert(base_offset);
        }
    });
    let records = values.iter().map(|value| Record::new(topic, value.as_bytes()).partition(0));
    if let Err(error) = producer.send_all(records).and_then(|()| producer.flush()) {
        let message = producer.machine().error_message().unwrap_or_default();
        return Err(format!("topic {topic} at {broker}: {error} {message}").trim_end().into());
    }
    Ok(first.flatten().unwrap_or(-1))
}
