//! Broker addresses, and bootstrap lists.

use crate::bytes::parse_decimal;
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
    pub(crate) fn parse_list(list: &'a str) -> impl Iterator<Item = Option<Self>> {
        let is_separator = |byte: &u8| matches!(byte, b',' | ..=b' ');
        list.as_bytes().split(is_separator).filter(|entry| !entry.is_empty()).map(Self::parse)
    }

    /// Parses `host`, `host:port`, `[ipv6]` or `[ipv6]:port`.
    fn parse(entry: &'a [u8]) -> Option<Self> {
        // Other schemes are refused: they ask for TLS or SASL, which an address cannot turn on.
        let entry = entry.strip_prefix(b"PLAINTEXT://").unwrap_or(entry);
        let (host, after_host) = match entry.strip_prefix(b"[") {
            Some(bracketed) => {
                let (host, rest) = split_before(bracketed, b']')?;
                (host, rest.strip_prefix(b"]")?)
            }
            None => split_before(entry, b':')?,
        };
        let port = match after_host {
            [] => DEFAULT_PORT,
            [b':', digits @ ..] => parse_decimal(digits)?.try_into().ok()?,
            _ => return None,
        };
        if port == 0 || host.is_empty() {
            return None;
        }
        Some(Address { host: core::str::from_utf8(host).ok()?, port })
    }
}

impl fmt::Display for Address<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Address { host, port } = self;
        let is_ipv6 = host.bytes().any(|byte| byte == b':');
        if is_ipv6 { write!(f, "[{host}]:{port}") } else { write!(f, "{host}:{port}") }
    }
}

/// Splits `bytes` before the first `delimiter`, or at the end if there is none.
fn split_before(bytes: &[u8], delimiter: u8) -> Option<(&[u8], &[u8])> {
    let len = bytes.iter().take_while(|byte| **byte != delimiter).count();
    bytes.split_at_checked(len)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{string::ToString, vec::Vec};

    #[test]
    fn lists_are_read_as_people_type_them() {
        let list = Address::parse_list(" a:1, b,PLAINTEXT://c:65535 [::1]:2,[::2],\r\n");
        let read: Vec<_> = list.map(|address| address.unwrap().to_string()).collect();
        assert_eq!(read, ["a:1", "b:9092", "c:65535", "[::1]:2", "[::2]:9092"]);
    }

    #[test]
    fn invalid_entries_are_refused() {
        for entry in ["a:", ":1", "a:0", "a:65536", "a:99999999999", "a:x", "::1", "[::1", "[::1]2", "SSL://a:1"] {
            assert_eq!(Address::parse_list(entry).next(), Some(None), "{entry}");
        }
    }
}
