//! The benchmark's program for kafka-view-client. `run` describes its arguments and output.

use kafka_view_client::adapters::StdNetwork;
use kafka_view_client::blocking::{Consumer, Producer};
use kafka_view_client::consumer::{self, ConsumerConfig, Reset, Start};
use kafka_view_client::producer::{self, Outcome, ProducerConfig};
use std::time::{Duration, Instant};

const TOPIC: &str = "bench";
const VALUE_LEN: usize = 100;
const BATCH_LEN: usize = 256 << 10;
const FETCH_LEN: u32 = 1 << 20;

/// Five in flight, and one that is being filled.
const BATCHES: usize = 6;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

fn main() -> Result<()> {
    let args: Vec<_> = std::env::args().skip(1).collect();
    let (count, time) = match &args[..] {
        [task, broker, count, _, _] if task == "produce" => produce(broker, count.parse()?)?,
        [task, broker, count, offset, _] if task == "consume" => consume(broker, count.parse()?, offset.parse()?)?,
        _ => return Err("usage: produce|consume BROKER COUNT OFFSET QUEUE".into()),
    };
    println!("{count} {}", time.as_secs_f64());
    Ok(())
}

fn produce(broker: &str, count: u64) -> Result<(u64, Duration)> {
    let config = ProducerConfig::new(broker);
    let bytes = vec![0; config.memory_len(1, BATCHES, BATCH_LEN)];
    let mut memory = producer::Memory::<_, 1, 1, 1, 1, BATCHES>::new(bytes);
    let mut stored = 0;
    let mut producer = Producer::new(StdNetwork::new()?, &config, &mut memory)?.on_delivery(|delivery| {
        if let Outcome::Stored { .. } = delivery.outcome() {
            stored += delivery.count() as u64;
        }
    });
    let mut value = [0; VALUE_LEN];
    producer.send(TOPIC, None, &value)?;
    producer.flush()?;
    let start = Instant::now();
    for number in 1..count {
        value[..8].copy_from_slice(&number.to_ne_bytes());
        producer.send(TOPIC, None, &value)?;
    }
    producer.flush()?;
    Ok((stored, start.elapsed()))
}

fn consume(broker: &str, count: u64, offset: i64) -> Result<(u64, Duration)> {
    let mut config = ConsumerConfig::new(broker);
    config.max_partition_bytes = Some(FETCH_LEN);
    config.window_len = 64 << 10; // the default has room for compressed blocks
    config.reset = Reset::Fail;
    let bytes = vec![0; config.memory_len(1, FETCH_LEN as usize)];
    let mut memory = consumer::Memory::<_>::new(bytes);
    let mut consumer = Consumer::new(StdNetwork::new()?, &config, &mut memory)?;
    consumer.assign(TOPIC, 0, Start::Offset(offset))?;
    let (mut start, mut correct) = (Instant::now(), 0);
    for number in 0..count {
        let value = consumer.recv()?.value.unwrap_or_default();
        correct += u64::from(value.len() == VALUE_LEN && value.starts_with(&number.to_ne_bytes()));
        if number == 0 {
            start = Instant::now();
        }
    }
    Ok((correct, start.elapsed()))
}
