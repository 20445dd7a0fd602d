//! Writes and reads frames: in slices, and through blocking and asynchronous sockets. Futures are dropped at any time.

use super::frames::TAGGED_RESPONSE;
use embedded_io_adapters::std::FromStd;
use kafka_view::events::{ChunkedEvents, Next};
use kafka_view::frame::{self, FrameKind};
use kafka_view::io::{self, IoError};
use kafka_view::messages::api_versions::ApiVersionsRequest;
use kafka_view::messages::controlled_shutdown::ControlledShutdownRequest;
use kafka_view::messages::header::{RequestHeaderView, ResponseHeaderView};
use kafka_view::messages::offset_fetch::{
    OffsetFetchRequest, OffsetFetchResponse, OffsetFetchResponseEvent, OffsetFetchResponseGroup,
    OffsetFetchResponsePartitions, OffsetFetchResponseTopics, OffsetFetchResponseView,
};
use kafka_view::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use kafka_view::messages::share_fetch::ShareFetchRequest;
use kafka_view::schema::MessageKind;
use kafka_view::{
    ApiKey, Decode, DecodeError, DecodeErrorKind as Kind, Encode, EncodeError, EncodeErrorKind, ErrorCode, ReadError,
    Request, Response, Schema, Str, Window,
};
use std::cell::Cell;
use std::convert::Infallible;
use std::future::{Future, poll_fn};
use std::io::Write as _;
use std::net::{TcpListener, TcpStream};
use std::pin::pin;
use std::task::{Context, Poll, Waker};
use test_support::signals::Interrupting;

type Length = Result<usize, EncodeError>;

fn written(encode: &dyn Fn(&mut [u8]) -> Length, len: usize) -> Vec<u8> {
    for short in [0, 3, 4, 8, len / 2, len.saturating_sub(1)].into_iter().filter(|short| *short < len) {
        let error = encode(&mut vec![0; short]).unwrap_err();
        assert_eq!(error.kind, EncodeErrorKind::BufferTooSmall { needed: len });
    }
    let mut buf = vec![0xaa; len + 3];
    assert_eq!(encode(&mut buf), Ok(len));
    assert_eq!(buf.split_off(len), [0xaa; 3]);
    buf
}

/// A request of any type, so that its checks are compiled once.
trait AnyRequest {
    fn encoded_len(&self, version: i16) -> Length;
    fn encode(&self, version: i16, buf: &mut [u8]) -> Length;
    fn frame_len(&self, version: i16, client_id: Option<Str<'_>>) -> Length;
    fn encode_frame(&self, version: i16, id: i32, client_id: Option<Str<'_>>, buf: &mut [u8]) -> Length;
    /// Decodes the frame of a response, and encodes its body again. Returns the correlation ID.
    fn copy_response(&self, frame: &[u8], version: i16, body: &mut [u8]) -> Result<i32, DecodeError>;
}

/// The same for a response.
trait AnyResponse {
    fn encoded_len(&self, version: i16) -> Length;
    fn encode_frame(&self, version: i16, id: i32, buf: &mut [u8]) -> Length;
}

struct Typed<M>(M);

impl<R: Request> AnyRequest for Typed<R> {
    fn encoded_len(&self, version: i16) -> Length {
        self.0.encoded_len(version)
    }

    fn encode(&self, version: i16, buf: &mut [u8]) -> Length {
        self.0.encode(version, buf)
    }

    fn frame_len(&self, version: i16, client_id: Option<Str<'_>>) -> Length {
        frame::request_len(&self.0, version, client_id)
    }

    fn encode_frame(&self, version: i16, id: i32, client_id: Option<Str<'_>>, buf: &mut [u8]) -> Length {
        frame::encode_request(&self.0, version, id, client_id, buf)
    }

    fn copy_response(&self, frame: &[u8], version: i16, body: &mut [u8]) -> Result<i32, DecodeError> {
        let (id, decoded) = frame::decode_response::<R>(frame, version)?;
        <R::Response<'_> as Decode<'_>>::Value::from(decoded).encode(version, body).unwrap();
        Ok(id)
    }
}

impl<M: Response> AnyResponse for Typed<M> {
    fn encoded_len(&self, version: i16) -> Length {
        self.0.encoded_len(version)
    }

    fn encode_frame(&self, version: i16, id: i32, buf: &mut [u8]) -> Length {
        frame::encode_response(&self.0, version, id, buf)
    }
}

fn check_request(api: ApiKey, schema: &Schema, message: &dyn AnyRequest) {
    assert_eq!((schema.kind, schema.api_key), (MessageKind::Request, Some(api)));
    for version in schema.versions() {
        let client_id = Some("client".into());
        if message.encoded_len(version).is_err() {
            continue;
        }
        let len = message.frame_len(version, client_id).unwrap();
        let bytes = written(&|buf| message.encode_frame(version, 77, client_id, buf), len);
        let (request, rest) = frame::split(&bytes, FrameKind::Request, len).unwrap();
        assert!(rest.is_empty());
        let (header, body) = RequestHeaderView::split(request).unwrap();
        assert_eq!((header.request_api_key, header.request_api_version, header.correlation_id), (api, version, 77));
        let has_client_id = api.request_header_version(version) != Some(0);
        assert_eq!(header.client_id.is_some_and(|id| id == "client"), has_client_id, "{api} {version}");
        let mut wanted = vec![0; body.len()];
        assert_eq!(message.encode(version, &mut wanted), Ok(body.len()));
        assert_eq!(wanted, body);
    }
    let unsupported = message.encode_frame(99, 0, None, &mut []).unwrap_err();
    assert_eq!(unsupported.kind, EncodeErrorKind::UnsupportedVersion);
}

fn check_response(api: ApiKey, schema: &Schema, request: &dyn AnyRequest, message: &dyn AnyResponse) {
    let unsupported = message.encode_frame(99, 0, &mut []).unwrap_err();
    assert_eq!(unsupported.kind, EncodeErrorKind::UnsupportedVersion);
    assert_eq!((schema.kind, schema.api_key), (MessageKind::Response, Some(api)));
    for version in schema.versions() {
        let Ok(body_len) = message.encoded_len(version) else { continue };
        let header_len = if api.response_header_version(version) == Some(0) { 4 } else { 5 };
        let bytes = written(&|buf| message.encode_frame(version, -5, buf), frame::PREFIX + header_len + body_len);
        let (response, rest) = frame::split(&bytes, FrameKind::Response, bytes.len()).unwrap();
        let (header, body) = ResponseHeaderView::split(response, api, version).unwrap();
        assert_eq!((header.correlation_id, body.len(), rest.len()), (-5, body_len, 0));
        // Brokers may send more bytes than the response has, but not fewer.
        let longer = [response, &[1, 2, 3]].concat();
        let mut again = vec![0; body_len];
        let id = request.copy_response(&longer, version, &mut again).unwrap();
        assert_eq!((id, &*again), (-5, body), "{api} {version}");
        for len in 0..response.len() {
            let error = request.copy_response(&response[..len], version, &mut again).unwrap_err();
            assert!(!error.is_incomplete() && error.offset as usize <= len, "{api} {version}: {error}");
        }
        // The preamble is returned as soon as it is complete. Before that, the error states how many bytes are missing.
        for len in 0..bytes.len() {
            match frame::response_preamble(&bytes[..len], api, version, bytes.len()) {
                Ok(front) => {
                    assert!(len >= front.size);
                    assert_eq!((front.correlation_id, front.size), (-5, frame::PREFIX + header_len));
                    assert_eq!(front.body_len, body_len);
                }
                Err(error) => {
                    let front = frame::PREFIX + header_len;
                    assert!(error.is_incomplete() && len < front && error.missing as usize <= front - len);
                    assert_eq!(error.offset as usize, len);
                }
            }
        }
    }
}

fn check<R: Request + Default>() -> ApiKey {
    check_pair(R::default(), <R::Response<'_> as Decode<'_>>::Value::default())
}

fn check_pair<R: Request, M: Response>(request: R, response: M) -> ApiKey {
    let request = Typed(request);
    check_request(R::API_KEY, R::SCHEMA, &request);
    assert_eq!(M::API_KEY, R::API_KEY);
    check_response(R::API_KEY, M::SCHEMA, &request, &Typed(response));
    R::API_KEY
}

/// Checks the requests and responses of all APIs. Other modules than these two have a single view, or more than two.
macro_rules! each_api {
    (@ header: $($view:ident)+) => { None };
    (@ transaction_log_records: $($view:ident)+) => { None };
    (@ $module:ident: $request:ident $response:ident) => {
        Some(check::<<kafka_view::messages::$module::$request<'_> as Decode<'_>>::Value>())
    };
    (@ $module:ident: $($view:ident)+) => { None };
    ($($module:ident: $($view:ident),+;)+) => { [$( each_api!(@ $module: $($view)+) ),+] };
}

#[test]
fn frames_of_all_apis() {
    let mut checked: Vec<ApiKey> = kafka_view::__for_each_message!(each_api! {}).into_iter().flatten().collect();
    checked.sort_unstable();
    assert_eq!(checked, ApiKey::ALL);
}

#[test]
fn responses_that_do_not_fit_the_request() {
    // A broker that does not support the version of an ApiVersions request answers in version 0.
    let refusal = b"\0\0\0\x07\0\x23\0\0\0\x01\0\x12\0\0\0\x03";
    for version in [0, 3, 5, 6, i16::MAX] {
        let (id, response) = frame::decode_response::<ApiVersionsRequest<'_>>(refusal, version).unwrap();
        assert_eq!((id, response.error_code), (7, ErrorCode::UNSUPPORTED_VERSION));
        assert_eq!(response.common_version(ApiKey::API_VERSIONS), Some(3));
    }
    let error = |frame, version| frame::decode_response::<OffsetFetchRequest<'_>>(frame, version).unwrap_err();
    assert_eq!(error(refusal, 99).kind, Kind::UnsupportedVersion);
    // Null in an array of groups, with its position in the frame.
    let null = error(b"\0\0\0\x07\0\0\0\0\0\0\0", 9);
    assert_eq!((null.kind, null.offset), (Kind::UnexpectedNull, 9));
}

#[test]
fn frames_have_the_expected_bytes() {
    let request = ControlledShutdownRequest { broker_id: 1, ..Default::default() };
    let bytes = written(&|buf| frame::encode_request(&request, 0, 2, Some("x".into()), buf), 16);
    assert_eq!(bytes, b"\0\0\0\x0c\0\x07\0\0\0\0\0\x02\0\0\0\x01");
    // A client id that is too long for any header, and a field that the version lacks.
    let long = "x".repeat(40_000);
    let error = frame::encode_request(&request, 1, 2, Some((&*long).into()), &mut [0; 64]).unwrap_err();
    assert_eq!(error.kind, EncodeErrorKind::TooLong);
    let request = ApiVersionsRequest { client_software_name: (&*long).into(), ..Default::default() };
    assert!(frame::encode_request(&request, 3, 2, None, &mut vec![0; 50_000]).is_ok());
    let request = ShareFetchRequest { is_renew_ack: true, ..Default::default() };
    let error = frame::encode_request(&request, 1, 2, None, &mut [0; 64]).unwrap_err();
    assert_eq!(error.kind, EncodeErrorKind::FieldNotInVersion);
    assert!(error.offset > 4 + 8 + 2, "the offset counts from the start of the frame: {}", error.offset);
    // The error is the same for any buffer. Its offset was once relative to the body if the header did not fit.
    assert_eq!(frame::request_len(&request, 1, None), Err(error));
    for room in 0..64 {
        assert_eq!(frame::encode_request(&request, 1, 2, None, &mut vec![0; room]), Err(error), "in {room} bytes");
    }
    assert_eq!(written(&|buf| frame::encode_raw(b"token", buf), 9), b"\0\0\0\x05token");
    assert_eq!(written(&|buf| frame::encode_raw(b"", buf), 4), b"\0\0\0\0");
}

#[test]
fn invalid_response_preambles() {
    let front = |bytes: &[u8]| frame::response_preamble(bytes, ApiKey::SHARE_FETCH, 1, 100).unwrap_err();
    for (bytes, kind) in [
        (&b"\xff\xff\xff\xff"[..], Kind::NegativeFrame),
        (b"\0\0\0\x03", Kind::FrameTooSmall),
        (b"\0\0\0\x65", Kind::FrameTooLarge),
        // The frame ends in the header's tag section, with and without bytes after it.
        (b"\0\0\0\x04\0\0\0\x01", Kind::InvalidLength),
        (b"\0\0\0\x06\0\0\0\x01\x01\0\0\0", Kind::InvalidLength),
    ] {
        let error = front(bytes);
        let missing = if kind == Kind::FrameTooLarge { 101 } else { 0 };
        assert_eq!((error.kind, error.missing), (kind, missing), "{bytes:?}");
    }
    let error = frame::response_preamble(b"\0\0\0\x09", ApiKey(999), 1, 100).unwrap_err();
    assert_eq!(error.kind, Kind::UnsupportedVersion);
}

/// A socket that reads and writes a few bytes at a time. As a future it is pending every other time.
struct Slow<'a> {
    input: &'a [u8],
    step: usize,
    output: Vec<u8>,
    /// Whether the last poll was pending.
    waits: Cell<bool>,
}

impl<'a> Slow<'a> {
    fn new(input: &'a [u8], step: usize) -> Self {
        Slow { input, step, output: Vec::new(), waits: Cell::new(false) }
    }

    async fn wait(&self) {
        poll_fn(|_| {
            self.waits.set(!self.waits.get());
            if self.waits.get() { Poll::Pending } else { Poll::Ready(()) }
        })
        .await;
    }
}

impl embedded_io::ErrorType for Slow<'_> {
    type Error = Infallible;
}
impl embedded_io::Read for Slow<'_> {
    fn read(&mut self, buf: &mut [u8]) -> Result<usize, Infallible> {
        let (chunk, rest) = self.input.split_at(self.step.min(buf.len()).min(self.input.len()));
        buf[..chunk.len()].copy_from_slice(chunk);
        self.input = rest;
        Ok(chunk.len())
    }
}
impl embedded_io::Write for Slow<'_> {
    fn write(&mut self, buf: &[u8]) -> Result<usize, Infallible> {
        let n = self.step.min(buf.len());
        self.output.extend_from_slice(&buf[..n]);
        Ok(n)
    }
    fn flush(&mut self) -> Result<(), Infallible> {
        Ok(())
    }
}
impl embedded_io_async::Read for Slow<'_> {
    async fn read(&mut self, buf: &mut [u8]) -> Result<usize, Infallible> {
        self.wait().await;
        embedded_io::Read::read(self, buf)
    }
}
impl embedded_io_async::Write for Slow<'_> {
    async fn write(&mut self, buf: &[u8]) -> Result<usize, Infallible> {
        self.wait().await;
        embedded_io::Write::write(self, buf)
    }
    async fn flush(&mut self) -> Result<(), Infallible> {
        self.wait().await;
        Ok(())
    }
}

/// Polls a future once, and drops it.
fn poll_once<T>(future: impl Future<Output = T>) -> Option<T> {
    match pin!(future).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(result) => Some(result),
        Poll::Pending => None,
    }
}

fn response(partitions: i32) -> Vec<u8> {
    let partitions: Vec<_> = (0..partitions)
        .map(|partition_index| OffsetFetchResponsePartitions {
            partition_index,
            committed_offset: i64::from(partition_index) * 3,
            ..Default::default()
        })
        .collect();
    let topics = [OffsetFetchResponseTopics { partitions: (&partitions[..]).into(), ..Default::default() }];
    let groups = [OffsetFetchResponseGroup { topics: (&topics).into(), ..Default::default() }];
    let response = OffsetFetchResponse { groups: (&groups).into(), ..Default::default() };
    let mut buf = vec![0; 100 + 40 * partitions.len()];
    let n = frame::encode_response(&response, 9, 11, &mut buf).unwrap();
    buf.truncate(n);
    buf
}

#[test]
fn whole_frames() {
    let frames = [response(1), response(0), response(2)];
    let input = frames.concat();
    for step in 1..20 {
        let mut memory = [0; 128];
        let (mut socket, mut window) = (Slow::new(&input, step), Window::new(&mut memory));
        for frame in &frames {
            let content = io::read_frame(&mut socket, &mut window, FrameKind::Response, 1000).unwrap();
            assert_eq!(content, &frame[4..]);
        }
        assert_eq!(io::read_frame(&mut socket, &mut window, FrameKind::Raw, 1000), Err(IoError::Closed));
    }
    // If the connection closes inside a frame, the received bytes stay in the window.
    let mut memory = [0; 128];
    let (mut socket, mut window) = (Slow::new(&input[..20], 7), Window::new(&mut memory));
    assert_eq!(io::read_frame(&mut socket, &mut window, FrameKind::Response, 1000), Err(IoError::Closed));
    assert_eq!(window.unread(), &input[..20]);
    // An empty token.
    let (mut socket, mut window) = (Slow::new(&[0; 4], 3), Window::new(&mut memory));
    assert_eq!(io::read_frame(&mut socket, &mut window, FrameKind::Raw, 0), Ok(&[][..]));
}

#[test]
fn a_window_must_hold_a_frame_with_its_length() {
    let needed = TAGGED_RESPONSE.len();
    let input = TAGGED_RESPONSE.repeat(2);
    for capacity in frame::PREFIX..=needed + 1 {
        let too_small = ReadError::WindowTooSmall { needed }.into();
        let expected = if capacity < needed { Err(too_small) } else { Ok(&TAGGED_RESPONSE[frame::PREFIX..]) };
        let mut memory = vec![0; capacity];
        let mut window = Window::new(&mut memory);
        let mut socket = Slow::new(&input, 7);
        for _ in 0..2 {
            assert_eq!(io::read_frame(&mut socket, &mut window, FrameKind::Response, 100), expected, "{capacity}");
        }
    }
}

#[test]
fn the_body_follows_a_preamble_with_tagged_fields() {
    let (preamble, body) = TAGGED_RESPONSE.split_at(14);
    let read = |socket: &mut &[u8], window: &mut Window<'_>| {
        io::read_response_preamble(socket, window, ApiKey::OFFSET_FETCH, 9, 100).map(|preamble| preamble.body_len)
    };
    for capacity in [preamble.len(), 100] {
        for cut in 0..preamble.len() {
            let (mut first, mut rest) = TAGGED_RESPONSE.split_at(cut);
            let mut memory = vec![0; capacity];
            let mut window = Window::new(&mut memory);
            assert_eq!(read(&mut first, &mut window), Err(IoError::Closed));
            assert_eq!(read(&mut rest, &mut window), Ok(body.len()));
            assert_eq!([window.unread(), rest].concat(), body);
        }
    }
    let result = read(&mut &preamble[..], &mut Window::new(&mut [0; 13]));
    assert_eq!(result, Err(ReadError::WindowTooSmall { needed: 14 }.into()));
}

#[test]
fn a_send_that_fails_leaves_the_unsent_bytes() {
    for room in 0..=TAGGED_RESPONSE.len() {
        let mut sent = vec![0; room];
        let mut unsent = TAGGED_RESPONSE;
        let result = io::send(&mut &mut sent[..], &mut unsent);
        assert_eq!((&sent[..], unsent), TAGGED_RESPONSE.split_at(room));
        assert_eq!(result.is_ok(), unsent.is_empty());
    }
    let mut unsent = TAGGED_RESPONSE;
    assert_eq!(io::send(&mut Slow::new(&[], 0), &mut unsent), Err(IoError::Closed));
}

/// A program may rely on this error to handle Ctrl-C.
#[test]
fn a_signal_ends_the_call() {
    let socket = || FromStd::new(Interrupting::new(std::io::empty()));
    let mut memory = [0; 64];
    let window = &mut Window::new(&mut memory);
    let request = ProduceRequest::default();
    let mut buf = [0; 64];
    let pieces = &mut frame::request_pieces(&request, 9, 1, None, &mut buf).unwrap();
    for error in [
        io::fill(&mut socket(), window).unwrap_err(),
        io::read_frame(&mut socket(), window, FrameKind::Response, 100).unwrap_err(),
        io::read_response_preamble(&mut socket(), window, ApiKey::OFFSET_FETCH, 9, 100).unwrap_err(),
        io::send(&mut socket(), &mut &b"abc"[..]).unwrap_err(),
        io::send_pieces(&mut socket(), pieces).unwrap_err(),
    ] {
        assert!(matches!(&error, IoError::Io(error) if error.kind() == std::io::ErrorKind::Interrupted), "{error}");
    }
}

#[test]
fn nothing_stays_in_the_buffer_of_a_socket() {
    let mut socket = FromStd::new(std::io::BufWriter::new(Vec::new()));
    io::send(&mut socket, &mut &b"abc"[..]).unwrap();
    assert_eq!(socket.inner().get_ref(), b"abc");

    let request = ProduceRequest::default();
    let mut buf = [0; 64];
    io::send_pieces(&mut socket, &mut frame::request_pieces(&request, 9, 1, None, &mut buf).unwrap()).unwrap();
    assert_eq!(socket.inner().get_ref().len(), 3 + frame::request_len(&request, 9, None).unwrap());
}

#[test]
fn invalid_frames() {
    for (length, kind) in [(-1, Kind::NegativeFrame), (3, Kind::FrameTooSmall), (101, Kind::FrameTooLarge)] {
        let (input, mut memory) = (i32::to_be_bytes(length), [0; 200]);
        let (mut socket, mut window) = (Slow::new(&input, 1), Window::new(&mut memory));
        let error = io::read_frame(&mut socket, &mut window, FrameKind::Response, 100).unwrap_err();
        let IoError::Read(ReadError::Decode(error)) = error else { panic!("{error:?}") };
        assert_eq!((error.kind, error.offset), (kind, 0));
    }
    // A frame that does not fit is refused as soon as its length has arrived, and can still be read in chunks.
    let (input, mut memory) = (response(50), [0; 64]);
    let (mut socket, mut window) = (Slow::new(&input, 4), Window::new(&mut memory));
    let error = io::read_frame(&mut socket, &mut window, FrameKind::Response, 1 << 20).unwrap_err();
    assert_eq!(error, ReadError::WindowTooSmall { needed: input.len() }.into());
    assert_eq!(sum(&mut socket, &mut window), 3 * 49 * 50 / 2);
    // A full window cannot be filled.
    let mut memory = [0; 2];
    let (mut socket, mut window) = (Slow::new(&input, 4), Window::new(&mut memory));
    assert_eq!(io::fill(&mut socket, &mut window), Ok(2));
    assert_eq!(io::fill(&mut socket, &mut window), Err(ReadError::WindowTooSmall { needed: 3 }.into()));
}

/// Reads a response that is larger than the window, and sums up its offsets.
fn sum<S: embedded_io::Read>(socket: &mut S, window: &mut Window<'_>) -> i64 {
    let front = io::read_response_preamble(socket, window, ApiKey::OFFSET_FETCH, 9, 1 << 20).unwrap();
    assert_eq!(front.correlation_id, 11);
    let (mut stream, mut sum) = (ChunkedEvents::<OffsetFetchResponseView<'_>>::new(front.body_len, 9).unwrap(), 0);
    loop {
        match stream.next(window).unwrap() {
            Next::More => assert!(io::fill(socket, window).unwrap() > 0),
            Next::Event(OffsetFetchResponseEvent::OffsetFetchResponsePartitions(p)) => {
                sum += p.committed_offset().unwrap()
            }
            Next::End => return sum,
            _ => {}
        }
    }
}

#[test]
fn streamed_from_a_real_socket() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let broker = std::thread::spawn(move || {
        let mut socket = FromStd::new(listener.accept().unwrap().0);
        let mut memory = [0; 256];
        let mut window = Window::new(&mut memory);
        let request = io::read_frame(&mut socket, &mut window, FrameKind::Request, 256).unwrap();
        let (header, _) = RequestHeaderView::split(request).unwrap();
        assert_eq!((header.request_api_key, header.correlation_id), (ApiKey::OFFSET_FETCH, 11));
        // Two responses, one directly after the other.
        let bytes = [response(1000), response(2)].concat();
        for chunk in bytes.chunks(777) {
            socket.inner_mut().write_all(chunk).unwrap();
        }
    });
    let mut socket = FromStd::new(TcpStream::connect(address).unwrap());
    let mut buf = [0; 64];
    let n = frame::encode_request(&OffsetFetchRequest::default(), 9, 11, None, &mut buf).unwrap();
    let mut unsent = &buf[..n];
    io::send(&mut socket, &mut unsent).unwrap();
    assert!(unsent.is_empty());
    let mut memory = [0; 64];
    let mut window = Window::new(&mut memory);
    assert_eq!(sum(&mut socket, &mut window), 3 * 999 * 1000 / 2);
    assert_eq!(sum(&mut socket, &mut window), 3);
    assert!(matches!(io::fill(&mut socket, &mut window), Err(IoError::Closed)));
    broker.join().unwrap();
}

/// Drops each pending future and makes the same call again. Nothing may be lost or repeated.
#[test]
fn dropped_futures() {
    let again = |mut call: Box<dyn FnMut() -> bool + '_>| {
        let mut dropped = 0;
        while !call() {
            dropped += 1;
        }
        dropped
    };
    let (input, mut memory) = ([response(1), response(300)].concat(), [0; 80]);
    let (mut socket, mut window) = (Slow::new(&input, 7), Window::new(&mut memory));
    let first = response(1);
    let dropped = again(Box::new(|| {
        let read = poll_once(io::read_frame_async(&mut socket, &mut window, FrameKind::Response, 100));
        read.is_some_and(|content| content == Ok(&first[4..]))
    }));
    assert!(dropped > 3, "{dropped}");

    let mut front = None;
    again(Box::new(|| {
        let read = io::read_response_preamble_async(&mut socket, &mut window, ApiKey::OFFSET_FETCH, 9, 1 << 20);
        front = poll_once(read);
        front.is_some()
    }));
    let front = front.unwrap().unwrap();
    let mut stream = ChunkedEvents::<OffsetFetchResponseView<'_>>::new(front.body_len, 9).unwrap();
    let (mut sum, mut dropped) = (0, 0);
    loop {
        match stream.next(&mut window).unwrap() {
            Next::More => match poll_once(io::fill_async(&mut socket, &mut window)) {
                Some(n) => assert!(n.unwrap() > 0),
                None => dropped += 1,
            },
            Next::Event(OffsetFetchResponseEvent::OffsetFetchResponsePartitions(p)) => {
                sum += p.committed_offset().unwrap()
            }
            Next::End => break,
            _ => {}
        }
    }
    assert_eq!(sum, 3 * 299 * 300 / 2);
    assert!(dropped > 500, "{dropped}");

    // A request that is sent in pieces.
    let request = ShareFetchRequest { group_id: Some("a group with a name".into()), ..Default::default() };
    let mut buf = [0; 128];
    let n = frame::encode_request(&request, 1, 1, Some("client".into()), &mut buf).unwrap();
    let mut unsent = &buf[..n];
    let dropped = again(Box::new(|| poll_once(io::send_async(&mut socket, &mut unsent)).is_some()));
    assert!(dropped > n / 7, "{dropped}");
    assert_eq!(socket.output, &buf[..n]);
}

/// Sends a request whose records are not copied, at once, and with futures that are dropped at any time.
#[test]
fn requests_in_pieces() {
    let batch = [7; 90];
    let partitions =
        [0, 1].map(|index| PartitionProduceData { index, records: Some(batch[..].into()), ..Default::default() });
    let topics = [TopicProduceData { partition_data: (&partitions).into(), ..Default::default() }];
    let request = ProduceRequest { topic_data: (&topics).into(), ..Default::default() };
    let len = frame::request_len(&request, 9, None).unwrap();
    let expected = written(&|buf| frame::encode_request(&request, 9, 1, None, buf), len);
    for step in [1, 7, 1000] {
        let mut buf = [0; 64];
        let mut pieces = frame::request_pieces(&request, 9, 1, None, &mut buf).unwrap();
        let (mut closed, mut again) = (pieces.clone(), pieces.clone());
        let mut socket = Slow::new(&[], step);
        assert_eq!(io::send_pieces(&mut socket, &mut pieces), Ok(()));
        assert_eq!((&socket.output, pieces.left()), (&expected, 0));

        let (mut socket, mut dropped) = (Slow::new(&[], step), 0);
        while poll_once(io::send_pieces_async(&mut socket, &mut again)).is_none() {
            dropped += 1;
        }
        assert_eq!((socket.output, again.left()), (expected.clone(), 0));
        assert!(dropped > expected.len() / step, "{dropped}");
        assert_eq!(io::send_pieces(&mut Slow::new(&[], 0), &mut closed), Err(IoError::Closed));
        assert_eq!(closed.left(), expected.len());
    }
}

#[test]
fn errors_have_sources() {
    use std::error::Error as _;
    let socket: IoError<std::io::Error> = IoError::Io(std::io::Error::other("unplugged"));
    assert_eq!((socket.to_string(), socket.source().unwrap().to_string()), ("unplugged".into(), "unplugged".into()));
    let error = frame::length(b"\xff\xff\xff\xff", FrameKind::Response, 9).unwrap_err();
    let frame = IoError::<std::io::Error>::from(error);
    assert_eq!((frame.to_string(), frame.source().unwrap().to_string()), (error.to_string(), error.to_string()));
    let closed = IoError::<std::io::Error>::Closed;
    assert_eq!((closed.to_string(), closed.source().is_none()), ("the connection was closed".into(), true));
    let small = ReadError::WindowTooSmall { needed: 9 };
    let error = IoError::<std::io::Error>::from(small);
    assert_eq!((error.to_string(), error.source().unwrap().to_string()), (small.to_string(), small.to_string()));
}
