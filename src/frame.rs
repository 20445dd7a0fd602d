//! Frames: an int32 length comes before each request and response on a connection.
//!
//! [`split`] returns the first frame of the received bytes. [`request_head`] and [`response_preamble`] read the start of a
//! frame that is larger than memory. [`encode_request`] and [`encode_response`] write a message as a frame; [`request_pieces`]
//! and [`response_pieces`] do so without copying its records. [`decode_response`] reads the response to a request.

#![expect(
    clippy::arithmetic_side_effects,
    reason = "a header and a body are parts of their frame, which starts with its length of 31 bits"
)]

use crate::api_key::ApiKey;
use crate::error::{DecodeError, DecodeErrorKind, EncodeError, EncodeErrorKind, FieldId};
use crate::message::{Decode, Encode, Request, Response};
use crate::messages::api_versions::ApiVersionsResponseView;
use crate::messages::header::{
    PlainRequestHeader, RequestHeader, RequestHeaderView, RequestPreamble, ResponseHeader, ResponseHeaderView,
};
#[cfg(feature = "alloc")]
use crate::wire::append_message;
use crate::wire::{Pieces, Str, Writer};
#[cfg(feature = "alloc")]
use alloc::vec::Vec;

/// The content of a frame, which determines its minimum size.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub enum FrameKind {
    /// A request. It has at least 8 bytes: API key, version and correlation ID.
    Request,
    /// A response. It has at least 4 bytes, the correlation ID.
    Response,
    /// A SASL token without a Kafka header, as after SaslHandshake version 0. It may be empty.
    Raw,
}

impl FrameKind {
    /// The minimum number of bytes after the length.
    #[must_use]
    pub const fn min_len(self) -> usize {
        match self {
            FrameKind::Request => 8,
            FrameKind::Response => 4,
            FrameKind::Raw => 0,
        }
    }
}

/// The size of the length before each frame, in bytes.
pub const PREFIX: usize = 4;

/// Splits the received bytes after the first frame. Returns the content of the frame and the rest.
///
/// `limit` is the largest content to accept, in bytes. Kafka's default is 100 MiB (`socket.request.max.bytes`). If you
/// receive into a fixed buffer, pass its size less [`PREFIX`]. With a higher limit, a frame that cannot fit stays `Incomplete`.
///
/// ```
/// use kafka_view::frame::{FrameKind, PREFIX, split};
///
/// let stream = [0, 0, 0, 4, 0, 0, 0, 7, 0, 0];
/// let limit = 1024 - PREFIX; // for a buffer of 1,024 bytes
/// let (response, rest) = split(&stream, FrameKind::Response, limit)?;
/// assert_eq!((response, rest), (&[0, 0, 0, 7][..], &[0, 0][..]));
/// assert_eq!(split(rest, FrameKind::Response, limit).unwrap_err().missing, 2);
/// # Ok::<(), kafka_view::DecodeError>(())
/// ```
///
/// # Errors
/// [`Incomplete`](DecodeErrorKind::Incomplete) if the frame or its length is not complete.
/// [`NegativeFrame`](DecodeErrorKind::NegativeFrame), [`FrameTooSmall`](DecodeErrorKind::FrameTooSmall) and
/// [`FrameTooLarge`](DecodeErrorKind::FrameTooLarge) for the length itself. After these, the start of the next frame is
/// unknown, so close the connection.
pub fn split(bytes: &[u8], kind: FrameKind, limit: usize) -> Result<(&[u8], &[u8]), DecodeError> {
    let length = length(bytes, kind, limit)?;
    let rest = bytes.get(PREFIX..).unwrap_or_default();
    rest.split_at_checked(length).ok_or_else(|| DecodeError::cut(bytes.len(), PREFIX + length))
}

/// Reads the length of the first frame's content.
///
/// # Errors
/// The errors of [`split`], except that the content may still be missing.
pub fn length(bytes: &[u8], kind: FrameKind, limit: usize) -> Result<usize, DecodeError> {
    let Some(length) = bytes.first_chunk::<PREFIX>() else {
        return Err(DecodeError::cut(bytes.len(), PREFIX));
    };
    let Ok(length) = usize::try_from(i32::from_be_bytes(*length)) else {
        return Err(DecodeError::new(DecodeErrorKind::NegativeFrame, 0));
    };
    if length < kind.min_len() {
        return Err(DecodeError::new(DecodeErrorKind::FrameTooSmall, 0));
    }
    if length > limit {
        return Err(DecodeError::frame_too_large(length));
    }
    Ok(length)
}

/// What comes before the body of a response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub struct ResponsePreamble {
    /// The correlation ID of the request.
    pub correlation_id: i32,
    /// The size of the frame's length and the header in bytes, which is where the body starts.
    pub size: usize,
    /// The length of the body in bytes.
    pub body_len: usize,
}

/// Reads the length and the header of a response that is larger than memory. [`ChunkedEvents`](crate::ChunkedEvents)
/// reads the body.
///
/// ```
/// use kafka_view::{ApiKey, frame::response_preamble};
///
/// // The first 9 bytes of a response with 40,000,000.
/// let preamble = response_preamble(b"\x02\x62\x5a\0\0\0\0\x07\0", ApiKey::SHARE_FETCH, 1, 100 << 20)?;
/// assert_eq!((preamble.correlation_id, preamble.size, preamble.body_len), (7, 9, 39_999_995));
/// # Ok::<(), kafka_view::DecodeError>(())
/// ```
///
/// # Errors
/// [`Incomplete`](DecodeErrorKind::Incomplete) if there are too few bytes. The errors of [`split`] for the length.
/// [`UnsupportedVersion`](DecodeErrorKind::UnsupportedVersion) if the API or its version is unknown. The
/// errors of [`Decode::decode_prefix`] for the header; [`InvalidLength`](DecodeErrorKind::InvalidLength) if the frame
/// ends in it.
pub fn response_preamble(
    bytes: &[u8],
    api_key: ApiKey,
    api_version: i16,
    limit: usize,
) -> Result<ResponsePreamble, DecodeError> {
    let length = length(bytes, FrameKind::Response, limit)?;
    let version = api_key.response_header_version(api_version);
    let version = version.ok_or(DecodeError::new(DecodeErrorKind::UnsupportedVersion, 0))?;
    let (header, size, body_len) =
        read_header(bytes, length, |content| ResponseHeaderView::decode_prefix(content, version))?;
    Ok(ResponsePreamble { correlation_id: header.correlation_id, size, body_len })
}

/// What comes before the body of a request: the fields of a [`RequestPreamble`], and the sizes of header and body.
///
/// For the client ID, pass `bytes[PREFIX..size]` to [`RequestHeaderView::split`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub struct RequestHead {
    /// The API of the request.
    pub api_key: ApiKey,
    /// The version of the request.
    pub api_version: i16,
    /// A number that the response repeats.
    pub correlation_id: i32,
    /// The size of the frame's length and the header in bytes, which is where the body starts.
    pub size: usize,
    /// The length of the body in bytes.
    pub body_len: usize,
}

/// Reads the length and the header of a request whose body need not have arrived.
///
/// ```
/// use kafka_view::{ApiKey, frame::request_head};
///
/// // The first 16 bytes of a request of 40,000,000 bytes.
/// let received = b"\x02\x62\x5a\0\0\0\0\x08\0\0\0\x07\0\x02me";
/// assert!(request_head(&received[..15], 100 << 20).unwrap_err().is_incomplete());
/// let head = request_head(received, 100 << 20)?;
/// assert_eq!((head.api_key, head.size, head.body_len), (ApiKey::PRODUCE, 16, 39_999_988));
/// # Ok::<(), kafka_view::DecodeError>(())
/// ```
///
/// # Errors
/// [`Incomplete`](DecodeErrorKind::Incomplete) if there are too few bytes: receive more, and try again. The errors of
/// [`split`] for the length, and of [`RequestHeaderView::split`] for the header.
/// [`InvalidLength`](DecodeErrorKind::InvalidLength) if the frame ends in the header.
pub fn request_head(bytes: &[u8], limit: usize) -> Result<RequestHead, DecodeError> {
    let length = length(bytes, FrameKind::Request, limit)?;
    let (header, size, body_len) = read_header(bytes, length, RequestHeaderView::split)?;
    Ok(RequestHead {
        api_key: header.request_api_key,
        api_version: header.request_api_version,
        correlation_id: header.correlation_id,
        size,
        body_len,
    })
}

/// Reads the header of a frame of this `length`, which may be incomplete. Also returns the body's position and length.
fn read_header<'a, H>(
    bytes: &'a [u8],
    length: usize,
    decode: impl FnOnce(&'a [u8]) -> Result<(H, &'a [u8]), DecodeError>,
) -> Result<(H, usize, usize), DecodeError> {
    let received = bytes.get(PREFIX..).unwrap_or_default();
    let content = received.get(..length).unwrap_or(received);
    let (header, rest) = decode(content).map_err(|error| {
        let frame_is_too_short = error.missing as usize > length - content.len();
        let error = if frame_is_too_short { error.closed() } else { error };
        error.shifted(PREFIX)
    })?;
    let header_len = content.len() - rest.len();
    Ok((header, PREFIX + header_len, length - header_len))
}

/// Writes a request into `buf`, ready to send: frame length, header and body. Returns the number of bytes.
///
/// The API key and the version of the header follow from the message and its version.
///
/// ```
/// use kafka_view::{frame::encode_request, messages::api_versions::ApiVersionsRequest};
///
/// let request = ApiVersionsRequest::new("c", "1");
/// let mut buf = [0; 64];
/// let n = encode_request(&request, 3, 7, Some("me".into()), &mut buf)?;
/// assert_eq!(buf[..n], *b"\0\0\0\x12\0\x12\0\x03\0\0\0\x07\0\x02me\0\x02c\x021\0");
/// # Ok::<(), kafka_view::EncodeError>(())
/// ```
///
/// A response does not compile in place of a request:
///
/// ```compile_fail,E0277
/// use kafka_view::{frame::encode_request, messages::api_versions::ApiVersionsResponse};
///
/// encode_request(&ApiVersionsResponse::default(), 3, 7, None, &mut [0; 64]);
/// ```
///
/// # Errors
/// The errors of [`Encode::encode`] for the header and the body. [`BufferTooSmall`](EncodeErrorKind::BufferTooSmall)
/// has the length of the whole frame, which [`request_len`] also returns. After an error, the content of `buf` is undefined.
pub fn encode_request<R: Request>(
    request: &R,
    version: i16,
    correlation_id: i32,
    client_id: Option<Str<'_>>,
    buf: &mut [u8],
) -> Result<usize, EncodeError> {
    let preamble = RequestPreamble { api_key: R::API_KEY, api_version: version, correlation_id };
    Frame::request(preamble, client_id, buf).encode(request)
}

/// Appends a request to `out`, ready to send, and returns its length. After an error, `out` is unchanged.
///
/// Like [`Encode::append_to`], it may take two passes over the message.
///
/// # Errors
/// The errors of [`encode_request`], except for a buffer that is too small.
#[cfg(feature = "alloc")]
#[cfg_attr(docsrs, doc(cfg(feature = "alloc")))]
pub fn append_request<R: Request>(
    request: &R,
    version: i16,
    correlation_id: i32,
    client_id: Option<Str<'_>>,
    out: &mut Vec<u8>,
) -> Result<usize, EncodeError> {
    let preamble = RequestPreamble { api_key: R::API_KEY, api_version: version, correlation_id };
    append_frame(request, version, out, |buf| Ok(Frame::request(preamble, client_id, buf)))
}

/// Writes a request as [`encode_request`] does, but with this header, including its tagged fields. The
/// version of the request is the one in the header. A proxy uses it to forward a request that it has decoded and changed.
///
/// ```
/// use kafka_view::messages::{find_coordinator::*, header::RequestHeaderView};
/// use kafka_view::{Decode, frame};
///
/// let (header, body) = RequestHeaderView::split(b"\0\x0a\0\0\0\0\0\x07\0\x02me\0\x01g")?;
/// let (request, _) = FindCoordinatorRequestView::decode_prefix(body, header.request_api_version)?;
/// let changed = FindCoordinatorRequest { key: "new".into(), ..request.into() };
/// let mut buf = [0; 64];
/// let n = frame::encode_request_with_header(&changed, &header.into(), &mut buf)?;
/// assert_eq!(buf[..n], *b"\0\0\0\x11\0\x0a\0\0\0\0\0\x07\0\x02me\0\x03new");
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
///
/// # Errors
/// The errors of [`encode_request`], and [`WrongType`](EncodeErrorKind::WrongType) if the header names another API.
pub fn encode_request_with_header<R: Request>(
    request: &R,
    header: &RequestHeader<'_>,
    buf: &mut [u8],
) -> Result<usize, EncodeError> {
    Frame::with_header(R::API_KEY, header, buf)?.encode(request)
}

/// Appends a request with this header to `out`, and returns its length. After an error, `out` is unchanged.
///
/// # Errors
/// The errors of [`encode_request_with_header`], except for a buffer that is too small.
#[cfg(feature = "alloc")]
#[cfg_attr(docsrs, doc(cfg(feature = "alloc")))]
pub fn append_request_with_header<R: Request>(
    request: &R,
    header: &RequestHeader<'_>,
    out: &mut Vec<u8>,
) -> Result<usize, EncodeError> {
    append_frame(request, header.request_api_version, out, |buf| Frame::with_header(R::API_KEY, header, buf))
}

/// The number of bytes that [`encode_request`] writes.
///
/// # Errors
/// The errors of [`encode_request`], except for a buffer that is too small.
pub fn request_len<R: Request>(request: &R, version: i16, client_id: Option<Str<'_>>) -> Result<usize, EncodeError> {
    let preamble = RequestPreamble { api_key: R::API_KEY, api_version: version, correlation_id: 0 };
    Frame::request(preamble, client_id, &mut []).count(request)
}

/// Encodes a request without copying its records. Returns an iterator of the [`Pieces`] to send, which together are what
/// [`encode_request`] writes.
///
/// A request with one batch has a piece before the batch, the batch itself, and in flexible versions a piece after it. `buf`
/// needs room for the request without its records, and 4 bytes for each records field. An array from a view of another version
/// is copied into `buf` with its records. So are [generated elements](crate::Items#generated-elements).
///
/// ```
/// use kafka_view::frame::request_pieces;
/// use kafka_view::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
/// use std::io::Write;
///
/// # fn send(mut socket: impl Write, batch: &[u8]) -> Result<(), Box<dyn std::error::Error>> {
/// let partitions = [PartitionProduceData { index: 0, records: Some(batch.into()), ..Default::default() }];
/// let topics =
///     [TopicProduceData { name: "t".into(), partition_data: (&partitions).into(), ..Default::default() }];
/// let request = ProduceRequest::new(&topics);
/// let mut buf = [0; 64];
/// for piece in request_pieces(&request, 12, 7, Some("me".into()), &mut buf)? {
///     socket.write_all(piece)?; // io::send_pieces does the same for a socket of `embedded-io`
/// }
/// # Ok(())
/// # }
/// # let mut sent = Vec::new();
/// # send(&mut sent, &[7; 70]).unwrap();
/// # assert_eq!(sent[..4], (sent.len() as u32 - 4).to_be_bytes());
/// # assert_eq!(sent[sent.len() - 73..], [&[7; 70][..], &[0; 3]].concat());
/// ```
///
/// # Errors
/// The errors of [`encode_request`], except that [`BufferTooSmall`](EncodeErrorKind::BufferTooSmall) has the size that `buf`
/// needs, not the length of the frame.
pub fn request_pieces<'p, R: Request>(
    request: &'p R,
    version: i16,
    correlation_id: i32,
    client_id: Option<Str<'_>>,
    buf: &'p mut [u8],
) -> Result<Pieces<'p, impl Iterator<Item = &'p [u8]> + Clone + use<'p, R>>, EncodeError> {
    let buf_len = buf.len();
    let preamble = RequestPreamble { api_key: R::API_KEY, api_version: version, correlation_id };
    let len = Frame::request(preamble, client_id, buf).encode_apart(request, buf_len)?;
    Ok(Pieces::new(buf, len, request.records(version, R::SCHEMA.is_flexible(version))))
}

/// Decodes the response to a request of the type `R` and this version. Returns the correlation ID and the response.
///
/// `frame` is the content of a frame, as [`split`] returns it. Bytes after the response are ignored, as in Kafka. A broker that
/// does not support the version of an ApiVersions request answers in version 0, which is read as well.
///
/// ```
/// use kafka_view::{ErrorCode, frame::decode_response, messages::sasl_handshake::SaslHandshakeRequest};
///
/// let (correlation_id, response) = decode_response::<SaslHandshakeRequest>(b"\0\0\0\x07\0\x21\0\0\0\0", 1)?;
/// assert_eq!((correlation_id, response.error_code), (7, ErrorCode::UNSUPPORTED_SASL_MECHANISM));
/// # Ok::<(), kafka_view::DecodeError>(())
/// ```
///
/// A client with several requests in flight first passes the frame to
/// [`InFlight::response`](crate::in_flight::InFlight::response), which returns the API and the version.
///
/// # Errors
/// [`UnsupportedVersion`](DecodeErrorKind::UnsupportedVersion) if the request does not have the version. The errors of
/// [`Decode::decode_prefix`] for the header and the response, with the offset in `frame`. A frame that ends too early is
/// [`InvalidLength`](DecodeErrorKind::InvalidLength), because more bytes cannot help.
pub fn decode_response<R: Request>(frame: &[u8], version: i16) -> Result<(i32, R::Response<'_>), DecodeError> {
    let (header, body) = ResponseHeaderView::split(frame, R::API_KEY, version).map_err(DecodeError::closed)?;
    let version = match R::API_KEY {
        ApiKey::API_VERSIONS => ApiVersionsResponseView::answered_version(body, version),
        _ => version,
    };
    let body_start = frame.len() - body.len();
    let response = R::Response::decode_prefix(body, version).map_err(|error| error.closed().shifted(body_start));
    response.map(|(response, _)| (header.correlation_id, response))
}

/// Writes a response into `buf`, as [`encode_request`] writes a request. For proxies, and for brokers in tests.
///
/// # Errors
/// The errors of [`encode_request`], where [`response_len`] returns the length of the frame.
pub fn encode_response<R: Response>(
    response: &R,
    version: i16,
    correlation_id: i32,
    buf: &mut [u8],
) -> Result<usize, EncodeError> {
    Frame::response(R::API_KEY, version, correlation_id, buf).encode(response)
}

/// Appends a response to `out`, as [`append_request`] appends a request.
///
/// Like [`Encode::append_to`], it may take two passes over the message, so the sources of its arrays must only read.
///
/// # Errors
/// The errors of [`encode_request`], except for a buffer that is too small.
#[cfg(feature = "alloc")]
#[cfg_attr(docsrs, doc(cfg(feature = "alloc")))]
pub fn append_response<R: Response>(
    response: &R,
    version: i16,
    correlation_id: i32,
    out: &mut Vec<u8>,
) -> Result<usize, EncodeError> {
    append_frame(response, version, out, |buf| Ok(Frame::response(R::API_KEY, version, correlation_id, buf)))
}

/// The number of bytes that [`encode_response`] writes.
///
/// # Errors
/// The errors of [`encode_response`], except for a buffer that is too small.
pub fn response_len<R: Response>(response: &R, version: i16) -> Result<usize, EncodeError> {
    Frame::response(R::API_KEY, version, 0, &mut []).count(response)
}

/// Encodes a response without copying its records, as [`request_pieces`] encodes a request. The same applies to the size of
/// `buf`, and to arrays from a view.
///
/// # Errors
/// The errors of [`request_pieces`].
pub fn response_pieces<'p, R: Response>(
    response: &'p R,
    version: i16,
    correlation_id: i32,
    buf: &'p mut [u8],
) -> Result<Pieces<'p, impl Iterator<Item = &'p [u8]> + Clone + use<'p, R>>, EncodeError> {
    let buf_len = buf.len();
    let len = Frame::response(R::API_KEY, version, correlation_id, buf).encode_apart(response, buf_len)?;
    Ok(Pieces::new(buf, len, response.records(version, R::SCHEMA.is_flexible(version))))
}

/// Writes bytes as a frame, with their length before them: a SASL token after SaslHandshake version 0, or a message
/// with its header. Returns the number of bytes.
///
/// # Errors
/// [`BufferTooSmall`](EncodeErrorKind::BufferTooSmall) with the exact length; [`TooLong`](EncodeErrorKind::TooLong)
/// above 2^31 - 1 bytes.
pub fn encode_raw(content: &[u8], buf: &mut [u8]) -> Result<usize, EncodeError> {
    let mut frame = Frame::new(buf, 0, false);
    frame.w.raw(content);
    frame.finish()
}

/// A frame that is being written. The code before and after the body is not generic, so all messages share it.
struct Frame<'b> {
    /// The room for the length. Empty if the buffer is too small for it.
    prefix: &'b mut [u8],
    w: Writer<'b>,
}

impl<'b> Frame<'b> {
    #[inline]
    fn new(buf: &'b mut [u8], version: i16, flexible: bool) -> Self {
        let mut frame = Frame { prefix: &mut [], w: Writer::new(buf, version, flexible) };
        frame.prefix = frame.w.room(PREFIX).unwrap_or_default();
        frame
    }

    inline_on_hosts! {
        fn request(preamble: RequestPreamble, client_id: Option<Str<'_>>, buf: &'b mut [u8]) -> Self {
            let RequestPreamble { api_key, api_version, .. } = preamble;
            let header = PlainRequestHeader { preamble, client_id };
            Self::start(&header, api_key.request_header_version(api_version), api_key, api_version, buf)
        }
    }

    #[inline]
    fn with_header(api_key: ApiKey, header: &RequestHeader<'_>, buf: &'b mut [u8]) -> Result<Self, EncodeError> {
        if header.request_api_key != api_key {
            return Err(EncodeError { kind: EncodeErrorKind::WrongType, field: FieldId::default(), offset: 0 });
        }
        let version = header.request_api_version;
        Ok(Self::start(header, api_key.request_header_version(version), api_key, version, buf))
    }

    inline_on_hosts! {
        fn response(api_key: ApiKey, version: i16, correlation_id: i32, buf: &'b mut [u8]) -> Self {
            let header = ResponseHeader { correlation_id, ..Default::default() };
            Self::start(&header, api_key.response_header_version(version), api_key, version, buf)
        }
    }

    /// Writes the header for a body of this API and version. If the API lacks the version, the writer keeps that error.
    #[inline]
    fn start<H: Encode>(
        header: &H,
        header_version: Option<i16>,
        api_key: ApiKey,
        version: i16,
        buf: &'b mut [u8],
    ) -> Self {
        let header_version = header_version.unwrap_or_default();
        let mut frame = Self::new(buf, header_version, H::SCHEMA.is_flexible(header_version));
        header.write(&mut frame.w);
        if !api_key.has_version(version) {
            frame.w.reject_version();
        }
        frame.w.version = version;
        frame.w.flexible = api_key.flexible_from().is_some_and(|first| version >= first);
        frame
    }

    /// Writes the body, and returns the size of the frame.
    fn encode(mut self, body: &impl Encode) -> Result<usize, EncodeError> {
        body.write_body(&mut self.w);
        self.finish()
    }

    /// Returns the size of the frame with this body, even if it does not fit.
    fn count(mut self, body: &impl Encode) -> Result<usize, EncodeError> {
        body.write_body(&mut self.w);
        set_length(self.prefix, self.w.count()?)
    }

    /// Writes the body without its records into a buffer of `buf_len` bytes, and returns the size of the frame with them.
    fn encode_apart(mut self, body: &impl Encode, buf_len: usize) -> Result<usize, EncodeError> {
        self.w.leave_records();
        body.write_body(&mut self.w);
        set_length(self.prefix, self.w.finish_in(buf_len)?)
    }

    inline_on_hosts! {
        fn finish(&mut self) -> Result<usize, EncodeError> {
            set_length(self.prefix, self.w.finish()?)
        }
    }
}

/// Appends a frame whose header `start` writes.
#[cfg(feature = "alloc")]
fn append_frame<B: Encode>(
    body: &B,
    version: i16,
    out: &mut Vec<u8>,
    start: impl Fn(&mut [u8]) -> Result<Frame<'_>, EncodeError>,
) -> Result<usize, EncodeError> {
    let records = || body.records(version, B::SCHEMA.is_flexible(version));
    append_message(out, records, |buf, pass| {
        let mut frame = start(buf)?;
        frame.w.start_pass(pass);
        frame.encode(body)
    })
}

/// Writes the length of a frame of `size` bytes into its prefix, and returns `size`.
#[inline]
fn set_length(prefix: &mut [u8], size: usize) -> Result<usize, EncodeError> {
    let Ok(length) = i32::try_from(size - PREFIX) else {
        return Err(EncodeError { kind: EncodeErrorKind::TooLong, field: FieldId::default(), offset: 0 });
    };
    if let Some(prefix) = prefix.first_chunk_mut() {
        *prefix = length.to_be_bytes();
    }
    Ok(size)
}
