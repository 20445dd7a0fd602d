//! Matches responses to requests.
//!
//! A response does not say which API and version it belongs to. It only has the correlation ID of its request.
//! [`InFlight`] remembers the requests of one connection in a table of fixed size. A proxy or an observer passes it the
//! content of every frame in the order in which they arrive:
//!
//! ```
//! use kafka_view::in_flight::{InFlight, Received, Sent};
//! use kafka_view::messages::api_versions::ApiVersionsResponseView;
//! use kafka_view::{ApiKey, Decode, frame};
//!
//! let mut in_flight = InFlight::<16>::new();
//!
//! // From the client to the broker ..
//! let bytes = b"\0\0\0\x0a\0\x12\0\0\0\0\0\x07\xff\xff";
//! let (content, _) = frame::split(bytes, in_flight.request_kind(), 100 << 20)?;
//! let Sent::Request(request) = in_flight.request(content)? else { panic!("no response will come") };
//! assert_eq!((request.api_key, request.api_version), (ApiKey::API_VERSIONS, 0));
//!
//! // .. and back.
//! let bytes = b"\0\0\0\x10\0\0\0\x07\0\0\0\0\0\x01\0\x4e\0\x01\0\x02";
//! let (content, _) = frame::split(bytes, in_flight.response_kind(), 100 << 20)?;
//! let Received::Response(response) = in_flight.response(content)? else { panic!("a SASL token") };
//! assert_eq!(response.request, request);
//! let (_, body) = response.split(content)?;
//! let api_versions = ApiVersionsResponseView::decode(body, response.version)?;
//! assert_eq!(api_versions.common_version(ApiKey::SHARE_FETCH), Some(2));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! [`ClientIds`] remembers the IDs of the client, which newer clients send only once per connection.
//!
//! # Two tasks per connection
//!
//! A proxy has a task for each direction, and both use the table. Three rules keep it correct:
//!
//! - A request enters the table before it is sent on. Otherwise, the response may come first.
//! - While the table is full, the client's task waits for a response and reads nothing more. So a client with too many
//!   requests is slowed down by TCP.
//! - The table is asked for the kind of a frame when the frame arrives, not before the task waits for it: the other task
//!   may have changed it.
//!
//! A [`Relay`](crate::relay::Relay) follows these rules for you. `examples/tenant_proxy.rs` shows them in two threads.
//!
//! In two tasks of `tokio`, a `Notify` can report each response. Call its `notified()` before you try `request`, and await
//! it after `Full`: a response between the two is then not missed. When the broker closes the connection, wake the client's
//! task too: it may be waiting for room that no response will make.
//!
//! # Produce with `acks=0`
//!
//! Kafka does not answer such a request, so it takes no room in the table. Some other brokers answer it anyway, which is the error
//! [`UnwantedResponse`](CorrelationError::UnwantedResponse). A proxy drops that frame and carries on. It must not forward the frame,
//! because a Produce response can contain the addresses of brokers.
//!
//! # SASL tokens
//!
//! After SaslHandshake version 0, the next frames are tokens of the SASL mechanism without a Kafka header (KIP-43). How
//! many depends on the mechanism. Since version 1, tokens travel in ordinary requests, SaslAuthenticate (KIP-152).
//!
//! - From the client, every frame after the handshake is a token, up to the first frame that starts with an API key below
//!   256 and a version below 32. So no request that a broker carries out passes for a token, even if this crate cannot read it.
//!   Tokens of SCRAM, OAUTHBEARER and GSSAPI never start like that. A token of PLAIN would need a user name of one letter and a
//!   password that starts with a control character.
//! - From the broker, every frame after a successful handshake response is a token, until the client sends that
//!   request.
//!
//! A client may authenticate again while other requests are in flight (KIP-368). The broker answers those first.

use crate::frame::FrameKind;
use crate::messages::api_versions::ApiVersionsResponseView;
use crate::messages::header::{RequestHeaderView, RequestPreamble, ResponseHeaderView, skip_request_header};
use crate::messages::produce::ProduceRequestView;
use crate::show::padded;
use crate::wire::{Read, Reader};
use crate::{ApiKey, Decode, DecodeError, DecodeErrorKind, ErrorCode, Str, Uuid};
use core::fmt;
use heapless::Vec;
use heapless::deque::Deque;

/// The requests of one connection that wait for a response: at most `N`. Each can have a `T`, which comes back with the
/// response, such as the time of the request.
///
/// Each request takes 8 bytes plus the size of `T`, padded to the alignment of `T`. The table adds at most 32 bytes (16 on
/// 32-bit targets), so `InFlight<8>` takes 96 bytes (80). An `N` of 0 does not compile.
///
/// A client that waits for each response needs an `N` of 1, and Java's producer needs 5 by default. librdkafka sends one request for each
/// partition without waiting, so a proxy should allow a few hundred.
///
/// The [module](self) has an example.
#[derive(Clone)]
pub struct InFlight<const N: usize, T = ()> {
    requests: Deque<(Packed, T), N>,
    sasl: Sasl,
    /// Whether the client has sent a Produce request with `acks` 0. A broker may answer one at any later time.
    has_sent_one_way: bool,
}

/// A request with an alignment of 1, so that a table entry with a small context has no padding.
#[derive(Clone, Copy)]
#[repr(C, packed)]
struct Packed(RequestPreamble);

/// Which frames are SASL tokens.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
enum Sasl {
    /// None.
    Off,
    /// Frames from the client. The broker has not answered the handshake yet.
    Asked,
    /// Frames in both directions.
    On,
}

/// A frame from a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub enum Sent {
    /// A request, which is now in flight. Its API or version may be unknown, and its body was not checked.
    Request(RequestPreamble),
    /// A Produce request with `acks` 0, which gets no response.
    OneWay(RequestPreamble),
    /// A SASL token without a Kafka header. It may be secret.
    Token,
}

/// A frame from a broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub enum Received<T = ()> {
    /// The response to a request, which is no longer in flight.
    Response(Response<T>),
    /// A SASL token without a Kafka header.
    Token,
}

/// A response and the request that it answers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub struct Response<T = ()> {
    /// The request.
    pub request: RequestPreamble,
    /// The version of the body: the version of the request, or 0 if the broker does not support that version of
    /// ApiVersions (KIP-511).
    pub version: i16,
    /// The version of the header. `None` if the API or version is unknown. Only the correlation ID is known then.
    pub header_version: Option<i16>,
    /// What the caller stored with the request.
    pub context: T,
}

impl<T> Response<T> {
    /// Splits the content of the response's frame into header and body. The body has the version
    /// [`version`](Self::version).
    ///
    /// # Errors
    /// [`UnsupportedVersion`](DecodeErrorKind::UnsupportedVersion) if the version of the header is unknown. Otherwise those
    /// of [`Decode::decode_prefix`].
    pub fn split<'f>(&self, frame: &'f [u8]) -> Result<(ResponseHeaderView<'f>, &'f [u8]), DecodeError> {
        let unknown = DecodeError::new(DecodeErrorKind::UnsupportedVersion, 0);
        ResponseHeaderView::decode_prefix(frame, self.header_version.ok_or(unknown)?)
    }
}

/// Why a frame does not fit into the conversation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum CorrelationError {
    /// A request with fewer than 8 bytes, or a response with fewer than 4.
    FrameTooSmall,
    /// The table is full. A proxy can try again after the next response. An observer cannot wait, and makes room with
    /// [`InFlight::forget_oldest`].
    Full,
    /// No request with this correlation ID is in flight. It was answered before, or never seen.
    UnknownCorrelationId(i32),
    /// No request with this correlation ID is in flight, but the client has sent a Produce request with `acks` 0, which
    /// [some brokers answer](self#produce-with-acks0). Drop the frame, and carry on.
    UnwantedResponse(i32),
}

impl<const N: usize> InFlight<N> {
    /// Takes the next frame from the client, as [`request_with`](InFlight::request_with) does.
    ///
    /// # Errors
    /// The errors of `request_with`.
    pub fn request(&mut self, frame: &[u8]) -> Result<Sent, CorrelationError> {
        self.request_with(frame, ())
    }
}

impl<const N: usize, T> InFlight<N, T> {
    /// An empty table, for a new connection.
    #[must_use]
    pub const fn new() -> Self {
        InFlight { requests: Deque::new(), sasl: Sasl::Off, has_sent_one_way: false }
    }

    /// What the next frame from the client can be, for [`frame::split`](crate::frame::split).
    #[must_use]
    pub fn request_kind(&self) -> FrameKind {
        if self.sasl == Sasl::Off { FrameKind::Request } else { FrameKind::Raw }
    }

    /// What the next frame from the broker can be, for [`frame::split`](crate::frame::split).
    #[must_use]
    pub fn response_kind(&self) -> FrameKind {
        if self.sasl == Sasl::On { FrameKind::Raw } else { FrameKind::Response }
    }

    /// Whether the next frame from the client is a [SASL token](self#sasl-tokens). The first four bytes of its content are enough.
    #[must_use]
    pub fn is_token(&self, frame: &[u8]) -> bool {
        // These limits on the API key and the version leave room for future releases.
        let starts_like_request = matches!(frame, [0, _, 0, 0..32, ..]);
        self.sasl != Sasl::Off && !starts_like_request
    }

    /// Takes the content of the next frame from the client. The start of a long frame is enough, up to the `acks` of a
    /// Produce request. `context` comes back with the response. It is dropped if there will be none.
    ///
    /// If the `acks` are invalid or not in `frame`, the request counts as one that gets a response. Check [`gets_response`] before
    /// you forward it: if no response comes, the next one with this correlation ID would be taken for it.
    ///
    /// Several requests may have the same correlation ID. The first response is for the oldest.
    ///
    /// ```
    /// use kafka_view::in_flight::{CorrelationError, InFlight, Received};
    ///
    /// let mut in_flight = InFlight::<1, &str>::new();
    /// in_flight.request_with(b"\x03\xe7\0\x01\0\0\0\x05..", "API 999")?;
    /// assert_eq!(in_flight.request_with(b"\0\x0c\0\0\0\0\0\x06..", "Heartbeat"), Err(CorrelationError::Full));
    ///
    /// assert_eq!(in_flight.response(b"\0\0\0\x06"), Err(CorrelationError::UnknownCorrelationId(6)));
    /// let Received::Response(response) = in_flight.response(b"\0\0\0\x05..")? else { panic!() };
    /// assert_eq!((response.context, response.header_version), ("API 999", None)); // opaque
    /// # Ok::<(), CorrelationError>(())
    /// ```
    ///
    /// # Errors
    /// [`FrameTooSmall`](CorrelationError::FrameTooSmall), [`Full`](CorrelationError::Full). An error changes nothing.
    pub fn request_with(&mut self, frame: &[u8], context: T) -> Result<Sent, CorrelationError> {
        if self.is_token(frame) {
            return Ok(Sent::Token);
        }
        let request = RequestHeaderView::preamble(frame).map_err(|_| CorrelationError::FrameTooSmall)?;
        let one_way = request.api_key == ApiKey::PRODUCE && acks(frame, request.api_version) == Some(0);
        if !one_way {
            self.requests.push_back((Packed(request), context)).map_err(|_| CorrelationError::Full)?;
        }
        self.has_sent_one_way |= one_way;
        self.sasl = if is_old_handshake(request) { Sasl::Asked } else { Sasl::Off };
        Ok(if one_way { Sent::OneWay(request) } else { Sent::Request(request) })
    }

    /// Takes the content of the next frame from the broker. The start of a long frame is enough, up to the error code
    /// of a SaslHandshake or ApiVersions response.
    ///
    /// Kafka answers in the order of the requests. Responses in any other order are accepted as well.
    ///
    /// # Errors
    /// [`FrameTooSmall`](CorrelationError::FrameTooSmall), [`UnknownCorrelationId`](CorrelationError::UnknownCorrelationId) and
    /// [`UnwantedResponse`](CorrelationError::UnwantedResponse). An error changes nothing.
    pub fn response(&mut self, frame: &[u8]) -> Result<Received<T>, CorrelationError> {
        if self.sasl == Sasl::On {
            return Ok(Received::Token);
        }
        let (id, rest) = frame.split_first_chunk().ok_or(CorrelationError::FrameTooSmall)?;
        let id = i32::from_be_bytes(*id);
        let (request, context) = match self.take(id) {
            Some(answered) => answered,
            None if self.has_sent_one_way => return Err(CorrelationError::UnwantedResponse(id)),
            None => return Err(CorrelationError::UnknownCorrelationId(id)),
        };
        let mut version = request.api_version;
        if request.api_key == ApiKey::API_VERSIONS {
            // The header is the correlation ID alone, in all versions.
            version = ApiVersionsResponseView::answered_version(rest, version);
        }
        if is_old_handshake(request) && self.sasl == Sasl::Asked {
            let is_good = rest.first_chunk().is_some_and(|code| i16::from_be_bytes(*code) == ErrorCode::NONE.0);
            self.sasl = if is_good { Sasl::On } else { Sasl::Off };
        }
        let header_version = request.api_key.response_header_version(request.api_version);
        Ok(Received::Response(Response { request, version, header_version, context }))
    }

    /// Removes the oldest request with this correlation ID.
    fn take(&mut self, id: i32) -> Option<(RequestPreamble, T)> {
        let at = self.iter().position(|(request, _)| request.correlation_id == id)?;
        let mut entry = self.requests.pop_front()?;
        // Moves each older request to the place after it, so that the others keep their order.
        for place in self.requests.iter_mut().take(at) {
            core::mem::swap(place, &mut entry);
        }
        let (request, context) = entry;
        Some((request.0, context))
    }

    /// Removes the oldest request, for a proxy whose request timed out or an observer that missed the response.
    pub fn forget_oldest(&mut self) -> Option<(RequestPreamble, T)> {
        self.requests.pop_front().map(|(request, context)| (request.0, context))
    }

    /// The requests in flight and what the caller stored with them, oldest first.
    pub fn iter(&self) -> InFlightIter<'_, T> {
        let (older, newer) = self.requests.as_slices();
        InFlightIter { older: older.iter(), newer: newer.iter() }
    }

    /// The number of requests in flight.
    #[must_use]
    pub const fn len(&self) -> usize {
        self.requests.len()
    }

    /// Whether no request is in flight.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

impl<'t, const N: usize, T> IntoIterator for &'t InFlight<N, T> {
    type Item = (RequestPreamble, &'t T);
    type IntoIter = InFlightIter<'t, T>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

/// The iterator of [`InFlight::iter`].
pub struct InFlightIter<'t, T> {
    older: core::slice::Iter<'t, (Packed, T)>,
    newer: core::slice::Iter<'t, (Packed, T)>,
}

impl<'t, T> Iterator for InFlightIter<'t, T> {
    type Item = (RequestPreamble, &'t T);

    fn next(&mut self) -> Option<Self::Item> {
        self.older.next().or_else(|| self.newer.next()).map(|(request, context)| (request.0, context))
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        let len = self.older.len().saturating_add(self.newer.len());
        (len, Some(len))
    }
}

impl<T> ExactSizeIterator for InFlightIter<'_, T> {}
impl<T> core::iter::FusedIterator for InFlightIter<'_, T> {}

show!([T] InFlightIter<'_, T>, |iter| { left: iter.len() });

/// The client ID and the client instance ID of a connection.
///
/// Since Kafka 4.5, a client sends them only with its first request (KIP-1313), so an observer has to remember them. It
/// passes each request, but no SASL token. The first `N` bytes of the client ID are kept. With them, this takes about 40
/// bytes.
///
/// ```
/// use kafka_view::in_flight::{ClientIds, InFlight, Sent};
///
/// let (mut in_flight, mut ids) = (InFlight::<5>::new(), ClientIds::<32>::new());
/// for frame in [&b"\0\x12\0\0\0\0\0\x01\0\x06orders"[..], b"\0\x03\0\0\0\0\0\x02\xff\xff\0\0\0\0"] {
///     if let Sent::Request(request) | Sent::OneWay(request) = in_flight.request(frame)? {
///         ids.request(frame);
///         println!("{} by {:?}", request.api_key, ids.client_id());
///     }
/// }
/// assert!(ids.client_id().is_some_and(|id| id == "orders"));
/// assert_eq!(ids.client_instance_id(), None);
/// # Ok::<(), kafka_view::in_flight::CorrelationError>(())
/// ```
#[derive(Clone)]
pub struct ClientIds<const N: usize> {
    client_id: Vec<u8, N>,
    client_instance_id: Uuid,
}

impl<const N: usize> ClientIds<N> {
    /// For a new connection.
    #[must_use]
    pub const fn new() -> Self {
        ClientIds { client_id: Vec::new(), client_instance_id: Uuid::ZERO }
    }

    /// Takes the content of a request's frame. The start of a long frame is enough if it has the whole header.
    pub fn request(&mut self, frame: &[u8]) {
        if !self.client_id.is_empty() && self.client_instance_id != Uuid::ZERO {
            return;
        }
        let Ok(header) = RequestHeaderView::of_any_version(frame) else { return };
        if let (true, Some(id)) = (self.client_id.is_empty(), header.client_id) {
            self.client_id = Vec::from_slice(id.as_bytes().get(..N).unwrap_or(id.as_bytes())).unwrap_or_default();
        }
        if self.client_instance_id == Uuid::ZERO {
            self.client_instance_id = header.client_instance_id;
        }
    }

    /// The first `N` bytes of the client ID. `None` if no request had one, or only an empty one.
    #[must_use]
    pub fn client_id(&self) -> Option<Str<'_>> {
        Some(self.client_id.as_slice().into()).filter(|id: &Str<'_>| !id.is_empty())
    }

    /// The ID of the running client, if a request had one.
    #[must_use]
    pub fn client_instance_id(&self) -> Option<Uuid> {
        Some(self.client_instance_id).filter(|id| *id != Uuid::ZERO)
    }
}

impl<const N: usize> Default for ClientIds<N> {
    fn default() -> Self {
        Self::new()
    }
}

show!([const N: usize] ClientIds<N>, |ids| {
    client_id: ids.client_id(), client_instance_id: ids.client_instance_id(),
});

/// Whether SASL tokens without a Kafka header follow.
fn is_old_handshake(request: RequestPreamble) -> bool {
    request.api_key == ApiKey::SASL_HANDSHAKE && request.api_version == 0
}

/// Whether a broker answers the request in this frame: every request except for Produce with `acks` 0. `None` if the frame is invalid
/// or ends before it says that. The start of a long frame is enough.
///
/// ```
/// use kafka_view::in_flight::gets_response;
///
/// let produce = b"\0\0\0\x03\0\0\0\x07\xff\xff\xff\xff\0\0";
/// assert_eq!(gets_response(produce), Some(false));
/// assert_eq!(gets_response(&produce[..12]), None);
/// assert_eq!(gets_response(b"\0\x12\0\0\0\0\0\x07"), Some(true));
/// ```
#[must_use]
pub fn gets_response(frame: &[u8]) -> Option<bool> {
    let request = RequestHeaderView::preamble(frame).ok()?;
    if request.api_key != ApiKey::PRODUCE {
        return Some(true);
    }
    acks(frame, request.api_version).map(|acks| acks != 0)
}

/// The `acks` of a Produce request. `None` if the frame is invalid or ends before.
///
/// All versions since 3 begin in the same way, so versions that are not known yet are read as the latest one. Otherwise
/// their requests would stay in flight for good.
fn acks(frame: &[u8], version: i16) -> Option<i16> {
    let version = version.min(*ProduceRequestView::SCHEMA.versions().end());
    let body = skip_request_header(frame, ApiKey::PRODUCE.request_header_version(version))?;
    // Two fields are read by hand, because a walk by the schema would take most of this module's flash.
    let mut r = Reader::new(body, version, ProduceRequestView::SCHEMA.is_flexible(version));
    let has_transactional_id = version >= 3;
    if has_transactional_id {
        Str::read_nullable(&mut r, true);
    }
    let acks = i16::read(&mut r);
    r.check().is_ok().then_some(acks)
}

impl<const N: usize, T> Default for InFlight<N, T> {
    fn default() -> Self {
        Self::new()
    }
}

show!([const N: usize, T] InFlight<N, T>, |table| {
    len: table.len(),
    oldest: table.requests.front().map(|(request, _)| request.0),
    sasl: table.sasl,
});

impl fmt::Display for CorrelationError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        padded(f, &|f| match self {
            Self::FrameTooSmall => f.write_str("frame too small for a header"),
            Self::Full => f.write_str("too many requests in flight"),
            Self::UnknownCorrelationId(id) => write!(f, "no request with correlation ID {id} is in flight"),
            Self::UnwantedResponse(id) => {
                write!(f, "the response with correlation ID {id} seems to answer a Produce request with acks=0")
            }
        })
    }
}

impl core::error::Error for CorrelationError {}

#[cfg(test)]
mod tests {
    extern crate std;

    use super::*;
    use crate::messages::header::{RequestHeader, ResponseHeaderView};
    use crate::messages::produce::ProduceRequest;
    use crate::{Decode, Encode};
    use proptest::prelude::*;
    use std::vec::Vec;

    /// A request with an empty body.
    fn request(api: ApiKey, version: i16, id: i32) -> Vec<u8> {
        let header = RequestHeader {
            request_api_key: api,
            request_api_version: version,
            correlation_id: id,
            client_id: Some("c".into()),
            ..Default::default()
        };
        let mut buf = [0; 32];
        let n = header.encode(api.request_header_version(version).unwrap_or(1), &mut buf).unwrap();
        buf[..n].to_vec()
    }

    fn response(id: i32, body: &[u8]) -> Vec<u8> {
        [&id.to_be_bytes()[..], body].concat()
    }

    fn preamble(api_key: ApiKey, api_version: i16, correlation_id: i32) -> RequestPreamble {
        RequestPreamble { api_key, api_version, correlation_id }
    }

    fn answer<T: Copy + fmt::Debug + PartialEq>(received: Result<Received<T>, CorrelationError>) -> Response<T> {
        match received {
            Ok(Received::Response(response)) => response,
            other => panic!("{other:?}"),
        }
    }

    #[derive(Clone, Copy, Debug)]
    enum Action {
        Request(i32),
        Response(i32),
        ForgetOldest,
    }

    fn actions() -> impl Strategy<Value = Vec<Action>> {
        let id = || prop::sample::select(&[0, 1, 2, 3, -1, -2, i32::MIN, i32::MAX][..]);
        let action = prop_oneof![
            4 => id().prop_map(Action::Request),
            3 => id().prop_map(Action::Response),
            1 => Just(Action::ForgetOldest),
        ];
        proptest::collection::vec(action, 0..200)
    }

    proptest! {
        #[test]
        fn it_does_what_a_list_does(actions in actions()) {
            let (mut table, mut list) = (InFlight::<4, usize>::new(), Vec::new());
            for (turn, action) in actions.into_iter().enumerate() {
                match action {
                    Action::Request(id) => {
                        let sent = table.request_with(&request(ApiKey::FETCH, 4, id), turn);
                        assert_eq!(sent.is_ok(), list.len() < 4);
                        if sent.is_ok() {
                            list.push((id, turn));
                        }
                    }
                    Action::Response(id) => {
                        let at = list.iter().position(|(known, _)| *known == id);
                        let expected = at.map(|at| list.remove(at)).ok_or(CorrelationError::UnknownCorrelationId(id));
                        let found = table.response(&response(id, &[])).map(|received| answer(Ok(received)));
                        assert_eq!(found.map(|found| (found.request.correlation_id, found.context)), expected);
                    }
                    Action::ForgetOldest => {
                        let oldest = list.first().map(|(_, turn)| *turn);
                        assert_eq!(table.forget_oldest().map(|(_, context)| context), oldest);
                        list.drain(..list.len().min(1));
                    }
                }
                assert!(table.iter().map(|(_, turn)| turn).eq(list.iter().map(|(_, turn)| turn)));
            }
        }
    }

    #[test]
    fn errors_change_nothing() {
        let mut table = InFlight::<1>::new();
        let whole = request(ApiKey::METADATA, 0, 7);
        for len in 0..8 {
            assert_eq!(table.request(&whole[..len]), Err(CorrelationError::FrameTooSmall));
        }
        table.request(&whole).unwrap();
        assert_eq!(table.request(&request(ApiKey::SASL_HANDSHAKE, 0, 9)), Err(CorrelationError::Full));
        // No token is expected.
        assert_eq!((table.request_kind(), table.response_kind()), (FrameKind::Request, FrameKind::Response));
        for len in 0..4 {
            assert_eq!(table.response(&response(7, &[])[..len]), Err(CorrelationError::FrameTooSmall));
        }
        assert_eq!(answer(table.response(&response(7, &[]))).request.correlation_id, 7);
    }

    #[test]
    fn unknown_apis_and_versions_pass() {
        let mut table = InFlight::<2>::new();
        for (api, version) in [(ApiKey(999), 1), (ApiKey(-1), -1), (ApiKey::FETCH, 99), (ApiKey::FETCH, -1)] {
            // Eight bytes are enough.
            let front = &request(api, version, 5)[..8];
            assert_eq!(table.request(front), Ok(Sent::Request(preamble(api, version, 5))));
            let answer = answer(table.response(&response(5, b"anything")));
            assert_eq!(
                (answer.request, answer.version, answer.header_version),
                (preamble(api, version, 5), version, None)
            );
        }
    }

    #[test]
    fn a_produce_request_may_want_no_response() {
        assert_eq!(ProduceRequestView::SCHEMA.versions(), 0..=13, "does the new version begin like the others?");
        // Versions that are not known yet are read as the latest one.
        for version in (0..=13).chain([14, 99, i16::MAX]) {
            let known = version.min(13);
            for (acks, id) in [(0, ""), (1, ""), (-1, ""), (0, "t"), (1, "t")] {
                let id = if version < 3 { "" } else { id };
                let mut buf = [0; 64];
                let transactional_id = Some(id).filter(|id| !id.is_empty()).map(Into::into);
                let body = ProduceRequest { acks, transactional_id, ..Default::default() };
                let n = body.encode(known, &mut buf).unwrap();
                let mut frame = [&request(ApiKey::PRODUCE, known, 3)[..], &buf[..n]].concat();
                frame[2..4].copy_from_slice(&version.to_be_bytes());
                let mut table = InFlight::<1>::new();
                let front = preamble(ApiKey::PRODUCE, version, 3);
                let sent = if acks == 0 { Sent::OneWay(front) } else { Sent::Request(front) };
                assert_eq!(table.request(&frame), Ok(sent), "{version}");
                assert_eq!(table.len(), usize::from(acks != 0));
                // Without a response, it needs no room in the table.
                table = InFlight::new();
                table.request(&request(ApiKey::METADATA, 0, 0)).unwrap();
                assert_eq!(table.request(&frame).is_ok(), acks == 0);
                // A frame that ends before `acks` is like any other request.
                let acks_end = frame.len() - n + id.len() + if version < 3 { 2 } else { 4 - usize::from(version >= 9) };
                for len in 8..frame.len() {
                    let mut table = InFlight::<1>::new();
                    table.request(&frame[..len]).unwrap();
                    assert_eq!(table.is_empty(), acks == 0 && len >= acks_end, "{version} {acks} {len}");
                }
            }
        }
        // A newer header may have a tagged field that this crate does not know.
        let sent = InFlight::<1>::new().request(b"\0\0\0\x0e\0\0\0\x03\0\x01c\x01\0\x02hi\0\0\0");
        assert_eq!(sent, Ok(Sent::OneWay(preamble(ApiKey::PRODUCE, 14, 3))));
    }

    #[test]
    fn a_broker_may_answer_what_wants_no_response() {
        let one_way = [&request(ApiKey::PRODUCE, 2, 3)[..], &[0, 0]].concat();
        let mut table = InFlight::<1>::new();
        assert_eq!(table.response(&response(3, &[])), Err(CorrelationError::UnknownCorrelationId(3)));
        table.request(&one_way).unwrap();
        table.request(&request(ApiKey::METADATA, 0, 4)).unwrap();
        assert_eq!(table.response(&response(3, &[])), Err(CorrelationError::UnwantedResponse(3)));
        assert_eq!(answer(table.response(&response(4, &[]))).request.api_key, ApiKey::METADATA);
        // A request in flight with the same ID gets the response.
        table.request(&one_way).unwrap();
        table.request(&request(ApiKey::FETCH, 4, 3)).unwrap();
        assert_eq!(answer(table.response(&response(3, &[]))).request.api_key, ApiKey::FETCH);
    }

    #[test]
    fn a_version_of_api_versions_that_the_broker_does_not_know() {
        let refusal = b"\0\x23\0\0\0\x01\0\x12\0\0\0\x03";
        for version in [3, 4, 5, 6, i16::MAX] {
            let mut table = InFlight::<1>::new();
            table.request(&request(ApiKey::API_VERSIONS, version, 1)).unwrap();
            let frame = response(1, refusal);
            let answer = answer(table.response(&frame));
            assert_eq!((answer.request.api_version, answer.version, answer.header_version), (version, 0, Some(0)));
            let (_, body) = ResponseHeaderView::split(&frame, ApiKey::API_VERSIONS, answer.version).unwrap();
            let view = ApiVersionsResponseView::decode(body, answer.version).unwrap();
            assert_eq!(view.error_code, ErrorCode::UNSUPPORTED_VERSION);
        }
        // The broker answers a version that it supports in that version.
        let mut table = InFlight::<1>::new();
        table.request(&request(ApiKey::API_VERSIONS, 3, 1)).unwrap();
        assert_eq!(answer(table.response(&response(1, b"\0\0\x01\0\0\0\0\0"))).version, 3);
    }

    /// The first bytes of tokens, as clients of each mechanism send them.
    const TOKENS: &[&[u8]] = &[
        b"\0alice\0secret",
        b"Alice\0Alice\0secret",
        b"\0A\0secret",
        b"\0A\0 secret",
        b"n,,n=alice,r=fyko+d2lbbFgONRv9qkxdawL",
        b"c=biws,r=fyko,p=v0X8v3Bz2T0CJGbJQyF0X+HI4Ts=",
        b"n,,\x01auth=Bearer abc\x01\x01",
        b"\x01",
        b"\x60\x82\x02\x10\x06\x09\x2a\x86\x48\x86\xf7\x12",
        b"\x05\x04\x04\xff\0\x0c\0\0\0\0\0\0\x3a\x1b",
        b"",
    ];

    #[test]
    fn bare_tokens_follow_the_old_handshake() {
        let mut table = InFlight::<4>::new();
        table.request(&request(ApiKey::API_VERSIONS, 0, 1)).unwrap();
        table.response(&response(1, &[0; 6])).unwrap();
        table.request(&request(ApiKey::SASL_HANDSHAKE, 0, 2)).unwrap();
        assert_eq!((table.request_kind(), table.response_kind()), (FrameKind::Raw, FrameKind::Response));
        table.response(&response(2, b"\0\0\0\0\0\0")).unwrap();
        assert_eq!((table.request_kind(), table.response_kind()), (FrameKind::Raw, FrameKind::Raw));
        for token in TOKENS {
            assert_eq!(table.request(token), Ok(Sent::Token), "{token:?}");
            assert_eq!(table.response(token), Ok(Received::Token));
            assert_eq!(table.response(&response(2, &[])), Ok(Received::Token));
        }
        // Up to the next Kafka request.
        let metadata = request(ApiKey::METADATA, 13, 3);
        assert!(matches!(table.request(&metadata), Ok(Sent::Request(_))));
        assert_eq!((table.request_kind(), table.response_kind()), (FrameKind::Request, FrameKind::Response));
        assert_eq!(answer(table.response(&response(3, &[]))).request.api_key, ApiKey::METADATA);
        assert!(table.is_empty());
    }

    /// A proxy forwards a token without checking it, and a broker may read what this crate cannot.
    #[test]
    fn an_unreadable_request_does_not_pass_for_a_token() {
        for (api, version) in [(ApiKey::METADATA, 13), (ApiKey::FETCH, 31), (ApiKey(255), 0)] {
            let mut table = InFlight::<2>::new();
            table.request(&request(ApiKey::SASL_HANDSHAKE, 0, 1)).unwrap();
            let start = &request(api, version, 2)[..8];
            assert_eq!(table.request(start), Ok(Sent::Request(preamble(api, version, 2))));
        }
    }

    /// With the old handshake, and with a token that comes before its response.
    #[test]
    fn authenticating_again_leaves_the_others_in_flight() {
        let mut table = InFlight::<2>::new();
        table.request(&request(ApiKey::FETCH, 16, 50)).unwrap();
        table.request(&request(ApiKey::SASL_HANDSHAKE, 0, 51)).unwrap();
        assert_eq!(table.request(TOKENS[0]), Ok(Sent::Token));
        assert_eq!(answer(table.response(&response(50, &[]))).request.api_key, ApiKey::FETCH);
        assert_eq!(answer(table.response(&response(51, &[0; 6]))).request.api_key, ApiKey::SASL_HANDSHAKE);
        assert_eq!((table.request(TOKENS[0]), table.response(&[])), (Ok(Sent::Token), Ok(Received::Token)));
    }

    #[test]
    fn no_tokens_follow_a_refused_or_newer_handshake() {
        for (version, body) in [(0, &b"\0\x21\0\0\0\0"[..]), (0, b"\0"), (0, b""), (1, &[0; 6])] {
            let mut table = InFlight::<4>::new();
            table.request(&request(ApiKey::SASL_HANDSHAKE, version, 1)).unwrap();
            table.response(&response(1, body)).unwrap();
            assert_eq!((table.request_kind(), table.response_kind()), (FrameKind::Request, FrameKind::Response));
        }
    }

    #[test]
    fn client_ids_are_kept() {
        let send = |ids: &mut ClientIds<4>, api, version, header_version, client_id: Option<&str>, instance| {
            let header = RequestHeader {
                request_api_key: api,
                request_api_version: version,
                client_id: client_id.map(Into::into),
                client_instance_id: Uuid([instance; 16]),
                ..Default::default()
            };
            let mut buf = [0; 64];
            let n = header.encode(header_version, &mut buf).unwrap();
            ids.request(&buf[..n]);
            (ids.client_id().map(|id| id.as_bytes().to_vec()), ids.client_instance_id().map(|id| id.0[0]))
        };
        let first = Some(b"orde".to_vec());
        let mut ids = ClientIds::default();
        assert_eq!(send(&mut ids, ApiKey::API_VERSIONS, 4, 2, None, 0), (None, None));
        assert_eq!(send(&mut ids, ApiKey::API_VERSIONS, 9, 3, Some("orders"), 7), (first.clone(), Some(7)));
        assert_eq!(send(&mut ids, ApiKey::OFFSET_DELETE, 1, 3, None, 0), (first.clone(), Some(7)));
        assert_eq!(send(&mut ids, ApiKey::FETCH, 99, 3, Some("x"), 8), (first, Some(7)));
        let mut ids = ClientIds::<4>::default();
        assert_eq!(send(&mut ids, ApiKey::METADATA, 0, 1, Some(""), 0), (None, None));
        ids.request(b"a token");
        assert!(size_of::<ClientIds<16>>() <= 16 + 40);
    }

    #[test]
    fn it_is_as_small_as_it_says() {
        assert_eq!(size_of::<RequestPreamble>(), 8);
        let besides = size_of::<usize>() * 4;
        assert!(size_of::<InFlight<8>>() <= 64 + besides);
        assert!(size_of::<InFlight<64>>() <= 512 + besides);
        assert!(size_of::<InFlight<64, bool>>() <= 64 * 9 + besides);
        // Where a word has 32 bits, a context of 64 has to be aligned.
        assert!(size_of::<InFlight<64, u64>>() <= 64 * 16 + besides + align_of::<u64>());
        assert!(std::format!("{:?}", InFlight::<64>::new()).len() < 100);
    }
}
