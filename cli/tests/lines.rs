//! `json --lines` and `encode --lines`: round trips, entries, and answers to invalid lines.

use crate::common::{VECTORS, kafka_view};
use serde_json::{Value, json};

fn answers(command: &str, lines: &[String]) -> Vec<Value> {
    let output = kafka_view(&[command, "--lines"], lines.join("\n").as_bytes());
    assert_eq!(output.status, 0);
    assert!(output.stderr.lines().all(|line| line.contains("--redact")), "{}", output.stderr);
    let answers: Vec<_> = output.text().lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert_eq!(answers.len(), lines.len());
    answers
}

fn sorted(unknown: &Value) -> Vec<String> {
    let mut unknown: Vec<_> = unknown.as_array().into_iter().flatten().map(Value::to_string).collect();
    unknown.sort();
    unknown
}

#[test]
fn there_and_back() {
    assert!(VECTORS.len() >= 351, "{}", VECTORS.len());
    let lines: Vec<_> = VECTORS.iter().map(Value::to_string).collect();
    for (answer, vector) in answers("json", &lines).iter().zip(VECTORS.iter()) {
        assert_eq!((&answer["ok"], &answer["rest"]), (&json!(true), &json!(0)), "{answer} {vector}");
        assert_eq!(answer["json"], vector["json"]);
        assert_eq!(sorted(&answer["unknown"]), sorted(&vector["unknown"]));
        assert_eq!(answer.get("unknown").is_some(), vector.get("unknown").is_some());
    }
    for (answer, vector) in answers("encode", &lines).iter().zip(VECTORS.iter()) {
        assert_eq!(answer, &json!({ "ok": true, "hex": vector["hex"] }));
    }
}

/// Kafka's consumers understand each other across versions, but stored records must have a known one.
#[test]
fn versioned() {
    let line = |message: &str, hex: String| json!({ "entry": "versioned", "message": message, "hex": hex }).to_string();
    // A subscription with all fields of version 3, and four bytes more.
    let body = "000000010002743100000002010200000000ffffffffffff";
    let of_version =
        |version: i16| line("ConsumerProtocolSubscription", format!("{}{body}", hex::encode(version.to_be_bytes())));
    let all: Vec<_> = [-1, 0, 1, 2, 3, 4, i16::MAX].map(of_version).into();
    let answers = answers("json", &all);
    assert_eq!(answers[0]["kind"], "ConsumerProtocolSubscription has versions 0 to 3, not -1");
    let rest: Vec<_> = answers[1..].iter().map(|answer| answer["rest"].as_i64().unwrap()).collect();
    assert_eq!(rest, [10, 6, 2, 0, 0, 0]);
    assert_eq!((&answers[5], &answers[6]), (&answers[4], &answers[4]));

    let stored = line("OffsetCommitValue", "00050000".to_owned());
    assert_eq!(self::answers("json", &[stored])[0]["kind"], "OffsetCommitValue has versions 0 to 4, not 5");
}

#[test]
fn entries() {
    let line = |entry: &str, message: Value, version: Value, hex: &str| {
        json!({ "entry": entry, "message": message, "version": version, "hex": hex }).to_string()
    };
    let null = Value::Null;
    let api_versions =
        "0012000300000065000d61646d696e636c69656e742d3100126170616368652d6b61666b612d6a61766106322e382e3000";
    let answers = answers(
        "json",
        &[
            line("request", null.clone(), null.clone(), api_versions),
            line("request", null.clone(), null.clone(), "03e7000100000001000161"),
            line("header-peek", null.clone(), null.clone(), "03e7000100000001000161"),
            line("header", "RequestHeader".into(), 2.into(), "00120003ffffffffffff010302cafe"),
            line("response", "ApiVersionsResponse".into(), 3.into(), "00000009000002001200000004000000000000"),
            line("response", "ApiVersionsResponse".into(), 3.into(), "0000000900"),
            line("api-versions-fallback", "ApiVersionsResponse".into(), 4.into(), "002300000001001200000003"),
            line("versioned", "ConsumerProtocolSubscription".into(), null.clone(), "0000000000010001740000000009"),
            line("versioned", "ConsumerProtocolSubscription".into(), null.clone(), "00"),
            line("batches", null.clone(), null.clone(), "00000000"),
            line("uvarint", null.clone(), null.clone(), "960107"),
            line("varint", null.clone(), null.clone(), "96"),
            line("sasl", null.clone(), null, "0000000e00110000000000010001610001500000000100"),
        ],
    );
    assert_eq!(answers[0]["json"]["headerVersion"], 2);
    assert_eq!(answers[0]["json"]["header"]["clientId"], "adminclient-1");
    assert_eq!(answers[0]["json"]["body"]["clientSoftwareVersion"], "2.8.0");
    assert_eq!(
        (&answers[1]["ok"], &answers[1]["kind"]),
        (&json!(false), &json!("the messages of this API are not supported"))
    );
    assert_eq!(
        answers[2],
        json!({ "ok": true, "json": { "requestApiKey": 999, "requestApiVersion": 1, "correlationId": 1 }, "rest": 3 })
    );
    assert_eq!(answers[3]["unknown"], json!([{ "path": "", "tag": 3, "hex": "cafe" }]));
    assert_eq!(answers[4]["json"]["header"], json!({ "correlationId": 9 }));
    assert_eq!(
        answers[5],
        json!({ "ok": false, "kind": "incomplete", "incomplete": true, "missing": 2, "offset": 5, "path": "body.errorCode" })
    );
    assert_eq!(answers[6]["json"]["errorCode"], 35);
    assert_eq!((&answers[7]["json"], &answers[7]["rest"]), (&json!({ "topics": ["t"], "userData": "" }), &json!(1)));
    assert_eq!((&answers[8]["kind"], &answers[8]["missing"]), (&json!("incomplete"), &json!(1)));
    assert_eq!(answers[9]["kind"], "unsupported entry batches");
    assert_eq!(answers[10], json!({ "ok": true, "json": 150, "rest": 1 }));
    assert_eq!(
        (&answers[11]["kind"], &answers[11]["missing"], &answers[11]["offset"]),
        (&json!("incomplete"), &json!(1), &json!(1))
    );
    let frames = &answers[12]["json"]["frames"];
    assert_eq!((&frames[0]["body"], &frames[1]), (&json!({ "mechanism": "P" }), &json!({ "rawToken": "00" })));
}

/// If a stream of frames has an error, the answer includes the frames before it.
#[test]
fn frames() {
    let line = |context: &str, limit: Value, hex: &str| {
        json!({ "entry": "frame", "context": context, "limit": limit, "hex": hex }).to_string()
    };
    let two = "0000000400000001 0000000500000002ff".replace(' ', "");
    let answers = answers(
        "json",
        &[
            line("response", 5.into(), &two),
            line("response", 4.into(), &two),
            line("request", 100.into(), &two),
            line("raw", 100.into(), &format!("00000000{two}")),
            line("response", 100.into(), &two[..32]),
            line("response", 100.into(), &two[..20]),
            line("response", 100.into(), &format!("{two}ffffffff")),
            line("response", (-1).into(), &two),
            line("token", 100.into(), &two),
            json!({ "entry": "frame", "hex": two }).to_string(),
            json!({ "entry": "frame", "context": "raw", "hex": "" }).to_string(),
        ],
    );
    assert_eq!(answers[0], json!({ "ok": true, "json": { "frames": ["00000001", "00000002ff"] }, "rest": 0 }));
    let fault = |answer: &Value| {
        let of = |key: &str| answer[key].clone();
        json!([of("kind"), of("incomplete"), of("missing"), of("offset"), of("consumed"), of("json")["frames"]])
    };
    assert_eq!(fault(&answers[1]), json!(["frame above the limit", false, 0, 8, 8, ["00000001"]]));
    assert_eq!(fault(&answers[2]), json!(["frame too small", false, 0, 0, 0, []]));
    assert_eq!(answers[3]["json"]["frames"], json!(["", "00000001", "00000002ff"]));
    assert_eq!(fault(&answers[4]), json!(["incomplete", true, 1, 16, 8, ["00000001"]]));
    assert_eq!(fault(&answers[5]), json!(["incomplete", true, 2, 10, 8, ["00000001"]]));
    assert_eq!(fault(&answers[6]), json!(["negative frame length", false, 0, 17, 17, ["00000001", "00000002ff"]]));
    assert_eq!(answers[7]["kind"], "\"limit\" must be a number of bytes");
    assert_eq!(answers[8]["kind"], "\"context\" must be request, response or raw, not token");
    assert_eq!(answers[9]["kind"], "the line has no \"context\"");
    assert_eq!(answers[10]["json"]["frames"], json!([]));
}

/// Each entry accepts only one kind of message.
#[test]
fn kinds_of_messages() {
    let cases = [
        ("header", "ShareFetchRequest", "ShareFetchRequest is not a header"),
        ("request", "ShareFetchResponse", "ShareFetchResponse is not a request"),
        ("request", "ShareFetchRequest", "the header is for API Fetch"),
        ("response", "ShareFetchRequest", "ShareFetchRequest is not a response"),
        ("versioned", "ResponseHeader", "ResponseHeader is not a message in a bytes field or a record"),
        ("api-versions-fallback", "ApiVersionsRequest", "ApiVersionsRequest is not a response"),
        ("api-versions-fallback", "FetchResponse", "FetchResponse has no other version to fall back to"),
    ];
    let line = |(entry, message, _): &(&str, &str, &str)| {
        json!({ "entry": entry, "message": message, "version": 1, "hex": "0001000400000001ffff" }).to_string()
    };
    for (answer, (.., kind)) in answers("json", &cases.iter().map(line).collect::<Vec<_>>()).iter().zip(&cases) {
        assert_eq!(answer["kind"], *kind);
    }
}

/// The answer says which versions there are.
#[test]
fn versions_that_do_not_exist() {
    let line = json!({ "message": "ShareFetchRequest", "version": 99, "hex": "", "json": {} }).to_string();
    let request = json!({ "entry": "request", "hex": "004e00630000000100016100" }).to_string();
    let text = "ShareFetchRequest has versions 0 to 2, not 99";
    assert_eq!(answers("encode", std::slice::from_ref(&line))[0]["kind"], text);
    for answer in answers("json", &[line, request]) {
        assert_eq!((&answer["ok"], &answer["kind"]), (&json!(false), &json!(text)));
    }
}

#[test]
fn invalid_lines_have_answers() {
    let bad = [
        "",
        "{",
        "[]",
        "null",
        "{}",
        "\u{7f}",
        "{\"message\":1}",
        r#"{"message":"Nothing","version":0,"hex":"","json":{}}"#,
        r#"{"message":"RequestHeader","version":70000,"hex":"","json":{}}"#,
        r#"{"message":"RequestHeader","version":-1,"hex":"","json":{}}"#,
        r#"{"message":"RequestHeader","version":1,"hex":"0","json":[]}"#,
        r#"{"message":"RequestHeader","version":1,"hex":"zz","json":{"correlationId":2147483648}}"#,
        r#"{"message":"RequestHeader","version":1,"hex":7,"json":{"clientId":7}}"#,
        r#"{"message":"RequestHeader","version":1,"entry":"uvarint","hex":"","json":{"nothing":7}}"#,
        r#"{"message":"RequestHeader","version":1,"hex":"00","json":{},"unknown":[{"path":"","tag":-1,"hex":""}]}"#,
        r#"{"message":"ShareFetchRequest","version":0,"hex":"00","json":{"maxRecords":5}}"#,
    ];
    let bad: Vec<_> = bad.iter().map(|line| (*line).to_owned()).collect();
    for command in ["json", "encode"] {
        let mut lines = bad.clone();
        // An empty line gets an answer, too. The last line does not need a line break.
        lines
            .push(r#"{"message":"ResponseHeader","version":0,"hex":"00000007","json":{"correlationId":7}}"#.to_owned());
        let answers = answers(command, &lines);
        let (last, rest) = answers.split_last().unwrap();
        assert_eq!(last["ok"], true);
        for (answer, line) in rest.iter().zip(&bad) {
            assert_eq!(answer["ok"], false, "{command} {line}");
            assert!(answer["kind"].as_str().is_some_and(|kind| !kind.is_empty()), "{answer}");
            assert!(
                answer["incomplete"].is_boolean() && answer["missing"].is_u64() && answer["offset"].is_u64(),
                "{answer}"
            );
        }
    }
    let output = kafka_view(&["json", "--lines"], b"\xff\xff\n\xc3");
    assert_eq!((output.status, output.text().lines().count()), (0, 2));
    assert_eq!(kafka_view(&["json", "--lines"], b"").text(), "");
}

#[test]
fn a_line_with_too_many_values_is_refused_and_the_next_is_answered() {
    let next = r#"{"entry":"uvarint","hex":"07"}"#.to_owned();
    let answers = answers("json", &[format!("[{}0]", "0,".repeat(4_000_000)), next]);
    assert_eq!(answers[0]["kind"], "the line exceeds the limit of 4000000 values");
    assert_eq!(answers[1]["json"], 7);
}

/// A long line in UTF-16 is converted in parts.
#[test]
fn long_lines_keep_their_surrogate_pairs() {
    for padding in ["", " "] {
        let id = "😀".repeat(8000);
        let line = format!(
            r#"{padding}{}{{"message":"HeartbeatRequest","version":0,"json":{{"groupId":"{id}"}}}}"#,
            " ".repeat(60_000)
        );
        let utf16: Vec<_> = format!("\u{feff}{line}").encode_utf16().flat_map(u16::to_le_bytes).collect();
        assert!(kafka_view(&["encode", "--lines"], &utf16).text().contains(&hex::encode(&id)));
    }
}
