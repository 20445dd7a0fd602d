//! Feeds the pieces of a body to `ChunkedEvents`. Records and acknowledgement types need no room in the window.

#![expect(clippy::arithmetic_side_effects, reason = "no more bytes pass than are left")]

use crate::events::{ChunkedEvents, EventOf, Feed, Next};
use crate::message::STREAMED;
use crate::relay::name::Name;
use crate::relay::report::{MissCause, Observer, Report};
use crate::relay::tap::MessageHead;
use crate::window::{Received, Window};
use crate::{Decode, ErrorCode, ReadError, WithLifetime};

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

/// Whether later pieces of a body can have more reports.
#[derive(Clone, Copy)]
pub(in crate::relay) enum Reading {
    Unfinished,
    Finished,
}

/// A message whose body is passing.
pub(in crate::relay) struct Stream<R: Reporter> {
    events: ChunkedEvents<R::Message>,
    /// The number of bytes of the latest event's content that have not passed.
    content_left: usize,
    reporter: R,
}

impl<R: Reporter> Stream<R> {
    /// Starts on a body, and puts it into `place` as this variant. Returning the stream would copy it, which costs flash.
    #[inline]
    pub(super) fn begin<B>(
        head: &MessageHead<'_>,
        place: &mut Option<B>,
        variant: impl FnOnce(Self) -> B,
    ) -> Result<(), MissCause> {
        let body_len = head.body_len.map_err(MissCause::Hidden)?;
        ChunkedEvents::<R::Message>::check_version(head.version).map_err(MissCause::Invalid)?;
        let allows_trailing_bytes = true;
        let events = ChunkedEvents::start(body_len, head.version, allows_trailing_bytes);
        *place = Some(variant(Stream { events, content_left: 0, reporter: R::default() }));
        Ok(())
    }

    /// Same as [`read`](Self::read), but links no code unless `O` wants this message.
    #[inline]
    pub(super) fn read_for<O: Observer>(
        &mut self,
        piece: &[u8],
        window: &mut Window<'_>,
        reports: &mut Reports<'_>,
    ) -> Result<Reading, MissCause> {
        let api_key = const { <R::Message as WithLifetime>::View::SCHEMA.api_key };
        if api_key.is_some_and(O::wants) { self.read(piece, window, reports) } else { Ok(Reading::Finished) }
    }

    /// Reports all events that this piece completes.
    fn read(&mut self, piece: &[u8], window: &mut Window<'_>, reports: &mut Reports<'_>) -> Result<Reading, MissCause> {
        let size = window.capacity();
        let mut feed = Feed::new(piece, window);
        loop {
            while self.content_left > 0 {
                let content = feed.take(self.content_left);
                if content.is_empty() {
                    return Ok(Reading::Unfinished);
                }
                self.content_left -= content.len();
                self.reporter.content(content, self.content_left, reports);
            }
            match &self.events.next_part_in::<STREAMED>(&mut feed) {
                Ok((Next::Event(event), content_len)) => {
                    self.reporter.event(event, reports)?;
                    if R::is_last(event) {
                        return Ok(Reading::Finished);
                    }
                    self.content_left = *content_len;
                }
                Ok((Next::More, _)) => {
                    if !advance(&mut feed)? {
                        return Ok(Reading::Unfinished);
                    }
                }
                Ok((Next::End | Next::Records(_) | Next::Bytes { .. }, _)) => return Ok(Reading::Finished),
                Err(error) => return Err(miss_cause(*error, size)),
            }
        }
    }
}

/// The error code of an event, if it has one that reports an error.
#[inline]
pub(super) fn failure(code: Option<ErrorCode>) -> Option<ErrorCode> {
    code.filter(|code| !code.is_ok())
}

/// Returns `false` if the piece is used up. All messages share this code.
#[cfg_attr(kafka_view_small, inline(never))]
fn advance(feed: &mut Feed<'_, '_>) -> Result<bool, MissCause> {
    feed.advance().map_err(|error| miss_cause(error, feed.capacity()))
}

fn miss_cause(error: ReadError, size: usize) -> MissCause {
    match error {
        ReadError::Decode(error) | ReadError::Decompressed(error) => MissCause::Invalid(error),
        // `next_part` decompresses nothing.
        ReadError::WindowTooSmall { .. } | ReadError::Decompress(_) => MissCause::ObserverBufferTooSmall { size },
    }
}
