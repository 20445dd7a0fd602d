//! Matches the responses on a connection to its requests.

use super::entry::{ClientId, Context, What};
use super::stream::Ids;
use kafka_view::frame::FrameKind;
use kafka_view::in_flight::{CorrelationError, InFlight, Received, Sent};
use kafka_view::messages::header::{RequestHeaderView, RequestPreamble};
use std::sync::Arc;

/// Maximum number of requests in flight. If there are more, the oldest are forgotten. Some clients send hundreds of
/// Produce requests before the first response arrives.
const MAX_IN_FLIGHT: usize = 1024;

/// The requests on a connection that wait for a response.
#[derive(Default)]
pub(super) struct Exchange {
    in_flight: Box<InFlight<MAX_IN_FLIGHT, Context>>,
    /// The number of requests that were forgotten because too many were in flight.
    pub(super) forgotten: usize,
    /// The number of SASL tokens from the client that were not answered yet.
    pub(super) owed_tokens: usize,
    /// The last request that was reported as overtaken by the response to a newer one, and its offset. Each is reported once.
    last_overtaken: Option<(RequestPreamble, usize)>,
    /// The client ID of the last request. `None` before the first one; the ID itself can be null.
    client_id: Option<ClientId>,
}

impl Exchange {
    /// Takes the content of a frame from the client. `at` is its offset in the stream.
    pub(super) fn request(&mut self, content: &[u8], at: usize, time: Option<u64>) -> What {
        let (client_id, is_new_client) = self.client_id(content);
        let context = || Context { at, time, client_id: client_id.clone() };
        let correlation_id = RequestHeaderView::preamble(content).ok().map(|preamble| preamble.correlation_id);
        let repeats = self.unanswered().any(|(request, _)| Some(request.correlation_id) == correlation_id);
        let request = |preamble, one_way| {
            let client_id = client_id.clone();
            What::Request { preamble, one_way, repeats, client_id, is_new_client }
        };
        let mut sent = self.in_flight.request_with(content, context());
        if sent == Err(CorrelationError::Full) {
            // An observer cannot make the client wait, so it forgets the oldest request.
            self.forgotten = self.forgotten.saturating_add(1);
            self.in_flight.forget_oldest();
            sent = self.in_flight.request_with(content, context());
        }
        match sent {
            Ok(Sent::Request(preamble)) => request(preamble, false),
            Ok(Sent::OneWay(preamble)) => request(preamble, true),
            Ok(Sent::Token) => {
                self.owed_tokens = self.owed_tokens.saturating_add(1);
                What::Token
            }
            Err(_) => What::Fragment,
        }
    }

    /// The client ID of a request, and whether it differs from the one before.
    fn client_id(&mut self, content: &[u8]) -> (ClientId, bool) {
        let Ok(header) = RequestHeaderView::of_any_version(content) else { return (None, false) };
        let id = header.client_id.map(|id| id.as_bytes());
        let is_same = match (header.request_api_key.request_header_version(header.request_api_version), id) {
            // This header has no client ID.
            (Some(0), _) => return (None, false),
            (Some(1 | 2), _) | (_, Some(_)) => self.client_id.as_ref().is_some_and(|last| last.as_deref() == id),
            // Since Kafka 4.5, only the first request of a connection has it (KIP-1313).
            (_, None) => self.client_id.is_some(),
        };
        if !is_same {
            self.client_id = Some(id.map(Arc::from));
        }
        (self.client_id.clone().flatten(), !is_same)
    }

    /// Takes the content of a frame from the broker.
    pub(super) fn response(&mut self, content: &[u8]) -> What {
        let oldest = self.unanswered().next().map(|(request, context)| (request, context.at));
        match self.in_flight.response(content) {
            Ok(Received::Response(response)) => {
                let (request, version, context) = (response.request, response.version, response.context);
                let passed_over = oldest.filter(|&(_, at)| at != context.at && self.last_overtaken != oldest);
                self.last_overtaken = passed_over.or(self.last_overtaken);
                What::Response { request, version, context, overtakes: passed_over.map(|(request, _)| request) }
            }
            Ok(Received::Token) => {
                self.owed_tokens = self.owed_tokens.saturating_sub(1);
                What::Token
            }
            Err(CorrelationError::UnknownCorrelationId(id)) => What::Unmatched { id },
            Err(_) => What::Fragment,
        }
    }

    /// The requests in flight, oldest first.
    pub(super) fn unanswered(&self) -> impl Iterator<Item = (RequestPreamble, &Context)> {
        self.in_flight.iter()
    }

    /// The APIs and versions that responses may have.
    pub(super) fn ids(&self) -> Ids {
        let mut ids = Ids::new();
        for (request, _) in self.unanswered() {
            ids.entry(request.correlation_id).or_default().push((request.api_key, request.api_version));
        }
        ids
    }

    /// The kind of the next frame from the client.
    pub(super) fn request_kind(&self) -> FrameKind {
        self.in_flight.request_kind()
    }

    /// The kind of the next frame from the broker.
    pub(super) fn response_kind(&self) -> FrameKind {
        self.in_flight.response_kind()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clients_may_send_their_id_only_once() {
        let mut exchange = Exchange::default();
        // Heartbeat: correlation ID 7, the client ID, and the end of the tagged fields.
        let mut request = |version: u8, client_id: &[u8]| {
            let content = [&[0, 12, 0, version, 0, 0, 0, 7], client_id, &[0]].concat();
            match exchange.request(&content, 0, None) {
                What::Request { client_id, is_new_client, .. } => (client_id, is_new_client),
                other => panic!("{other:?}"),
            }
        };
        let app: ClientId = Some(Arc::from(&b"app"[..]));
        assert_eq!(request(4, b"\0\x03app"), (app.clone(), true));
        assert_eq!(request(5, b"\xff\xff"), (app.clone(), false));
        assert_eq!(request(4, b"\0\x03app"), (app, false));
        assert_eq!(request(4, b"\xff\xff"), (None, true));
    }
}
