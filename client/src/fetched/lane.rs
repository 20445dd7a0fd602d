//! Keeps apart the responses that are read at the same time.

use crate::platform::HAS_STD;
use crate::slot::{Slot, SocketSlot};

/// A place in which one response at a time is read. With a batch queue, each socket has its own lane. Otherwise all sockets share
/// the first lane, because there is only one record buffer.
#[derive(Clone, Copy, PartialEq)]
pub(crate) struct Lane(pub(super) [usize; HAS_STD as usize]);

impl Lane {
    pub(super) const FIRST: Self = Lane([0; HAS_STD as usize]);

    pub(super) fn of(socket: SocketSlot) -> Self {
        Lane([socket.index(); HAS_STD as usize])
    }
}

/// One value for each lane. The value of the first lane needs no heap.
#[derive(Default)]
pub(crate) struct PerLane<T> {
    first: T,
    #[cfg(feature = "std")]
    others: alloc::vec::Vec<T>,
}

impl<T: Default> PerLane<T> {
    pub(super) fn first(&self) -> &T {
        &self.first
    }

    #[cfg(feature = "std")]
    pub fn at(&mut self, Lane([lane]): Lane) -> &mut T {
        if self.others.len() < lane {
            self.others.resize_with(lane, T::default);
        }
        lane.checked_sub(1).and_then(|index| self.others.get_mut(index)).unwrap_or(&mut self.first)
    }

    #[cfg(not(feature = "std"))]
    pub fn at(&mut self, _: Lane) -> &mut T {
        &mut self.first
    }
}
