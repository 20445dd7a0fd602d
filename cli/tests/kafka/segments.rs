//! Compares `kafka-view records` with Kafka's dump tool on the log segments and indexes of a broker.
//!
//! Run it with `tests/kafka/run segments`, which starts a broker, fills topics, and sets `KAFKA_VIEW_DUMP` to the output of
//! the dump tool.

use kafka_view::records::{Batches, ControlRecordView, TimestampType};
use kafka_view_cli::testing::{Command, Text};
use serde_json::Value;
use std::collections::BTreeMap;
use std::path::Path;
use test_support::codecs::decompressed;

/// The lines of `kafka-view records --json`, which must succeed.
fn records(input: &str) -> Vec<Value> {
    let command = Command::parse(["records", "--json", input]).unwrap();
    let mut out = Vec::new();
    let mut text = Text { out: &mut out, colour: false, width: None };
    command.execute(&mut std::io::empty(), &mut text, &mut std::io::sink()).unwrap();
    String::from_utf8(out).unwrap().lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

/// The batches of a file as the command shows them.
fn by_command(file: &str) -> Vec<Value> {
    records(file).iter().flat_map(|line| line["batches"].as_array().unwrap().clone()).collect()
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

/// Returns the kind of an entry in the command's JSON, and the line that the dump tool should print for it.
fn index_line(line: &Value) -> (&str, String) {
    let (kind, entry) = line.as_object().unwrap().iter().find(|(_, value)| value.is_object()).unwrap();
    let number = |key: &str| entry[key].as_i64().unwrap();
    let show = |keys: &str| {
        let field = |key: &str| {
            let mut words = key.split('_');
            let first = words.next().unwrap().to_owned();
            format!(
                "{}: {}",
                words.fold(first, |name, word| name + &word[..1].to_uppercase() + &word[1..]),
                number(key)
            )
        };
        keys.split(' ').map(field).collect::<Vec<_>>().join(" ")
    };
    let text = match kind.as_str() {
        "offset_index" => show("offset position"),
        "time_index" => show("timestamp offset"),
        "transaction_index" => {
            format!("version: 0 {}", show("producer_id first_offset last_offset last_stable_offset"))
        }
        _ => {
            let open = match number("current_txn_first_offset") {
                -1 => ".empty".to_owned(),
                offset => format!("[{offset}]"),
            };
            let mut text = show("producer_id producer_epoch coordinator_epoch");
            text += &format!(" currentTxnFirstOffset: OptionalLong{open} lastTimestamp: {}", number("timestamp"));
            if number("last_offset") >= 0 {
                let first = number("last_sequence") - number("offset_delta");
                text +=
                    &format!(" firstSequence: {first} {}", show("last_sequence last_offset offset_delta timestamp"));
            }
            text
        }
    };
    (kind, text)
}

#[test]
#[ignore = "needs a dump of a broker's logs"]
fn same_index_entries_as_the_dump_tool() {
    let dump = std::env::var_os("KAFKA_VIEW_DUMP").expect("`tests/kafka/run segments` should set KAFKA_VIEW_DUMP");
    let text = std::fs::read_to_string(Path::new(&dump).with_file_name("indexes.txt")).unwrap();
    let (mut folders, mut counts) = (BTreeMap::new(), BTreeMap::<String, usize>::new());
    for part in text.split("Dumping ").skip(1) {
        let (file, output) = part.split_once('\n').unwrap();
        let folder = file.rsplit_once('/').unwrap().0;
        let mut ours = Vec::new();
        for line in folders.entry(folder).or_insert_with(|| records(folder)).iter().filter(|line| line["file"] == file)
        {
            let (kind, text) = index_line(line);
            *counts.entry(kind.to_owned()).or_default() += 1;
            ours.push(text);
        }
        // The dump tool prints the first zeros of an empty, preallocated index as an entry.
        let is_entry = |line: &&str| !line.ends_with(" position: 0") && !line.starts_with("timestamp: 0 ");
        assert_eq!(output.lines().map(str::trim_end).filter(is_entry).collect::<Vec<_>>(), ours, "{file}");
    }
    println!("equal: {counts:?} in {} folders", folders.len());
    assert!(counts.len() == 4 && counts.values().all(|&count| count >= 10), "{counts:?}");
}
