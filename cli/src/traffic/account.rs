//! Accounts for every payload byte.

use super::entry::{Entry, What};
use std::ops::AddAssign;

/// Numbers of payload bytes. Each byte counts in exactly one field.
#[derive(Clone, Copy, Debug, Default)]
pub struct Account {
    /// In requests, their responses, and SASL tokens.
    pub decoded: u64,
    /// Captured on a Kafka connection, but not readable.
    pub skipped: u64,
    /// Sent on a Kafka connection, but not captured.
    pub lost: u64,
    /// In other protocols.
    pub other: u64,
}

impl Account {
    /// Counts the span of an entry. The missing end of a message is counted by its connection.
    pub fn add(&mut self, entry: &Entry<'_>) {
        let size = entry.span.len() as u64;
        match entry.what {
            What::Request { .. } | What::Response { .. } | What::Token => self.decoded += size,
            What::Unmatched { .. } | What::Fragment => self.skipped += size,
            What::Skipped { .. } => {
                self.lost += entry.missing as u64;
                self.skipped += size.saturating_sub(entry.missing as u64);
            }
        }
    }
}

impl AddAssign for Account {
    fn add_assign(&mut self, more: Self) {
        self.decoded += more.decoded;
        self.skipped += more.skipped;
        self.lost += more.lost;
        self.other += more.other;
    }
}
