//! Connections that fail, and captures in which nothing is found.

use super::{pcap, recorded, segments, show, summary};
use crate::common::{CAPTURES, golden, lines};
use kafka_view::ErrorCode;
use kafka_view::messages::create_topics::{CreatableTopicResult, CreateTopicsRequest, CreateTopicsResponse};
use serde_json::json;
use test_support::capture::{Link, Recording, Segment, frame, heartbeat, pcap_header, pcap_packet};

/// A connection that the broker closes after these writes.
fn closed_by_broker(writes: &[(usize, &[u8])]) -> Vec<Segment> {
    let mut segments = Recording::of(writes).segments(40_000, 1, 1448);
    segments.retain(|segment| !(segment.fin && segment.dir == 0));
    // Nothing acknowledges the client's FIN, and nothing follows it.
    segments.pop();
    segments.last_mut().unwrap().ack.iter_mut().for_each(|ack| *ack -= 1);
    segments
}

pub fn causes(file: &[u8]) -> Vec<String> {
    let lines = lines(&show(&["--errors", "--json"], file));
    let causes: Vec<_> = lines.iter().filter_map(|line| Some(line["failure"]["cause"].as_str()?.to_owned())).collect();
    let summary = summary(file);
    let counts = summary["failures"].as_array().unwrap().iter().map(|failure| failure["connections"].as_u64().unwrap());
    assert_eq!(counts.sum::<u64>(), causes.len() as u64);
    for cause in &causes {
        assert!(include_str!("../../../docs/command/captures.md").contains(&format!("`{cause}`")), "{cause}");
    }
    causes
}

/// kcat against Kafka 4.4: without SASL, without TLS, with old versions, and with TLS on a plaintext listener.
#[test]
fn misconfigured_clients() {
    let file = recorded("failures.pcap");
    let mut causes = causes(&file);
    causes.dedup();
    assert_eq!(causes, ["sasl_required", "broker_tls", "unsupported_version", "client_tls"]);
    let output = show(&["--errors"], &file);
    assert_eq!((output.status, output.stderr.as_str()), (0, ""));
    golden("pcap-failures.txt", output.text());
    let selected = lines(&show(&["--errors", "--json", "--api", "ListOffsets"], &file));
    let unanswered = json!([{ "api_key": 2, "api_version": 0, "api": "ListOffsets", "correlation_id": 4 }]);
    assert_eq!((selected.len(), &selected[0]["failure"]["unanswered"]), (1, &unanswered));
}

/// kcat against Kafka 4.4: a record that is too large with acks=0, a good one, a wrong advertised port, and an unknown CA.
#[test]
fn a_first_setup() {
    let file = recorded("first-setup.pcap");
    assert_eq!(causes(&file), ["produce_refused", "advertised_refused", "advertised_refused", "tls_alert"]);
    let output = show(&["--errors"], &file);
    assert_eq!((output.status, output.stderr.as_str()), (0, ""));
    golden("pcap-first-setup.txt", output.text());
    let selected = lines(&show(&["--errors", "--json", "--api", "Produce"], &file));
    let after = json!({ "api_key": 0, "api_version": 7, "api": "Produce", "correlation_id": 3 });
    assert_eq!(selected.len(), 1);
    assert_eq!(selected[0]["failure"], json!({ "cause": "produce_refused", "unanswered": [], "after": after }));
}

#[test]
fn a_close_after_acks_0() {
    let produce = |version: u8, topics: &[u8]| {
        frame(&[&[0, 0, 0, version], b"\0\0\0\x09\0\x03app\xff\xff\0\0\0\0\0\x01", topics])
    };
    let (valid, invalid) = (produce(7, &[0; 4]), produce(7, b"\0\0\0\x01"));
    let [request, response] = heartbeat(1);
    let check = |writes: &[(usize, &[u8])], expected: &[&str]| {
        assert_eq!(causes(&pcap(&closed_by_broker(writes))), expected, "{writes:?}");
    };
    check(&[(0, &valid), (0, &valid)], &["produce_refused"]);
    check(&[(0, &request), (0, &valid), (1, &response)], &["produce_refused"]);
    check(&[(0, &valid), (0, &request)], &["produce_refused"]);
    check(&[(0, &invalid), (0, &valid)], &["invalid_request"]);
    check(&[(0, &valid), (0, &frame(&[&request[4..20]]))], &["invalid_request"]);
    check(&[(0, &valid), (0, &[b"\x07\0\0\0", &valid[4..]].concat())], &["request_too_large"]);
    // The broker has not read it, or has accepted it.
    check(&[(0, &request), (0, &valid)], &["sasl_required"]);
    check(&[(0, &valid), (0, &request), (1, &response)], &[]);
    assert!(causes(&pcap(&Recording::of(&[(0, &valid)]).segments(40_000, 1, 1448))).is_empty(), "the client closes");
    let mut unseen = Recording::of(&[(0, &valid)]).segments(40_000, 1, 1448);
    unseen.remove(3);
    assert!(causes(&pcap(&unseen)).is_empty(), "the client's FIN was not captured");
    let mut idle = closed_by_broker(&[(0, &valid)]);
    idle[3..].iter_mut().for_each(|segment| segment.time += 600_000_000);
    assert!(causes(&pcap(&idle)).is_empty(), "connections.max.idle.ms");
}

#[test]
fn error_messages_are_whole() {
    let long = format!("Topic 'a' {}is the cause", "and so on ".repeat(100));
    let results = [(0, "NONE"), (37, &long), (37, &long), (38, ""), (38, "two\nlines\x1b\u{202e}")];
    let topics = results.map(|(code, text)| CreatableTopicResult {
        error_code: ErrorCode(code),
        error_message: Some(text.into()),
        ..Default::default()
    });
    let answer = CreateTopicsResponse { topics: (&topics).into(), ..Default::default() };
    let (mut request, mut response) = (Vec::new(), Vec::new());
    kafka_view::frame::append_request(&CreateTopicsRequest::default(), 4, 1, Some("app".into()), &mut request).unwrap();
    kafka_view::frame::append_response(&answer, 4, 1, &mut response).unwrap();
    let output = show(&["--errors"], &pcap(&closed_by_broker(&[(0, &request), (1, &response)])));
    let notes = format!(r#"INVALID_PARTITIONS in topics[1] and 3 more · "{long}" · "two\nlines\u{{1b}}\u{{202e}}""#);
    assert!(output.text().lines().any(|line| line.ends_with(&notes)), "{}", output.text());
}

#[test]
fn likely_causes() {
    let check = |writes: &[(usize, &[u8])], cause: &str| assert_eq!(causes(&pcap(&closed_by_broker(writes))), [cause]);
    let ([request, response], [second, answer]) = (heartbeat(1), heartbeat(2));
    check(&[(0, &request), (1, &response), (0, &second)], "disconnected");
    check(&[(0, &request), (1, &response), (0, &second), (1, &answer[..9])], "disconnected");
    check(&[(0, &frame(&[&request[4..20]]))], "invalid_request");
    check(&[(0, &frame(&[b"\0\x0c\0\x63", &request[8..]]))], "unsupported_version");
    check(&[(0, &[b"\x07\0\0\0", &request[4..]].concat())], "request_too_large");
    check(&[(0, &frame(&[b"\0\x12\0\0\0\0\0\x01\xff\xff"]))], "rejected");
    check(&[(0, &request), (1, b"HTTP/1.1 400 Bad Request\r\n\r\n")], "broker_http");
    check(&[(1, b"SSH-2.0-server\r\n"), (0, &request)], "broker_protocol");
    let handshake = frame(&[b"\0\x11\0\0\0\0\0\x01\0\x03app\0\x05PLAIN"]);
    let accepted = frame(&[b"\0\0\0\x01\0\0\0\0\0\0"]);
    check(&[(0, &handshake), (1, &accepted), (0, &frame(&[b"\0alice\0wrong"]))], "authentication_failed");
}

#[test]
fn a_reset_with_bytes_in_flight() {
    const FLAGS: usize = 33;
    const RST: u8 = 0x04;
    let ([request, response], [second, _]) = (heartbeat(1), heartbeat(2));
    let writes: [(_, &[u8]); 5] = [(0, &request), (1, &response), (0, &second), (1, b"!"), (0, &second)];
    let mut file = pcap_header(Link::Raw);
    for segment in &Recording::of(&writes).segments(40_000, 1, 1448)[..7] {
        let mut packet = segment.packet(Link::Raw, false);
        if segment.payload == b"!" {
            packet[FLAGS] = RST;
        }
        file.extend(pcap_packet(segment.time, &packet, usize::MAX));
    }
    assert_eq!(causes(&file), ["disconnected"]);
    assert_eq!(summary(&file)["skipped"], second.len());
}

#[test]
fn not_every_missing_response_is_a_failure() {
    let [request, response] = heartbeat(1);
    let mut idle = closed_by_broker(&[(0, &request), (1, &response)]);
    assert!(causes(&pcap(&idle)).is_empty());
    assert!(causes(&pcap(&idle[..3])).is_empty(), "the capture ends");
    idle.remove(3);
    assert!(causes(&pcap(&idle)).is_empty(), "the response was not captured");
    let mut cut = closed_by_broker(&[(0, &request), (1, &response)]);
    cut[2].payload.truncate(20);
    assert!(causes(&pcap(&cut)).is_empty(), "the end of the request was not captured");
    let mut waiting = Recording::of(&[(0, &request)]).segments(40_000, 1, 1448);
    assert!(causes(&pcap(&waiting)).is_empty(), "the client shuts down");
    waiting[3..].iter_mut().for_each(|segment| segment.time += 30_000_000);
    assert_eq!(causes(&pcap(&waiting)), ["timeout"]);
}

#[test]
fn why_nothing_is_found() {
    let all = segments(CAPTURES[0], 1, 1448);
    let only =
        |keep: fn(&Segment) -> bool| pcap(&all.iter().filter(|segment| keep(segment)).cloned().collect::<Vec<_>>());
    let fails = |file: &[u8], why: &str| {
        let output = show(&[], file);
        assert!(output.status == 1 && output.stderr.contains(why), "{why}: {}", output.stderr);
    };
    fails(&only(|segment| segment.dir == 1), "only one direction of 14 connections");
    assert!(show(&["--summary"], &only(|segment| segment.dir == 0)).text().contains("only one direction"));
    for snap in [40, 54, 60] {
        let packets = all.iter().flat_map(|of| pcap_packet(of.time, &of.packet(Link::Ethernet, false), snap));
        fails(&[pcap_header(Link::Ethernet), packets.collect()].concat(), &format!("a snap length of {snap} bytes"));
    }

    let consumer = only(|segment| segment.port == 40_009);
    let output = show(&["--json", "--topic", "demo-t"], &consumer);
    assert_eq!((output.status, output.text()), (0, ""));
    assert!(output.stderr.contains("with a topic ID"), "{}", output.stderr);
    let output = show(&["--json", "--topic", output.stderr.split_whitespace().last().unwrap()], &consumer);
    assert!(output.text().contains("ShareFetch") && output.stderr.is_empty(), "{}", output.stderr);
}
