//! Matches the responses on a connection to its requests.

use super::entry::{Client, Context, What};
use super::judge::{Judge, MAX_OF_AN_ID, Requests, answered_version, correlation_id};
use super::room::Room;
use crate::inspect::secrets::{has_secret_client_id, is_sasl_token};
use crate::limits;
use crate::value::count;
use kafka_view::frame::FrameKind;
use kafka_view::in_flight::{CorrelationError, InFlight, Received, Sent};
use kafka_view::messages::api_versions::ApiVersionsResponseView;
use kafka_view::messages::header::{RequestHeaderView, RequestPreamble};
use kafka_view::{ApiKey, Decode};
use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::ops::RangeInclusive;
use std::sync::Arc;

/// The approximate memory for a request in flight, and for the roots of the trees while there is any.
const REQUEST_SIZE: usize = 250;
const ROOTS_SIZE: usize = 1200;

/// The number of requests to keep however little room there is. They fit in the roots.
const MIN_IN_FLIGHT: usize = 8;

/// A broker that refuses a Produce with acks=0 closes the connection within this many microseconds. It closes idle
/// connections after minutes.
const MAX_REFUSAL_DELAY: u64 = 10_000_000;

/// The error for responses that could not be paired, if there are any.
pub(super) fn unpaired_error(unpaired: usize) -> Option<String> {
    (unpaired > 0).then(|| {
        format!(
            "forgot {} in flight, so responses are left unpaired: a connection's requests exceed the limit of {} MiB, or \
             their share of {} for all connections",
            count(unpaired, "request", "requests"),
            Room::FULL.requests >> 20,
            limits::CONNECTIONS
        )
    })
}

/// The requests on a connection that wait for a response.
#[derive(Default)]
pub(super) struct Exchange {
    /// Knows which frames are SASL tokens, and which requests get no response. It has only the latest request, because
    /// a table of fixed size would be too small for some connections, and a waste for most.
    framing: InFlight<1>,
    /// The requests by their offsets, and an index of correlation IDs and offsets.
    in_flight: BTreeMap<usize, Pending>,
    by_id: BTreeSet<(i32, usize)>,
    /// The memory for the requests in flight.
    requests_size: usize,
    /// The offset of the newest request that was answered. Brokers answer in order.
    answered: usize,
    /// Requests before this offset may have been answered in bytes that were lost or skipped.
    excused: usize,
    /// The requests without a response since the last one that expects a response.
    one_way: Option<OneWay>,
    /// The lowest and the highest correlation ID of all requests without a response.
    one_way_ids: Option<(i32, i32)>,
    /// The versions in the broker's ApiVersions response.
    supported: Vec<(ApiKey, RangeInclusive<i16>)>,
    pub(super) has_requests: bool,
    pub(super) has_responses: bool,
    /// Whether the broker has answered anything but ApiVersions, which needs no authentication.
    pub(super) is_admitted: bool,
    /// The number of requests that were forgotten because too many were in flight.
    pub(super) forgotten: usize,
    /// The number of those for which no response can have come yet.
    pub(super) forgotten_unanswered: usize,
    /// The number of those after which the broker has sent more, so that their responses cannot be read.
    pub(super) unpaired: usize,
    /// The number of SASL tokens from the client that were not answered yet.
    pub(super) owed_tokens: usize,
    /// The last request that was reported as overtaken by the response to a newer one, and its offset. Each is reported once.
    last_overtaken: Option<(RequestPreamble, usize)>,
    /// The client of the last request. `None` before the first one.
    pub(super) client: Option<Client>,
}

/// A request that waits for its response.
pub(super) struct Pending {
    pub(super) request: RequestPreamble,
    pub(super) context: Context,
    pub(super) is_invalid: bool,
    /// The requests without a response that came right before it.
    after: Option<OneWay>,
}

impl Pending {
    /// The memory that it adds to the request before it, with which it may share the client ID.
    fn size_after(&self, previous: Option<&Pending>) -> usize {
        let client = &self.context.client;
        let ids = previous.and_then(|previous| previous.context.client.id.as_ref()).zip(client.id.as_ref());
        let is_shared = ids.is_some_and(|(previous, id)| Arc::ptr_eq(previous, id));
        REQUEST_SIZE + if is_shared { 0 } else { client.id_len() }
    }
}

/// Produce requests with acks=0 that follow each other closely.
pub(super) struct OneWay {
    /// The first that is invalid, or else the last.
    pub(super) request: RequestPreamble,
    pub(super) is_invalid: bool,
    /// The times of the first and of the last.
    times: (u64, u64),
}

impl Exchange {
    /// Takes the content of a frame from the client. `at` is its offset in the stream.
    pub(super) fn request(&mut self, content: &[u8], at: usize, time: Option<u64>, room: Room) -> What {
        // If the handshake was not captured, the start of a password must not be shown as a correlation ID.
        if self.request_kind() != FrameKind::Raw && is_sasl_token(content) {
            return What::Token;
        }
        let mut sent = self.framing.request(content);
        if sent == Err(CorrelationError::Full) {
            self.framing.forget_oldest();
            sent = self.framing.request(content);
        }
        let (preamble, one_way) = match sent {
            Ok(Sent::Request(preamble)) => (preamble, false),
            Ok(Sent::OneWay(preamble)) => (preamble, true),
            Ok(Sent::Token) => {
                self.owed_tokens = self.owed_tokens.saturating_add(1);
                return What::Token;
            }
            Err(_) => return What::Fragment,
        };
        self.has_requests = true;
        let (client, is_new_client) = self.client(content);
        let repeats = self.is_in_flight(preamble.correlation_id);
        if one_way {
            self.add_one_way(preamble, time.unwrap_or(0));
        } else {
            let context = Context { at, time, client: client.clone() };
            let after = self.one_way.take();
            let pending = Pending { request: preamble, context, is_invalid: false, after };
            self.requests_size += pending.size_after(self.in_flight.last_key_value().map(|(_, last)| last));
            self.in_flight.insert(at, pending);
            self.by_id.insert((preamble.correlation_id, at));
            self.forget_oldest(room.requests);
        }
        What::Request { preamble, one_way, repeats, client, is_new_client }
    }

    fn add_one_way(&mut self, request: RequestPreamble, time: u64) {
        let id = request.correlation_id;
        let (lowest, highest) = self.one_way_ids.unwrap_or((id, id));
        self.one_way_ids = Some((lowest.min(id), highest.max(id)));
        let earlier = self.one_way.take().filter(|earlier| time.saturating_sub(earlier.times.1) <= MAX_REFUSAL_DELAY);
        let times = (earlier.as_ref().map_or(time, |earlier| earlier.times.0), time);
        let invalid = earlier.filter(|earlier| earlier.is_invalid).map(|earlier| earlier.request);
        self.one_way = Some(OneWay { request: invalid.unwrap_or(request), is_invalid: invalid.is_some(), times });
    }

    /// The requests with acks=0 that may have made the broker close the connection at this time. It handles requests in
    /// order, so a response confirms all requests before it, and it has not read those after an unanswered one.
    pub(super) fn unconfirmed(&self, closed: u64) -> Option<&OneWay> {
        let one_way = self.ignored().next().map_or(&self.one_way, |oldest| &oldest.after).as_ref()?;
        let (first, last) = one_way.times;
        (first..=last.saturating_add(MAX_REFUSAL_DELAY)).contains(&closed).then_some(one_way)
    }

    /// Forgets the oldest requests until the rest fit in `room` bytes. An observer cannot make the client wait.
    pub(super) fn forget_oldest(&mut self, room: usize) {
        while self.held() > room {
            let Some((_, at)) = self.oldest() else { return };
            self.remove(at);
            self.forgotten += 1;
            if at < self.answered {
                // The next request was overtaken along with this one, which was reported.
                self.last_overtaken = self.oldest();
            } else if at >= self.excused {
                self.forgotten_unanswered += 1;
            }
        }
    }

    /// Notes that the broker has sent bytes, which may answer the forgotten requests.
    pub(super) fn hear_broker(&mut self) {
        self.unpaired += mem::take(&mut self.forgotten_unanswered);
    }

    /// Notes that the requests before an offset may have been answered in bytes that were lost or skipped.
    pub(super) fn excuse(&mut self, before: usize) {
        self.excused = before;
        self.forgotten_unanswered = 0;
    }

    fn oldest(&self) -> Option<(RequestPreamble, usize)> {
        self.in_flight.first_key_value().map(|(&at, pending)| (pending.request, at))
    }

    fn remove(&mut self, at: usize) -> Option<Pending> {
        let pending = self.in_flight.remove(&at)?;
        self.by_id.remove(&(pending.request.correlation_id, at));
        let previous = self.in_flight.range(..at).next_back().map(|(_, previous)| previous);
        if let Some((_, next)) = self.in_flight.range(at..).next() {
            self.requests_size += next.size_after(previous);
            self.requests_size -= next.size_after(Some(&pending));
        }
        self.requests_size -= pending.size_after(previous);
        if self.in_flight.is_empty() {
            // An empty tree keeps its root, and most connections of a fleet are idle.
            self.in_flight = BTreeMap::new();
            self.by_id = BTreeSet::new();
        }
        Some(pending)
    }

    /// Notes that the latest request, which has this offset, cannot be decoded.
    pub(super) fn mark_invalid(&mut self, at: usize) {
        if let Some(pending) = self.in_flight.get_mut(&at) {
            pending.is_invalid = true;
        } else if let Some(one_way) = &mut self.one_way {
            one_way.is_invalid = true;
        }
    }

    /// The client of a request, and whether it differs from the one before.
    fn client(&mut self, content: &[u8]) -> (Client, bool) {
        let Ok(header) = RequestHeaderView::of_any_version(content) else { return (Client::default(), false) };
        let id = header.client_id.map(|id| id.as_bytes());
        let header_version = header.request_api_key.request_header_version(header.request_api_version);
        let client = match (header_version, id, &self.client) {
            // This header has no client ID.
            (Some(0), ..) => return (Client::default(), false),
            // Since Kafka 4.5, only the first request of a connection has it (KIP-1313).
            (None | Some(3..), None, Some(last)) => last.clone(),
            // An ID that an earlier request has shown to be harmless needs no search.
            (_, _, Some(last)) if last.id.as_deref() == id && !last.may_be_secret => last.clone(),
            _ => Client { id: id.map(Arc::from), may_be_secret: id.is_some() && has_secret_client_id(content) },
        };
        let previous = self.client.replace(client.clone());
        let is_new = previous.as_ref() != Some(&client);
        (client, is_new)
    }

    /// Takes the content of a frame from the broker.
    pub(super) fn response(&mut self, content: &[u8]) -> What {
        if self.framing.response(content) == Ok(Received::Token) {
            self.owed_tokens = self.owed_tokens.saturating_sub(1);
            return What::Token;
        }
        let Some(id) = correlation_id(content) else { return What::Fragment };
        let at = self.request_of(id, content);
        // Older requests that may have been answered in lost bytes were answered there. Left in flight, they would claim
        // later responses with the same ID.
        while let Some((_, missed)) = self.oldest().filter(|&(_, old)| old < self.excused && Some(old) < at) {
            self.remove(missed);
        }
        let oldest = self.oldest();
        let Some(Pending { request, context, .. }) = at.and_then(|at| self.remove(at)) else {
            let is_unwanted = self.one_way_ids.is_some_and(|(lowest, highest)| (lowest..=highest).contains(&id));
            return if is_sasl_token(content) { What::Token } else { What::Unmatched { id, is_unwanted } };
        };
        // This is the body only for ApiVersions, whose header is the correlation ID alone.
        let rest = content.get(size_of_val(&id)..).unwrap_or_default();
        let version = answered_version(request.api_key, request.api_version, rest);
        if request.api_key != ApiKey::API_VERSIONS {
            self.is_admitted = true;
        } else if let Ok((response, _)) = ApiVersionsResponseView::decode_prefix(rest, version) {
            let apis = response.api_keys.into_iter();
            self.supported = apis.map(|api| (api.api_key, api.min_version..=api.max_version)).collect();
        }
        (self.has_responses, self.answered) = (true, self.answered.max(context.at));
        let passed_over = oldest.filter(|&(_, at)| at != context.at && self.last_overtaken != oldest);
        self.last_overtaken = passed_over.or(self.last_overtaken);
        What::Response { request, version, context, overtakes: passed_over.map(|(request, _)| request) }
    }

    /// The offset of the request that a response answers: the oldest with its ID. If a client repeats IDs, that one may have
    /// been answered in lost bytes, so a later one is better if only that fits.
    fn request_of(&self, id: i32, content: &[u8]) -> Option<usize> {
        let mut offsets = self.offsets(id).take(MAX_OF_AN_ID);
        let oldest = offsets.next()?;
        let fits = |at: &usize| {
            let request = self.in_flight.get(at).map(|pending| &pending.request);
            request.is_some_and(|request| Judge::Response(request).is_message(content, &Cell::default()))
        };
        let later = (oldest < self.excused).then(|| offsets.find(fits)).flatten();
        Some(later.filter(|_| !fits(&oldest)).unwrap_or(oldest))
    }

    /// The offsets of the requests with a correlation ID, oldest first.
    fn offsets(&self, id: i32) -> impl Iterator<Item = usize> {
        self.by_id.range((id, 0)..).map_while(move |&(other, at)| (other == id).then_some(at))
    }

    pub(super) fn is_in_flight(&self, id: i32) -> bool {
        self.offsets(id).next().is_some()
    }

    /// The requests in flight, oldest first.
    pub(super) fn unanswered(&self) -> impl Iterator<Item = (RequestPreamble, &Context)> {
        self.in_flight.values().map(|pending| (pending.request, &pending.context))
    }

    /// The requests in flight whose response cannot have been missed, oldest first.
    pub(super) fn ignored(&self) -> impl Iterator<Item = &Pending> {
        self.in_flight.range(self.answered.max(self.excused)..).map(|(_, pending)| pending)
    }

    /// Whether the client waits for the answer to a raw SASL token.
    pub(super) fn awaits_token(&self) -> bool {
        self.owed_tokens > 0 && self.response_kind() == FrameKind::Raw && self.excused <= self.answered
    }

    /// Whether the broker lacks a version. If it has not said so, it is taken to be a current one.
    pub(super) fn is_unsupported(&self, api: ApiKey, version: i16) -> bool {
        let advertised = self.supported.iter().find(|(key, _)| *key == api).map(|(_, versions)| versions.clone());
        let versions = if self.supported.is_empty() { api.kafka_versions() } else { advertised };
        api != ApiKey::API_VERSIONS && versions.is_none_or(|versions| !versions.contains(&version))
    }

    /// The approximate memory for the requests in flight, if there are enough to forget some.
    pub(super) fn held(&self) -> usize {
        if self.in_flight.len() > MIN_IN_FLIGHT { self.requests_size } else { 0 }
    }

    /// The memory for what is known about the client and the broker, and for the requests that are always kept.
    pub(super) fn state_size(&self) -> usize {
        let versions = self.supported.capacity() * size_of::<(ApiKey, RangeInclusive<i16>)>();
        let requests = if self.in_flight.is_empty() { 0 } else { ROOTS_SIZE + self.requests_size - self.held() };
        versions + requests + self.client.as_ref().map_or(0, Client::id_len)
    }

    /// The kind of the next frame from the client.
    pub(super) fn request_kind(&self) -> FrameKind {
        self.framing.request_kind()
    }

    /// The kind of the next frame from the broker.
    pub(super) fn response_kind(&self) -> FrameKind {
        self.framing.response_kind()
    }
}

impl Requests for Exchange {
    fn any(&self, id: i32, accept: &mut dyn FnMut(ApiKey, i16) -> bool) -> bool {
        // Brokers answer in order, so bytes that look like the response to an overtaken request are something else.
        let waiting = self.by_id.range((id, self.answered)..=(id, usize::MAX));
        let mut requests = waiting.take(MAX_OF_AN_ID).filter_map(|(_, at)| self.in_flight.get(at));
        requests.any(|pending| accept(pending.request.api_key, pending.request.api_version))
    }
}

impl Requests for RequestPreamble {
    fn any(&self, id: i32, accept: &mut dyn FnMut(ApiKey, i16) -> bool) -> bool {
        id == self.correlation_id && accept(self.api_key, self.api_version)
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
            match exchange.request(&content, 0, None, Room::FULL) {
                What::Request { client, is_new_client, .. } => (client.id, is_new_client),
                other => panic!("{other:?}"),
            }
        };
        let app = Some(Arc::from(&b"app"[..]));
        assert_eq!(request(4, b"\0\x03app"), (app.clone(), true));
        assert_eq!(request(5, b"\xff\xff"), (app.clone(), false));
        assert_eq!(request(4, b"\0\x03app"), (app, false));
        assert_eq!(request(4, b"\xff\xff"), (None, true));
    }

    #[test]
    fn requests_that_share_a_client_id_pay_for_it_once() {
        let mut exchange = Exchange::default();
        for (id, letter) in (0..).zip(*b"aaabaa") {
            let content = [&[0, 12, 0, 0, 0, 0, 0, id, 0, 200][..], &[letter; 200], &[0; 8]].concat();
            exchange.request(&content, id.into(), None, Room::FULL);
        }
        assert_eq!(exchange.requests_size, 6 * REQUEST_SIZE + 3 * 200);
        for (id, requests, client_ids) in [(0, 5, 3), (3, 4, 2), (2, 3, 2), (1, 2, 1), (5, 1, 1), (4, 0, 0)] {
            exchange.response(&[0, 0, 0, id, 0, 0]);
            assert_eq!(exchange.requests_size, requests * REQUEST_SIZE + client_ids * 200, "after #{id}");
        }
    }
}
