//! Runs a share consumer's loop, in `work.rs`, on a response that a real broker has sent, or on your own.
//!
//! ```console
//! $ cargo run -p share-fetch
//! $ cargo run -p share-fetch FILE VERSION
//! ```
//!
//! The file holds one ShareFetch response, with its four-byte length and its header. The version is that of the request.

#[cfg(test)]
mod tests;

use kafka_view::compression::Decompressor;
use kafka_view::frame::{self, FrameKind};
use kafka_view::messages::share_acknowledge::AcknowledgeTopic;
use kafka_view::messages::share_fetch::ShareFetchRequest;
use kafka_view::share::{AcknowledgeType, AcquiredRecord};
use share_fetch::work;
use std::process::ExitCode;

/// A broker's response in version 1.
const RECORDED: &[u8] = include_bytes!("share-fetch-response.bin");
/// The largest response in a file. If you receive into a fixed buffer, the limit must be that buffer's size less `frame::PREFIX`.
const MAX_RESPONSE_LEN: usize = 64 << 20;
/// The size of the decompressor's memory.
const MEMORY_LEN: usize = 64 << 20;
/// The largest batch after decompression. Keep it generous, even if you reduce the memory. With the feature `zstd` or `native`, it
/// also bounds the heap, so choose a size that your machine can afford.
const BATCH_LIMIT: u64 = 64 << 20;
const HINT: &str = "`kafka-view explain` also reads hex dumps, bare bodies and truncated messages.";

fn main() -> ExitCode {
    let args: Vec<_> = std::env::args().skip(1).collect();
    if let Err(error) = run(&args) {
        eprintln!("share-fetch: {error}");
        return ExitCode::FAILURE;
    }
    ExitCode::SUCCESS
}

fn run(args: &[String]) -> Result<(), String> {
    match args {
        [] => print_records(RECORDED, 1),
        [path, version] => {
            let version = version.parse().map_err(|error| format!("invalid version '{version}': {error}"))?;
            let received = std::fs::read(path).map_err(|error| format!("cannot read {path}: {error}"))?;
            print_records(&received, version).map_err(|error| format!("{path}: {error}"))
        }
        _ => Err("usage: share-fetch [FILE VERSION]".into()),
    }
}

fn print_records(received: &[u8], version: i16) -> Result<(), String> {
    let (response, rest) = frame::split(received, FrameKind::Response, MAX_RESPONSE_LEN)
        .map_err(|error| format!("expected a four-byte length and a whole response: {error}\n{HINT}"))?;
    frame::decode_response::<ShareFetchRequest>(response, version)
        .map_err(|error| format!("not a ShareFetch response of version {version}: {error}"))?;
    let mut memory = vec![0; MEMORY_LEN]; // only for compressed batches
    let mut decompressor = Decompressor::new(&mut memory, BATCH_LIMIT);
    let mut has_records = false;
    let process = |record: &AcquiredRecord<'_>| {
        has_records = true;
        let value = record.value.unwrap_or(b"(null)").escape_ascii();
        println!("offset {}, delivery {}: {value}", record.offset, record.delivery_count);
        AcknowledgeType::ACCEPT
    };
    let mut has_failed = false;
    let report = |topic_id, partition, error| {
        eprintln!("{topic_id}-{partition}: {error}");
        has_failed = true;
    };
    match work(response, version, &mut decompressor, process, report, print_acknowledgements) {
        Err(error) => Err(error.to_string()),
        Ok(()) if has_failed => Err("a part of the response has failed".into()),
        Ok(()) if !rest.is_empty() => Err(format!("{} unread bytes follow the response", rest.len())),
        Ok(()) if has_records => Ok(()),
        Ok(()) => {
            println!("the response has no records for this member");
            Ok(())
        }
    }
}

/// A real member would send these to the broker.
fn print_acknowledgements(topic: AcknowledgeTopic<'_>) {
    for partition in topic.partitions.iter() {
        for range in partition.acknowledgement_batches.iter() {
            // A `ShareDelivery` gives each range one type.
            let action = match range.acknowledge_types.iter().next().map(AcknowledgeType) {
                Some(AcknowledgeType::ACCEPT) => "accept",
                Some(AcknowledgeType::RELEASE) => "release",
                Some(AcknowledgeType::REJECT) => "reject",
                Some(AcknowledgeType::GAP) => "gap",
                _ => "other",
            };
            let index = partition.partition_index;
            println!("{}-{index}, offsets {} to {}: {action}", topic.topic_id, range.first_offset, range.last_offset);
        }
    }
}
