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
use crate::error::{DecodeError, DecodeErrorKind, EncodeError, EncodeErrorKind, FieldId};
use crate::frame::PREFIX;
use crate::schema::{ChunkedSelect, Entities, Entity, Event, Found, Selector, Source};
use crate::window::{Window, fill};
use crate::wire::Buffer;

/// Validates and changes a frame of any size in fixed memory, wherever its selected fields are.
///
/// The frame's length has to leave before its later fields have arrived. So the new length is an upper bound, and padding fills the
/// gap: an unknown tagged field, or zeros after the body in versions without tagged fields. Kafka ignores both, but Sarama rejects
/// the zeros. Prefer [`ChunkedRewrite`](super::ChunkedRewrite), and start over with this type if its window is too small.
///
/// The last byte is returned only after the whole message has been validated and edited. Bytes after the message are dropped.
/// Elements cannot be [removed](Field::remove_element), because the count of their array may have left.
pub struct PaddedRewrite<G> {
    head: FrameHead,
    entities: Entities,
    select: ChunkedSelect,
    /// The number of bytes of the original frame that have not left the window.
    left: usize,
    length: Length<G>,
}

/// The length of the new frame.
enum Length<G> {
    Open { growth: G, limit: usize },
    Announced { unsent: usize },
}

impl<G: Fn(&ChunkedSelect) -> isize> PaddedRewrite<G> {
    /// Starts on a request whose frame begins with these bytes, which are only peeked. `limit` is the largest content of a frame,
    /// before and after the changes.
    ///
    /// `growth` is called before the first piece leaves, unless that piece ends the message. It returns the most bytes that the
    /// changes may add to the [remaining](ChunkedSelect::remaining) fields, including their lengths. It may be negative.
    ///
    /// # Errors
    /// The errors of [`ChunkedRewrite::request`](super::ChunkedRewrite::request). No unknown version is accepted.
    pub fn request(start: &[u8], limit: usize, entities: &[Entity], growth: G) -> Result<Self, DecodeError> {
        Self::new(FrameHead::request(start, limit)?, limit, entities, growth)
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
        growth: G,
    ) -> Result<Self, DecodeError> {
        Self::new(FrameHead::response(api_key, version, start, limit)?, limit, entities, growth)
    }

    fn new(head: FrameHead, limit: usize, entities: &[Entity], growth: G) -> Result<Self, DecodeError> {
        let entities = Entities::of(entities);
        let select = head.select(entities)?;
        Ok(PaddedRewrite { head, entities, select, left: head.len, length: Length::Open { growth, limit } })
    }

    /// The number of bytes of the original frame that have not left the window.
    #[must_use]
    pub const fn left(&self) -> usize {
        self.left
    }

    /// Whether the last byte of the new frame has been returned.
    #[must_use]
    pub const fn is_complete(&self) -> bool {
        matches!(self.length, Length::Announced { unsent: 0 })
    }

    /// The number of bytes that come next and pass unchanged. See [`ChunkedRewrite::passing`](super::ChunkedRewrite::passing).
    #[must_use]
    pub const fn passing(&self) -> usize {
        match self.length {
            Length::Open { .. } => 0,
            Length::Announced { .. } => self.left.saturating_sub(self.select.unread()),
        }
    }

    /// Reports that `n` of the [passing](Self::passing) bytes went without the window.
    pub fn passed(&mut self, n: usize) {
        let n = n.min(self.passing());
        if let Length::Announced { unsent } = &mut self.length {
            *unsent -= n;
            self.left -= n;
        }
    }

    /// Takes the next bytes from the window, or asks for more. Once the window is full or has the rest of the frame, `edit` gets the
    /// selected fields in wire order, and the changed bytes come from `out`.
    ///
    /// A value, an address, a known tagged field and the message's own tag section are never split between pieces. If one of them
    /// does not fit into a piece, `edit` gets its fields again for the next piece.
    ///
    /// # Errors
    /// - [`WindowTooSmall`](RewriteError::WindowTooSmall) or [`BufferTooSmall`](EncodeErrorKind::BufferTooSmall) if one of those
    ///   parts does not fit by itself. Nothing is consumed, so you can continue with more memory.
    /// - [`FrameTooLarge`](DecodeErrorKind::FrameTooLarge) if the new length would exceed the limit, and
    ///   [`AnnouncedLength`](EncodeErrorKind::AnnouncedLength) if the changes add more than `growth` has returned.
    /// - The errors of [`Rewriter::request`](super::Rewriter::request), with positions in the original frame.
    pub fn next<'w>(
        &mut self,
        window: &'w mut Window<'_>,
        out: &'w mut [u8],
        mut edit: impl FnMut(&mut Field<'_, '_>),
    ) -> Result<Piece<'w>, RewriteError> {
        let received = window.unread().len().min(self.left);
        if window.capacity() == 0 && self.left > 0 {
            return Err(RewriteError::WindowTooSmall { needed: self.left });
        }
        let passing = received.min(self.passing());
        if passing > 0 && (passing == received || self.select.has_ended()) {
            self.passed(passing);
            return Ok(Piece::Send(window.take(passing)));
        }
        if self.select.has_ended() && self.passing() == 0 {
            return self.finish(window, out);
        }
        if received < self.left.min(window.capacity()) {
            return Ok(Piece::More);
        }
        let left = self.left;
        let len = self.write_piece(window.unread().get(..received).unwrap_or_default(), out, &mut edit)?;
        window.consume(left - self.left);
        Ok(Piece::Send(out.get(..len).unwrap_or_default()))
    }

    /// Changes as much of `received` as fits into `out`, and returns the length of the result. After an error, `self` is unchanged.
    fn write_piece(&mut self, received: &[u8], out: &mut [u8], editor: &mut dyn Editor) -> Result<usize, RewriteError> {
        let capacity = out.len();
        let mut select = self.select.clone();
        let mut draft = Draft::new(received, Buffer::Fixed(out), 0);
        let mut pass = Pass::new(editor, &mut draft, self.head.known_schema()?, self.head.version, self.entities);
        let mut cut = Cut::new(received.len(), capacity);
        let result = select.resume(received, self.left, &mut |selector, source| cut.find(&mut pass, selector, source));
        result.map_err(|error| self.head.in_frame(error))?;
        if cut.position < self.left - select.unread() {
            select = self.select.clone();
            select.resume(received, self.left, &mut |selector, source| cut.return_to(selector, source))?;
        }
        let tag_section = pass.tag_section().filter(|_| select.has_ended());
        let (taken, mut len) = draft.finish_at(cut.checkpoint, cut.position)?;
        let least = if self.left == self.head.len { PREFIX } else { 1 };
        if taken < least {
            return Err(match cut.needed.max(least) {
                needed if needed > capacity => buffer_too_small(needed, capacity).into(),
                _ => RewriteError::WindowTooSmall { needed: self.left },
            });
        }

        let settled_len = len + cut.position - taken;
        let unsent = self.announce(&select, settled_len, out)?;
        // The frame must stay incomplete while a later field can still be invalid or refused.
        let gap = unsent.checked_sub(settled_len).filter(|gap| *gap > 0 || select.has_ended());
        let gap =
            gap.ok_or(EncodeError { kind: EncodeErrorKind::AnnouncedLength, field: FieldId::default(), offset: 0 })?;
        if let Some(start) = tag_section {
            len = begin_padding(out, start..len, gap).map_err(|error| error.shifted(self.head.len - self.left))?;
        }
        self.select = select;
        self.left -= taken;
        self.length = Length::Announced { unsent: unsent - len };
        Ok(len)
    }

    /// Returns the number of unsent bytes of the new frame. For the first piece, chooses the length and writes it into `out`.
    fn announce(&self, select: &ChunkedSelect, settled_len: usize, out: &mut [u8]) -> Result<usize, DecodeError> {
        let (growth, limit) = match &self.length {
            Length::Announced { unsent } => return Ok(*unsent),
            Length::Open { growth, limit } => (growth, *limit),
        };
        let rest = if select.has_ended() { 0 } else { select.unread().saturating_add_signed(growth(select)) };
        let content_len = settled_len.saturating_add(rest) - PREFIX;
        let prefix = i32::try_from(content_len).ok().filter(|_| content_len <= limit);
        fill(out, &prefix.ok_or(DecodeError::new(DecodeErrorKind::FrameTooLarge, 0))?.to_be_bytes());
        Ok(PREFIX + content_len)
    }

    /// Returns the zeros of the padding, and then drops the bytes after the message.
    fn finish<'w>(&mut self, window: &mut Window<'_>, out: &'w mut [u8]) -> Result<Piece<'w>, RewriteError> {
        if let Length::Announced { unsent: unsent @ 1.. } = &mut self.length {
            let zeros = out.chunks_mut(*unsent).next().ok_or(buffer_too_small(1, 0))?;
            zeros.fill(0);
            *unsent -= zeros.len();
            return Ok(Piece::Send(zeros));
        }
        self.left -= window.take(self.left).len();
        Ok(if self.left == 0 { Piece::End } else { Piece::More })
    }
}

show!([G] PaddedRewrite<G>, |rewrite| { left, version: rewrite.head.version });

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
    fn find<'b>(&mut self, pass: &mut Pass<'_, 'b>, selector: &mut Selector, source: &mut Source<'b>) {
        let mut found = Found::NOTHING;
        loop {
            let has_more = selector.seek(source);
            if !selector.is_in_tag() {
                self.try_move(source.position(), selector.has_ended(), pass);
            }
            if !has_more || self.needed > self.capacity {
                return;
            }
            // The pass does not learn of arrays, so it refuses to remove their elements.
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
    fn return_to(&self, selector: &mut Selector, source: &mut Source<'_>) {
        let mut found = Found::NOTHING;
        while selector.seek(source) && (source.position() < self.position || selector.is_in_tag()) {
            selector.read(source, &mut found);
        }
        debug_assert_eq!(source.position(), self.position, "the selector has missed the cut");
    }
}
