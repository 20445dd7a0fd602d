//! Captures that reach a limit, or that have many devices. The unit tests of `Flows` fill its memory.

use super::{pcap, show, summary};
use crate::common::lines;
use kafka_view::messages::Message;
use kafka_view_cli::testing::json::encode;
use serde_json::json;
use test_support::capture::{Link, Recording, frame, heartbeat, pcapng};

#[test]
fn each_device_of_a_fleet_has_its_own_row() {
    let request = |client: &str| frame(&[b"\0\x12\0\0\0\0\0\x01\0\x05", client.as_bytes()]);
    let mut requests: Vec<_> = (0..5000).flat_map(|device| request(&format!("d{device:04}"))).collect();
    requests.extend(request("noisy").repeat(2));
    let summary = summary(&pcap(&Recording::of(&[(0, &requests)]).segments(40_000, 1, 1448)));
    let clients = summary["clients"].as_array().unwrap();
    assert_eq!((clients.len(), &clients[0]["client_id"]), (5001, &json!("noisy")));
    assert!(summary["other_clients"].is_null());
}

#[test]
fn packets_too_far_out_of_order_are_named() {
    let requests: Vec<_> = (0..1100).map(|id| heartbeat(id)[0].clone()).collect();
    let writes: Vec<_> = requests.iter().map(|request| (0, request.as_slice())).collect();
    let segments = Recording::of(&writes).segments(40_000, 1, 1448);
    for (late, delay, note) in [(1, 1023, None), (1, 1024, Some("has 1 packet")), (50, 1024, Some("has 50 packets"))] {
        let mut packets: Vec<_> = segments.iter().map(|it| (it.time, it.packet(Link::Raw, false))).collect();
        packets[10..10 + late + delay].rotate_left(late);
        let output = show(&["--summary", "--json"], &pcapng(Link::Raw, &packets));
        let expected = note.map(|note| format!("kafka-view: note: the capture {note}"));
        assert_eq!(output.stderr.split_once(" further out of order").map(|(front, _)| front), expected.as_deref());
        assert_eq!(lines(&output)[0]["all"]["requests"], 1100);
    }
}

#[test]
fn a_line_says_that_it_lacks_error_messages() {
    let request = frame(&[b"\0\x14\0\x05\0\0\0\x01\0\x03app\0", b"\x01\0\0\0\x09\0"]);
    for (topics, is_named) in [(5, false), (6, true)] {
        let results = (0..topics).map(|i| json!({ "name": "t", "errorCode": 3, "errorMessage": format!("no {i}") }));
        let json = json!({ "responses": Vec::from_iter(results) });
        let body = encode(Message::from_name("DeleteTopicsResponse").unwrap(), 5, &json, &[]).unwrap();
        let response = frame(&[b"\0\0\0\x01\0", &body]);
        let output = show(&[], &pcap(&Recording::of(&[(0, &request), (1, &response)]).segments(40_000, 1, 1448)));
        assert!(output.text().contains("no 4"), "{}", output.text());
        assert_eq!(output.text().contains("and other messages"), is_named, "{}", output.text());
    }
}
