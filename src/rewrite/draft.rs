//! The changed message, while it is written.

#![expect(
    clippy::arithmetic_side_effects,
    reason = "positions in the original are in memory, and places in the copy are at most `MAX_LEN`"
)]

use crate::error::{EncodeError, EncodeErrorKind, FieldId, clamp};
use crate::frame::PREFIX;
use crate::window::{fill, shift};
use crate::wire::{Buffer, Writer};

/// The length at which the copy stops growing. No buffer is longer, and the sum of two places does not overflow.
const MAX_LEN: usize = isize::MAX as usize;

/// A copy of a message with changes.
///
/// Bytes are copied late, right before the next change, so a message without changes is not copied. What does not fit into the
/// buffer is counted.
pub(super) struct Draft<'b> {
    /// The original. All positions named `at` count from its start.
    input: &'b [u8],
    buf: Buffer<'b>,
    /// The length of the copy so far, also of what did not fit.
    len: usize,
    /// The largest length from which a count or size got shorter. The bytes after it had to fit before they moved to the front.
    peak: usize,
    /// The position up to which the original was copied, replaced or left out.
    done: usize,
    is_changed: bool,
    error: Option<EncodeError>,
}

/// A length or count in the original that may need another value in the copy.
#[derive(Clone, Copy)]
pub(super) struct Length {
    /// Its place in the copy.
    place: usize,
    /// Its size in the original.
    size: usize,
    encoding: Encoding,
}

#[derive(Clone, Copy)]
pub(super) enum Encoding {
    /// The length of a string or bytes, or the count of an array.
    Long { is_flexible: bool },
    /// The size of a tagged field.
    TagSize,
}

/// A state of the copy that later changes do not affect.
#[derive(Clone, Copy, Default)]
pub(super) struct Checkpoint {
    len: usize,
    done: usize,
}

/// How a field is written.
#[derive(Clone, Copy)]
pub(super) struct FieldContext {
    pub(super) field: FieldId,
    pub(super) version: i16,
    pub(super) is_flexible: bool,
}

impl<'b> Draft<'b> {
    /// Leaves the first `start` bytes of the buffer free.
    pub(super) fn new(input: &'b [u8], buf: Buffer<'b>, start: usize) -> Self {
        Draft { input, buf, len: start, peak: 0, done: 0, is_changed: false, error: None }
    }

    /// The place in the copy where the original's byte `at` comes. It must not have been copied yet.
    pub(super) fn place_of(&self, at: usize) -> usize {
        self.place_after(at.saturating_sub(self.done))
    }

    /// The place `n` bytes after the copy so far. As a position in memory, `n` is at most `MAX_LEN`.
    fn place_after(&self, n: usize) -> usize {
        MAX_LEN.min(self.len + n)
    }

    /// Makes room for a copy of `len` bytes, if the buffer can grow. Returns whether it did.
    #[inline]
    fn grow(&mut self, len: usize) -> bool {
        // Most messages grow by less than an eighth, and need one allocation.
        let with_slack = |len: usize| len + len / 8 + 64;
        len > self.buf.bytes().len() && self.buf.grow(with_slack(len.max(self.input.len())))
    }

    /// Copies the original up to `at`.
    fn copy_to(&mut self, at: usize) {
        let bytes = self.input.get(self.done..at).unwrap_or_default();
        let end = self.place_after(bytes.len());
        self.grow(end);
        fill(self.buf.bytes().get_mut(self.len..).unwrap_or_default(), bytes);
        self.len = end;
        self.done = self.done.max(at);
    }

    /// Writes something that the original does not have at this place.
    pub(super) fn write(&mut self, context: FieldContext, write: &mut dyn FnMut(&mut Writer<'_>)) {
        self.is_changed = true;
        self.len = loop {
            let free = self.buf.bytes().get_mut(self.len..).unwrap_or_default();
            let mut w = Writer::new(free, context.version, context.is_flexible);
            w.at(context.field.struct_id, context.field.field);
            write(&mut w);
            let end = match w.count() {
                Ok(written) => self.place_after(written.min(MAX_LEN)),
                Err(error) => return self.fail(error.kind, error.field),
            };
            if !self.grow(end) {
                break end;
            }
        };
    }

    /// The bytes from `place` on. `None` if they did not fit.
    pub(super) fn written_from(&mut self, place: usize) -> Option<&[u8]> {
        self.buf.bytes().get(place..self.len)
    }

    pub(super) fn original_from(&self, at: usize) -> &'b [u8] {
        self.input.get(at..).unwrap_or_default()
    }

    /// The size of the buffer that the changes so far need.
    pub(super) fn needed(&self) -> usize {
        self.len.max(self.peak)
    }

    pub(super) fn checkpoint(&self) -> Checkpoint {
        Checkpoint { len: self.len, done: self.done }
    }

    /// Drops the changes after a checkpoint, and copies the original as far towards `end` as it fits. Returns the position that
    /// it has reached in the original, and the length of the copy.
    pub(super) fn finish_at(mut self, checkpoint: Checkpoint, end: usize) -> Result<(usize, usize), EncodeError> {
        if let Some(error) = self.error {
            return Err(error);
        }
        self.len = checkpoint.len;
        self.done = checkpoint.done;
        let end = end.min(self.fitting_end());
        self.copy_to(end);
        Ok((self.done, self.len))
    }

    /// The position up to which the original fits into the buffer. It is never before the end of the last change.
    pub(super) fn fitting_end(&mut self) -> usize {
        let free = self.buf.bytes().len().saturating_sub(self.len);
        self.input.len().min(self.done + free)
    }

    /// Whether the original was not changed from its byte `at` on.
    pub(super) fn is_original_from(&self, at: usize) -> bool {
        self.done <= at
    }

    /// Removes what the copy has from `place` on, with its errors, up to the original's byte `end`. `start` is the original's byte at
    /// that place.
    pub(super) fn remove(&mut self, place: usize, start: usize, end: usize) {
        if self.done > start {
            self.len = place;
        } else {
            self.copy_to(start);
        }
        if self.error.is_some_and(|error| error.offset >= clamp(place)) {
            self.error = None;
        }
        self.done = end;
        self.is_changed = true;
    }

    /// The length in the original from `at` to `end`.
    pub(super) fn length(&self, at: usize, end: usize, encoding: Encoding) -> Length {
        Length { place: self.place_of(at), size: end - at, encoding }
    }

    /// Writes a new value for a length. Everything after it in the copy belongs to what it counts.
    pub(super) fn set_length(&mut self, length: Length, value: usize) {
        let mut new = [0; 5];
        let mut w = Writer::new(&mut new, 0, !matches!(length.encoding, Encoding::Long { is_flexible: false }));
        match length.encoding {
            Encoding::Long { .. } => w.long_length(Some(value)),
            Encoding::TagSize => w.tag_size(value),
        }
        let size = match w.count() {
            Ok(size) => size,
            Err(error) => return self.fail(error.kind, FieldId::default()),
        };
        let new = new.get(..size).unwrap_or_default();
        let old_end = length.place + length.size;
        let new_end = length.place + size;
        let counted = self.len.saturating_sub(old_end);
        if new_end != old_end {
            self.grow(MAX_LEN.min(new_end + counted));
            shift(self.buf.bytes(), old_end, new_end, counted);
            // An error moves with its field. Otherwise, replacing the field that takes its place would clear it.
            if let Some(error) = self.error.as_mut().filter(|error| error.offset >= clamp(old_end)) {
                error.offset = clamp((error.offset as usize).saturating_sub(old_end) + new_end);
            }
        }
        if new_end < old_end {
            self.peak = self.peak.max(self.len);
        }
        self.len = MAX_LEN.min(new_end + counted);
        fill(self.buf.bytes().get_mut(length.place..new_end).unwrap_or_default(), new);
    }

    /// Copies the message even if nothing changes.
    pub(super) fn force_copy(&mut self) {
        self.is_changed = true;
    }

    /// Keeps an error, unless there is an earlier one.
    pub(super) fn fail(&mut self, kind: EncodeErrorKind, field: FieldId) {
        let offset = clamp(self.len);
        self.error.get_or_insert(EncodeError { kind, field, offset });
        // The next field has another place, so the error stays when that one is replaced.
        self.len = self.place_after(1);
    }

    /// Copies the rest of the original, and returns the length of the copy. `None` if nothing was changed.
    pub(super) fn finish(mut self) -> Result<Option<usize>, EncodeError> {
        if let Some(error) = self.error {
            return Err(error);
        }
        if !self.is_changed {
            return Ok(None);
        }
        self.copy_to(self.input.len());
        let needed = self.needed();
        if needed > self.buf.bytes().len() {
            return Err(buffer_too_small(needed, self.buf.bytes().len()));
        }
        Ok(Some(self.len))
    }

    /// The same for the start of a frame, whose length comes first. The original ends at `end`, and `rest` more bytes will follow.
    pub(super) fn finish_start(mut self, end: usize, rest: usize) -> Result<Option<usize>, EncodeError> {
        self.input = self.input.get(..end).unwrap_or_default();
        if self.is_changed {
            // Both have at most 31 bits, so the sum fits into 32.
            let length = self.place_of(end) - PREFIX + rest;
            match i32::try_from(length) {
                Ok(length) => fill(self.buf.bytes(), &length.to_be_bytes()),
                Err(_) => self.fail(EncodeErrorKind::TooLong, FieldId::default()),
            }
        }
        self.finish()
    }
}

pub(super) fn buffer_too_small(needed: usize, len: usize) -> EncodeError {
    EncodeError { kind: EncodeErrorKind::BufferTooSmall { needed }, field: FieldId::default(), offset: clamp(len) }
}
