//! The settings and their defaults.

use super::address::{Address, Advertised, Bootstrap, is_loopback, is_loopback_host, socket_address};
use super::forms;
use super::limits::Limits;
use super::spool::{Spool, SpoolTopic};
use super::subject::Subject;
use kafka_view::ApiKey;
use kafka_view::compression::Codec;
use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;

/// The end of each message about a secret that would cross the network unencrypted.
pub const PLAINTEXT_REMEDY: &str =
    "add [upstream.tls], or add `allow_plaintext_secrets = true` to [upstream] if you trust the network";

/// All settings. `example.toml` explains them.
#[derive(Clone, Debug, PartialEq, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub struct Config {
    /// The threads that move bytes.
    #[serde(default = "default_threads", deserialize_with = "forms::number::<usize, _, _>")]
    pub threads: usize,
    /// Where metrics and health are served over HTTP.
    #[serde(default, deserialize_with = "read_socket_address")]
    pub metrics: Option<SocketAddr>,
    pub upstream: Upstream,
    #[serde(rename = "listener", deserialize_with = "forms::tables")]
    pub listeners: Vec<Listener>,
    #[serde(default)]
    pub limits: Limits,
}

impl Config {
    /// One listener for a whole cluster.
    pub fn simple(upstream: Vec<Address>, listen: SocketAddr, advertise: Option<Advertised>) -> Self {
        let listener = Listener {
            listen,
            advertise,
            ports: default_ports(),
            nodes: Vec::new(),
            prefix: None,
            read_only: false,
            apis: None,
            connections: None,
            bytes_per_second: None,
            cache_seconds: None,
            compress: None,
            proxy_protocol: false,
            allow_anonymous: false,
            tls: None,
            spool: None,
        };
        Config {
            threads: default_threads(),
            metrics: None,
            upstream: Upstream { bootstrap: upstream, ..Default::default() },
            listeners: vec![listener],
            limits: Limits::default(),
        }
    }

    /// What each listener may use of the memory for large messages, in each direction. If there are others, it is about half.
    pub fn memory_per_listener(&self) -> usize {
        let all = self.limits.memory / 2;
        let least = self.limits.max_share();
        if self.listeners.len() > 1 { least.max(all / 2) } else { all }
    }
}

/// The cluster.
#[derive(Clone, Debug, Default, PartialEq, Deserialize, Serialize)]
#[serde(from = "UpstreamTable")]
pub struct Upstream {
    pub bootstrap: Vec<Address>,
    /// Where to connect instead of an address, for tunnels. The keys are in lowercase.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub addresses: BTreeMap<Address, Address>,
    /// Lets passwords and tokens travel to other machines without TLS.
    pub allow_plaintext_secrets: bool,
    pub tls: Option<UpstreamTls>,
    pub login: Option<Login>,
}

impl Upstream {
    /// A cluster with these bootstrap brokers, and with TLS if one of them asks for it.
    pub fn at(lists: &[Bootstrap]) -> Self {
        Upstream {
            bootstrap: lists.iter().flat_map(|list| list.addresses.clone()).collect(),
            tls: lists.iter().any(|list| list.wants_tls).then(UpstreamTls::default),
            ..Default::default()
        }
    }

    /// The setting with which the gateway proves its own identity to the cluster. All clients act with that identity.
    pub fn identity_key(&self) -> Option<&'static str> {
        let has_certificate = self.tls.as_ref().is_some_and(|tls| tls.certificate.is_some());
        self.login.as_ref().map(|_| "upstream.login").or(has_certificate.then_some("upstream.tls.certificate"))
    }

    /// Whether passwords and tokens may only go to brokers at a loopback address.
    pub fn keeps_secrets_local(&self) -> bool {
        self.tls.is_none() && !self.allow_plaintext_secrets
    }

    /// The first bootstrap address that must not get a password or token. The other brokers are checked when the gateway connects.
    pub fn exposed_bootstrap(&self) -> Option<&Address> {
        let mut targets = self.bootstrap.iter().map(|address| self.mapped(address));
        targets.find(|target| self.keeps_secrets_local() && !target.is_loopback())
    }

    /// Where to connect to reach the broker with this address.
    pub fn mapped<'a>(&'a self, address: &'a Address) -> &'a Address {
        self.addresses.get(&Address { host: address.host.to_lowercase(), port: address.port }).unwrap_or(address)
    }
}

/// `[upstream]` as it is written.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "the table [upstream]")]
struct UpstreamTable {
    #[serde(deserialize_with = "forms::joined")]
    bootstrap: Bootstrap,
    #[serde(default, deserialize_with = "read_mapping")]
    addresses: BTreeMap<Address, Address>,
    #[serde(default)]
    allow_plaintext_secrets: bool,
    tls: Option<UpstreamTls>,
    login: Option<Login>,
}

impl From<UpstreamTable> for Upstream {
    fn from(table: UpstreamTable) -> Self {
        let Upstream { bootstrap, tls, .. } = Upstream::at(&[table.bootstrap]);
        Upstream {
            bootstrap,
            addresses: table.addresses,
            allow_plaintext_secrets: table.allow_plaintext_secrets,
            tls: table.tls.or(tls),
            login: table.login,
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Deserialize, Serialize)]
#[serde(deny_unknown_fields, expecting = "the table [upstream.tls]")]
pub struct UpstreamTls {
    /// The authorities to trust instead of the public ones.
    pub ca: Option<PathBuf>,
    pub certificate: Option<PathBuf>,
    pub key: Option<PathBuf>,
    /// Where the password of an encrypted key is.
    pub key_password_file: Option<PathBuf>,
    pub key_password_env: Option<String>,
    /// The name to send as SNI and to expect in certificates, instead of each broker's host.
    pub server_name: Option<String>,
}

/// The gateway's own credentials for the cluster.
#[derive(Clone, Debug, PartialEq, Deserialize, Serialize)]
#[serde(deny_unknown_fields, expecting = "the table [upstream.login]")]
pub struct Login {
    pub mechanism: Mechanism,
    /// OAUTHBEARER needs none.
    pub user: Option<String>,
    /// Where the password is: secrets are never in the configuration itself.
    pub password_file: Option<PathBuf>,
    pub password_env: Option<String>,
    /// The file with the OAUTHBEARER token.
    pub token_file: Option<PathBuf>,
    /// The SASL extensions that go with the token.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub extensions: BTreeMap<String, String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub enum Mechanism {
    #[serde(rename = "PLAIN")]
    Plain,
    #[serde(rename = "SCRAM-SHA-256")]
    ScramSha256,
    #[serde(rename = "SCRAM-SHA-512")]
    ScramSha512,
    #[serde(rename = "OAUTHBEARER")]
    OAuthBearer,
}

impl Mechanism {
    /// Whether a login contains the password or token itself.
    pub fn reveals_secret(self) -> bool {
        match self {
            Mechanism::Plain | Mechanism::OAuthBearer => true,
            Mechanism::ScramSha256 | Mechanism::ScramSha512 => false,
        }
    }
}

impl<'de> Deserialize<'de> for Mechanism {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        forms::variant(
            from,
            [
                ("PLAIN", Self::Plain),
                ("SCRAM-SHA-256", Self::ScramSha256),
                ("SCRAM-SHA-512", Self::ScramSha512),
                ("OAUTHBEARER", Self::OAuthBearer),
            ],
        )
    }
}

/// An address that clients use as their cluster.
#[derive(Clone, Debug, PartialEq, Deserialize, Serialize)]
#[serde(deny_unknown_fields, expecting = "the table [[listener]]")]
pub struct Listener {
    #[serde(deserialize_with = "read_socket_address")]
    pub listen: SocketAddr,
    /// Where clients reach the gateway. By default, it is `listen`.
    #[serde(default, deserialize_with = "forms::parsed::<Advertised, _, _>")]
    pub advertise: Option<Advertised>,
    /// The number of ports after the one in `listen`, for the nodes of the cluster.
    #[serde(default = "default_ports", deserialize_with = "forms::number::<u16, _, _>")]
    pub ports: u16,
    /// Nodes whose ports open at the start.
    #[serde(default, deserialize_with = "forms::list::<i32, _, _>")]
    pub nodes: Vec<i32>,
    /// Makes the clients a tenant: they see only names with this prefix, without the prefix.
    pub prefix: Option<String>,
    /// Refuses everything that writes.
    #[serde(default)]
    pub read_only: bool,
    /// The APIs that clients may use, by Kafka's names. By default, all of them.
    #[serde(default, deserialize_with = "read_apis")]
    pub apis: Option<Vec<String>>,
    /// Maximum number of connections of this listener.
    #[serde(default, deserialize_with = "forms::number::<usize, _, _>")]
    pub connections: Option<usize>,
    /// The bytes per second that clients send in records, and the same for what they receive.
    #[serde(default, deserialize_with = "forms::size::<u64, _, _>")]
    pub bytes_per_second: Option<u64>,
    /// Answers repeated Metadata and ApiVersions requests for this long without asking the cluster.
    #[serde(default, deserialize_with = "forms::seconds")]
    pub cache_seconds: Option<u64>,
    /// Compresses uncompressed batches on their way to the cluster.
    pub compress: Option<Compression>,
    /// Requires a PROXY protocol header at the start of every connection.
    #[serde(default)]
    pub proxy_protocol: bool,
    /// Lets clients on other machines act with the gateway's login or certificate, although they show no certificate of their own.
    #[serde(default)]
    pub allow_anonymous: bool,
    pub tls: Option<ListenerTls>,
    pub spool: Option<Spool>,
}

impl Listener {
    /// Whether other machines can connect without a certificate, although `allow_anonymous` is not set.
    pub fn is_open_by_default(&self) -> bool {
        let has_mtls = self.tls.as_ref().is_some_and(|tls| tls.client_ca.is_some());
        // A balancer brings in clients from other machines, even over loopback. A listener advertises another host only for such clients.
        let advertises_loopback = is_loopback_host(&self.advertised_host()) && self.node_names().is_none();
        let is_local = is_loopback(self.listen.ip()) && !self.proxy_protocol && advertises_loopback;
        !is_local && !has_mtls && !self.allow_anonymous
    }

    /// The names of the nodes, if clients tell them apart by name.
    pub fn node_names(&self) -> Option<&str> {
        self.tls.as_ref()?.node_names.as_deref()
    }

    /// The number of ports that it may open for nodes.
    pub fn node_ports(&self) -> u16 {
        if self.node_names().is_some() || self.spool.is_some() { 0 } else { self.ports }
    }

    /// Whether each client is given the address that it has connected to. A spool is one broker, so it needs no other.
    pub fn advertises_own_address(&self) -> bool {
        self.spool.is_some() && self.advertise.is_none() && self.listen.ip().is_unspecified()
    }

    /// The topics of its spool, by their names in the cluster.
    pub fn spooled_topics(&self) -> impl Iterator<Item = (String, &SpoolTopic)> {
        let topics = self.spool.iter().flat_map(|spool| &spool.topics);
        topics.map(|(name, topic)| (format!("{}{name}", self.prefix.as_deref().unwrap_or_default()), topic))
    }

    /// The host that clients reach the listener by.
    pub fn advertised_host(&self) -> String {
        self.advertise.as_ref().map_or_else(|| self.listen.ip().to_string(), |advertise| advertise.host.clone())
    }

    /// The port that clients reach `listen` by. The ports of the nodes follow it.
    pub fn advertised_port(&self) -> u16 {
        self.advertise.as_ref().and_then(|advertise| advertise.port).unwrap_or(self.listen.port())
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Compression {
    None,
    Gzip,
    Lz4,
    Zstd,
}

impl<'de> Deserialize<'de> for Compression {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        forms::variant(from, [("gzip", Self::Gzip), ("lz4", Self::Lz4), ("zstd", Self::Zstd), ("none", Self::None)])
    }
}

impl Compression {
    pub fn codec(self) -> Codec {
        match self {
            Compression::None => Codec::None,
            Compression::Gzip => Codec::Gzip,
            Compression::Lz4 => Codec::Lz4,
            Compression::Zstd => Codec::Zstd,
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Deserialize, Serialize)]
#[serde(deny_unknown_fields, expecting = "the table [listener.tls]")]
pub struct ListenerTls {
    pub certificate: PathBuf,
    pub key: PathBuf,
    /// Where the password of an encrypted key is.
    pub key_password_file: Option<PathBuf>,
    pub key_password_env: Option<String>,
    /// The authorities of client certificates. With it, clients need one.
    pub client_ca: Option<PathBuf>,
    /// The revocation lists of those authorities.
    pub client_crl: Option<PathBuf>,
    /// The subjects of the client certificates that are admitted. By default, all of them.
    #[serde(default, deserialize_with = "forms::phrases::<Subject, _, _>")]
    pub client_subjects: Option<Vec<Subject>>,
    /// The names of the nodes, with `*` for the ID. With it, one port is enough for all.
    pub node_names: Option<String>,
    /// Maximum size of the TLS records that clients receive, in bytes on the wire.
    #[serde(default, deserialize_with = "forms::size::<usize, _, _>")]
    pub max_record_size: Option<usize>,
}

fn default_threads() -> usize {
    1
}

fn default_ports() -> u16 {
    100
}

fn read_socket_address<'de, T: From<SocketAddr>, D: Deserializer<'de>>(from: D) -> Result<T, D::Error> {
    socket_address(&forms::text(from)?).map(T::from).map_err(D::Error::custom)
}

/// Respells names as Kafka's schemas do, so that `init_producer_id` becomes `InitProducerId`.
fn read_apis<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Vec<String>>, D::Error> {
    let respell = |typed: String| {
        let mut names = ApiKey::ALL.iter().filter_map(|api| api.name());
        names.find(|name| forms::is_same_name(name, &typed)).map_or(typed, String::from)
    };
    Ok(Some(forms::list::<String, Vec<_>, _>(from)?.into_iter().map(respell).collect()))
}

fn read_mapping<'de, D: Deserializer<'de>>(from: D) -> Result<BTreeMap<Address, Address>, D::Error> {
    let parse = |text: &str| text.parse::<Address>().map_err(D::Error::custom);
    let mut mapping = BTreeMap::new();
    for (broker, target) in BTreeMap::<String, String>::deserialize(from)? {
        if mapping.insert(parse(&broker.to_lowercase())?, parse(&target)?).is_some() {
            return Err(D::Error::custom(format_args!("{broker} is mapped twice")));
        }
    }
    Ok(mapping)
}
