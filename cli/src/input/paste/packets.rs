//! Removes the link, IP and TCP headers from pasted packets.

use super::candidate::Candidate;
use crate::input::reading::Reading;
use crate::value::count;
use etherparse::{EtherType, LaxNetSlice, LaxSlicedPacket, TransportSlice};
use std::net::{IpAddr, SocketAddr};

struct Segment<'a> {
    from: SocketAddr,
    to: SocketAddr,
    sequence: u32,
    payload: &'a [u8],
    is_truncated: bool,
}

/// If the bytes are packets, replaces them with the TCP payload of one direction.
pub(super) fn unwrap(candidate: &mut Candidate, reading: Reading<'_>) -> Result<(), String> {
    let Candidate { bytes, splits, remarks, .. } = candidate;
    let spans = [0].into_iter().chain(splits.iter().copied()).zip(splits.iter().copied().chain([bytes.len()]));
    let mut segments: Vec<_> = spans.filter_map(|(start, end)| segment(bytes.get(start..end)?)).collect();
    let dumps = splits.len() + 1;
    if segments.is_empty() || (reading.fits)(bytes) {
        remarks.extend((dumps > 1).then(|| format!("joined {dumps} dumps")));
        return Ok(());
    }
    let others = dumps - segments.len();
    segments.retain(|segment| !segment.payload.is_empty());
    // A client's ephemeral port is almost always above the broker's.
    let first = segments.iter().find(|it| (it.from.port() < it.to.port()) == reading.is_response).or(segments.first());
    let &Segment { from, to, sequence, .. } = first.ok_or("the packets in the text have no TCP payload")?;
    let (taken, left): (Vec<_>, Vec<_>) = segments.iter().partition(|it| (it.from, it.to) == (from, to));
    let mut payload = Vec::new();
    for segment in &taken {
        let known = payload.len().checked_sub(segment.sequence.wrapping_sub(sequence) as usize).ok_or(
            "packets in the text are missing, truncated or out of order: keep one, or give the capture to `pcap`",
        )?;
        payload.extend(segment.payload.get(known..).unwrap_or_default());
    }
    remarks.push(format!("took the TCP payload of {} from {from} to {to}", count(taken.len(), "packet", "packets")));
    if left.len() + others > 0 {
        remarks.push(format!("ignored {} with other traffic", count(left.len() + others, "dump", "dumps")));
    }
    if taken.last().is_some_and(|segment| segment.is_truncated) {
        remarks.push("the last packet is truncated".to_owned());
    }
    *bytes = payload;
    Ok(())
}

/// A dump does not state its link type, so this tries each.
fn segment(bytes: &[u8]) -> Option<Segment<'_>> {
    let after_link = |(type_at, len): (usize, usize)| {
        let ether_type = EtherType(u16::from_be_bytes(*bytes.get(type_at..)?.first_chunk()?));
        tcp(&LaxSlicedPacket::from_ether_type(ether_type, bytes.get(len..)?))
    };
    let ip = match bytes {
        // The loopback header of BSD and Windows is an address family.
        [2 | 24 | 28 | 30, 0, 0, 0, ip @ ..] | ip => ip,
    };
    // Ethernet, Linux cooked v1, Linux cooked v2.
    [(12, 14), (14, 16), (0, 20)].into_iter().find_map(after_link).or_else(|| tcp(&LaxSlicedPacket::from_ip(ip).ok()?))
}

fn tcp<'a>(packet: &LaxSlicedPacket<'a>) -> Option<Segment<'a>> {
    let Some(TransportSlice::Tcp(tcp)) = &packet.transport else { return None };
    let (from, to): (IpAddr, IpAddr) = match packet.net.as_ref()? {
        LaxNetSlice::Ipv4(ip) => (ip.header().source_addr().into(), ip.header().destination_addr().into()),
        LaxNetSlice::Ipv6(ip) => (ip.header().source_addr().into(), ip.header().destination_addr().into()),
        LaxNetSlice::Arp(_) => return None,
    };
    Some(Segment {
        from: SocketAddr::new(from, tcp.source_port()),
        to: SocketAddr::new(to, tcp.destination_port()),
        sequence: tcp.sequence_number(),
        payload: tcp.payload(),
        is_truncated: packet.ip_payload()?.incomplete,
    })
}
