//! Reads responses while they pass, and turns their events into reports.
//!
//! It reads the pieces that the client receives. It has its own window, because `ChunkedRewrite` consumes the other one.

mod metadata;
mod offset_fetch;
mod share_fetch;
mod stream;

use super::report::{MissCause, Report};
use super::requests_in_flight::Name;
use crate::window::Window;
use crate::{ApiKey, frame};
use metadata::Metadata;
use offset_fetch::OffsetFetch;
use share_fetch::ShareFetch;
use stream::{Observe, Stream};

pub(super) struct Observer<'m> {
    window: Window<'m>,
    api_key: ApiKey,
    state: State,
}

#[expect(clippy::large_enum_variant, reason = "there is no heap to put a large one on")]
enum State {
    /// There is nothing to report, up to the next response.
    Idle,
    /// The first piece comes next. It has the whole header, and the new length of the frame.
    Start {
        version: i16,
        group_id: Option<Name>,
    },
    ShareFetch(Stream<ShareFetch>),
    OffsetFetch(Stream<OffsetFetch>),
    Metadata(Stream<Metadata>),
}

impl<'m> Observer<'m> {
    pub(super) const fn new(memory: &'m mut [u8]) -> Self {
        Observer { window: Window::new(memory), api_key: ApiKey::METADATA, state: State::Idle }
    }

    /// Starts on a response. `group_id` comes from its request.
    pub(super) fn begin(&mut self, api_key: ApiKey, version: i16, group_id: Option<Name>) {
        self.window.consume(usize::MAX);
        self.api_key = api_key;
        self.state = State::Start { version, group_id };
    }

    /// Reads the next piece of the response.
    #[inline] // see "Programs compile their own decoders" in docs/contributing/architecture.md
    pub(super) fn read(&mut self, piece: &[u8], observe: Observe<'_>) {
        if let Err(cause) = self.try_read(piece, observe) {
            self.state = State::Idle;
            observe(Report::Missed { api_key: self.api_key, cause });
        }
    }

    #[inline]
    fn try_read(&mut self, mut piece: &[u8], observe: Observe<'_>) -> Result<(), MissCause> {
        if let State::Start { version, group_id } = &mut self.state {
            let version = *version;
            let preamble = frame::response_preamble(piece, self.api_key, version, usize::MAX);
            let preamble = preamble.map_err(MissCause::Invalid)?;
            let len = preamble.body_len;
            piece = piece.get(preamble.size..).unwrap_or_default();
            self.state = match self.api_key {
                ApiKey::SHARE_FETCH => State::ShareFetch(Stream::new(ShareFetch::default(), len, version)?),
                ApiKey::OFFSET_FETCH => {
                    State::OffsetFetch(Stream::new(OffsetFetch::new(version, group_id.take())?, len, version)?)
                }
                ApiKey::METADATA => State::Metadata(Stream::new(Metadata, len, version)?),
                _ => State::Idle,
            };
        }
        match &mut self.state {
            State::Idle | State::Start { .. } => Ok(()),
            State::ShareFetch(stream) => stream.read(piece, &mut self.window, observe),
            State::OffsetFetch(stream) => stream.read(piece, &mut self.window, observe),
            State::Metadata(stream) => stream.read(piece, &mut self.window, observe),
        }
    }
}
