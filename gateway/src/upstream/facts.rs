//! What the cluster expects of a topic's records, and how to ask for it.

use super::client::Client;
use kafka_view::ErrorCode;
use kafka_view::messages::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use kafka_view::messages::metadata::MetadataResponseView;
use kafka_view_client::Error;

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

/// What a broker has said about a topic.
pub struct Description {
    pub topic: String,
    pub cluster_id: Option<String>,
    /// The error says why the broker does not show the topic.
    pub facts: Result<TopicFacts, ErrorCode>,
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

/// The number of a topic's partitions.
pub(super) fn partitions(metadata: &MetadataResponseView<'_>, name: &str) -> Result<i32, ErrorCode> {
    let topic = metadata.topics.iter().find(|topic| topic.name == Some(name.into()));
    let topic = topic.ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)?;
    if !topic.error_code.is_ok() {
        return Err(topic.error_code);
    }
    i32::try_from(topic.partitions.len()).ok().filter(|count| *count > 0).ok_or(ErrorCode::LEADER_NOT_AVAILABLE)
}

/// Adds the settings to the descriptions of the topics that exist.
pub(super) async fn ask_settings(client: &mut Client<'_>, descriptions: &mut [Description]) -> Result<(), Error> {
    let keys = KEYS.map(kafka_view::Str::from);
    let existing = descriptions.iter().filter(|description| description.facts.is_ok());
    let resources: Vec<_> = existing
        .map(|description| DescribeConfigsResource {
            resource_type: TOPIC_RESOURCE,
            resource_name: description.topic.as_str().into(),
            configuration_keys: Some((&keys).into()),
            ..Default::default()
        })
        .collect();
    if resources.is_empty() {
        return Ok(());
    }
    let request = DescribeConfigsRequest { resources: resources.as_slice().into(), ..Default::default() };
    let response = match client.call(&request).await {
        Err(Error::Unsupported(_)) => return Ok(()),
        response => response?,
    };
    for Description { topic, facts, .. } in descriptions {
        let Some(result) = response.results.iter().find(|result| result.resource_name == topic.as_str()) else {
            continue;
        };
        // Without the permission to see the settings, the partitions still count.
        if result.error_code.is_retriable() {
            *facts = Err(result.error_code);
        }
        if let Ok(facts) = facts {
            for config in result.configs {
                facts.set(config.name.as_bytes(), &config.value.unwrap_or_default().to_string());
            }
        }
    }
    Ok(())
}
