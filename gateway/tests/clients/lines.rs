//! Our client sends the lines of its input, and prints them once all are confirmed. spool.sh describes the lines and the records.
//!
//! `lines BOOTSTRAP TOPIC [consumer|group]`; with the last argument, it reads a record instead.

use kafka_view_client::adapters::StdNetwork;
use kafka_view_client::blocking::{Consumer, GroupConsumer, Producer};
use kafka_view_client::kafka_view::records::RecordHeader;
use kafka_view_client::{consumer, group, producer};
use std::{collections::BTreeSet, env, io, process::ExitCode, time::Duration};

type Result = std::result::Result<(), Box<dyn std::error::Error>>;

fn main() -> ExitCode {
    let args: Vec<_> = env::args().skip(1).collect();
    let result = match args.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        [bootstrap, topic] => send_lines(bootstrap, topic),
        [bootstrap, topic, "consumer"] => consume(bootstrap, topic),
        [bootstrap, topic, "group"] => join(bootstrap, topic),
        _ => Err("usage: lines BOOTSTRAP TOPIC [consumer|group]".into()),
    };
    result.inspect_err(|error| eprintln!("{error}")).map_or(ExitCode::FAILURE, |()| ExitCode::SUCCESS)
}

fn send_lines(bootstrap: &str, topic: &str) -> Result {
    let (config, mut memory) = (producer::ProducerConfig::new(bootstrap), producer::Memory::on_heap(4 << 20));
    let (mut outcomes, mut lines) = (BTreeSet::new(), String::new());
    let mut producer = Producer::connect(StdNetwork::new()?, &config, &mut memory)?
        .on_delivery(|delivery| _ = outcomes.insert(delivery.outcome().to_string()));
    for line in io::stdin().lines() {
        let line = line?;
        let words: Vec<_> = line.split(' ').collect();
        let headers = [("source", Some(words[0].as_bytes())), ("empty", Some(b"")), ("null", None)]
            .map(|(key, value)| RecordHeader::new(key, value));
        let record = producer::Record::new(topic, line.as_bytes()).key(words[1].as_bytes());
        producer.send_record(&record.timestamp(words[2].parse()?).headers(&headers))?;
        producer.run_for(Duration::ZERO)?;
        lines += &format!("{line}\n");
    }
    producer.flush()?;
    drop(producer);
    print!("{lines}");
    eprintln!("{}", Vec::from_iter(outcomes).join(", "));
    Ok(())
}

fn consume(bootstrap: &str, topic: &str) -> Result {
    let (config, mut memory) = (consumer::ConsumerConfig::new(bootstrap), consumer::Memory::on_heap(4 << 20));
    let mut consumer = Consumer::new(StdNetwork::new()?, &config, &mut memory)?;
    consumer.assign_all(topic, consumer::Start::Earliest)?;
    Ok(consumer.recv().map(drop).map_err(|error| error.to_string())?)
}

fn join(bootstrap: &str, topic: &str) -> Result {
    let topics = [topic];
    let (config, mut memory) = (group::GroupConfig::new(bootstrap, "group", &topics), group::Memory::on_heap(4 << 20));
    let mut member = GroupConsumer::new(StdNetwork::new()?, &config, &mut memory)?;
    Ok(member.recv().map(drop).map_err(|error| error.to_string())?)
}
