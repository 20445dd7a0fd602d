//! Confines clients to names that start with a prefix, which they do not see.

pub mod configs;
pub mod pattern;

use crate::policy::guard::{Allowed, Denied, Verdict};
use crate::policy::request::Request;
use crate::sync::lock;
use kafka_view::messages::metadata::MetadataResponseView;
use kafka_view::rewrite::Field;
use kafka_view::schema::{Entity, Value};
use kafka_view::{ApiKey, ErrorCode, Uuid};
use std::collections::HashMap;
use std::sync::Mutex;

/// The number of topic IDs to remember. When there are more, all are forgotten, and the cluster is asked again.
const MAX_TOPICS: usize = 1 << 14;

/// The clients of a listener with a prefix.
pub struct Tenant {
    prefix: String,
    /// Topic IDs, and whether the topic is the tenant's. A topic keeps its ID, and no other gets it.
    topics: Mutex<HashMap<[u8; 16], bool>>,
}

impl Tenant {
    pub fn new(prefix: &str) -> Self {
        Tenant { prefix: prefix.to_owned(), topics: Mutex::default() }
    }

    /// Refuses names and patterns that a prefix cannot confine.
    pub fn guard(&self, request: &Request<'_>) -> Verdict {
        const ENTITIES: &[Entity] = &[
            Entity::TopicPattern,
            Entity::TransactionalIdPattern,
            Entity::CoordinatorKey,
            Entity::ConfigResource,
            Entity::BrokerId,
        ];
        for field in request.select(ENTITIES)? {
            let field = field?;
            let Value::String(text) = field.value else { continue };
            match field.entity {
                Entity::TopicPattern | Entity::TransactionalIdPattern => {
                    self.confine(text.as_bytes()).ok_or(Denied::Refused(ErrorCode::INVALID_REGULAR_EXPRESSION))?;
                }
                // The configuration of a broker or a logger, or the coordinator of a share group's state.
                _ => return Err(Denied::Refused(ErrorCode::CLUSTER_AUTHORIZATION_FAILED)),
            }
        }
        configs::guard(request)
    }

    /// Refuses a request unless its topic IDs are the tenant's own. A foreign topic and a missing one get the same error.
    pub fn guard_ownership(api: ApiKey, are_own: bool) -> Verdict {
        match api {
            _ if are_own => Ok(Allowed),
            // A member may still report a deleted topic, and Java clients would not survive an error. `edit_request` zeroes foreign IDs.
            ApiKey::CONSUMER_GROUP_HEARTBEAT => Ok(Allowed),
            // Consumers ask for the topics again after this error, but not after the other one.
            ApiKey::FETCH => Err(Denied::Refused(ErrorCode::FETCH_SESSION_TOPIC_ID_ERROR)),
            _ => Err(Denied::Refused(ErrorCode::UNKNOWN_TOPIC_ID)),
        }
    }

    /// Whether the topic with this ID is the tenant's. `None` if the cluster has to be asked.
    pub fn owns_id(&self, id: Uuid) -> Option<bool> {
        lock(&self.topics).get(&id.0).copied()
    }

    /// Whether a topic is the tenant's. The name is the cluster's. No topic has an empty name, so a name that is only the prefix is not
    /// the tenant's.
    pub fn owns(&self, name: &[u8]) -> bool {
        name.strip_prefix(self.prefix.as_bytes()).is_some_and(|name| !name.is_empty())
    }

    fn confine(&self, pattern: &[u8]) -> Option<String> {
        pattern::confine(&self.prefix, std::str::from_utf8(pattern).ok()?)
    }

    /// Learns which topics in a Metadata response are the tenant's. Returns whether it confirms that for all of `ids`.
    pub fn learn(&self, response: &MetadataResponseView<'_>, mut ids: Vec<Uuid>) -> bool {
        for topic in response.topics {
            // A topic without a name does not exist yet, or no longer exists.
            let Some(name) = topic.name.filter(|name| !name.is_empty()) else { continue };
            let is_own = self.owns(name.as_bytes());
            self.learn_one(topic.topic_id, is_own);
            if is_own {
                ids.retain(|id| *id != topic.topic_id);
            }
        }
        ids.is_empty()
    }

    /// Learns that a topic is the tenant's.
    pub fn learn_own(&self, id: Uuid) {
        self.learn_one(id, true);
    }

    fn learn_one(&self, id: Uuid, is_own: bool) {
        let mut topics = lock(&self.topics);
        if topics.len() >= MAX_TOPICS {
            topics.clear();
        }
        topics.insert(id.0, is_own);
    }

    /// The fields of requests that `edit_request` changes.
    pub fn in_requests(api: ApiKey) -> &'static [Entity] {
        use Entity::{GroupId, TopicId, TopicName, TopicPattern, TransactionalId, TransactionalIdPattern};
        match api {
            ApiKey::CONSUMER_GROUP_HEARTBEAT => &[TopicName, GroupId, TopicPattern, TopicId],
            _ => &[TopicName, GroupId, TransactionalId, TopicPattern, TransactionalIdPattern],
        }
    }

    pub fn edit_request(&self, field: &mut Field<'_, '_>) {
        let value = match field.value() {
            Value::String(value) => value,
            // No topic has this ID, so the broker answers as it would for a deleted one.
            Value::Uuid(id) if self.owns_id(id) == Some(false) => return field.replace(Uuid::ZERO),
            _ => return,
        };
        match field.entity() {
            // An empty group ID is a group, too.
            Entity::GroupId => field.replace_pieces(&[self.prefix.as_bytes(), value.as_bytes()]),
            _ if value.is_empty() => {}
            Entity::TopicName | Entity::TransactionalId => {
                field.replace_pieces(&[self.prefix.as_bytes(), value.as_bytes()]);
            }
            Entity::TopicPattern | Entity::TransactionalIdPattern => {
                // `guard` refuses the others.
                field.replace(self.confine(value.as_bytes()).unwrap_or_default().as_str());
            }
            _ => {}
        }
    }

    /// The fields of responses that `edit_response` changes.
    pub fn in_responses(api: ApiKey) -> &'static [Entity] {
        const NAMES: &[Entity] = &[
            Entity::TopicName,
            Entity::GroupId,
            Entity::TransactionalId,
            Entity::CoordinatorKey,
            Entity::TopicPattern,
            Entity::ConfigResource,
            Entity::ErrorMessage,
            Entity::TopicId,
        ];
        match api {
            // Records follow each text and each ID, so a response could not stream.
            ApiKey::FETCH | ApiKey::SHARE_FETCH => &[Entity::TopicName],
            ApiKey::LIST_CONFIG_RESOURCES => {
                &[Entity::TopicName, Entity::GroupId, Entity::ConfigResource, Entity::BrokerId]
            }
            _ => NAMES,
        }
    }

    pub fn edit_response(&self, field: &mut Field<'_, '_>) {
        match (field.entity(), field.value()) {
            (Entity::ErrorMessage, Value::String(text)) => {
                if let Some(text) = self.hide(&text.to_string()) {
                    field.replace(text.as_str());
                }
            }
            (Entity::TopicPattern, Value::String(pattern)) => {
                if let Some(pattern) = pattern.to_str().ok().and_then(|pattern| pattern::reveal(&self.prefix, pattern))
                {
                    field.replace(pattern);
                }
            }
            (Entity::ConfigResource | Entity::BrokerId, Value::String(_)) => field.remove_element(),
            (Entity::TopicName, Value::String(name)) if !name.is_empty() && !self.owns(name.as_bytes()) => {
                field.remove_element();
            }
            // A group can have an empty name in the cluster, but with the prefix the tenant's have none.
            (entity, Value::String(name)) if !name.is_empty() || entity == Entity::GroupId => {
                match name.as_bytes().strip_prefix(self.prefix.as_bytes()) {
                    Some(name) => field.replace_pieces(&[name]),
                    None => field.remove_element(),
                }
            }
            _ => {}
        }
    }

    /// Removes the prefix from the names in a text. `None` if there is none.
    fn hide(&self, text: &str) -> Option<String> {
        let (mut hidden, mut done) = (String::new(), 0);
        for (at, _) in text.match_indices(&self.prefix) {
            let before = text.get(..at).unwrap_or_default();
            if !before.ends_with(|char: char| char.is_ascii_alphanumeric() || "._-".contains(char)) {
                hidden.push_str(text.get(done..at).unwrap_or_default());
                done = at + self.prefix.len();
            }
        }
        hidden.push_str(text.get(done..).unwrap_or_default());
        (done > 0).then_some(hidden)
    }
}
