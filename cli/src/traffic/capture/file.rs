//! Reads the packets of one pcap or pcapng file.

use crate::input::{self, Signature, compressed};
use pcap_parser::traits::PcapNGPacketBlock;
use pcap_parser::{Block, InterfaceDescriptionBlock, Linktype, PcapError, PcapHeader, nom};
use std::borrow::Cow;
use std::io::{self, Read};
use std::ops::Range;

/// The number of bytes to read at a time.
const CHUNK: usize = 1 << 17;

/// The largest packet to accept. Segmentation offload produces up to 64 KB, or 512 KB with BIG TCP.
const MAX_PACKET: usize = 64 << 20;

/// A packet.
#[derive(Debug)]
pub struct Packet {
    /// The time of its capture, in microseconds since the Unix epoch.
    pub time: u64,
    /// The number of its file, and of its interface in that file.
    pub interface: (usize, usize),
    /// The link type of its interface.
    pub link: Linktype,
    /// The captured bytes.
    pub data: Vec<u8>,
    /// The number of bytes that were not captured.
    pub cut: usize,
}

/// The result of asking for a packet.
pub enum Next {
    Packet(Packet),
    /// A pipe has no packet yet.
    Idle,
    End,
}

/// A capture file that is being read.
pub struct CaptureFile<'r> {
    name: Cow<'r, str>,
    content: Box<dyn Read + 'r>,
    buffer: Vec<u8>,
    /// The part of the buffer that was read but not parsed yet.
    unparsed: Range<usize>,
    parser: Parser,
    /// The number of bytes and of packets parsed.
    position: u64,
    count: u64,
}

impl<'r> CaptureFile<'r> {
    /// `path` is for errors, and `number` tells the files of a capture apart.
    pub fn new(path: &'r str, number: usize, content: Box<dyn Read + 'r>) -> Self {
        let parser = Parser { file: number, format: None, interfaces: Vec::new() };
        CaptureFile {
            name: input::name(path),
            content,
            buffer: Vec::new(),
            unparsed: 0..0,
            parser,
            position: 0,
            count: 0,
        }
    }

    /// Reads the next packet. Fails if the file is unreadable, damaged or truncated.
    pub fn next(&mut self) -> Result<Next, String> {
        let count = self.count;
        loop {
            let bytes = self.buffer.get(self.unparsed.clone()).unwrap_or_default();
            match self.parser.parse(bytes) {
                Ok((rest, packet)) => {
                    let size = bytes.len() - rest.len();
                    self.unparsed.start += size;
                    self.position += size as u64;
                    let Some(packet) = packet else { continue };
                    self.count += 1;
                    return Ok(Next::Packet(packet));
                }
                Err(nom::Err::Incomplete(nom::Needed::Size(more))) if more.get() > MAX_PACKET => {
                    return Err(self.damage());
                }
                Err(nom::Err::Incomplete(_)) if bytes.len() < MAX_PACKET => {}
                Err(_) => return Err(self.damage()),
            }
            let refilled = self.refill();
            let name = &self.name;
            match refilled {
                Ok(0) => {
                    return match (self.position, self.unparsed.len()) {
                        (0, 0) => Err(format!("{name} is empty")),
                        (0, _) => Err(self.damage()),
                        (_, 0) => Ok(Next::End),
                        _ => Err(format!("{name} is truncated or damaged: it ends inside packet {}", count + 1)),
                    };
                }
                Ok(_) => {}
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(Next::Idle),
                Err(error) if count == 0 => return Err(format!("cannot read {name}: {error}")),
                Err(error) => return Err(format!("cannot read {name} after packet {count}: {error}")),
            }
        }
    }

    fn refill(&mut self) -> io::Result<usize> {
        let len = self.unparsed.len();
        if self.unparsed.start > 0 {
            self.buffer.copy_within(self.unparsed.clone(), 0);
            self.unparsed = 0..len;
        }
        self.buffer.resize(len + CHUNK, 0);
        self.content.read(self.buffer.get_mut(len..).unwrap_or_default()).inspect(|count| self.unparsed.end += count)
    }

    /// The error for bytes that cannot be parsed.
    fn damage(&self) -> String {
        let name = &self.name;
        let bytes = self.buffer.get(self.unparsed.clone()).unwrap_or_default();
        match (self.position, compressed::unsupported(bytes)) {
            (0, Some(how)) => format!("{name} is compressed {how}: decompress it first"),
            (0, None) if Signature::of(bytes) == Some(Signature::Segment) => Signature::Segment.advice(name),
            (0, None) => format!("{name} is not a pcap or pcapng file"),
            (at, _) => format!("{name} is damaged at byte {at}, after packet {}", self.count),
        }
    }
}

/// Parses headers and packets.
struct Parser {
    file: usize,
    format: Option<Format>,
    interfaces: Vec<Interface>,
}

enum Format {
    Pcap(PcapHeader),
    Pcapng { is_big_endian: bool },
}

/// The remaining bytes, and the packet if it was one.
type Parsed<'a> = nom::IResult<&'a [u8], Option<Packet>, PcapError<&'a [u8]>>;

impl Parser {
    fn parse<'a>(&mut self, bytes: &'a [u8]) -> Parsed<'a> {
        const PCAPNG: [u8; 4] = [0x0a, 0x0d, 0x0d, 0x0a];
        let (rest, block) = match &self.format {
            None if !bytes.starts_with(&PCAPNG) => {
                let (rest, header) = pcap_parser::parse_pcap_header(bytes)?;
                self.interfaces.push(Interface::of_file(&header));
                self.format = Some(Format::Pcap(header));
                return Ok((rest, None));
            }
            Some(Format::Pcap(header)) => {
                let (rest, block) = match (header.is_modified_format(), header.is_bigendian()) {
                    (true, _) => pcap_parser::parse_pcap_frame_modified(bytes),
                    (_, true) => pcap_parser::parse_pcap_frame_be(bytes),
                    _ => pcap_parser::parse_pcap_frame(bytes),
                }?;
                let timestamp =
                    u64::from(block.ts_sec) * Interface::of_file(header).per_second + u64::from(block.ts_usec);
                return Ok((rest, self.packet(0, timestamp, block.data, block.origlen)));
            }
            Some(Format::Pcapng { is_big_endian: true }) => pcap_parser::parse_block_be(bytes)?,
            _ => pcap_parser::parse_block_le(bytes)?,
        };
        Ok((rest, self.take_block(&block)))
    }

    fn take_block(&mut self, block: &Block<'_>) -> Option<Packet> {
        match block {
            Block::SectionHeader(header) => {
                self.format = Some(Format::Pcapng { is_big_endian: header.big_endian() });
                self.interfaces.clear();
            }
            Block::InterfaceDescription(block) => {
                let is_big_endian = matches!(self.format, Some(Format::Pcapng { is_big_endian: true }));
                self.interfaces.push(Interface::of_block(block, is_big_endian));
            }
            Block::EnhancedPacket(block) => {
                let timestamp = (u64::from(block.ts_high) << 32) | u64::from(block.ts_low);
                return self.packet(block.if_id as usize, timestamp, block.packet_data(), block.origlen);
            }
            Block::SimplePacket(block) => return self.packet(0, 0, block.packet_data(), block.origlen),
            _ => {}
        }
        None
    }

    fn packet(&self, number: usize, timestamp: u64, data: &[u8], size: u32) -> Option<Packet> {
        let interface = self.interfaces.get(number)?;
        Some(Packet {
            time: interface.micros(timestamp),
            interface: (self.file, number),
            link: interface.link,
            data: data.to_vec(),
            cut: (size as usize).saturating_sub(data.len()),
        })
    }
}

/// An interface of a capture.
#[derive(Clone, Copy)]
struct Interface {
    link: Linktype,
    /// The number of timestamp ticks per second.
    per_second: u64,
    /// Seconds to add to its timestamps.
    offset: i64,
}

impl Interface {
    fn of_file(header: &PcapHeader) -> Self {
        let per_second = if header.is_nanosecond_precision() { 1_000_000_000 } else { 1_000_000 };
        // The upper bits say whether packets end with a frame check sequence. The length in the IP header excludes it.
        let link = Linktype(header.network.0 & 0xffff);
        Interface { link, per_second, offset: 0 }
    }

    fn of_block(block: &InterfaceDescriptionBlock<'_>, is_big_endian: bool) -> Self {
        let (base, exponent) =
            if block.if_tsresol & 0x80 == 0 { (10_u64, block.if_tsresol) } else { (2, block.if_tsresol & 0x7f) };
        let per_second = base.checked_pow(exponent.into()).unwrap_or(u64::MAX);
        // pcap-parser reads this option as little-endian in every file.
        let offset = if is_big_endian { block.if_tsoffset.swap_bytes() } else { block.if_tsoffset };
        Interface { link: block.linktype, per_second, offset }
    }

    /// Converts a timestamp to microseconds since the Unix epoch.
    fn micros(&self, timestamp: u64) -> u64 {
        let micros = u128::from(timestamp).saturating_mul(1_000_000).checked_div(self.per_second.into()).unwrap_or(0);
        u64::try_from(micros).unwrap_or(u64::MAX).saturating_add_signed(self.offset.saturating_mul(1_000_000))
    }
}
