//! Broker addresses, and bootstrap lists.

use crate::bytes::decimal;
use core::fmt;

const DEFAULT_PORT: u16 = 9092;

/// Where a broker listens.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct Address<'a> {
    /// A name or an IP address, without brackets.
    pub host: &'a str,
    /// The TCP port.
    pub port: u16,
}

impl<'a> Address<'a> {
    /// The entries of a bootstrap list, with `None` for an invalid one.
    pub(crate) fn list(list: &'a str) -> impl Iterator<Item = Option<Self>> {
        list.as_bytes().split(|byte| matches!(byte, b',' | ..=b' ')).filter(|entry| !entry.is_empty()).map(Self::parse)
    }

    fn parse(entry: &'a [u8]) -> Option<Self> {
        // Other schemes are refused: they ask for TLS or SASL, which an address cannot turn on.
        let entry = entry.strip_prefix(b"PLAINTEXT://").unwrap_or(entry);
        let (entry, end) = entry.strip_prefix(b"[").map_or((entry, b':'), |rest| (rest, b']'));
        let (host, rest) = entry.split_at_checked(entry.iter().take_while(|byte| **byte != end).count())?;
        let port = match (end, rest) {
            (b':', []) | (b']', [_]) => DEFAULT_PORT,
            (b':', [_, digits @ ..]) | (b']', [_, b':', digits @ ..]) => decimal(digits)?.try_into().ok()?,
            _ => return None,
        };
        (port != 0 && !host.is_empty()).then_some(Address { host: core::str::from_utf8(host).ok()?, port })
    }
}

impl fmt::Display for Address<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (open, close) = if self.host.bytes().any(|byte| byte == b':') { ("[", "]") } else { ("", "") };
        write!(f, "{open}{}{close}:{}", self.host, self.port)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{string::ToString, vec::Vec};

    #[test]
    fn lists_are_read_as_people_type_them() {
        let list = Address::list(" a:1, b,PLAINTEXT://c:65535 [::1]:2,[::2],\r\n");
        let read: Vec<_> = list.map(|address| address.unwrap().to_string()).collect();
        assert_eq!(read, ["a:1", "b:9092", "c:65535", "[::1]:2", "[::2]:9092"]);
    }

    #[test]
    fn invalid_entries_are_refused() {
        for entry in ["a:", ":1", "a:0", "a:65536", "a:99999999999", "a:x", "::1", "[::1", "[::1]2", "SSL://a:1"] {
            assert_eq!(Address::list(entry).next(), Some(None), "{entry}");
        }
    }
}
