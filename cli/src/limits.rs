//! The limits on what the command holds in memory. They are chosen for 1 GiB. The manual names the main ones.

use std::fmt;
use std::io::{self, Write};

/// An input that is read whole. The largest request that a broker accepts by default, 100 MiB, fits even in hex.
pub(crate) const INPUT: Limit = Limit::mebibytes(256);

/// A file or a line of JSON. The largest default fetch, 55 MiB, fits in hex.
pub(crate) const JSON: Limit = Limit::mebibytes(128);

/// The values in a file or a line of JSON. Each takes about 100 bytes, however short its text is.
pub(crate) const JSON_VALUES: Limit = Limit::count(4_000_000, "values");

/// The messages on a web page. A page has about seven times their size.
pub(crate) const PAGE: Limit = Limit::mebibytes(16).of_a_page();

/// The rows of all trees on a web page.
pub(crate) const PAGE_ROWS: Limit = Limit::count(500_000, "fields").of_a_page();

/// The separate runs of masked bytes on a web page.
pub(crate) const PAGE_MASKS: Limit = Limit::count(500_000, "masks").of_a_page();

/// A batch in a log segment. It arrived in one request, which has at most 100 MiB by default.
pub(crate) const BATCH: Limit = Limit::mebibytes(128);

/// The requests of a conversation, all of which are indexed first.
pub(crate) const REQUESTS: Limit = Limit::count(2_000_000, "requests");

/// The elements of an array that `diff` matches by key, from the first place where the keys of both sides differ.
pub(crate) const REORDERED: Limit = Limit::count(8_000_000, "elements");

/// The connections of a capture or a tap, with their incomplete messages and their requests in flight. `Pool` divides it.
pub(crate) const CONNECTIONS: Limit = Limit::mebibytes(384);

/// The clients in a summary, and likewise its APIs.
pub(crate) const SUMMARY: Limit = Limit::mebibytes(128);

/// Each table of what is learned from traffic: the names of topics, the brokers, and the advertised addresses.
pub(crate) const CACHE: Limit = Limit::mebibytes(64);

/// Writes the notes about limits that were reached.
pub(crate) fn report(reached: impl IntoIterator<Item = String>, notes: &mut dyn Write) -> io::Result<()> {
    reached.into_iter().try_for_each(|note| writeln!(notes, "kafka-view: note: {note}"))
}

/// The most that the command accepts of something. It displays as `the limit of 256 MiB`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limit {
    pub(crate) most: usize,
    /// What is counted, unless it is bytes.
    unit: Option<&'static str>,
    /// What follows the number in an error.
    remark: &'static str,
}

impl Limit {
    pub(crate) const fn mebibytes(mebibytes: usize) -> Self {
        Limit { most: mebibytes << 20, unit: None, remark: "" }
    }

    const fn count(most: usize, unit: &'static str) -> Self {
        Limit { most, unit: Some(unit), remark: "" }
    }

    const fn of_a_page(self) -> Self {
        Limit { remark: " for a web page: omit --html", ..self }
    }
}

impl fmt::Display for Limit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.unit {
            None => write!(f, "the limit of {} MiB{}", self.most >> 20, self.remark),
            Some(unit) => write!(f, "the limit of {} {unit}{}", self.most, self.remark),
        }
    }
}
