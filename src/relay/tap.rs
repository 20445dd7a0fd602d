//! Shows passing messages to the user's code.

use crate::events::ChunkedEvents;
use crate::schema::MessageKind;
use crate::window::Window;
use crate::{ApiKey, Decode, Str, WithLifetime};
use core::fmt;

/// Sees the messages of one direction, as their sender wrote them. `()` is no tap, and a pair runs two taps in one direction.
///
/// This tap counts the produced records, and the batches that are damaged or that it cannot read:
///
/// ```
/// use kafka_view::events::{ChunkedEvents, Next};
/// use kafka_view::messages::produce::ProduceRequestView;
/// use kafka_view::records::BatchEvent;
/// use kafka_view::relay::{MessageHead, Tap};
/// use kafka_view::Window;
///
/// struct Counter<'m> {
///     window: Window<'m>,
///     events: Option<ChunkedEvents<ProduceRequestView<'static>>>,
///     records: u64,
///     failures: u64,
/// }
///
/// impl Tap for Counter<'_> {
///     fn begin(&mut self, head: &MessageHead<'_>) {
///         self.events = head.events(&mut self.window);
///     }
///
///     fn read(&mut self, piece: &[u8]) {
///         let Some(events) = &mut self.events else { return };
///         let result = events.feed(piece, &mut self.window, |_, next| match next {
///             Next::Records(Ok(BatchEvent::Record(_))) => self.records += 1,
///             Next::Records(Err(_)) => self.failures += 1,
///             _ => {}
///         });
///         self.failures += u64::from(result.is_err());
///     }
/// }
/// ```
///
/// A tap cannot change or stop a message. The message waits while the tap runs, so a tap should not block. It never runs while the
/// [table](super::RequestsInFlight) is locked. The halves may run in different threads, so each has a tap of its own.
///
/// # Secrets
///
/// A SaslAuthenticate message has a head, but its body is [hidden](HiddenBody::Secret) in both directions. A bare SASL token causes no
/// call. **All other secrets reach a tap**, such as delegation tokens, salted SCRAM passwords and the values of configurations.
pub trait Tap {
    /// Starts on a message. The previous one may have been cut off by the end of its connection, so forget what is left of it.
    ///
    /// If a broker answers a Produce request with `acks` 0, the relay drops that response without a call.
    fn begin(&mut self, head: &MessageHead<'_>);

    /// Reads the next piece of the body, before that piece is sent. Each byte comes once, even if a socket takes only a part of it.
    ///
    /// A piece is empty only if the whole body is empty. A hidden body has no pieces.
    fn read(&mut self, piece: &[u8]);

    /// Forgets the connection, including the [numbers](MessageHead#numbers) of its requests. [`with_taps`](super::Relay::with_taps) and
    /// [`reset`](super::reset) call this. By default, it does nothing.
    #[inline]
    fn reset(&mut self) {}
}

impl Tap for () {
    #[inline]
    fn begin(&mut self, _: &MessageHead<'_>) {}

    #[inline]
    fn read(&mut self, _: &[u8]) {}
}

impl<A: Tap, B: Tap> Tap for (A, B) {
    fn begin(&mut self, head: &MessageHead<'_>) {
        self.0.begin(head);
        self.1.begin(head);
    }

    fn read(&mut self, piece: &[u8]) {
        self.0.read(piece);
        self.1.read(piece);
    }

    fn reset(&mut self) {
        self.0.reset();
        self.1.reset();
    }
}

/// Lends a tap to a relay, so that you can look at it after the connection.
impl<T: Tap + ?Sized> Tap for &mut T {
    fn begin(&mut self, head: &MessageHead<'_>) {
        T::begin(self, head);
    }

    fn read(&mut self, piece: &[u8]) {
        T::read(self, piece);
    }

    fn reset(&mut self) {
        T::reset(self);
    }
}

/// What a relay knows about a message before its body.
///
/// To test a [`Tap`] without a relay, build a head with [`request`](Self::request) or [`response`](Self::response), and set any other
/// field that the tap reads.
///
/// # Groups
///
/// The responses to ShareFetch, ShareAcknowledge, and OffsetFetch up to version 7 do not name their group. So the relay remembers the
/// group ID of these requests, but only one at a time. While requests for one group are in flight, a request for another group is sent
/// at once, and its response has no `group_id`. A share consumer has only one group, but an older admin client may ask for the offsets
/// of many groups at once.
///
/// Neither the request nor its response has a `group_id` if the ID is null, exceeds 255 bytes, or does not fit into the buffer `REQUESTS`
/// together with the request's header. A message never has another request's group.
///
/// # Numbers
///
/// A client may give several requests the same correlation ID. So the relay numbers the requests that get a response, and a response has
/// the [`number`](Self::number) of its request. No two requests in flight have the same number.
///
/// The numbers count from 0 to 32,767, and then repeat. They restart at 0 on each connection, and a request may never get its response
/// if the connection ends. So in [`Tap::reset`], forget the numbers that you have stored.
#[derive(Clone, Copy)]
#[non_exhaustive]
pub struct MessageHead<'a> {
    /// Whether the message is a request or a response.
    pub kind: MessageKind,
    /// The API.
    pub api_key: ApiKey,
    /// The version of the body.
    pub version: i16,
    /// The ID that a response repeats from its request. Several requests may have the same one, so match them by [`number`](Self::number).
    pub correlation_id: i32,
    /// The [group](#groups) of a ShareFetch, a ShareAcknowledge, or an OffsetFetch up to version 7. `None` for other messages.
    pub group_id: Option<Str<'a>>,
    /// The length of the body in bytes, or the reason why the tap does not get the body.
    pub body_len: Result<usize, HiddenBody>,
    /// The [number](#numbers) that a request shares with its response. `None` for a request without a response: a Produce request with
    /// `acks` 0.
    pub number: Option<u16>,
}

impl MessageHead<'_> {
    /// The head of a request, with the correlation ID 0, the number 0 and no group.
    #[must_use]
    #[inline]
    pub const fn request(api_key: ApiKey, version: i16, body_len: usize) -> Self {
        let kind = MessageKind::Request;
        let body_len = Ok(body_len);
        MessageHead { kind, api_key, version, correlation_id: 0, group_id: None, body_len, number: Some(0) }
    }

    /// The head of a response, with the correlation ID 0, the number 0 and no group.
    #[must_use]
    #[inline]
    pub const fn response(api_key: ApiKey, version: i16, body_len: usize) -> Self {
        MessageHead { kind: MessageKind::Response, ..Self::request(api_key, version, body_len) }
    }

    /// Empties the window, and returns a reader for the body if the message is an `M`. Pass each piece to the reader's
    /// [`feed`](ChunkedEvents::feed). Like Kafka, the reader ignores trailing bytes.
    ///
    /// It also returns `None` if the body is [hidden](Self::body_len). A head that you build yourself gives `None` if `M` lacks its version.
    #[must_use]
    pub fn events<M: WithLifetime>(&self, window: &mut Window<'_>) -> Option<ChunkedEvents<M>> {
        window.consume(usize::MAX);
        let (api_key, kind) = const { (M::View::SCHEMA.api_key, M::View::SCHEMA.kind) };
        if api_key != Some(self.api_key) || kind != self.kind {
            return None;
        }
        let events = ChunkedEvents::new(self.body_len.ok()?, self.version).ok()?;
        Some(events.allow_trailing_bytes())
    }
}

show!(MessageHead<'_>, |head| { kind, api_key, version, correlation_id, group_id, body_len, number });

/// Why a [`Tap`] does not get the body of a message. The message passes all the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum HiddenBody {
    /// The message is a SaslAuthenticate, which carries credentials.
    Secret,
    /// The request is an ApiVersions in a version that this crate does not know.
    UnknownVersion,
    /// The request's header is invalid, or does not fit into the buffer `REQUESTS` of the [`Memory`](super::Memory).
    UnreadableHeader,
}

impl HiddenBody {
    /// Checks that a tap may see the bodies of this API.
    #[inline]
    pub(super) fn check_secrets(api_key: ApiKey) -> Result<(), Self> {
        if api_key == ApiKey::SASL_AUTHENTICATE { Err(HiddenBody::Secret) } else { Ok(()) }
    }
}

impl fmt::Display for HiddenBody {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            HiddenBody::Secret => "the body has credentials",
            HiddenBody::UnknownVersion => "the version is unknown",
            HiddenBody::UnreadableHeader => "the header is invalid, or too large for the relay's buffer REQUESTS",
        })
    }
}

impl core::error::Error for HiddenBody {}

/// Gives a tap the part of a frame's piece that belongs to the body. `left` more bytes of the frame follow the piece.
#[inline]
pub(super) fn show_body(tap: &mut impl Tap, body_len: Option<usize>, piece: &[u8], left: usize) {
    let Some(arrived) = body_len.and_then(|len| len.checked_sub(left)) else { return };
    let body = piece.get(piece.len().saturating_sub(arrived)..).unwrap_or_default();
    if !body.is_empty() || left == 0 && !piece.is_empty() {
        tap.read(body);
    }
}
