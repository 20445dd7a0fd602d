//! Reads the packets of a capture file, pcap or pcapng, in the order of their times.

use crate::error::Error;
use crate::input;
use pcap_parser::traits::{PcapNGPacketBlock, PcapReaderIterator};
use pcap_parser::{
    Block, InterfaceDescriptionBlock, LegacyPcapReader, Linktype, PcapBlockOwned, PcapError, PcapHeader, PcapNGReader,
};
use std::cmp::{Ordering, Reverse};
use std::collections::BinaryHeap;
use std::io::BufRead;

/// A packet.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Packet {
    /// The time of its capture, in microseconds since the Unix epoch.
    pub time: u64,
    /// Its place in the file.
    pub place: u64,
    /// The link type of its interface.
    pub link: i32,
    /// The captured bytes.
    pub data: Vec<u8>,
    /// The number of bytes that were not captured.
    pub cut: usize,
}

impl Ord for Packet {
    fn cmp(&self, other: &Self) -> Ordering {
        (self.time, self.place).cmp(&(other.time, other.place))
    }
}

impl PartialOrd for Packet {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// The initial size of the buffer for a file. It grows if a packet needs that.
const BUFFER: usize = 1 << 20;

/// The largest packet to accept. Packets that a network card puts together have up to 64 KB, or 512 KB at most.
const LARGEST: usize = 64 << 20;

/// Number of packets that are held to sort them. A capture from several network queues or interfaces is slightly out of
/// order.
const SORTED: usize = 1024;

/// The packets of a file.
pub struct Packets<'r> {
    name: &'r str,
    reader: Box<dyn PcapReaderIterator + 'r>,
    interfaces: Vec<Interface>,
    /// The packets that were read but not returned yet.
    held: BinaryHeap<Reverse<Packet>>,
    /// The number of packets read.
    count: u64,
    /// Whether the file ended. An error is returned after the packets before it.
    end: Option<Result<(), Error>>,
    capacity: usize,
}

/// An interface of a capture.
#[derive(Clone, Copy)]
struct Interface {
    link: Linktype,
    /// The unit of its timestamps: how many are a second.
    per_second: u64,
    /// Seconds to add to its timestamps.
    offset: i64,
}

impl Interface {
    fn of_file(header: &PcapHeader) -> Self {
        let per_second = if header.is_nanosecond_precision() { 1_000_000_000 } else { 1_000_000 };
        Interface { link: header.network, per_second, offset: 0 }
    }

    fn of_block(block: &InterfaceDescriptionBlock<'_>) -> Self {
        let (base, exponent) =
            if block.if_tsresol & 0x80 == 0 { (10_u64, block.if_tsresol) } else { (2, block.if_tsresol & 0x7f) };
        let per_second = base.checked_pow(exponent.into()).unwrap_or(u64::MAX);
        Interface { link: block.linktype, per_second, offset: block.if_tsoffset }
    }

    /// Converts a timestamp to microseconds since the Unix epoch.
    fn micros(&self, timestamp: u64) -> u64 {
        let micros = u128::from(timestamp).saturating_mul(1_000_000).checked_div(self.per_second.into()).unwrap_or(0);
        u64::try_from(micros).unwrap_or(u64::MAX).saturating_add_signed(self.offset.saturating_mul(1_000_000))
    }
}

impl<'r> Packets<'r> {
    /// Opens a capture. `name` is for errors.
    pub fn open(name: &'r str, mut file: impl BufRead + 'r) -> Result<Self, Error> {
        const PCAPNG: [u8; 4] = [0x0a, 0x0d, 0x0d, 0x0a];
        let begin = file.fill_buf().map_err(|error| input::cannot_read(name, &error))?;
        if begin.is_empty() {
            return Err(Error::input(format_args!("{name} is empty")));
        }
        let packed = if begin.starts_with(&[0x1f, 0x8b]) { ", but compressed with gzip" } else { "" };
        let reader = if begin.starts_with(&PCAPNG) {
            PcapNGReader::new(BUFFER, file).map(|reader| Box::new(reader) as Box<dyn PcapReaderIterator + 'r>)
        } else {
            LegacyPcapReader::new(BUFFER, file).map(|reader| Box::new(reader) as _)
        };
        let reader = reader.map_err(|_| Error::input(format_args!("{name} is not a pcap or pcapng file{packed}")))?;
        let (interfaces, held) = (Vec::new(), BinaryHeap::new());
        Ok(Packets { name, reader, interfaces, held, count: 0, end: None, capacity: BUFFER })
    }

    /// The next packet, or `None` at the end. `spent` is a packet whose memory can be used again.
    ///
    /// # Errors
    /// Fails if the file is damaged or truncated, after all packets before that place.
    pub fn next(&mut self, mut spent: Packet) -> Result<Option<Packet>, Error> {
        while self.end.is_none() && self.held.len() < SORTED {
            match self.read(&mut spent) {
                Ok(true) => self.held.push(Reverse(std::mem::take(&mut spent))),
                Ok(false) => self.end = Some(Ok(())),
                Err(error) => self.end = Some(Err(error)),
            }
        }
        match self.held.pop() {
            Some(Reverse(packet)) => Ok(Some(packet)),
            None => self.end.replace(Ok(())).unwrap_or(Ok(())).map(|()| None),
        }
    }

    /// The number of bytes read so far.
    pub fn position(&self) -> u64 {
        self.reader.consumed() as u64
    }

    /// Reads the next packet of the file. Returns `false` at the end.
    fn read(&mut self, packet: &mut Packet) -> Result<bool, Error> {
        let place = self.count.saturating_add(1);
        loop {
            let problem = match self.reader.next() {
                Ok((size, block)) => {
                    let is_packet = take(&mut self.interfaces, &block, packet);
                    drop(block);
                    self.reader.consume(size);
                    if is_packet {
                        (self.count, packet.place) = (place, place);
                        return Ok(true);
                    }
                    continue;
                }
                Err(problem) => problem.to_owned_vec(),
            };
            let is_refilled = match problem {
                PcapError::Eof => return Ok(false),
                PcapError::Incomplete(_) => self.reader.refill().is_ok(),
                PcapError::BufferTooSmall if self.capacity < LARGEST => {
                    self.capacity = self.capacity.saturating_mul(2);
                    self.reader.grow(self.capacity) && self.reader.refill().is_ok()
                }
                PcapError::UnexpectedEof => {
                    return Err(Error::input(format_args!(
                        "{} is truncated or damaged: it ends inside packet {place}",
                        self.name
                    )));
                }
                PcapError::ReadError => false,
                _ => {
                    let at = self.reader.consumed();
                    let name = self.name;
                    return Err(Error::input(format_args!(
                        "{name} is damaged at byte {at}, after packet {}",
                        self.count
                    )));
                }
            };
            if !is_refilled {
                return Err(Error::input(format_args!("cannot read {} after packet {}", self.name, self.count)));
            }
        }
    }
}

/// Takes a block of the file. Returns whether it is a packet.
fn take(interfaces: &mut Vec<Interface>, block: &PcapBlockOwned<'_>, packet: &mut Packet) -> bool {
    let (interface, timestamp, data, size) = match block {
        PcapBlockOwned::LegacyHeader(header) => {
            interfaces.push(Interface::of_file(header));
            return false;
        }
        PcapBlockOwned::NG(Block::SectionHeader(_)) => {
            interfaces.clear();
            return false;
        }
        PcapBlockOwned::NG(Block::InterfaceDescription(block)) => {
            interfaces.push(Interface::of_block(block));
            return false;
        }
        PcapBlockOwned::Legacy(block) => {
            let Some(interface) = interfaces.first() else { return false };
            let seconds = u64::from(block.ts_sec).saturating_mul(interface.per_second);
            (interface, seconds.saturating_add(block.ts_usec.into()), block.data, block.origlen)
        }
        PcapBlockOwned::NG(Block::EnhancedPacket(block)) => {
            let interface = usize::try_from(block.if_id).ok().and_then(|id| interfaces.get(id));
            let Some(interface) = interface else { return false };
            let timestamp = (u64::from(block.ts_high) << 32) | u64::from(block.ts_low);
            (interface, timestamp, block.packet_data(), block.origlen)
        }
        PcapBlockOwned::NG(Block::SimplePacket(block)) => {
            let Some(interface) = interfaces.first() else { return false };
            (interface, 0, block.packet_data(), block.origlen)
        }
        PcapBlockOwned::NG(_) => return false,
    };
    packet.time = interface.micros(timestamp);
    packet.link = interface.link.0;
    packet.data.clear();
    packet.data.extend_from_slice(data);
    packet.cut = usize::try_from(size).unwrap_or(0).saturating_sub(data.len());
    true
}
