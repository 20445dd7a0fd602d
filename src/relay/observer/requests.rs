//! The requests that have reports.

use super::acknowledgements::{InShareAcknowledge, InShareFetch};
use super::observation::{Body, Observation};
use super::stream::{Reading, Reports, Stream};
use crate::ApiKey;
use crate::relay::report::{MissCause, Observer};
use crate::relay::tap::{MessageHead, Tap};
use crate::schema::MessageKind;
use crate::window::Window;

/// The [`Tap`] that gives the reports of requests to an [`Observer`].
///
/// [`Relay::observe_requests`](crate::relay::Relay::observe_requests) creates one for you. Create it yourself to pair it with another tap.
pub struct RequestObserver<'m, O> {
    observation: Observation<'m, RequestBody>,
    observer: O,
}

impl<'m, O: Observer> RequestObserver<'m, O> {
    /// Creates the tap. `buffer` has to hold a request's group ID and member ID with 32 more bytes.
    pub const fn new(buffer: &'m mut [u8], observer: O) -> Self {
        RequestObserver { observation: Observation::new(buffer), observer }
    }
}

impl<O: Observer> Tap for RequestObserver<'_, O> {
    fn begin(&mut self, head: &MessageHead<'_>) {
        self.observation.begin(head, &mut self.observer);
    }

    fn read(&mut self, piece: &[u8]) {
        self.observation.read(piece, &mut self.observer);
    }
}

show!([O] RequestObserver<'_, O>, |observer| { window: observer.observation.window });

pub(in crate::relay) enum RequestBody {
    ShareFetch(Stream<InShareFetch>),
    ShareAcknowledge(Stream<InShareAcknowledge>),
}

impl Body for RequestBody {
    const KIND: MessageKind = MessageKind::Request;

    #[inline]
    fn begin<O: Observer>(place: &mut Option<Self>, head: &MessageHead<'_>) -> Result<(), MissCause> {
        match head.api_key {
            ApiKey::SHARE_FETCH if O::wants(ApiKey::SHARE_FETCH) => Stream::begin(head, place, Self::ShareFetch),
            ApiKey::SHARE_ACKNOWLEDGE if O::wants(ApiKey::SHARE_ACKNOWLEDGE) => {
                Stream::begin(head, place, Self::ShareAcknowledge)
            }
            _ => Ok(()),
        }
    }

    #[inline] // see "Programs compile their own decoders" in docs/contributing/architecture.md
    fn read<O: Observer>(
        &mut self,
        piece: &[u8],
        window: &mut Window<'_>,
        reports: &mut Reports<'_>,
    ) -> Result<Reading, MissCause> {
        match self {
            Self::ShareFetch(stream) => stream.read_for::<O>(piece, window, reports),
            Self::ShareAcknowledge(stream) => stream.read_for::<O>(piece, window, reports),
        }
    }
}
