//! A hash map from a key to the rows of a table that have this key.
//!
//! The map stores only the hashes of the keys. The rows with one hash form a bucket, which is a circular doubly linked
//! list in the order of insertion.

use crate::slot::FixedCapacityVec;
use core::hash::{BuildHasher, Hash};
use hashbrown::HashMap;

/// The position of a row. A narrow type keeps the index's resident memory small.
type RowNumber = u16;

/// The index of a [`RowLookup`](super::RowLookup).
pub(super) struct HashIndex {
    buckets: HashMap<u32, HashBucket>,
    /// One entry for each row of the table. A row without a key has `None`.
    rows: FixedCapacityVec<Option<BucketLink>>,
}

/// The rows whose keys have the same hash.
struct HashBucket {
    first: RowNumber,
    len: RowNumber,
}

/// A row's hash, and its neighbors in its bucket.
#[derive(Clone, Copy)]
struct BucketLink {
    hash: u32,
    previous: RowNumber,
    next: RowNumber,
}

impl HashIndex {
    /// An index for a table of `rows` rows, which have at most `keys` different keys.
    pub fn new(rows: usize, keys: usize) -> Self {
        debug_assert!(RowNumber::try_from(rows).is_ok(), "the table has too many rows");
        HashIndex { buckets: HashMap::with_capacity(keys), rows: FixedCapacityVec::new(rows) }
    }

    /// Hashes a key. Two keys can have the same hash, and then share a bucket.
    #[allow(clippy::cast_possible_truncation, reason = "any bits of a hash will do")]
    pub fn hash(&self, key: impl Hash) -> u32 {
        self.buckets.hasher().hash_one(key) as u32
    }

    /// The first row with a hash, and the number of such rows.
    pub fn first_row_and_count(&self, hash: u32) -> (usize, usize) {
        self.buckets.get(&hash).map_or((0, 0), |bucket| (bucket.first.into(), bucket.len.into()))
    }

    /// The next row in the bucket of `row`. The first row follows the last.
    pub fn row_after(&self, row: usize) -> usize {
        self.row(row).map_or(0, |indexed| indexed.next.into())
    }

    /// Moves a row to the end of the bucket for `hash`, unless the row is already in that bucket.
    pub fn set(&mut self, row: usize, hash: u32) {
        if self.row(row).is_some_and(|indexed| indexed.hash == hash) {
            return;
        }
        self.remove(row);
        self.extend_to(row);
        let Some(entry) = self.rows.get_mut(row) else { return };
        let Ok(row) = RowNumber::try_from(row) else { return };
        *entry = Some(BucketLink { hash, previous: row, next: row });

        let bucket = self.buckets.entry(hash).or_insert(HashBucket { first: row, len: 0 });
        bucket.len += 1;
        let first = bucket.first;
        let last = self.row(first.into()).map_or(first, |indexed| indexed.previous);
        self.link_rows(last, row);
        self.link_rows(row, first);
    }

    /// Removes a row from its bucket, if it is in one.
    pub fn remove(&mut self, row: usize) {
        let Some(removed) = self.rows.get_mut(row).and_then(Option::take) else { return };
        self.link_rows(removed.previous, removed.next);
        match self.buckets.get_mut(&removed.hash) {
            Some(bucket) if bucket.len > 1 => {
                bucket.len -= 1;
                if usize::from(bucket.first) == row {
                    bucket.first = removed.next;
                }
            }
            _ => {
                self.buckets.remove(&removed.hash);
            }
        }
    }

    fn row(&self, row: usize) -> Option<&BucketLink> {
        self.rows.get(row)?.as_ref()
    }

    /// Appends rows without a key until `row` exists.
    fn extend_to(&mut self, row: usize) {
        for _ in self.rows.len()..=row {
            let pushed = self.rows.push(None);
            debug_assert!(pushed.is_ok(), "row {row} is beyond its index");
        }
    }

    /// Makes two rows neighbors.
    fn link_rows(&mut self, previous: RowNumber, next: RowNumber) {
        if let Some(Some(indexed)) = self.rows.get_mut(usize::from(previous)) {
            indexed.next = next;
        }
        if let Some(Some(indexed)) = self.rows.get_mut(usize::from(next)) {
            indexed.previous = previous;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use core::iter::successors;
    use oorandom::Rand32;
    use std::vec::Vec;

    #[test]
    fn each_bucket_has_its_rows_in_the_order_of_their_insertion() {
        let mut index = HashIndex::new(12, 4);
        let mut expected = Vec::new();
        let mut random = Rand32::new(0);
        for _ in 0..5000 {
            let row = random.rand_range(0..12) as usize;
            let hash = random.rand_range(0..6);
            if hash >= 4 {
                index.remove(row);
                expected.retain(|(old, _)| *old != row);
            } else {
                index.set(row, hash);
                if !expected.contains(&(row, hash)) {
                    expected.retain(|(old, _)| *old != row);
                    expected.push((row, hash));
                }
            }
            for hash in 0..4 {
                let (first, count) = index.first_row_and_count(hash);
                let rows = successors(Some(first), |row| Some(index.row_after(*row))).take(count);
                let expected_rows = expected.iter().filter(|(_, other)| *other == hash).map(|(row, _)| *row);
                assert!(rows.eq(expected_rows));
            }
        }
    }
}
