//! Fuzzes the relay: on a conversation in random chunks, it agrees with the views and the `Rewriter` on whole frames.

mod exchange;
mod seen;

use crate::Input;
use exchange::Exchange;
use kafka_view::messages::share_fetch::ShareFetchResponseView;
use kafka_view::relay::{Memory, MissCause, Relay, RelayError, RequestStep, ResponseStep};
use kafka_view::rewrite::{Address, Rewriter};
use kafka_view::schema::Entity;
use kafka_view::{ApiKey, Decode};
use seen::Seen;
use std::cell::RefCell;
use test_support::rng::Rng;

/// The frame's length, the correlation ID and the tag section of a ShareFetch response's header.
const SHARE_FETCH_BODY_START: usize = 9;

/// What an input has exercised.
#[derive(Debug, Default)]
pub struct Coverage {
    /// Valid responses that are larger than the relay's window, and were reported in full.
    pub streamed: usize,
    pub missed: usize,
    pub waits: usize,
}

/// Input: choices for the buffers, the chunks, and up to ten exchanges.
pub fn check(data: &[u8]) -> Coverage {
    let mut input = Input(data);
    let [sizes, seed, host_len] = input.chunk();
    let mut exchanges = Vec::new();
    while exchanges.len() < 10 && !input.is_empty() {
        exchanges.push(Exchange::new(&mut input, exchanges.len() as i32));
    }
    let host = &"gateway-1.with-a-long-name.example.org"[..=usize::from(host_len % 32)];
    let case = Case { exchanges, host, seed };
    match sizes % 4 {
        0 | 1 => case.check(&mut Memory::<400, 150, 100_000>::with_sizes()),
        2 => case.check(&mut Memory::<400, 300, 100>::with_sizes()),
        _ => case.check(&mut Memory::new()),
    }
}

struct Case<'h> {
    exchanges: Vec<Exchange>,
    host: &'h str,
    seed: u8,
}

/// The bytes and the reports of one response.
#[derive(Default)]
struct Passed {
    frame: Vec<u8>,
    reports: Vec<Seen>,
}

/// What came out of a relay.
#[derive(Default)]
struct Outcome {
    requests: Vec<u8>,
    responses: Vec<Passed>,
    error: Option<RelayError>,
    waits: usize,
}

impl<'h> Case<'h> {
    fn advertise(&self, address: Address<'_>) -> (&'h str, u16) {
        (self.host, address.port ^ address.broker_id.unwrap_or(0) as u16)
    }

    fn check<const A: usize, const WINDOW: usize, const OBSERVER: usize>(
        &self,
        memory: &mut Memory<A, WINDOW, OBSERVER>,
    ) -> Coverage {
        let outcome = self.run(memory);
        let mut coverage = Coverage { waits: outcome.waits, ..Coverage::default() };
        let requests: Vec<u8> = self.exchanges.iter().flat_map(|exchange| exchange.request.clone()).collect();
        assert!(requests.starts_with(&outcome.requests));
        for (exchange, passed) in self.exchanges.iter().zip(&outcome.responses) {
            let Some(expected) = seen::in_whole_frame(exchange) else {
                let is_missed = matches!(passed.reports.last(), Some(Seen::Missed(_)));
                assert!(is_missed, "the observer was not told of an invalid response");
                continue;
            };
            self.check_frame(exchange, &passed.frame, WINDOW);
            if let [reports @ .., Seen::Missed(cause)] = &passed.reports[..] {
                assert!(expected.starts_with(reports));
                check_miss(exchange, *cause, OBSERVER);
                coverage.missed += 1;
            } else {
                assert_eq!(passed.reports, expected);
                coverage.streamed += usize::from(passed.frame.len() > WINDOW && !expected.is_empty());
            }
        }
        match (outcome.error, self.exchanges.get(outcome.responses.len())) {
            (None, None) => assert_eq!(outcome.requests, requests),
            (Some(error), Some(exchange)) => self.check_error(exchange, error, WINDOW),
            (error, _) => panic!("{error:?} after {} responses", outcome.responses.len()),
        }
        coverage
    }

    /// Drives both halves in random turns. The broker answers a request once all of it has arrived.
    fn run<const A: usize, const B: usize, const C: usize>(&self, memory: &mut Memory<A, B, C>) -> Outcome {
        let reports = RefCell::new(Vec::new());
        let advertise = |address: Address<'_>| Some(self.advertise(address));
        let relay = Relay::new(memory, advertise, |report| reports.borrow_mut().push(Seen::from(report)));
        let (mut requests, mut responses, mut in_flight) = relay.split();
        let from_client: Vec<u8> = self.exchanges.iter().flat_map(|exchange| exchange.request.clone()).collect();
        let mut client = &from_client[..];
        let mut broker = &[][..];
        let mut from_broker = Vec::new();
        let mut rng = Rng::new(self.seed.into());
        let mut outcome = Outcome::default();
        let mut frame = Vec::new();
        let max_chunk = [1, 7, 100, 100_000][usize::from(self.seed % 4)];
        // Some brokers are slow, so that the table fills.
        let turns_of_client = if self.seed & 4 == 0 { 2 } else { 30 };
        let mut asked = 0;
        let mut answered = 0;
        self.exchanges.iter().for_each(|exchange| from_broker.extend(&exchange.response));
        let mut broker_end = 0;
        let mut is_client_idle = false;
        while outcome.responses.len() < self.exchanges.len() {
            let chunk = 1 + rng.below(max_chunk);
            if !is_client_idle && !rng.one_in(turns_of_client) {
                match requests.next(|| &mut in_flight).expect("all requests are valid") {
                    RequestStep::Receive if client.is_empty() => is_client_idle = true,
                    RequestStep::Receive => {
                        let len = receive(&mut client, requests.space(), chunk);
                        requests.filled(len);
                    }
                    RequestStep::Send(bytes) => outcome.requests.extend(bytes),
                    RequestStep::Flush => asked += 1,
                    RequestStep::Wait => {
                        outcome.waits += 1;
                        is_client_idle = true;
                    }
                    RequestStep::Closed => panic!("the client has not closed its connection"),
                }
                continue;
            }
            for exchange in &self.exchanges[answered..asked] {
                let start = broker_end - broker.len();
                broker_end += exchange.response.len();
                broker = &from_broker[start..broker_end];
            }
            answered = asked;
            match responses.next(|| &mut in_flight) {
                Ok(ResponseStep::Receive) if broker.is_empty() => assert!(!is_client_idle, "both halves wait"),
                Ok(ResponseStep::Receive) => {
                    let len = receive(&mut broker, responses.space(), chunk);
                    responses.filled(len);
                }
                Ok(ResponseStep::Send(bytes)) => frame.extend(bytes),
                Ok(ResponseStep::Flush) => {
                    outcome.responses.push(Passed { frame: std::mem::take(&mut frame), reports: reports.take() });
                    is_client_idle = false;
                }
                Ok(ResponseStep::Closed) => panic!("the broker has not closed its connection"),
                Err(error) => return Outcome { error: Some(error), ..outcome },
            }
        }
        outcome
    }

    /// The frame of a valid response with all addresses replaced.
    fn rewritten(&self, exchange: &Exchange) -> Vec<u8> {
        let mut rewriter = Rewriter::new(Entity::ADDRESSES, |field| {
            if let Some((host, port)) = field.address().map(|address| self.advertise(address)) {
                field.replace_address(host, port);
            }
        });
        let mut frame = Vec::new();
        let changed = rewriter.append_response(exchange.api_key, exchange.version, &exchange.response[4..], &mut frame);
        if changed.unwrap().is_some() { frame } else { exchange.response.clone() }
    }

    fn check_frame(&self, exchange: &Exchange, sent: &[u8], window: usize) {
        let expected = self.rewritten(exchange);
        if sent == expected {
            return;
        }
        // Only a ShareFetch response that does not fit keeps its length, by padding or by leaving out longer addresses.
        assert_eq!(exchange.api_key, ApiKey::SHARE_FETCH);
        assert!(exchange.response.len().max(expected.len()) > window);
        assert_eq!(sent.len(), exchange.response.len());
        let decode = |frame| ShareFetchResponseView::decode_prefix(frame, exchange.version).unwrap();
        let (view, trailing) = decode(&sent[SHARE_FETCH_BODY_START..]);
        let (wanted, wanted_trailing) = decode(&expected[SHARE_FETCH_BODY_START..]);
        let is_left_out = view.node_endpoints.is_empty() && expected.len() > sent.len();
        assert!(view.node_endpoints == wanted.node_endpoints || is_left_out);
        assert_eq!(trailing, wanted_trailing);
        assert!(view.responses == wanted.responses);
        assert!(exchange.response.starts_with(&sent[..SHARE_FETCH_BODY_START + 6]));
    }

    /// Only an invalid response, or addresses that do not fit, may end the connection.
    fn check_error(&self, exchange: &Exchange, error: RelayError, window: usize) {
        assert_ne!(exchange.api_key, ApiKey::OFFSET_FETCH, "{error}");
        if seen::in_whole_frame(exchange).is_none() {
            return;
        }
        assert_eq!(error, RelayError::ResponseBufferTooSmall { api_key: exchange.api_key, size: window });
        let growth = self.rewritten(exchange).len().saturating_sub(exchange.response.len());
        let growth = if exchange.api_key == ApiKey::SHARE_FETCH { 0 } else { growth };
        assert!(exchange.addresses_len + growth > window, "{} bytes and {growth} more fit", exchange.addresses_len);
    }
}

/// Checks that the observer had a reason to miss a part of a valid response.
fn check_miss(exchange: &Exchange, cause: MissCause, observer: usize) {
    match cause {
        MissCause::ObserverBufferTooSmall { size } => assert!(size == observer && exchange.response.len() > size),
        MissCause::NameTooLong => assert!(seen::longest_name(exchange) > 255),
        cause => panic!("{cause:?}"),
    }
}

/// Moves at least one byte, and at most `chunk`.
fn receive(from: &mut &[u8], space: &mut [u8], chunk: usize) -> usize {
    let len = from.len().min(space.len()).min(chunk);
    assert!(len > 0, "the relay has no space");
    space[..len].copy_from_slice(from.split_off(..len).unwrap());
    len
}
