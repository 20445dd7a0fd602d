//! The topic IDs that are known to be a tenant's.

use crate::sync::lock;
use kafka_view::Uuid;
use std::collections::BTreeSet;
use std::hash::{BuildHasher, RandomState};
use std::sync::Mutex;

/// Maximum number of IDs to remember.
const CAPACITY: usize = 100_000;

/// A full cache evicts one in this many IDs.
const EVICTED: u64 = 16;

/// A cache whose entries never go stale: a topic keeps its name and ID, and no other topic gets that ID.
///
/// Foreign IDs are not cached. They take no memory, and cost the same lookup as unknown ones.
pub struct TopicIds {
    ids: Mutex<BTreeSet<Uuid>>,
    capacity: usize,
}

impl Default for TopicIds {
    fn default() -> Self {
        TopicIds { ids: Mutex::default(), capacity: CAPACITY }
    }
}

impl TopicIds {
    pub fn contains(&self, id: Uuid) -> bool {
        lock(&self.ids).contains(&id)
    }

    /// Eviction is random, because clients cycle through their topics: LRU would always evict the ID that is needed next.
    pub fn insert(&self, id: Uuid) {
        let mut ids = lock(&self.ids);
        ids.insert(id);
        while ids.len() > self.capacity {
            let random = RandomState::new();
            ids.retain(|kept| *kept == id || random.hash_one(kept) > u64::MAX / EVICTED);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The misses in the third cycle through this many topics, with room for 1,000.
    fn misses(topics: u128) -> usize {
        let cache = TopicIds { capacity: 1000, ..Default::default() };
        let [.., misses] = [(); 3].map(|()| {
            let ids = (0..topics).map(|id| Uuid(id.to_be_bytes()));
            ids.filter(|id| !cache.contains(*id)).inspect(|id| cache.insert(*id)).count()
        });
        assert!(lock(&cache.ids).len() <= 1000);
        misses
    }

    #[test]
    fn a_cache_that_is_too_small_still_has_most_ids() {
        assert_eq!(misses(1000), 0);
        assert!((100..500).contains(&misses(1100)));
    }
}
