//! The requests that have reports, and their optional observer.

use super::acknowledgements::{InShareAcknowledge, InShareFetch};
use super::stream::{Reports, Stream};
use super::{Body, Observation};
use crate::messages::header::RequestPreamble;
use crate::relay::report::{MissCause, Observer};
use crate::window::Window;
use crate::{ApiKey, DecodeError, Str, frame};

/// An [`Observer`] of requests with its state, from [`Relay::observe_requests`](crate::relay::Relay::observe_requests).
///
/// You need this type only to name the half that has it, as in `Requests<'m, RequestObserver<'m, O>>`.
pub struct RequestObserver<'m, O> {
    observation: Observation<'m, RequestBody>,
    observer: O,
}

impl<'m, O> RequestObserver<'m, O> {
    pub(in crate::relay) const fn new(buffer: &'m mut [u8], observer: O) -> Self {
        RequestObserver { observation: Observation::new(buffer), observer }
    }
}

show!([O] RequestObserver<'_, O>, |observer| { window: observer.observation.window });

/// A [`RequestObserver`], or `()` for none. Use it as a bound in code that takes both, and do not implement it.
pub trait ObservesRequests {
    /// Starts on a request. It calls no code of the user's, because the table may be locked.
    #[doc(hidden)]
    fn begin(&mut self, request: RequestPreamble, group_id: Option<Str<'_>>);

    /// Reads the next piece of the request's frame.
    #[doc(hidden)]
    fn read(&mut self, piece: &[u8]);
}

impl ObservesRequests for () {
    #[inline]
    fn begin(&mut self, _: RequestPreamble, _: Option<Str<'_>>) {}

    #[inline]
    fn read(&mut self, _: &[u8]) {}
}

impl<O: Observer> ObservesRequests for RequestObserver<'_, O> {
    fn begin(&mut self, request: RequestPreamble, group_id: Option<Str<'_>>) {
        self.observation.begin(request.api_key, request.api_version, group_id);
    }

    fn read(&mut self, piece: &[u8]) {
        self.observation.read(piece, &mut self.observer);
    }
}

enum RequestBody {
    ShareFetch(Stream<InShareFetch>),
    ShareAcknowledge(Stream<InShareAcknowledge>),
}

impl Body for RequestBody {
    const APIS: &'static [ApiKey] = &[ApiKey::SHARE_FETCH, ApiKey::SHARE_ACKNOWLEDGE];

    fn find(start: &[u8], _: ApiKey, _: i16) -> Result<(usize, usize), DecodeError> {
        let head = frame::request_head(start, usize::MAX)?;
        Ok((head.size, head.body_len))
    }

    #[inline]
    fn new(api_key: ApiKey, version: i16, len: usize, _: bool) -> Result<Self, MissCause> {
        Ok(match api_key {
            ApiKey::SHARE_FETCH => Self::ShareFetch(Stream::new(len, version)?),
            _ => Self::ShareAcknowledge(Stream::new(len, version)?),
        })
    }

    #[inline] // see "Programs compile their own decoders" in docs/contributing/architecture.md
    fn read(&mut self, piece: &[u8], window: &mut Window<'_>, reports: &mut Reports<'_>) -> Result<(), MissCause> {
        match self {
            Self::ShareFetch(stream) => stream.read(piece, window, reports),
            Self::ShareAcknowledge(stream) => stream.read(piece, window, reports),
        }
    }
}
