//! Writes recorded connections as packets into capture files.

use etherparse::{IpNumber, PacketBuilder};
use serde_json::Value;
use std::path::Path;

/// A connection as `tests/data/README.md` describes it.
pub struct Recording {
    /// The time at which it began, in microseconds since the Unix epoch.
    pub start: u64,
    /// The bytes from the client, and those from the broker.
    pub streams: [Vec<u8>; 2],
    /// Direction, offset, length, and time since the start in microseconds.
    chunks: Vec<[usize; 4]>,
}

impl Recording {
    pub fn load(folder: &Path, conn: &str) -> Self {
        let read = |name: &str| std::fs::read(folder.join(format!("{conn}.{name}"))).unwrap();
        let json: Value = serde_json::from_slice(&read("json")).unwrap();
        let number = |value: &Value| usize::try_from(value.as_u64().unwrap()).unwrap();
        let chunks = json["chunks"].as_array().unwrap().iter();
        Recording {
            // Some recordings do not say when they began.
            start: (json["start_unix"].as_f64().unwrap_or(1e9) * 1e6).round() as u64,
            streams: [read("c2s.bin"), read("s2c.bin")],
            chunks: chunks.map(|chunk| [0, 1, 2, 3].map(|i| number(&chunk[i]))).collect(),
        }
    }

    /// A connection with these writes, a millisecond apart. Direction 0 is from the client.
    pub fn of(writes: &[(usize, &[u8])]) -> Self {
        let mut recording = Recording { start: 1_000_000_000_000_000, streams: Default::default(), chunks: Vec::new() };
        for (i, &(dir, bytes)) in writes.iter().enumerate() {
            recording.chunks.push([dir, recording.streams[dir].len(), bytes.len(), 1000 * (i + 1)]);
            recording.streams[dir].extend(bytes);
        }
        recording
    }

    /// What arrived together: its direction, the time since the start in microseconds, and the bytes.
    pub fn chunks(&self) -> impl Iterator<Item = (usize, u64, &[u8])> {
        let chunks = self.chunks.iter();
        chunks.map(|&[dir, offset, length, time]| (dir, time as u64, &self.streams[dir][offset..offset + length]))
    }

    /// The TCP segments of the connection, with at most `most` bytes each. Sequence numbers begin at `first`.
    pub fn segments(&self, port: u16, first: u32, most: usize) -> Vec<Segment> {
        let mut next = [first, first.wrapping_add(77_777)];
        let mut segments = Vec::new();
        let mut add = |dir: usize, time: u64, syn: bool, fin: bool, payload: &[u8]| {
            let (seq, ack) = (next[dir], next[1 - dir]);
            let is_first = syn && dir == 0;
            let ack = (!is_first).then_some(ack);
            segments.push(Segment { port, dir, time, seq, ack, syn, fin, payload: payload.to_vec() });
            next[dir] = seq.wrapping_add(u32::try_from(payload.len()).unwrap() + u32::from(syn || fin));
        };
        add(0, self.start, true, false, b"");
        add(1, self.start, true, false, b"");
        for (dir, micros, bytes) in self.chunks() {
            for payload in bytes.chunks(most) {
                add(dir, self.start + micros, false, false, payload);
            }
        }
        let end = self.start + self.chunks.last().map_or(0, |chunk| chunk[3] as u64);
        add(0, end, false, true, b"");
        add(1, end, false, true, b"");
        add(0, end, false, false, b"");
        segments
    }
}

/// A TCP segment between a port of a client and port 9092 of a broker.
#[derive(Clone, Debug)]
pub struct Segment {
    pub port: u16,
    /// 0 from the client, 1 from the broker.
    pub dir: usize,
    pub time: u64,
    pub seq: u32,
    pub ack: Option<u32>,
    pub syn: bool,
    pub fin: bool,
    pub payload: Vec<u8>,
}

/// What is around the IP packets of a capture.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Link {
    Ethernet,
    Vlan,
    Loopback,
    Cooked,
    Cooked2,
    Raw,
}

impl Link {
    pub const ALL: [Link; 6] = [Link::Ethernet, Link::Vlan, Link::Loopback, Link::Cooked, Link::Cooked2, Link::Raw];

    /// Its number in capture files.
    fn number(self) -> u16 {
        match self {
            Link::Ethernet | Link::Vlan => 1,
            Link::Loopback => 0,
            Link::Cooked => 113,
            Link::Cooked2 => 276,
            Link::Raw => 101,
        }
    }

    /// The bytes before an IP packet.
    fn header(self, is_v6: bool) -> Vec<u8> {
        let kind: [u8; 2] = if is_v6 { [0x86, 0xdd] } else { [8, 0] };
        match self {
            Link::Ethernet => [&[2; 12][..], &kind].concat(),
            Link::Vlan => [&[2; 12][..], &[0x81, 0, 0, 7], &kind].concat(),
            Link::Loopback => vec![if is_v6 { 30 } else { 2 }, 0, 0, 0],
            Link::Cooked => [&[0, 0, 0, 1, 0, 6][..], &[2; 8], &kind].concat(),
            Link::Cooked2 => [&kind[..], &[0; 6], &[0, 1, 0, 6], &[2; 8]].concat(),
            Link::Raw => Vec::new(),
        }
    }
}

impl Segment {
    pub fn packet(&self, link: Link, is_v6: bool) -> Vec<u8> {
        self.packet_between([10, 0, 0, 1], [10, 0, 0, 2], link, is_v6)
    }

    pub fn packet_between(&self, client: [u8; 4], broker: [u8; 4], link: Link, is_v6: bool) -> Vec<u8> {
        let (from, to) = if self.dir == 0 { (client, broker) } else { (broker, client) };
        let ports = if self.dir == 0 { (self.port, 9092) } else { (9092, self.port) };
        let v6 = |[a, b, c, d]: [u8; 4]| [0xfd, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, a, b, c, d];
        let ip = if is_v6 { PacketBuilder::ipv6(v6(from), v6(to), 64) } else { PacketBuilder::ipv4(from, to, 64) };
        let mut tcp = ip.tcp(ports.0, ports.1, self.seq, 65_535);
        if let Some(ack) = self.ack {
            tcp = tcp.ack(ack);
        }
        if self.syn {
            tcp = tcp.syn();
        }
        if self.fin {
            tcp = tcp.fin();
        }
        let mut packet = link.header(is_v6);
        tcp.write(&mut packet, &self.payload).unwrap();
        packet
    }
}

/// An encapsulation of IPv4 packets.
#[derive(Clone, Copy, Debug)]
pub struct Tunnel {
    pub name: &'static str,
    /// An IP protocol number, or a UDP port if it is above 255.
    carrier: u16,
    header: &'static [u8],
    inner: Link,
}

impl Tunnel {
    pub const ALL: [Tunnel; 12] = [
        Tunnel::new("VXLAN", 4789, b"\x08\0\0\0\0\0\x01\0", Link::Ethernet),
        Tunnel::new("VXLAN of Linux", 8472, b"\x08\0\0\0\0\0\x01\0", Link::Vlan),
        Tunnel::new("VXLAN-GPE", 4790, b"\x0c\0\0\x01\0\0\x01\0", Link::Raw),
        Tunnel::new("Geneve", 6081, b"\0\0\x65\x58\0\0\x01\0", Link::Ethernet),
        Tunnel::new("Geneve with an option", 6081, b"\x02\0\x08\0\0\0\0\0\x01\x08\x03\x01flow", Link::Raw),
        Tunnel::new("IP in IP", 4, b"", Link::Raw),
        Tunnel::new("GRE", 47, b"\0\0\x08\0", Link::Raw),
        Tunnel::new("GRE with all fields", 47, b"\xb0\0\x65\x58sum key seq ", Link::Ethernet),
        Tunnel::new("ERSPAN I", 47, b"\0\0\x88\xbe", Link::Ethernet),
        Tunnel::new("ERSPAN II", 47, b"\x10\0\x88\xbeseq \x10\0\0\x01\0\0\0\0", Link::Ethernet),
        Tunnel::new("ERSPAN III", 47, b"\x10\0\x22\xebseq \x20\0\0\x01time\0\0\0\x01platform", Link::Ethernet),
        Tunnel::new("ERSPAN III with IP", 47, b"\x10\0\x22\xebseq \x20\0\0\x01time\0\0\x08\0", Link::Raw),
    ];

    const fn new(name: &'static str, carrier: u16, header: &'static [u8], inner: Link) -> Self {
        Tunnel { name, carrier, header, inner }
    }

    /// Wraps an IPv4 packet in another one.
    pub fn wrap(&self, packet: &[u8]) -> Vec<u8> {
        let payload = [self.header, &self.inner.header(false), packet].concat();
        let (ip, mut outer) = (PacketBuilder::ipv4([192, 0, 2, 1], [192, 0, 2, 2], 64), Vec::new());
        match u8::try_from(self.carrier) {
            Ok(protocol) => ip.write(&mut outer, IpNumber(protocol), &payload).unwrap(),
            Err(_) => ip.udp(50_000, self.carrier).write(&mut outer, &payload).unwrap(),
        }
        outer
    }
}

/// A frame with these parts.
pub fn frame(parts: &[&[u8]]) -> Vec<u8> {
    let content = parts.concat();
    [&u32::try_from(content.len()).unwrap().to_be_bytes()[..], &content].concat()
}

/// A Heartbeat request of version 0, and its response.
pub fn heartbeat(id: i32) -> [Vec<u8>; 2] {
    let id = id.to_be_bytes();
    [frame(&[b"\0\x0c\0\0", &id, b"\0\x03app\0\x01g\0\0\0\x01\0\x01m"]), frame(&[&id, b"\0\0"])]
}

/// The beginning of a pcap file.
pub fn pcap_header(link: Link) -> Vec<u8> {
    let mut file = vec![0xd4, 0xc3, 0xb2, 0xa1, 2, 0, 4, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 4, 0];
    file.extend(u32::from(link.number()).to_le_bytes());
    file
}

/// A packet of a pcap file, of which at most `most` bytes are captured.
pub fn pcap_packet(time: u64, packet: &[u8], most: usize) -> Vec<u8> {
    let captured = &packet[..packet.len().min(most)];
    let numbers = [time / 1_000_000, time % 1_000_000, captured.len() as u64, packet.len() as u64];
    let header = numbers.iter().flat_map(|&number| u32::try_from(number).unwrap().to_le_bytes());
    header.chain(captured.iter().copied()).collect()
}

/// A pcapng file with timestamps in nanoseconds.
pub fn pcapng(link: Link, packets: &[(u64, Vec<u8>)]) -> Vec<u8> {
    let block = |kind: u32, content: &[u8]| {
        let padding = vec![0; content.len().next_multiple_of(4) - content.len()];
        let size = u32::try_from(12 + content.len() + padding.len()).unwrap().to_le_bytes();
        [&kind.to_le_bytes()[..], &size, content, &padding, &size].concat()
    };
    let mut file = block(0x0a0d_0d0a, &[&0x1a2b_3c4d_u32.to_le_bytes()[..], &[1, 0, 0, 0], &[0xff; 8]].concat());
    // The option 9 with the value 9: a timestamp counts units of 10^-9 seconds.
    let interface = [&link.number().to_le_bytes()[..], &[0; 6], &[9, 0, 1, 0, 9, 0, 0, 0], &[0; 4]].concat();
    file.extend(block(1, &interface));
    for (time, packet) in packets {
        let nanos = time * 1000;
        let size = u32::try_from(packet.len()).unwrap().to_le_bytes();
        let time = [(nanos >> 32) as u32, nanos as u32].map(u32::to_le_bytes).concat();
        file.extend(block(6, &[&[0; 4][..], &time, &size, &size, packet].concat()));
    }
    file
}
