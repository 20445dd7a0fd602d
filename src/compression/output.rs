//! Where the decompressors write their output.

#![expect(
    clippy::arithmetic_side_effects,
    reason = "the output stays below its limit, and positions inside the memory"
)]

use super::decompress_error::DecompressErrorKind as Kind;
use crate::window::{Window, fill};

/// The most bytes of history that are moved for each byte of output. Each move must free a 32nd of the history's length.
pub(super) const MAX_MOVED_PER_BYTE: usize = 32;

/// The output of a codec: a window that also keeps the bytes that the format refers back to, and a limit on the total output.
///
/// ```text
/// | history | unread | free |
/// ```
pub(super) struct Output<'w> {
    window: Window<'w>,
    /// The total size of the output so far.
    total: u64,
    /// The maximum total size.
    limit: u64,
    /// The size of the piece that the reader wants. It only affects errors.
    pub(super) wanted: usize,
}

#[allow(dead_code, reason = "each codec uses some of them")]
impl<'w> Output<'w> {
    pub(super) const fn new(memory: &'w mut [u8], limit: u64) -> Self {
        Output { window: Window::new(memory), total: 0, limit, wanted: 0 }
    }

    /// Discards everything, for another payload.
    pub(super) fn clear(&mut self) {
        self.window.consume(usize::MAX);
        self.window.keep(0);
        (self.total, self.wanted) = (0, 0);
    }

    #[inline]
    pub(super) fn unread(&self) -> &[u8] {
        self.window.unread()
    }

    #[inline]
    pub(super) fn take(&mut self, n: usize) -> &[u8] {
        self.window.take(n)
    }

    pub(super) fn into_unread(self) -> &'w [u8] {
        self.window.into_unread()
    }

    /// The total size of the output so far.
    pub(super) const fn total(&self) -> u64 {
        self.total
    }

    /// The position of the first unread byte in the output.
    pub(super) fn position(&self) -> u64 {
        self.total - self.unread().len() as u64
    }

    /// The error for `more` bytes of output, which would exceed the limit.
    pub(super) fn too_large(&self, more: u64) -> Kind {
        Kind::TooLarge { needed: size(self.total.saturating_add(more)) }
    }

    /// The maximum total size.
    pub(super) const fn limit(&self) -> u64 {
        self.limit
    }

    /// The number of bytes left up to the limit.
    pub(super) const fn left(&self) -> u64 {
        self.limit - self.total
    }

    /// The last `history` bytes followed by the free space, and the position of the free space in this slice.
    pub(super) fn tail(&mut self, history: usize) -> (&mut [u8], usize) {
        let left = size(self.left());
        let (tail, at) = self.window.tail(history);
        let end = at + left.min(tail.len() - at);
        (tail.get_mut(..end).unwrap_or_default(), at)
    }

    /// Same as [`tail`](Self::tail), as two slices.
    pub(super) fn split(&mut self, history: usize) -> (&[u8], &mut [u8]) {
        let (tail, at) = self.tail(history);
        let (history, room) = tail.split_at_mut_checked(at).unwrap_or_default();
        (history, room)
    }

    /// The size of the free space.
    pub(super) fn room(&mut self) -> usize {
        self.split(0).1.len()
    }

    /// Reports that `n` bytes were written into the free space.
    pub(super) fn written(&mut self, n: usize) {
        self.window.filled(n);
        self.total += n as u64;
    }

    /// Copies `bytes` into the free space, as far as they fit.
    pub(super) fn write(&mut self, bytes: &[u8]) {
        let (_, room) = self.split(0);
        fill(room, bytes);
        let n = bytes.len().min(room.len());
        self.written(n);
    }

    /// Makes space for at least `least` bytes, which currently do not fit, and keeps the last `history` bytes.
    ///
    /// If the memory is too small, the error asks for the size of the history, the wanted piece and `step`. A payload may lie
    /// about the wanted piece: if it ends above the limit, that is the error, because no memory would be sufficient.
    pub(super) fn make_room(&mut self, history: usize, least: usize, step: usize) -> Result<(), Kind> {
        if self.left() < least as u64 {
            return Err(self.too_large(least as u64));
        }
        let unread = self.unread().len();
        let filled = self.window.tail(usize::MAX).1;
        if filled >= unread.max(history) + history / MAX_MOVED_PER_BYTE {
            self.window.keep(history);
        }
        if self.room() >= least {
            return Ok(());
        }
        let missing = self.wanted.saturating_sub(unread) as u64;
        if missing > self.left() {
            return Err(self.too_large(missing));
        }
        Err(Kind::MemoryTooSmall { needed: unread.max(self.wanted).max(history).saturating_add(step) })
    }
}

/// Converts a size, and caps it at the size of the address space.
pub(super) fn size(n: u64) -> usize {
    usize::try_from(n).unwrap_or(usize::MAX)
}
