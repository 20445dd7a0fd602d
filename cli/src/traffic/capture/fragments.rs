//! Reassembles IP fragments, in bounded memory. Tunnels cause them when the outer packet exceeds the MTU.

use etherparse::defrag::IpDefragBuf;
use etherparse::{IpFragOffset, IpNumber, Ipv6ExtensionSlice, LaxIpPayloadSlice, LaxNetSlice, PacketBuilder};
use lru::LruCache;

/// Maximum number of packets to reassemble at once. Each has up to 64 KiB.
const MAX_PACKETS: usize = 256;

/// The longest time between the fragments of a packet, in microseconds. A busy sender soon reuses the ID.
const TIMEOUT: u64 = 1_000_000;

/// The latest fragmented packets. Complete ones are kept, because a capture may have several copies of a fragment.
pub struct Fragments {
    packets: LruCache<Key, Partial>,
    unused: Tally,
    /// Whether a packet was dropped while more of its fragments could come.
    has_overflowed: bool,
}

/// A number of fragments, and the size of their captured payload.
#[derive(Clone, Copy, Default)]
pub struct Tally {
    pub fragments: usize,
    pub bytes: usize,
}

/// A part of an IP packet.
pub struct Fragment<'a> {
    key: Key,
    offset: IpFragOffset,
    has_more: bool,
    ip: LaxIpPayloadSlice<'a>,
}

/// What the fragments of one packet share.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Key {
    hosts: Hosts,
    id: u32,
    protocol: IpNumber,
}

/// A source and a destination.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Hosts {
    V4([u8; 4], [u8; 4]),
    V6([u8; 16], [u8; 16]),
}

struct Partial {
    buffer: IpDefragBuf,
    time: u64,
    tally: Tally,
}

impl Fragments {
    pub fn new() -> Self {
        Fragments { packets: LruCache::unbounded(), unused: Tally::default(), has_overflowed: false }
    }

    /// Adds a fragment, and returns the IP packet that it completes.
    pub fn add(&mut self, fragment: &Fragment<'_>, time: u64) -> Option<Vec<u8>> {
        let Fragment { key, offset, has_more, ip } = fragment;
        if self.packets.peek(key).is_some_and(|old| old.time.abs_diff(time) > TIMEOUT || old.conflicts_with(fragment)) {
            self.packets.pop(key);
        }
        if self.packets.len() == MAX_PACKETS && !self.packets.contains(key) {
            let is_awaited = |old: Partial| !old.buffer.is_complete() && old.time.abs_diff(time) <= TIMEOUT;
            self.has_overflowed |= self.packets.pop_lru().is_some_and(|(_, old)| is_awaited(old));
        }
        let partial = self.packets.get_or_insert_mut(*key, || Partial {
            buffer: IpDefragBuf::new(key.protocol, Vec::new(), Vec::new()),
            time,
            tally: Tally::default(),
        });
        if partial.buffer.is_complete() {
            return None;
        }
        for tally in [&mut self.unused, &mut partial.tally] {
            tally.fragments += 1;
            tally.bytes += ip.payload.len();
        }
        // If the protocols differ, the parser has taken a part of the payload for an extension header.
        if ip.incomplete || ip.ip_number != key.protocol {
            return None;
        }
        partial.buffer.add(*offset, *has_more, ip.payload).ok()?;
        if !partial.buffer.is_complete() {
            return None;
        }
        let packet = key.packet(partial.buffer.data())?;
        self.unused.fragments -= partial.tally.fragments;
        self.unused.bytes -= partial.tally.bytes;
        Some(packet)
    }

    /// Says so if packets were dropped to make room for others.
    pub fn limit_note(&self) -> Option<String> {
        self.has_overflowed.then(|| {
            format!("the fragmented IP packets exceed the limit of {MAX_PACKETS} at a time, so some were dropped")
        })
    }

    /// The fragments that have not become part of a packet.
    pub fn unused(&self) -> Tally {
        self.unused
    }
}

impl<'a> Fragment<'a> {
    /// Returns `None` for a whole packet.
    pub fn of(net: &LaxNetSlice<'a>) -> Option<Self> {
        let ip = net.ip_payload_ref().filter(|ip| ip.fragmented)?.clone();
        match net {
            LaxNetSlice::Ipv4(packet) => {
                let header = packet.header();
                let hosts = Hosts::V4(header.source(), header.destination());
                let key = Key { hosts, id: header.identification().into(), protocol: header.protocol() };
                Some(Fragment { key, offset: header.fragments_offset(), has_more: header.more_fragments(), ip })
            }
            LaxNetSlice::Ipv6(packet) => {
                let header = packet.extensions().clone().into_iter().find_map(|extension| match extension {
                    Ipv6ExtensionSlice::Fragment(header) if header.is_fragmenting_payload() => Some(header),
                    _ => None,
                })?;
                let hosts = Hosts::V6(packet.header().source(), packet.header().destination());
                let key = Key { hosts, id: header.identification(), protocol: header.next_header() };
                Some(Fragment { key, offset: header.fragment_offset(), has_more: header.more_fragments(), ip })
            }
            LaxNetSlice::Arp(_) => None,
        }
    }
}

impl Key {
    /// Puts an IP header before a reassembled payload.
    fn packet(self, payload: &[u8]) -> Option<Vec<u8>> {
        let builder = match self.hosts {
            Hosts::V4(from, to) => PacketBuilder::ipv4(from, to, 1),
            Hosts::V6(from, to) => PacketBuilder::ipv6(from, to, 1),
        };
        let mut packet = Vec::new();
        builder.write(&mut packet, self.protocol, payload).ok()?;
        Some(packet)
    }
}

impl Partial {
    /// Whether a fragment contradicts the earlier ones, and so belongs to another packet with the same ID.
    fn conflicts_with(&self, fragment: &Fragment<'_>) -> bool {
        let (start, payload) = (usize::from(fragment.offset.byte_offset()), fragment.ip.payload);
        let end = start + payload.len();
        self.buffer.end().is_some_and(|len| end > len.into())
            || self.buffer.sections().iter().any(|section| {
                let (from, to) = (start.max(section.start.into()), end.min(section.end.into()));
                from < to && self.buffer.data().get(from..to) != payload.get(from - start..to - start)
            })
    }
}
