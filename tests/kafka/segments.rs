//! Compares `kafka-view records` with Kafka's dump tool on the log segments of a broker.
//!
//! Run it with `tests/kafka/run segments`, which starts a broker, fills topics, and sets `KAFKA_VIEW_DUMP` to the output of
//! the dump tool.

use crate::support::codecs::decompressed;
use kafka_view::records::{Batches, ControlRecordView, TimestampType};
use kafka_view_cli::args::{Command, CommandLine};
use kafka_view_cli::text::Text;
use serde_json::Value;
use std::collections::BTreeMap;

/// The batches of a file as `kafka-view records --json` shows them.
fn by_command(file: &str) -> Vec<Value> {
    let command: Command = <CommandLine as clap::Parser>::parse_from(["kafka-view", "records", "--json", file]).command;
    let mut out = Vec::new();
    let mut text = Text { out: &mut out, colour: false, width: None };
    // The command fails if it cannot decompress a batch, but still prints its header.
    let _ = kafka_view_cli::execute(&command, &mut std::io::empty(), &mut text, &mut std::io::sink());
    let lines = String::from_utf8(out).unwrap();
    let lines = lines.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    lines.flat_map(|line| line["batches"].as_array().unwrap().clone()).collect()
}

/// The lines that the dump tool should print for a file: batch headers from the command, records from the library.
fn expected_lines(file: &str, counts: &mut BTreeMap<String, usize>) -> Vec<String> {
    let bytes = std::fs::read(file).unwrap();
    let mut lines = Vec::new();
    let shown = by_command(file);
    // The last batch may be incomplete, because the broker was still writing it.
    let batches: Vec<_> = Batches::new(&bytes).map_while(Result::ok).collect();
    assert_eq!(shown.len(), batches.len(), "{file}");
    for (json, batch) in shown.iter().zip(&batches) {
        let time = if json["timestamp_type"] == "append" { "LogAppendTime" } else { "CreateTime" };
        let horizon = match &json["delete_horizon"] {
            Value::Null => "OptionalLong.empty".to_owned(),
            at => format!("OptionalLong[{at}]"),
        };
        let base_sequence = json["base_sequence"].as_i64().unwrap();
        let last_sequence = match base_sequence {
            -1 => -1,
            base => (base + json["last_offset_delta"].as_i64().unwrap()) & i64::from(i32::MAX),
        };
        lines.push(format!(
            "baseOffset: {} lastOffset: {} count: {} baseSequence: {base_sequence} lastSequence: {last_sequence} producerId: {} \
             producerEpoch: {} partitionLeaderEpoch: {} isTransactional: {} isControl: {} deleteHorizonMs: {horizon} position: {} \
             {time}: {} size: {} magic: {} compresscodec: {} crc: {} isvalid: {}",
            json["base_offset"],
            json["last_offset"],
            json["count"],
            json["producer_id"],
            json["producer_epoch"],
            json["partition_leader_epoch"],
            json["transactional"],
            json["control"],
            batch.start(),
            json["max_timestamp"],
            json["size"],
            json["magic"],
            json["codec"].as_str().unwrap(),
            json["crc"],
            batch.verify_crc().is_ok(),
        ));
        let kind = match (batch.is_control(), batch.is_transactional(), batch.producer_id() >= 0) {
            (true, ..) => "control",
            (_, true, _) => "transactional",
            (.., true) => "idempotent",
            _ if batch.timestamp_type() == TimestampType::LogAppend => "appended",
            _ => "plain",
        };
        *counts.entry(format!("{kind} {}", batch.codec())).or_default() += 1;
        let payload = decompressed(batch).unwrap();
        let mut read = 0;
        for record in batch.records_in(&payload).unwrap() {
            let record = record.unwrap();
            let size = |bytes: Option<&[u8]>| bytes.map_or(-1, |bytes| bytes.len() as i64);
            let keys: Vec<_> = record.headers.iter().map(|header| header.key.to_string()).collect();
            let mut line = format!(
                "| offset: {} {time}: {} keySize: {} valueSize: {} sequence: {} headerKeys: [{}]",
                record.offset,
                record.timestamp,
                size(record.key),
                size(record.value),
                record.sequence.unwrap_or(-1),
                keys.join(","),
            );
            if batch.is_control() {
                line += &match record.control().unwrap() {
                    ControlRecordView::Abort(marker) => {
                        format!(" endTxnMarker: ABORT coordinatorEpoch: {}", marker.coordinator_epoch)
                    }
                    ControlRecordView::Commit(marker) => {
                        format!(" endTxnMarker: COMMIT coordinatorEpoch: {}", marker.coordinator_epoch)
                    }
                    ControlRecordView::LeaderChange(_) => " LeaderChange".to_owned(),
                    ControlRecordView::SnapshotHeader(_) => " SnapshotHeader".to_owned(),
                    ControlRecordView::SnapshotFooter(_) => " SnapshotFooter".to_owned(),
                    ControlRecordView::KRaftVersion(_) => " KRaftVersion".to_owned(),
                    ControlRecordView::KRaftVoters(_) => " KRaftVoters".to_owned(),
                    other => panic!("{other:?}"),
                };
            }
            lines.push(line);
            read += 1;
        }
        if let Some(records) = json["records"].as_array().filter(|_| json.get("error").is_none()) {
            assert_eq!(records.len(), read);
        }
    }
    lines
}

/// A line of the dump tool without the keys and values, which it shows in its own way. `None` for other lines.
fn without_values(line: &str) -> Option<String> {
    if line.starts_with("baseOffset: ") {
        return Some(line.trim_end().to_owned());
    }
    let rest = line.strip_prefix("| offset: ")?;
    let end = rest.find("]").map_or(rest.len(), |at| at + 1);
    let (front, payload) = rest.split_at(end);
    let mut text = format!("| offset: {front}");
    let payload = payload.trim_start();
    if payload.starts_with("endTxnMarker: ") {
        text += &format!(" {}", payload.trim_end());
    }
    for name in ["LeaderChange", "SnapshotHeader", "SnapshotFooter", "KRaftVersion", "KRaftVoters"] {
        if payload.starts_with(name) {
            text += &format!(" {name}");
        }
    }
    Some(text)
}

#[test]
#[ignore = "needs a dump of a broker's logs"]
fn same_lines_as_the_dump_tool() {
    let dump = std::env::var_os("KAFKA_VIEW_DUMP").expect("`tests/kafka/run segments` should set KAFKA_VIEW_DUMP");
    let text = String::from_utf8_lossy(&std::fs::read(dump).unwrap()).into_owned();
    let (mut counts, mut lines, mut files) = (BTreeMap::new(), 0, 0);
    for part in text.split("Dumping ").skip(1) {
        let (file, output) = part.split_once('\n').unwrap();
        let kafka: Vec<_> = output.lines().filter_map(without_values).collect();
        let ours = expected_lines(file.trim(), &mut counts);
        for (i, (kafka, ours)) in kafka.iter().zip(&ours).enumerate() {
            assert_eq!(kafka, ours, "{file}, line {i}");
        }
        assert_eq!(kafka.len(), ours.len(), "{file}");
        lines += ours.len();
        files += 1;
    }
    println!("equal: {lines} lines about batches and records in {files} files. Batches: {counts:?}");
    for codec in ["none", "gzip", "snappy", "lz4", "zstd"] {
        for kind in ["plain", "idempotent", "transactional", "appended"] {
            assert!(counts.contains_key(&format!("{kind} {codec}")), "no {kind} batch of {codec}: {counts:?}");
        }
    }
    assert!(counts["control none"] >= 20, "{counts:?}");
}
