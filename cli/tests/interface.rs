//! Pins the interface that scripts rely on: subcommands, flags, exit statuses and JSON.
//!
//! Each line of `interface/runs.jsonl` records a run: `args`, optional `stdin`, `status`, and `stdout` or `json` if the
//! output is meant for programs. Text for people, such as `about` and `note`, is recorded as `"<text>"`. A list that grows
//! with Kafka is recorded as a few of its elements, followed by `"<more>"`.
//!
//! Add a run for each new flag or key. `UPDATE_GOLDEN` does not rewrite the file.

use crate::common::{kafka_view, project};
use kafka_view_cli::testing::Command;
use serde_json::{Deserializer, Value, json};

#[test]
fn recorded_runs() {
    replay(include_str!("interface/runs.jsonl"));
}

/// `tap` runs until it is stopped, so its flags are only parsed. It shares its JSON with `pcap`.
#[test]
fn flags_of_tap() {
    for flags in [
        "",
        "--listen 127.0.0.1:9092 --lines -vv",
        "--api Fetch,Produce --client a --client b --topic a,b --errors --slower-than 100ms --verbose",
        "--summary --json",
        "--show-secrets",
        "--json --redact",
    ] {
        let line = format!("tap --upstream broker.test:9093 {flags}");
        let parsed = Command::parse(line.split_whitespace()).unwrap();
        assert!(format!("{parsed:?}").contains("listen: 127.0.0.1:9092"), "{line}");
    }
}

#[test]
fn only_new_keys_and_new_wording_are_compatible() {
    let recorded = json!({ "a": [1, null], "b": null, "note": "<text>" });
    assert_eq!(first_break(&recorded, &json!({ "a": [1, null], "b": null, "c": 3, "note": "any" })), None);
    for changed in [
        json!({ "a": [1, null], "note": "" }),
        json!({ "a": [1], "b": null, "note": "" }),
        json!({ "a": ["1", null], "b": null, "note": "" }),
        json!({ "a": [1, null], "b": null, "note": 0 }),
    ] {
        assert!(first_break(&recorded, &changed).is_some(), "{changed}");
    }
}

#[test]
fn a_growing_list_keeps_its_elements() {
    let recorded = json!([1, 3, "<more>"]);
    assert_eq!(first_break(&recorded, &json!([1, 2, 3, 4])), None);
    assert!(first_break(&recorded, &json!([1, 2, 4])).is_some());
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
        if let Some(recorded) = run["stdout"].as_str() {
            assert_eq!(output.text(), recorded, "{line}");
        }
        if let Some(recorded) = run.get("json") {
            let values = Deserializer::from_slice(&output.stdout).into_iter::<Value>().map(Result::unwrap);
            // APIs and versions grow with each Kafka release, so only a few settled APIs are recorded.
            let is_recorded = |api: &Value| recorded.as_array().unwrap().iter().any(|old| old["key"] == api["key"]);
            let current = values.filter(|value| args[0] != "apis" || is_recorded(value)).collect();
            assert_eq!(first_break(recorded, &current), None, "{line} with input {stdin:?}");
        }
    }
}

/// Describes the first difference that a program written for `recorded` could notice.
fn first_break(recorded: &Value, current: &Value) -> Option<String> {
    match (recorded, current) {
        (Value::Object(recorded), Value::Object(current)) => recorded.iter().find_map(|(key, recorded)| {
            let Some(current) = current.get(key) else { return Some(format!(".{key} is missing")) };
            Some(format!(".{key}{}", first_break(recorded, current)?))
        }),
        (Value::Array(recorded), Value::Array(current)) if recorded.last().is_some_and(|last| last == "<more>") => {
            let is_missing = |old: &&Value| current.iter().all(|new| first_break(old, new).is_some());
            recorded[..recorded.len() - 1].iter().find(is_missing).map(|old| format!(" lacks {old}"))
        }
        (Value::Array(recorded), Value::Array(current)) if recorded.len() == current.len() => {
            (0..recorded.len()).find_map(|i| Some(format!("[{i}]{}", first_break(&recorded[i], &current[i])?)))
        }
        (Value::String(recorded), Value::String(_)) if recorded == "<text>" => None,
        _ => (recorded != current).then(|| format!(" was {recorded}, and is {current}")),
    }
}
