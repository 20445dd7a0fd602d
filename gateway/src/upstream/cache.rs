//! Answers to Metadata and ApiVersions requests that clients repeat, for a thin link to the cluster.

mod changes;
#[cfg(test)]
mod tests;

pub use changes::{Changes, LateErrors};

use super::principal::{Credentials, Principal};
use crate::fields::{self, field};
use crate::sync::lock;
use kafka_view::ApiKey;
use kafka_view::frame::{self, PREFIX};
use kafka_view::messages::header::{RequestHeaderView, RequestPreamble};
use kafka_view::messages::metadata::{MetadataRequest, MetadataResponse};
use std::collections::HashMap;
use std::hash::{BuildHasher, RandomState};
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;
use tokio::time::Instant;

/// Maximum memory for answers.
const MAX_BYTES: usize = 1 << 20;

/// Maximum number of topics whose leaders are remembered.
const MAX_TOPICS: usize = 7000;

/// Maximum size of a request's body. Each request in flight keeps it until the answer comes.
const MAX_BODY: usize = 2 << 10;

/// The answers to the clients of a listener.
pub struct Cache {
    time: Duration,
    changes: Changes,
    hasher: RandomState,
    contents: Mutex<Contents>,
}

#[derive(Default)]
struct Contents {
    /// The count of changes for which all this holds.
    changes: u64,
    answers: HashMap<Key, (Instant, Vec<u8>)>,
    /// A hash of each topic's leaders, by a hash of its name.
    leaders: HashMap<u64, u64>,
}

/// What decides about the answer to a request.
#[derive(PartialEq, Eq, Hash)]
pub struct Key {
    node: Option<i32>,
    /// The user that the cluster knows, who may not see everything.
    user: Option<Credentials>,
    api: ApiKey,
    version: i16,
    body: Vec<u8>,
}

impl Key {
    /// The key for a whole request. `None` if its answer must not be shared.
    pub fn new(node: Option<i32>, principal: &Principal, request: RequestPreamble, content: &[u8]) -> Option<Self> {
        let api @ (ApiKey::METADATA | ApiKey::API_VERSIONS) = request.api_key else { return None };
        let user = match principal {
            Principal::Anonymous => None,
            Principal::User(credentials) => Some(*credentials),
            _ => return None,
        };
        let (_, body) = RequestHeaderView::split(content).ok()?;
        (body.len() <= MAX_BODY).then(|| Key { node, user, api, version: request.api_version, body: body.to_vec() })
    }
}

pub enum Cached {
    /// The answer, as a frame.
    Hit(Vec<u8>),
    /// The cluster has to answer. `None` if its answer is not for the cache.
    Miss(Option<Box<Miss>>),
}

/// Permission to keep an answer. It lapses if the cluster changes while the request is in flight.
pub struct Miss {
    key: Key,
    changes: u64,
}

impl Cache {
    /// Answers are good for this time, or until the next change.
    pub fn new(time: Duration, changes: Changes) -> Self {
        Cache { time, changes, hasher: RandomState::new(), contents: Mutex::default() }
    }

    pub fn look_up(&self, key: Key, correlation_id: i32) -> Cached {
        let contents = self.contents();
        let fresh = contents.answers.get(&key).filter(|(since, _)| since.elapsed() < self.time);
        let answer = fresh.and_then(|(_, frame)| {
            let mut frame = frame.clone();
            *frame.get_mut(PREFIX..)?.first_chunk_mut()? = correlation_id.to_be_bytes();
            Some(Cached::Hit(frame))
        });
        answer.unwrap_or_else(|| Cached::Miss(Some(Box::new(Miss { key, changes: contents.changes }))))
    }

    /// Remembers an answer without its throttle time, which is meant for one client.
    pub fn keep(&self, Miss { key, changes }: Miss, frame: &[u8]) {
        let mut contents = self.contents();
        if contents.changes != changes || frame.len() > MAX_BYTES {
            return;
        }
        let mut frame = frame.to_vec();
        let content = frame.get_mut(PREFIX..).unwrap_or_default();
        fields::change_response(content, key.api, key.version, field!(MetadataResponse.throttle_time_ms), |_| 0);
        contents.answers.insert(key, (Instant::now(), frame));
        if contents.size() > MAX_BYTES {
            contents.answers.retain(|_, (since, _)| since.elapsed() < self.time);
        }
        if contents.size() > MAX_BYTES {
            contents.answers.clear();
        }
    }

    /// Notes a change if a whole Metadata response names other leaders than an earlier one.
    pub fn compare_leaders(&self, content: &[u8], version: i16) {
        let Ok((_, response)) = frame::decode_response::<MetadataRequest>(content, version) else { return };
        let mut contents = self.contents();
        if contents.leaders.len() + response.topics.len() > MAX_TOPICS {
            *contents = Contents { changes: contents.changes, ..Contents::default() };
        }
        // A topic has no partitions for a user who may not see it.
        for topic in response.topics.iter().filter(|topic| !topic.partitions.is_empty()).take(MAX_TOPICS) {
            // Brokers list partitions in any order.
            let leaders = topic.partitions.iter().map(|partition| (partition.partition_index, partition.leader_id));
            let leaders = leaders.map(|leader| self.hasher.hash_one(leader)).fold(0, u64::wrapping_add);
            let name = self.hasher.hash_one(topic.name.unwrap_or_default().as_bytes());
            if contents.leaders.insert(name, leaders).is_some_and(|before| before != leaders) {
                return self.changes.note();
            }
        }
    }

    /// What has been learned since the last change.
    fn contents(&self) -> MutexGuard<'_, Contents> {
        let (mut contents, changes) = (lock(&self.contents), self.changes.count());
        if contents.changes != changes {
            *contents = Contents { changes, ..Contents::default() };
        }
        contents
    }
}

impl Contents {
    /// The memory that the requests and answers take.
    fn size(&self) -> usize {
        self.answers.iter().map(|(key, (_, frame))| size_of::<Key>() + key.body.len() + frame.len()).sum()
    }
}
