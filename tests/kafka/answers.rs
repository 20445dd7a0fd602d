//! Kafka's own classes read the responses of `examples/offset_server.rs`, and of a ShareFetch server, in every version.

use crate::offset_server::{Groups, Topic, respond};
use crate::support::java;
use crate::support::servers::{TOPIC_ID, logs, offset_fetch_request, respond_to_share_fetch, share_fetch_request};
use base64::prelude::{BASE64_STANDARD, Engine};
use kafka_view::messages::header::{RequestHeaderView, ResponseHeaderView};
use kafka_view::messages::offset_fetch::{OffsetFetchRequestView, OffsetFetchResponse, OffsetFetchResponsePartitions};
use kafka_view::messages::share_fetch::ShareFetchResponse;
use kafka_view::{ApiKey, Decode, Encode, ErrorCode, frame};
use serde_json::{Value, json};

/// The header and body of the example's response. The group `g` has offsets for the first `partitions`.
fn offset_response(request: &[u8], partitions: i32) -> Vec<u8> {
    let offsets = (0..partitions).map(|index| (index, 100 + i64::from(index))).collect();
    let groups = Groups::from([("g".into(), vec![Topic { name: "orders".into(), id: TOPIC_ID, offsets }])]);
    let mut out = vec![0; 1 << 20];
    let len = respond(&groups, request, &mut out).unwrap();
    out[frame::PREFIX..len].to_vec()
}

/// The header and body of the response of a server that coordinates only the group `g`, which has one offset.
fn refuse_other_groups(request: &[u8]) -> Vec<u8> {
    let (header, body) = RequestHeaderView::split(request).unwrap();
    let version = header.request_api_version;
    let response = OffsetFetchRequestView::decode(body, version).unwrap().answer(|group, topics| {
        if group.group_id != "g" {
            return Err(ErrorCode::NOT_COORDINATOR);
        }
        topics.push("orders", TOPIC_ID, [OffsetFetchResponsePartitions::new(0, Some(100))]);
        Ok(())
    });
    let mut out = Vec::new();
    frame::append_response(&response, version, header.correlation_id, &mut out).unwrap();
    out.split_off(frame::PREFIX)
}

/// Checks that a release reads each response completely, and writes the same bytes both for what it read and for the JSON.
fn assert_agrees(release: &str, api: ApiKey, cases: &[(i16, Vec<u8>, Value)]) {
    let message = format!("{api}Response");
    let mut questions = Vec::new();
    for (version, response, expected) in cases {
        let (_, body) = ResponseHeaderView::split(response, api, *version).unwrap();
        questions.push(json!({ "message": message, "version": version, "hex": hex::encode(body) }));
        questions.push(json!({ "message": message, "version": version, "json": expected }));
    }
    let answers = java::answers_of(release, "Oracle.java", &questions);
    let answers: Vec<Value> = answers.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert_eq!(answers.len(), questions.len());
    for (question, answers) in questions.iter().step_by(2).zip(answers.chunks(2)) {
        let version = &question["version"];
        for (input, answer) in ["bytes", "JSON"].iter().zip(answers) {
            assert!(
                answer["hex"] == question["hex"],
                "version {version} differs from {input}; error: {}",
                answer["error"]
            );
        }
        assert_eq!(answers[0]["supported"], true, "version {version}");
        assert_eq!(answers[0]["rest"], 0, "version {version}");
    }
}

/// The JSON of the topic with these offsets, all with the same error code.
fn topics_json(offsets: impl IntoIterator<Item = i64>, error_code: i16) -> Value {
    let partitions = offsets.into_iter().enumerate().map(|(index, offset)| {
        json!({
            "partitionIndex": index, "committedOffset": offset, "committedLeaderEpoch": -1, "metadata": "",
            "errorCode": error_code,
        })
    });
    json!([{ "name": "orders", "topicId": TOPIC_ID.to_string(), "partitions": Value::from_iter(partitions) }])
}

fn offset_cases(version: i16) -> Vec<(i16, Vec<u8>, Value)> {
    let case = |group, partitions, topics: Value, error_code: i16| {
        let expected = match version {
            ..8 => json!({ "throttleTimeMs": 0, "topics": topics, "errorCode": error_code }),
            _ => {
                json!({ "throttleTimeMs": 0, "groups": [{ "groupId": group, "topics": topics, "errorCode": error_code }] })
            }
        };
        let request = offset_fetch_request(version, &[group], partitions);
        let response = if group == "other" { refuse_other_groups(&request) } else { offset_response(&request, 10_000) };
        (version, response, expected)
    };
    let mut cases = vec![case("g", Some(10_001), topics_json((100..10_100).chain([-1]), 0), 0)];
    cases.push(case("new", Some(2), topics_json([-1, -1], 0), 0));
    if version < 2 {
        cases.push(case("other", Some(2), topics_json([-1, -1], 16), 0));
    } else {
        cases.push(case("other", Some(2), json!([]), 16));
        cases.push(case("g", None, topics_json(100..10_100, 0), 0));
    }
    cases
}

#[test]
#[ignore = "needs Kafka's classes"]
fn kafka_reads_and_writes_the_same_offsets() {
    // Kafka 4 removed version 0.
    assert_agrees("3.9", ApiKey::OFFSET_FETCH, &offset_cases(0));
    let cases: Vec<_> = OffsetFetchResponse::SCHEMA.versions().skip(1).flat_map(offset_cases).collect();
    assert_agrees("4.4", ApiKey::OFFSET_FETCH, &cases);
}

#[test]
#[ignore = "needs Kafka's classes"]
fn kafkas_consumer_finds_the_error_of_a_group() {
    let cases = [
        (1, &["g"][..], Some(3), "g:NONE 0=100 1=101 2=-1"),
        (1, &["other"], Some(3), "other:NOT_COORDINATOR (the broker's refusal)"),
        (1, &["new"], Some(2), "new:NONE 0=-1 1=-1"),
        (2, &["new"], None, "new:NONE"),
        (2, &["g"], None, "g:NONE 0=100 1=101"),
        (2, &["other"], None, "other:NOT_COORDINATOR (the broker's refusal)"),
        (8, &["other", "g", "b"], Some(1), "other:NOT_COORDINATOR g:NONE 0=100 b:NOT_COORDINATOR"),
    ];
    let mut questions = Vec::new();
    let mut expected = Vec::new();
    for (first_version, groups, partitions, line) in cases {
        for version in first_version..=*OffsetFetchResponse::SCHEMA.versions().end() {
            let request = offset_fetch_request(version, groups, partitions);
            let response =
                if groups.contains(&"other") { refuse_other_groups(&request) } else { offset_response(&request, 2) };
            questions.push(format!("{} {}", hex::encode(&request), hex::encode(response)));
            expected.push(line);
        }
    }
    assert_eq!(Vec::from_iter(java::answers_of("4.4", "Offsets.java", &questions).lines()), expected);
}

#[test]
#[ignore = "needs Kafka's classes"]
fn kafka_reads_and_writes_the_same_share_fetch_response() {
    let logs = logs(10_000);
    let partitions = logs.iter().enumerate().map(|(index, log)| {
        let acquired =
            (0..index % 3).map(|offset| json!({ "firstOffset": offset, "lastOffset": offset, "deliveryCount": 1 }));
        json!({
            "partitionIndex": index, "errorCode": 0, "errorMessage": null, "acknowledgeErrorCode": 0,
            "acknowledgeErrorMessage": null, "currentLeader": { "leaderId": -1, "leaderEpoch": -1 },
            "records": BASE64_STANDARD.encode(log), "acquiredRecords": Value::from_iter(acquired),
        })
    });
    let expected = json!({
        "throttleTimeMs": 0, "errorCode": 0, "errorMessage": null, "acquisitionLockTimeoutMs": 0, "nodeEndpoints": [],
        "responses": [{ "topicId": TOPIC_ID.to_string(), "partitions": Value::from_iter(partitions) }],
    });
    let mut out = vec![0; 2 << 20];
    let cases = Vec::from_iter(ShareFetchResponse::SCHEMA.versions().map(|version| {
        let len = respond_to_share_fetch(&logs, &share_fetch_request(version, 10_000), &mut out);
        (version, out[frame::PREFIX..len].to_vec(), expected.clone())
    }));
    assert_agrees("3.9", ApiKey::SHARE_FETCH, &cases[..1]);
    assert_agrees("4.4", ApiKey::SHARE_FETCH, &cases[1..]);
}
