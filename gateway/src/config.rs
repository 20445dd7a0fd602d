//! The configuration: a TOML file, or what the command line says.

use crate::transport::memory;
use kafka_view::ApiKey;
use kafka_view::compression::Codec;
use serde::de::Error;
use serde::{Deserialize, Deserializer};
use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::time::Duration;

/// All settings. `example.toml` explains them.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Config {
    /// The threads that move bytes.
    #[serde(default = "one")]
    pub threads: usize,
    /// Where metrics and health are served over HTTP.
    #[serde(default, deserialize_with = "read_socket_address")]
    pub metrics: Option<SocketAddr>,
    pub upstream: Upstream,
    #[serde(rename = "listener")]
    pub listeners: Vec<Listener>,
    #[serde(default)]
    pub limits: Limits,
}

/// The cluster.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Upstream {
    pub bootstrap: Vec<Address>,
    pub tls: Option<UpstreamTls>,
    pub login: Option<Login>,
}

#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct UpstreamTls {
    /// The authorities to trust instead of the public ones.
    pub ca: Option<PathBuf>,
    pub certificate: Option<PathBuf>,
    pub key: Option<PathBuf>,
}

/// The gateway's own credentials for the cluster.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Login {
    pub mechanism: Mechanism,
    pub user: String,
    /// Where the password is: secrets are never in the configuration itself.
    pub password_file: Option<PathBuf>,
    pub password_env: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
pub enum Mechanism {
    #[serde(rename = "PLAIN")]
    Plain,
    #[serde(rename = "SCRAM-SHA-256")]
    ScramSha256,
    #[serde(rename = "SCRAM-SHA-512")]
    ScramSha512,
}

/// An address that clients use as their cluster.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Listener {
    #[serde(deserialize_with = "read_socket_address")]
    pub listen: SocketAddr,
    /// The host that clients reach the gateway by. By default, it is the one in `listen`.
    pub advertise: Option<String>,
    /// The number of ports after the one in `listen`, for the nodes of the cluster.
    #[serde(default = "hundred")]
    pub ports: u16,
    /// Nodes whose ports open at the start.
    #[serde(default)]
    pub nodes: Vec<i32>,
    /// Makes the clients a tenant: they see only names with this prefix, without the prefix.
    pub prefix: Option<String>,
    /// Refuses everything that writes.
    #[serde(default)]
    pub read_only: bool,
    /// The APIs that clients may use, by Kafka's names. By default, all of them.
    pub apis: Option<Vec<String>>,
    /// Maximum number of connections of this listener.
    pub connections: Option<usize>,
    /// The bytes per second that clients send in records, and the same for what they receive.
    pub bytes_per_second: Option<u64>,
    /// Answers repeated Metadata and ApiVersions requests for this long without asking the cluster.
    pub cache_seconds: Option<u64>,
    /// Compresses uncompressed batches on their way to the cluster.
    pub compress: Option<Compression>,
    pub tls: Option<ListenerTls>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Compression {
    Gzip,
    Lz4,
    Zstd,
}

impl Compression {
    pub fn codec(self) -> Codec {
        match self {
            Compression::Gzip => Codec::Gzip,
            Compression::Lz4 => Codec::Lz4,
            Compression::Zstd => Codec::Zstd,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ListenerTls {
    pub certificate: PathBuf,
    pub key: PathBuf,
    /// The authorities of client certificates. With it, clients need one.
    pub client_ca: Option<PathBuf>,
    /// The names of the nodes, with `*` for the ID. With it, one port is enough for all.
    pub node_names: Option<String>,
}

/// The defaults suit a machine with 64 MB.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Limits {
    pub connections: usize,
    /// Maximum size of a message that has to be seen whole, in bytes.
    pub buffer: usize,
    /// The memory that all connections share for messages that have to be seen whole, in bytes.
    pub memory: usize,
    /// Maximum size of a message, in bytes.
    pub message: usize,
    /// The seconds to connect to the cluster and log in, and those for a client's TLS handshake and for the start of its first request.
    pub connect_seconds: u64,
    /// The seconds after which a peer that takes no bytes, or stops within a message, is disconnected.
    pub stall_seconds: u64,
    /// The seconds that requests in flight have when the gateway ends.
    pub shutdown_seconds: u64,
}

impl Default for Limits {
    fn default() -> Self {
        Limits {
            connections: 200,
            buffer: 2 << 20,
            memory: 24 << 20,
            message: 100 << 20,
            connect_seconds: 10,
            stall_seconds: 600,
            shutdown_seconds: 10,
        }
    }
}

impl Limits {
    pub fn connect(&self) -> Duration {
        Duration::from_secs(self.connect_seconds)
    }

    pub fn stall(&self) -> Duration {
        Duration::from_secs(self.stall_seconds)
    }

    pub fn shutdown(&self) -> Duration {
        Duration::from_secs(self.shutdown_seconds)
    }
}

/// Minimum of the limits for the size of messages. Every message has this much memory.
const MIN_SIZE: u64 = memory::DEFAULT_BUFFER_LEN as u64;

/// Checks a number, and names it if it is too small.
fn at_least(least: u64, name: &str, value: u64) -> Result<(), String> {
    if value < least { Err(format!("{name} must be at least {least}")) } else { Ok(()) }
}

const MAX_THREADS: usize = 256;

/// Parses an address to listen at. A host's name could mean several.
pub fn socket_address(text: &str) -> Result<SocketAddr, &'static str> {
    text.parse().map_err(|_| "it must be an IP address and a port, such as 127.0.0.1:9092")
}

fn read_socket_address<'de, T: From<SocketAddr>, D: Deserializer<'de>>(from: D) -> Result<T, D::Error> {
    socket_address(&String::deserialize(from)?).map(T::from).map_err(D::Error::custom)
}

/// Whether a text is the name or the IP address of a host.
fn is_host(text: &str) -> bool {
    let is_legal = |char: char| char.is_alphanumeric() || "-._".contains(char);
    text.parse::<IpAddr>().is_ok() || !text.is_empty() && text.chars().all(is_legal)
}

fn one() -> usize {
    1
}

fn hundred() -> u16 {
    100
}

impl Config {
    /// One listener for a whole cluster.
    pub fn simple(upstream: Vec<Address>, listen: SocketAddr, advertise: Option<String>) -> Self {
        let listener = Listener {
            listen,
            advertise,
            ports: hundred(),
            nodes: Vec::new(),
            prefix: None,
            read_only: false,
            apis: None,
            connections: None,
            bytes_per_second: None,
            cache_seconds: None,
            compress: None,
            tls: None,
        };
        Config {
            threads: one(),
            metrics: None,
            upstream: Upstream { bootstrap: upstream, tls: None, login: None },
            listeners: vec![listener],
            limits: Limits::default(),
        }
    }

    /// Reads and checks a file. Errors are one line and say what to do.
    pub fn read(path: &Path) -> Result<Self, String> {
        let text = std::fs::read_to_string(path).map_err(|error| format!("{}: {error}", path.display()))?;
        Self::parse(&text).map_err(|error| format!("{}: {error}", path.display()))
    }

    fn parse(text: &str) -> Result<Self, String> {
        let config: Config = toml::from_str(text).map_err(|error| {
            let start = error.span().map_or(0, |span| span.start);
            let line = text.bytes().take(start).filter(|byte| *byte == b'\n').count() + 1;
            format!("line {line}: {}", error.message().replace('\n', " "))
        })?;
        config.check()?;
        Ok(config)
    }

    /// Checks what the types do not.
    pub fn check(&self) -> Result<(), String> {
        if self.upstream.bootstrap.is_empty() {
            return Err("upstream.bootstrap needs at least one \"host:port\"".into());
        }
        if self.listeners.is_empty() {
            return Err("there is no [[listener]]".into());
        }
        if !(1..=MAX_THREADS).contains(&self.threads) {
            return Err(format!("threads must be from 1 to {MAX_THREADS}"));
        }
        let limits = &self.limits;
        at_least(1, "limits.connections", limits.connections as u64)?;
        at_least(MIN_SIZE, "limits.buffer", limits.buffer as u64)?;
        at_least(MIN_SIZE, "limits.message", limits.message as u64)?;
        at_least(1, "limits.connect_seconds", limits.connect_seconds)?;
        at_least(1, "limits.stall_seconds", limits.stall_seconds)?;
        // Half of the memory is for requests, and half for responses. Each half has to hold one message of the largest size.
        let least = memory::share(usize::MAX, limits.buffer).saturating_mul(2);
        if limits.memory < least {
            return Err(format!("limits.memory must be at least {least} with this limits.buffer"));
        }
        if let Some(login) = &self.upstream.login
            && login.password_file.is_some() == login.password_env.is_some()
        {
            return Err("upstream.login needs either password_file or password_env".into());
        }
        if let Some(tls) = &self.upstream.tls
            && tls.certificate.is_some() != tls.key.is_some()
        {
            return Err("upstream.tls needs both certificate and key, or neither".into());
        }
        for (index, listener) in self.listeners.iter().enumerate() {
            listener.check()?;
            if let Some(metrics) = self.metrics.filter(|metrics| listener.may_open(*metrics)) {
                let (listen, last) = (listener.listen, listener.last_port());
                return Err(format!(
                    "listener {listen} uses ports up to {last}, which overlap with metrics {metrics}: move one, or set ports"
                ));
            }
            for other in self.listeners.iter().take(index) {
                check_pair(other, listener)?;
            }
        }
        Ok(())
    }

    /// What each listener may use of the memory for large messages, in each direction. If there are others, it is about half.
    pub fn memory_per_listener(&self) -> usize {
        let all = self.limits.memory / 2;
        let least = memory::share(usize::MAX, self.limits.buffer);
        if self.listeners.len() > 1 { least.max(all / 2) } else { all }
    }
}

impl Listener {
    /// The names of the nodes, if clients tell them apart by name.
    pub fn node_names(&self) -> Option<&str> {
        self.tls.as_ref()?.node_names.as_deref()
    }

    /// The last port that it may open.
    fn last_port(&self) -> u16 {
        if self.node_names().is_some() { self.listen.port() } else { self.listen.port().saturating_add(self.ports) }
    }

    /// Whether it may open this port.
    fn may_open(&self, address: SocketAddr) -> bool {
        let (own, other) = (self.listen.ip(), address.ip());
        let is_same_host = own == other || own.is_unspecified() || other.is_unspecified();
        is_same_host && (self.listen.port()..=self.last_port()).contains(&address.port())
    }

    fn check(&self) -> Result<(), String> {
        let listen = self.listen;
        if listen.ip().is_unspecified() && self.advertise.is_none() {
            return Err(format!("listener {listen} needs advertise: the host that clients reach it by"));
        }
        if let Some(host) = self.advertise.as_ref().filter(|host| !is_host(host)) {
            return Err(format!("advertise {host:?} must be a host without a port"));
        }
        if let Some(names) = self.node_names()
            && (names.matches('*').count() != 1 || !is_host(&names.replace('*', "1")))
        {
            return Err(format!("node_names {names:?} must be a host with one * for the ID of the node"));
        }
        if listen.port() == 0 {
            return Err(format!("listener {listen} needs a port, which clients connect to"));
        }
        let is_full = listen.port().checked_add(self.ports).is_none();
        if self.node_names().is_none() && (self.ports == 0 || is_full) {
            return Err(format!("listener {listen}: ports must be at least 1, and end at {} or before", u16::MAX));
        }
        if let Some(unknown) = self.apis.iter().flatten().find(|name| ApiKey::from_name(name).is_none()) {
            return Err(format!("apis: Kafka has no API {unknown:?}; there are Produce, Fetch, Metadata and others"));
        }
        for (name, value) in [
            ("connections", self.connections.map(|connections| connections as u64)),
            ("bytes_per_second", self.bytes_per_second),
            ("cache_seconds", self.cache_seconds),
        ] {
            at_least(1, &format!("listener {listen}: {name}"), value.unwrap_or(1))?;
        }
        let Some(prefix) = &self.prefix else { return Ok(()) };
        let is_legal = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
        if prefix.is_empty() || prefix.len() > 100 || !prefix.bytes().all(is_legal) {
            return Err(format!("prefix {prefix:?} must have 1 to 100 letters, digits, dots, dashes or underscores"));
        }
        // Kafka's own topics start with this.
        if prefix.starts_with("__") || "__".starts_with(prefix) {
            return Err(format!(
                "prefix {prefix:?} would include the cluster's own topics, such as __consumer_offsets"
            ));
        }
        Ok(())
    }
}

/// Two listeners must not share ports, and two tenants must not share names. Listeners with the same prefix have the same tenant.
fn check_pair(a: &Listener, b: &Listener) -> Result<(), String> {
    if a == b {
        return Err(format!("listener {} is configured twice", a.listen));
    }
    let (first, second) = if a.listen.port() <= b.listen.port() { (a, b) } else { (b, a) };
    if first.may_open(second.listen) {
        return Err(format!(
            "listener {} uses ports up to {}, which overlap with listener {}: move one, or set ports",
            first.listen,
            first.last_port(),
            second.listen,
        ));
    }
    if let (Some(a), Some(b)) = (&a.prefix, &b.prefix)
        && a != b
    {
        // Kafka treats dots and underscores in the names of topics as the same.
        let (x, y) = (a.replace('_', "."), b.replace('_', "."));
        if x.starts_with(&y) || y.starts_with(&x) {
            return Err(format!(
                "prefixes {a:?} and {b:?}: tenants would share names, because one starts with the other"
            ));
        }
    }
    Ok(())
}

impl Login {
    /// Reads the password.
    pub fn password(&self) -> Result<String, String> {
        if let Some(path) = &self.password_file {
            let text = std::fs::read_to_string(path).map_err(|error| format!("{}: {error}", path.display()))?;
            return Ok(text.trim_end_matches(['\r', '\n']).to_owned());
        }
        let name = self.password_env.as_deref().unwrap_or_default();
        std::env::var(name).map_err(|_| format!("the environment variable {name} with the password is not set"))
    }
}

/// A host and a port.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Deserialize)]
#[serde(try_from = "String")]
pub struct Address {
    pub host: String,
    pub port: u16,
}

impl FromStr for Address {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let wrong = || format!("{text:?} is not host:port");
        let (host, port) = text.rsplit_once(':').ok_or_else(wrong)?;
        let host = host.strip_prefix('[').and_then(|host| host.strip_suffix(']')).unwrap_or(host);
        let port = port.parse().map_err(|_| wrong())?;
        if !is_host(host) || port == 0 {
            return Err(wrong());
        }
        Ok(Address { host: host.to_owned(), port })
    }
}

impl TryFrom<String> for Address {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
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

#[cfg(test)]
mod tests {
    use super::*;

    const UPSTREAM: &str = "[upstream]\nbootstrap = [\"b:9092\"]\n";

    fn error(rest: &str) -> String {
        Config::parse(&format!("{UPSTREAM}{rest}")).unwrap_err()
    }

    #[test]
    fn the_example_is_valid() {
        let example = include_str!("../example.toml");
        let config = Config::parse(example).unwrap();
        assert_eq!((config.limits, config.threads), (Limits::default(), one()));
        assert_eq!(config.listeners[0].ports, hundred());
        // Comments have a space after the #, settings have none.
        let all: String = example
            .lines()
            .filter(|line| !line.starts_with("# "))
            .map(|line| line.replacen('#', "", 1) + "\n")
            .collect();
        let config = Config::parse(&all).unwrap();
        assert!(config.upstream.login.is_some() && config.listeners[0].tls.is_some() && config.metrics.is_some());
    }

    #[test]
    fn errors_are_one_line_and_say_where() {
        let listener = |port: u16, rest: &str| format!("[[listener]]\nlisten = \"127.0.0.1:{port}\"\n{rest}\n");
        let one = listener(9092, "prefix = \"a.\"");
        for (rest, expected) in [
            ("", "missing field `listener`"),
            ("[[listener]]\nlisten = 5", "line 4: "),
            ("[[listener]]\nlisten = \"127.0.0.1:1\"\nprefixx = 1", "unknown field `prefixx`"),
            (&listener(9092, "prefix = \"a b\""), "must have 1 to 100 letters"),
            (&listener(9092, "prefix = \"_\""), "the cluster's own topics"),
            (&listener(9092, "prefix = \"__c\""), "the cluster's own topics"),
            (&format!("{one}{one}"), "is configured twice"),
            (&listener(9092, "cache_seconds = 0"), "listener 127.0.0.1:9092: cache_seconds must be at least 1"),
            (&format!("{one}[limits]\nconnections = 0"), "limits.connections must be at least 1"),
            (&format!("{one}[limits]\nmessage = 0"), "limits.message must be at least 32768"),
            (&format!("{one}[limits]\nbuffer = 16384"), "limits.buffer must be at least 32768"),
            (&listener(9092, "advertise = \"gw:9092\""), "must be a host without a port"),
            (&listener(9092, "advertise = \"\""), "must be a host without a port"),
            ("[[listener]]\nlisten = \"localhost:9092\"", "line 4: it must be an IP address and a port"),
            (&format!("{one}[limits]\nconnect_seconds = 0"), "limits.connect_seconds must be at least 1"),
            (&format!("{one}[limits]\nstall_seconds = 0"), "limits.stall_seconds must be at least 1"),
            (&format!("{one}{}", listener(9093, "")), "ports up to 9192, which overlap"),
            (&format!("{one}{}", listener(19092, "prefix = \"a.b.\"")), "starts with the other"),
            (&format!("{one}{}", listener(19092, "prefix = \"a_\"")), "tenants would share names"),
            (&listener(9092, "apis = [\"Fetsch\"]"), "no API \"Fetsch\""),
            (&format!("{one}[limits]\nbuffer = 20000000"), "limits.memory must be at least 100000000"),
            (&format!("{one}[limits]\nbuffer = {}", i64::MAX), "limits.memory must be at least"),
            ("[[listener]]\nlisten = \"0.0.0.0:9092\"", "needs advertise"),
            (&format!("{one}[upstream.login]\nmechanism = \"PLAIN\"\nuser = \"u\""), "password_file or password_env"),
        ] {
            let error = error(rest);
            assert!(error.contains(expected) && !error.contains('\n'), "{error}");
        }
    }

    #[test]
    fn addresses() {
        assert_eq!("[::1]:9092".parse::<Address>().unwrap().to_string(), "[::1]:9092");
        assert_eq!("broker:9092".parse::<Address>().unwrap().host, "broker");
        for bad in ["broker", ":9092", "broker:0", "broker:99999", "http://broker:9092", "a:9092,b:9092"] {
            assert!(bad.parse::<Address>().is_err(), "{bad}");
        }
    }

    #[test]
    fn metrics_have_their_own_port() {
        for (port, is_valid) in [(9092, false), (9192, false), (9193, true)] {
            let text = format!("metrics = \"0.0.0.0:{port}\"\n{UPSTREAM}[[listener]]\nlisten = \"127.0.0.1:9092\"");
            assert_eq!(Config::parse(&text).is_ok(), is_valid, "{port}");
        }
    }
}
