//! Checks whether encoding a message would lose a topic's identity, an error or acknowledgements.

use crate::wire::{Items, PreviousPartition, Read, Search, Str, Uuid, Write};

/// The type of a field that identifies topics.
pub(crate) trait Identity {
    /// The number of topics that the value identifies.
    fn topic_count(&self) -> usize;
}

impl Identity for Str<'_> {
    #[inline]
    fn topic_count(&self) -> usize {
        usize::from(!self.is_empty())
    }
}

impl Identity for Uuid {
    #[inline]
    fn topic_count(&self) -> usize {
        // Comparing the arrays would call `memcmp` on a microcontroller.
        usize::from(u128::from_ne_bytes(self.0) != 0)
    }
}

impl<T: Identity> Identity for Option<T> {
    fn topic_count(&self) -> usize {
        self.as_ref().map_or(0, T::topic_count)
    }
}

impl<T, V> Identity for Items<'_, T, V> {
    fn topic_count(&self) -> usize {
        self.len()
    }
}

/// Whether the topics of a field that is dropped are still identified by the field that is kept.
#[inline]
pub(crate) fn is_replaced(dropped: &impl Identity, kept: &impl Identity) -> bool {
    dropped.topic_count() <= kept.topic_count()
}

/// Whether there are entries with an error code, and all of them report a failure. `contains` searches the entries.
#[cold]
pub(crate) fn have_all_failed(contains: impl Fn(Search<'_>) -> bool) -> bool {
    contains(Search::Failure) && !contains(Search::Success)
}

/// Whether the topics list a partition twice in a row. Kafka would ignore the acknowledgements in the first entry.
#[inline]
pub(crate) fn repeats_partition<'a, T: Copy + From<V> + Write, V: Read<'a>>(topics: &Items<'a, T, V>) -> bool {
    topics.contains(Search::Repeated(&PreviousPartition::default()))
}
