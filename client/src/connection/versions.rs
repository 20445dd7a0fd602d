//! The versions that a broker supports.

use crate::error::Error;
use core::ops::RangeInclusive;
use kafka_view::{ApiKey, ErrorCode};

/// One more than the highest API key that the library knows.
const KEYS: usize = match ApiKey::ALL.last() {
    Some(last) => last.0 as usize + 1,
    None => 0,
};

/// ApiVersions 0 consists of rows of this length: the error code and the count, then one row per API. Reading them one
/// by one needs no window for the whole response, and none of the flash and RAM of `ChunkedEvents`.
pub(super) const ROW_LEN: usize = 6;

pub(super) struct Versions {
    /// The lowest version, and one more than the highest.
    ranges: [[u8; 2]; KEYS],
    /// The number of rows to come, once the first has arrived.
    rows_left: Option<u32>,
}

impl Versions {
    pub const UNKNOWN: Self = Versions { ranges: [[0; 2]; KEYS], rows_left: None };

    /// What every broker supports that limits the lifetime of a login.
    pub fn for_reauthentication() -> Self {
        let mut versions = Versions { rows_left: Some(0), ..Self::UNKNOWN };
        if let Some(range) = versions.ranges.get_mut(ApiKey::SASL_AUTHENTICATE.0 as usize) {
            *range = [1, 2];
        }
        versions
    }

    pub fn get(&self, api: ApiKey) -> RangeInclusive<i16> {
        let [min, end] = self.ranges.get(api.0 as usize).copied().unwrap_or_default();
        i16::from(min)..=i16::from(end) - 1
    }

    /// The highest of `ours` that the broker supports.
    pub fn choose(&self, api: ApiKey, ours: RangeInclusive<i16>) -> Result<i16, Error> {
        let theirs = self.get(api);
        let version = *ours.end().min(theirs.end());
        if version >= *ours.start().max(theirs.start()) { Ok(version) } else { Err(Error::Unsupported(api)) }
    }

    pub fn is_complete(&self) -> bool {
        self.rows_left == Some(0)
    }

    pub fn read_row(&mut self, row: [u8; ROW_LEN]) -> Result<(), ErrorCode> {
        let [a, b, rest @ ..] = row;
        let first = i16::from_be_bytes([a, b]);
        let Some(left) = &mut self.rows_left else {
            self.rows_left = Some(u32::from_be_bytes(rest));
            return if first == 0 { Ok(()) } else { Err(ErrorCode(first)) };
        };
        *left = left.saturating_sub(1);
        if let Some(range) = self.ranges.get_mut(first as usize) {
            let [a, b, c, d] = rest;
            let narrow = |version: i16| u8::try_from(version.max(0)).unwrap_or(u8::MAX);
            *range = [narrow(i16::from_be_bytes([a, b])), narrow(i16::from_be_bytes([c, d]).saturating_add(1))];
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_highest_common_version_is_chosen() {
        let mut versions = Versions::UNKNOWN;
        // Two APIs: Fetch 4 to 17, and a key that the library does not know.
        for row in [[0, 0, 0, 0, 0, 2], [0, 1, 0, 4, 0, 17], [127, 0, 0, 0, 0, 1]] {
            assert!(!versions.is_complete());
            versions.read_row(row).unwrap();
        }
        assert!(versions.is_complete());
        let unsupported = Err(Error::Unsupported(ApiKey::FETCH));
        let chosen = [0..=13, 12..=20, 0..=3, 18..=19].map(|ours| versions.choose(ApiKey::FETCH, ours));
        assert_eq!(chosen, [Ok(13), Ok(17), unsupported, unsupported]);
        assert!(versions.get(ApiKey::PRODUCE).is_empty());
    }
}
