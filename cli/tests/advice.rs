//! Input that is not what the command line says.

use crate::common::{Temporary, framed, kafka_view, share_fetch_response, span};
use base64::prelude::{BASE64_STANDARD, Engine};
use kafka_view::messages::Message;
use serde_json::json;

/// A Produce request of version 8 without its length prefix.
fn unframed_produce() -> Vec<u8> {
    let records = BASE64_STANDARD.encode(span("m2-none-create-1"));
    let json = json!({ "acks": -1, "topicData": [{ "name": "t", "partitionData": [{ "records": records }] }] });
    let body =
        kafka_view_cli::testing::json::encode(Message::from_name("ProduceRequest").unwrap(), 8, &json, &[]).unwrap();
    [&b"\0\0\0\x08\0\0\0\x02\0\x04demo"[..], &body].concat()
}

#[test]
fn a_batch_is_sent_to_records() {
    let empty = Temporary::new(b"");
    for name in ["m2-none-create-1", "m2-control-commit-0", "m0-none-1", "m1-none-create-2"] {
        for args in [
            &["explain", "-"][..],
            &["explain", "--response", "Fetch", "--version", "4", "-"],
            &["diff", "-", empty.path()],
        ] {
            let output = kafka_view(args, &span(name));
            let advice = "kafka-view: the input begins with a record batch, not a message: use `kafka-view records`\n";
            assert_eq!((output.status, output.text(), output.stderr.as_str()), (1, "", advice), "{name} {args:?}");
        }
    }
    let batch = span("m2-none-create-1");
    for (args, bytes) in [
        (&["explain", "-"][..], &batch[..batch.len() - 1]),
        (&["explain", "--unframed", "-"], &batch),
        (&["explain", "--response", "Heartbeat", "--version", "0", "--body", "-"], &batch),
        (&["json", "FetchResponse", "--version", "4"], &batch),
    ] {
        let output = kafka_view(args, bytes);
        assert!(output.stderr.contains("use `kafka-view records`"), "{args:?}: {}", output.stderr);
    }
}

#[test]
fn a_request_without_its_length_is_recognized() {
    for (bytes, name) in [
        (unframed_produce(), "ProduceRequest v8"),
        (b"\0\x24\0\x01\0\0\0\x02\0\x01c\0\0\0\x0c\0user\0secret".to_vec(), "SaslAuthenticateRequest v1"),
        (b"\0\x24\0\x02\0\0\0\x02\0\x01c\0\x0d\0user\0secret\0".to_vec(), "SaslAuthenticateRequest v2"),
        (b"\0\x12\0\0\0\0\0\x07\0\x01c".to_vec(), "ApiVersionsRequest v0"),
    ] {
        let output = kafka_view(&["explain", "-"], &bytes);
        let advice = format!("kafka-view: the input is {name} without its length prefix: add --unframed\n");
        assert_eq!((output.status, output.text(), output.stderr.as_str()), (1, "", advice.as_str()));
        assert_eq!(kafka_view(&["explain", "--unframed", "-"], &bytes).status, 0);
    }
}

#[test]
fn a_guess_does_not_replace_the_tree() {
    let produce = unframed_produce();
    let sasl = b"\0\x24\0\x01\0\0\0\x02\0\x01c\0\0\0\x0c\0user\0secr";
    for (args, bytes) in [
        (&["explain", "-"][..], &produce[..produce.len() - 1]),
        (&["explain", "-"], sasl),
        (&["explain", "--response", "Heartbeat", "--version", "1", "-"], b"\0\0\0\x07\0\0\0\0\0\x1b"),
    ] {
        let output = kafka_view(args, bytes);
        let hint = output.stderr.lines().find(|line| line.starts_with("kafka-view: hint:")).unwrap_or_default();
        assert!(hint.ends_with("add --unframed"), "{args:?}: {}", output.stderr);
        assert!(output.status == 1 && output.text().contains("Frame"), "{}", output.text());
    }
}

#[test]
fn a_secret_stays_masked_in_a_cut_request_without_its_length() {
    let output = kafka_view(&["explain", "-"], b"\0\x24\0\x01\0\0\0\x02\0\x01c\0\0\0\x0e\0user\0secret");
    let shown = format!("{}{}", output.text(), output.stderr);
    assert!(shown.contains("add --unframed") && !shown.contains("user") && !shown.contains("73 65 63"), "{shown}");
}

#[test]
fn a_damaged_frame_gets_no_advice() {
    let frame = framed(&unframed_produce());
    for len in [3, 12, 20, frame.len() - 1] {
        let output = kafka_view(&["explain", "-"], &frame[..len]);
        assert!(output.status == 1 && !output.stderr.contains("unframed"), "{len}: {}", output.stderr);
    }
}

#[test]
fn a_wrong_version_gets_the_versions_that_fit() {
    let topics = json!([{ "name": "orders", "partitions": [{ "committedOffset": 4242 }] }]);
    let json = json!({ "groups": [{ "groupId": "billing", "topics": topics }] });
    let body = kafka_view_cli::testing::json::encode(Message::from_name("OffsetFetchResponse").unwrap(), 9, &json, &[])
        .unwrap();
    let content = [&b"\0\0\0\x07\0"[..], &body].concat();
    let frame = framed(&content);
    let stream = [&frame, &frame, &frame[..9]].concat();
    for (command, bytes) in [
        ("explain --response OffsetFetch", &frame),
        ("explain --response OffsetFetch", &stream),
        ("explain --response OffsetFetch --unframed", &content),
        ("explain --response OffsetFetch --body", &body),
        ("json OffsetFetchResponse", &body),
    ] {
        for version in 1..=10 {
            let line = format!("{command} --version {version} -");
            let output = kafka_view(&line.split(' ').collect::<Vec<_>>(), bytes);
            let hint = output.stderr.lines().find_map(|line| line.strip_prefix("kafka-view: hint: "));
            let expected =
                format!("the input fits versions 8 and 9 exactly, but not version {version}: try --version 9");
            assert_eq!(hint, (!matches!(version, 8 | 9)).then_some(expected.as_str()), "{line}");
        }
    }
    let output = kafka_view(&["explain", "--response", "OffsetFetch", "--version", "2", "-"], &frame);
    assert!(output.status == 0 && output.text().contains("OffsetFetchResponse"), "{}", output.stderr);
}

#[test]
fn the_body_of_a_request_gets_its_version_too() {
    let args = ["explain", "--request", "Heartbeat", "--version", "0", "--body", "-"];
    let output = kafka_view(&args, b"\0\x01g\0\0\0\x07\0\x01m\xff\xff");
    assert!(output.stderr.contains("fits version 3 exactly"), "{}", output.stderr);
}

#[test]
fn diff_names_the_file_whose_version_is_wrong() {
    let version_2 = Temporary::new(&framed(&[0; 10]));
    let version_3 = Temporary::new(&framed(&[0; 14]));
    let args = ["diff", "--response", "OffsetFetch", "--version", "3", version_3.path(), version_2.path()];
    let notes = kafka_view(&args, b"").stderr;
    assert!(notes.contains(&format!("hint: {} fits version 2 exactly", version_2.path())), "{notes}");
    assert!(!notes.contains(version_3.path()), "{notes}");
}

#[test]
fn the_right_version_gets_no_hint() {
    let mut damaged_records = share_fetch_response();
    let middle = damaged_records.len() / 2;
    damaged_records[middle] ^= 1;
    for (api, version, bytes, status) in [
        ("ShareFetch", "2", damaged_records, 1),
        // A broker refuses an unknown version in the layout of version 0.
        ("ApiVersions", "3", framed(b"\0\0\0\x07\0\x23\0\0\0\0"), 0),
        // The part before the cut would fit version 0.
        ("Heartbeat", "1", b"\0\0\0\x0a\0\0\0\x07\0\0".to_vec(), 1),
    ] {
        let output = kafka_view(&["explain", "--response", api, "--version", version, "-"], &bytes);
        assert!(output.status == status && !output.stderr.contains("try --version"), "{api}: {}", output.stderr);
    }
}

/// Version 3 only adds four bytes at the start, which could also be a header or a length prefix.
#[test]
fn a_wrong_version_gets_its_hint_beside_one_about_framing() {
    for (line, bytes, versions) in [
        ("explain --response OffsetFetch --version 3 -", framed(&[0; 10]), "fits version 2 "),
        ("json OffsetFetchResponse --version 2", vec![0; 10], "fits versions 3, 4 and 5 "),
    ] {
        let notes = kafka_view(&line.split(' ').collect::<Vec<_>>(), &bytes).stderr;
        assert!(notes.contains(versions) && notes.contains("--unframed"), "{line}: {notes}");
    }
}
