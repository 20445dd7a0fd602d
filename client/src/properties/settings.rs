//! [`Properties`], which builds networks and configurations from keys and values.

use super::error::PropertyError;
use super::pairs::{PropertyPair, PropertyPairs};
use super::security::SecuritySettings;
use super::{file, keys, unimplemented};
#[cfg(feature = "tokio")]
use crate::adapters::TokioNetwork;
use crate::adapters::{StdNetwork, Tls, read_file};
use crate::config::Config;
use crate::connection::MAX_IN_FLIGHT;
use crate::consumer::{ConsumerConfig, Reset};
use crate::group::GroupConfig;
use crate::producer::{Acks, Compression, ProducerConfig};
use crate::sasl::TokenSource;
use crate::share::ShareConfig;
use core::fmt;
use std::format;
use std::path::Path;
use std::string::String;
use std::sync::{Arc, OnceLock};
use std::vec::Vec;

const ACKS: [(&str, Acks); 3] = [("all", Acks::All), ("-1", Acks::All), ("1", Acks::Leader)];

const CODECS: &[(&str, Option<Compression>)] = &[
    ("none", None),
    #[cfg(feature = "gzip")]
    ("gzip", Some(Compression::GZIP)),
    #[cfg(feature = "snappy")]
    ("snappy", Some(Compression::SNAPPY)),
    #[cfg(feature = "lz4")]
    ("lz4", Some(Compression::LZ4)),
    #[cfg(any(feature = "zstd", feature = "native"))]
    ("zstd", Some(Compression::ZSTD)),
];

const RESETS: [(&str, Reset); 8] = [
    ("earliest", Reset::Earliest),
    ("smallest", Reset::Earliest),
    ("beginning", Reset::Earliest),
    ("latest", Reset::Latest),
    ("largest", Reset::Latest),
    ("end", Reset::Latest),
    ("none", Reset::Fail),
    ("error", Reset::Fail),
];

/// The settings of a Java or librdkafka client, from a file or from key-value pairs. Pass them to
/// [`Client::from_properties`](crate::Client::from_properties).
///
/// ```
/// use kafka_view_client::{Client, Properties};
///
/// let properties = Properties::new().with("bootstrap.servers", "localhost:9092").with("linger.ms", "20");
/// let client = Client::from_properties(properties)?;
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
///
/// A key that is not given keeps the default of this crate. An [unsupported](Self::unsupported) key is ignored. However, an
/// unsupported setting is an error if it is about security, or if it changes where records go or which records are delivered.
/// `Debug` shows no values.
///
/// Without a `Client`, build both a network and a configuration from the same properties. The network gets the TLS settings, and
/// the configuration gets the SASL settings.
#[derive(Clone, Default)]
pub struct Properties {
    pairs: PropertyPairs,
    tokens: Option<Arc<dyn TokenSource + Send>>,
    /// The security settings are derived from the pairs on first use.
    security: OnceLock<Result<SecuritySettings, PropertyError>>,
}

impl Properties {
    /// Creates an empty set of properties.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Reads a file in UTF-8, or in UTF-16 with a byte order mark. See [`parse`](Self::parse).
    ///
    /// # Errors
    ///
    /// The file cannot be read, a key or a value is in another encoding, or `parse` fails.
    pub fn from_file(path: impl AsRef<Path>) -> Result<Self, PropertyError> {
        let path = path.as_ref();
        let bytes = read_file(path).map_err(PropertyError::without_key)?;
        let pairs = file::parse_bytes(&bytes);
        pairs.map(Self::from_iter).map_err(|error| PropertyError::without_key(format!("{}: {error}", path.display())))
    }

    /// Parses text in Java's properties format. In the values of librdkafka's keys for credentials and paths, a backslash is an
    /// ordinary character.
    ///
    /// `#` after a value starts a comment, except in names, paths, credentials and PEM text.
    ///
    /// # Errors
    ///
    /// A line is neither a property nor a comment.
    pub fn parse(text: &str) -> Result<Self, PropertyError> {
        file::parse(text).map(Self::from_iter)
    }

    /// Sets a property. This replaces any earlier value, whether it was given under Java's or librdkafka's name for the setting.
    #[must_use]
    pub fn with(mut self, key: impl AsRef<str>, value: impl AsRef<str>) -> Self {
        self.pairs.remove(key.as_ref());
        self.pairs.push(key.as_ref(), value.as_ref());
        Properties { security: OnceLock::new(), ..self }
    }

    /// Removes a property, under all of its names.
    #[must_use]
    pub fn without(mut self, key: impl AsRef<str>) -> Self {
        self.pairs.remove(key.as_ref());
        Properties { security: OnceLock::new(), ..self }
    }

    /// Supplies the tokens for `sasl.mechanism=OAUTHBEARER`.
    #[must_use]
    pub fn with_token_source(self, tokens: impl TokenSource + Send + 'static) -> Self {
        Properties { tokens: Some(Arc::new(tokens)), ..self }
    }

    /// Returns the last value that was given under exactly this name. Use it to read your application's own keys.
    #[must_use]
    pub fn get(&self, key: &str) -> Option<&str> {
        self.pairs.iter_with_comments().filter(|pair| pair.name == key).last().map(|pair| pair.value)
    }

    /// The given keys that no client of this crate supports. With the feature `log`, the first use of the properties also logs a
    /// warning for each. The log and `Debug` leave out a key without a value, because it may be a pasted secret.
    pub fn unsupported(&self) -> impl Iterator<Item = &str> {
        self.pairs.iter().map(|pair| pair.name).filter(|name| keys::find(name).is_none())
    }

    /// The unsupported keys that are safe to print.
    pub(crate) fn printable_unsupported(&self) -> impl Iterator<Item = &str> {
        self.pairs.printable_names().filter(|name| keys::find(name).is_none())
    }

    /// A message for each supported key whose value seems to end in a comment. With the feature `log`, the first use of
    /// the properties also logs them.
    pub fn warnings(&self) -> impl Iterator<Item = String> {
        self.pairs.iter_with_comments().filter_map(|pair| Some(format!("{}: {}", pair.name, pair.comment_warning()?)))
    }

    fn security(&self) -> Result<&SecuritySettings, PropertyError> {
        let security = self.security.get_or_init(|| {
            let security = SecuritySettings::new(&self.pairs)?;
            #[cfg(feature = "log")]
            for name in self.printable_unsupported() {
                log::warn!("the property {name:?} is not supported, and is ignored");
            }
            #[cfg(feature = "log")]
            for warning in self.warnings() {
                log::warn!("{warning}");
            }
            Ok(security)
        });
        security.as_ref().map_err(Clone::clone)
    }
}

/// Networks.
impl Properties {
    /// The TLS settings, or `None` if the security protocol does not use TLS. Each call reads the certificates and the key.
    ///
    /// # Errors
    ///
    /// The servers are missing or invalid, a security setting is unsupported or contradicts another, or a file is unusable.
    pub fn tls(&self) -> Result<Option<Tls>, PropertyError> {
        self.security()?.load_tls(&self.pairs)
    }

    /// A network for blocking clients, with TLS if the security protocol uses it.
    ///
    /// # Errors
    ///
    /// The errors of [`tls`](Self::tls) and [`StdNetwork::new`].
    pub fn std_network(&self) -> Result<StdNetwork, PropertyError> {
        Ok(StdNetwork::new().map_err(PropertyError::without_key)?.with_tls(self.tls()?))
    }

    /// A network for async clients, with TLS if the security protocol uses it.
    ///
    /// # Errors
    ///
    /// The errors of [`tls`](Self::tls) and [`TokioNetwork::new`].
    #[cfg(feature = "tokio")]
    pub fn tokio_network(&self) -> Result<TokioNetwork, PropertyError> {
        Ok(TokioNetwork::new().map_err(PropertyError::without_key)?.with_tls(self.tls()?))
    }
}

/// Configurations. Each method ignores the keys that apply only to other kinds of client.
impl Properties {
    /// The configuration that all clients share.
    ///
    /// # Errors
    ///
    /// The servers are missing, a value is invalid, or a security setting is unsupported or contradicts another.
    pub fn client(&self) -> Result<Config<'_>, PropertyError> {
        let security = self.security()?;
        let pairs = &self.pairs;
        unimplemented::refuse_for_any_client(pairs)?;
        let mut config = Config::new(&security.servers);
        let or_never = |pair: PropertyPair<'_>| Ok(pair.parse_optional_time_limit()?.unwrap_or(u32::MAX));
        config.sasl = security.sasl(self.tokens.as_ref().map(|tokens| tokens as _))?;
        config.allows_plaintext_secrets = security.has_plaintext_login();
        pairs.parse_into(keys::CLIENT_ID, &mut config.client_id, |pair| Ok(pair.value))?;
        pairs.validate_if_set(keys::DNS_LOOKUP, |pair| pair.parse_one_of(&[("use_all_dns_ips", ())]))?;
        pairs.parse_into(keys::CONNECT_TIMEOUT, &mut config.connect_timeout_ms, PropertyPair::parse_positive_u32)?;
        pairs.parse_into(keys::REQUEST_TIMEOUT, &mut config.request_timeout_ms, PropertyPair::parse_positive_u32)?;
        pairs.parse_into(keys::MAX_IDLE, &mut config.max_idle_ms, or_never)?;
        pairs.parse_into(keys::MAX_IDLE, &mut config.max_idle_with_keepalive_ms, or_never)?;
        pairs.parse_into(keys::BACKOFF, &mut config.backoff_ms, PropertyPair::parse_u32)?;
        pairs.parse_into(keys::MAX_BACKOFF, &mut config.max_backoff_ms, PropertyPair::parse_u32)?;
        pairs.parse_into(keys::METADATA_MAX_AGE, &mut config.metadata_max_age_ms, |pair| match pair.value {
            "-1" => Ok(u32::MAX),
            _ => pair.parse_positive_u32(),
        })?;
        pairs.parse_into(keys::METADATA_MAX_IDLE, &mut config.metadata_max_idle_ms, or_never)?;
        pairs.parse_into(keys::CREATE_TOPICS, &mut config.create_topics, PropertyPair::parse_bool)?;
        Ok(config)
    }

    /// The configuration of a producer. As in Java, `acks=1` turns idempotence off, unless `enable.idempotence` is given. Asking
    /// for both `acks=1` and idempotence is an error.
    ///
    /// # Errors
    ///
    /// The errors of [`client`](Self::client), the codec's feature is off, or the properties ask for transactions or for
    /// another partitioner.
    pub fn producer(&self) -> Result<ProducerConfig<'_>, PropertyError> {
        let mut config = ProducerConfig { client: self.client()?, ..ProducerConfig::new("") };
        let pairs = &self.pairs;
        unimplemented::refuse_for_producer(pairs)?;
        pairs.parse_into(keys::ACKS, &mut config.acks, |pair| pair.parse_one_of(&ACKS))?;
        config.idempotent = config.acks == Acks::All;
        pairs.parse_into(keys::IDEMPOTENCE, &mut config.idempotent, |pair| match pair.parse_bool()? {
            true if config.acks != Acks::All => Err(pair.error("needs acks=all")),
            is_idempotent => Ok(is_idempotent),
        })?;
        // librdkafka allows fractions of a millisecond, which are rounded down here.
        pairs.parse_into(keys::LINGER, &mut config.linger_ms, |pair| {
            let whole = pair.value.split_once('.').filter(|(_, rest)| rest.bytes().all(|byte| byte.is_ascii_digit()));
            PropertyPair { value: whole.map_or(pair.value, |(whole, _)| whole), ..pair }.parse_u32()
        })?;
        pairs.parse_into(keys::BATCH_SIZE, &mut config.batch_size, |pair| Ok(pair.parse_u32()? as usize))?;
        pairs.parse_into(keys::MAX_REQUEST_SIZE, &mut config.max_request_size, |pair| {
            Ok(Some(pair.parse_positive_u32()? as usize))
        })?;
        pairs.parse_into(keys::MAX_IN_FLIGHT, &mut config.max_in_flight, |pair| {
            Ok(MAX_IN_FLIGHT.min(pair.parse_positive_u32()? as usize))
        })?;
        pairs.parse_into(keys::COMPRESSION, &mut config.compression, |pair| {
            pair.parse_one_of(CODECS)
                .map_err(|_| pair.error("must be none, or gzip, snappy, lz4 or zstd with its Cargo feature"))
        })?;
        pairs.parse_into(
            keys::DELIVERY_TIMEOUT,
            &mut config.delivery_timeout_ms,
            PropertyPair::parse_optional_time_limit,
        )?;
        pairs.parse_into(keys::PRODUCER_EXPIRY, &mut config.producer_expiry_ms, PropertyPair::parse_positive_u32)?;
        Ok(config)
    }

    /// The configuration of a partition consumer.
    ///
    /// # Errors
    ///
    /// The errors of [`client`](Self::client), or the properties ask for automatic commits.
    pub fn consumer(&self) -> Result<ConsumerConfig<'_>, PropertyError> {
        self.pairs.validate_if_set(keys::AUTO_COMMIT, |pair| match pair.parse_bool()? {
            true => Err(pair.error("only a group consumer commits automatically")),
            false => Ok(()),
        })?;
        self.common_consumer_config()
    }

    /// The configuration that a partition consumer and a group consumer share.
    fn common_consumer_config(&self) -> Result<ConsumerConfig<'_>, PropertyError> {
        let mut config = ConsumerConfig { client: self.client()?, ..ConsumerConfig::new("") };
        let pairs = &self.pairs;
        unimplemented::refuse_for_consumer(pairs)?;
        config.group = pairs.get(keys::GROUP).map(|pair| pair.value);
        pairs.parse_into(keys::RESET, &mut config.reset, |pair| pair.parse_one_of(&RESETS))?;
        pairs.parse_into(keys::ISOLATION, &mut config.read_committed, |pair| {
            pair.parse_one_of(&[("read_committed", true), ("read_uncommitted", false)])
        })?;
        pairs.parse_into(keys::FETCH_WAIT, &mut config.max_wait_ms, PropertyPair::parse_u32)?;
        pairs.parse_into(keys::FETCH_MIN_BYTES, &mut config.min_bytes, PropertyPair::parse_u32)?;
        pairs.parse_into(keys::FETCH_MAX_BYTES, &mut config.max_bytes, PropertyPair::parse_u32)?;
        pairs.parse_into(keys::PARTITION_BYTES, &mut config.max_partition_bytes, |pair| pair.parse_u32().map(Some))?;
        Ok(config)
    }

    /// The configuration of a member of the consumer group `group.id`.
    ///
    /// # Errors
    ///
    /// The errors of [`client`](Self::client), the group is missing, or the properties ask for the classic protocol.
    pub fn group<'a>(&'a self, topics: &'a [&'a str]) -> Result<GroupConfig<'a>, PropertyError> {
        self.common_consumer_config()?;
        self.named_group(self.pairs.require(keys::GROUP)?.value, topics)
    }

    /// Like [`group`](Self::group), for a group that replaces `group.id`.
    pub(crate) fn named_group<'a>(
        &'a self,
        group: &'a str,
        topics: &'a [&'a str],
    ) -> Result<GroupConfig<'a>, PropertyError> {
        let mut consumer = self.common_consumer_config()?;
        let pairs = &self.pairs;
        let mut config = GroupConfig::new("", group, topics);
        consumer.group = Some(group);
        consumer.client.request_buffer_len = config.consumer.client.request_buffer_len;
        config.consumer = consumer;
        pairs.validate_if_set(keys::GROUP_PROTOCOL, |pair| pair.parse_one_of(&[("consumer", ())]))?;
        config.assignor = pairs.get(keys::ASSIGNOR).map(|pair| pair.value);
        let auto_commit = pairs.get(keys::AUTO_COMMIT).map(PropertyPair::parse_bool).transpose()?;
        if auto_commit == Some(false) {
            pairs.validate_if_set(keys::AUTO_COMMIT_INTERVAL, |pair| pair.parse_u32().map(drop))?;
            config.auto_commit_ms = None;
        } else {
            // An interval of 0 is refused, because it means "always commit" in Java, and "never commit" in librdkafka.
            pairs.parse_into(keys::AUTO_COMMIT_INTERVAL, &mut config.auto_commit_ms, |pair| {
                pair.parse_positive_u32().map(Some)
            })?;
        }
        unimplemented::refuse_for_group(pairs, &config)?;
        Ok(config)
    }

    /// The configuration of a member of the share group `group.id`.
    ///
    /// # Errors
    ///
    /// The errors of [`client`](Self::client), `group.id` is missing, or the properties contain a setting that must be configured
    /// on the share group itself, such as `auto.offset.reset`.
    pub fn share<'a>(&'a self, topics: &'a [&'a str]) -> Result<ShareConfig<'a>, PropertyError> {
        self.client()?;
        self.named_share(self.pairs.require(keys::GROUP)?.value, topics)
    }

    /// Like [`share`](Self::share), for a group that replaces `group.id`.
    pub(crate) fn named_share<'a>(
        &'a self,
        group: &'a str,
        topics: &'a [&'a str],
    ) -> Result<ShareConfig<'a>, PropertyError> {
        let client = self.client()?;
        let pairs = &self.pairs;
        let mut config = ShareConfig { client, ..ShareConfig::new("", group, topics) };
        for key in [keys::RESET, keys::ISOLATION] {
            pairs.validate_if_set(key, |pair| {
                Err(pair.error(format!("set share.{} on the group instead", pair.name.trim_start_matches("topic."))))
            })?;
        }
        pairs.parse_into(keys::SKIP_START_CHECK, &mut config.skip_start_offset_check, PropertyPair::parse_bool)?;
        pairs.parse_into(keys::RELEASE_PAUSE, &mut config.release_pause_ms, PropertyPair::parse_u32)?;
        pairs.parse_into(keys::MAX_RECORDS, &mut config.max_records, PropertyPair::parse_positive_u32)?;
        pairs.parse_into(keys::FETCH_WAIT, &mut config.max_wait_ms, PropertyPair::parse_u32)?;
        pairs.parse_into(keys::FETCH_MAX_BYTES, &mut config.max_bytes, PropertyPair::parse_u32)?;
        Ok(config)
    }
}

/// Treats the pairs like the lines of a file. The last value of a key counts, but a security setting must not have two different
/// values.
impl<K: AsRef<str>, V: AsRef<str>> FromIterator<(K, V)> for Properties {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(pairs: I) -> Self {
        let mut properties = Self::new();
        for (key, value) in pairs {
            properties.pairs.push(key.as_ref(), value.as_ref());
        }
        properties
    }
}

impl fmt::Debug for Properties {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Properties").field(&Vec::from_iter(self.pairs.printable_names())).finish()
    }
}
