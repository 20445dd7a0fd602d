//! Turns the PDUs that Wireshark exports, such as decrypted TLS records, into TCP segments.
//!
//! A PDU has addresses but no sequence number. If it ends inside a message, Wireshark exports that part again with the
//! rest of the message. The repetition gets the same sequence number, like a retransmission.

use super::file::Packet;
use super::segment::{Path, Segment, Vantage};
use crate::traffic::judge::MAX_LENGTH;
use kafka_view::frame::{self, FrameKind};
use std::collections::HashMap;
use std::hash::{BuildHasher, RandomState};
use std::net::{IpAddr, SocketAddr};

/// The tags in the header of a PDU.
const END: u16 = 0;
const IPV4_SOURCE: u16 = 20;
const IPV4_DESTINATION: u16 = 21;
const IPV6_SOURCE: u16 = 22;
const IPV6_DESTINATION: u16 = 23;
const PORT_TYPE: u16 = 24;
const SOURCE_PORT: u16 = 25;
const DESTINATION_PORT: u16 = 26;

/// The value of [`PORT_TYPE`] for TCP.
const TCP: u32 = 2;

/// The connections in an export.
#[derive(Default)]
pub struct Export {
    /// The key is the sorted path. The first stream goes along it.
    streams: HashMap<Path, (Stream, Stream)>,
    hasher: RandomState,
}

#[derive(Default)]
struct Stream {
    /// The sequence number after the last PDU.
    next: u32,
    /// The size and the hash of the incomplete message that the last PDU ended with.
    unfinished: Option<(usize, u64)>,
}

impl Export {
    /// Forgets the connection with this sorted path.
    pub fn forget(&mut self, key: Path) {
        self.streams.remove(&key);
    }

    /// The segment for the next PDU, if that has content and was carried by TCP.
    pub fn segment<'a>(&mut self, packet: &'a Packet) -> Option<Segment<'a>> {
        let (path, payload) = split(&packet.data).filter(|(_, payload)| payload.len() + packet.cut > 0)?;
        let (forward, backward) = self.streams.entry(path.sorted()).or_default();
        let stream = if path == path.sorted() { forward } else { backward };
        let repeated = stream.unfinished.filter(|&(size, hash)| {
            payload.len() > size && payload.get(..size).is_some_and(|front| self.hasher.hash_one(front) == hash)
        });
        let seq = stream.next.wrapping_sub(u32::try_from(repeated.map_or(0, |(size, _)| size)).ok()?);
        stream.next = seq.wrapping_add(u32::try_from(payload.len() + packet.cut).ok()?);
        let part = unfinished(payload).filter(|_| packet.cut == 0);
        stream.unfinished = part.map(|part| (part.len(), self.hasher.hash_one(part)));
        let (time, cut) = (packet.time, packet.cut);
        let vantage = Vantage::Export;
        Some(Segment { path, vantage, time, seq, ack: None, syn: false, fin: false, rst: false, payload, cut })
    }
}

/// The addresses of a PDU, and its content.
fn split(mut bytes: &[u8]) -> Option<(Path, &[u8])> {
    let (mut from, mut to, mut from_port, mut to_port, mut is_tcp) = (None, None, None, None, false);
    loop {
        let (&[tag_high, tag_low, high, low], rest) = bytes.split_first_chunk()?;
        let (value, rest) = rest.split_at_checked(u16::from_be_bytes([high, low]).into())?;
        bytes = rest;
        let number = || value.try_into().ok().map(u32::from_be_bytes);
        let ipv4 = || <[u8; 4]>::try_from(value).ok().map(IpAddr::from);
        let ipv6 = || <[u8; 16]>::try_from(value).ok().map(IpAddr::from);
        match u16::from_be_bytes([tag_high, tag_low]) {
            END => break,
            IPV4_SOURCE => from = ipv4(),
            IPV4_DESTINATION => to = ipv4(),
            IPV6_SOURCE => from = ipv6(),
            IPV6_DESTINATION => to = ipv6(),
            PORT_TYPE => is_tcp = number() == Some(TCP),
            SOURCE_PORT => from_port = u16::try_from(number()?).ok(),
            DESTINATION_PORT => to_port = u16::try_from(number()?).ok(),
            _ => {}
        }
    }
    is_tcp.then_some((Path { from: SocketAddr::new(from?, from_port?), to: SocketAddr::new(to?, to_port?) }, bytes))
}

/// The incomplete message at the end of a PDU that begins with a message.
fn unfinished(mut bytes: &[u8]) -> Option<&[u8]> {
    while !bytes.is_empty() {
        match frame::split(bytes, FrameKind::Raw, MAX_LENGTH) {
            Ok((_, rest)) => bytes = rest,
            Err(error) => return error.is_incomplete().then_some(bytes),
        }
    }
    None
}
