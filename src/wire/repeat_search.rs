//! Searches a request for a partition that it lists twice.
//!
//! A generated topic exists only while its closure pushes it, so the search keeps a *key* for each partition: the sum of its
//! topic's hash and its index. A repeat always has the same key, and two partitions of one topic never do. For partitions of different topics,
//! the chance is about 1 in 2^62.
//!
//! There is no heap for all keys. Each pass over the request keeps the next few in a table, and looks up all later ones.

use super::SMALL;
use crate::EncodeErrorKind;
use core::cell::Cell;

/// The most partitions, and the most topic entries, that the search compares. It bounds the work, even if a peer chose them.
const MAX_PARTITIONS: usize = 10_000;

/// The number of keys that one pass keeps.
const KEYS_PER_PASS: usize = if SMALL { 16 } else { 128 };

/// The table is at most half full, so every lookup reaches an empty slot.
const SLOTS: usize = 2 * KEYS_PER_PASS;

/// A slot without a key.
const EMPTY: u64 = 0;

/// 2^64 divided by the golden ratio.
const MULTIPLIER: u64 = 0x9e37_79b9_7f4a_7c15;

/// A hash table with linear probing.
type KeyTable = [Cell<u64>; SLOTS];

/// One pass over the partitions of a request.
pub struct RepeatSearch<'s> {
    /// The version of the request, which decides whether names or IDs identify its topics.
    pub(crate) version: i16,
    /// Without a table, the pass has one topic, and stops at the first index that does not ascend.
    table: Option<&'s KeyTable>,
    last_index: Cell<i64>,
    /// The key of the current topic's partition 0.
    topic_key: Cell<u64>,
    /// The number of partitions whose keys earlier passes have kept.
    checked: usize,
    /// The number of partitions in this pass so far.
    seen: Cell<usize>,
}

impl<'s> RepeatSearch<'s> {
    /// Checks a request with `entries` elements in its array of topics. `run_pass` searches the request once, and returns whether it stopped early.
    #[inline]
    pub(crate) fn check(
        version: i16,
        entries: usize,
        run_pass: &dyn Fn(&RepeatSearch<'_>) -> bool,
    ) -> Result<(), EncodeErrorKind> {
        if entries <= 1 && !run_pass(&RepeatSearch::new(version, None, 0)) {
            return Ok(());
        }
        compare_keys(version, entries, run_pass)
    }

    #[inline]
    fn new(version: i16, table: Option<&'s KeyTable>, checked: usize) -> Self {
        RepeatSearch {
            version,
            table,
            last_index: Cell::new(i64::MIN),
            topic_key: Cell::new(0),
            checked,
            seen: Cell::new(0),
        }
    }

    /// Moves on to the next entry, and returns whether the pass stops in it.
    ///
    /// `identity` is the topic's name or ID. `search_partitions` calls [`stops_at`](Self::stops_at) for the `len` partitions.
    #[inline]
    pub(crate) fn stops_in(&self, identity: &[u8], len: usize, search_partitions: impl FnOnce() -> bool) -> bool {
        if self.table.is_some() {
            let end = self.seen.get().saturating_add(len);
            let is_beyond_limit = end > MAX_PARTITIONS;
            if is_beyond_limit || end <= self.checked {
                self.seen.set(end);
                return is_beyond_limit;
            }
            // Bit 62 is set and bit 63 is clear, so adding an index never gives `EMPTY`.
            self.topic_key.set(hash(identity) >> 2 | 1 << 62);
        }
        search_partitions()
    }

    inline_on_hosts! {
        /// Moves on to the next partition of the topic, and returns whether the pass stops there.
        pub(crate) fn stops_at(&self, index: i32) -> bool {
            let Some(table) = self.table else {
                return self.last_index.replace(index.into()) >= index.into();
            };
            let position = self.seen.get();
            self.seen.set(position.wrapping_add(1));
            let Some(position_in_pass) = position.checked_sub(self.checked) else { return false };
            let key = self.topic_key.get().wrapping_add(index.cast_unsigned().into());
            look_up(table, key, position_in_pass < KEYS_PER_PASS)
        }
    }
}

/// Runs passes until each key has been compared with all later ones.
///
/// It is not inlined, so that other requests need no stack for the table.
#[inline(never)]
fn compare_keys(
    version: i16,
    entries: usize,
    run_pass: &dyn Fn(&RepeatSearch<'_>) -> bool,
) -> Result<(), EncodeErrorKind> {
    if entries > MAX_PARTITIONS {
        return Err(EncodeErrorKind::TooManyPartitions);
    }
    let mut checked = 0;
    loop {
        let table = [const { Cell::new(EMPTY) }; SLOTS];
        let search = RepeatSearch::new(version, Some(&table), checked);
        let has_stopped = run_pass(&search);
        if search.seen.get() > MAX_PARTITIONS {
            return Err(EncodeErrorKind::TooManyPartitions);
        }
        if has_stopped {
            return Err(EncodeErrorKind::DuplicatePartition);
        }
        checked = checked.wrapping_add(KEYS_PER_PASS);
        if checked >= search.seen.get() {
            return Ok(());
        }
    }
}

/// Returns whether the table contains the key. Otherwise, it inserts the key if `should_insert` is true.
#[inline]
#[expect(clippy::cast_possible_truncation, reason = "the shift leaves the number of a slot")]
fn look_up(table: &KeyTable, key: u64, should_insert: bool) -> bool {
    let mut at = (key.wrapping_mul(MULTIPLIER) >> const { u64::BITS - SLOTS.ilog2() }) as usize;
    while let Some(slot) = table.get(at % SLOTS) {
        if slot.get() == EMPTY {
            if should_insert {
                slot.set(key);
            }
            break;
        }
        if slot.get() == key {
            return true;
        }
        at = at.wrapping_add(1);
    }
    false
}

/// Hashes a name or an ID. It is not keyed, so it does not resist deliberate collisions.
#[inline]
fn hash(bytes: &[u8]) -> u64 {
    let (words, rest) = bytes.as_chunks();
    let hash = words.iter().fold(MULTIPLIER, |hash, word| mix(hash ^ u64::from_le_bytes(*word)));
    // The leading 1 marks the length.
    let last_word = rest.iter().fold(1, |word, byte| word << 8 | u64::from(*byte));
    mix(hash ^ last_word)
}

inline_on_hosts! {
    /// Folds a full product, so that the high bits of a word also change the low bits of the hash.
    #[expect(clippy::cast_possible_truncation, reason = "it takes both halves")]
    fn mix(word: u64) -> u64 {
        let product = u128::from(word).wrapping_mul(MULTIPLIER.into());
        product as u64 ^ (product >> 64) as u64
    }
}
