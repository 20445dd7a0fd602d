//! Restricts a client to loopback if its login would send a password or token without TLS.
//!
//! The rule applies to the IP addresses of each connection, so it also covers the brokers that the metadata advertises.

use crate::config::Config;
use crate::error::NetworkError;
use std::io::{self, ErrorKind};
use std::net::{IpAddr, SocketAddr};
use std::vec::Vec;

/// The IP addresses to which a network on a host may connect.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Reach {
    Anywhere,
    /// The client would send its password or token without TLS.
    Loopback,
}

impl Reach {
    /// Where a client with these settings may connect, given whether its link is encrypted or trusted.
    pub fn of(config: &Config<'_>, is_link_protected: bool) -> Self {
        let reveals_secret = config.sasl.is_some_and(|sasl| sasl.reveals_secret());
        let may_reveal_secret = is_link_protected || config.allows_plaintext_secrets;
        if reveals_secret && !may_reveal_secret { Reach::Loopback } else { Reach::Anywhere }
    }

    /// Keeps the addresses that are within reach. Fails if that removes all of them.
    pub fn select(self, mut addresses: Vec<SocketAddr>) -> io::Result<Vec<SocketAddr>> {
        let has_addresses = !addresses.is_empty();
        addresses.retain(|address| self.includes(address.ip()));
        if has_addresses && addresses.is_empty() {
            return Err(io::Error::new(ErrorKind::PermissionDenied, NetworkError::PlaintextLogin));
        }
        Ok(addresses)
    }

    /// Whether a name or an IP address is known to be within reach, without a DNS lookup.
    pub fn includes_host(self, host: &str) -> bool {
        match (self, host.parse()) {
            (_, Ok(address)) => self.includes(address),
            (Reach::Anywhere, Err(_)) => true,
            (Reach::Loopback, Err(_)) => host.eq_ignore_ascii_case("localhost"),
        }
    }

    fn includes(self, address: IpAddr) -> bool {
        match self {
            Reach::Anywhere => true,
            Reach::Loopback => address.to_canonical().is_loopback(),
        }
    }
}

/// Whether an error comes from [`Reach::select`].
pub(super) fn is_beyond_reach(error: &io::Error) -> bool {
    error.get_ref().and_then(|inner| inner.downcast_ref()) == Some(&NetworkError::PlaintextLogin)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_with_several_addresses_keeps_only_those_on_loopback() {
        let addresses: [SocketAddr; 5] =
            ["127.0.1.1:1", "[::1]:1", "[::ffff:127.0.0.1]:1", "192.0.2.1:1", "[2001:db8::1]:1"]
                .map(|address| address.parse().unwrap());
        let (local, remote) = addresses.split_at(3);
        assert_eq!(Reach::Loopback.select(addresses.into()).unwrap(), local);
        assert!(is_beyond_reach(&Reach::Loopback.select(remote.into()).unwrap_err()));
        assert_eq!(Reach::Anywhere.select(addresses.into()).unwrap(), addresses);
    }
}
