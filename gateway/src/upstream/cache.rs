//! Answers to Metadata and ApiVersions requests that clients repeat, for a thin link to the cluster.

use crate::session::principal::Credentials;
use crate::sync::lock;
use kafka_view::ApiKey;
use std::collections::HashMap;
use std::sync::Mutex;
use std::time::{Duration, Instant};

/// Maximum memory for answers.
const MAX_BYTES: usize = 1 << 20;

/// Maximum size of a request's body. Each request in flight keeps it until the answer comes.
pub const MAX_BODY: usize = 2 << 10;

/// What decides about the answer to a request.
#[derive(PartialEq, Eq, Hash)]
pub struct Key {
    pub node: Option<i32>,
    /// The user that the cluster knows, who may not see everything.
    pub user: Option<Credentials>,
    pub api: ApiKey,
    pub version: i16,
    pub body: Vec<u8>,
}

/// The answers to the clients of a listener.
pub struct Cache {
    time: Duration,
    answers: Mutex<HashMap<Key, (Instant, Vec<u8>)>>,
}

impl Cache {
    /// Answers are good for this time.
    pub fn new(time: Duration) -> Self {
        Cache { time, answers: Mutex::default() }
    }

    /// The answer to a request, as a frame for this correlation ID.
    pub fn answer(&self, key: &Key, correlation_id: i32) -> Option<Vec<u8>> {
        let answers = lock(&self.answers);
        let (since, frame) = answers.get(key)?;
        let mut frame = frame.clone();
        frame.get_mut(4..8)?.copy_from_slice(&correlation_id.to_be_bytes());
        (since.elapsed() < self.time).then_some(frame)
    }

    /// Remembers an answer.
    pub fn keep(&self, key: Key, frame: &[u8]) {
        let mut answers = lock(&self.answers);
        answers.insert(key, (Instant::now(), frame.to_vec()));
        if size(&answers) > MAX_BYTES {
            answers.retain(|_, (since, _)| since.elapsed() < self.time);
        }
        if size(&answers) > MAX_BYTES {
            answers.clear();
        }
    }

    /// Forgets everything, because the cluster has changed.
    pub fn clear(&self) {
        lock(&self.answers).clear();
    }
}

/// The memory that the requests and answers take.
fn size(answers: &HashMap<Key, (Instant, Vec<u8>)>) -> usize {
    let of_key = |key: &Key| size_of::<Key>() + key.body.len();
    answers.iter().map(|(key, (_, frame))| of_key(key) + frame.len()).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn answers_are_for_a_short_time_and_a_little_memory() {
        let cache = Cache::new(Duration::from_millis(20));
        let key = |n| Key { node: None, user: None, api: ApiKey::METADATA, version: 12, body: vec![n] };
        cache.keep(key(1), b"\0\0\0\x05\0\0\0\x01x");
        assert_eq!(cache.answer(&key(1), 7).unwrap(), b"\0\0\0\x05\0\0\0\x07x");
        assert_eq!(cache.answer(&key(2), 7), None);
        std::thread::sleep(Duration::from_millis(30));
        assert_eq!(cache.answer(&key(1), 7), None);
        // What is too old goes first.
        (0..100).for_each(|n| cache.keep(key(n), &[0; MAX_BYTES / 8]));
        assert!(size(&lock(&cache.answers)) <= MAX_BYTES);
        std::thread::sleep(Duration::from_millis(30));
        (0..7).for_each(|n| cache.keep(key(n), &[0; MAX_BYTES / 8]));
        assert_eq!((0..7).filter(|n| cache.answer(&key(*n), 7).is_some()).count(), 7);
        cache.clear();
        assert_eq!(size(&lock(&cache.answers)), 0);
    }
}
