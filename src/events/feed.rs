//! Shows a piece of a message that is already in memory to a reader in chunks, and copies only around the cut between two pieces.

#![expect(clippy::arithmetic_side_effects, reason = "positions stay inside the piece")]

use crate::read_error::ReadError;
use crate::window::{Received, Window, fill};

/// The fewest bytes that are copied to complete an item. Most records are smaller.
const MIN_COPY_LEN: usize = 256;

/// A piece of a message, and the window with the unread bytes of earlier pieces.
///
/// While the window has unread bytes, the reader reads there. Otherwise, it reads the piece. No item may be larger than the window, so
/// whether an item fits does not depend on where the pieces end. Content and runs of short records may span the whole piece.
pub(crate) struct Feed<'f, 'w> {
    window: &'f mut Window<'w>,
    piece: &'f [u8],
    /// The bytes before this position have been read, or copied into the window.
    start: usize,
    /// The bytes before this position have been shown to the reader.
    end: usize,
}

impl<'f, 'w> Feed<'f, 'w> {
    #[cfg_attr(kafka_view_small, inline(never))]
    #[cfg_attr(not(kafka_view_small), inline)]
    pub(crate) fn new(piece: &'f [u8], window: &'f mut Window<'w>) -> Self {
        let mut feed = Feed { window, piece, start: 0, end: 0 };
        feed.show_more();
        feed
    }

    /// Answers [`Next::More`](super::Next::More). Returns `false` if the piece is used up. Its unread bytes are then in the window.
    pub(crate) fn advance(&mut self) -> Result<bool, ReadError> {
        let shown = self.end;
        if shown == self.piece.len() {
            self.copy(usize::MAX);
            return Ok(false);
        }
        self.show_more();
        if self.end == shown {
            return Err(ReadError::WindowTooSmall { needed: self.capacity().saturating_add(1) });
        }
        Ok(true)
    }

    /// Releases up to `n` of the next bytes, and returns them. They are empty only if the piece is used up.
    #[cfg_attr(kafka_view_small, inline(never))]
    #[cfg_attr(not(kafka_view_small), inline)]
    pub(crate) fn take(&mut self, n: usize) -> &[u8] {
        if !self.window.is_empty() {
            return self.window.take(n);
        }
        let rest = self.piece.get(self.start..).unwrap_or_default();
        let taken = rest.get(..n).unwrap_or(rest);
        self.start += taken.len();
        self.show_piece();
        taken
    }

    /// Lets `read` take bytes from the whole rest of the piece, if the reader has left the window. `read` returns their number, and must take
    /// no item that is larger than the window.
    #[inline(always)]
    pub(super) fn read_in_place(&mut self, read: impl FnOnce(&'f [u8]) -> usize) {
        if self.return_to_piece() {
            self.start += read(self.piece.get(self.start..).unwrap_or_default());
            self.show_piece();
        }
    }

    #[cfg_attr(not(kafka_view_small), inline)]
    fn show_more(&mut self) {
        if self.return_to_piece() {
            self.show_piece();
        } else {
            // Doubling limits how often an incomplete item is read again.
            self.copy(self.window.unread().len().max(MIN_COPY_LEN));
        }
    }

    /// Empties the window if it has no byte of an earlier piece. Returns whether the reader continues in this piece.
    #[inline]
    fn return_to_piece(&mut self) -> bool {
        let held = self.window.unread().len();
        let Some(start) = self.start.checked_sub(held) else { return false };
        self.window.consume(held);
        self.start = start;
        true
    }

    #[inline]
    fn show_piece(&mut self) {
        self.end = self.piece.len().min(self.start.saturating_add(self.capacity()));
    }

    /// Moves up to `n` bytes from the piece into the window.
    fn copy(&mut self, n: usize) {
        let rest = self.piece.get(self.start..).unwrap_or_default();
        let space = self.window.space();
        let len = n.min(rest.len()).min(space.len());
        fill(space, rest.get(..len).unwrap_or_default());
        self.window.filled(len);
        self.start += len;
        self.end = self.start;
    }
}

impl Received for Feed<'_, '_> {
    #[inline]
    fn capacity(&self) -> usize {
        self.window.capacity()
    }

    #[cfg_attr(kafka_view_small, inline(never))]
    #[cfg_attr(not(kafka_view_small), inline)]
    fn unread_and_start(&mut self) -> (&[u8], &mut usize) {
        if self.window.is_empty() {
            (self.piece.get(self.start..self.end).unwrap_or_default(), &mut self.start)
        } else {
            self.window.unread_and_start()
        }
    }
}
