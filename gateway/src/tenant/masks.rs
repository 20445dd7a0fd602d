//! Hides foreign and unknown topic IDs from the broker.
//!
//! Each such ID is replaced by a mask, an ID that no topic has. The broker answers that entry as it would for a deleted topic, and
//! serves the others. The response gets the client's ID back.

use kafka_view::Uuid;
use ring::digest::{SHA256, digest};

/// The ID that the broker sees in place of `id`. It is a hash, so a client cannot choose an ID whose mask is a topic's.
pub fn mask(id: Uuid) -> Uuid {
    Uuid(digest(&SHA256, &id.0).as_ref().first_chunk().copied().unwrap_or_default())
}

/// A small set of topic IDs, at 16 bytes each.
#[derive(Clone, Debug, Default)]
pub struct IdSet(Vec<Uuid>);

impl IdSet {
    pub fn as_slice(&self) -> &[Uuid] {
        &self.0
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn contains(&self, id: Uuid) -> bool {
        self.0.binary_search(&id).is_ok()
    }

    pub fn insert(&mut self, id: Uuid) {
        if let Err(at) = self.0.binary_search(&id) {
            self.0.insert(at, id);
        }
    }

    pub fn remove(&mut self, id: Uuid) {
        if let Ok(at) = self.0.binary_search(&id) {
            self.0.remove(at);
        }
    }
}

/// Masked IDs, in the order of their masks.
pub struct Originals(Vec<Uuid>);

impl Originals {
    pub fn new(IdSet(mut masked): IdSet) -> Self {
        masked.sort_by_cached_key(|id| mask(*id));
        Originals(masked)
    }

    /// The client's ID, if `id` is a mask.
    pub fn of(&self, id: Uuid) -> Option<Uuid> {
        self.0.get(self.0.binary_search_by_key(&id, |original| mask(*original)).ok()?).copied()
    }
}
