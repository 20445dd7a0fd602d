//! The rules that the types do not express.

use super::address::{Address, is_host};
use super::limits::{DEFAULT_BUFFER_LEN, Limits};
use super::masked::masked;
use super::spool::{Spool, SpoolTopic, is_topic_name};
use super::types::{Config, Listener, ListenerTls, Login, Mechanism, PLAINTEXT_REMEDY, Upstream, UpstreamTls};
use kafka_view::ApiKey;
use std::net::SocketAddr;
use tokio_rustls::rustls::pki_types::ServerName;

const MAX_THREADS: usize = 256;
const MAX_PREFIX_LEN: usize = 100;

/// Minimum of the limits for the size of messages. Every message has this much memory.
const MIN_SIZE: u64 = DEFAULT_BUFFER_LEN as u64;

/// The smallest size that a TLS client can ask for with `max_fragment_length`.
const MIN_RECORD_SIZE: u64 = 512;

/// A rule that a configuration breaks.
#[derive(Debug, thiserror::Error)]
pub enum Invalid {
    #[error("upstream.bootstrap needs at least one \"host:port\"")]
    NoBootstrap,
    #[error("there is no [[listener]]")]
    NoListener,
    #[error("threads must be from 1 to {MAX_THREADS}")]
    Threads,
    #[error("{key} must be at least {least}, but is {value}")]
    TooSmall { key: &'static str, least: u64, value: u64 },
    #[error("limits.memory must be at least {0} with this limits.buffer")]
    Memory(usize),
    #[error("upstream.login needs {0} with this mechanism")]
    LoginNeeds(&'static str),
    #[error("upstream.login takes no {0} with this mechanism")]
    LoginExcludes(&'static str),
    #[error(
        "upstream.login.extensions: {0:?} needs a name of letters other than \"auth\", and a value of printable ASCII"
    )]
    Extension(String),
    #[error("the secret of upstream.login would travel to {0} unencrypted: {PLAINTEXT_REMEDY}")]
    PlaintextSecret(Address),
    #[error("upstream.tls needs both certificate and key, or neither")]
    HalfIdentity,
    #[error("upstream.tls has a key password, but no key")]
    PasswordWithoutKey,
    #[error("{0} takes key_password_file or key_password_env, not both")]
    TwoKeyPasswords(&'static str),
    #[error("tls.{0} needs tls.client_ca")]
    NoClientCa(&'static str),
    #[error("upstream.tls.server_name {:?} must be a host without a port", masked(.0))]
    ServerName(String),
    #[error("listener {0}: {1}")]
    InListener(SocketAddr, Box<Invalid>),
    #[error("it needs advertise: the host that clients reach it by")]
    NoAdvertise,
    #[error("it needs a port, which clients connect to")]
    NoPort,
    #[error("ports must be at least 1, and end at 65535 or before, counted from both listen and advertise")]
    Ports,
    #[error("node_names {:?} must be a host with one * for the ID of the node", masked(.0))]
    NodeNames(String),
    #[error("apis: Kafka has no API {0:?}; there are Produce, Fetch, Metadata and others")]
    UnknownApi(String),
    #[error("prefix {0:?} must have 1 to {MAX_PREFIX_LEN} letters, digits, dots, dashes or underscores")]
    Prefix(String),
    #[error("prefix {0:?} would include the cluster's own topics, such as __consumer_offsets")]
    InternalPrefix(String),
    #[error("prefixes {0:?} and {1:?}: tenants would share names, because one starts with the other")]
    NestedPrefixes(String, String),
    #[error("spool cannot be combined with {0}, because {1}")]
    SpoolExcludes(&'static str, &'static str),
    #[error("spool needs {0}")]
    SpoolNeeds(&'static str),
    #[error(
        "spool.topics: {0:?} is not a topic's name: 1 to 249 letters, digits, dots, dashes or underscores, with any prefix"
    )]
    TopicName(String),
    #[error("spool.topics.{0}: {1}")]
    InTopic(String, Box<Invalid>),
    #[error(
        "listeners {0} and {1} spool {2} in the same dir, so they need the same settings for that topic, and the same compress and cluster_id"
    )]
    SharedTopic(SocketAddr, SocketAddr, String),
    #[error(
        "listener {0} would let anyone who reaches it, directly or through a balancer, act with the gateway's {1}: \
         require certificates with tls.client_ca, or add `allow_anonymous = true` to this [[listener]] if you trust its network"
    )]
    LentIdentity(SocketAddr, &'static str),
    #[error("listener {0} is configured twice")]
    Duplicate(SocketAddr),
    #[error("listener {listen} uses ports up to {last}, which overlap with {key} {other}: move one, or set ports")]
    Overlap { listen: SocketAddr, last: u16, key: &'static str, other: SocketAddr },
}

impl Config {
    /// Returns the first rule that the configuration breaks.
    pub fn check(&self) -> Result<(), Invalid> {
        require(!self.upstream.bootstrap.is_empty(), Invalid::NoBootstrap)?;
        require(!self.listeners.is_empty(), Invalid::NoListener)?;
        require((1..=MAX_THREADS).contains(&self.threads), Invalid::Threads)?;
        check_limits(&self.limits)?;
        self.upstream.login.iter().try_for_each(check_login)?;
        self.upstream.tls.iter().try_for_each(check_upstream_tls)?;
        check_secret_is_protected(&self.upstream)?;
        for (index, listener) in self.listeners.iter().enumerate() {
            check_listener(listener).map_err(|error| Invalid::InListener(listener.listen, error.into()))?;
            self.metrics.iter().try_for_each(|metrics| check_overlap(listener, "metrics", *metrics))?;
            self.listeners.iter().take(index).try_for_each(|other| check_pair(other, listener))?;
            if let Some(key) = self.upstream.identity_key() {
                require(!listener.is_open_by_default(), Invalid::LentIdentity(listener.listen, key))?;
            }
        }
        Ok(())
    }
}

fn check_limits(limits: &Limits) -> Result<(), Invalid> {
    at_least(1, "limits.connections", limits.connections as u64)?;
    at_least(MIN_SIZE, "limits.buffer", limits.buffer as u64)?;
    at_least(MIN_SIZE, "limits.message", limits.message as u64)?;
    at_least(1, "limits.connect_seconds", limits.connect().as_secs())?;
    at_least(1, "limits.handshake_seconds", limits.handshake().as_secs())?;
    at_least(1, "limits.stall_seconds", limits.stall_seconds)?;
    at_least(1, "limits.spool_idle_seconds", limits.spool_idle().as_secs())?;
    // Half of the memory is for requests, and half for responses. Each half has to hold one message of the largest size.
    let least = limits.max_share().saturating_mul(2);
    require(limits.memory >= least, Invalid::Memory(least))
}

fn check_login(login: &Login) -> Result<(), Invalid> {
    let (has_file, has_variable) = (login.password_file.is_some(), login.password_env.is_some());
    if login.mechanism != Mechanism::OAuthBearer {
        require(login.token_file.is_none(), Invalid::LoginExcludes("token_file"))?;
        require(login.extensions.is_empty(), Invalid::LoginExcludes("extensions"))?;
        require(login.user.is_some(), Invalid::LoginNeeds("user"))?;
        return require(has_file != has_variable, Invalid::LoginNeeds("either password_file or password_env"));
    }
    require(login.token_file.is_some(), Invalid::LoginNeeds("token_file"))?;
    require(!has_file && !has_variable, Invalid::LoginExcludes("password"))?;
    login.extensions.iter().try_for_each(|(name, value)| {
        let is_name = !name.is_empty() && name != "auth" && name.bytes().all(|byte| byte.is_ascii_alphabetic());
        let is_value = !value.is_empty() && value.bytes().all(|byte| matches!(byte, b' '..=b'~'));
        require(is_name && is_value, Invalid::Extension(name.clone()))
    })
}

fn check_secret_is_protected(upstream: &Upstream) -> Result<(), Invalid> {
    match (&upstream.login, upstream.exposed_bootstrap()) {
        (Some(login), Some(broker)) if login.mechanism.reveals_secret() => {
            Err(Invalid::PlaintextSecret(broker.clone()))
        }
        _ => Ok(()),
    }
}

fn check_upstream_tls(tls: &UpstreamTls) -> Result<(), Invalid> {
    let (has_file, has_variable) = (tls.key_password_file.is_some(), tls.key_password_env.is_some());
    require(tls.certificate.is_some() == tls.key.is_some(), Invalid::HalfIdentity)?;
    require(!(has_file && has_variable), Invalid::TwoKeyPasswords("upstream.tls"))?;
    require(tls.key.is_some() || !(has_file || has_variable), Invalid::PasswordWithoutKey)?;
    let Some(name) = &tls.server_name else { return Ok(()) };
    require(ServerName::try_from(name.as_str()).is_ok(), Invalid::ServerName(name.clone()))
}

fn check_listener(listener: &Listener) -> Result<(), Invalid> {
    let listen = listener.listen;
    let has_host = !listen.ip().is_unspecified() || listener.advertise.is_some();
    require(has_host || listener.advertises_own_address(), Invalid::NoAdvertise)?;
    require(listen.port() != 0, Invalid::NoPort)?;
    let has_room = listen.port().max(listener.advertised_port()).checked_add(listener.ports).is_some();
    let needs_no_ports = listener.node_names().is_some() || listener.spool.is_some();
    require(needs_no_ports || listener.ports > 0 && has_room, Invalid::Ports)?;
    for name in listener.apis.iter().flatten() {
        require(ApiKey::from_name(name).is_some(), Invalid::UnknownApi(name.clone()))?;
    }
    at_least(1, "connections", listener.connections.unwrap_or(1) as u64)?;
    at_least(1, "bytes_per_second", listener.bytes_per_second.unwrap_or(1))?;
    at_least(1, "cache_seconds", listener.cache_seconds.unwrap_or(1))?;
    listener.tls.iter().try_for_each(check_listener_tls)?;
    listener.prefix.as_deref().map_or(Ok(()), check_prefix)?;
    listener.spool.iter().try_for_each(|spool| check_spool(listener, spool))
}

fn check_spool(listener: &Listener, spool: &Spool) -> Result<(), Invalid> {
    const ONE_BROKER: &str = "it acts as one broker at one port";
    require(!listener.read_only, Invalid::SpoolExcludes("read_only", "it only takes records"))?;
    require(
        listener.cache_seconds.is_none(),
        Invalid::SpoolExcludes("cache_seconds", "it answers every request itself"),
    )?;
    require(listener.nodes.is_empty(), Invalid::SpoolExcludes("nodes", ONE_BROKER))?;
    require(listener.node_names().is_none(), Invalid::SpoolExcludes("tls.node_names", ONE_BROKER))?;
    let allows = |api: &str| listener.apis.as_ref().is_none_or(|apis| apis.iter().any(|name| name == api));
    require(allows("Metadata") && allows("Produce"), Invalid::SpoolNeeds("Metadata and Produce in apis"))?;
    require(!spool.dir.as_os_str().is_empty(), Invalid::SpoolNeeds("a dir"))?;
    require(!spool.topics.is_empty(), Invalid::SpoolNeeds("at least one topic, such as topics.readings"))?;
    require(spool.cluster_id.as_deref() != Some(""), Invalid::SpoolNeeds("a cluster_id that is not empty, or none"))?;
    spool.producer_expiry_seconds.map_or(Ok(()), |seconds| at_least(1, "producer_expiry_seconds", seconds))?;
    for ((name, topic), own_name) in listener.spooled_topics().zip(spool.topics.keys()) {
        require(is_topic_name(&name) && is_topic_name(own_name), Invalid::TopicName(own_name.clone()))?;
        check_spool_topic(topic).map_err(|error| Invalid::InTopic(own_name.clone(), error.into()))?;
    }
    Ok(())
}

fn check_spool_topic(topic: &SpoolTopic) -> Result<(), Invalid> {
    at_least(SpoolTopic::MIN_SIZE, "size", topic.size)?;
    at_least(SpoolTopic::MIN_SIZE, "refused_size", topic.refused_size)?;
    at_least(1, "partitions", topic.partitions.into())
}

/// Listeners with the same `dir` share the outbox of a topic that both have.
fn check_shared_topics(a: &Listener, b: &Listener) -> Result<(), Invalid> {
    let Some((own, other)) = a.spool.as_ref().zip(b.spool.as_ref()).filter(|(own, other)| own.dir == other.dir) else {
        return Ok(());
    };
    let forward_alike = (a.compress, &own.cluster_id, own.producer_expiry_seconds)
        == (b.compress, &other.cluster_id, other.producer_expiry_seconds);
    a.spooled_topics().try_for_each(|(name, topic)| {
        let agrees = b.spooled_topics().all(|theirs| theirs.0 != name || forward_alike && theirs.1 == topic);
        require(agrees, Invalid::SharedTopic(a.listen, b.listen, name))
    })
}

fn check_listener_tls(tls: &ListenerTls) -> Result<(), Invalid> {
    require(tls.key_password_file.is_none() || tls.key_password_env.is_none(), Invalid::TwoKeyPasswords("tls"))?;
    require(tls.client_crl.is_none() || tls.client_ca.is_some(), Invalid::NoClientCa("client_crl"))?;
    require(tls.client_subjects.is_none() || tls.client_ca.is_some(), Invalid::NoClientCa("client_subjects"))?;
    tls.max_record_size.iter().try_for_each(|size| at_least(MIN_RECORD_SIZE, "tls.max_record_size", *size as u64))?;
    let Some(names) = &tls.node_names else { return Ok(()) };
    require(names.matches('*').count() == 1 && is_host(&names.replace('*', "1")), Invalid::NodeNames(names.clone()))
}

fn check_prefix(prefix: &str) -> Result<(), Invalid> {
    let is_legal = prefix.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte));
    require(is_legal && (1..=MAX_PREFIX_LEN).contains(&prefix.len()), Invalid::Prefix(prefix.into()))?;
    // Kafka's own topics start with this.
    require(!are_nested(prefix, "__"), Invalid::InternalPrefix(prefix.into()))
}

/// Two listeners must not share ports, and two tenants must not share names. Listeners with the same prefix have the same tenant.
fn check_pair(a: &Listener, b: &Listener) -> Result<(), Invalid> {
    require(a != b, Invalid::Duplicate(a.listen))?;
    check_overlap(a, "listener", b.listen)?;
    check_overlap(b, "listener", a.listen)?;
    check_shared_topics(a, b)?;
    let (Some(a), Some(b)) = (&a.prefix, &b.prefix) else { return Ok(()) };
    // Kafka treats dots and underscores in the names of topics as the same.
    let share_names = are_nested(&a.replace('_', "."), &b.replace('_', "."));
    require(a == b || !share_names, Invalid::NestedPrefixes(a.clone(), b.clone()))
}

/// Checks that a listener will not open the port that `key` names.
fn check_overlap(listener: &Listener, key: &'static str, other: SocketAddr) -> Result<(), Invalid> {
    let (listen, last) = (listener.listen, listener.listen.port().saturating_add(listener.node_ports()));
    let is_same_host = listen.ip() == other.ip() || listen.ip().is_unspecified() || other.ip().is_unspecified();
    let overlaps = is_same_host && (listen.port()..=last).contains(&other.port());
    require(!overlaps, Invalid::Overlap { listen, last, key, other })
}

fn are_nested(a: &str, b: &str) -> bool {
    a.starts_with(b) || b.starts_with(a)
}

fn at_least(least: u64, key: &'static str, value: u64) -> Result<(), Invalid> {
    require(value >= least, Invalid::TooSmall { key, least, value })
}

fn require(holds: bool, otherwise: Invalid) -> Result<(), Invalid> {
    if holds { Ok(()) } else { Err(otherwise) }
}
