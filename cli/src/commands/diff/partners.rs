//! Finds the elements of an array by their keys.

use super::item::{Item, List};
use crate::error::Error;
use crate::limits;
use std::hash::{BuildHasher, RandomState};

/// The elements that can be paired with those of the other array.
#[derive(Default)]
pub(super) struct Partners {
    /// Sorted by hash, and then by position. So among equal keys, those that are taken come first.
    candidates: Vec<Candidate>,
    hasher: RandomState,
}

struct Candidate {
    /// The hash of its key. If two keys collide, the comparison of their elements shows that they differ.
    hash: u64,
    /// Its offset in the input.
    start: u32,
    is_taken: bool,
}

impl Partners {
    /// Indexes the elements of a list after the first `skipped` ones.
    pub(super) fn among(list: &List<'_>, skipped: usize) -> Result<Self, Error> {
        let len = list.len - skipped;
        if len > limits::REORDERED.most {
            return Err(Error::input(format_args!("an array whose keys differ exceeds {}", limits::REORDERED)));
        }
        let hasher = RandomState::new();
        let mut candidates = Vec::with_capacity(len);
        candidates.extend(list.items().skip(skipped).map_while(|item| {
            let start = u32::try_from(item.start()?).ok()?;
            Some(Candidate { hash: hasher.hash_one(item.key()), start, is_taken: false })
        }));
        candidates.sort_unstable_by_key(|candidate| (candidate.hash, candidate.start));
        Ok(Partners { candidates, hasher })
    }

    /// Takes the first free element with the key of `item`, and returns its offset.
    pub(super) fn take(&mut self, item: &Item<'_>) -> Option<usize> {
        let hash = self.hasher.hash_one(item.key());
        let at = self.candidates.partition_point(|it| it.hash < hash || (it.hash == hash && it.is_taken));
        let candidate = self.candidates.get_mut(at).filter(|candidate| candidate.hash == hash)?;
        candidate.is_taken = true;
        Some(candidate.start as usize)
    }

    /// Says for each element, in the order of the list, whether it was taken.
    pub(super) fn into_taken(mut self) -> impl Iterator<Item = bool> {
        self.candidates.sort_unstable_by_key(|candidate| candidate.start);
        self.candidates.into_iter().map(|candidate| candidate.is_taken)
    }
}
