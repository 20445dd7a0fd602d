//! Translates between a tenant's names and the cluster's.

use super::pattern;
use crate::policy::guard::{Allowed, Denied, Verdict};
use crate::policy::request::Request;
use kafka_view::ErrorCode;
use kafka_view::rewrite::Field;
use kafka_view::schema::{Entity, Value};

/// What all names of a tenant start with in the cluster.
pub struct Prefix(pub String);

impl Prefix {
    /// Refuses names and patterns that a prefix cannot confine.
    pub fn guard(&self, request: &Request<'_>) -> Verdict {
        use Entity::{BrokerId, ConfigResource, CoordinatorKey, TopicPattern, TransactionalIdPattern};
        for field in
            request.select(&[TopicPattern, TransactionalIdPattern, CoordinatorKey, ConfigResource, BrokerId])?
        {
            let field = field?;
            self.guard_value(field.entity, field.value)?;
        }
        Ok(Allowed)
    }

    /// The same for one value.
    pub fn guard_value(&self, entity: Entity, value: Value<'_>) -> Verdict {
        let Value::String(text) = value else { return Ok(Allowed) };
        match entity {
            Entity::TopicPattern | Entity::TransactionalIdPattern if self.confine(text.as_bytes()).is_none() => {
                Err(Denied::Refused(ErrorCode::INVALID_REGULAR_EXPRESSION))
            }
            // The configuration of a broker or a logger, or the coordinator of a share group's state.
            Entity::CoordinatorKey | Entity::ConfigResource | Entity::BrokerId => {
                Err(Denied::Refused(ErrorCode::CLUSTER_AUTHORIZATION_FAILED))
            }
            _ => Ok(Allowed),
        }
    }

    /// Whether a topic of the cluster is the tenant's. No topic has an empty name, so the prefix alone is not.
    pub fn owns_topic(&self, name: &[u8]) -> bool {
        self.strip(name).is_some_and(|name| !name.is_empty())
    }

    /// The tenant's form of a name in the cluster. `None` if the name is foreign.
    pub fn strip<'n>(&self, name: &'n [u8]) -> Option<&'n [u8]> {
        name.strip_prefix(self.0.as_bytes())
    }

    /// Adds the prefix to a name or pattern in a request.
    pub fn add_to(&self, field: &mut Field<'_, '_>) {
        let Value::String(value) = field.value() else { return };
        match field.entity() {
            // An empty group ID is a group, too.
            entity if value.is_empty() && entity != Entity::GroupId => {}
            Entity::GroupId | Entity::TopicName | Entity::TransactionalId => {
                field.replace_pieces(&[self.0.as_bytes(), value.as_bytes()]);
            }
            // `guard` refuses those that cannot be confined.
            Entity::TopicPattern | Entity::TransactionalIdPattern => {
                field.replace(self.confine(value.as_bytes()).unwrap_or_default().as_str());
            }
            _ => {}
        }
    }

    /// Removes the prefix from a name or pattern in a response. Removes the whole entry if the name is foreign.
    pub fn remove_from(&self, field: &mut Field<'_, '_>) {
        let Value::String(value) = field.value() else { return };
        match field.entity() {
            Entity::TopicPattern => {
                if let Some(pattern) = value.to_str().ok().and_then(|pattern| pattern::reveal(&self.0, pattern)) {
                    field.replace(pattern);
                }
            }
            Entity::ConfigResource | Entity::BrokerId => field.remove_element(),
            // The cluster's group with the empty name is foreign.
            entity if value.is_empty() && entity != Entity::GroupId => {}
            Entity::TopicName if !self.owns_topic(value.as_bytes()) => field.remove_element(),
            _ => match self.strip(value.as_bytes()) {
                Some(name) => field.replace_pieces(&[name]),
                None => field.remove_element(),
            },
        }
    }

    fn confine(&self, pattern: &[u8]) -> Option<String> {
        pattern::confine(&self.0, std::str::from_utf8(pattern).ok()?)
    }
}
