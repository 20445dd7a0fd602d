//! What a sector's header says about the place of its outbox. `docs/outbox-format.md` has the fields.
//!
//! The client's `Geometry::find` needs the image in memory and both headers of a sector, and passes over a newer format.

use kafka_view_client::outbox::{Geometry, Medium};

pub(super) const HEADER_LEN: usize = 64;
pub(super) const MAGIC: [u8; 4] = *b"KVOB";

#[derive(Clone, Copy)]
pub(super) struct Header {
    pub(super) geometry: Geometry,
    /// The index of its sector.
    pub(super) index: u32,
}

impl Header {
    /// Returns `None` if the bytes are no header, and the version as an error if it is unknown.
    pub(super) fn decode(bytes: &[u8]) -> Option<Result<Self, u16>> {
        let (covered, crc) = bytes.first_chunk::<HEADER_LEN>()?.split_last_chunk()?;
        if !covered.starts_with(&MAGIC) || crc32c::crc32c(covered) != u32::from_le_bytes(*crc) {
            return None;
        }
        let number = |at: usize| Some(u32::from_le_bytes(*covered.get(at..)?.first_chunk()?));
        let [low, high, medium, unit_log2] = number(4)?.to_le_bytes();
        let medium = match (u16::from_le_bytes([low, high]), medium) {
            (1, 1) => Medium::Flash,
            (1, 2) => Medium::Disk,
            (version, _) => return Some(Err(version)),
        };
        let (sector_len, sectors, index) = (number(8)?, number(12)?, number(16)?);
        let unit_len = 1_u32.checked_shl(unit_log2.into())?;
        let is_valid = (1 << 10..=1 << 24).contains(&sector_len)
            && unit_len <= sector_len / 8
            && (4..1 << 24).contains(&sectors)
            && index < sectors;
        is_valid.then_some(Ok(Header { geometry: Geometry::new(medium, sectors, sector_len, unit_len), index }))
    }

    /// The offset of the second header in a sector.
    pub(super) fn distance(&self) -> u32 {
        self.geometry.sector_len - self.geometry.unit_len.max(64)
    }
}
