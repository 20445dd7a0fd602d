//! Decides whether a tenant's request may pass, and which of its topic IDs are masked.

use super::error_text::Name;
use super::lookup::Lookup;
use super::masks::IdSet;
use super::{Client, Exchange, configs};
use crate::policy::guard::{Allowed, Denied, Verdict};
use crate::policy::request::Request;
use crate::sync::lock;
use kafka_view::schema::{Entity, Value};
use kafka_view::{ApiKey, DecodeError, ErrorCode, Uuid};

/// What identifies a topic.
const TOPICS: &[Entity] = &[Entity::TopicName, Entity::TopicId];

/// Maximum number of topic IDs to look up at once.
const MAX_LOOKUP: usize = 512;

/// Maximum number of masked IDs in a request, with those of its session. It bounds both memory and fruitless lookups.
///
/// Pipelining does not multiply the memory: each masked ID needs a lookup, which is answered after all earlier requests.
pub(super) const MAX_MASKED: usize = 1024;

/// A request whose names are allowed, and whose topic IDs are being sorted out.
pub struct TopicIdCheck<'a, I> {
    client: &'a Client,
    api: ApiKey,
    /// The IDs that have yet to be checked.
    ids: I,
    /// The IDs that are masked in the request's session.
    inherited: IdSet,
    exchange: Exchange,
}

/// What a [`TopicIdCheck`] needs next.
pub enum Step {
    /// The broker's answer to this, passed to [`TopicIdCheck::record`].
    LookUp(Lookup),
    /// Nothing: the request may pass.
    Done(Exchange),
}

impl Client {
    /// Runs the guards that need no broker. After the start of a request, a [`StreamingEditor`](super::StreamingEditor) has to follow.
    pub fn admit<'a>(
        &'a self,
        request: &'a Request<'a>,
    ) -> Result<TopicIdCheck<'a, impl Iterator<Item = Result<Uuid, DecodeError>>>, Denied> {
        let inherited = lock(&self.sessions).resume(request)?;
        self.tenant.prefix.guard(request)?;
        configs::guard(request)?;
        let names_topics = request.api == ApiKey::METADATA && request.select(TOPICS)?.next().is_some();
        let names = if self.tenant.has_ambiguous_prefix { Name::all_in(request)? } else { Vec::new() };
        let named = request.select(&[Entity::TopicId])?.filter_map(|field| match field.map(|field| field.value) {
            // A zero ID means that the topic is given by name.
            Ok(Value::Uuid(id)) if id != Uuid::ZERO => Some(Ok(id)),
            other => other.err().map(Err),
        });
        let ids = Vec::from(inherited.as_slice()).into_iter().map(Ok).chain(named);
        Ok(TopicIdCheck {
            client: self,
            api: request.api,
            ids,
            inherited,
            exchange: Exchange { names, names_topics, ..Default::default() },
        })
    }
}

impl<I: Iterator<Item = Result<Uuid, DecodeError>>> TopicIdCheck<'_, I> {
    pub fn step(&mut self) -> Result<Step, Denied> {
        let (masked, mut unconfirmed) = (&self.exchange.masked, IdSet::default());
        while unconfirmed.as_slice().len() < MAX_LOOKUP {
            let Some(id) = self.ids.next().transpose()? else { break };
            if !masked.contains(id) && !self.client.tenant.topic_ids.contains(id) {
                unconfirmed.insert(id);
            }
        }
        if !unconfirmed.is_empty() {
            return Ok(Step::LookUp(Lookup { unconfirmed }));
        }
        // The broker has learned of a new topic since it was masked. The session would never deliver its records.
        if !self.inherited.as_slice().iter().all(|id| masked.contains(*id)) {
            return Err(self.refusal());
        }
        if let Some(session) = lock(&self.client.sessions).masked(self.api) {
            *session = masked.clone();
        }
        Ok(Step::Done(std::mem::take(&mut self.exchange)))
    }

    /// Masks the IDs that a lookup has not confirmed.
    pub fn record(&mut self, lookup: &Lookup) -> Verdict {
        if Exchange::only_reports_ids(self.api) {
            return Ok(Allowed);
        }
        let (masked, unconfirmed) = (&mut self.exchange.masked, lookup.unconfirmed.as_slice());
        if masked.as_slice().len() + unconfirmed.len() > MAX_MASKED {
            return Err(self.refusal());
        }
        unconfirmed.iter().for_each(|id| masked.insert(*id));
        Ok(Allowed)
    }

    /// An error for the whole request, after which clients refresh their metadata or start a new session.
    fn refusal(&self) -> Denied {
        Denied::Refused(match self.api {
            ApiKey::FETCH => ErrorCode::FETCH_SESSION_TOPIC_ID_ERROR,
            ApiKey::SHARE_FETCH if !self.inherited.is_empty() => ErrorCode::SHARE_SESSION_NOT_FOUND,
            _ => ErrorCode::UNKNOWN_TOPIC_ID,
        })
    }
}
