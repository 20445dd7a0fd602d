//! Keeps what is learned from traffic, such as the names of topics, in bounded memory.

use crate::limits;
use lru::LruCache;
use std::hash::Hash;

/// The memory for the links of an entry, and for its place in the hash table.
const OVERHEAD: usize = 80;

/// A map that forgets its least recently used entries when it is full.
#[derive(Debug)]
pub struct Cache<K: Hash + Eq, V> {
    /// Each value with the size of its entry.
    entries: LruCache<K, (V, usize)>,
    held: usize,
    limit: usize,
    has_forgotten: bool,
}

impl<K: Hash + Eq, V> Cache<K, V> {
    /// Creates a map that holds at most `limit` bytes.
    pub fn new(limit: usize) -> Self {
        Cache { entries: LruCache::unbounded(), held: 0, limit, has_forgotten: false }
    }

    /// Adds or replaces an entry whose value owns `owned` bytes on the heap.
    pub fn put(&mut self, key: K, value: V, owned: usize) {
        let size = OVERHEAD + size_of::<(K, V)>() + owned;
        self.held += size;
        self.held -= self.entries.put(key, (value, size)).map_or(0, |(_, size)| size);
        while self.held > self.limit {
            let Some((_, (_, size))) = self.entries.pop_lru() else { return };
            self.held -= size;
            self.has_forgotten = true;
        }
    }

    /// Returns a value, and counts that as a use.
    pub fn get(&mut self, key: &K) -> Option<&V> {
        self.entries.get(key).map(|(value, _)| value)
    }

    pub fn peek(&self, key: &K) -> Option<&V> {
        self.entries.peek(key).map(|(value, _)| value)
    }

    /// If entries were forgotten, says so, and what the `consequence` is. `what` names the entries.
    pub fn limit_note(&self, what: &str, consequence: &str) -> Option<String> {
        self.has_forgotten.then(|| format!("the {what} exceed {}, so {consequence}", limits::CACHE))
    }
}

impl<K: Hash + Eq, V> Default for Cache<K, V> {
    fn default() -> Self {
        Cache::new(limits::CACHE.most)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_cache_forgets_and_says_so() {
        let mut cache = Cache::new(3500);
        // An entry that is replaced gives its memory back.
        (0..30).for_each(|key| cache.put(key % 3, key, 1000));
        assert_eq!(cache.limit_note("names", "some are missing"), None);
        assert_eq!(cache.get(&0), Some(&27));
        cache.put(3, 3, 1000);
        assert_eq!([0, 1, 2, 3].map(|key| cache.peek(&key).is_some()), [true, false, true, true]);
        let note = cache.limit_note("names", "some are missing").unwrap();
        assert_eq!(note, "the names exceed the limit of 64 MiB, so some are missing");
    }
}
