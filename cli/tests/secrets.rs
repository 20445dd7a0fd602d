//! Credentials stay out of the output.

use crate::common::{Temporary, kafka_view};
use base64::prelude::{BASE64_STANDARD, Engine};
use command_support::inputs::{body as framed, execute};
use kafka_view::messages::Message;
use kafka_view::records::{BatchSettings, NewRecord, RecordBatchBuilder};
use kafka_view_cli::testing::Command;
use serde_json::{Value, json};

/// Any part of it is recognizable, at any alignment.
const SECRET: &str = "ZZZZZZZZZZZZZZZZZZZZZZZZ";

/// Whether an output has four or more bytes of the secret: as text, in hex, or in base64.
fn leaks(output: &str) -> bool {
    ["ZZZZ", "5a 5a 5a 5a", "5a5a5a5a", "WlpaWl"].iter().any(|form| output.contains(form))
}

fn encode(name: &str, version: i16, json: &Value) -> Vec<u8> {
    kafka_view_cli::testing::json::encode(Message::from_name(name).unwrap(), version, json, &[]).unwrap()
}

/// A header and a body.
fn message(name: &str, version: i16, json: &Value) -> Vec<u8> {
    let api = Message::from_name(name).unwrap().schema().api_key.unwrap();
    let header = if name.ends_with("Request") {
        let header = json!({ "requestApiKey": api.0, "requestApiVersion": version, "clientId": "visible" });
        encode("RequestHeader", api.request_header_version(version).unwrap(), &header)
    } else {
        encode("ResponseHeader", api.response_header_version(version).unwrap(), &json!({}))
    };
    [header, encode(name, version, json)].concat()
}

fn plain(password: &str) -> Value {
    json!({ "authBytes": BASE64_STANDARD.encode(format!("\0alice\0{password}")) })
}

/// A batch of the metadata log with a password and a SCRAM credential.
fn metadata_batch() -> Vec<u8> {
    let bytes = BASE64_STANDARD.encode(SECRET);
    let mut buffer = [0; 512];
    let mut builder = RecordBatchBuilder::new(&mut buffer, BatchSettings::default()).unwrap();
    for (record_type, name, json) in [
        (4, "ConfigRecord", json!({ "name": "ssl.key.password", "value": SECRET })),
        (11, "UserScramCredentialRecord", json!({ "salt": bytes, "storedKey": bytes, "serverKey": bytes })),
    ] {
        let value = [vec![1, record_type, 0], encode(name, 0, &json)].concat();
        builder.push(&NewRecord { value: Some(&value), ..NewRecord::default() }).unwrap();
    }
    builder.finish().unwrap().as_bytes().to_vec()
}

/// The messages that have secrets in their own fields.
fn messages() -> Vec<(&'static str, Value)> {
    let bytes = BASE64_STANDARD.encode(SECRET);
    let configs = json!([{ "configs": [{ "name": "sasl.jaas.config", "value": SECRET }] }]);
    vec![
        ("SaslAuthenticateRequest", plain(SECRET)),
        ("SaslAuthenticateResponse", json!({ "authBytes": bytes })),
        ("CreateDelegationTokenResponse", json!({ "hmac": bytes })),
        ("DescribeDelegationTokenResponse", json!({ "tokens": [{ "hmac": bytes }] })),
        ("RenewDelegationTokenRequest", json!({ "hmac": bytes })),
        ("ExpireDelegationTokenRequest", json!({ "hmac": bytes })),
        ("AlterUserScramCredentialsRequest", json!({ "upsertions": [{ "salt": bytes, "saltedPassword": bytes }] })),
        ("AlterConfigsRequest", json!({ "resources": configs })),
        ("IncrementalAlterConfigsRequest", json!({ "resources": configs })),
        ("CreateTopicsRequest", json!({ "topics": configs })),
        ("DescribeConfigsResponse", json!({ "results": configs })),
        ("EnvelopeResponse", json!({ "responseData": bytes })),
    ]
}

fn versions(name: &str) -> std::ops::RangeInclusive<i16> {
    Message::from_name(name).unwrap().schema().versions()
}

/// Returns a function that explains a frame, and gives the success and all output.
fn explainer(name: &str, version: i16, flag: &str) -> impl Fn(&[u8]) -> (bool, String) + use<> {
    let kind = if name.ends_with("Request") { "--request" } else { "--response" };
    let line = format!("explain {kind} {name} --version {version} {flag} -");
    let command = Command::parse(line.split_whitespace()).unwrap();
    move |frame| {
        let (is_ok, out, notes) = execute(&command, frame);
        (is_ok, out + &notes)
    }
}

fn assert_masked(name: &str, version: i16, json: &Value) {
    let frame = framed(&message(name, version, json));
    assert!(leaks(&hex::encode(&frame)));
    for flag in ["", "--html", "--strict"] {
        let (is_ok, output) = explainer(name, version, flag)(&frame);
        assert!(is_ok && !leaks(&output) && output.contains("--show-secrets"), "{name} {version}\n{output}");
    }
    let explain = explainer(name, version, "");
    for len in (1..frame.len()).filter(|&len| frame[len - 1] == b'Z').step_by(5) {
        let (is_ok, output) = explain(&frame[..len]);
        assert!(!is_ok && !leaks(&output) && output.contains("missing"), "{name} {version}\n{output}");
    }
}

#[test]
fn whole_and_truncated_messages_in_every_version() {
    for (name, json) in messages() {
        versions(name).for_each(|version| assert_masked(name, version, &json));
    }
}

#[test]
fn nested_secrets() {
    let inner = BASE64_STANDARD.encode(message("SaslAuthenticateRequest", 2, &plain(SECRET)));
    assert_masked("EnvelopeRequest", 0, &json!({ "requestData": inner }));
    let partitions = json!([{ "records": BASE64_STANDARD.encode(metadata_batch()) }]);
    let topic = json!({ "topic": "__cluster_metadata", "topicId": "AAAAAAAAAAAAAAAAAAAAAQ", "partitions": partitions });
    for version in [12, 17] {
        assert_masked("FetchResponse", version, &json!({ "responses": [topic] }));
    }
    for start in [0, 12, 70] {
        let partitions = json!([{ "unalignedRecords": BASE64_STANDARD.encode(&metadata_batch()[start..]) }]);
        assert_masked("FetchSnapshotResponse", 0, &json!({ "topics": [{ "partitions": partitions }] }));
    }
}

#[test]
fn only_sensitive_configs_are_masked() {
    let flagged = json!({ "name": "a", "value": SECRET, "isSensitive": true, "synonyms": [{ "value": SECRET }] });
    let json = json!({ "results": [{ "configs": [flagged, { "name": "cleanup.policy", "value": "compact" }] }] });
    let name = "DescribeConfigsResponse";
    let (_, output) = explainer(name, 4, "")(&framed(&message(name, 4, &json)));
    assert!(!leaks(&output) && output.contains("\"compact\""), "{output}");
}

#[test]
fn a_wrong_length_or_count_does_not_move_a_secret_into_view() {
    for (name, json) in messages() {
        for version in [*versions(name).start(), *versions(name).end()] {
            let (frame, explain) = (framed(&message(name, version, &json)), explainer(name, version, ""));
            for at in (0..frame.len()).filter(|&at| at < 4 || frame[at] < b'.') {
                for byte in [0, frame[at] / 2 + 1, frame[at].wrapping_add(20), 0xff] {
                    let mut damaged = frame.clone();
                    damaged[at] = byte;
                    let (_, output) = explain(&damaged);
                    assert!(!leaks(&output), "{name} {version}, {byte} at {at}\n{output}");
                }
            }
        }
    }
}

#[test]
fn raw_tokens_and_unknown_requests() {
    let handshake = framed(&message("SaslHandshakeRequest", 0, &json!({ "mechanism": "GSSAPI" })));
    let with = |at: usize, byte| {
        let mut request = message("SaslAuthenticateRequest", 1, &plain(SECRET));
        request[at] = byte;
        framed(&request)
    };
    let tokens = [handshake, framed(SECRET.as_bytes()), framed(b""), framed(SECRET.as_bytes())].concat();
    for bytes in [tokens, framed(format!("\0alice\0{SECRET}").as_bytes()), with(0, 9), with(1, 3), with(3, 99)] {
        let output = kafka_view(&["explain", "-"], &bytes);
        assert!(!leaks(output.text()) && !leaks(&output.stderr), "{}", output.text());
    }
}

#[test]
fn only_a_conversion_shows_secrets_by_default() {
    let name = "SaslAuthenticateRequest";
    let request = message(name, 2, &plain(SECRET));
    let line = |entry, bytes: &[u8]| json!({ "entry": entry, "hex": hex::encode(bytes) }).to_string().into_bytes();
    for (args, input) in [
        ("explain -", framed(&request)),
        ("explain --json -", framed(&request)),
        ("json SaslAuthenticateRequest --version 2", encode(name, 2, &plain(SECRET))),
        ("json --lines", line("request", &request)),
        ("json --lines", line("sasl", &framed(&request))),
        ("json --lines", line("records", &metadata_batch())),
        ("records --records -", metadata_batch()),
        ("records --json -", metadata_batch()),
        ("records --as cluster-metadata -", metadata_batch()),
        ("records --as cluster-metadata --json -", metadata_batch()),
    ] {
        let [default, shown, redacted] = [None, Some("--show-secrets"), Some("--redact")]
            .map(|flag| kafka_view(&args.split(' ').chain(flag).collect::<Vec<_>>(), &input));
        assert!(leaks(shown.text()) && shown.stderr.is_empty(), "{args}: {}", shown.stderr);
        assert!(!leaks(redacted.text()) && redacted.status == 0, "{args}");
        let (same, advice) = if args.starts_with("json") { (shown, "--redact") } else { (redacted, "--show-secrets") };
        assert_eq!(default.text(), same.text(), "{args}");
        assert_eq!(default.stderr.matches(advice).count(), 1, "{args}");
    }
}

#[test]
fn diff_tells_secrets_apart_without_showing_them() {
    let frame = |password: &str| framed(&message("SaslAuthenticateRequest", 2, &plain(password)));
    let file = Temporary::new(&frame(SECRET));
    assert_eq!(kafka_view(&["diff", file.path(), "-"], &frame(SECRET)).status, 0);
    let output = kafka_view(&["diff", file.path(), "-"], &frame(&SECRET.replacen('Z', "Y", 1)));
    assert!(output.status == 1 && output.text().contains("secret 2") && !leaks(output.text()), "{}", output.text());
}

#[test]
fn credentials_within_connection_strings_and_error_messages() {
    for (name, value) in [
        ("rsm.config.azure.connection.string", SECRET.to_owned()),
        ("storage", format!("AccountName=a;AccountKey={SECRET}")),
        ("registry.url", format!("https://alice:{SECRET}@registry")),
    ] {
        let json = json!({ "resources": [{ "configs": [{ "name": name, "value": value }] }] });
        let request = "IncrementalAlterConfigsRequest";
        let (is_ok, output) = explainer(request, 1, "")(&framed(&message(request, 1, &json)));
        assert!(is_ok && !leaks(&output) && output.contains("--show-secrets"), "{output}");
    }
    let json = json!({ "responses": [{ "errorMessage": format!("Invalid value password={SECRET}") }] });
    let (is_ok, output) = explainer("AlterConfigsResponse", 1, "")(&framed(&message("AlterConfigsResponse", 1, &json)));
    assert!(is_ok && !leaks(&output), "{output}");
}

#[test]
fn errors_do_not_quote_secrets() {
    let config = |config: Value| json!({ "resources": [{ "configs": config }] });
    for (name, json) in [
        ("SaslAuthenticateRequest", json!({ "authBytes": format!("\0a\0{SECRET}") })),
        ("SaslAuthenticateRequest", json!(SECRET)),
        ("AlterUserScramCredentialsRequest", json!({ "upsertions": [{ "saltedPassword": 987_654 }] })),
        ("AlterConfigsRequest", config(json!([{ "name": "ssl.key.password", "value": 987_654 }]))),
        ("AlterConfigsRequest", config(json!([format!("a={SECRET}")]))),
        ("AlterConfigsRequest", config(json!(format!("a={SECRET}")))),
    ] {
        let line = json!({ "message": name, "version": 0, "json": json }).to_string();
        let single = kafka_view(&["encode", name, "--version", "0"], json.to_string().as_bytes()).stderr;
        for error in [&single, kafka_view(&["encode", "--lines"], line.as_bytes()).text()] {
            assert!(error.contains("***") && !leaks(error) && !error.contains("987654"), "{error}");
        }
    }
    let address = format!("alice:{SECRET}@127.0.0.1");
    for args in [&["tap", "--upstream", &address][..], &["apis", &address], &["explain", &format!("--a{address}")]] {
        let output = kafka_view(args, b"");
        assert!(output.status == 2 && !leaks(&output.stderr), "{}", output.stderr);
    }
}

#[test]
fn a_stored_record_is_masked_after_its_prefix() {
    let json = json!({ "name": "ssl.key.password", "value": SECRET });
    let value = [vec![1, 4, 0], encode("ConfigRecord", 0, &json)].concat();
    for args in ["explain -", "explain --as ConfigRecord -", "json ConfigRecord --redact"] {
        for len in [value.len(), value.len() - 5] {
            let output = kafka_view(&args.split(' ').collect::<Vec<_>>(), &value[..len]);
            assert!(!leaks(output.text()) && !leaks(&output.stderr), "{args}: {}", output.text());
            assert_eq!(output.status, i32::from(len < value.len()), "{args}: {}", output.stderr);
        }
    }
}
