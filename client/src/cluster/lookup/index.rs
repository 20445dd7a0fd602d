//! A hash map from the digest of a key to its rows, which form a ring in the order of their arrival.

use crate::slot::Reserved;
use core::hash::{BuildHasher, Hash};
use hashbrown::HashMap;

/// The position of a row. Small entries keep the resident part of the map small.
type Row = u16;

pub(in crate::cluster) struct Index {
    rings: HashMap<u32, Ring>,
    /// By row.
    members: Reserved<Option<Member>>,
    len: usize,
}

struct Ring {
    first: Row,
    len: Row,
}

#[derive(Clone, Copy)]
struct Member {
    digest: u32,
    previous: Row,
    next: Row,
}

impl Index {
    /// An index for a table of `rows`, with room for this many different `keys`.
    pub fn new(rows: usize, keys: usize) -> Self {
        debug_assert!(Row::try_from(rows).is_ok(), "the table has too many rows");
        Index { rings: HashMap::with_capacity(keys), members: Reserved::new(rows), len: 0 }
    }

    /// The number of rows that have a key.
    pub fn len(&self) -> usize {
        self.len
    }

    /// Two keys can have the same digest, and then share a ring.
    #[allow(clippy::cast_possible_truncation, reason = "any bits of a hash will do")]
    pub fn digest(&self, key: impl Hash) -> u32 {
        self.rings.hasher().hash_one(key) as u32
    }

    /// The first row of a ring, and the number of its rows.
    pub fn ring(&self, digest: u32) -> (usize, usize) {
        self.rings.get(&digest).map_or((0, 0), |ring| (ring.first.into(), ring.len.into()))
    }

    /// Returns `row`, and moves it to the next of its ring.
    pub fn step(&self, row: &mut usize) -> usize {
        let next = self.member(*row).map_or(0, |member| member.next);
        core::mem::replace(row, next.into())
    }

    /// Moves a row to the end of a ring, unless it is in that ring.
    pub fn set(&mut self, row: usize, digest: u32) {
        if self.member(row).is_some_and(|member| member.digest == digest) {
            return;
        }
        self.remove(row);
        while self.members.len() <= row && self.members.push(None).is_ok() {}
        debug_assert!(row < self.members.len(), "row {row} is beyond its index");
        let (Some(place), Ok(row)) = (self.members.get_mut(row), Row::try_from(row)) else { return };
        *place = Some(Member { digest, previous: row, next: row });
        let ring = self.rings.entry(digest).or_insert(Ring { first: row, len: 0 });
        ring.len += 1;
        self.len += 1;
        let first = ring.first;
        let last = self.member(first.into()).map_or(first, |first| first.previous);
        self.join(last, row);
        self.join(row, first);
    }

    pub fn remove(&mut self, row: usize) {
        let Some(Member { digest, previous, next }) = self.members.get_mut(row).and_then(Option::take) else { return };
        self.len -= 1;
        self.join(previous, next);
        match self.rings.get_mut(&digest) {
            Some(ring) if ring.len > 1 => {
                ring.len -= 1;
                if usize::from(ring.first) == row {
                    ring.first = next;
                }
            }
            _ => drop(self.rings.remove(&digest)),
        }
    }

    fn member(&self, row: usize) -> Option<&Member> {
        self.members.get(row)?.as_ref()
    }

    fn join(&mut self, previous: Row, next: Row) {
        if let Some(Some(member)) = self.members.get_mut(usize::from(previous)) {
            member.next = next;
        }
        if let Some(Some(member)) = self.members.get_mut(usize::from(next)) {
            member.previous = previous;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use oorandom::Rand32;
    use std::vec::Vec;

    #[test]
    fn each_ring_has_its_rows_in_the_order_of_their_arrival() {
        let (mut index, mut expected, mut random) = (Index::new(12, 4), Vec::new(), Rand32::new(0));
        for _ in 0..5000 {
            let (row, digest) = (random.rand_range(0..12) as usize, random.rand_range(0..6));
            if digest >= 4 {
                index.remove(row);
                expected.retain(|(old, _)| *old != row);
            } else {
                index.set(row, digest);
                if !expected.contains(&(row, digest)) {
                    expected.retain(|(old, _)| *old != row);
                    expected.push((row, digest));
                }
            }
            assert_eq!(index.len(), expected.len());
            for digest in 0..4 {
                let (mut next, len) = index.ring(digest);
                let rows = expected.iter().filter(|row| row.1 == digest).map(|row| row.0);
                assert!((0..len).map(|_| index.step(&mut next)).eq(rows));
            }
        }
    }
}
