//! Selects and changes the fields of a tenant's requests and responses.

use super::error_text::{self, Name};
use super::masks::{Originals, mask};
use super::{Client, Exchange};
use crate::sync::lock;
use kafka_view::rewrite::Field;
use kafka_view::schema::Entity::{self, *};
use kafka_view::schema::Value;
use kafka_view::{ApiKey, DecodeError, Uuid};

/// Adds the prefix to the names in a request, and masks topic IDs.
pub struct RequestEditor<'a> {
    client: &'a Client,
    api: ApiKey,
    exchange: &'a Exchange,
}

impl<'a> RequestEditor<'a> {
    pub fn new(client: &'a Client, api: ApiKey, exchange: &'a Exchange) -> Self {
        RequestEditor { client, api, exchange }
    }

    /// The fields to pass to `edit`. Admission has checked the topic IDs, so they are needed only for masking.
    pub fn entities(&self) -> &'static [Entity] {
        match self.exchange.has_masks() || Exchange::only_reports_ids(self.api) {
            true => {
                &[TopicName, GroupId, TransactionalId, CoordinatorKey, TopicPattern, TransactionalIdPattern, TopicId]
            }
            false => &[
                TopicName,
                GroupId,
                TransactionalId,
                CoordinatorKey,
                TopicPattern,
                TransactionalIdPattern,
                UncheckedTopicId,
            ],
        }
    }

    pub fn edit(&self, field: &mut Field<'_, '_>) {
        let tenant = &self.client.tenant;
        let is_masked = |id| match Exchange::only_reports_ids(self.api) {
            true => id != Uuid::ZERO && !tenant.topic_ids.contains(id),
            false => self.exchange.masked.contains(id),
        };
        match field.value() {
            Value::Uuid(id) if is_masked(id) => field.replace(mask(id)),
            _ => tenant.prefix.add_to(field),
        }
    }
}

/// Undoes that in the broker's response, removes foreign entries, and learns the IDs of the tenant's topics.
pub struct ResponseEditor<'a> {
    client: &'a Client,
    api: ApiKey,
    has_masks: bool,
    originals: Originals,
    /// The names that an error message may quote: the request's, and the last one in the response.
    names: Vec<Name>,
    last_name: Option<Name>,
    /// The last field was the name of one of the tenant's topics.
    follows_own_topic: bool,
}

impl<'a> ResponseEditor<'a> {
    /// `body` is what has arrived of the response.
    pub fn new(
        client: &'a Client,
        api: ApiKey,
        version: i16,
        exchange: Exchange,
        body: &[u8],
    ) -> Result<Self, DecodeError> {
        lock(&client.sessions).observe(api, version, body)?;
        let (has_masks, originals, names) = (exchange.has_masks(), Originals::new(exchange.masked), exchange.names);
        Ok(ResponseEditor { client, api, has_masks, originals, names, last_name: None, follows_own_topic: false })
    }

    /// The fields to pass to `edit`. `is_whole` tells whether all of the response has arrived.
    pub fn entities(&self, is_whole: bool) -> &'static [Entity] {
        match self.api {
            // IDs and messages lie between the records, so selecting them stops the response from streaming.
            ApiKey::FETCH | ApiKey::SHARE_FETCH if self.has_masks => &[TopicName, TopicId, ErrorMessage],
            ApiKey::SHARE_FETCH if is_whole => &[ErrorMessage],
            ApiKey::FETCH | ApiKey::SHARE_FETCH => Entity::RENAMING,
            ApiKey::LIST_CONFIG_RESOURCES => &[TopicName, GroupId, ConfigResource, BrokerId],
            _ => &[
                TopicName,
                GroupId,
                TransactionalId,
                CoordinatorKey,
                TopicPattern,
                ConfigResource,
                ErrorMessage,
                TopicId,
            ],
        }
    }

    pub fn edit(&mut self, field: &mut Field<'_, '_>) {
        let (tenant, follows_own_topic) = (&self.client.tenant, std::mem::take(&mut self.follows_own_topic));
        match (field.entity(), field.value()) {
            (TopicId, Value::Uuid(id)) => {
                if let Some(original) = self.originals.of(id) {
                    if let Some(masked) = lock(&self.client.sessions).masked(self.api) {
                        masked.insert(original);
                    }
                    return field.replace(original);
                }
                // Only in these does the broker put a topic's ID after its name.
                if follows_own_topic && matches!(self.api, ApiKey::METADATA | ApiKey::CREATE_TOPICS) {
                    tenant.topic_ids.insert(id);
                }
            }
            (ErrorMessage, Value::String(text)) => {
                let text = text.to_string();
                if !text.contains(&tenant.prefix.0) {
                    return;
                }
                let is_known = |name| self.last_name == Some(name) || self.names.contains(&name);
                field.replace(error_text::without_prefix(&tenant.prefix.0, &text, is_known).as_str());
            }
            (entity, Value::String(name)) => {
                self.follows_own_topic = entity == TopicName && tenant.prefix.owns_topic(name.as_bytes());
                if tenant.has_ambiguous_prefix {
                    self.last_name = tenant.prefix.strip(name.as_bytes()).map(Name::new);
                }
                tenant.prefix.remove_from(field);
            }
            _ => {}
        }
    }
}
