//! The settings of a [`Client`](super::Client), and the configurations and networks that follow from them.
//!
//! A configuration starts from the defaults or the properties. The builder's plain settings come next, and its closures last.

use super::error::{ClientError, ErrorFacts};
use super::runtime::Std;
#[cfg(feature = "tokio")]
use super::runtime::{Tokio, TokioConnector};
#[cfg(feature = "rustls")]
use crate::adapters::Tls;
use crate::adapters::{Reach, StdConnector, ThreadedNetwork};
use crate::address::Address;
use crate::cluster::{ClusterClient, is_legal_topic_name};
use crate::config::Config;
use crate::consumer::ConsumerConfig;
use crate::error::{Error, Invalid, NetworkError};
use crate::group::GroupConfig;
#[cfg(all(feature = "file", unix))]
use crate::outbox::{OutboxConfig, StoredRecord};
use crate::producer::ProducerConfig;
#[cfg(feature = "properties")]
use crate::properties::Properties;
use crate::sasl::OwnedSasl;
use crate::share::ShareConfig;
use std::io;
use std::string::String;
use std::sync::Arc;
use std::vec::Vec;

/// Enough for the largest batch that a broker accepts by default.
const DEFAULT_MEMORY_LEN: usize = 4 << 20;

const DEFAULT_MEMORY_LIMIT: usize = 128 << 20;

const DEFAULT_GRACE_PERIOD_MS: u32 = 3000;

#[cfg(all(feature = "file", unix))]
const DEFAULT_OUTBOX_LEN: u64 = 64 << 20;

/// The closures that change one kind of configuration, in the order in which they were added.
type ConfigEdits<F> = Vec<Arc<F>>;

#[cfg(all(feature = "file", unix))]
pub(super) type RefusalHandler = Arc<dyn Fn(&StoredRecord<'_>, Error) + Send + Sync>;

#[derive(Clone)]
pub(super) struct ClientSettings {
    pub base: BaseSettings,
    pub client_id: Option<String>,
    /// The login, or the reason why its credentials could not be copied.
    pub sasl: Option<Result<Arc<OwnedSasl>, Invalid>>,
    #[cfg(feature = "rustls")]
    pub tls: Option<Tls>,
    pub std_connector: Option<StdConnector>,
    #[cfg(feature = "tokio")]
    pub tokio_connector: Option<TokioConnector>,
    pub offset_group: Option<String>,
    pub memory_len: usize,
    pub memory_limit: usize,
    pub grace_period_ms: u32,
    pub is_lazy: bool,
    pub common_edits: ConfigEdits<dyn Fn(&mut Config<'_>) + Send + Sync>,
    pub producer_edits: ConfigEdits<dyn Fn(&mut ProducerConfig<'_>) + Send + Sync>,
    pub consumer_edits: ConfigEdits<dyn Fn(&mut ConsumerConfig<'_>) + Send + Sync>,
    pub group_edits: ConfigEdits<dyn Fn(&mut GroupConfig<'_>) + Send + Sync>,
    pub share_edits: ConfigEdits<dyn Fn(&mut ShareConfig<'_>) + Send + Sync>,
    #[cfg(all(feature = "file", unix))]
    pub outbox_edits: ConfigEdits<dyn Fn(&mut OutboxConfig<'_>) + Send + Sync>,
    #[cfg(all(feature = "file", unix))]
    pub outbox_len: u64,
    #[cfg(all(feature = "file", unix))]
    pub on_refusal: Option<RefusalHandler>,
}

/// What every configuration starts from.
#[derive(Clone, Debug)]
pub(super) enum BaseSettings {
    /// The defaults, with this bootstrap list.
    Bootstrap(String),
    #[cfg(feature = "properties")]
    Properties(Arc<Properties>),
}

impl ClientSettings {
    pub fn new(base: BaseSettings) -> Self {
        ClientSettings {
            base,
            client_id: None,
            sasl: None,
            #[cfg(feature = "rustls")]
            tls: None,
            std_connector: None,
            #[cfg(feature = "tokio")]
            tokio_connector: None,
            offset_group: None,
            memory_len: DEFAULT_MEMORY_LEN,
            memory_limit: DEFAULT_MEMORY_LIMIT,
            grace_period_ms: DEFAULT_GRACE_PERIOD_MS,
            is_lazy: false,
            common_edits: Vec::new(),
            producer_edits: Vec::new(),
            consumer_edits: Vec::new(),
            group_edits: Vec::new(),
            share_edits: Vec::new(),
            #[cfg(all(feature = "file", unix))]
            outbox_edits: Vec::new(),
            #[cfg(all(feature = "file", unix))]
            outbox_len: DEFAULT_OUTBOX_LEN,
            #[cfg(all(feature = "file", unix))]
            on_refusal: None,
        }
    }

    pub fn std_network(&self, config: &Config<'_>) -> Result<Std, ClientError> {
        self.check_std_connection(config)?;
        Ok(Std(self.unchecked_std_network()?))
    }

    pub fn check_std_connection(&self, config: &Config<'_>) -> Result<(), ClientError> {
        let remedy = "an outbox needs a blocking connector, set before `Client::tokio`";
        self.check_connection(config, self.std_connector.is_some(), remedy)
    }

    /// For a caller that creates its configuration later, and then calls `check_std_connection`.
    pub fn unchecked_std_network(&self) -> io::Result<ThreadedNetwork> {
        let network = ThreadedNetwork::new(self.std_connector.clone())?;
        #[cfg(feature = "rustls")]
        let network = network.with_tls(self.tls.clone());
        Ok(network)
    }

    #[cfg(feature = "tokio")]
    pub fn tokio_network(&self, config: &Config<'_>) -> Result<Tokio, ClientError> {
        let remedy = "an async client needs an async connector, set after `Client::tokio`";
        self.check_connection(config, self.tokio_connector.is_some(), remedy)?;
        let network = Tokio::new_network(self.tokio_connector.clone())?;
        #[cfg(feature = "rustls")]
        let network = network.with_tls(self.tls.clone());
        Ok(Tokio(network))
    }

    /// Fails if a network would bypass the connector, or would refuse to connect to a bootstrap server. So an outbox or a lazy client
    /// shows the mistake at its start too.
    fn check_connection(&self, config: &Config<'_>, uses_connector: bool, remedy: &str) -> Result<(), ClientError> {
        if self.has_connector() && !uses_connector {
            return Err(io::Error::new(io::ErrorKind::InvalidInput, remedy).into());
        }
        let reach = Reach::of(config, self.has_tls());
        // Through a connector, even a loopback address can lead anywhere.
        let is_within_reach = |host| if uses_connector { reach == Reach::Anywhere } else { reach.includes_host(host) };
        match Address::parse_list(config.bootstrap).flatten().find(|server| !is_within_reach(server.host)) {
            Some(server) => {
                let facts = ErrorFacts::of_bootstrap_server(server);
                Err(ClientError::new(Error::from(NetworkError::PlaintextLogin).into(), facts))
            }
            None => Ok(()),
        }
    }

    fn has_connector(&self) -> bool {
        #[cfg(feature = "tokio")]
        if self.tokio_connector.is_some() {
            return true;
        }
        self.std_connector.is_some()
    }

    fn has_tls(&self) -> bool {
        #[cfg(feature = "rustls")]
        return self.tls.is_some();
        #[cfg(not(feature = "rustls"))]
        false
    }

    /// Gives a new sans-IO client the settings that are not part of its configuration.
    pub fn apply_to<'m>(&self, client: &mut impl ClusterClient<'m>) {
        client.as_brokers_mut().context.set_grace_period_ms(self.grace_period_ms);
    }

    pub fn producer_config(&self) -> Result<ProducerConfig<'_>, ClientError> {
        let mut config = match &self.base {
            BaseSettings::Bootstrap(bootstrap) => ProducerConfig::new(bootstrap),
            #[cfg(feature = "properties")]
            BaseSettings::Properties(properties) => properties.producer()?,
        };
        self.edit_common_config(&mut config.client)?;
        for edit in &self.producer_edits {
            edit(&mut config);
        }
        Ok(config)
    }

    /// The producer's delivery timeout is left out, because an outbox keeps its records through any outage.
    #[cfg(all(feature = "file", unix))]
    pub fn outbox_config(&self) -> Result<OutboxConfig<'_>, ClientError> {
        let producer = ProducerConfig { delivery_timeout_ms: None, ..self.producer_config()? };
        let mut config = OutboxConfig { producer, ..OutboxConfig::new("") };
        for edit in &self.outbox_edits {
            edit(&mut config);
        }
        Ok(config)
    }

    pub fn consumer_config(&self) -> Result<ConsumerConfig<'_>, ClientError> {
        let mut config = match &self.base {
            BaseSettings::Bootstrap(bootstrap) => ConsumerConfig::new(bootstrap),
            #[cfg(feature = "properties")]
            BaseSettings::Properties(properties) => properties.consumer()?,
        };
        config.group = self.offset_group.as_deref().or(config.group);
        self.edit_consumer_config(&mut config)?;
        Ok(config)
    }

    pub fn group_config<'a>(&'a self, group: &'a str, topics: &'a [&'a str]) -> Result<GroupConfig<'a>, ClientError> {
        check_topic_names(topics)?;
        let mut config = match &self.base {
            BaseSettings::Bootstrap(bootstrap) => GroupConfig::new(bootstrap, group, topics),
            #[cfg(feature = "properties")]
            BaseSettings::Properties(properties) => properties.named_group(group, topics)?,
        };
        self.edit_consumer_config(&mut config.consumer)?;
        for edit in &self.group_edits {
            edit(&mut config);
        }
        Ok(config)
    }

    pub fn share_config<'a>(&'a self, group: &'a str, topics: &'a [&'a str]) -> Result<ShareConfig<'a>, ClientError> {
        check_topic_names(topics)?;
        let mut config = match &self.base {
            BaseSettings::Bootstrap(bootstrap) => ShareConfig::new(bootstrap, group, topics),
            #[cfg(feature = "properties")]
            BaseSettings::Properties(properties) => properties.named_share(group, topics)?,
        };
        self.edit_common_config(&mut config.client)?;
        for edit in &self.share_edits {
            edit(&mut config);
        }
        Ok(config)
    }

    fn edit_consumer_config<'a>(&'a self, config: &mut ConsumerConfig<'a>) -> Result<(), Error> {
        self.edit_common_config(&mut config.client)?;
        for edit in &self.consumer_edits {
            edit(config);
        }
        Ok(())
    }

    fn edit_common_config<'a>(&'a self, config: &mut Config<'a>) -> Result<(), Error> {
        config.memory_limit = self.memory_limit;
        if let Some(client_id) = &self.client_id {
            config.client_id = client_id;
        }
        match &self.sasl {
            Some(Ok(sasl)) => config.sasl = Some(sasl.as_sasl()),
            Some(Err(invalid)) => return Err((*invalid).into()),
            None => {}
        }
        for edit in &self.common_edits {
            edit(config);
        }
        Ok(())
    }
}

/// Fails with the first invalid name. A consumer would refuse that name too, but its error cannot hold a text.
fn check_topic_names(topics: &[&str]) -> Result<(), ClientError> {
    let Some(name) = topics.iter().find(|name| !is_legal_topic_name(name)) else { return Ok(()) };
    let facts = ErrorFacts { topic: Some(String::from(*name)), ..ErrorFacts::default() };
    Err(ClientError::new(Error::from(Invalid::TopicName).into(), facts))
}
