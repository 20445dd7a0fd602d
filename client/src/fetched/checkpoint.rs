//! Remembers the records of a streamed batch that the application has taken before their checksum.
//!
//! If the transfer breaks off, the checksum of the next one says nothing about those records. So the next transfer has to
//! start with the same ones, which are then left out.

use kafka_view::records::crc32c;

/// Stands for the header of a batch and some of its records.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Digest {
    pub(super) count: u32,
    hash: u32,
}

impl Digest {
    pub(super) const NONE: Self = Digest { count: 0, hash: 0 };

    pub(super) fn of_header(header: &[u8]) -> Self {
        Digest { count: 0, hash: crc32c(header) }
    }

    pub(super) fn add(&mut self, record: &[u8]) {
        // An odd factor loses no difference, and does not let equal ones cancel.
        *self =
            Digest { count: self.count.wrapping_add(1), hash: self.hash.wrapping_mul(0x0100_0193) ^ crc32c(record) };
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Checkpoint {
    /// The verified position, after which the records were taken.
    pub offset: i64,
    pub taken: Digest,
}

impl Checkpoint {
    pub const NONE: Self = Checkpoint { offset: -1, taken: Digest::NONE };

    /// The unverified records that have been taken after a verified `offset`.
    pub fn after(&self, offset: i64) -> Option<Digest> {
        (self.offset == offset && self.taken.count > 0).then_some(self.taken)
    }
}
