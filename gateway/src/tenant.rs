//! Confines clients to names that start with a prefix, which they do not see.
//!
//! Nothing here does I/O. A request passes [`Client::admit`], which may ask for a [`Lookup`] of topic IDs, and then a
//! [`RequestEditor`]. Its response passes a [`Listing`] if it is a long list, and then a [`ResponseEditor`]. A request
//! whose names exceed the buffer passes a [`StreamingEditor`] instead.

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
mod streaming;
mod topic_ids;

pub use admission::{Step, TopicIdCheck};
pub use editors::{RequestEditor, ResponseEditor};
pub use listing::Listing;
pub use lookup::Lookup;
pub use streaming::StreamingEditor;

use fetch_sessions::FetchSessions;
use kafka_view::ApiKey;
use masks::IdSet;
use names::Prefix;
use std::sync::atomic::AtomicBool;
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
    /// Whether it has looked up all topic IDs, and met no other since.
    knows_all_ids: AtomicBool,
}

impl Client {
    pub fn new(tenant: Arc<Tenant>) -> Self {
        Client { tenant, sessions: Mutex::default(), knows_all_ids: AtomicBool::new(false) }
    }
}

/// What is kept of a request until its response has been edited.
#[derive(Clone, Debug, Default)]
pub struct Exchange {
    /// The topic IDs that are foreign or unknown.
    masked: IdSet,
    /// The names that an error message may quote, if the prefix is ambiguous.
    names: Vec<error_text::Name>,
    /// Whether a Metadata request names its topics, so that the response has no others.
    names_topics: bool,
}

impl Exchange {
    /// Whether topic IDs have to be restored in the response.
    pub fn has_masks(&self) -> bool {
        !self.masked.is_empty()
    }

    /// Whether the response may list what belongs to others.
    pub fn may_list_others(&self) -> bool {
        !self.names_topics
    }

    /// Whether the response does not repeat the request's topic IDs. Then none are kept, and any number can be masked.
    fn only_reports_ids(api: ApiKey) -> bool {
        api == ApiKey::CONSUMER_GROUP_HEARTBEAT
    }
}

#[cfg(test)]
mod tests;
