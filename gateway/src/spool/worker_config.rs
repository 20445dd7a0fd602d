//! The settings that the registry sends to a topic's worker, whenever the configuration or the cluster changes.

use super::folder::TopicFolder;
use crate::config::{Compression, SpoolTopic};
use crate::upstream::{TopicFacts, Upstream};
use kafka_view::compression::Codec;
use std::time::Duration;

/// What the configuration and the cluster say about a topic.
#[derive(Clone)]
pub struct WorkerConfig {
    /// The folder under its configured path. A reload can give the same folder another path.
    pub folder: TopicFolder,
    pub upstream: Upstream,
    pub forwarding: ForwardingSettings,
    pub role: TopicRole,
    /// The topic's partition count and settings, once the cluster has described it.
    pub facts: Option<TopicFacts>,
    /// The ID of the cluster that answered most recently.
    pub found_cluster_id: Option<String>,
}

/// The settings that an outbox is opened with.
#[derive(Clone, PartialEq)]
pub struct ForwardingSettings {
    pub compress: Option<Compression>,
    pub cluster_id: Option<String>,
    pub producer_expiry_seconds: Option<u64>,
}

/// Whether a topic accepts records, only drains, or shuts down.
#[derive(Clone, Copy, PartialEq)]
pub enum TopicRole {
    /// A listener has the topic, with these settings.
    Configured(SpoolTopic),
    /// No listener has the topic any more, and its backlog drains.
    Retired,
    /// The gateway is shutting down.
    Stopping,
}

impl ForwardingSettings {
    /// The codec to forward with, given the codec that the topic's producers use.
    pub fn effective_codec(&self, producer_codec: Codec) -> Codec {
        self.compress.map_or(producer_codec, Compression::codec)
    }
}

impl TopicRole {
    pub fn repartitions(self) -> bool {
        matches!(self, TopicRole::Configured(SpoolTopic { repartition: true, .. }))
    }

    pub fn linger(self) -> Duration {
        match self {
            TopicRole::Configured(settings) => Duration::from_secs(settings.linger_seconds),
            TopicRole::Retired | TopicRole::Stopping => Duration::ZERO,
        }
    }
}
