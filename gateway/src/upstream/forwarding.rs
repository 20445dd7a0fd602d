//! What a spool needs from the cluster: connections for its outbox, and the settings of its topics.

use super::client::{self, BUFFER_LEN, CONFIG, Client};
use super::error::{Cause, Error};
use super::login::{Bearer, Login};
use super::router::Upstream;
use crate::config::Address;
use crate::sync::lock;
use crate::transport::connection::Connection;
use kafka_view::messages::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use kafka_view::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use kafka_view_client::Config;
use kafka_view_client::adapters::TokioNetwork;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;

/// The room for the metadata of one topic with 16,384 partitions. Only the used part is resident.
const RESPONSE_LEN: usize = 2 << 20;

const TOPIC_RESOURCE: i8 = 2;

/// The settings that decide whether a broker takes a record.
const KEYS: [&str; 6] = [
    "cleanup.policy",
    "max.message.bytes",
    "message.timestamp.type",
    "message.timestamp.difference.max.ms",
    "message.timestamp.before.max.ms",
    "message.timestamp.after.max.ms",
];

/// The network of an outbox.
pub type Network = TokioNetwork<Connection>;

/// What the cluster expects of a topic's records.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct TopicFacts {
    pub partitions: i32,
    pub max_message_bytes: i32,
    /// How far a timestamp may be from the broker's clock.
    pub max_ms_before: i64,
    pub max_ms_after: i64,
    pub is_compacted: bool,
    pub has_append_time: bool,
}

/// What one broker has said.
#[derive(Default)]
pub struct Description {
    pub cluster_id: Option<String>,
    pub topics: BTreeMap<String, TopicFacts>,
}

/// The bootstrap list and the credentials for a client of the gateway's own.
pub struct Access {
    bootstrap: String,
    login: Option<(Arc<Login>, String)>,
}

impl TopicFacts {
    /// For a topic whose settings are unknown: Kafka's default size, and no other limit.
    pub const fn assumed(partitions: i32) -> Self {
        let (max_ms_before, max_ms_after) = (i64::MAX, i64::MAX);
        TopicFacts {
            partitions,
            max_message_bytes: 1_048_588,
            max_ms_before,
            max_ms_after,
            is_compacted: false,
            has_append_time: false,
        }
    }

    fn set(&mut self, key: &[u8], value: &str) {
        // Before Kafka 4.0, one key limits both directions.
        let lowest = |limit: i64| value.parse().map_or(limit, |ms: i64| ms.min(limit));
        match key {
            b"cleanup.policy" => self.is_compacted = value.split(',').any(|policy| policy.trim() == "compact"),
            b"max.message.bytes" => self.max_message_bytes = value.parse().unwrap_or(self.max_message_bytes),
            b"message.timestamp.type" => self.has_append_time = value == "LogAppendTime",
            b"message.timestamp.before.max.ms" => self.max_ms_before = lowest(self.max_ms_before),
            b"message.timestamp.after.max.ms" => self.max_ms_after = lowest(self.max_ms_after),
            b"message.timestamp.difference.max.ms" => {
                (self.max_ms_before, self.max_ms_after) = (lowest(self.max_ms_before), lowest(self.max_ms_after));
            }
            _ => {}
        }
    }
}

impl Access {
    pub fn bearer(&self) -> Option<Bearer<'_>> {
        self.login.as_ref().map(|(login, _)| login.bearer(|| login.secret()))
    }

    /// The client logs in by itself, so that it can renew the login between two requests.
    pub fn config<'a>(&'a self, bearer: Option<&'a Bearer<'a>>) -> Config<'a> {
        let mut config = Config::new(&self.bootstrap);
        config.client_id = CONFIG.client_id;
        if let Some(((login, secret), bearer)) = self.login.as_ref().zip(bearer) {
            login.configure(&mut config, secret, bearer);
        }
        config
    }
}

impl Upstream {
    pub fn access(&self) -> Access {
        let bootstrap: Vec<_> = self.dialer.config.bootstrap.iter().map(Address::to_string).collect();
        Access {
            bootstrap: bootstrap.join(","),
            login: self.dialer.login.clone().map(|login| (login.clone(), login.secret())),
        }
    }

    /// Whether a client with the [`access`](Self::access) of one can go on with the other.
    pub fn has_same_access(&self, other: &Upstream) -> bool {
        let (own, other) = (&self.dialer, &other.dialer);
        let has_same_password =
            || own.login.as_ref().zip(other.login.as_ref()).is_none_or(|(a, b)| a.has_same_password(b));
        Arc::ptr_eq(own, other) || own.config == other.config && has_same_password()
    }

    /// A network that connects with the address mapping and the TLS settings of the `newest` configuration.
    pub fn network(newest: impl Fn() -> Upstream + Send + 'static) -> io::Result<Network> {
        TokioNetwork::with_connector(move |host, port| {
            let upstream = newest();
            async move {
                let stagger = lock(&upstream.cluster.failover).stagger();
                upstream.dialer.dial(&Address { host, port }, stagger, &upstream.sockets).await.map_err(|cause| {
                    match cause {
                        Cause::Io(error) => error,
                        // The kind tells the client a certificate that needs an operator from a link that broke.
                        Cause::Tls(ref error) => io::Error::new(error.kind(), cause),
                        cause => io::Error::other(cause),
                    }
                })
            }
        })
    }

    /// Asks any broker about topics. Those that it does not have, or does not show, are left out.
    pub async fn describe(&self, names: &BTreeSet<String>) -> Result<Description, Error> {
        let open = |address: Address| async move { self.attempt(&address, Box::pin(self.open(&address))).await };
        let (address, ready) = self.first(self.candidates(None), open).await?;
        let (mut memory, mut found) = (vec![0; BUFFER_LEN + RESPONSE_LEN], Description::default());
        let mut client = client::new(ready.connection, &CONFIG, &mut memory).map_err(|cause| cause.at(&address))?;
        for name in names {
            let asked = async { Ok(describe(&mut client, name, &mut found.cluster_id).await?) };
            let facts = self.dialer.limit(&address, asked).await?;
            found.topics.extend(facts.map(|facts| (name.clone(), facts)));
        }
        Ok(found)
    }
}

async fn describe(
    client: &mut Client<'_>,
    name: &str,
    cluster_id: &mut Option<String>,
) -> Result<Option<TopicFacts>, kafka_view_client::Error> {
    let metadata = client.call(&MetadataRequest::new(&[MetadataRequestTopic::by_name(name)])).await?;
    *cluster_id = metadata.cluster_id.map(|id| id.to_string());
    let topic = metadata.topics.iter().find(|topic| topic.error_code.is_ok() && topic.name == Some(name.into()));
    let count = topic.and_then(|topic| i32::try_from(topic.partitions.len()).ok()).filter(|count| *count > 0);
    let Some(mut facts) = count.map(TopicFacts::assumed) else { return Ok(None) };

    let keys = KEYS.map(kafka_view::Str::from);
    let resources = [DescribeConfigsResource {
        resource_type: TOPIC_RESOURCE,
        resource_name: name.into(),
        configuration_keys: Some((&keys).into()),
        ..Default::default()
    }];
    let response =
        match client.call(&DescribeConfigsRequest { resources: (&resources).into(), ..Default::default() }).await {
            Err(kafka_view_client::Error::Unsupported(_)) => return Ok(Some(facts)),
            response => response?,
        };
    for result in response.results {
        // Without the permission to see the settings, the partitions still count.
        if result.error_code.is_retriable() {
            return Ok(None);
        }
        for config in result.configs {
            facts.set(config.name.as_bytes(), &config.value.unwrap_or_default().to_string());
        }
    }
    Ok(Some(facts))
}
