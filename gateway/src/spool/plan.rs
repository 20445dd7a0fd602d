//! What the registry tells a topic's worker.

use crate::config::{Compression, SpoolTopic};
use crate::upstream::{TopicFacts, Upstream};
use kafka_view::compression::Codec;
use std::time::Duration;

/// What the configuration and the cluster say about a topic.
#[derive(Clone)]
pub struct Plan {
    pub upstream: Upstream,
    pub forwarding: Forwarding,
    pub role: Role,
    pub facts: Option<TopicFacts>,
    /// The ID of the cluster that has last answered.
    pub found_cluster: Option<String>,
}

/// The settings that an outbox is opened with.
#[derive(Clone, PartialEq)]
pub struct Forwarding {
    pub compress: Option<Compression>,
    pub cluster_id: Option<String>,
    pub producer_expiry_seconds: Option<u64>,
}

#[derive(Clone, Copy, PartialEq)]
pub enum Role {
    Configured(SpoolTopic),
    /// No listener has the topic any more, and its backlog drains.
    Retired,
    /// The gateway ends.
    Stopping,
}

impl Forwarding {
    /// The codec to forward with, if the topic's producers use this one.
    pub fn codec(&self, of_producers: Codec) -> Codec {
        self.compress.map_or(of_producers, Compression::codec)
    }
}

impl Role {
    pub fn linger(self) -> Duration {
        match self {
            Role::Configured(settings) => Duration::from_secs(settings.linger_seconds),
            Role::Retired | Role::Stopping => Duration::ZERO,
        }
    }
}
