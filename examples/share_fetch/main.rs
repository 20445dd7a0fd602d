//! Runs a share consumer's loop, in `work.rs`, on a response that a real broker has sent, or on your own.
//!
//! ```console
//! $ cargo run -p kafka-view --example share_fetch
//! $ cargo run -p kafka-view --example share_fetch FILE VERSION
//! ```
//!
//! The file holds one ShareFetch response, with its four-byte length and its header. The version is that of the request.

mod work;

use kafka_view::compression::Decompressor;
use kafka_view::frame::{self, FrameKind};
use kafka_view::messages::share_acknowledge::AcknowledgeTopic;
use kafka_view::messages::share_fetch::ShareFetchRequest;
use kafka_view::share::{AcknowledgeType, AcquiredRecord};
use std::process::ExitCode;
use work::work;

/// A broker's response in version 1.
const RECORDED: &[u8] = include_bytes!("../data/share-fetch-response.bin");
/// The largest response.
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
        eprintln!("share_fetch: {error}");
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
        _ => Err("usage: share_fetch [FILE VERSION]".into()),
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

#[cfg(test)]
mod tests {
    use super::*;
    use kafka_view::messages::share_fetch::ShareFetchResponse;

    const PATH: &str = "examples/data/share-fetch-response.bin";

    #[track_caller]
    fn assert_fails(result: Result<(), String>, cause: &str) {
        let error = result.unwrap_err();
        assert!(error.contains(cause), "{error}");
    }

    #[test]
    fn reads_the_recording_or_a_file() {
        assert_eq!(run(&[]), Ok(()));
        assert_eq!(run(&[PATH.into(), "1".into()]), Ok(()));
    }

    #[test]
    fn names_a_wrong_argument() {
        assert_fails(run(&[PATH.into()]), "usage");
        assert_fails(run(&["missing.bin".into(), "1".into()]), "cannot read missing.bin");
        assert_fails(run(&[PATH.into(), "v1".into()]), "invalid version 'v1'");
        assert_fails(run(&[PATH.into(), "99".into()]), "unsupported version");
        assert_fails(run(&[PATH.into(), "0".into()]), "not a ShareFetch response of version 0");
    }

    #[test]
    fn names_a_fault_in_the_file() {
        assert_fails(print_records(&RECORDED[..100], 1), "incomplete at byte 100");
        assert_fails(print_records(&RECORDED[9..], 1), "expected a four-byte length");
        assert_fails(print_records(b"00 00 02 5e", 1), "kafka-view explain");
        assert_fails(print_records(&RECORDED.repeat(2), 1), "unread bytes follow");
        let mut corrupt = RECORDED.to_vec();
        corrupt[200] ^= 1;
        assert_fails(print_records(&corrupt, 1), "a part of the response has failed");
    }

    #[test]
    fn tells_a_throttled_response_from_an_idle_topic() {
        let print_empty = |throttle_time_ms| {
            let response = ShareFetchResponse { throttle_time_ms, ..Default::default() };
            let mut buffer = [0; 64];
            let len = frame::encode_response(&response, 1, 7, &mut buffer).unwrap();
            print_records(&buffer[..len], 1)
        };
        assert_eq!(print_empty(0), Ok(()));
        assert_fails(print_empty(2500), "throttles the client for 2500 ms");
    }

    /// The gateway throttles in this way.
    #[test]
    fn reads_a_throttled_response_that_has_records() {
        let mut throttled = RECORDED.to_vec();
        throttled[9..13].copy_from_slice(&2500_i32.to_be_bytes()); // after length and header
        assert_eq!(print_records(&throttled, 1), Ok(()));
    }
}
