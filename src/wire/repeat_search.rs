//! One pass of the search for a partition that a request lists twice.
//!
//! A generated topic exists only while its closure pushes it. The closure may hold a lock then, so it must not run again until
//! it has returned. Each pass therefore copies the identity of one partition, and compares it with the partitions after it.

use super::{Str, Uuid};
use core::cell::{Cell, RefCell};

/// One byte more than Kafka allows in a topic name, so that no valid name equals the start of a longer one.
const MAX_NAME_LEN: usize = 250;

/// Room for a copy of a topic name.
pub(crate) type NameBuffer = RefCell<heapless::Vec<u8, MAX_NAME_LEN>>;

/// Picks one partition of a request, and finds the later ones that repeat it.
///
/// An *entry* is an element of the request's array of topics. Several entries can have the same topic.
pub struct RepeatSearch<'s> {
    /// The number of entries so far.
    entries_seen: Cell<usize>,
    /// The first entry to search. Once a partition is picked, it is that partition's entry.
    entry: Cell<usize>,
    /// How many partitions come before the one to pick.
    partitions_to_skip: Cell<usize>,
    /// The topic of the picked partition, if the version has names.
    name: Option<&'s NameBuffer>,
    /// The same, if the version has IDs.
    topic_id: Cell<Uuid>,
    /// The index of the picked partition.
    picked: Cell<Option<i32>>,
    /// The highest index of the topic, from the picked partition on. It is `i32::MAX` until a partition is picked.
    highest: Cell<i32>,
    is_ascending: Cell<bool>,
    has_other_topic: Cell<bool>,
}

impl<'s> RepeatSearch<'s> {
    /// Skips entries and then partitions, and picks the next partition. It compares topics by name if it gets a buffer, and
    /// otherwise by ID.
    #[inline]
    pub(crate) fn new(entries_to_skip: usize, partitions_to_skip: usize, name: Option<&'s NameBuffer>) -> Self {
        RepeatSearch {
            entries_seen: Cell::new(0),
            entry: Cell::new(entries_to_skip),
            partitions_to_skip: Cell::new(partitions_to_skip),
            name,
            topic_id: Cell::new(Uuid::ZERO),
            picked: Cell::new(None),
            highest: Cell::new(i32::MAX),
            is_ascending: Cell::new(true),
            has_other_topic: Cell::new(false),
        }
    }

    /// Moves on to the next entry, and returns whether to search its partitions.
    #[inline]
    pub(crate) fn enter_topic(&self, topic_id: &Uuid) -> bool {
        self.enter(|| self.topic_id.set(*topic_id), || self.topic_id.get() == *topic_id)
    }

    /// Same as [`enter_topic`](Self::enter_topic), for a request that has names in some versions.
    #[inline]
    pub(crate) fn enter_named_topic(&self, name: Str<'_>, topic_id: &Uuid) -> bool {
        let Some(buffer) = self.name else { return self.enter_topic(topic_id) };
        let name = name.as_bytes().get(..MAX_NAME_LEN).unwrap_or(name.as_bytes());
        let keep_name = || {
            if let Ok(mut copy) = buffer.try_borrow_mut() {
                copy.clear();
                let _ = copy.extend_from_slice(name); // it has been cut to fit
            }
        };
        self.enter(keep_name, || buffer.try_borrow().is_ok_and(|copy| copy.as_slice() == name))
    }

    #[inline]
    fn enter(&self, keep_topic: impl FnOnce(), is_same_topic: impl FnOnce() -> bool) -> bool {
        let entry = self.entries_seen.get();
        self.entries_seen.set(entry.wrapping_add(1));
        if entry < self.entry.get() {
            return false;
        }
        if self.picked.get().is_none() {
            self.entry.set(entry);
            keep_topic();
            return true;
        }
        if is_same_topic() {
            return true;
        }
        self.has_other_topic.set(true);
        false
    }

    /// Moves on to the next partition of the topic, and returns whether it repeats the picked one.
    #[inline]
    pub(crate) fn is_repeated_by(&self, index: i32) -> bool {
        if index > self.highest.get() {
            self.highest.set(index);
            return false;
        }
        if let Some(picked) = self.picked.get() {
            self.is_ascending.set(false);
            return index == picked;
        }
        if let Some(left) = self.partitions_to_skip.get().checked_sub(1) {
            self.partitions_to_skip.set(left);
            return false;
        }
        self.picked.set(Some(index));
        self.highest.set(index);
        false
    }

    /// The position of the entry with the picked partition.
    #[inline]
    pub(crate) fn entry(&self) -> usize {
        self.entry.get()
    }

    /// Whether the topic's partitions ascend from the picked one on, so that none of them repeats another.
    #[inline]
    pub(crate) fn is_ascending(&self) -> bool {
        self.is_ascending.get()
    }

    /// Whether another topic follows the picked partition.
    #[inline]
    pub(crate) fn has_other_topic(&self) -> bool {
        self.has_other_topic.get()
    }
}
