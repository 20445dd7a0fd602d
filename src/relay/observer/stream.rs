//! Feeds the pieces of a response to `ChunkedEvents`, and leaves out the records.

#![expect(clippy::arithmetic_side_effects, reason = "no more bytes are skipped than are left")]

use crate::events::{ChunkedEvents, EventOf, Next};
use crate::relay::report::{MissCause, Report};
use crate::window::{Window, fill};
use crate::{ReadError, WithLifetime};

/// The user's closure.
pub(in crate::relay) type Observe<'o> = &'o mut dyn FnMut(Report<'_>);

/// Turns the events of one kind of response into reports.
pub(super) trait Reporter {
    type Message: WithLifetime;

    fn event(&mut self, event: EventOf<'_, Self::Message>, observe: Observe<'_>) -> Result<(), MissCause>;
}

/// A response whose body is passing.
pub(super) struct Stream<R: Reporter> {
    /// `None` after the end of the message, which trailing bytes may follow.
    events: Option<ChunkedEvents<R::Message>>,
    /// The number of bytes of a records field that have not passed.
    records_left: usize,
    reporter: R,
}

impl<R: Reporter> Stream<R> {
    pub(super) fn new(reporter: R, body_len: usize, version: i16) -> Result<Self, MissCause> {
        let events = ChunkedEvents::new(body_len, version).map_err(MissCause::Invalid)?;
        Ok(Stream { events: Some(events.allow_trailing_bytes()), records_left: 0, reporter })
    }

    /// Reports all events that this piece completes.
    pub(super) fn read(
        &mut self,
        mut piece: &[u8],
        window: &mut Window<'_>,
        observe: Observe<'_>,
    ) -> Result<(), MissCause> {
        let size = window.capacity();
        while let Some(events) = &mut self.events {
            let skipped = self.records_left.min(piece.len());
            self.records_left -= skipped;
            piece = piece.get(skipped..).unwrap_or_default();
            if self.records_left > 0 {
                break;
            }
            if window.unread().is_empty() {
                piece = copy_some(piece, window);
            }
            let (next, records_len) = events.next_part(window).map_err(|error| miss_cause(error, size))?;
            match next {
                Next::Event(event) => {
                    self.reporter.event(event, observe)?;
                    self.records_left = records_len.saturating_sub(window.unread().len());
                    window.consume(records_len);
                }
                Next::More if piece.is_empty() => break,
                Next::More => piece = copy_some(piece, window),
                Next::End | Next::Records(_) | Next::Bytes { .. } => self.events = None,
            }
        }
        Ok(())
    }
}

/// Copies the start of a piece into the window, and returns the rest. It copies little at first, because records may follow, and then
/// doubles the unread bytes.
fn copy_some<'p>(piece: &'p [u8], window: &mut Window<'_>) -> &'p [u8] {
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
