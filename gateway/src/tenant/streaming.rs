//! Guards and changes a request whose names do not fit into the buffer, while it is sent.
//!
//! The broker connection is busy meanwhile, so no topic ID can be looked up. The gateway asks for all of them beforehand, and masks any
//! other.

use super::admission::MAX_MASKED;
use super::configs::Settings;
use super::masks::mask;
use super::{Client, Exchange, Lookup};
use crate::fields::edit::{Edit, Seen};
use crate::policy::guard::Denied;
use crate::sync::lock;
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
    settings: Settings,
}

impl<'a> StreamingEditor<'a> {
    /// `exchange` comes from [`Client::admit_head`].
    pub fn new(client: &'a Client, api: ApiKey, exchange: Exchange) -> Self {
        StreamingEditor { client, api, exchange, settings: Settings::default() }
    }

    pub fn edit<'e>(&'e mut self, seen: Seen<'e>) -> Result<Edit<'e>, Denied> {
        self.settings.guard(self.api, seen)?;
        match (seen.entity, seen.value) {
            // A zero ID means that the topic is given by name.
            (Some(Entity::TopicId), Value::Uuid(id)) if id != Uuid::ZERO => self.topic_id(id),
            (Some(entity), value) => {
                let prefix = &self.client.tenant.prefix;
                prefix.guard_value(entity, value)?;
                Ok(prefix.add_to(entity, value))
            }
            (None, _) => Ok(Edit::Keep),
        }
    }

    fn topic_id(&mut self, id: Uuid) -> Result<Edit<'static>, Denied> {
        let masked = &mut self.exchange.masked;
        if !masked.contains(id) {
            if self.client.tenant.topic_ids.contains(id) {
                return Ok(Edit::Keep);
            }
            self.client.knows_all_ids.store(false, Relaxed);
            if masked.as_slice().len() >= MAX_MASKED {
                return Err(Denied::Refused(ErrorCode::UNKNOWN_TOPIC_ID));
            }
            if !Exchange::only_reports_ids(self.api) {
                masked.insert(id);
            }
        }
        Ok(Edit::Id(mask(id)))
    }

    /// What the response needs, after the last value.
    pub fn finish(self) -> Exchange {
        if let Some(session) = lock(&self.client.sessions).masked(self.api) {
            *session = self.exchange.masked.clone();
        }
        self.exchange
    }
}
