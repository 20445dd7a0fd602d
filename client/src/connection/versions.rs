//! The API versions that a broker supports, read from its ApiVersions response.

use crate::error::Error;
use core::ops::RangeInclusive;
use kafka_view::{ApiKey, ErrorCode};

/// One more than the highest API key that the library knows.
const API_KEY_COUNT: usize = match ApiKey::ALL.last() {
    Some(last) => last.0 as usize + 1,
    None => 0,
};

/// The body of an ApiVersions v0 response consists of rows of this length. The first row holds the error code and the number of
/// APIs, and each further row holds one API's versions. Reading row by row works with a small window, and saves the flash and
/// RAM that `ChunkedEvents` would take.
pub(super) const API_VERSIONS_ROW_LEN: usize = 6;

/// The range of versions that one broker supports for each API.
pub(super) struct NodeApiVersions {
    /// Indexed by API key.
    ranges: [VersionRange; API_KEY_COUNT],
    /// The number of rows to come, once the first has arrived.
    rows_left: Option<u32>,
}

/// The versions `min..end`, in two bytes.
#[derive(Clone, Copy)]
struct VersionRange {
    min: u8,
    end: u8,
}

impl VersionRange {
    const EMPTY: Self = VersionRange { min: 0, end: 0 };

    fn new(min: i16, max: i16) -> Self {
        let clamp = |version: i16| u8::try_from(version.max(0)).unwrap_or(u8::MAX);
        VersionRange { min: clamp(min), end: clamp(max.saturating_add(1)) }
    }
}

impl NodeApiVersions {
    pub const UNKNOWN: Self = NodeApiVersions { ranges: [VersionRange::EMPTY; API_KEY_COUNT], rows_left: None };

    /// The versions to assume when ApiVersions is skipped: only SaslAuthenticate v1. Every broker that limits the lifetime of a
    /// login supports that version.
    pub fn for_reauthentication() -> Self {
        let mut versions = NodeApiVersions { rows_left: Some(0), ..Self::UNKNOWN };
        if let Some(range) = versions.ranges.get_mut(ApiKey::SASL_AUTHENTICATE.0 as usize) {
            *range = VersionRange::new(1, 1);
        }
        versions
    }

    pub fn get(&self, api: ApiKey) -> RangeInclusive<i16> {
        let range = self.ranges.get(api.0 as usize).copied().unwrap_or(VersionRange::EMPTY);
        i16::from(range.min)..=i16::from(range.end) - 1
    }

    /// The highest of `ours` that the broker supports.
    pub fn highest_common_version(&self, api: ApiKey, ours: RangeInclusive<i16>) -> Result<i16, Error> {
        let theirs = self.get(api);
        let version = *ours.end().min(theirs.end());
        if version >= *ours.start().max(theirs.start()) { Ok(version) } else { Err(Error::Unsupported(api)) }
    }

    pub fn is_complete(&self) -> bool {
        self.rows_left == Some(0)
    }

    /// Reads the next row of the response. The error is the response's error code.
    pub fn read_row(&mut self, row: [u8; API_VERSIONS_ROW_LEN]) -> Result<(), ErrorCode> {
        let Some(rows_left) = &mut self.rows_left else {
            let [code_high, code_low, count @ ..] = row;
            let code = ErrorCode(i16::from_be_bytes([code_high, code_low]));
            self.rows_left = Some(u32::from_be_bytes(count));
            return if code.is_ok() { Ok(()) } else { Err(code) };
        };
        *rows_left = rows_left.saturating_sub(1);
        let [key_high, key_low, min_high, min_low, max_high, max_low] = row;
        let key = i16::from_be_bytes([key_high, key_low]);
        let min = i16::from_be_bytes([min_high, min_low]);
        let max = i16::from_be_bytes([max_high, max_low]);
        if let Some(range) = self.ranges.get_mut(key as usize) {
            *range = VersionRange::new(min, max);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_highest_common_version_is_chosen() {
        let mut versions = NodeApiVersions::UNKNOWN;
        // Two APIs: Fetch 4 to 17, and a key that the library does not know.
        for row in [[0, 0, 0, 0, 0, 2], [0, 1, 0, 4, 0, 17], [127, 0, 0, 0, 0, 1]] {
            assert!(!versions.is_complete());
            versions.read_row(row).unwrap();
        }
        assert!(versions.is_complete());
        let unsupported = Err(Error::Unsupported(ApiKey::FETCH));
        let chosen = [0..=13, 12..=20, 0..=3, 18..=19].map(|ours| versions.highest_common_version(ApiKey::FETCH, ours));
        assert_eq!(chosen, [Ok(13), Ok(17), unsupported, unsupported]);
        assert!(versions.get(ApiKey::PRODUCE).is_empty());
    }
}
