//! Pins the released interface of the command: subcommands, flags, exit statuses and JSON.
//!
//! Each line of `released/COMMIT.jsonl` records a run of that commit's build: `args`, optional `stdin`, `status`, and
//! `stdout` or `json` if the output is meant for programs. Text for people, such as `about` and `note`, is recorded as
//! `"<text>"`. A list that grows with Kafka is recorded as a few of its elements, followed by `"<more>"`.
//!
//! A release adds a file with what is new in it. Where the first two releases differ, the run is in the later file.
//! `UPDATE_GOLDEN` does not rewrite these files.

use crate::common::{kafka_view, project};
use clap::Parser;
use kafka_view_cli::args::{Command, CommandLine};
use serde_json::{Deserializer, Value, json};

#[test]
fn command_lines_of_701ee05() {
    replay(include_str!("released/701ee05.jsonl"));
}

#[test]
fn command_lines_of_fc2d489() {
    replay(include_str!("released/fc2d489.jsonl"));
}

#[test]
fn command_lines_of_56b516f() {
    replay(include_str!("released/56b516f.jsonl"));
}

#[test]
fn command_lines_of_c303e06() {
    replay(include_str!("released/c303e06.jsonl"));
}

#[test]
fn command_lines_of_2877fdf() {
    replay(include_str!("released/2877fdf.jsonl"));
}

/// `tap` runs until it is stopped, so its flags are only parsed. It shares its JSON with `pcap`.
#[test]
fn flags_of_tap() {
    for flags in [
        "",
        "--listen 127.0.0.1:9092 --lines -vv",
        "--api Fetch,Produce --client a --client b --topic a,b --errors --slower-than 100ms --verbose",
        "--summary --json",
    ] {
        let line = format!("kafka-view tap --upstream broker.test:9093 {flags}");
        let parsed = CommandLine::try_parse_from(line.split_whitespace()).unwrap();
        assert!(matches!(parsed.command, Command::Tap(tap) if tap.listen.to_string() == "127.0.0.1:9092"), "{line}");
    }
}

#[test]
fn only_new_keys_and_new_wording_are_compatible() {
    let released = json!({ "a": [1, null], "b": null, "note": "<text>" });
    assert_eq!(first_break(&released, &json!({ "a": [1, null], "b": null, "c": 3, "note": "any" })), None);
    for changed in [
        json!({ "a": [1, null], "note": "" }),
        json!({ "a": [1], "b": null, "note": "" }),
        json!({ "a": ["1", null], "b": null, "note": "" }),
        json!({ "a": [1, null], "b": null, "note": 0 }),
    ] {
        assert!(first_break(&released, &changed).is_some(), "{changed}");
    }
}

#[test]
fn a_growing_list_keeps_its_elements() {
    let released = json!([1, 3, "<more>"]);
    assert_eq!(first_break(&released, &json!([1, 2, 3, 4])), None);
    assert!(first_break(&released, &json!([1, 2, 4])).is_some());
}

fn replay(runs: &str) {
    assert!(!runs.is_empty());
    let root = project("");
    let expand = |arg: &str| arg.replace("$ROOT", root.to_str().unwrap()).replace("$TMP", env!("CARGO_TARGET_TMPDIR"));
    for run in runs.lines() {
        let run: Value = serde_json::from_str(run).unwrap();
        let (line, stdin) = (run["args"].as_str().unwrap(), run["stdin"].as_str().unwrap_or_default());
        let args: Vec<_> = line.split(' ').map(expand).collect();
        let output = kafka_view(&args.iter().map(String::as_str).collect::<Vec<_>>(), stdin.as_bytes());
        assert_eq!(run["status"], output.status, "{line}: {}", output.stderr);
        if let Some(released) = run["stdout"].as_str() {
            assert_eq!(output.text(), released, "{line}");
        }
        if let Some(released) = run.get("json") {
            let values = Deserializer::from_slice(&output.stdout).into_iter::<Value>().map(Result::unwrap);
            // APIs and versions grow with each Kafka release, so only a few settled APIs are recorded.
            let is_recorded = |api: &Value| released.as_array().unwrap().iter().any(|old| old["key"] == api["key"]);
            let current = values.filter(|value| args[0] != "apis" || is_recorded(value)).collect();
            assert_eq!(first_break(released, &current), None, "{line} with input {stdin:?}");
        }
    }
}

/// Describes the first difference that a program written for `released` could notice.
fn first_break(released: &Value, current: &Value) -> Option<String> {
    match (released, current) {
        (Value::Object(released), Value::Object(current)) => released.iter().find_map(|(key, released)| {
            let Some(current) = current.get(key) else { return Some(format!(".{key} is missing")) };
            Some(format!(".{key}{}", first_break(released, current)?))
        }),
        (Value::Array(released), Value::Array(current)) if released.last().is_some_and(|last| last == "<more>") => {
            let is_missing = |old: &&Value| current.iter().all(|new| first_break(old, new).is_some());
            released[..released.len() - 1].iter().find(is_missing).map(|old| format!(" lacks {old}"))
        }
        (Value::Array(released), Value::Array(current)) if released.len() == current.len() => {
            (0..released.len()).find_map(|i| Some(format!("[{i}]{}", first_break(&released[i], &current[i])?)))
        }
        (Value::String(released), Value::String(_)) if released == "<text>" => None,
        _ => (released != current).then(|| format!(" was {released}, and is {current}")),
    }
}
