//! Prints the brokers and topics of a cluster. The response may have any size: it is read through a buffer of 1 KiB.
//!
//! ```console
//! $ cargo run --example metadata -- localhost:9092            # all topics
//! $ cargo run --example metadata -- localhost:9092 orders     # only this one
//! ```

use kafka_view::ErrorCode;
use kafka_view::events::Next;
use kafka_view::messages::metadata::{MetadataRequest, MetadataRequestTopic, MetadataResponseEvent as Event};
use kafka_view_client::adapters::{Blocking, Network, StdNetwork};
use kafka_view_client::{Config, blocking::Connection};
use std::error::Error;

fn main() -> Result<(), Box<dyn Error>> {
    let mut args = std::env::args().skip(1);
    let broker = args.next().unwrap_or_else(|| "localhost:9092".into());
    let topics: Vec<String> = args.collect();
    print_metadata(StdNetwork::new()?, &broker, &topics, &mut std::io::stdout().lock())
}

/// Asks a broker about its cluster and these topics, and prints the answer. An empty list means all topics.
pub fn print_metadata(
    network: impl Network + Blocking,
    broker: &str,
    topics: &[String],
    out: &mut impl std::io::Write,
) -> Result<(), Box<dyn Error>> {
    let config = Config::new(broker);
    let mut memory = vec![0; config.request_buffer_len + 1024];
    let mut connection = Connection::connect(network, &config, &mut memory)?;

    let topics: Vec<_> = topics.iter().map(|name| MetadataRequestTopic::by_name(name.as_str())).collect();
    let request = if topics.is_empty() { MetadataRequest::all_topics() } else { MetadataRequest::new(&topics[..]) };
    let mut events = connection.call_chunked(&request)?;
    loop {
        match events.next(connection.window())? {
            Next::More => connection.fill()?,
            Next::Event(Event::MetadataResponseBroker(broker)) => {
                if let Some(broker) = broker.whole() {
                    writeln!(out, "broker {} at {}:{}", broker.node_id, broker.host, broker.port)?;
                }
            }
            Next::Event(Event::MetadataResponseTopic(topic)) => {
                let name = topic.name().flatten().unwrap_or_default();
                match (topic.error_code(), topic.partitions()) {
                    (Some(ErrorCode::NONE), Some(partitions)) => {
                        writeln!(out, "topic {name}: {partitions} partitions")?
                    }
                    (Some(error), _) => writeln!(out, "topic {name}: {error}")?,
                    (None, _) => {} // what comes after the partitions
                }
            }
            Next::End => return Ok(()),
            _ => {}
        }
    }
}
