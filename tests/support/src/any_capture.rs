//! Turns any bytes into a capture, and checks what `kafka-view pcap` makes of it.

use crate::capture::{Link, Segment, Tunnel, frame, heartbeat, pcap_header, pcap_packet, pcapng};
use serde_json::{Deserializer, Value};

/// Checks that lines, summary and sequence numbers agree. Returns whether the capture has Kafka messages.
///
/// `data` is a file if its first byte fits pcap, pcapng, gzip or zstd, and a script otherwise. `pcap` runs the command with
/// some flags on a file, and returns its output.
pub fn check(data: &[u8], pcap: impl Fn(&[&str], &[u8]) -> Vec<u8>) -> bool {
    let file = match data {
        [] | [0xd4 | 0xa1 | 0x0a | 0x1f | 0x28, ..] => data.to_vec(),
        [format, script @ ..] if format % 2 == 0 => pcapng(Link::Raw, &packets(script)),
        [snap, script @ ..] => {
            let snap = usize::from(*snap) + 40;
            let packets = packets(script).into_iter().flat_map(|(time, packet)| pcap_packet(time, &packet, snap));
            pcap_header(Link::Raw).into_iter().chain(packets).collect()
        }
    };
    pcap(&["-vv"], &file);
    let (lines, summary) = (parse(&pcap(&["--json"], &file)), parse(&pcap(&["--json", "--summary"], &file)));
    let [summary] = summary.as_slice() else {
        assert!(lines.is_empty() && summary.is_empty());
        return false;
    };
    assert_balanced(summary);
    let requests = lines.iter().filter(|line| line["dir"] == "c2s" && line["api_key"].is_number());
    assert_eq!(summary["all"]["requests"], requests.count());
    true
}

/// Checks that a summary accounts for every byte of the payload, whose size comes from the sequence numbers.
pub fn assert_balanced(summary: &Value) {
    let parts = ["decoded", "skipped", "lost", "other"].map(|key| summary[key].as_u64().unwrap());
    assert_eq!(summary["payload"], parts.iter().sum::<u64>(), "{summary}");
}

/// Parses lines of JSON.
pub fn parse(output: &[u8]) -> Vec<Value> {
    Deserializer::from_slice(output).into_iter().map(Result::unwrap).collect()
}

/// Runs a script. Each step has an operation with a direction, and an argument.
fn packets(mut script: &[u8]) -> Vec<(u64, Vec<u8>)> {
    const PROXY: &[u8] = b"PROXY TCP4 192.0.2.7 192.0.2.8 7 9092\r\n";
    const HANDSHAKE: &[u8] = b"\0\x11\0\0\0\0\0\0\0\x03app\0\x05PLAIN";
    let (mut streams, mut sent, mut ids) = ([Vec::new(), Vec::new()], [0_usize; 2], [0; 2]);
    let (mut packets, mut host) = (Vec::<(u64, Vec<u8>)>::new(), 1);
    let seq = |offset: usize| (offset as u32).wrapping_sub(100);
    while let [step, argument, rest @ ..] = script {
        script = rest;
        let (dir, operation, n) = (usize::from(step & 1), step >> 3, usize::from(*argument));
        let literal = &rest[..rest.len().min(n % 32)];
        match (operation, packets.last_mut()) {
            (0..10, _) => {
                streams[dir].extend(&heartbeat(ids[dir])[dir]);
                ids[dir] += 1;
            }
            (10, _) => streams[dir].extend(literal),
            (11, _) => streams[dir].extend(frame(&[literal])),
            (12, _) => streams[dir].extend(if n % 2 == 0 { PROXY.to_vec() } else { frame(&[HANDSHAKE]) }),
            // Loss, retransmission, delay, damage, a tunnel, and NAT.
            (13, _) => sent[dir] = streams[dir].len().min(sent[dir] + n % 32),
            (14, _) => sent[dir] = sent[dir].saturating_sub(n),
            (15, Some((time, _))) => *time += n as u64 * 100_000,
            (16, Some((_, packet))) if n < packet.len() => packet[n] ^= rest.first().unwrap_or(&1),
            (17, Some((_, packet))) if packet.len() < 1000 => *packet = Tunnel::ALL[n % Tunnel::ALL.len()].wrap(packet),
            (18, _) => host = 1 + 2 * (argument % 2),
            _ => {
                let (syn, fin) = (operation == 19 && (sent[dir] == 0 || n < 32), operation == 20 && n < 64);
                let payload: Vec<_> = streams[dir].iter().skip(sent[dir]).take(n % 128).copied().collect();
                let (seq, ack) =
                    (seq(sent[dir]).wrapping_sub(syn.into()), (!syn || dir == 1).then(|| seq(sent[1 - dir])));
                sent[dir] += payload.len();
                let time = packets.len() as u64 * 1_000_000;
                let segment = Segment { port: 40_000, dir, time, seq, ack, syn, fin, payload };
                packets.push((time, segment.packet_between([10, 0, 0, host], [10, 0, 0, 2], Link::Raw, false)));
            }
        }
    }
    packets
}
