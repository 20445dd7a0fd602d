//! Checks whether encoding a message would lose a topic's identity, an error, records or acknowledgements.

use crate::wire::{Items, NameBuffer, Read, RepeatSearch, Search, Str, Uuid, Write};

/// The type of a field that identifies a topic.
pub(crate) trait Identity {
    /// Whether the value identifies a topic.
    fn is_set(&self) -> bool;
}

impl Identity for Str<'_> {
    #[inline]
    fn is_set(&self) -> bool {
        !self.is_empty()
    }
}

impl Identity for Uuid {
    #[inline]
    fn is_set(&self) -> bool {
        // Comparing the arrays would call `memcmp` on a microcontroller.
        u128::from_ne_bytes(self.0) != 0
    }
}

impl<T: Identity> Identity for Option<T> {
    fn is_set(&self) -> bool {
        self.as_ref().is_some_and(T::is_set)
    }
}

/// Whether the topic of a field that is dropped is still identified by the field that is kept.
#[inline]
pub(crate) fn is_replaced(dropped: &impl Identity, kept: &impl Identity) -> bool {
    !dropped.is_set() || kept.is_set()
}

/// Whether all names that are dropped are among those that are kept.
///
/// They must have the same order, so that one pass is enough. Generated names cannot be compared, so they count as lost.
pub(crate) fn are_named_in<'a>(dropped: &Items<'a, Str<'a>>, mut kept: impl Iterator<Item = Option<Str<'a>>>) -> bool {
    let found = dropped.iter().take_while(|name| kept.any(|kept| kept == Some(*name)));
    found.count() == dropped.len()
}

/// Whether there are entries with an error code, and all of them report a failure. `contains` searches the entries.
#[cold]
pub(crate) fn have_all_failed(contains: impl Fn(Search<'_>) -> bool) -> bool {
    contains(Search::Failure) && !contains(Search::Success)
}

/// Whether the topics list a partition twice. Kafka would ignore the records or acknowledgements of all but the last one.
///
/// It compares topics by name if it gets a buffer, and otherwise by ID. Each pass rules out a repeat of the partition that it picks.
/// If the topic's partitions ascend from there, it does so for the rest of the entry too.
///
/// `message_len` limits the passes, so that a generated array that keeps growing cannot hang the search.
#[inline(never)]
pub(crate) fn repeats_partition<'a, T: Copy + From<V> + Write, V: Read<'a>>(
    topics: &Items<'a, T, V>,
    name: Option<&NameBuffer>,
    message_len: usize,
) -> bool {
    let mut checked_entries = 0;
    let mut checked_partitions = 0;
    for _ in 0..message_len {
        let search = RepeatSearch::new(checked_entries, checked_partitions, name);
        if topics.contains(Search::Repeated(&search)) {
            return true;
        }
        if !search.is_ascending() {
            checked_partitions = checked_partitions.wrapping_add(1);
        } else if search.has_other_topic() {
            checked_entries = search.entry().wrapping_add(1);
            checked_partitions = 0;
        } else {
            break;
        }
    }
    false
}
