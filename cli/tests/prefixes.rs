//! Subscriptions, assignments and stored records, with and without the prefix that states their version or type.

use crate::common::cases::one_of;
use crate::common::{Output, kafka_view, lines, project};
use serde_json::{Value, json};

const SUBSCRIPTION: &str = "00010000000100066f7264657273ffffffff00000000";
const ASSIGNMENT: &str = "00000000000100066f72646572730000000100000007ffffffff";
const COMMIT: &str = "00040000000000001267ffffffff010000018bcfe5680000";

fn run(args: &str, hex: &str) -> Output {
    kafka_view(&args.split(' ').chain(["--hex", "-"]).collect::<Vec<_>>(), hex.as_bytes())
}

fn json_of(output: &Output) -> Value {
    serde_json::from_str(output.text()).unwrap_or_else(|_| panic!("{}", output.stderr))
}

#[test]
fn kafkas_records_are_read_with_their_prefix() {
    for file in ["group-coordinator", "share-coordinator", "transaction-coordinator", "metadata", "storage"] {
        let text = std::fs::read_to_string(project(&format!("tests/data/storage/{file}.jsonl"))).unwrap();
        let rows = text.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
        for row in rows.filter(|row| row["framed"].is_string()).step_by(one_of(11)) {
            let [name, body, framed] = ["message", "hex", "framed"].map(|key| row[key].as_str().unwrap());
            let with_version = format!("json {name} --version {}", row["version"]);
            let expected = json_of(&run(&with_version, body));
            assert_eq!(json_of(&run(&format!("json {name}"), framed)), expected, "{name} {framed}");
            let output = run(&with_version, framed);
            assert!(json_of(&output) == expected || output.stderr.contains("omit --version"), "{name} {framed}");

            let output = run(&format!("explain --json --as {name}"), framed);
            let rows = lines(&output);
            assert_eq!((output.status, &rows[0]["message"]), (0, &json!(name)), "{}", output.stderr);
            assert_eq!(rows[1]["size"], (framed.len() - body.len()) / 2, "{name}");
        }
    }
}

#[test]
fn the_prefix_wins_over_another_version() {
    for args in ["", " --version 4", " --version 3", " --version 0"] {
        let output = run(&format!("json OffsetCommitValue{args}"), COMMIT);
        assert_eq!((output.status, &json_of(&output)["offset"]), (0, &json!(4711)), "{args}");
        assert_eq!(output.stderr.contains("ignored --version"), args.ends_with(['3', '0']), "{}", output.stderr);
    }
    let newer = format!("0009{}ffffffffffffabcd", &SUBSCRIPTION[4..]);
    let output = run("json ConsumerProtocolSubscription", &newer);
    assert!(json_of(&output)["topics"] == json!(["orders"]) && output.stderr.contains("as version 3"));
    assert!(run("json OffsetCommitValue", "00ff00").stderr.contains("add --version"));
    assert_eq!(run("json HeartbeatResponse", "001b").status, 2);
}

#[test]
fn a_body_that_begins_with_zeros_has_no_prefix() {
    for body in [&ASSIGNMENT[4..], &format!("{}0000", &ASSIGNMENT[4..])] {
        let output = run("json ConsumerProtocolAssignment --version 0", body);
        assert_eq!(json_of(&output)["assignedPartitions"][0]["partitions"], json!([7]));
    }
    let output = run("explain --as OffsetCommitValue --version 4 --body", &COMMIT[4..]);
    assert!(output.status == 0 && output.text().contains("4711"), "{}", output.stderr);
}

#[test]
fn a_cut_message_shows_its_first_fields() {
    for (name, version, hex, from, shown) in [
        ("ConsumerProtocolSubscription", 1, SUBSCRIPTION, 14, "\"orders\""),
        ("ConsumerProtocolAssignment", 0, ASSIGNMENT, 14, "\"orders\""),
        ("OffsetCommitValue", 4, COMMIT, 10, "4711"),
    ] {
        for len in from..hex.len() / 2 {
            for args in
                [format!("json {name}"), format!("json {name} --version {version}"), format!("explain --as {name}")]
            {
                let output = run(&args, &hex[..2 * len]);
                let is_cut = output.status == 1 && output.stderr.contains(&format!("incomplete at byte {len}"));
                // A program that reads the JSON must not get a part of the message.
                let text = if args.starts_with("json") { &output.stderr } else { output.text() };
                assert!(is_cut && text.contains(shown), "{args}, {len}: {}{}", output.text(), output.stderr);
                assert_eq!(output.stdout.is_empty(), args.starts_with("json"), "{args}, {len}");
            }
        }
    }
    let output = run("json ConsumerProtocolAssignment", &ASSIGNMENT[4..]);
    assert!(output.stdout.is_empty() && output.stderr.contains("add --version"), "{}", output.stderr);
}

#[test]
fn explain_recognizes_a_message_that_can_be_only_one() {
    for (hex, name) in [
        (SUBSCRIPTION, "ConsumerProtocolSubscription"),
        (ASSIGNMENT, "ConsumerProtocolAssignment"),
        (COMMIT, "OffsetCommitValue"),
    ] {
        let output = run("explain", hex);
        assert!(output.status == 0 && output.text().starts_with(name), "{}", output.stderr);
    }
    let output = run("explain", &SUBSCRIPTION[..28]);
    assert!(output.status == 1 && output.stderr.contains("choose one with --as"), "{}", output.stderr);
    let request = "0000001a000300040000000200036170700000000100066f726465727301";
    assert!((1..30).all(|len| !run("explain", &request[..2 * len]).stderr.contains("--as")));
    assert!(run("explain --request OffsetCommitValue --version 4", COMMIT).stderr.contains("--as OffsetCommitValue"));
}
