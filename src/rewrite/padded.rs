//! Changes a frame whose selected fields do not fit into memory together.

#![expect(clippy::arithmetic_side_effects, reason = "positions stay inside the frame, whose length fits into a usize")]

use super::RewriteError;
use super::draft::{Checkpoint, Draft, buffer_too_small};
use super::editor::{Editor, Field};
use super::frame_head::FrameHead;
use super::in_chunks::Piece;
use super::padding::{MAX_PADDING_START, begin_padding};
use super::pass::Pass;
use crate::ApiKey;
use crate::error::{DecodeError, EncodeError, EncodeErrorKind, FieldId};
use crate::frame::PREFIX;
use crate::schema::{ChunkedSelect, Entities, Entity, Event, Found, Selector, StepReader};
use crate::window::{Window, fill};
use crate::wire::Buffer;

/// Validates and changes a frame of any size in fixed memory, wherever its selected fields are.
///
/// The frame's length has to be sent before its later fields have arrived. So the new length is an upper bound, and padding fills the
/// gap: an unknown tagged field, or zeros after the body in versions without tagged fields. Kafka ignores both, but Sarama rejects
/// the zeros. Prefer [`ChunkedRewrite`](super::ChunkedRewrite), and start over with this type if the window turns out
/// to be too small before the first piece.
///
/// The last byte is returned only after the whole message has been validated and edited. Bytes after the message are dropped.
/// Elements cannot be [removed](Field::remove_element), because the count of their array may already have been sent.
pub struct PaddedRewrite {
    head: FrameHead,
    entities: Entities,
    select: ChunkedSelect,
    /// The number of bytes of the original frame that have not left the window.
    left: usize,
    length: FrameLength,
}

/// The length of the new frame.
enum FrameLength {
    Open { limit: usize },
    Announced { unsent: usize },
}

impl PaddedRewrite {
    /// Starts on a request whose frame begins with these bytes, which are only peeked. `limit` is the largest content of a frame,
    /// before and after the changes.
    ///
    /// # Errors
    /// The errors of [`ChunkedRewrite::request`](super::ChunkedRewrite::request). No unknown version is accepted.
    pub fn request(start: &[u8], limit: usize, entities: &[Entity]) -> Result<Self, DecodeError> {
        Self::new(FrameHead::request(start, limit)?, limit, entities)
    }

    /// Starts on a response, as [`request`](Self::request) starts on a request.
    ///
    /// # Errors
    /// The errors of [`ChunkedRewrite::response`](super::ChunkedRewrite::response). No unknown version is accepted.
    pub fn response(
        api_key: ApiKey,
        version: i16,
        start: &[u8],
        limit: usize,
        entities: &[Entity],
    ) -> Result<Self, DecodeError> {
        Self::new(FrameHead::response(api_key, version, start, limit)?, limit, entities)
    }

    /// Starts over, without a limit, on the frame of another rewrite. `None` if that one has already returned a piece.
    #[cfg(not(test))] // only the relay calls it
    pub(crate) fn in_place_of(rewrite: &super::ChunkedRewrite, entities: &[Entity]) -> Option<Self> {
        if rewrite.left() < rewrite.head.len {
            return None;
        }
        Self::new(rewrite.head, usize::MAX, entities).ok()
    }

    fn new(head: FrameHead, limit: usize, entities: &[Entity]) -> Result<Self, DecodeError> {
        let entities = Entities::of(entities);
        let select = head.select(entities)?;
        Ok(PaddedRewrite { head, entities, select, left: head.len, length: FrameLength::Open { limit } })
    }

    /// The number of bytes of the original frame that have not left the window.
    #[must_use]
    pub const fn left(&self) -> usize {
        self.left
    }

    /// Whether the last byte of the new frame has been returned.
    #[must_use]
    pub const fn is_complete(&self) -> bool {
        matches!(self.length, FrameLength::Announced { unsent: 0 })
    }

    /// The number of bytes that come next and pass unchanged. See [`ChunkedRewrite::passing`](super::ChunkedRewrite::passing).
    #[must_use]
    pub const fn passing(&self) -> usize {
        match self.length {
            FrameLength::Open { .. } => 0,
            FrameLength::Announced { .. } => self.left.saturating_sub(self.select.unread()),
        }
    }

    /// Reports that `n` of the [passing](Self::passing) bytes were forwarded directly, bypassing the window.
    pub fn passed(&mut self, n: usize) {
        let n = n.min(self.passing());
        if let FrameLength::Announced { unsent } = &mut self.length {
            *unsent -= n;
            self.left -= n;
        }
    }

    /// Takes the next bytes from the window, or asks for more. Once the window is full or has the rest of the frame, `edit` gets the
    /// selected fields in wire order, and the changed bytes come from `out`.
    ///
    /// `max_growth` is called for the first piece, unless that piece ends the message. It returns the most bytes that the changes
    /// may add to the [remaining](ChunkedSelect::remaining) fields, including their lengths. The number may be negative.
    ///
    /// These parts are never split between pieces: a value, an address, a consumer's subscription or assignment, a known tagged
    /// field, and the message's own tag section. If one does not fit into a piece, `edit` gets its fields again for the next piece.
    ///
    /// # Errors
    /// - [`WindowTooSmall`](RewriteError::WindowTooSmall) or [`BufferTooSmall`](EncodeErrorKind::BufferTooSmall) if one of those
    ///   parts does not fit by itself. Nothing is consumed, so you can continue with more memory.
    /// - [`FrameTooLarge`](crate::DecodeErrorKind::FrameTooLarge) if the new length would exceed the limit, and
    ///   [`GrowthExceeded`](EncodeErrorKind::GrowthExceeded) if the changes add more than `max_growth` has returned.
    /// - The first error of `edit`, which thereby refuses the message.
    /// - [`NotRemovable`](EncodeErrorKind::NotRemovable) if `edit` removes an element.
    /// - The errors of [`Rewriter::request`](super::Rewriter::request), with positions in the original frame.
    pub fn next<'w, E: From<RewriteError>>(
        &mut self,
        window: &'w mut Window<'_>,
        out: &'w mut [u8],
        max_growth: impl Fn(&ChunkedSelect) -> isize,
        mut edit: impl FnMut(&mut Field<'_, '_>) -> Result<(), E>,
    ) -> Result<Piece<'w>, E> {
        let received = window.unread().len().min(self.left);
        if window.capacity() == 0 && self.left > 0 {
            return Err(RewriteError::WindowTooSmall { needed: self.left }.into());
        }
        let passing = received.min(self.passing());
        if passing > 0 && (passing == received || self.select.is_complete()) {
            self.passed(passing);
            return Ok(Piece::Send(window.take(passing)));
        }
        if self.select.is_complete() && self.passing() == 0 {
            return Ok(self.finish(window, out)?);
        }
        if received < self.left.min(window.capacity()) {
            return Ok(Piece::More);
        }
        let mut verdict = Ok(());
        let received = window.unread().get(..received).unwrap_or_default();
        // Editing moves a copy, so that an error changes nothing.
        let mut select = self.select.clone();
        let piece = self.edit_piece(&mut select, received, out, &mut |field: &mut Field<'_, '_>| {
            if verdict.is_ok() {
                verdict = edit(field);
            }
        });
        verdict?;
        let piece = piece?;
        let taken = piece.taken;
        let len = self.commit(piece, &select, out, &max_growth)?;
        self.select = select;
        window.consume(taken);
        Ok(Piece::Send(out.get(..len).unwrap_or_default()))
    }

    /// Changes as much of `received` as fits into `out`, and moves `select` to the place where editing continues. The bytes between the
    /// piece and that place pass unchanged.
    fn edit_piece(
        &self,
        select: &mut ChunkedSelect,
        received: &[u8],
        out: &mut [u8],
        editor: &mut dyn Editor,
    ) -> Result<EditedPiece, RewriteError> {
        let capacity = out.len();
        let mut draft = Draft::new(received, Buffer::Fixed(out), 0);
        let mut pass = Pass::new(editor, &mut draft, self.head.known_schema()?, self.head.version, self.entities);
        let mut cut = Cut::new(received.len(), capacity);
        let result = select.resume(received, self.left, &mut |selector, source| cut.find(&mut pass, selector, source));
        result.map_err(|error| self.head.in_frame(error))?;
        if cut.position < self.left - select.unread() {
            // The selector has read past the cut, so it starts over and stops there.
            self.rewind(select);
            select.resume(received, self.left, &mut |selector, source| cut.return_to(selector, source))?;
        }
        let tag_section = pass.tag_section().filter(|_| select.is_complete());
        let (taken, len) = draft.finish_at(cut.checkpoint, cut.position)?;
        let least = if self.left == self.head.len { PREFIX } else { 1 };
        if taken < least {
            return Err(match cut.needed.max(least) {
                needed if needed > capacity => buffer_too_small(needed, capacity).into(),
                _ => RewriteError::WindowTooSmall { needed: self.left },
            });
        }
        Ok(EditedPiece { len, taken, tag_section })
    }

    /// Moves `select` back to the start of the piece.
    #[inline(never)] // Otherwise, the copy stays on the stack during editing.
    fn rewind(&self, select: &mut ChunkedSelect) {
        *select = self.select.clone();
    }

    /// Adds the frame's length to the first piece, and the padding to the last one. Returns the length of the piece.
    fn commit(
        &mut self,
        piece: EditedPiece,
        select: &ChunkedSelect,
        out: &mut [u8],
        max_growth: &dyn Fn(&ChunkedSelect) -> isize,
    ) -> Result<usize, RewriteError> {
        let EditedPiece { mut len, taken, tag_section } = piece;
        let passing = self.left - taken - select.unread();
        let unsent = match self.length {
            FrameLength::Announced { unsent } => unsent,
            FrameLength::Open { limit } if select.is_complete() => announce(len + passing, limit, out)?,
            FrameLength::Open { limit } => {
                let rest = select.unread().saturating_add_signed(max_growth(select));
                announce(rest.saturating_add(len + passing), limit, out)?
            }
        };
        // The frame must stay incomplete while a later field can still be invalid or refused.
        let Some(gap) = unsent.checked_sub(len + passing).filter(|gap| *gap > 0 || select.is_complete()) else {
            let kind = EncodeErrorKind::GrowthExceeded;
            return Err(EncodeError { kind, field: FieldId::default(), offset: 0 }.into());
        };
        if let Some(start) = tag_section {
            len = begin_padding(out, start..len, gap).map_err(|error| error.shifted(self.head.len - self.left))?;
        }
        debug_assert!(len + passing <= unsent, "the padding exceeds the gap");
        self.left -= taken;
        self.length = FrameLength::Announced { unsent: unsent - len };
        Ok(len)
    }

    /// Returns the zeros of the padding, and then drops the bytes after the message.
    fn finish<'w>(&mut self, window: &mut Window<'_>, out: &'w mut [u8]) -> Result<Piece<'w>, RewriteError> {
        if let FrameLength::Announced { unsent: unsent @ 1.. } = &mut self.length {
            let zeros = out.chunks_mut(*unsent).next().ok_or(buffer_too_small(1, 0))?;
            zeros.fill(0);
            *unsent -= zeros.len();
            return Ok(Piece::Send(zeros));
        }
        self.left -= window.take(self.left).len();
        Ok(if self.left == 0 { Piece::End } else { Piece::More })
    }
}

show!(PaddedRewrite, |rewrite| { left, version: rewrite.head.version });

/// Writes the length prefix of a frame that has `len` bytes in all, and returns `len`.
fn announce(len: usize, limit: usize, out: &mut [u8]) -> Result<usize, DecodeError> {
    let prefix = i32::try_from(len - PREFIX).ok().filter(|_| len - PREFIX <= limit);
    fill(out, &prefix.ok_or(DecodeError::frame_too_large(len - PREFIX))?.to_be_bytes());
    Ok(len)
}

/// Changed bytes in the output, which have not been returned yet.
struct EditedPiece {
    /// The length of the changed bytes, and of their original.
    len: usize,
    taken: usize,
    /// Where the message's own tag section starts in the output, if the piece has it.
    tag_section: Option<usize>,
}

/// The last place at which a piece can end.
struct Cut {
    /// The place in the original, which may lie after the received bytes.
    position: usize,
    checkpoint: Checkpoint,
    /// The number of received bytes, and the size of the output.
    received: usize,
    capacity: usize,
    /// The size of the output that the last attempt needed.
    needed: usize,
}

impl Cut {
    fn new(received: usize, capacity: usize) -> Self {
        Cut { position: 0, checkpoint: Checkpoint::default(), received, capacity, needed: 0 }
    }

    /// Edits fields and moves the cut, until the source or the output runs out.
    fn find<'b>(&mut self, pass: &mut Pass<'_, 'b>, selector: &mut Selector, source: &mut StepReader<'b>) {
        let mut found = Found::NOTHING;
        pass.fix_counts();
        loop {
            let has_more = selector.seek(source);
            if !selector.is_in_tag() {
                self.try_move(source.position(), selector.has_ended(), pass);
            }
            if !has_more || self.needed > self.capacity {
                return;
            }
            if selector.read(source, &mut found) && !matches!(found.event, Event::BeginArray { .. } | Event::EndArray) {
                pass.show(&found);
            }
        }
    }

    fn try_move(&mut self, position: usize, has_ended: bool, pass: &mut Pass<'_, '_>) {
        pass.end_tags(position);
        let draft = pass.draft();
        self.needed = match pass.tag_section() {
            // The padding changes both ends of the tag section.
            Some(_) if !has_ended || position > self.received => return,
            Some(_) => draft.needed().max(draft.place_of(position) + MAX_PADDING_START),
            None if !has_ended && pass.splits_address(position) => return,
            None => draft.needed(),
        };
        if self.needed <= self.capacity {
            self.position = position;
            self.checkpoint = draft.checkpoint();
        }
    }

    /// Moves a selector from the start of the piece to the cut.
    fn return_to(&self, selector: &mut Selector, source: &mut StepReader<'_>) {
        let mut found = Found::NOTHING;
        while selector.seek(source) && (source.position() < self.position || selector.is_in_tag()) {
            selector.read(source, &mut found);
        }
        debug_assert_eq!(source.position(), self.position, "the selector has missed the cut");
    }
}
