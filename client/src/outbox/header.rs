//! The header of a sector, which is stored at the sector's start and again at its end.

use super::error::LogError;
use super::storage::{Geometry, Medium};
use core::ops::Range;
use kafka_view::records::crc32c;
use zerocopy::little_endian::{U16, U32, U64};
use zerocopy::{FromBytes, Immutable, IntoBytes, KnownLayout};

pub(super) const HEADER_LEN: u32 = 64;

/// The magic, the version and the checksum have the same offsets in every version of the format.
const MAGIC: [u8; 4] = *b"KVOB";
const VERSION: u16 = 1;

/// The limit for a header's serial, generation and record number. No outbox reaches it, and arithmetic on smaller numbers cannot
/// overflow.
const MAX_HEADER_COUNTER: u64 = 1 << 62;

/// The fields of a sector's header, except for the geometry.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct SectorHeader {
    /// Counts the sectors that have been opened. The sector with the highest serial has the latest checkpoint.
    pub open_serial: u64,
    /// The sector's position in the log's order. The next generation is in the next sector of the ring. Unlike the serial, a
    /// generation can be reused, when the head of a full log moves back.
    pub generation: u64,
    /// The number of records before this sector.
    pub first_record: u64,
    /// Random bits in each entry's checks, so that neither stale bytes nor the value of a record can pass for an entry.
    pub salt: u64,
    /// The sector's index in the storage.
    pub index: u32,
    /// How many generations before this one were in use when the sector was opened.
    pub earlier_generations: u32,
    /// No entry of the sector is longer than this.
    pub max_entry_len: u32,
}

/// The stored bytes of a sector's header.
#[derive(FromBytes, IntoBytes, Immutable, KnownLayout)]
#[repr(C)]
struct RawSectorHeader {
    magic: [u8; 4],
    version: U16,
    medium: u8,
    unit_log2: u8,
    sector_len: U32,
    sectors: U32,
    index: U32,
    max_entry_len: U32,
    serial: U64,
    generation: U64,
    first_record: U64,
    salt: U64,
    earlier_generations: U32,
    crc: U32,
}

impl RawSectorHeader {
    fn checksum(&self) -> u32 {
        crc32c(self.as_bytes().split_last_chunk::<4>().map_or(&[], |(covered, _)| covered))
    }
}

impl SectorHeader {
    /// Decodes the header at the front of `bytes`, and the geometry that the header was written for. Returns `None` if the bytes
    /// are not a valid header, and fails if the header's version or medium is unknown.
    pub fn decode(bytes: &[u8]) -> Result<Option<(Self, Geometry)>, LogError> {
        let Ok((fields, _)) = RawSectorHeader::ref_from_prefix(bytes) else { return Ok(None) };
        if fields.magic != MAGIC || fields.crc.get() != fields.checksum() {
            return Ok(None);
        }
        let medium = match (fields.version.get(), fields.medium) {
            (VERSION, 1) => Medium::Flash,
            (VERSION, 2) => Medium::Disk,
            _ => return Err(LogError::NewerFormat),
        };
        let unit_len = 1u32.checked_shl(fields.unit_log2.into()).unwrap_or(0);
        let geometry = Geometry::new(medium, fields.sectors.get(), fields.sector_len.get(), unit_len);
        let header = SectorHeader {
            open_serial: fields.serial.get(),
            generation: fields.generation.get(),
            first_record: fields.first_record.get(),
            salt: fields.salt.get(),
            index: fields.index.get(),
            earlier_generations: fields.earlier_generations.get(),
            max_entry_len: fields.max_entry_len.get(),
        };
        let is_valid = header.open_serial.max(header.generation).max(header.first_record) < MAX_HEADER_COUNTER
            && header.earlier_generations < geometry.sectors
            && u64::from(header.earlier_generations) < header.generation;
        Ok(is_valid.then_some((header, geometry)))
    }

    pub fn encode(&self, geometry: &Geometry, out: &mut [u8]) {
        let Ok((fields, _)) = RawSectorHeader::mut_from_prefix(out) else {
            return debug_assert!(false, "no room for a header");
        };
        *fields = RawSectorHeader {
            magic: MAGIC,
            version: VERSION.into(),
            medium: geometry.medium as u8,
            unit_log2: geometry.unit_len.trailing_zeros().to_le_bytes()[0],
            sector_len: geometry.sector_len.into(),
            sectors: geometry.sectors.into(),
            index: self.index.into(),
            max_entry_len: self.max_entry_len.into(),
            serial: self.open_serial.into(),
            generation: self.generation.into(),
            first_record: self.first_record.into(),
            salt: self.salt.into(),
            earlier_generations: self.earlier_generations.into(),
            crc: U32::ZERO,
        };
        fields.crc = fields.checksum().into();
    }
}

impl Geometry {
    /// Reads a sector's header at the front of `bytes`, to find an outbox in a file or a flash dump. Returns the outbox's
    /// geometry and the sector's index, or `Err` with the format version if a later release wrote the header. `None` means that
    /// the bytes are not a header.
    #[must_use]
    pub fn from_header(bytes: &[u8]) -> Option<Result<(Geometry, u32), u16>> {
        match SectorHeader::decode(bytes) {
            Ok(found) => {
                let (header, geometry) = found?;
                (geometry.is_valid() && header.index < geometry.sectors).then_some(Ok((geometry, header.index)))
            }
            Err(_) => {
                let (fields, _) = RawSectorHeader::ref_from_prefix(bytes).ok()?;
                Some(Err(fields.version.get()))
            }
        }
    }

    /// Whether a storage of this geometry can continue an outbox that was made for `stored`.
    ///
    /// On flash, the unit length depends on the driver. Readers skip any padding, so the unit lengths may differ unless that
    /// changes the space that a header occupies.
    pub(super) fn can_open(&self, stored: Geometry) -> bool {
        let unit_may_differ = self.medium == Medium::Flash && self.unit_len.max(stored.unit_len) <= HEADER_LEN;
        let unit_len = if unit_may_differ && stored.is_valid() { self.unit_len } else { stored.unit_len };
        *self == Geometry { unit_len, ..stored }
    }

    /// The offsets between a sector's two headers, where its entries are stored.
    pub(super) fn entry_area(&self) -> Range<u32> {
        let len = self.align_up(HEADER_LEN);
        len..self.sector_len - len
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const GEOMETRY: Geometry = Geometry::new(Medium::Flash, 8, 1024, 4);
    const HEADER: SectorHeader = SectorHeader {
        open_serial: 9,
        generation: 7,
        first_record: 300,
        salt: u64::MAX,
        index: 2,
        earlier_generations: 3,
        max_entry_len: 500,
    };

    fn encoded() -> [u8; HEADER_LEN as usize] {
        let mut bytes = [0; HEADER_LEN as usize];
        HEADER.encode(&GEOMETRY, &mut bytes);
        bytes
    }

    #[test]
    fn no_flipped_bit_passes_or_looks_like_a_newer_format() {
        assert_eq!(SectorHeader::decode(&encoded()), Ok(Some((HEADER, GEOMETRY))));
        assert_eq!(Geometry::from_header(&encoded()), Some(Ok((GEOMETRY, 2))));
        for bit in 0..8 * HEADER_LEN as usize {
            let mut bytes = encoded();
            bytes[bit / 8] ^= 1 << (bit % 8);
            assert_eq!(SectorHeader::decode(&bytes), Ok(None));
        }
    }
}
