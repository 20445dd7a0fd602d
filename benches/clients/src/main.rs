//! The benchmark's program for kafka-view-client. `driver/measure.go` describes its arguments and output.

use kafka_view_client::adapters::StdNetwork;
use kafka_view_client::blocking::{Consumer, GroupConsumer, Producer, ShareConsumer};
use kafka_view_client::consumer::{self, ConsumerConfig, Start};
use kafka_view_client::group::{self, GroupConfig};
use kafka_view_client::producer::{self, Compression, ProducerConfig};
use kafka_view_client::share::{self, ShareConfig};
use std::time::{Duration, Instant};

const READING_LEN: usize = 100;
const RECORDS_PER_CLOCK_READING: usize = 1024;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

struct Task {
    broker: String,
    topic: String,
    count: usize,
    time_limit: Duration,
    compression: Option<Compression>,
    memory_len: usize,
    group: String,
    value_len: usize,
    values: Vec<u8>,
}

fn main() -> Result<()> {
    let args: Vec<_> = std::env::args().skip(1).collect();
    let [work, broker, topic, _, count, seconds, codec, mib, group, value_len, values] = <[_; 11]>::try_from(args)
        .map_err(|_| "usage: WORK BROKER TOPIC PARTITIONS COUNT SECONDS CODEC MIB GROUP VALUE_LEN VALUES")?;
    let task = Task {
        broker,
        topic,
        count: count.parse()?,
        time_limit: Duration::from_secs(seconds.parse()?),
        compression: (codec == "lz4").then_some(Compression::LZ4),
        memory_len: mib.parse::<usize>()? << 20,
        group,
        value_len: value_len.parse()?,
        values: std::fs::read(values)?,
    };
    let (count, time) = match work.as_str() {
        "produce" => task.produce(false)?,
        "latency" => task.produce(true)?,
        "consume" => task.consume()?,
        "group" => task.group()?,
        "share" => task.share()?,
        _ => return Err(format!("unknown work {work}").into()),
    };
    println!("{count} {}", time.as_secs_f64());
    Ok(())
}

impl Task {
    fn value(&self, number: usize) -> &[u8] {
        let starts = self.values.len() - self.value_len + READING_LEN;
        &self.values[number * READING_LEN % starts..][..self.value_len]
    }

    fn produce(&self, one_at_a_time: bool) -> Result<(usize, Duration)> {
        let mut config = ProducerConfig::new(&self.broker);
        config.compression = self.compression;
        let mut memory = producer::Memory::on_heap(self.memory_len);
        let mut producer = Producer::connect(StdNetwork::new()?, &config, &mut memory)?;
        let (mut start, mut sent) = (Instant::now(), 0);
        while sent < self.count && (sent % RECORDS_PER_CLOCK_READING != 0 || start.elapsed() < self.time_limit) {
            producer.send(&self.topic, Some(&(sent as u64).to_be_bytes()), self.value(sent))?;
            if one_at_a_time || sent == 0 {
                producer.flush()?;
            }
            if sent == 0 {
                start = Instant::now();
            }
            sent += 1;
        }
        producer.flush()?;
        Ok((sent, start.elapsed()))
    }

    fn consume(&self) -> Result<(usize, Duration)> {
        let config = ConsumerConfig::new(&self.broker);
        let mut memory = consumer::Memory::on_heap(self.memory_len);
        let mut consumer = Consumer::new(StdNetwork::new()?, &config, &mut memory)?;
        consumer.assign_all(&self.topic, Start::Earliest)?;
        let mut arrivals = Arrivals::new(self);
        for _ in 0..self.count {
            let record = consumer.recv()?;
            arrivals.check(record.key, record.value)?;
        }
        Ok((self.count, arrivals.elapsed()))
    }

    fn group(&self) -> Result<(usize, Duration)> {
        let topics = [self.topic.as_str()];
        let config = GroupConfig::new(&self.broker, &self.group, &topics);
        let mut memory = group::Memory::on_heap(self.memory_len);
        let mut consumer = GroupConsumer::new(StdNetwork::new()?, &config, &mut memory)?;
        let mut arrivals = Arrivals::new(self);
        for _ in 0..self.count {
            let record = consumer.recv()?;
            arrivals.check(record.key, record.value)?;
        }
        Ok((self.count, arrivals.elapsed()))
    }

    fn share(&self) -> Result<(usize, Duration)> {
        let topics = [self.topic.as_str()];
        let config = ShareConfig::new(&self.broker, &self.group, &topics);
        let mut memory = share::Memory::on_heap(self.memory_len);
        let mut consumer = ShareConsumer::new(StdNetwork::new()?, &config, &mut memory)?;
        let mut arrivals = Arrivals::new(self);
        for _ in 0..self.count {
            let job = consumer.recv()?;
            arrivals.check(job.key, job.value)?;
            let receipt = job.receipt;
            consumer.accept(receipt)?;
        }
        let time = arrivals.elapsed();
        consumer.close()?;
        Ok((self.count, time))
    }
}

/// The records that a consumer has received.
struct Arrivals<'a> {
    task: &'a Task,
    /// One bit per record.
    seen: Vec<u8>,
    first: Option<Instant>,
}

impl<'a> Arrivals<'a> {
    fn new(task: &'a Task) -> Self {
        Arrivals { task, seen: vec![0; task.count.div_ceil(8)], first: None }
    }

    fn check(&mut self, key: Option<&[u8]>, value: Option<&[u8]>) -> Result<()> {
        self.first.get_or_insert_with(Instant::now);
        let number = usize::try_from(u64::from_be_bytes(key.unwrap_or_default().try_into()?))?;
        let (byte, bit) = (number / 8, 1 << (number % 8));
        if number >= self.task.count || self.seen[byte] & bit != 0 || value != Some(self.task.value(number)) {
            return Err(format!("record {number} is wrong or repeated").into());
        }
        self.seen[byte] |= bit;
        Ok(())
    }

    fn elapsed(&self) -> Duration {
        self.first.map_or(Duration::ZERO, |first| first.elapsed())
    }
}
