//! Copies what a client and its network know about an error, before later attempts overwrite it.

use super::kind::ErrorKind;
use crate::adapters::NetworkDiagnostics;
use crate::address::Address;
use crate::cluster::{BlamedPeer, Brokers, ClusterClient};
use crate::connection::LoginFailure;
use crate::consumer::ConsumeError;
use crate::error::{Error, NetworkError};
use crate::producer::{FailureContext, GiveUpReason};
use kafka_view::{ApiKey, Str};
use std::format;
use std::path::PathBuf;
use std::string::{String, ToString};
use std::sync::Arc;

/// The circumstances of an error. The default knows nothing.
#[derive(Clone, Debug, Default)]
pub(in crate::owned) struct ErrorFacts {
    pub peer: Option<ErrorPeer>,
    /// Why the peer's connection has failed. It can say more than the error, which may be a mere timeout.
    pub connection_error: Option<Error>,
    /// What the peer seems to expect: TLS or SASL.
    pub hint: Option<LoginFailure<'static>>,
    /// The SASL mechanisms that the broker offers, as a part of a sentence.
    pub offered_mechanisms: Option<String>,
    pub broker_message: Option<String>,
    pub topic: Option<String>,
    /// Whether the topic exists. If its metadata still has an error, the error is about one partition.
    pub topic_exists: bool,
    /// Whether the error also counts later failures in other topics.
    pub has_other_topics: bool,
    pub give_up_reason: Option<GiveUpReason>,
    pub resend_method: ResendMethod,
    /// Whether the client knows more than one broker.
    pub has_several_brokers: bool,
    /// Whether the application has stopped calling a member of a group.
    pub is_member_blocked: bool,
    /// The bootstrap list and the group of a share consumer, for the command that configures the group.
    pub share_group: Option<(String, String)>,
    pub has_tls: bool,
    pub has_connector: bool,
    /// Whether `source` explains a failure of TLS, with its own remedy.
    pub is_tls_failure: bool,
    /// The file of an outbox or of properties.
    pub path: Option<PathBuf>,
    /// The file to which an outbox moves refused records.
    pub refused_file: Option<PathBuf>,
    /// Why a record could not be written to that file.
    pub refused_file_failure: Option<String>,
    /// The error of the socket, the file, the properties or the job.
    pub source: Option<Arc<dyn core::error::Error + Send + Sync>>,
    /// The properties that no client supports, if one of them may be a misspelling that has caused the error.
    pub unknown_keys: Option<String>,
}

/// How the application can repeat records that its kind of client has given up.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::owned) enum ResendMethod {
    /// It calls `send` again, as with a `SharedProducer`.
    #[default]
    Send,
    /// Only a `Producer` can have a delivery handler.
    Handler,
    /// A new `Pipeline` receives the uncommitted inputs again.
    NewPipeline,
}

/// The broker or the bootstrap server that an error is about.
#[derive(Clone, Debug)]
pub(in crate::owned) struct ErrorPeer {
    /// Such as `broker 2 at kafka-2:9092`.
    pub name: String,
    pub broker_id: Option<i32>,
    pub address: String,
}

impl ErrorFacts {
    /// Collects the facts about an error that `client` has just returned. `destination` is the topic and the partition of the
    /// record that the error is about, if any.
    pub fn collect<'m>(
        kind: ErrorKind,
        destination: Option<(&str, Option<i32>)>,
        client: &impl ClusterClient<'m>,
        network: &NetworkDiagnostics<'_>,
    ) -> Self {
        let brokers = client.as_brokers();
        let destination = destination.or_else(|| {
            let blocked = client.blocked_partition().filter(|blocked| Some(blocked.error) == kind.reason())?;
            Some((blocked.topic, Some(blocked.index)))
        });
        let topic = destination.map(|(topic, _)| topic).or_else(|| topic_at_fault(kind, client));
        let mut facts = ErrorFacts { topic: topic.map(String::from), has_tls: network.has_tls, ..Self::default() };
        facts.has_connector = network.has_connector;
        facts.has_several_brokers = brokers.known_broker_count() > 1;
        let Some(reason) = kind.reason() else { return facts };
        let slot = topic.and_then(|topic| brokers.topics.find_by_name(topic.as_bytes()));
        facts.topic_exists =
            slot.is_some_and(|slot| brokers.topics.error(slot).is_none() && brokers.topics.partition_count(slot) > 0);

        let leader = destination.and_then(|(topic, partition)| brokers.blame_leader(topic, partition?));
        match reason {
            Error::Broker(ApiKey::PRODUCE, _) => {
                facts.peer = leader.as_ref().map(ErrorPeer::new);
                facts.broker_message = client.broker_message().map(to_text);
            }
            Error::Broker(ApiKey::CONSUMER_GROUP_HEARTBEAT | ApiKey::SHARE_GROUP_HEARTBEAT, _) => {
                facts.broker_message = client.broker_message().map(to_text);
            }
            _ => {
                // The client's latest error may come from another broker than the one that holds up the record.
                let is_outage = matches!(reason, Error::Network(_) | Error::TimedOut);
                let leader = leader
                    .filter(|leader| reason == Error::TimedOut || (is_outage && leader.connection_error.is_some()));
                if let Some(peer) = leader.or_else(|| brokers.blame_connection(reason)) {
                    facts.add_connection_failure(&peer, brokers, network);
                }
            }
        }
        facts
    }

    /// Collects the facts about records that a producer has given up.
    pub fn of_delivery<'m>(
        kind: ErrorKind,
        context: &FailureContext,
        client: &impl ClusterClient<'m>,
        network: &NetworkDiagnostics<'_>,
    ) -> Self {
        let facts = Self::collect(kind, Some((&context.topic, context.partition)), client, network);
        ErrorFacts { give_up_reason: context.give_up_reason, has_other_topics: context.has_other_topics, ..facts }
    }

    /// The facts about a bootstrap server to which the client has not connected.
    pub fn of_bootstrap_server(address: Address<'_>) -> Self {
        let peer =
            ErrorPeer { name: format!("bootstrap server {address}"), broker_id: None, address: address.to_string() };
        ErrorFacts { peer: Some(peer), ..Self::default() }
    }

    /// Whether records have reached their delivery timeout although no connection to their leader has failed.
    pub fn has_expired_without_outage(&self) -> bool {
        self.give_up_reason == Some(GiveUpReason::DeliveryTimeout) && self.connection_error.is_none()
    }

    fn add_connection_failure(
        &mut self,
        peer: &BlamedPeer<'_>,
        brokers: &Brokers<'_>,
        network: &NetworkDiagnostics<'_>,
    ) {
        self.peer = Some(ErrorPeer::new(peer));
        self.connection_error = peer.connection_error;
        self.hint = peer.hint;
        let Some(error) = peer.connection_error else { return };
        if let Error::Network(reported) = error {
            let source = network.socket_error(&peer.address.to_string(), reported);
            // Once the peer has answered over TLS, a cut handshake is no reason to turn TLS off.
            let is_outage = reported == NetworkError::Closed && peer.has_answered;
            self.is_tls_failure = !is_outage && source.as_deref().is_some_and(NetworkDiagnostics::is_tls_failure);
            self.source = source.map(|source| source as _);
        }
        match brokers.login_failure_for(error) {
            Some(LoginFailure::Rejected(message)) => self.broker_message = message.map(to_text),
            Some(offer @ LoginFailure::Mechanisms(_)) => self.offered_mechanisms = Some(offer.to_string()),
            _ => {}
        }
    }
}

impl ErrorPeer {
    fn new(peer: &BlamedPeer<'_>) -> Self {
        ErrorPeer { name: peer.name.to_string(), broker_id: peer.broker_id, address: peer.address.to_string() }
    }
}

/// The topic that a consumer's error names, or whose metadata has the error.
fn topic_at_fault<'a, 'm: 'a>(kind: ErrorKind, client: &'a impl ClusterClient<'m>) -> Option<&'a str> {
    use ConsumeError::{BadResponse, NoOffset, OutOfRange, Partition, Truncated, Unreadable};
    let topics = &client.as_brokers().topics;
    if let ErrorKind::Consume(
        Partition { topic, .. }
        | Unreadable { topic, .. }
        | BadResponse { topic, .. }
        | OutOfRange { topic, .. }
        | Truncated { topic, .. }
        | NoOffset { topic, .. },
    ) = kind
    {
        return Some(topic.full_name(topics));
    }
    let reason = kind.reason().filter(|reason| matches!(reason, Error::Broker(ApiKey::METADATA, _)))?;
    let in_use = || topics.slots().filter(|topic| !topics.is_retired(*topic) && client.needs_topic(*topic));
    // A consumer clears a topic's error when it reports the error. The topic is then left without partitions.
    let cleared = || in_use().find(|topic| topics.error(*topic).is_none() && topics.partition_count(*topic) == 0);
    let topic = in_use().find(|topic| topics.error(*topic) == Some(reason)).or_else(cleared)?;
    Some(topics.name(topic))
}

fn to_text(message: Str<'_>) -> String {
    String::from_utf8_lossy(message.as_bytes()).into_owned()
}
