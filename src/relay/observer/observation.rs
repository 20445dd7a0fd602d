//! Follows the messages of one direction, and reports those that it cannot read.

use super::stream::{Reading, Reports};
use crate::relay::name::Name;
use crate::relay::report::{MissCause, Observer, Report};
use crate::relay::tap::MessageHead;
use crate::schema::MessageKind;
use crate::window::Window;
use crate::{ApiKey, Str};

/// The body of any message that has reports in one direction.
///
/// Both functions ask `O` what it wants, so that the compiler drops the other readers.
pub(in crate::relay) trait Body: Sized {
    /// The direction. Messages of the other one have no reports.
    const KIND: MessageKind;

    /// Starts on a body in `place`, which is `None`, if `O` wants its reports.
    fn begin<O: Observer>(place: &mut Option<Self>, head: &MessageHead<'_>) -> Result<(), MissCause>;

    /// Reports all events that this piece completes.
    fn read<O: Observer>(
        &mut self,
        piece: &[u8],
        window: &mut Window<'_>,
        reports: &mut Reports<'_>,
    ) -> Result<Reading, MissCause>;
}

/// The message that is passing in one direction.
pub(in crate::relay) struct Observation<'m, B> {
    pub(super) window: Window<'m>,
    api_key: ApiKey,
    /// The group that the next reports concern.
    group_id: Option<Name>,
    /// `None` if there is nothing to report, up to the next message.
    body: Option<B>,
}

impl<'m, B: Body> Observation<'m, B> {
    pub(in crate::relay) const fn new(memory: &'m mut [u8]) -> Self {
        Observation { window: Window::new(memory), api_key: ApiKey::METADATA, group_id: None, body: None }
    }

    #[cfg_attr(kafka_view_small, inline(never))] // Otherwise, its stack frame adds to those of the decoders.
    pub(in crate::relay) fn begin<O: Observer>(&mut self, head: &MessageHead<'_>, observer: &mut O) {
        self.window.consume(usize::MAX);
        self.api_key = head.api_key;
        Name::remember(&mut self.group_id, head.group_id);
        self.body = None;
        if head.kind == B::KIND
            && let Err(cause) = B::begin::<O>(&mut self.body, head)
        {
            self.miss(cause, observer);
        }
    }

    /// Reads the next piece of the body. Returns whether this piece has completed the reports of a message without a miss.
    #[inline] // see "Programs compile their own decoders" in docs/contributing/architecture.md
    pub(in crate::relay) fn read<O: Observer>(&mut self, piece: &[u8], observer: &mut O) -> bool {
        let Some(body) = &mut self.body else { return false };
        let result = body.read::<O>(piece, &mut self.window, &mut Reports { group_id: &mut self.group_id, observer });
        match result {
            Ok(Reading::Unfinished) => {}
            Ok(Reading::Finished) => self.body = None,
            Err(cause) => self.miss(cause, observer),
        }
        matches!(result, Ok(Reading::Finished))
    }

    pub(in crate::relay) fn group_id(&self) -> Option<Str<'_>> {
        self.group_id.as_ref().map(Name::as_str)
    }

    fn miss(&mut self, cause: MissCause, observer: &mut dyn Observer) {
        self.body = None;
        // The rest of an OffsetFetch response may concern other groups.
        let group_id = self.group_id().filter(|_| self.api_key != ApiKey::OFFSET_FETCH);
        observer.observe(group_id, Report::Missed { api_key: self.api_key, cause });
    }
}
