//! Large input takes a small multiple of its size, or is refused with the name of a limit.

use crate::common::{Output, Temporary, framed, kafka_view, lines, project, span, under_ulimit};
use base64::prelude::{BASE64_STANDARD, Engine};
use kafka_view::messages::Message;
use kafka_view_cli::testing::explain::{StartsWith, What, explain};
use kafka_view_cli::testing::json::encode;
use serde_json::json;
use std::io::{self, Read};
use std::process::{Command, Stdio};
use test_support::capture::{Link, Recording, pcap_header, pcap_packet, pcapng};

/// The header of an OffsetFetch request of version 1, and an empty body.
const OFFSET_FETCH: &[u8] = b"\0\x09\0\x01\0\0\0\x07\0\x01c\0\x01g\0\0\0\0";

/// An OffsetFetch response of version 1 with one topic. Each partition has 16 bytes.
fn offsets(partitions: u32, offset: u64) -> Vec<u8> {
    let mut body = [b"\0\0\0\x01\0\x01t", &partitions.to_be_bytes()[..]].concat();
    for index in 0..partitions {
        body.extend([&index.to_be_bytes()[..], &offset.to_be_bytes(), &[0; 4]].concat());
    }
    body
}

/// Runs a command line, in which `A` and `B` stand for the files, with this much memory for data.
fn within(mebibytes: usize, line: &str, files: &[&[u8]]) -> (Option<i32>, String) {
    let files: Vec<_> = files.iter().map(|bytes| Temporary::new(bytes)).collect();
    let args =
        line.split(' ').map(|arg| ["A", "B"].iter().position(|it| *it == arg).map_or(arg, |at| files[at].path()));
    let mut command = under_ulimit(&format!("-d {}", mebibytes << 10), env!("CARGO_BIN_EXE_kafka-view"));
    let output = command.args(args).stdin(std::fs::File::open(files[0].path()).unwrap()).output().unwrap();
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(stderr.lines().all(|it| it.contains("credentials are masked")), "{line}: {stderr}");
    (output.status.code(), String::from_utf8(output.stdout).unwrap())
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux's memory limits")]
fn json_and_differences_are_not_built_in_memory() {
    const PARTITIONS: u32 = 30_000;
    let body = offsets(PARTITIONS, 5);
    let request = framed(OFFSET_FETCH);
    let response = framed(&[b"\0\0\0\x07", &body[..]].concat());
    let mut capture = pcap_header(Link::Raw);
    for segment in Recording::of(&[(0, &request), (1, &response)]).segments(40_000, 1, 60_000) {
        capture.extend(pcap_packet(segment.time, &segment.packet(Link::Raw, false), usize::MAX));
    }
    let line = json!({ "message": "OffsetFetchResponse", "version": 1, "hex": hex::encode(&body) }).to_string();
    for (command, files, status, word) in [
        ("json OffsetFetchResponse --version 1 A", &[&body[..]][..], 0, "committedOffset"),
        ("json --lines", &[line.as_bytes()], 0, "committedOffset"),
        ("conversation --json A B", &[&request, &response], 0, "committedOffset"),
        ("pcap --json A", &[&capture], 0, "committedOffset"),
        ("diff --body --response OffsetFetch --version 1 A B", &[&body, &offsets(PARTITIONS, 6)], 1, "CommittedOffset"),
    ] {
        let (code, output) = within(10, command, files);
        assert_eq!((code, output.matches(word).count()), (Some(status), PARTITIONS as usize), "{command}");
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux's memory limits")]
fn a_value_in_json_takes_about_a_hundred_bytes() {
    let partitions = vec![r#"{"partitionIndex":1}"#; 50_000].join(",");
    let json = format!(r#"{{"topics":[{{"partitions":[{partitions}]}}]}}"#);
    let line = format!(r#"{{"message":"OffsetFetchResponse","version":1,"json":{json}}}"#);
    let (code, output) = within(20, "encode --lines", &[line.as_bytes()]);
    assert!(code == Some(0) && output.starts_with(r#"{"ok":true"#) && output.len() > 50_000 * 32);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux's memory limits")]
fn only_the_part_of_a_value_that_diff_shows_becomes_text() {
    // SyncGroup responses of version 0.
    let [a, b] = [1, 2].map(|last| [&[0, 0], &framed(&[vec![0; 12 << 20], vec![last]].concat())[..]].concat());
    let (code, output) = within(36, "diff --body --response SyncGroup --version 0 A B", &[&a, &b]);
    assert!(code == Some(1) && output.contains("AAAAAQ==\"") && output.contains("AAAAAg==\""), "{output}");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux's memory limits")]
fn only_one_large_secret_is_copied_at_a_time() {
    let [a, b] = [b'a', b'b'].map(|byte| framed(&vec![byte; 12 << 20]));
    let (code, output) = within(44, "diff --body --request SaslAuthenticate --version 0 A B", &[&a, &b]);
    assert!(code == Some(1) && output.contains("secret 2"), "{output}");
    let request = framed(&[b"\0\x24\0\0\0\0\0\x07\0\x01c", &a[..]].concat());
    let response = framed(&[b"\0\0\0\x07\0\0\xff\xff", &b[..]].concat());
    let (code, output) = within(44, "conversation -v A B", &[&request, &response]);
    assert_eq!((code, output.matches("****…").count()), (Some(0), 2), "{output}");
}

#[test]
fn an_error_at_the_end_leaves_no_partial_json() {
    let body = offsets(2000, 5);
    let cut = &body[..body.len() - 1];
    let output = kafka_view(&["json", "OffsetFetchResponse", "--version", "1"], cut);
    assert_eq!((output.status, output.text()), (1, ""));
    let line = json!({ "message": "OffsetFetchResponse", "version": 1, "hex": hex::encode(cut) }).to_string();
    let answer = lines(&kafka_view(&["json", "--lines"], line.as_bytes())).remove(0);
    assert!(answer["ok"] == false && answer.get("json").is_none(), "{answer}");
}

fn assert_refused(output: &Output, reason: &str) {
    assert!(output.status == 1 && output.stdout.is_empty() && output.stderr.contains(reason), "{}", output.stderr);
}

/// Creates a file that begins with these bytes, and takes no space for its zeros.
fn sparse(front: &[u8], len: u64) -> Temporary {
    let file = Temporary::new(front);
    std::fs::File::options().write(true).open(file.path()).unwrap().set_len(len).unwrap();
    file
}

#[test]
fn a_file_above_its_limit_is_refused() {
    let (large, empty) = (sparse(b"", (256 << 20) + 1), Temporary::new(b""));
    let [large, empty] = [large.path(), empty.path()];
    for (args, limit) in [
        (&["explain", large][..], "256 MiB"),
        (&["json", "HeartbeatResponse", "--version", "0", large], "256 MiB"),
        (&["diff", large, empty], "256 MiB"),
        (&["conversation", empty, large], "256 MiB"),
        (&["records", "--hex", large], "256 MiB"),
        (&["conversation", empty, empty, "--timing", large], "128 MiB"),
        (&["encode", "HeartbeatResponse", "--version", "0", large], "128 MiB"),
    ] {
        assert_refused(&kafka_view(args, b""), &format!("exceeds the limit of {limit}"));
    }
}

#[test]
fn endless_input_is_refused() {
    for (args, error) in [
        (&["explain", "-"][..], "standard input exceeds the limit of 256 MiB"),
        (&["explain", "--html", "-"], "standard input exceeds the limit of 16 MiB for a web page: omit --html"),
        (&["json", "--lines"], "line 1 exceeds the limit of 128 MiB"),
    ] {
        let mut command = Command::new(env!("CARGO_BIN_EXE_kafka-view"));
        command.args(args).stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped());
        let mut child = command.spawn().unwrap();
        // The command leaves long before the end.
        let copied = io::copy(&mut io::repeat(b' ').take(300 << 20), &mut child.stdin.take().unwrap());
        let output = child.wait_with_output().unwrap();
        assert!(copied.is_err() && output.status.code() == Some(1), "{args:?}");
        assert_eq!(String::from_utf8(output.stderr).unwrap(), format!("kafka-view: {error}\n"));
    }
}

/// A Produce request with this many batches, the last `damaged` of which have a wrong checksum.
fn batches(all: usize, damaged: usize) -> Vec<u8> {
    let batch = span("m2-none-create-1");
    let mut wrong = batch.clone();
    wrong[20] ^= 1;
    let records = BASE64_STANDARD.encode([batch.repeat(all - damaged), wrong.repeat(damaged)].concat());
    let json = json!({ "topicData": [{ "partitionData": [{ "records": records }] }] });
    let body = encode(Message::from_name("ProduceRequest").unwrap(), 3, &json, &[]).unwrap();
    framed(&[b"\0\0\0\x03\0\0\0\x07\0\x01c", &body[..]].concat())
}

#[test]
fn batches_without_rows_are_counted_and_checked() {
    let request = batches(10_500, 3);
    let explained = explain(&request, 0, What::Requests, StartsWith::Frame);
    let rows = |name: &str| explained.rows.iter().filter(|row| row.name.starts_with(name)).count();
    assert_eq!((rows("RecordBatch["), rows("and 500 more")), (10_000, 1));
    assert!(explained.rows.iter().any(|row| row.value.as_deref() == Some("10500 RecordBatches")));
    let [first, others] = &explained.faults[..] else { panic!("{:?}", explained.faults) };
    assert_eq!(first.path, "topicData[0].partitionData[0].records, batch 10497");
    assert!(others.to_string().ends_with("2 more batches are damaged"), "{others}");
    crate::common::assert_tiles(&explained.rows, 0, request.len());
}

#[test]
fn damaged_batches_in_traffic_are_counted_beyond_the_first_hundred() {
    let request = batches(1000, 1000);
    let mut capture = pcap_header(Link::Raw);
    for segment in Recording::of(&[(0, &request)]).segments(40_000, 1, 60_000) {
        capture.extend(pcap_packet(segment.time, &segment.packet(Link::Raw, false), usize::MAX));
    }
    let empty = Temporary::new(b"");
    for (args, input) in [(&["conversation", "-", empty.path()][..], &request), (&["pcap", "-"], &capture)] {
        let text = kafka_view(args, input);
        assert!(text.status == 1 && text.text().contains("and 995 more errors"), "{}", text.text());
        assert!(text.stderr.contains("and 980 more errors"), "{}", text.stderr);
        let line = lines(&kafka_view(&[args, &["--json"]].concat(), input)).remove(0);
        assert_eq!(line["errors"].as_array().unwrap().len(), 101);
        assert_eq!(line["errors"][100]["kind"], "900 more batches are damaged");
    }
}

#[test]
fn a_page_has_a_limit() {
    let file = sparse(b"", (16 << 20) + 1);
    let output =
        kafka_view(&["explain", "--html", "--body", "--response", "Heartbeat", "--version", "0", file.path()], b"");
    assert_refused(&output, "the limit of 16 MiB for a web page");
    let text = kafka_view(&["explain", "--html", "--from", "hex", "-"], &vec![b'0'; (32 << 20) + 2]);
    assert_refused(&text, "the limit of 16 MiB for a web page");
}

#[test]
fn a_file_for_another_subcommand_is_recognized() {
    let empty = Temporary::new(b"");
    let compressed = std::fs::read(project("cli/tests/data/busy-producer.pcap.zst")).unwrap();
    for front in [pcap_header(Link::Ethernet), pcapng(Link::Raw, &[]), compressed] {
        let file = sparse(&front, 1 << 30);
        for args in [
            &["explain"][..],
            &["records"],
            &["json", "HeartbeatResponse", "--version", "0"],
            &["diff", "-"],
            &["conversation", empty.path()],
        ] {
            let output = kafka_view(&[args, &[file.path()]].concat(), &framed(OFFSET_FETCH));
            assert_refused(&output, "is a packet capture: use `kafka-view pcap`");
        }
    }
    let batch = span("m2-none-create-1");
    let (small, large) = (Temporary::new(&batch), sparse(&batch, 1 << 30));
    for args in [&["explain", large.path()][..], &["pcap", large.path()], &["conversation", small.path(), empty.path()]]
    {
        assert_refused(&kafka_view(args, b""), "is a log segment: use `kafka-view records`");
    }
    let mut damaged = batch;
    damaged[20] ^= 1;
    assert_refused(&kafka_view(&["conversation", "-", empty.path()], &damaged), "use `kafka-view records`");
    assert!(kafka_view(&["explain", "-"], &damaged).stderr.contains("use `kafka-view records`"));
    // A body can begin with any number.
    let args = ["json", "HeartbeatResponse", "--version", "1", "--from", "binary"];
    assert_eq!(kafka_view(&args, &pcap_header(Link::Ethernet)).status, 0);
}
