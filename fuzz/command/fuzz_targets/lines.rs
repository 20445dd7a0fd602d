//! Fuzzes the lines of `json --lines` and `encode --lines`: each gets an answer, which the other command accepts.
#![no_main]

use kafka_view_cli::testing::lines;
use libfuzzer_sys::fuzz_target;
use serde_json::{Value, json};

fuzz_target!(|data: &[u8]| answer(data));

fn answer(data: &[u8]) {
    let answer = lines::decode(data);
    if is_ok(&answer) && answer.get("json").is_some() {
        let question: Value = serde_json::from_slice(data).expect("a line with an answer is JSON");
        // The answer about a stored entry cannot be encoded.
        if question.get("entry").is_none() {
            let back = json!({
                "message": question["message"], "version": question["version"], "json": answer["json"],
                "unknown": answer.get("unknown").cloned().unwrap_or(Value::Array(Vec::new())),
            });
            let back = lines::encode(back.to_string().as_bytes());
            assert!(is_ok(&back) || answer.get("unknown").is_some(), "{back}");
        }
    }
    let answer = lines::encode(data);
    if is_ok(&answer) {
        let question: Value = serde_json::from_slice(data).expect("a line with an answer is JSON");
        let back = json!({
            "message": question["message"], "version": question["version"], "hex": answer["hex"],
        });
        assert!(is_ok(&lines::decode(back.to_string().as_bytes())));
    }
}

fn is_ok(answer: &Value) -> bool {
    answer["ok"].as_bool().expect("each answer has `ok`")
}
