//! Finds the TCP segment in a packet.

use super::file::Packet;
use super::fragments::Fragment;
use super::tunnel;
use etherparse::{EtherType, IpNumber, LaxIpSlice, LaxNetSlice, LaxSlicedPacket, TransportSlice};
use pcap_parser::Linktype;
use std::net::{IpAddr, SocketAddr};

/// A TCP segment.
#[derive(Clone, Copy)]
pub struct Segment<'a> {
    pub path: Path,
    pub vantage: Vantage,
    /// The time of its capture, in microseconds since the Unix epoch.
    pub time: u64,
    /// The sequence number in its header.
    pub seq: u32,
    /// The sequence number up to which the sender has received all bytes.
    pub ack: Option<u32>,
    /// Whether a connection begins.
    pub syn: bool,
    /// Whether the sender will send nothing more.
    pub fin: bool,
    /// Whether the connection is aborted.
    pub rst: bool,
    pub payload: &'a [u8],
    /// The number of payload bytes that were not captured.
    pub cut: usize,
}

impl Segment<'_> {
    /// The sequence number of its first payload byte.
    pub fn start(&self) -> u32 {
        self.seq.wrapping_add(self.syn.into())
    }

    /// Whether it is a client's SYN.
    pub const fn is_opening(&self) -> bool {
        self.syn && self.ack.is_none()
    }

    /// The size of its payload on the wire.
    pub fn size(&self) -> usize {
        self.payload.len() + self.cut
    }
}

/// How far one sequence number is after another. They wrap at 2^32.
pub fn distance(from: u32, to: u32) -> i64 {
    to.wrapping_sub(from).cast_signed().into()
}

/// The addresses of a segment.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct Path {
    pub from: SocketAddr,
    pub to: SocketAddr,
}

impl Path {
    pub fn reversed(self) -> Self {
        Path { from: self.to, to: self.from }
    }

    /// The same value for both directions of a connection.
    pub fn sorted(self) -> Self {
        if self.from <= self.to { self } else { self.reversed() }
    }
}

/// The place in the network at which a segment was seen.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Vantage {
    /// One interface of one file.
    Interface((usize, usize)),
    /// Any interface of a host, or the far end of a tunnel.
    Unknown,
    /// An export from Wireshark, whose sequence numbers are made up and identify no connection.
    Export,
}

impl Vantage {
    pub fn may_differ(self, other: Self) -> bool {
        ![self, other].contains(&Vantage::Export) && (self == Vantage::Unknown || self != other)
    }
}

/// The content of a packet.
pub enum Content<'a> {
    Tcp(Segment<'a>),
    /// An ICMP error: the segment with these addresses and this sequence number cannot be delivered.
    Unreachable(Path, u32),
    /// A PDU that Wireshark has exported.
    Exported,
    /// Any other protocol.
    Other,
    /// A part of an IP packet, inside this many tunnels.
    Fragment(Fragment<'a>, usize),
    /// Too many nested tunnels.
    TooDeep,
    /// A link type that is not supported.
    UnknownLink,
}

impl<'a> Content<'a> {
    pub fn of(packet: &'a Packet) -> Self {
        let data = packet.data.as_slice();
        /// Loopback packets begin with the protocol family.
        const LOOPBACK: usize = 4;
        let after = |size: usize| data.get(size..).unwrap_or(&[]);
        // Linux cooked headers have the type of the payload at this offset, and this size.
        let cooked = |at: usize, size: usize| {
            let kind = data.get(at..).and_then(|rest| rest.first_chunk()).map_or(0, |kind| u16::from_be_bytes(*kind));
            Some(LaxSlicedPacket::from_ether_type(EtherType(kind), after(size)))
        };
        let sliced = match packet.link {
            Linktype::ETHERNET => LaxSlicedPacket::from_ethernet(data).ok(),
            Linktype::NULL | Linktype::LOOP => LaxSlicedPacket::from_ip(after(LOOPBACK)).ok(),
            Linktype::LINUX_SLL => cooked(14, 16),
            Linktype::LINUX_SLL2 => cooked(0, 20),
            // 12 and 14 are what some systems write for RAW.
            Linktype::RAW | Linktype::IPV4 | Linktype::IPV6 | Linktype(12 | 14) => LaxSlicedPacket::from_ip(data).ok(),
            Linktype::WIRESHARK_UPPER_PDU => return Content::Exported,
            _ => return Content::UnknownLink,
        };
        Self::innermost(packet, sliced, 0)
    }

    /// The content of a reassembled IP packet. Its last fragment was in `packet`, inside `depth` tunnels.
    pub fn of_reassembled(packet: &Packet, ip: &'a [u8], depth: usize) -> Self {
        Self::innermost(packet, LaxSlicedPacket::from_ip(ip).ok(), depth)
    }

    fn innermost(packet: &Packet, mut sliced: Option<LaxSlicedPacket<'a>>, depth: usize) -> Self {
        for depth in depth..=tunnel::MAX_DEPTH {
            let Some(layer) = &sliced else { break };
            if let Some(fragment) = layer.net.as_ref().and_then(Fragment::of) {
                return Content::Fragment(fragment, depth);
            }
            if let Some(segment) = segment(packet, layer, depth > 0) {
                return Content::Tcp(segment);
            }
            if let Some((path, seq)) = undeliverable(layer) {
                return Content::Unreachable(path, seq);
            }
            sliced = tunnel::inner(layer);
        }
        if sliced.is_some() { Content::TooDeep } else { Content::Other }
    }
}

/// The addresses and the sequence number of the TCP segment that an ICMP "destination unreachable" quotes.
fn undeliverable(layer: &LaxSlicedPacket<'_>) -> Option<(Path, u32)> {
    const UNREACHABLE_V4: u8 = 3;
    const UNREACHABLE_V6: u8 = 1;
    /// This code only asks for smaller packets.
    const FRAGMENTATION_NEEDED: u8 = 4;
    let quoted = match layer.transport.as_ref()? {
        TransportSlice::Icmpv4(icmp) if icmp.type_u8() == UNREACHABLE_V4 && icmp.code_u8() != FRAGMENTATION_NEEDED => {
            icmp.payload()
        }
        TransportSlice::Icmpv6(icmp) if icmp.type_u8() == UNREACHABLE_V6 => icmp.payload(),
        _ => return None,
    };
    let (ip, _) = LaxIpSlice::from_slice(quoted).ok().filter(|(ip, _)| ip.payload_ip_number() == IpNumber::TCP)?;
    // A router may quote only eight bytes of the TCP header.
    let (from, rest) = ip.payload().payload.split_first_chunk()?;
    let (to, rest) = rest.split_first_chunk()?;
    let from = SocketAddr::new(ip.source_addr(), u16::from_be_bytes(*from));
    let to = SocketAddr::new(ip.destination_addr(), u16::from_be_bytes(*to));
    Some((Path { from, to }, u32::from_be_bytes(*rest.first_chunk()?)))
}

fn segment<'a>(packet: &Packet, layer: &LaxSlicedPacket<'a>, is_tunneled: bool) -> Option<Segment<'a>> {
    let Some(TransportSlice::Tcp(tcp)) = &layer.transport else { return None };
    // `size` is the declared size of TCP header and payload.
    let (from, to, size): (IpAddr, IpAddr, _) = match layer.net.as_ref()? {
        LaxNetSlice::Ipv4(ip) => {
            let (header, extensions) = (ip.header(), ip.extensions().auth.map_or(0, |auth| auth.slice().len()));
            let size = usize::from(header.total_len()).saturating_sub(header.slice().len() + extensions);
            (header.source_addr().into(), header.destination_addr().into(), size)
        }
        LaxNetSlice::Ipv6(ip) => {
            let size = usize::from(ip.header().payload_length()).saturating_sub(ip.extensions().slice().len());
            (ip.header().source_addr().into(), ip.header().destination_addr().into(), size)
        }
        LaxNetSlice::Arp(_) => return None,
    };
    let missing = size.saturating_sub(tcp.slice().len());
    let is_cooked = matches!(packet.link, Linktype::LINUX_SLL | Linktype::LINUX_SLL2);
    Some(Segment {
        path: Path { from: SocketAddr::new(from, tcp.source_port()), to: SocketAddr::new(to, tcp.destination_port()) },
        vantage: if is_cooked || is_tunneled { Vantage::Unknown } else { Vantage::Interface(packet.interface) },
        time: packet.time,
        seq: tcp.sequence_number(),
        ack: tcp.ack().then(|| tcp.acknowledgment_number()),
        syn: tcp.syn(),
        fin: tcp.fin(),
        rst: tcp.rst(),
        payload: tcp.payload(),
        // A mirror may truncate a packet before it is captured.
        cut: if is_tunneled { missing } else { missing.min(packet.cut) },
    })
}
