//! A tap that records what it gets, and the check of that against the frame.

use super::exchange::Exchange;
use super::seen::owned;
use kafka_view::ApiKey;
use kafka_view::relay::{HiddenBody, MessageHead, Tap};
use kafka_view::schema::MessageKind;
use std::cell::RefCell;
use std::rc::Rc;

/// What a tap has got of one message.
#[derive(Debug, Default, PartialEq)]
pub struct Tapped {
    head: Option<Head>,
    pieces: Vec<Vec<u8>>,
}

#[derive(Debug, PartialEq)]
struct Head {
    kind: MessageKind,
    api_key: ApiKey,
    version: i16,
    correlation_id: i32,
    group_id: Option<Vec<u8>>,
    body_len: Result<usize, HiddenBody>,
}

/// Collects the calls since the latest step. Its clones share them.
#[derive(Clone, Default)]
pub struct Recorder(Rc<RefCell<Tapped>>);

impl Recorder {
    pub fn take(&self) -> Tapped {
        self.0.take()
    }
}

impl Tap for Recorder {
    fn begin(&mut self, head: &MessageHead<'_>) {
        let MessageHead { kind, api_key, version, correlation_id, body_len, .. } = *head;
        let head = Head { kind, api_key, version, correlation_id, group_id: head.group_id.map(owned), body_len };
        self.0.borrow_mut().extend(Tapped { head: Some(head), pieces: Vec::new() });
    }

    fn read(&mut self, piece: &[u8]) {
        self.0.borrow_mut().pieces.push(piece.to_vec());
    }
}

impl Tapped {
    /// Adds the later calls for the same message.
    pub fn extend(&mut self, later: Tapped) {
        if later.head.is_some() {
            assert_eq!(*self, Tapped::default(), "a head comes inside a message");
            self.head = later.head;
        }
        self.pieces.extend(later.pieces);
    }

    /// Checks a request of which the broker has got `sent_len` bytes.
    pub fn check_request(&self, exchange: &Exchange, sent_len: usize) {
        let body = exchange.request.body();
        let is_known = exchange.api_key.has_version(exchange.version);
        let head = Head {
            kind: MessageKind::Request,
            api_key: exchange.api_key,
            version: exchange.version,
            correlation_id: exchange.correlation_id,
            group_id: exchange.group_id.clone(),
            body_len: if is_known { Ok(body.len()) } else { Err(HiddenBody::UnknownVersion) },
        };
        assert!(sent_len == 0 || self.head.is_some(), "a request is sent before its head");
        let shown_len = self.check(head, body);
        assert!(!is_known || exchange.request.body_start + shown_len >= sent_len, "a byte is sent before its piece");
    }

    /// Checks a response, which may not have ended.
    pub fn check_response(&self, exchange: &Exchange, has_ended: bool) {
        let response = exchange.response.as_ref().unwrap();
        if exchange.is_one_way() {
            return assert_eq!(*self, Tapped::default());
        }
        let body = &response.frame[response.body_start..];
        let head = Head {
            kind: MessageKind::Response,
            api_key: exchange.api_key,
            version: response.version,
            correlation_id: exchange.correlation_id,
            group_id: exchange.remembered_group(),
            body_len: Ok(body.len()),
        };
        let shown_len = self.check(head, body);
        assert!(!has_ended || shown_len == body.len() && !self.pieces.is_empty(), "a piece is missing");
    }

    /// Checks the head and the pieces so far. Returns the length of the pieces.
    fn check(&self, head: Head, body: &[u8]) -> usize {
        let shown = self.pieces.concat();
        assert!(body.starts_with(&shown));
        assert!(self.pieces.is_empty() || self.head.is_some() && head.body_len.is_ok());
        assert!(self.pieces.iter().all(|piece| !piece.is_empty()) || self.pieces == [body]);
        assert!(self.head.as_ref().is_none_or(|shown| *shown == head), "{:?} is not {head:?}", self.head);
        shown.len()
    }
}
