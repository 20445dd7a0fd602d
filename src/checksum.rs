//! The checksums of records and codecs: CRC-32C and CRC-32.

/// Computes the CRC-32C (Castagnoli), the checksum of record batches.
///
/// [`RecordBatch::verify_crc`](crate::records::RecordBatch::verify_crc) applies it to the right bytes. It uses a table of 16 KB
/// on 64-bit targets and of 1 KB on smaller ones, or the processor's vector instructions with the feature `crc-fast`.
///
/// ```
/// assert_eq!(kafka_view::records::crc32c(b"123456789"), 0xe306_9283);
/// ```
#[must_use]
pub fn crc32c(bytes: &[u8]) -> u32 {
    ways::crc32c(bytes)
}

/// Computes the CRC-32 (IEEE 802.3), the checksum of messages of magic 0 and 1.
///
/// It works like [`crc32c`], but uses no table on targets below 64 bits, unless the feature `gzip` needs one. Since Kafka 0.11,
/// brokers no longer write such messages on their own.
///
/// ```
/// assert_eq!(kafka_view::records::crc32(b"123456789"), 0xcbf4_3926);
/// ```
#[must_use]
pub fn crc32(bytes: &[u8]) -> u32 {
    ways::crc32(bytes)
}

pub(crate) use ways::Checksum;

#[cfg(feature = "crc-fast")]
mod ways {
    use crc_fast::{CrcAlgorithm, Digest};
    pub(super) use crc_fast::{crc32_iscsi as crc32c, crc32_iso_hdlc as crc32};

    /// A checksum that is computed piece by piece.
    #[derive(Clone)]
    pub(crate) struct Checksum(Digest);

    impl Checksum {
        pub(crate) fn crc32c() -> Self {
            Checksum(Digest::new(CrcAlgorithm::Crc32Iscsi))
        }

        #[cfg(feature = "gzip")]
        pub(crate) fn crc32() -> Self {
            Checksum(Digest::new(CrcAlgorithm::Crc32IsoHdlc))
        }

        pub(crate) fn update(&mut self, bytes: &[u8]) {
            self.0.update(bytes);
        }

        #[expect(clippy::cast_possible_truncation, reason = "a checksum of 32 bits in a number of 64")]
        pub(crate) fn value(&self) -> u32 {
            self.0.finalize() as u32
        }
    }
}

#[cfg(not(feature = "crc-fast"))]
mod ways {
    use crc::{CRC_32_ISCSI, CRC_32_ISO_HDLC, Crc, NoTable, Table};

    /// The number of tables, each of 1 KB.
    const TABLES: usize = if cfg!(all(target_pointer_width = "64", not(kafka_view_small_crc))) { 16 } else { 1 };

    type Tables = [[u32; 256]; TABLES];

    // Computed at compile time, and only linked if used.
    static CRC_32C: Tables = *Crc::<u32, Table<TABLES>>::new(&CRC_32_ISCSI).table();
    static CRC_32: Tables = *Crc::<u32, Table<TABLES>>::new(&CRC_32_ISO_HDLC).table();

    /// The initial value and the final XOR of both algorithms.
    const ONES: u32 = !0;

    /// A checksum that is computed piece by piece.
    #[derive(Clone)]
    pub(crate) struct Checksum {
        tables: &'static Tables,
        state: u32,
    }

    impl Checksum {
        pub(crate) fn crc32c() -> Self {
            Checksum { tables: &CRC_32C, state: ONES }
        }

        #[cfg(feature = "gzip")]
        pub(crate) fn crc32() -> Self {
            Checksum { tables: &CRC_32, state: ONES }
        }

        pub(crate) fn update(&mut self, bytes: &[u8]) {
            self.state = update(self.tables, self.state, bytes);
        }

        pub(crate) fn value(&self) -> u32 {
            self.state ^ ONES
        }
    }

    pub(super) fn crc32c(bytes: &[u8]) -> u32 {
        update(&CRC_32C, ONES, bytes) ^ ONES
    }

    pub(super) fn crc32(bytes: &[u8]) -> u32 {
        if cfg!(any(target_pointer_width = "64", feature = "gzip")) {
            update(&CRC_32, ONES, bytes) ^ ONES
        } else {
            Crc::<u32, NoTable>::new(&CRC_32_ISO_HDLC).checksum(bytes)
        }
    }

    /// Updates a reflected CRC, with slicing-by-16 if there are 16 tables.
    ///
    /// The loop of the `crc` crate has bounds checks that the optimizer cannot remove, so it fails the panic proof.
    #[expect(clippy::indexing_slicing, reason = "bytes index tables of 256 entries")]
    fn update(tables: &Tables, mut state: u32, mut bytes: &[u8]) -> u32 {
        if let Some(tables) = tables.first_chunk::<16>() {
            while let Some((block, rest)) = bytes.split_first_chunk::<16>() {
                let first = (u32::from_le_bytes([block[0], block[1], block[2], block[3]]) ^ state).to_le_bytes();
                // Unrolled by hand, because builds that optimize for size would keep a loop.
                state = tables[0][block[15] as usize]
                    ^ tables[1][block[14] as usize]
                    ^ tables[2][block[13] as usize]
                    ^ tables[3][block[12] as usize]
                    ^ tables[4][block[11] as usize]
                    ^ tables[5][block[10] as usize]
                    ^ tables[6][block[9] as usize]
                    ^ tables[7][block[8] as usize]
                    ^ tables[8][block[7] as usize]
                    ^ tables[9][block[6] as usize]
                    ^ tables[10][block[5] as usize]
                    ^ tables[11][block[4] as usize]
                    ^ tables[12][first[3] as usize]
                    ^ tables[13][first[2] as usize]
                    ^ tables[14][first[1] as usize]
                    ^ tables[15][first[0] as usize];
                bytes = rest;
            }
        }
        for byte in bytes {
            state = tables[0][(state.to_le_bytes()[0] ^ byte) as usize] ^ (state >> 8);
        }
        state
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The examples of RFC 3720, appendix B.4.
    #[test]
    fn iscsi() {
        assert_eq!(crc32c(&[0; 32]), 0x8a91_36aa);
        assert_eq!(crc32c(&[0xff; 32]), 0x62a8_ab43);
        let mut bytes = [0; 32];
        (0..).zip(&mut bytes).for_each(|(i, byte)| *byte = i);
        assert_eq!(crc32c(&bytes), 0x46dd_794e);
        bytes.reverse();
        assert_eq!(crc32c(&bytes), 0x113f_db5c);
        assert_eq!(crc32c(&[]), 0);
    }

    /// The results match a bitwise computation, for all lengths around the strides of tables and vectors.
    #[test]
    fn ways_agree() {
        let bitwise = |bytes: &[u8], polynomial: u32| {
            !bytes.iter().fold(!0, |crc, &byte| {
                (0..8).fold(crc ^ u32::from(byte), |crc, _| crc >> 1 ^ if crc & 1 == 1 { polynomial } else { 0 })
            })
        };
        let mut bytes = [0; 1100];
        (0..).zip(&mut bytes).for_each(|(i, byte): (u32, _)| *byte = i.wrapping_mul(2_654_435_761).to_be_bytes()[0]);
        for len in (0..300).chain(1000..1100) {
            let bytes = &bytes[..len];
            assert_eq!(crc32c(bytes), bitwise(bytes, 0x82f6_3b78), "{len}");
            assert_eq!(crc32(bytes), bitwise(bytes, 0xedb8_8320), "{len}");
            let in_pieces = [
                (Checksum::crc32c(), crc32c(bytes)),
                #[cfg(feature = "gzip")]
                (Checksum::crc32(), crc32(bytes)),
            ];
            for (mut pieces, whole) in in_pieces {
                bytes.chunks(1 + len % 70).for_each(|piece| pieces.update(piece));
                assert_eq!(pieces.value(), whole, "{len}");
            }
        }
    }
}
