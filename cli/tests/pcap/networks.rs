//! Tunnels, NAT and load balancers.

use super::{execute, pcap, show, summary};
use crate::common::lines;
use crate::common::rng::Rng;
use test_support::any_capture::parse;
use test_support::capture::{Link, Recording, Segment, Tunnel, heartbeat, pcapng};

/// A connection with three requests and responses.
fn connection(port: u16, first: u32) -> Vec<Segment> {
    let messages = [1, 2, 3].map(heartbeat);
    let writes: Vec<_> = messages.iter().flat_map(|both| [(0, &both[0][..]), (1, &both[1][..])]).collect();
    Recording::of(&writes).segments(port, first, 1448)
}

fn tunneled(port: u16, tunnels: &[Tunnel]) -> Vec<(u64, Vec<u8>)> {
    let wrap = |packet| tunnels.iter().fold(packet, |packet: Vec<u8>, tunnel| tunnel.wrap(&packet));
    connection(port, 1).iter().map(|segment| (segment.time, wrap(segment.packet(Link::Raw, false)))).collect()
}

#[test]
fn tunnels_change_nothing() {
    let read = |tunnels: &[Tunnel]| parse(&execute(&["--json"], &pcapng(Link::Raw, &tunneled(40_000, tunnels))));
    let (expected, mut random) = (read(&[]), Rng::new(7));
    assert_eq!(expected.len(), 6);
    for first in Tunnel::ALL {
        let mut tunnels = vec![first];
        while tunnels.len() <= 4 {
            assert_eq!(read(&tunnels), expected, "{tunnels:?}");
            tunnels.extend(random.pick(&Tunnel::ALL));
        }
    }
}

#[test]
fn deeper_tunnels_are_refused() {
    for depth in [5, 100] {
        let packets = [tunneled(40_000, &[]), tunneled(40_001, &vec![Tunnel::ALL[0]; depth])].concat();
        let output = show(&["--json"], &pcapng(Link::Raw, &packets));
        assert_eq!((output.status, lines(&output).len()), (1, 6));
        assert_eq!(output.stderr, "kafka-view: cannot read 11 packets in more than 4 nested tunnels\n");
    }
}

#[test]
fn truncated_tunnel_headers_are_ignored() {
    for tunnel in Tunnel::ALL {
        let (time, syn) = tunneled(40_000, &[tunnel]).remove(0);
        let prefixes: Vec<_> = (0..syn.len()).map(|len| (time, syn[..len].to_vec())).collect();
        assert_eq!(execute(&[], &pcapng(Link::Raw, &prefixes)), b"", "{}", tunnel.name);
    }
}

/// Source, destination or both are translated, and the capture may begin between the copies of a packet.
#[test]
fn translated_packets_count_once() {
    for (client, port, broker) in [(1, 40_000, 9), (8, 50_000, 2), (8, 50_000, 9)] {
        let mut packets = Vec::new();
        for segment in connection(40_000, 1) {
            let translated = Segment { port, ..segment.clone() };
            let translated = translated.packet_between([10, 0, 0, client], [10, 0, 0, broker], Link::Cooked2, false);
            let mut copies = [segment.packet(Link::Cooked2, false), translated];
            copies.rotate_left(segment.dir);
            packets.extend(copies.map(|packet| (segment.time, packet)));
        }
        for from in 0..14 {
            let once = execute(&["--summary", "--json"], &pcap(&connection(40_000, 1)[from / 2..]));
            let twice = execute(&["--summary", "--json"], &pcapng(Link::Cooked2, &packets[from..]));
            assert_eq!(parse(&twice)[0], parse(&once)[0], "from packet {from}");
        }
    }
}

#[test]
fn equal_requests_of_two_clients_count_twice() {
    for (link, first) in [(Link::Cooked, 1 << 30), (Link::Ethernet, 1)] {
        let packets = [(1, 1), (8, first)].into_iter().flat_map(|(client, first)| {
            let packet =
                move |of: Segment| (of.time, of.packet_between([10, 0, 0, client], [10, 0, 0, 2], link, false));
            connection(40_000, first).into_iter().map(packet)
        });
        assert_eq!(summary(&pcapng(link, &packets.collect::<Vec<_>>()))["all"]["requests"], 6, "{link:?}");
    }
}

#[test]
fn proxy_headers() {
    let [request, response] = heartbeat(1);
    let v1 = b"PROXY TCP4 192.0.2.7 192.0.2.8 7 9092\r\n";
    let v2 = b"\r\n\r\n\0\r\nQUIT\n\x21\x11\0\x10\xc0\0\x02\x07\xc0\0\x02\x08\0\x07\x23\x84\x04\0\x01\0";
    for header in [&v1[..], v2] {
        let recording = Recording::of(&[(0, &[header, &request].concat()), (1, &response)]);
        for most in [1448, header.len(), header.len() + 3, 10] {
            let file = pcap(&recording.segments(40_000, 1, most));
            let (summary, is_split) = (summary(&file), most < header.len());
            assert_eq!(summary["decoded"], request.len() + response.len());
            assert_eq!(summary[if is_split { "skipped" } else { "other" }], header.len());
            assert_eq!(show(&[], &file).text().contains("on behalf of 192.0.2.7:7\n"), !is_split);
        }
    }
}
