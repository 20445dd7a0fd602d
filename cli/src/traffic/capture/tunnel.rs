//! Unwraps the tunnels of overlay networks and traffic mirrors.

use etherparse::{EtherType, IpNumber, LaxSlicedPacket, TransportSlice};

/// Maximum number of tunnels around a packet. A mirror of an overlay network has two.
pub const MAX_DEPTH: usize = 4;

/// UDP ports. Flannel and Cilium use Linux's default port for VXLAN, which predates the assigned one.
const VXLAN: u16 = 4789;
const VXLAN_LINUX: u16 = 8472;
const VXLAN_GPE: u16 = 4790;
const GENEVE: u16 = 6081;

/// The types of payload in GRE and Geneve, besides IP.
const ETHERNET: u16 = 0x6558;
const ERSPAN_1_OR_2: u16 = 0x88be;
const ERSPAN_3: u16 = 0x22eb;

/// The packet inside a packet, if that belongs to a tunnel.
pub fn inner<'a>(outer: &LaxSlicedPacket<'a>) -> Option<LaxSlicedPacket<'a>> {
    if let Some(TransportSlice::Udp(udp)) = &outer.transport {
        return match udp.destination_port() {
            VXLAN | VXLAN_LINUX | VXLAN_GPE => vxlan(udp.payload()),
            GENEVE => geneve(udp.payload()),
            _ => None,
        };
    }
    let ip = outer.ip_payload().filter(|ip| !ip.fragmented)?;
    match ip.ip_number {
        IpNumber::IPV4 | IpNumber::IPV6 => LaxSlicedPacket::from_ip(ip.payload).ok(),
        IpNumber::GRE => gre(ip.payload),
        _ => None,
    }
}

fn vxlan(bytes: &[u8]) -> Option<LaxSlicedPacket<'_>> {
    const HAS_PROTOCOL: u8 = 0x04;
    let (&[flags, _, _, protocol, ..], payload) = bytes.split_first_chunk::<8>()?;
    match (flags & HAS_PROTOCOL != 0, protocol) {
        (false, _) | (true, 3) => of_type(ETHERNET, payload),
        (true, 1 | 2) => LaxSlicedPacket::from_ip(payload).ok(),
        _ => None,
    }
}

fn geneve(bytes: &[u8]) -> Option<LaxSlicedPacket<'_>> {
    // The first byte has version 0 in two bits, and the size of the options in words.
    let (&[words @ 0..0x40, _, high, low, ..], rest) = bytes.split_first_chunk::<8>()? else { return None };
    of_type(u16::from_be_bytes([high, low]), rest.get(4 * usize::from(words)..)?)
}

fn gre(bytes: &[u8]) -> Option<LaxSlicedPacket<'_>> {
    /// Each of these flags adds a word to the header.
    const CHECKSUM: u8 = 0x80;
    const KEY: u8 = 0x20;
    const SEQUENCE: u8 = 0x10;
    let (&[flags, 0, high, low], rest) = bytes.split_first_chunk()? else { return None };
    let payload = rest.get(4 * (flags & (CHECKSUM | KEY | SEQUENCE)).count_ones() as usize..)?;
    match u16::from_be_bytes([high, low]) {
        // Type I has neither a sequence number nor a header of its own.
        ERSPAN_1_OR_2 if flags & SEQUENCE == 0 => of_type(ETHERNET, payload),
        ERSPAN_1_OR_2 => of_type(ETHERNET, payload.get(8..)?),
        ERSPAN_3 => erspan_3(payload),
        kind => of_type(kind, payload),
    }
}

fn erspan_3(bytes: &[u8]) -> Option<LaxSlicedPacket<'_>> {
    const HAS_SUBHEADER: u8 = 0x01;
    const IP_FRAME: u8 = 2;
    let (&[.., kind, flags], rest) = bytes.split_first_chunk::<12>()?;
    let payload = if flags & HAS_SUBHEADER == 0 { rest } else { rest.get(8..)? };
    if (kind >> 2) & 0x1f == IP_FRAME { LaxSlicedPacket::from_ip(payload).ok() } else { of_type(ETHERNET, payload) }
}

fn of_type(kind: u16, payload: &[u8]) -> Option<LaxSlicedPacket<'_>> {
    match kind {
        ETHERNET => LaxSlicedPacket::from_ethernet(payload).ok(),
        _ => Some(LaxSlicedPacket::from_ether_type(EtherType(kind), payload)),
    }
}
