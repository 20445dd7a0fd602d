//! The sweep's program for kafka-view-client. `driver/attempt.go` describes its arguments and output.

mod logging;

use kafka_view_client::consumer::{ConsumeError, Start};
use kafka_view_client::owned::{ErrorKind, Outbox, Std};
use kafka_view_client::producer::{Compression, Delivery, Outcome, Record};
use kafka_view_client::share::AcknowledgeType;
use kafka_view_client::{Client, ClientError};
use logging::or_log;
use std::fs::File;
use std::future::pending;
use std::io::{self, BufRead, BufReader, Read};
use std::sync::Mutex;
use std::time::Duration;

const RECORDS_PER_SYNC: usize = 1000;
const STATUS_INTERVAL: Duration = Duration::from_millis(200);
const CONCURRENT_JOBS: usize = 8;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

struct Task {
    client: Client,
    topic: String,
    group: String,
    input: Vec<InputRecord>,
    pause: Duration,
    failing_job: Mutex<Option<usize>>,
}

fn main() {
    if let Err(error) = run() {
        println!("error {error}");
    }
}

fn run() -> Result<()> {
    let args: Vec<_> = std::env::args().skip(1).collect();
    let [role, brokers, topic, group, input, codec, pause_ms, failing_job] =
        <[_; 8]>::try_from(args).map_err(|_| "usage: ROLE BROKERS TOPIC GROUP INPUT CODEC PAUSE_MS FAILING_JOB")?;
    let compression = match codec.as_str() {
        "none" => None,
        "gzip" => Some(Compression::GZIP),
        "snappy" => Some(Compression::SNAPPY),
        "lz4" => Some(Compression::LZ4),
        "zstd" => Some(Compression::ZSTD),
        _ => return Err(format!("unknown codec {codec}").into()),
    };
    let client =
        Client::new(brokers).client_id(&group).configure_producer(move |config| config.compression = compression);
    let task = Task {
        client,
        topic,
        group,
        input: read_input(&input)?,
        pause: Duration::from_millis(pause_ms.parse()?),
        failing_job: Mutex::new(failing_job.parse().ok()),
    };
    logging::init()?;
    match role.as_str() {
        "producer" => task.produce(),
        "outbox" => task.forward(),
        "consumer" => task.consume(),
        "group" => task.group(),
        "group-serve" => task.serve_group(),
        "share" => task.share(),
        "share-serve" => task.serve_share(),
        _ => Err(format!("unknown role {role}").into()),
    }
}

impl Task {
    fn produce(&self) -> Result<()> {
        let mut producer = self.client.producer_with_handler(print_outcomes)?;
        for (id, record) in (0..).zip(&self.input) {
            producer.send_record(&record.for_topic(&self.topic).id(id))?;
            if !self.pause.is_zero() {
                or_log(producer.run_for(self.pause));
            }
        }
        or_log(producer.flush());
        Ok(())
    }

    fn forward(&self) -> Result<()> {
        let client = self.client.clone().on_refusal(|record, _| println!("refused {} -1 -1", number_of(record.key)));
        let outbox = client.outbox("outbox")?;
        let records_per_sync = if self.pause.is_zero() { RECORDS_PER_SYNC } else { 1 };
        for records in self.input.chunks(records_per_sync) {
            outbox.send_all(records.iter().map(|record| record.for_topic(&self.topic)))?;
            print_status(&outbox);
            std::thread::sleep(self.pause);
        }
        while outbox.status().records > 0 {
            print_status(&outbox);
            or_log(outbox.flush_timeout(STATUS_INTERVAL));
        }
        print_status(&outbox);
        Ok(outbox.close()?)
    }

    fn consume(&self) -> Result<()> {
        let mut consumer = self.client.consumer()?;
        consumer.assign_all(&self.topic, Start::Earliest)?;
        loop {
            match consumer.recv() {
                Ok(record) => self.job(record.key, record.value, record.partition, record.offset).run_blocking()?,
                Err(error) => fail_if_unreadable(error)?,
            }
        }
    }

    fn group(&self) -> Result<()> {
        let mut consumer = self.client.group_consumer(&self.group, &[&self.topic])?;
        loop {
            match consumer.recv() {
                Ok(record) => self.job(record.key, record.value, record.partition, record.offset).run_blocking()?,
                Err(error) => fail_if_unreadable(error)?,
            }
        }
    }

    fn share(&self) -> Result<()> {
        let mut consumer = self.client.share_consumer(&self.group, &[&self.topic])?;
        loop {
            match consumer.recv() {
                Ok(record) => {
                    let receipt = record.receipt;
                    let result = self.job(record.key, record.value, record.partition, record.offset).run_blocking();
                    consumer.acknowledge(receipt, acknowledge_type(&result))?;
                }
                Err(error) => fail_if_unreadable(error)?,
            }
        }
    }

    #[tokio::main(flavor = "current_thread")]
    async fn serve_group(&self) -> Result<()> {
        let mut consumer = self.client.clone().tokio().group_consumer(&self.group, &[&self.topic]).await?;
        loop {
            let serving = consumer.serve(CONCURRENT_JOBS, pending::<()>(), |record| {
                self.job(record.key, record.value, record.partition, record.offset).run()
            });
            serving.await.or_else(fail_if_unreadable)?;
        }
    }

    #[tokio::main(flavor = "current_thread")]
    async fn serve_share(&self) -> Result<()> {
        let mut consumer = self.client.clone().tokio().share_consumer(&self.group, &[&self.topic]).await?;
        loop {
            let serving = consumer.serve(CONCURRENT_JOBS, pending::<()>(), |record| {
                let job = self.job(record.key, record.value, record.partition, record.offset);
                async { acknowledge_type(&job.run().await) }
            });
            serving.await.or_else(fail_if_unreadable)?;
        }
    }

    fn job(&self, key: Option<&[u8]>, value: Option<&[u8]>, partition: i32, offset: i64) -> Job {
        let number = number_of(key);
        if value != self.input.get(number).map(|record| record.value.as_slice()) {
            println!("error record {number} has the wrong value");
        }
        let fails = self.failing_job.lock().unwrap().take_if(|failing| *failing == number).is_some();
        Job { number, partition, offset, duration: self.pause, fails }
    }
}

struct Job {
    number: usize,
    partition: i32,
    offset: i64,
    duration: Duration,
    fails: bool,
}

impl Job {
    async fn run(self) -> io::Result<()> {
        // Even a sleep of zero waits for the timer's next tick.
        if !self.duration.is_zero() {
            tokio::time::sleep(self.duration).await;
        }
        self.finish()
    }

    fn run_blocking(self) -> io::Result<()> {
        std::thread::sleep(self.duration);
        self.finish()
    }

    fn finish(self) -> io::Result<()> {
        if self.fails {
            return Err(io::Error::other("this job fails once"));
        }
        println!("received {} {} {}", self.number, self.partition, self.offset);
        Ok(())
    }
}

fn acknowledge_type(job_result: &io::Result<()>) -> AcknowledgeType {
    if job_result.is_ok() { AcknowledgeType::ACCEPT } else { AcknowledgeType::RELEASE }
}

struct InputRecord {
    key: [u8; 8],
    partition: i32,
    timestamp: i64,
    value: Vec<u8>,
}

impl InputRecord {
    fn for_topic<'a>(&'a self, topic: &'a str) -> Record<'a> {
        let record = Record::new(topic, &self.value).key(&self.key).timestamp(self.timestamp);
        if self.partition < 0 { record } else { record.partition(self.partition) }
    }
}

fn read_input(path: &str) -> io::Result<Vec<InputRecord>> {
    let mut file = BufReader::new(File::open(path)?);
    let mut input = Vec::new();
    while !file.fill_buf()?.is_empty() {
        let partition = i32::from_be_bytes(read_array(&mut file)?);
        let timestamp = i64::from_be_bytes(read_array(&mut file)?);
        let mut value = vec![0; u32::from_be_bytes(read_array(&mut file)?) as usize];
        file.read_exact(&mut value)?;
        input.push(InputRecord { key: (input.len() as u64).to_be_bytes(), partition, timestamp, value });
    }
    Ok(input)
}

fn read_array<const N: usize>(file: &mut impl Read) -> io::Result<[u8; N]> {
    let mut bytes = [0; N];
    file.read_exact(&mut bytes)?;
    Ok(bytes)
}

fn number_of(key: Option<&[u8]>) -> usize {
    u64::from_be_bytes(key.unwrap_or_default().try_into().expect("a key has 8 bytes")) as usize
}

fn print_outcomes(delivery: &mut Delivery<'_, '_>) {
    let (word, base_offset) = match delivery.outcome() {
        Outcome::Stored { base_offset, .. } => ("stored", base_offset),
        Outcome::Refused(_) => ("refused", None),
        Outcome::Unknown(_) => ("unknown", None),
    };
    let partition = delivery.partition().unwrap_or(-1);
    for (delta, id) in (0..).zip(delivery.ids()) {
        println!("{word} {id} {partition} {}", base_offset.map_or(-1, |base| base + delta));
    }
}

fn print_status(outbox: &Outbox<Std>) {
    let status = outbox.status();
    println!("forwarded {} {}", status.accepted - status.records, status.possible_duplicates);
}

/// Every record of the sweep is valid. After any other error, the consumer has to recover by itself.
fn fail_if_unreadable(error: ClientError) -> Result<()> {
    if matches!(error.kind(), ErrorKind::Consume(ConsumeError::Unreadable { .. })) {
        return Err(error.into());
    }
    log::error!("{error}");
    Ok(())
}
