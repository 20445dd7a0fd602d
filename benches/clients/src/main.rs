//! The benchmark's program for kafka-view-client. `driver/measure.go` describes its arguments and output.

use kafka_view_client::Client;
use kafka_view_client::consumer::Start;
use kafka_view_client::producer::Compression;
use std::time::{Duration, Instant};

const READING_LEN: usize = 100;
const RECORDS_PER_CLOCK_READING: usize = 1024;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

struct Task {
    client: Client,
    topic: String,
    count: usize,
    time_limit: Duration,
    group: String,
    value_len: usize,
    values: Vec<u8>,
}

fn main() -> Result<()> {
    let args: Vec<_> = std::env::args().skip(1).collect();
    let [work, broker, topic, _, count, seconds, codec, settings, group, value_len, values] = <[_; 11]>::try_from(args)
        .map_err(|_| "usage: WORK BROKER TOPIC PARTITIONS COUNT SECONDS CODEC SETTINGS GROUP VALUE_LEN VALUES")?;
    let mut client = Client::new(broker);
    if codec == "lz4" {
        client = client.configure_producer(|config| config.compression = Some(Compression::LZ4));
    }
    if settings == "16mib" {
        client = client.memory(16 << 20);
    }
    let task = Task {
        client,
        topic,
        count: count.parse()?,
        time_limit: Duration::from_secs(seconds.parse()?),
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
        let mut producer = self.client.producer()?;
        let mut start = Instant::now();
        let mut sent = 0;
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
        let mut consumer = self.client.consumer()?;
        consumer.assign_all(&self.topic, Start::Earliest)?;
        let mut arrivals = Arrivals::new(self);
        for _ in 0..self.count {
            let record = consumer.recv()?;
            arrivals.check(record.key, record.value)?;
        }
        Ok((self.count, arrivals.elapsed()))
    }

    fn group(&self) -> Result<(usize, Duration)> {
        let mut consumer = self.client.group_consumer(&self.group, &[&self.topic])?;
        let mut arrivals = Arrivals::new(self);
        for _ in 0..self.count {
            let record = consumer.recv()?;
            arrivals.check(record.key, record.value)?;
        }
        Ok((self.count, arrivals.elapsed()))
    }

    fn share(&self) -> Result<(usize, Duration)> {
        let mut consumer = self.client.share_consumer(&self.group, &[&self.topic])?;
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
