//! Confines clients to names that start with a prefix, which they do not see.
//!
//! Nothing here does I/O. A request passes [`Client::admit`], which may ask for a [`Lookup`] of topic IDs, and then a
//! [`RequestEditor`]. Its response passes a [`Listing`] if it is a long list, and then a [`ResponseEditor`].

mod admission;
mod configs;
mod editors;
mod error_text;
mod fetch_sessions;
mod listing;
mod lookup;
mod masks;
mod names;
mod pattern;
mod topic_ids;

pub use admission::Step;
pub use editors::{RequestEditor, ResponseEditor};
pub use listing::Listing;
pub use lookup::Lookup;

use fetch_sessions::FetchSessions;
use kafka_view::ApiKey;
use masks::IdSet;
use names::Prefix;
use std::sync::{Arc, Mutex};
use topic_ids::TopicIds;

/// What the listeners with one prefix share. It outlives a reload.
pub struct Tenant {
    prefix: Prefix,
    /// Whether error messages may have other words than names that start with the prefix.
    has_ambiguous_prefix: bool,
    topic_ids: TopicIds,
}

impl Tenant {
    pub fn new(prefix: &str) -> Self {
        let has_ambiguous_prefix = error_text::is_ambiguous(prefix);
        Tenant { prefix: Prefix(prefix.to_owned()), has_ambiguous_prefix, topic_ids: TopicIds::default() }
    }
}

/// One connection of a tenant.
pub struct Client {
    tenant: Arc<Tenant>,
    sessions: Mutex<FetchSessions>,
}

impl Client {
    pub fn new(tenant: Arc<Tenant>) -> Self {
        Client { tenant, sessions: Mutex::default() }
    }
}

/// What is kept of a request until its response has been edited.
#[derive(Clone, Debug, Default)]
pub struct Exchange {
    /// The topic IDs that are foreign or unknown.
    masked: IdSet,
    /// The names that an error message may quote, if the prefix is ambiguous.
    names: Vec<error_text::Name>,
}

impl Exchange {
    /// Whether topic IDs have to be restored in the response, which is then buffered.
    pub fn has_masks(&self) -> bool {
        !self.masked.is_empty()
    }

    /// Whether the response does not repeat the request's topic IDs. Then none are kept, and any number can be masked.
    fn only_reports_ids(api: ApiKey) -> bool {
        api == ApiKey::CONSUMER_GROUP_HEARTBEAT
    }
}

#[cfg(test)]
mod tests;
