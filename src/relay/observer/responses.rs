//! The responses that have reports.

use super::metadata::Metadata;
use super::observation::{Body, Observation};
use super::offset_fetch::OffsetFetch;
use super::share_acknowledge::ShareAcknowledge;
use super::share_fetch::ShareFetch;
use super::stream::{Reading, Reports, Stream};
use crate::ApiKey;
use crate::relay::report::{MissCause, Observer};
use crate::relay::requests_in_flight::LAST_SINGLE_GROUP_VERSION;
use crate::relay::tap::{MessageHead, Tap};
use crate::schema::MessageKind;
use crate::window::Window;

/// The [`Tap`] that gives the reports of responses to an [`Observer`].
///
/// [`Relay::new`](crate::relay::Relay::new) and `Relay::with_observer` create one for you. Create it yourself to pair it with another tap.
pub struct ResponseObserver<'m, O> {
    observation: Observation<'m, ResponseBody>,
    observer: O,
}

impl<'m, O: Observer> ResponseObserver<'m, O> {
    /// Creates the tap. `buffer` has to hold the same as the buffer `OBSERVER` of a [`Memory`](crate::relay::Memory).
    pub const fn new(buffer: &'m mut [u8], observer: O) -> Self {
        ResponseObserver { observation: Observation::new(buffer), observer }
    }
}

impl<O: Observer> Tap for ResponseObserver<'_, O> {
    fn begin(&mut self, head: &MessageHead<'_>) {
        self.observation.begin(head, &mut self.observer);
    }

    fn read(&mut self, piece: &[u8]) {
        self.observation.read(piece, &mut self.observer);
    }
}

show!([O] ResponseObserver<'_, O>, |observer| { window: observer.observation.window });

#[expect(clippy::large_enum_variant, reason = "there is no heap to put a large one on")]
pub(in crate::relay) enum ResponseBody {
    ShareFetch(Stream<ShareFetch>),
    ShareAcknowledge(Stream<ShareAcknowledge>),
    OffsetFetch(Stream<OffsetFetch>),
    Metadata(Stream<Metadata>),
}

impl Body for ResponseBody {
    const KIND: MessageKind = MessageKind::Response;

    #[inline]
    fn begin<O: Observer>(place: &mut Option<Self>, head: &MessageHead<'_>) -> Result<(), MissCause> {
        match head.api_key {
            ApiKey::SHARE_FETCH if O::wants(ApiKey::SHARE_FETCH) => Stream::begin(head, place, Self::ShareFetch),
            ApiKey::SHARE_ACKNOWLEDGE if O::wants(ApiKey::SHARE_ACKNOWLEDGE) => {
                Stream::begin(head, place, Self::ShareAcknowledge)
            }
            ApiKey::OFFSET_FETCH if O::wants(ApiKey::OFFSET_FETCH) => {
                if head.version <= LAST_SINGLE_GROUP_VERSION && head.group_id.is_none() {
                    return Err(MissCause::UnknownGroup);
                }
                Stream::begin(head, place, Self::OffsetFetch)
            }
            ApiKey::METADATA if O::wants(ApiKey::METADATA) => Stream::begin(head, place, Self::Metadata),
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
            Self::OffsetFetch(stream) => stream.read_for::<O>(piece, window, reports),
            Self::Metadata(stream) => stream.read_for::<O>(piece, window, reports),
        }
    }
}
