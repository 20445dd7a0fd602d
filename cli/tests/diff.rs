//! `diff`: two versions of an API, and two messages.

use crate::common::{Output, Temporary, VECTORS, golden, kafka_view, share_fetch_response};
use std::collections::BTreeSet;

fn diff(args: &[&str]) -> Output {
    kafka_view(&[&["diff"], args].concat(), b"")
}

/// Encodes a message body from JSON, in Kafka's format.
fn encode(message: &str, version: &str, json: &str) -> Temporary {
    let output = kafka_view(&["encode", message, "--version", version], json.as_bytes());
    assert_eq!((output.status, output.stderr.as_str()), (0, ""));
    Temporary::new(&output.stdout)
}

#[test]
fn versions_of_an_api() {
    let output = diff(&["Fetch:12", "Fetch:17"]);
    assert_eq!((output.status, output.stderr.as_str()), (1, ""));
    golden("diff-fetch.txt", output.text());
    // From classic to flexible, with another header.
    let output = diff(&["HeartbeatRequest:3", "HeartbeatRequest:4"]);
    assert!(output.text().contains("classic, header v1  flexible, header v2"), "{}", output.text());
    assert_eq!(diff(&["Fetch:12", "Fetch:12"]).status, 0);
    assert_eq!(diff(&["Fetch:12", "Fetch:12"]).text(), "");
}

/// A difference between two versions is empty only if the messages of all vectors have the same fields.
#[test]
fn equal_versions_have_equal_fields() {
    fn fields(json: &serde_json::Value, path: &str, found: &mut BTreeSet<String>) {
        match json {
            serde_json::Value::Object(all) => all.iter().for_each(|(name, value)| {
                let path = format!("{path}.{name}");
                found.insert(path.clone());
                fields(value, &path, found);
            }),
            serde_json::Value::Array(items) => items.iter().for_each(|item| fields(item, path, found)),
            _ => {}
        }
    }
    let of = |message: &str, version: i64| {
        let mut found = BTreeSet::new();
        let rows = VECTORS.iter().filter(|row| row["message"] == message && row["version"] == version);
        rows.for_each(|row| fields(&row["json"], "", &mut found));
        found
    };
    for message in ["FetchRequest", "FetchResponse", "MetadataResponse", "JoinGroupRequest", "ProduceResponse"] {
        let versions: BTreeSet<_> =
            VECTORS.iter().filter(|row| row["message"] == message).filter_map(|row| row["version"].as_i64()).collect();
        assert!(versions.len() > 5, "{message}");
        for (a, b) in versions.iter().zip(versions.iter().skip(1)) {
            let output = diff(&[&format!("{message}:{a}"), &format!("{message}:{b}")]);
            let has_change = output.text().lines().any(|line| line.starts_with(['+', '-']));
            assert_eq!(has_change, of(message, *a) != of(message, *b), "{message} {a} {b}: {}", output.text());
        }
    }
}

#[test]
fn two_messages() {
    let json = |name: &str, error: i32, partitions: &str| {
        format!(
            r#"{{"throttleTimeMs":0,"brokers":[],"clusterId":"c","controllerId":1,"topics":[
            {{"errorCode":0,"name":"same","topicId":"AAAAAAAAAAAAAAAAAAAAAQ","isInternal":false,"partitions":[],"topicAuthorizedOperations":0}},
            {{"errorCode":{error},"name":"{name}","topicId":"AAAAAAAAAAAAAAAAAAAAAg","isInternal":false,"partitions":[{partitions}],
            "topicAuthorizedOperations":0}}]}}"#
        )
    };
    let partition = r#"{"errorCode":0,"partitionIndex":3,"leaderId":1,"leaderEpoch":2,"replicaNodes":[1],"isrNodes":[1],"offlineReplicas":[]}"#;
    let a = encode("MetadataResponse", "12", &json("orders", 0, partition));
    let b = encode("MetadataResponse", "12", &json("orders", 5, ""));
    let c = encode("MetadataResponse", "12", &json("other", 0, partition));
    let compare = |a: &Temporary, b: &Temporary| {
        diff(&["--response", "Metadata", "--version", "12", "--body", a.path(), b.path()])
    };
    let same = compare(&a, &a);
    assert_eq!((same.status, same.text(), same.stderr.as_str()), (0, "", ""));
    let [one, two] = [compare(&a, &b), compare(&a, &c)];
    assert_eq!((one.status, two.status), (1, 1));
    golden("diff-messages.txt", &[one.text(), two.text()].join("\n"));
    // Each with its own version: only what the newer one adds.
    let new = encode("MetadataResponse", "13", &json("orders", 0, partition).replacen('{', r#"{"errorCode":0,"#, 1));
    let output = diff(&["--response", "Metadata", "--version", "12,13", "--body", a.path(), new.path()]);
    assert!(output.text().contains("ErrorCode") && output.text().lines().count() == 3, "{}", output.text());
}

/// Kafka ignores bytes after the body, but they are a difference.
#[test]
fn trailing_bytes() {
    let a = Temporary::new(b"\0\0\0\x0a\0\x12\0\0\0\0\0\x07\xff\xff");
    let b = Temporary::new(b"\0\0\0\x0c\0\x12\0\0\0\0\0\x07\xff\xff\xab\xcd");
    let output = diff(&[a.path(), b.path()]);
    assert_eq!(output.status, 1);
    assert!(output.text().contains("trailing bytes") && output.text().contains("abcd"), "{}", output.text());
}

/// Compressed or not, records are compared by their content.
#[test]
fn records() {
    let a = share_fetch_response();
    let mut b = a.clone();
    // The value of the second record, and the checksum.
    let at = b.windows(14).position(|bytes| bytes == b"value number 5").unwrap();
    b[at + 13] = b'6';
    let [a, b] = [a, b].map(|bytes| Temporary::new(&bytes));
    let output = diff(&["--response", "ShareFetch", "--version", "2", a.path(), b.path()]);
    assert_eq!(output.status, 1);
    assert!(output.stderr.contains("checksum mismatch"), "{}", output.stderr);
}

#[test]
fn what_cannot_be_compared() {
    let request = Temporary::new(b"\0\0\0\x0a\0\x12\0\0\0\0\0\x07\xff\xff");
    let twice = Temporary::new(&b"\0\0\0\x0a\0\x12\0\0\0\0\0\x07\xff\xff".repeat(2));
    let cases: [(&[&str], i32, &str); 9] = [
        (&["Fetch:12", "Produce:12"], 2, "Fetch and Produce are different messages"),
        (&["Fetch:12", "Fetch:99"], 2, "FetchRequest has versions"),
        (&["Fecth:12", "Fetch:12"], 2, "did you mean Fetch"),
        (&["Fetch:12", "Fetch"], 2, "Fetch:12 is a version of an API, but Fetch is not: compare two versions"),
        (&[request.path(), "Fetch:12"], 2, "Fetch:12 is a version of an API"),
        (&["-", "-"], 2, "only one input can be standard input (-)"),
        (&[request.path(), twice.path()], 1, "has more than one message: the second begins at byte 14"),
        (&[request.path(), "no-such-file"], 1, "cannot read no-such-file"),
        (&["--request", "Fetch", "--version", "1,2,3", "a", "b"], 2, "there are two messages, but more versions"),
    ];
    for (args, status, error) in cases {
        let output = diff(args);
        assert_eq!((output.status, output.text()), (status, ""), "{args:?}");
        assert!(output.stderr.contains(error), "{args:?}: {}", output.stderr);
    }
}

/// Elements are found by their key wherever they are, and those with equal keys are paired in order.
#[test]
fn many_elements_and_equal_keys() {
    let compare = |a: Vec<(String, u8)>, b: Vec<(String, u8)>| {
        let [a, b] = [a, b].map(|topics| {
            let topic = |(name, error): &(String, u8)| format!(r#"{{"name":"{name}","errorCode":{error}}}"#);
            let topics: Vec<_> = topics.iter().map(topic).collect();
            encode("MetadataResponse", "1", &format!(r#"{{"topics":[{}]}}"#, topics.join(",")))
        });
        let output = diff(&["--response", "Metadata", "--version", "1", "--body", a.path(), b.path()]);
        output.text().lines().skip(3).map(str::to_owned).collect::<Vec<_>>()
    };
    let topics = |range: std::ops::Range<u32>| range.map(|number| (format!("t{number}"), 0));
    let lines = compare(topics(0..20_000).collect(), topics(1..20_001).rev().collect());
    let [removed, added] = &lines[..] else { panic!("{lines:?}") };
    assert!(removed.starts_with('-') && removed.contains(r#"["t0"]"#), "{removed}");
    assert!(added.starts_with('+') && added.contains(r#"["t20000"]"#), "{added}");

    let same = |errors: &[u8]| errors.iter().map(|&error| ("t".to_owned(), error)).collect();
    let lines = compare(same(&[0, 3]), same(&[0, 3, 5]));
    assert!(matches!(&lines[..], [added] if added.starts_with('+')), "{lines:?}");
}

/// A Fetch response of version 4 with these records.
fn fetch(records: &[u8]) -> Temporary {
    use base64::prelude::{BASE64_STANDARD, Engine};
    let json = serde_json::json!({ "responses": [{ "partitions": [{ "records": BASE64_STANDARD.encode(records) }] }] });
    encode("FetchResponse", "4", &json.to_string())
}

#[test]
fn records_and_their_headers_are_compared() {
    use kafka_view::records::{BatchSettings, NewRecord, RecordBatchBuilder, RecordHeader};
    let batch = |values: &[&[u8]], unit: &[u8]| {
        let mut buffer = [0; 256];
        let mut builder = RecordBatchBuilder::new(&mut buffer, BatchSettings::default()).unwrap();
        let headers = [RecordHeader::new("unit", Some(unit))];
        for value in values {
            builder
                .push(&NewRecord { value: Some(value), headers: headers[..].into(), ..NewRecord::default() })
                .unwrap();
        }
        builder.finish().unwrap().as_bytes().to_vec()
    };
    let compare = |a: &[u8], b: &[u8]| {
        diff(&["--body", "--response", "Fetch", "--version", "4", fetch(a).path(), fetch(b).path()])
    };
    let (a, b) = (batch(&[b"21.5"], b"C"), batch(&[b"\xff", b"new"], b"F"));
    golden("diff-records.txt", compare(&a, &b).text());
    // A fetch may end inside a batch.
    assert_eq!([compare(&a[..40], &a[..40]).status, compare(&a[..40], &b[..40]).status], [0, 1]);
}

/// The lines of the differences between two bodies in hex, with single spaces.
fn changes(kind: &str, api: &str, version: &str, bodies: [&str; 2]) -> Vec<String> {
    let [a, b] = bodies.map(|body| Temporary::new(&hex::decode(body).unwrap()));
    let output = diff(&["--body", kind, api, "--version", version, a.path(), b.path()]);
    let lines = output.text().lines().filter(|line| line.starts_with(['~', '+', '-']));
    let lines: Vec<_> = lines.map(|line| line.split_whitespace().collect::<Vec<_>>().join(" ")).collect();
    assert_eq!(output.status, i32::from(!lines.is_empty()), "{}", output.stderr);
    lines
}

#[test]
fn strings_are_compared_as_bytes() {
    let lines = changes("--request", "Heartbeat", "0", ["0001ff000000000000", "0001fe000000000000"]);
    assert!(matches!(&lines[..], [line] if line.contains(r#"GroupId "\xff" "\xfe""#)), "{lines:?}");
    // Elements with such keys are not each other's partners.
    let topics = ["ff", "fe"].map(|name| format!("000000010001{name}0000"));
    let lines = changes(
        "--response",
        "DeleteTopics",
        "1",
        topics.map(|it| format!("00000000{it}")).each_ref().map(String::as_str),
    );
    assert!(matches!(&lines[..], [a, b] if a.starts_with('-') && b.starts_with('+')), "{lines:?}");
}

#[test]
fn the_values_of_records_are_compared_as_bytes() {
    use kafka_view::records::{BatchSettings, NewRecord, RecordBatchBuilder};
    let line = |values: [&[u8]; 2]| {
        let [a, b] = values.map(|value| {
            let mut buffer = [0; 4096];
            let mut builder = RecordBatchBuilder::new(&mut buffer, BatchSettings::default()).unwrap();
            builder.push(&NewRecord { value: Some(value), ..NewRecord::default() }).unwrap();
            fetch(builder.finish().unwrap().as_bytes())
        });
        let output = diff(&["--body", "--response", "Fetch", "--version", "4", a.path(), b.path()]);
        let (_, values) = output.text().split_once("─value ").unwrap();
        values.split_whitespace().collect::<Vec<_>>().join(" ")
    };
    assert_eq!(line([b"\xff", b"0xff"]), r#"0xff "0xff""#);
    let [a, b] = ["1", "2"].map(|middle| ["é".repeat(500), middle.to_owned(), "ü".repeat(500)].concat());
    let excerpt = |middle| format!("…{}{middle}{}…", "é".repeat(8), "ü".repeat(31));
    assert_eq!(line([a.as_bytes(), b.as_bytes()]), format!("{} {}", excerpt(1), excerpt(2)));
}

#[test]
fn unknown_tagged_fields() {
    let compare = |bodies| changes("--response", "Heartbeat", "4", bodies);
    let [a, b, without] = ["00000000000001090141", "00000000000001090142", "00000000000000"];
    assert_eq!(compare([a, a]), [""; 0]);
    assert_eq!(compare([a, b]), [r#"~ └─hex "41" "42""#]);
    assert_eq!(compare([a, without]), [r#"- └─unknown tagged fields [{"tag":9,"hex":"41"}]"#]);
    assert_eq!(compare([without, b]), [r#"+ └─unknown tagged fields [{"tag":9,"hex":"42"}]"#]);
    let secrets = changes("--request", "SaslAuthenticate", "2", ["0101090141", "0101090142"]);
    assert_eq!(secrets, [r#"~ └─hex "*** secret 1 ***" "*** secret 2 ***""#]);
}
