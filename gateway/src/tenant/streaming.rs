//! Guards and changes a request whose names do not fit into the buffer, while it is sent.
//!
//! The broker connection is busy meanwhile, so no topic ID can be looked up. The gateway asks for all of them beforehand, and masks any
//! other.

use super::admission::MAX_MASKED;
use super::configs::Settings;
use super::masks::mask;
use super::{Client, Exchange, Lookup};
use crate::policy::guard::{Allowed, Denied, Verdict};
use crate::sync::lock;
use kafka_view::rewrite::Field;
use kafka_view::schema::{Entity, Value};
use kafka_view::{ApiKey, ErrorCode, Uuid};
use std::sync::atomic::Ordering::Relaxed;

impl Client {
    /// The lookup that has to precede such a request if it has topic IDs: before the first one, and after one with an unknown ID.
    pub fn lookup_of_all(&self) -> Option<Lookup> {
        (!self.knows_all_ids.swap(true, Relaxed)).then(Lookup::all)
    }
}

/// Does for each value what [`Client::admit`] and a [`RequestEditor`](super::RequestEditor) do for a buffered request.
pub struct StreamingEditor<'a> {
    client: &'a Client,
    api: ApiKey,
    exchange: Exchange,
    settings: Option<Settings>,
}

impl<'a> StreamingEditor<'a> {
    /// `exchange` comes from [`Client::admit`].
    pub fn new(client: &'a Client, api: ApiKey, exchange: Exchange) -> Self {
        StreamingEditor { client, api, exchange, settings: Settings::new(api) }
    }

    pub fn edit(&mut self, field: &mut Field<'_, '_>) -> Verdict {
        let prefix = &self.client.tenant.prefix;
        if let Some(settings) = &mut self.settings {
            settings.guard(field.id(), field.value())?;
        }
        prefix.guard_value(field.entity(), field.value())?;
        match (field.entity(), field.value()) {
            // A zero ID means that the topic is given by name.
            (Entity::TopicId, Value::Uuid(id)) if id != Uuid::ZERO => field.replace(self.topic_id(id)?),
            _ => prefix.add_to(field),
        }
        Ok(Allowed)
    }

    /// The ID that the broker gets.
    fn topic_id(&mut self, id: Uuid) -> Result<Uuid, Denied> {
        let masked = &mut self.exchange.masked;
        if !masked.contains(id) {
            if self.client.tenant.topic_ids.contains(id) {
                return Ok(id);
            }
            self.client.knows_all_ids.store(false, Relaxed);
            if masked.as_slice().len() >= MAX_MASKED {
                return Err(Denied::Refused(ErrorCode::UNKNOWN_TOPIC_ID));
            }
            if !Exchange::only_reports_ids(self.api) {
                masked.insert(id);
            }
        }
        Ok(mask(id))
    }

    /// What the response needs, after the last value.
    pub fn finish(self) -> Exchange {
        if let Some(session) = lock(&self.client.sessions).masked(self.api) {
            *session = self.exchange.masked.clone();
        }
        self.exchange
    }
}
