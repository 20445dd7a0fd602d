//! The versions that a broker supports.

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
