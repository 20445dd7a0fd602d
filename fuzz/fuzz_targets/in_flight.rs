//! Fuzzes the table of requests in flight with a generated conversation: it behaves like a simple list.
#![no_main]

use kafka_view::frame::FrameKind;
use kafka_view::in_flight::{CorrelationError, InFlight, Received, Sent};
use kafka_view::messages::api_versions::ApiVersionsResponseView;
use kafka_view::messages::header::{RequestHeader, RequestHeaderView, RequestPreamble};
use kafka_view::messages::produce::ProduceRequestView;
use kafka_view::{ApiKey, Decode, Encode, varint};
use kafka_view_fuzz::Input;
use libfuzzer_sys::fuzz_target;
use std::collections::VecDeque;

fuzz_target!(|data: &[u8]| converse(data));

fn converse(data: &[u8]) {
    const N: usize = 4;
    let mut input = Input(data);
    let mut table = InFlight::<N, usize>::new();
    let mut model = Model::default();
    let mut turn = 0;
    while !input.is_empty() {
        turn += 1;
        let choice = input.byte() % 8;
        let mut buf = [0; 64];
        match choice {
            0 if input.bool() => {
                assert_eq!(table.forget_oldest(), model.requests.pop_front());
            }
            0..=4 => {
                let frame = request(&mut input, &mut buf);
                assert_eq!(table.request_with(frame, turn), model.request(frame, turn, N));
            }
            _ => {
                let frame = response(&mut input, &mut buf);
                let found = table.response(frame).map(|received| match received {
                    Received::Response(response) => {
                        let RequestPreamble { api_key, api_version, .. } = response.request;
                        assert_eq!(response.header_version, api_key.response_header_version(api_version));
                        Some((response.request, response.version, response.context))
                    }
                    Received::Token => None,
                });
                assert_eq!(found, model.response(frame));
            }
        }
        assert!(table.iter().map(|(request, turn)| (request, *turn)).eq(model.requests.iter().copied()));
        assert_eq!((table.len(), table.is_empty()), (model.requests.len(), model.requests.is_empty()));
        assert_eq!(table.request_kind() == FrameKind::Raw, model.expects_tokens || model.tokens);
        assert_eq!(table.response_kind() == FrameKind::Raw, model.tokens);
    }
}

/// A frame that a client may send: a complete or truncated request, or any bytes.
fn request<'b, 'a: 'b>(input: &mut Input<'a>, buf: &'b mut [u8; 64]) -> &'b [u8] {
    let [kind, version, id] = input.chunk();
    let api = match kind % 6 {
        0 => ApiKey::FETCH,
        1 => ApiKey::SASL_HANDSHAKE,
        2 => ApiKey::PRODUCE,
        3 => ApiKey::API_VERSIONS,
        4 => ApiKey(i16::from(version) * 8),
        _ => return input.take(id.into()),
    };
    let version = i16::from(version % 16);
    let header = RequestHeader {
        request_api_key: api,
        request_api_version: version,
        // Use few different ids, so that responses match requests.
        correlation_id: i32::from(id % 6),
        client_id: Some("c".into()),
        ..Default::default()
    };
    let n = header.encode(api.request_header_version(version).unwrap_or(1), buf).expect("a header is small");
    // A Produce body begins with a null transactional id in versions that have one, then acks.
    let transactional_id: &[u8] = match version {
        _ if api != ApiKey::PRODUCE => &[],
        0..=2 => &[],
        3..=8 => &[0xff, 0xff],
        _ => &[0],
    };
    let body = [transactional_id, &[0, id / 6 % 3, 0, 0, 0, 0, 0, 0, 0, 0, 0]].concat();
    buf[n..n + body.len()].copy_from_slice(&body);
    let whole = n + body.len();
    let cut = usize::from(input.byte());
    &buf[..if cut < whole { cut } else { whole }]
}

/// A frame that a broker may send.
fn response<'b>(input: &mut Input<'_>, buf: &'b mut [u8; 64]) -> &'b [u8] {
    let [id, n] = input.chunk();
    let body = input.take(usize::from(n % 24));
    buf[3] = id % 6;
    buf[4..4 + body.len()].copy_from_slice(body);
    // Sometimes too short for a correlation id.
    &buf[..if n > 250 { 3 } else { 4 + body.len() }]
}

/// The requests in flight as a simple list.
#[derive(Default)]
struct Model {
    requests: VecDeque<(RequestPreamble, usize)>,
    /// The client has sent SaslHandshake v0 and waits for the answer.
    expects_tokens: bool,
    /// Both sides send raw tokens.
    tokens: bool,
    has_sent_one_way: bool,
}

impl Model {
    fn request(&mut self, frame: &[u8], turn: usize, most: usize) -> Result<Sent, CorrelationError> {
        let starts_like_request =
            frame.first_chunk().is_some_and(|start| u32::from_be_bytes(*start) & 0xff00_ffe0 == 0);
        if (self.expects_tokens || self.tokens) && !starts_like_request {
            return Ok(Sent::Token);
        }
        let request = RequestHeaderView::preamble(frame).map_err(|_| CorrelationError::FrameTooSmall)?;
        let one_way = request.api_key == ApiKey::PRODUCE && acks(frame) == Some(0);
        if !one_way && self.requests.len() == most {
            return Err(CorrelationError::Full);
        }
        self.expects_tokens = is_old_handshake(request);
        self.tokens = false;
        if one_way {
            self.has_sent_one_way = true;
            return Ok(Sent::OneWay(request));
        }
        self.requests.push_back((request, turn));
        Ok(Sent::Request(request))
    }

    /// Returns the answered request, the response's version, and the turn of the request. `None` for a token.
    fn response(&mut self, frame: &[u8]) -> Result<Option<(RequestPreamble, i16, usize)>, CorrelationError> {
        if self.tokens {
            return Ok(None);
        }
        let (id, body) = frame.split_first_chunk().ok_or(CorrelationError::FrameTooSmall)?;
        let id = i32::from_be_bytes(*id);
        let at = self.requests.iter().position(|(request, _)| request.correlation_id == id);
        let unmatched = if self.has_sent_one_way {
            CorrelationError::UnwantedResponse
        } else {
            CorrelationError::UnknownCorrelationId
        };
        let (request, turn) = at.and_then(|at| self.requests.remove(at)).ok_or(unmatched(id))?;
        if is_old_handshake(request) && self.expects_tokens {
            self.tokens = body.starts_with(&[0, 0]);
            self.expects_tokens = false;
        }
        let version = match request.api_key {
            ApiKey::API_VERSIONS => ApiVersionsResponseView::answered_version(body, request.api_version),
            _ => request.api_version,
        };
        Ok(Some((request, version, turn)))
    }
}

fn is_old_handshake(request: RequestPreamble) -> bool {
    request.api_key == ApiKey::SASL_HANDSHAKE && request.api_version == 0
}

/// The acks of a Produce request, which follow the transactional id, if the bytes reach that far.
fn acks(frame: &[u8]) -> Option<i16> {
    // A version from a newer Kafka is read as the latest known one.
    let version =
        RequestHeaderView::preamble(frame).ok()?.api_version.min(*ProduceRequestView::SCHEMA.versions().end());
    let frame = [&frame[..2], &version.to_be_bytes(), &frame[4..]].concat();
    let (_, body) = RequestHeaderView::split(&frame).ok()?;
    if !ProduceRequestView::SCHEMA.has_version(version) {
        return None;
    }
    let (length, prefix) = match version {
        ..3 => (0, 0),
        3..9 => (i64::from(i16::from_be_bytes(*body.first_chunk()?)).max(0), 2),
        _ => {
            let (length, used) = varint::unsigned(body).ok()?;
            (i64::from(length).saturating_sub(1).max(0), used)
        }
    };
    let at = prefix + usize::try_from(length).ok()?;
    Some(i16::from_be_bytes(*body.get(at..)?.first_chunk()?))
}
