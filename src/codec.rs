//! The compression codecs of Kafka, by number and name.

use crate::show::padded;
use core::fmt;

/// The codec that compresses the records of a batch: bits 0 to 2 of its attributes.
///
/// `Display` prints the name used in Kafka's configuration.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum Codec {
    /// 0: not compressed.
    #[default]
    None,
    /// 1: gzip (RFC 1952).
    Gzip,
    /// 2: snappy, raw or in `snappy-java` frames.
    Snappy,
    /// 3: lz4 frames.
    Lz4,
    /// 4: zstd (RFC 8878), since Kafka 2.1 (KIP-110).
    Zstd,
    /// A codec that Kafka 4.4 does not know: 5, 6 or 7 in a batch.
    Unknown(u8),
}

impl Codec {
    /// The codec with this number.
    #[must_use]
    #[inline]
    pub const fn from_id(id: u8) -> Self {
        match id {
            0 => Codec::None,
            1 => Codec::Gzip,
            2 => Codec::Snappy,
            3 => Codec::Lz4,
            4 => Codec::Zstd,
            id => Codec::Unknown(id),
        }
    }

    /// The codec's number.
    #[must_use]
    pub const fn id(self) -> u8 {
        match self {
            Codec::None => 0,
            Codec::Gzip => 1,
            Codec::Snappy => 2,
            Codec::Lz4 => 3,
            Codec::Zstd => 4,
            Codec::Unknown(id) => id,
        }
    }

    /// Whether this build can decompress it: the codec is known, and its feature is enabled.
    #[must_use]
    pub const fn can_decompress(self) -> bool {
        match self {
            Codec::None => true,
            Codec::Gzip => cfg!(feature = "gzip"),
            Codec::Snappy => cfg!(feature = "snappy"),
            Codec::Lz4 => cfg!(feature = "lz4"),
            Codec::Zstd => cfg!(feature = "zstd-decode"),
            Codec::Unknown(_) => false,
        }
    }

    /// Whether this build can [compress](crate::compression::compress) with it. Unlike decompression, gzip also needs the
    /// feature `alloc`, and zstd needs `zstd` rather than `zstd-decode`.
    #[must_use]
    pub const fn can_compress(self) -> bool {
        match self {
            Codec::Gzip => cfg!(all(feature = "gzip", feature = "alloc")),
            Codec::Zstd => cfg!(any(feature = "zstd", feature = "zstd-native")),
            _ => self.can_decompress(),
        }
    }

    /// The codec in the attributes of a batch.
    #[inline]
    pub(crate) const fn from_attributes(attributes: i16) -> Self {
        let [_, low] = attributes.to_be_bytes();
        Self::from_id(low & 0b111)
    }
}

impl fmt::Display for Codec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        padded(f, &|f| {
            f.write_str(match self {
                Codec::None => "none",
                Codec::Gzip => "gzip",
                Codec::Snappy => "snappy",
                Codec::Lz4 => "lz4",
                Codec::Zstd => "zstd",
                Codec::Unknown(id) => return write!(f, "unknown codec {id}"),
            })
        })
    }
}

#[cfg(test)]
mod tests {
    extern crate std;

    use super::Codec;
    use std::string::ToString;

    #[test]
    fn ids() {
        for id in 0..=u8::MAX {
            assert_eq!(Codec::from_id(id).id(), id);
        }
    }

    #[test]
    fn attributes() {
        assert_eq!(Codec::from_attributes(-1), Codec::Unknown(7));
        assert_eq!(Codec::from_attributes(0x78), Codec::None);
        assert_eq!(Codec::from_attributes(0x79), Codec::Gzip);
        assert_eq!(Codec::from_attributes(0x0200), Codec::None);
    }

    #[test]
    fn names() {
        let names = ["none", "gzip", "snappy", "lz4", "zstd", "unknown codec 5", "unknown codec 6"];
        for (id, name) in (0..).zip(names) {
            assert_eq!(Codec::from_id(id).to_string(), name);
        }
    }
}
