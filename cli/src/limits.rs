//! The limits on what the command holds in memory. Within them, 1 GiB is enough. The manual has a table of them.

use std::fmt;

/// An input that is read whole. The largest request that a broker accepts by default, 100 MiB, fits even in hex.
pub(crate) const INPUT: Limit = Limit::mebibytes(256);

/// A file or a line of JSON. The largest default fetch, 55 MiB, fits in hex.
pub(crate) const JSON: Limit = Limit::mebibytes(128);

/// The values in a file or a line of JSON. Each takes about 100 bytes, however short its text is.
pub(crate) const JSON_VALUES: Limit = Limit::count(4_000_000, "values");

/// The most that the command accepts of something. It displays as `the limit of 256 MiB`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limit {
    pub(crate) most: usize,
    /// What is counted, unless it is bytes.
    unit: Option<&'static str>,
}

impl Limit {
    pub(crate) const fn mebibytes(mebibytes: usize) -> Self {
        Limit { most: mebibytes << 20, unit: None }
    }

    const fn count(most: usize, unit: &'static str) -> Self {
        Limit { most, unit: Some(unit) }
    }
}

impl fmt::Display for Limit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.unit {
            None => write!(f, "the limit of {} MiB", self.most >> 20),
            Some(unit) => write!(f, "the limit of {} {unit}", self.most),
        }
    }
}
