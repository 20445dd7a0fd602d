//! Alerts in TLS handshakes, and what Wireshark exports after decrypting.

use super::failures::causes;
use super::{assert_complete, pcap, recorded, segments, show, summary};
use crate::common::{CAPTURES, lines};
use serde_json::json;
use test_support::capture::{Link, Recording, Segment, pcap_header, pcap_packet};

const CLIENT_HELLO: &[u8] = b"\x16\x03\x01\0\x08\x01\0\0\x04\x03\x03..";
const SERVER_HELLO: &[u8] = b"\x16\x03\x03\0\x08\x02\0\0\x04\x03\x03..";

fn connection(writes: &[(usize, &[u8])]) -> Vec<u8> {
    pcap(&Recording::of(writes).segments(40_000, 1, 1448))
}

#[test]
fn alerts_are_named() {
    let file = connection(&[(0, CLIENT_HELLO), (1, SERVER_HELLO), (0, b"\x15\x03\x03\0"), (0, b"\x02\x02\x30")]);
    assert_eq!(causes(&file), ["tls_alert"]);
    let output = show(&["--errors"], &file);
    assert_eq!(output.status, 1, "there are no Kafka messages");
    for text in [output.text(), &output.stderr] {
        assert!(text.contains("the client sent the alert unknown_ca (48); it does not trust"), "{text}");
    }
    for (code, name) in [(70, json!("protocol_version")), (200, json!(null))] {
        let answer = [SERVER_HELLO, b"\x15\x03\x03\0\x02\x02", &[code]].concat();
        for writes in [&[(0, CLIENT_HELLO), (1, &answer[SERVER_HELLO.len()..])][..], &[(1, &answer)]] {
            let line = lines(&show(&["--json"], &connection(writes))).remove(0);
            assert_eq!(line["failure"]["alert"], json!({ "dir": "s2c", "code": code, "name": name }));
            assert_eq!(line["broker"], "10.0.0.2:9092");
        }
    }
}

#[test]
fn not_every_alert_is_a_failure() {
    let https = [CLIENT_HELLO, b"\x02h2\x08http/1.1"].concat();
    let (warning, encrypted) = (b"\x15\x03\x03\0\x02\x01\0", b"\x15\x03\x03\0\x12\x02\x30sixteen more....");
    for (hello, alert) in
        [(CLIENT_HELLO, &warning[..]), (CLIENT_HELLO, encrypted), (&https, b"\x15\x03\x03\0\x02\x02\x30")]
    {
        let output = show(&[], &connection(&[(0, hello), (1, SERVER_HELLO), (0, alert)]));
        assert_eq!((output.status, output.text()), (1, ""));
        assert!(output.stderr.contains("all connections are encrypted with TLS"), "{}", output.stderr);
    }
}

/// tshark 4.0 exports the first record of a long message twice. One request has its length split over two records.
#[test]
fn a_real_export() {
    let file = recorded("tls-export.pcapng.zst");
    let output = show(&["--json"], &file);
    assert_eq!((output.status, output.stderr.as_str()), (0, ""));
    let all = lines(&output);
    assert!(all.iter().all(|line| line["json"].is_object() && line["broker"] == "127.0.0.1:22102"));
    for dir in ["c2s", "s2c"] {
        let ids = all.iter().filter(|line| line["dir"] == dir).map(|line| &line["correlation_id"]);
        assert_eq!(ids.collect::<Vec<_>>(), [1, 2, 3, 8, 4, 5, 6, 7], "{dir}");
    }
    let summary = summary(&file);
    assert_eq!(summary["decoded"], summary["payload"]);
}

/// Many connections at once, in PDUs that end anywhere and are not repeated.
#[test]
fn generated_exports() {
    let tag = |tag: u8, value: &[u8]| [&[0, tag, 0, u8::try_from(value.len()).unwrap()], value].concat();
    for (first_tag, size) in [(20, 4), (22, 16)] {
        let pdu = |segment: &Segment| {
            let ends = [(vec![1; size], u32::from(segment.port)), (vec![2; size], 9092)];
            let (from, to) = (&ends[segment.dir], &ends[1 - segment.dir]);
            let addresses = [tag(first_tag, &from.0), tag(first_tag + 1, &to.0), tag(24, &[0, 0, 0, 2])].concat();
            let ports = [tag(25, &from.1.to_be_bytes()), tag(26, &to.1.to_be_bytes())].concat();
            [tag(12, b"kafka\0\0\0"), addresses, ports, tag(0, b""), segment.payload.clone()].concat()
        };
        let mut file = pcap_header(Link::Raw);
        file[20] = 252;
        for segment in segments(CAPTURES[0], 1, 500).iter().filter(|segment| !segment.payload.is_empty()) {
            // A PDU whose header is cut off has no connection.
            file.extend(pcap_packet(segment.time, &pdu(segment)[..30], usize::MAX));
            file.extend(pcap_packet(segment.time, &pdu(segment), usize::MAX));
        }
        assert_complete(CAPTURES[0], &file, "exported");
    }
}
