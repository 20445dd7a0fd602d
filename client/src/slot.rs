//! Typed positions in the client's tables, and the collections that they index.
//!
//! A collection lives in the arrays of a `Memory`, and after `Memory::on_heap` also on the heap. Only this module knows which.

mod fixed_capacity_vec;
mod list;
mod ready_set;
mod table;

pub(crate) use fixed_capacity_vec::FixedCapacityVec;
pub(crate) use list::{List, ListStorage};
pub(crate) use ready_set::{PartitionQueue, PartitionQueueLink, ReadyPartitionSet};
pub(crate) use table::{InvalidSlotFlag, Table, TableStorage};

use core::fmt;
use core::num::NonZeroUsize;

/// A typed index. All tables about the same kind of thing, such as partitions, are indexed with the same slots.
pub(crate) trait Slot: Copy + 'static {
    fn at(index: usize) -> Self;

    fn index(self) -> usize;
}

macro_rules! slots {
    ($($(#[$doc:meta])* $name:ident;)+) => { $(
        $(#[$doc])*
        // The index is stored plus 1, so that an `Option` of a slot takes one word.
        #[derive(Clone, Copy, PartialEq, Eq, Hash)]
        pub(crate) struct $name(NonZeroUsize);

        impl $name {
            #[allow(dead_code, reason = "not every kind of slot needs it")]
            pub const FIRST: Self = $name(NonZeroUsize::MIN);
        }

        impl Slot for $name {
            fn at(index: usize) -> Self {
                $name(NonZeroUsize::MIN.saturating_add(index))
            }

            fn index(self) -> usize {
                self.0.get() - 1
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.index().fmt(f)
            }
        }

        #[cfg(feature = "defmt")]
        impl defmt::Format for $name {
            fn format(&self, f: defmt::Formatter<'_>) {
                self.index().format(f);
            }
        }
    )+ };
}

slots! {
    /// A socket, whichever broker it is connected to.
    SocketSlot;
    /// A topic that the client uses.
    TopicSlot;
    /// A partition of any of those topics. It is not the partition's index in its topic.
    PartitionSlot;
    /// A batch in the producer's pool.
    BatchSlot;
    /// A broker that a share consumer fetches from.
    FlowSlot;
}

/// The first `len` slots. The iterator borrows nothing, so a loop can change the table.
pub(crate) fn slots<S: Slot>(len: usize) -> impl Iterator<Item = S> {
    (0..len).map(S::at)
}

/// All `len` slots, starting at the index `first` and wrapping around.
pub(crate) fn slots_wrapping_from<S: Slot>(first: usize, len: usize) -> impl Iterator<Item = S> {
    (first..first + len).map(move |index| S::at(if index < len { index } else { index - len }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::vec::Vec;

    #[test]
    fn a_rotation_visits_each_slot_once() {
        let rotation = |first| slots_wrapping_from::<SocketSlot>(first, 3).map(Slot::index).collect::<Vec<_>>();
        assert_eq!([rotation(0), rotation(2), rotation(3)], [[0, 1, 2], [2, 0, 1], [0, 1, 2]]);
    }
}
