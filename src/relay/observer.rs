//! Reads messages while they pass, and turns their events into reports.
//!
//! It reads the original bytes once they have left the relay's window. So it has a window of its own, and never holds up a message.

mod acknowledgements;
mod metadata;
mod offset_fetch;
mod requests;
mod responses;
mod share_acknowledge;
mod share_fetch;
mod stream;

pub use requests::{ObservesRequests, RequestObserver};
pub(super) use responses::ResponseBody;

use super::name::Name;
use super::report::{MissCause, Observer, Report};
use crate::window::Window;
use crate::{ApiKey, DecodeError, Str};
use stream::{Reports, copy_some};

/// Follows the messages of one direction.
pub(super) struct Observation<'m, B> {
    window: Window<'m>,
    api_key: ApiKey,
    version: i16,
    /// The group that the next reports concern.
    group_id: Option<Name>,
    state: State<B>,
}

enum State<B> {
    /// There is nothing to report, up to the next message.
    Idle,
    /// The frame's length and the header come next.
    Header,
    Body(B),
}

/// The body of any message that has reports in one direction.
pub(super) trait Body: Sized {
    const APIS: &'static [ApiKey];

    /// Reads the start of a frame. Returns the position and the length of the body.
    fn find(start: &[u8], api_key: ApiKey, version: i16) -> Result<(usize, usize), DecodeError>;

    fn new(api_key: ApiKey, version: i16, len: usize, has_group: bool) -> Result<Self, MissCause>;

    /// Reports all events that this piece completes.
    fn read(&mut self, piece: &[u8], window: &mut Window<'_>, reports: &mut Reports<'_>) -> Result<(), MissCause>;
}

impl<'m, B: Body> Observation<'m, B> {
    pub(super) const fn new(memory: &'m mut [u8]) -> Self {
        let window = Window::new(memory);
        Observation { window, api_key: ApiKey::METADATA, version: 0, group_id: None, state: State::Idle }
    }

    /// Starts on a message. `group_id` comes from the request.
    pub(super) fn begin(&mut self, api_key: ApiKey, version: i16, group_id: Option<Str<'_>>) {
        self.window.consume(usize::MAX);
        self.api_key = api_key;
        self.version = version;
        self.state = if B::APIS.contains(&api_key) { State::Header } else { State::Idle };
        self.group_id = None;
        if let Some(group_id) = group_id {
            self.group_id.insert(Name::EMPTY).set(group_id);
        }
    }

    /// Reads the next piece of the frame.
    #[inline] // see "Programs compile their own decoders" in docs/contributing/architecture.md
    pub(super) fn read(&mut self, piece: &[u8], observer: &mut dyn Observer) {
        let Err(cause) = self.try_read(piece, observer) else { return };
        self.state = State::Idle;
        // The rest of an OffsetFetch response may concern other groups.
        let group_id = self.group_id.as_ref().filter(|_| self.api_key != ApiKey::OFFSET_FETCH);
        observer.observe(group_id.map(Name::as_str), Report::Missed { api_key: self.api_key, cause });
    }

    #[inline]
    fn try_read(&mut self, mut piece: &[u8], observer: &mut dyn Observer) -> Result<(), MissCause> {
        while let State::Header = self.state
            && !piece.is_empty()
        {
            piece = copy_some(piece, &mut self.window);
            self.read_header()?;
        }
        let State::Body(body) = &mut self.state else { return Ok(()) };
        body.read(piece, &mut self.window, &mut Reports { group_id: &mut self.group_id, observer })
    }

    /// Moves on to the body, if the window has the whole header.
    #[cfg_attr(kafka_view_small, inline(never))] // Otherwise, its stack frame adds to those of the decoders.
    fn read_header(&mut self) -> Result<(), MissCause> {
        let size = self.window.capacity();
        match B::find(self.window.unread(), self.api_key, self.version) {
            Ok((start, len)) => {
                self.window.consume(start);
                self.state = State::Body(B::new(self.api_key, self.version, len, self.group_id.is_some())?);
                Ok(())
            }
            Err(error) if !error.is_incomplete() => Err(MissCause::Invalid(error)),
            Err(_) if self.window.unread().len() == size => Err(MissCause::ObserverBufferTooSmall { size }),
            Err(_) => Ok(()),
        }
    }
}
