//! Prints the brokers and topics of a cluster. The response may have any size: it is read through a buffer of 1 KiB.
//!
//! ```console
//! $ cargo run --example metadata --features embedded-io -- localhost:9092            # all topics
//! $ cargo run --example metadata --features embedded-io -- localhost:9092 orders     # only this one
//! ```

use embedded_io::{Read, Write};
use embedded_io_adapters::std::FromStd;
use kafka_view::events::{ChunkedEvents, Next};
use kafka_view::frame::{self, FrameKind};
use kafka_view::messages::api_versions::ApiVersionsRequest;
use kafka_view::messages::metadata::{
    MetadataRequest, MetadataRequestTopic, MetadataResponseEvent as Event, MetadataResponseView,
};
use kafka_view::{ApiKey, ErrorCode, Window, io};
use std::error::Error;
use std::net::TcpStream;

/// Larger responses are refused.
const MAX_RESPONSE: usize = 1 << 30;

fn main() -> Result<(), Box<dyn Error>> {
    let mut args = std::env::args().skip(1);
    let broker = args.next().unwrap_or_else(|| "localhost:9092".into());
    let topics: Vec<String> = args.collect();
    let mut socket = FromStd::new(TcpStream::connect(broker)?);
    print_metadata(&mut socket, &topics, &mut std::io::stdout().lock())
}

/// Asks a broker about its cluster and these topics, and prints the answer. An empty list means all topics.
pub fn print_metadata<S: Read + Write<Error: 'static>>(
    socket: &mut S,
    topics: &[String],
    out: &mut impl std::io::Write,
) -> Result<(), Box<dyn Error>> {
    let (mut buf, mut memory) = ([0; 1024], [0; 1024]);
    let mut window = Window::new(&mut memory);
    let client_id = Some("metadata".into());

    // Every broker supports version 0 of ApiVersions.
    let len = frame::encode_request(&ApiVersionsRequest::new("metadata", "1"), 0, 0, client_id, &mut buf)?;
    io::send(socket, &mut &buf[..len])?;
    let content = io::read_frame(socket, &mut window, FrameKind::Response, MAX_RESPONSE)?;
    let (_, supported) = frame::decode_response::<ApiVersionsRequest>(content, 0)?;

    let topics: Vec<_> = topics.iter().map(|name| MetadataRequestTopic::by_name(name.as_str())).collect();
    let request = if topics.is_empty() { MetadataRequest::all_topics() } else { MetadataRequest::new(&topics[..]) };
    let version = supported.best_version_for(&request)?;
    let len = frame::encode_request(&request, version, 1, client_id, &mut buf)?;
    io::send(socket, &mut &buf[..len])?;

    let preamble = io::read_response_preamble(socket, &mut window, ApiKey::METADATA, version, MAX_RESPONSE)?;
    let mut events = ChunkedEvents::<MetadataResponseView>::new(preamble.body_len, version)?;
    loop {
        match events.next(&mut window)? {
            Next::More => {
                io::fill(socket, &mut window)?;
            }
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
