//! Finds the TCP segment in a packet.

use super::packets::Packet;
use etherparse::{EtherType, LaxNetSlice, LaxSlicedPacket, TransportSlice};
use pcap_parser::Linktype;
use std::net::{IpAddr, SocketAddr};

/// A TCP segment.
pub struct Segment<'a> {
    pub from: SocketAddr,
    pub to: SocketAddr,
    /// The sequence number of its first byte.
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

/// The content of a packet.
pub enum Content<'a> {
    Tcp(Segment<'a>),
    /// Any other protocol, and fragments.
    Other,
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
        let sliced = match Linktype(packet.link) {
            Linktype::ETHERNET => LaxSlicedPacket::from_ethernet(data).ok(),
            Linktype::NULL | Linktype::LOOP => LaxSlicedPacket::from_ip(after(LOOPBACK)).ok(),
            Linktype::LINUX_SLL => cooked(14, 16),
            Linktype::LINUX_SLL2 => cooked(0, 20),
            // 12 and 14 are what some systems write for RAW.
            Linktype::RAW | Linktype::IPV4 | Linktype::IPV6 | Linktype(12 | 14) => LaxSlicedPacket::from_ip(data).ok(),
            _ => return Content::UnknownLink,
        };
        sliced.and_then(|sliced| segment(&sliced, packet.cut)).map_or(Content::Other, Content::Tcp)
    }
}

fn segment<'a>(packet: &LaxSlicedPacket<'a>, cut: usize) -> Option<Segment<'a>> {
    let Some(TransportSlice::Tcp(tcp)) = &packet.transport else { return None };
    let (from, to): (IpAddr, IpAddr) = match packet.net.as_ref()? {
        LaxNetSlice::Ipv4(ip) => (ip.header().source_addr().into(), ip.header().destination_addr().into()),
        LaxNetSlice::Ipv6(ip) => (ip.header().source_addr().into(), ip.header().destination_addr().into()),
        LaxNetSlice::Arp(_) => return None,
    };
    // Bytes after the IP packet are padding.
    let is_cut = packet.ip_payload().is_some_and(|payload| payload.incomplete);
    Some(Segment {
        from: SocketAddr::new(from, tcp.source_port()),
        to: SocketAddr::new(to, tcp.destination_port()),
        seq: tcp.sequence_number(),
        ack: tcp.ack().then(|| tcp.acknowledgment_number()),
        syn: tcp.syn(),
        fin: tcp.fin(),
        rst: tcp.rst(),
        payload: tcp.payload(),
        cut: if is_cut { cut } else { 0 },
    })
}
