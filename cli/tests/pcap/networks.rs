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

/// Splits an IP packet into fragments with `size` bytes of payload.
fn fragments(packet: &[u8], id: usize, size: usize) -> Vec<Vec<u8>> {
    let is_v6 = packet[0] >> 4 == 6;
    let (ip, payload) = packet.split_at(if is_v6 { 40 } else { 20 });
    let word = |value: usize| u16::try_from(value).unwrap().to_be_bytes();
    let fragment = |(at, part): (usize, &[u8])| {
        let more = usize::from(at + part.len() < payload.len());
        if is_v6 {
            let extension = [[ip[6], 0], word(at | more), [0, 0], word(id)].concat();
            [&ip[..4], &word(8 + part.len()), &[44], &ip[7..], &extension, part].concat()
        } else {
            [&ip[..2], &word(20 + part.len()), &word(id), &word((at / 8) | (more << 13)), &ip[8..], part].concat()
        }
    };
    (0..).step_by(size).zip(payload.chunks(size)).map(fragment).collect()
}

#[test]
fn fragments_change_nothing() {
    type Split = fn(&[u8], usize) -> Vec<Vec<u8>>;
    let ways: [(bool, Split); 5] = [
        (false, |packet, id| fragments(packet, id, 8)),
        (true, |packet, id| fragments(packet, id, 16)),
        // Reversed, and captured twice.
        (false, |packet, id| fragments(packet, id, 16).into_iter().rev().flat_map(|it| [it.clone(), it]).collect()),
        // The sender reuses the ID.
        (false, |packet, _| fragments(packet, 7, 24)),
        // Inside and outside a tunnel.
        (false, |packet, id| {
            let inner = fragments(packet, id, 16).into_iter().zip(100 * id..);
            inner.flat_map(|(inner, id)| fragments(&Tunnel::ALL[0].wrap(&inner), id, 24)).collect()
        }),
    ];
    for (way, (is_v6, split)) in ways.into_iter().enumerate() {
        let whole: Vec<_> = connection(40_000, 1).iter().map(|it| (it.time, it.packet(Link::Raw, is_v6))).collect();
        let mut parts = Vec::new();
        for (id, (time, packet)) in whole.iter().enumerate() {
            parts.extend(split(packet, id).into_iter().map(|part| (*time, part)));
        }
        let [whole, parts] = [whole, parts].map(|packets| show(&[], &pcapng(Link::Raw, &packets)));
        assert_eq!((parts.status, parts.text()), (0, whole.text()), "way {way}");
    }
}

#[test]
fn fragments_of_an_incomplete_packet_are_named() {
    let mut packets = tunneled(40_000, &[]);
    let (_, request) = packets.iter_mut().filter(|(_, packet)| packet.len() > 40).nth(2).unwrap();
    *request = fragments(request, 1, 24).remove(0);
    let (file, note) = (pcapng(Link::Raw, &packets), "1 IP fragment with 24 bytes could not be reassembled");
    assert!(show(&[], &file).text().contains(note) && show(&["--json"], &file).stderr.contains(note));
    assert_eq!(summary(&file)["lost"], heartbeat(2)[0].len());
}

#[test]
fn too_many_fragmented_packets_are_named() {
    let mut packets = tunneled(40_000, &[]);
    let (time, request) = packets[2].clone();
    for (id, is_named) in [(0..256, false), (256..257, true)] {
        packets.extend(id.map(|id| (time, fragments(&request, id, 24).remove(0))));
        let notes = show(&[], &pcapng(Link::Raw, &packets)).stderr;
        assert_eq!(notes.contains("exceed the limit of 256 at a time"), is_named, "{notes}");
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
