//! The program for kafka-view-client on poor and metered links. `driver/contenders.go` describes its arguments and output.

mod logging;

use kafka_view_client::adapters::{FileStorage, StdNetwork, Tls};
use kafka_view_client::blocking::{Consumer, GroupConsumer, Outbox, Producer, ShareConsumer};
use kafka_view_client::consumer::{self, ConsumerConfig, Start};
use kafka_view_client::group::{self, GroupConfig};
use kafka_view_client::outbox::OutboxConfig;
use kafka_view_client::producer::{self, Outcome, ProducerConfig};
use kafka_view_client::share::{self, ShareConfig};
use logging::or_log;
use std::time::Duration;

const VALUE_LEN: usize = 100;
const MEMORY_LEN: usize = 4 << 20;
const OUTBOX_LEN: u64 = 32 << 20;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

struct Task {
    broker: String,
    topic: String,
    count: usize,
    pause: Duration,
    values: Vec<u8>,
}

fn main() -> Result<()> {
    let args: Vec<_> = std::env::args().skip(1).collect();
    let [role, broker, topic, count, pause, values, ca] =
        <[_; 7]>::try_from(args).map_err(|_| "usage: ROLE BROKER TOPIC COUNT PAUSE VALUES CA")?;
    let task = Task {
        broker,
        topic,
        count: count.parse()?,
        pause: Duration::from_secs(pause.parse()?),
        values: std::fs::read(values)?,
    };
    let tls = if ca.is_empty() { None } else { Some(Tls::from_ca_file(ca)?) };
    let network = StdNetwork::new()?.with_tls(tls);
    logging::init()?;
    match role.as_str() {
        "producer" => task.produce(network),
        "outbox" => task.forward(network),
        "consumer" => task.consume(network),
        "group" => task.group(network),
        "share" => task.share(network),
        _ => Err(format!("unknown role {role}").into()),
    }
}

impl Task {
    fn value(&self, number: usize) -> &[u8] {
        &self.values[number * VALUE_LEN % self.values.len()..][..VALUE_LEN]
    }

    fn produce(&self, network: StdNetwork) -> Result<()> {
        let config = ProducerConfig::new(&self.broker);
        let mut memory = producer::Memory::on_heap(MEMORY_LEN);
        let mut producer = Producer::connect(network, &config, &mut memory)?.on_delivery(|delivery| {
            if !matches!(delivery.outcome(), Outcome::Stored { .. }) {
                log::error!("{} records: {:?}", delivery.count(), delivery.outcome());
            }
        });
        for number in 0..self.count {
            or_log(producer.send(&self.topic, Some(&key(number)), self.value(number)));
            if !self.pause.is_zero() {
                or_log(producer.run_for(self.pause));
            }
        }
        or_log(producer.flush());
        Ok(())
    }

    fn forward(&self, network: StdNetwork) -> Result<()> {
        let config = OutboxConfig::new(&self.broker);
        let mut memory = producer::Memory::on_heap(MEMORY_LEN);
        let mut outbox = Outbox::open(FileStorage::open("outbox", OUTBOX_LEN)?, network, &config, &mut memory)?;
        for number in 0..self.count {
            outbox.send(&self.topic, Some(&key(number)), self.value(number))?;
            if !self.pause.is_zero() {
                outbox.sync()?;
                or_log(outbox.run_for(self.pause));
            }
        }
        outbox.sync()?;
        while outbox.status().records > 0 {
            or_log(outbox.run_for(Duration::from_secs(1)));
        }
        Ok(())
    }

    fn consume(&self, network: StdNetwork) -> Result<()> {
        let config = ConsumerConfig::new(&self.broker);
        let mut memory = consumer::Memory::on_heap(MEMORY_LEN);
        let mut consumer = Consumer::new(network, &config, &mut memory)?;
        consumer.assign_all(&self.topic, Start::Earliest)?;
        loop {
            if let Some(record) = or_log(consumer.recv()) {
                print_number(record.key)?;
            }
        }
    }

    fn group(&self, network: StdNetwork) -> Result<()> {
        let topics = [self.topic.as_str()];
        let config = GroupConfig::new(&self.broker, &self.topic, &topics);
        let mut memory = group::Memory::on_heap(MEMORY_LEN);
        let mut consumer = GroupConsumer::new(network, &config, &mut memory)?;
        loop {
            if let Some(record) = or_log(consumer.recv()) {
                print_number(record.key)?;
            }
        }
    }

    fn share(&self, network: StdNetwork) -> Result<()> {
        let topics = [self.topic.as_str()];
        let config = ShareConfig::new(&self.broker, &self.topic, &topics);
        let mut memory = share::Memory::on_heap(MEMORY_LEN);
        let mut consumer = ShareConsumer::new(network, &config, &mut memory)?;
        loop {
            if let Some(job) = or_log(consumer.recv()) {
                print_number(job.key)?;
                let receipt = job.receipt;
                or_log(consumer.accept(receipt));
            }
        }
    }
}

fn key(number: usize) -> [u8; 8] {
    (number as u64).to_be_bytes()
}

fn print_number(key: Option<&[u8]>) -> Result<()> {
    println!("{}", u64::from_be_bytes(key.unwrap_or_default().try_into()?));
    Ok(())
}
