//! Feeds the pieces of a body to `ChunkedEvents`. Records and acknowledgement types need no room in the window.

#![expect(clippy::arithmetic_side_effects, reason = "no more bytes pass than are left")]

use crate::events::{ChunkedEvents, EventOf, Next};
use crate::message::STREAMED;
use crate::relay::name::Name;
use crate::relay::report::{MissCause, Observer, Report};
use crate::window::{Window, fill};
use crate::{ErrorCode, ReadError, WithLifetime};

/// The user's observer, and the group that its next reports concern.
pub(in crate::relay) struct Reports<'r> {
    pub(super) group_id: &'r mut Option<Name>,
    pub(super) observer: &'r mut dyn Observer,
}

impl Reports<'_> {
    #[inline]
    pub(super) fn send(&mut self, report: Report<'_>) {
        self.observer.observe(self.group_id.as_ref().map(Name::as_str), report);
    }
}

/// Turns the events of one kind of message into reports.
pub(in crate::relay) trait Reporter: Default {
    type Message: WithLifetime;

    fn event(&mut self, event: &EventOf<'_, Self::Message>, reports: &mut Reports<'_>) -> Result<(), MissCause>;

    /// Whether the rest of the message can stay unread after this event.
    fn is_last(_event: &EventOf<'_, Self::Message>) -> bool {
        false
    }

    /// Reads a piece of the records or acknowledgement types after the latest event. `left` more bytes follow.
    fn content(&mut self, _bytes: &[u8], _left: usize, _reports: &mut Reports<'_>) {}
}

/// A message whose body is passing.
pub(in crate::relay) struct Stream<R: Reporter> {
    /// `None` after the last event, which other bytes may follow.
    events: Option<ChunkedEvents<R::Message>>,
    /// The number of bytes of the latest event's content that have not passed.
    content_left: usize,
    reporter: R,
}

impl<R: Reporter> Stream<R> {
    pub(super) fn new(body_len: usize, version: i16) -> Result<Self, MissCause> {
        let events = ChunkedEvents::new(body_len, version).map_err(MissCause::Invalid)?;
        Ok(Stream { events: Some(events.allow_trailing_bytes()), content_left: 0, reporter: R::default() })
    }

    /// Reports all events that this piece completes.
    pub(super) fn read(
        &mut self,
        mut piece: &[u8],
        window: &mut Window<'_>,
        reports: &mut Reports<'_>,
    ) -> Result<(), MissCause> {
        let size = window.capacity();
        loop {
            piece = self.pass_content(piece, reports);
            if self.content_left > 0 {
                return Ok(());
            }
            let Some(events) = &mut self.events else { return Ok(()) };
            if window.unread().is_empty() {
                piece = copy_some(piece, window);
            }
            match &events.next_part_in::<STREAMED>(window) {
                Ok((Next::Event(event), content_len)) => {
                    self.reporter.event(event, reports)?;
                    if R::is_last(event) {
                        self.events = None;
                    }
                    self.content_left = *content_len;
                    self.pass_content(window.take(self.content_left), reports);
                }
                Ok((Next::More, _)) if piece.is_empty() => return Ok(()),
                Ok((Next::More, _)) => piece = copy_some(piece, window),
                Ok((Next::End | Next::Records(_) | Next::Bytes { .. }, _)) => self.events = None,
                Err(error) => return Err(miss_cause(*error, size)),
            }
        }
    }

    /// Passes the content at the start of these bytes to the reporter, and returns the rest.
    #[inline]
    fn pass_content<'b>(&mut self, bytes: &'b [u8], reports: &mut Reports<'_>) -> &'b [u8] {
        let (content, rest) = bytes.split_at_checked(self.content_left).unwrap_or((bytes, &[]));
        self.content_left -= content.len();
        if !content.is_empty() {
            self.reporter.content(content, self.content_left, reports);
        }
        rest
    }
}

/// The error code of an event, if it has one that reports an error.
#[inline]
pub(super) fn failure(code: Option<ErrorCode>) -> Option<ErrorCode> {
    code.filter(|code| !code.is_ok())
}

/// Copies the start of a piece into the window, and returns the rest. It copies little at first, because records may follow, and then
/// doubles the unread bytes.
pub(super) fn copy_some<'p>(piece: &'p [u8], window: &mut Window<'_>) -> &'p [u8] {
    let wanted = window.unread().len().max(256);
    let space = window.space();
    let (copied, rest) = piece.split_at_checked(wanted.min(space.len())).unwrap_or((piece, &[]));
    fill(space, copied);
    window.filled(copied.len());
    rest
}

fn miss_cause(error: ReadError, size: usize) -> MissCause {
    match error {
        ReadError::Decode(error) | ReadError::Decompressed(error) => MissCause::Invalid(error),
        // `next_part` decompresses nothing.
        ReadError::WindowTooSmall { .. } | ReadError::Decompress(_) => MissCause::ObserverBufferTooSmall { size },
    }
}
