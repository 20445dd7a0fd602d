//! Translates between a tenant's names and the cluster's.

use super::pattern;
use crate::fields::edit::Edit;
use crate::policy::guard::{Allowed, Denied, Verdict};
use crate::policy::request::Request;
use kafka_view::schema::{Entity, Value};
use kafka_view::{ErrorCode, Str};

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
    pub fn add_to<'e>(&'e self, entity: Entity, value: Value<'e>) -> Edit<'e> {
        let Value::String(value) = value else { return Edit::Keep };
        match entity {
            // An empty group ID is a group, too.
            _ if value.is_empty() && entity != Entity::GroupId => Edit::Keep,
            Entity::GroupId | Entity::TopicName | Entity::TransactionalId => {
                Edit::Joined([self.0.as_bytes(), value.as_bytes()])
            }
            // `guard` refuses those that cannot be confined.
            Entity::TopicPattern | Entity::TransactionalIdPattern => {
                Edit::Text(self.confine(value.as_bytes()).unwrap_or_default())
            }
            _ => Edit::Keep,
        }
    }

    /// Removes the prefix from a name or pattern in a response. Removes the whole entry if the name is foreign.
    pub fn remove_from<'e>(&self, entity: Entity, value: Str<'e>) -> Edit<'e> {
        match entity {
            Entity::TopicPattern => {
                let pattern = value.to_str().ok().and_then(|pattern| pattern::reveal(&self.0, pattern));
                pattern.map_or(Edit::Keep, |pattern| Edit::Text(pattern.into()))
            }
            Entity::ConfigResource | Entity::BrokerId => Edit::Remove,
            // The cluster's group with the empty name is foreign.
            _ if value.is_empty() && entity != Entity::GroupId => Edit::Keep,
            Entity::TopicName if !self.owns_topic(value.as_bytes()) => Edit::Remove,
            _ => self.strip(value.as_bytes()).map_or(Edit::Remove, |name| Edit::Joined([name, &[]])),
        }
    }

    fn confine(&self, pattern: &[u8]) -> Option<String> {
        pattern::confine(&self.0, std::str::from_utf8(pattern).ok()?)
    }
}
