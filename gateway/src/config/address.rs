//! Addresses, in the forms that Kafka's clients and brokers accept.

use super::masked::masked;
use serde::{Serialize, Serializer};
use std::fmt;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::str::FromStr;

/// Kafka's default port.
const DEFAULT_PORT: u16 = 9092;

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum AddressError {
    #[error("{:?} is not host:port", masked(.0))]
    Syntax(String),
    #[error("{:?} needs a port from 1 to 65535", masked(.0))]
    Port(String),
    #[error("{:?} is a web address, but Kafka does not use HTTP: give host:port", masked(.0))]
    Http(String),
    #[error("{:?} cannot turn on TLS here: give host:port, and configure TLS in its own table", masked(.0))]
    Tls(String),
    #[error("{:?} cannot carry credentials: give host:port, and put them in [upstream.login]", masked(.0))]
    Credentials(String),
    #[error("it must be an IP address and a port, such as 127.0.0.1:9092")]
    NotSocket,
}

/// A host and a port.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Address {
    pub host: String,
    pub port: u16,
}

impl Address {
    /// Whether the host is known to be this machine without asking DNS.
    pub fn is_loopback(&self) -> bool {
        is_loopback_host(&self.host)
    }
}

impl FromStr for Address {
    type Err = AddressError;

    fn from_str(text: &str) -> Result<Self, AddressError> {
        match host_and_port(without_plain_scheme(text)?)? {
            (host, Some(port)) => Ok(Address { host, port }),
            (_, None) => Err(AddressError::Port(text.into())),
        }
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.host.contains(':') {
            return write!(f, "[{}]:{}", self.host, self.port);
        }
        write!(f, "{}:{}", self.host, self.port)
    }
}

impl Serialize for Address {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(self)
    }
}

/// Brokers as they are written in `bootstrap.servers`.
#[derive(Clone, Debug, Default)]
pub struct Bootstrap {
    pub addresses: Vec<Address>,
    /// Whether a scheme, such as `SASL_SSL://`, asks for TLS.
    pub wants_tls: bool,
}

impl FromStr for Bootstrap {
    type Err = AddressError;

    fn from_str(text: &str) -> Result<Self, AddressError> {
        // A password may contain what separates the items.
        refuse_credentials(text)?;
        let mut bootstrap = Bootstrap::default();
        for item in super::forms::items(text) {
            let (is_tls, rest) = split_scheme(item)?;
            let (host, port) = host_and_port(rest)?;
            bootstrap.addresses.push(Address { host, port: port.unwrap_or(DEFAULT_PORT) });
            bootstrap.wants_tls |= is_tls;
        }
        Ok(bootstrap)
    }
}

/// Where clients reach a listener.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Advertised {
    pub host: String,
    /// By default, it is the port that the gateway listens at.
    pub port: Option<u16>,
}

impl FromStr for Advertised {
    type Err = AddressError;

    fn from_str(text: &str) -> Result<Self, AddressError> {
        let text = without_plain_scheme(text)?;
        // The last group of an IPv6 address is no port.
        let (host, port) = if is_host(text) { (text.into(), None) } else { host_and_port(text)? };
        Ok(Advertised { host, port })
    }
}

impl Serialize for Advertised {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match self.port {
            Some(port) => Address { host: self.host.clone(), port }.serialize(to),
            None => self.host.serialize(to),
        }
    }
}

/// Parses an address to listen at. The only host name is `localhost`, because another one could mean several addresses.
pub fn socket_address(text: &str) -> Result<SocketAddr, AddressError> {
    let text = without_plain_scheme(text)?;
    let (ip, port) = match text.rsplit_once(':') {
        None => (Ipv4Addr::LOCALHOST, text),
        Some((host, port)) if host.eq_ignore_ascii_case("localhost") => (Ipv4Addr::LOCALHOST, port),
        // As in a broker's `listeners`.
        Some(("", port)) => (Ipv4Addr::UNSPECIFIED, port),
        Some(_) => return text.parse().map_err(|_| AddressError::NotSocket),
    };
    Ok(SocketAddr::new(ip.into(), port.parse().map_err(|_| AddressError::NotSocket)?))
}

/// Whether traffic with this address stays within the machine.
pub fn is_loopback(ip: IpAddr) -> bool {
    ip.to_canonical().is_loopback()
}

/// Whether a host is known to be this machine without asking DNS.
pub fn is_loopback_host(host: &str) -> bool {
    host.eq_ignore_ascii_case("localhost") || host.parse().is_ok_and(is_loopback)
}

/// Whether a text is the name or the IP address of a host.
pub fn is_host(text: &str) -> bool {
    let is_legal = |char: char| char.is_alphanumeric() || "-._".contains(char);
    text.parse::<IpAddr>().is_ok() || !text.is_empty() && text.chars().all(is_legal)
}

fn refuse_credentials(text: &str) -> Result<(), AddressError> {
    if text.contains('@') { Err(AddressError::Credentials(text.into())) } else { Ok(()) }
}

/// Removes a security protocol or listener name, such as `PLAINTEXT://`, and returns whether it stands for TLS.
fn split_scheme(text: &str) -> Result<(bool, &str), AddressError> {
    let text = text.trim();
    refuse_credentials(text)?;
    let Some((scheme, rest)) = text.split_once("://") else { return Ok((false, text)) };
    let scheme = scheme.to_ascii_lowercase();
    let mut words = scheme.split(['_', '-', '+', '.']);
    if !words.clone().all(|word| word.chars().all(char::is_alphanumeric)) {
        return Err(AddressError::Syntax(text.into()));
    }
    if matches!(&*scheme, "http" | "https") {
        return Err(AddressError::Http(text.into()));
    }
    Ok((words.any(|word| matches!(word, "ssl" | "tls" | "mtls")), rest.trim_end_matches('/')))
}

/// Refuses a scheme that stands for TLS, because ignoring it would leave the connection unencrypted.
fn without_plain_scheme(text: &str) -> Result<&str, AddressError> {
    match split_scheme(text)? {
        (true, _) => Err(AddressError::Tls(text.into())),
        (false, rest) => Ok(rest),
    }
}

fn host_and_port(text: &str) -> Result<(String, Option<u16>), AddressError> {
    let host = |text: &str| {
        let text = text.strip_prefix('[').and_then(|text| text.strip_suffix(']')).unwrap_or(text);
        is_host(text).then(|| text.to_owned())
    };
    if let Some((Some(host), port)) = text.rsplit_once(':').map(|(name, port)| (host(name), port)) {
        let port = port.parse().ok().filter(|port| *port != 0).ok_or_else(|| AddressError::Port(text.into()))?;
        return Ok((host, Some(port)));
    }
    // A number at the end is a port that has lost its host or its colon.
    let is_number = |label: &str| label.parse::<u64>().is_ok();
    let is_whole = |host: &String| host.parse::<IpAddr>().is_ok() || !host.rsplit('.').next().is_some_and(is_number);
    host(text).filter(is_whole).map(|host| (host, None)).ok_or_else(|| AddressError::Syntax(text.into()))
}
