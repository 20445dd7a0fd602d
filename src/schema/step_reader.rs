//! The bytes of a message that have arrived, and the place where reading resumes.

use super::tag;
use crate::error::{DecodeError, clamp};
use crate::wire::{Reader, SMALL};

/// Reads a message in steps that either complete or can be repeated with more bytes.
///
/// A step reads, calls [`commit`](Self::commit), and changes its own state only if that succeeds. Lengths and counts are checked
/// against the end of the message, so a step can skip bytes that have not arrived.
#[derive(Clone, Copy)]
pub(crate) struct StepReader<'a> {
    reader: Reader<'a>,
    bytes: &'a [u8],
    /// The end of the message, or of the tagged field that is being read. It may lie after `bytes`.
    end: usize,
    /// The end of the last complete step.
    committed: usize,
}

impl<'a> StepReader<'a> {
    /// Reads a message whose bytes have all arrived.
    pub(crate) fn whole(reader: Reader<'a>) -> Self {
        Self::chunk(reader, 0, reader.rest().len())
    }

    /// Reads a message from `start` to `end`. Both count from the first byte of a new reader, and may lie after its last byte.
    pub(super) fn chunk(mut reader: Reader<'a>, start: usize, end: usize) -> Self {
        let bytes = reader.rest();
        reader.set_position(start);
        StepReader { reader, bytes, end, committed: start }
    }

    pub(super) fn reader(&mut self) -> &mut Reader<'a> {
        &mut self.reader
    }

    pub(super) fn version(&self) -> i16 {
        self.reader.version
    }

    /// Returns the end of the last complete step.
    pub(crate) fn position(&self) -> usize {
        self.committed
    }

    /// Whether a step was invalid, or lacked bytes.
    pub(super) fn has_failed(&self) -> bool {
        self.reader.position() > self.end
    }

    /// Whether the step has moved past the bytes that have arrived.
    pub(super) fn is_past_received(&self) -> bool {
        self.reader.failed()
    }

    /// Fails the step in that case.
    #[inline]
    pub(super) fn require_received(&mut self) {
        if self.is_past_received() {
            self.reader.ran_out();
        }
    }

    pub(super) fn error(&self) -> Option<DecodeError> {
        self.reader.check().err().filter(|_| self.has_failed())
    }

    /// Ends a step. Returns `false` if it has failed.
    #[inline]
    pub(super) fn commit(&mut self) -> bool {
        if self.has_failed() {
            return false;
        }
        self.committed = self.reader.position();
        true
    }

    /// Runs `read` on a copy, which must neither enter nor leave a tagged field.
    ///
    /// The compiler keeps a source in registers as long as no function gets its address.
    #[inline(always)]
    pub(super) fn on_copy<T>(&mut self, read: impl FnOnce(&mut Self) -> T) -> T {
        if SMALL {
            return read(self);
        }
        let mut copy = *self;
        let value = read(&mut copy);
        self.reader.go_on(copy.reader);
        self.committed = copy.committed;
        value
    }

    /// Reads ahead without moving. The step fails if the bytes have not arrived.
    pub(super) fn peek<T>(&mut self, read: impl FnOnce(&mut Reader<'a>) -> T) -> T {
        let start = self.reader.position();
        let value = read(&mut self.reader);
        self.require_received();
        if !self.has_failed() {
            self.reader.set_position(start);
        }
        value
    }

    /// Skips `count` elements of `width` bytes each, at the end of a step. The count was just read.
    #[inline]
    pub(super) fn skip(&mut self, count: usize, width: u8) {
        if usize::BITS >= 64 {
            // A count has 32 bits, so nothing overflows, and `commit` finds a position after the end.
            return self.reader.skip_fixed(count.wrapping_mul(width.into()));
        }
        let len = count.saturating_mul(width.into());
        if self.reader.fits(len, self.end) {
            self.reader.skip_fixed(len);
        }
    }

    /// Reads the count of an array. `None` for null, or after an error.
    #[inline]
    pub(super) fn count(&mut self, is_nullable: bool) -> Option<u32> {
        let count = self.reader.long_length(is_nullable)?;
        self.checked_count(count)
    }

    /// Checks a count that was just read. An element has at least one byte.
    #[inline]
    pub(super) fn checked_count(&mut self, count: usize) -> Option<u32> {
        self.reader.fits(count, self.end).then_some(clamp(count))
    }

    /// Reads the count of a tag section. A tagged field has at least two bytes.
    #[inline]
    pub(super) fn tag_count(&mut self) -> u32 {
        let count = self.reader.tag_section();
        if count > 0 {
            self.reader.fits((count as usize).saturating_mul(2), self.end);
        }
        count
    }

    /// Limits reading to a tagged value of `size` bytes, all of which must have arrived. Returns the previous limit.
    pub(super) fn enter_tag(&mut self, size: usize) -> usize {
        let outer_end = self.end;
        let value = self.reader.take(size);
        if !self.has_failed() {
            self.end = self.reader.position();
            tag::enter(value, &mut self.reader, self.bytes);
        }
        outer_end
    }

    /// Restores the limit after a tagged value. Fails, and returns `false`, if the value did not fill its size.
    #[cold]
    pub(super) fn leave_tag(&mut self, outer_end: usize) -> bool {
        self.end = outer_end;
        tag::leave(&mut self.reader, self.bytes, outer_end)
    }
}
