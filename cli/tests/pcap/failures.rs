//! Connections that fail, and captures in which nothing is found.

use super::{pcap, recorded, segments, show, summary};
use crate::common::{CAPTURES, golden, lines};
use serde_json::json;
use test_support::capture::{Link, Recording, Segment, frame, heartbeat, pcap_header, pcap_packet};

/// A connection that the broker closes after these writes.
fn closed_by_broker(writes: &[(usize, &[u8])]) -> Vec<Segment> {
    let mut segments = Recording::of(writes).segments(40_000, 1, 1448);
    segments.retain(|segment| !(segment.fin && segment.dir == 0));
    segments
}

fn causes(file: &[u8]) -> Vec<String> {
    let lines = lines(&show(&["--errors", "--json"], file));
    let causes: Vec<_> = lines.iter().filter_map(|line| Some(line["failure"]["cause"].as_str()?.to_owned())).collect();
    let summary = summary(file);
    let counts = summary["failures"].as_array().unwrap().iter().map(|failure| failure["connections"].as_u64().unwrap());
    assert_eq!(counts.sum::<u64>(), causes.len() as u64);
    for cause in &causes {
        assert!(include_str!("../../../docs/captures.md").contains(&format!("`{cause}`")), "{cause}");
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
