//! What a sector's header says about the place of its outbox.

use kafka_view_client::outbox::Geometry;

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
        Some(Geometry::from_header(bytes)?.map(|(geometry, index)| Header { geometry, index }))
    }

    /// The offset of the second header in a sector.
    pub(super) fn distance(&self) -> u32 {
        self.geometry.sector_len - self.geometry.unit_len.max(64)
    }
}
