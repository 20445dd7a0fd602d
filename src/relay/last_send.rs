//! The bytes of the latest `Send`, whose end the user may hand back.

use crate::window::Window;
use core::mem;

/// Where the bytes of the latest `Send` are. They stay there until the next step.
#[derive(Clone, Copy)]
pub(super) struct LastSend {
    place: Place,
    len: usize,
    /// The number of bytes at their end that the user has handed back.
    unsent: usize,
}

#[derive(Clone, Copy)]
enum Place {
    /// They are the bytes that the window has released last.
    Window,
    /// They end at this position in the memory for changed bytes.
    Changed { end: usize },
}

impl LastSend {
    pub(super) const NONE: Self = Self::unchanged(0);

    /// The `len` bytes that the window has just released.
    pub(super) const fn unchanged(len: usize) -> Self {
        LastSend { place: Place::Window, len, unsent: 0 }
    }

    /// The first `len` bytes of the memory for changed bytes.
    pub(super) const fn changed(len: usize) -> Self {
        LastSend { place: Place::Changed { end: len }, len, unsent: 0 }
    }

    pub(super) fn hand_back(&mut self, len: usize) {
        self.unsent = len.min(self.len);
    }

    /// Forgets the bytes that were written. Returns whether others are left, which then are the next `Send`.
    pub(super) fn keep_unsent(&mut self) -> bool {
        self.len = mem::take(&mut self.unsent);
        self.len > 0
    }

    pub(super) fn bytes<'b>(&self, window: &'b Window<'_>, changed: &'b [u8]) -> &'b [u8] {
        match self.place {
            Place::Window => window.released(self.len),
            Place::Changed { end } => changed.get(end.saturating_sub(self.len)..end).unwrap_or_default(),
        }
    }

    /// The number of released bytes that the window must not overwrite.
    pub(super) const fn len_in_window(&self) -> usize {
        match self.place {
            Place::Window => self.len,
            Place::Changed { .. } => 0,
        }
    }
}
