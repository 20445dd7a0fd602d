//! Checks what came out of a relay: its messages, their reports, and the end of the connection.

use super::connection::Connection;
use super::coverage::{Coverage, Situation};
use super::exchange::{Exchange, MAX_NAME_LEN};
use super::pipe::Passed;
use super::poll_loop::{End, Outcome};
use super::seen::{Observed, Seen};
use super::setup::Setup;
use super::{expected, frames, jobs};
use kafka_view::ApiKey;
use kafka_view::relay::{MissCause, Peer, RelayError};

/// The most bytes of an address beside its host: the broker's ID, the host's length and the port.
const ADDRESS_OVERHEAD: usize = 13;

pub fn check(connection: &Connection, outcome: &Outcome, setup: &Setup, coverage: &mut Coverage) {
    let requests = &outcome.requests.passed;
    for (exchange, passed) in connection.exchanges.iter().zip(requests) {
        check_request(exchange, passed, setup, coverage);
    }
    let unfinished = connection.exchanges.get(requests.len()).map(frames::request).unwrap_or_default();
    assert!(unfinished.starts_with(&outcome.requests.current.frame));
    let mut responses = outcome.responses.passed.iter();
    for (exchange, passed) in connection.answered().zip(&mut responses) {
        check_response(exchange, passed, setup, coverage);
    }
    assert!(responses.all(|stray| stray.frame.is_empty() && stray.reports.is_empty()));
    check_end(connection, outcome, setup);
    check_taps(connection, outcome, coverage);
}

/// Checks the heads, the pieces and the counts of each message, including those that the end of the connection has cut off.
fn check_taps(connection: &Connection, outcome: &Outcome, coverage: &mut Coverage) {
    let requests = outcome.requests.passed.iter().chain([&outcome.requests.current]);
    let ended_responses = outcome.responses.passed.iter().map(|passed| (passed, true));
    let mut responses = ended_responses.chain([(&outcome.responses.current, false)]);
    for (exchange, request) in connection.exchanges.iter().zip(requests) {
        request.tapped.check_request(exchange, request.frame.len());
        let response = exchange.response.as_ref().and_then(|_| responses.next());
        if let Some((response, has_ended)) = response {
            response.tapped.check_response(exchange, has_ended);
        }
        jobs::check(exchange, request, response, coverage);
    }
    assert!(responses.all(|(stray, _)| stray.counts.is_empty()));
}

fn check_request(exchange: &Exchange, passed: &Passed, setup: &Setup, coverage: &mut Coverage) {
    assert_eq!(passed.frame, frames::request(exchange));
    assert!(!passed.has_late_piece);
    let Some(size) = setup.request_observer else { return };
    let (reports, miss) = split_miss(exchange, exchange.group_id.as_deref(), &passed.reports);
    let Some(batches) = expected::batches(exchange) else {
        // The observer stops before the forgotten topics of a ShareFetch, where the damage may be.
        assert!(miss.is_some() || exchange.api_key == ApiKey::SHARE_FETCH, "an invalid request is not missed");
        return;
    };
    let by_batch: Vec<_> = batches.iter().map(|batch| expected::in_batch(exchange, batch)).collect();
    coverage.add_if(by_batch.iter().any(Vec::is_empty), Situation::InvalidBatch);
    let expected: Vec<_> = by_batch.into_iter().flatten().collect();
    if let Some(cause) = miss {
        assert!(expected.starts_with(reports));
        assert_eq!(cause, MissCause::ObserverBufferTooSmall { size });
        assert!(exchange.request.held_len > size, "{} bytes fit", exchange.request.held_len);
        return coverage.add(Situation::MissedRequest);
    }
    assert_eq!(reports, expected);
    let has_long_batch = batches.iter().any(|(_, batch)| batch.acknowledge_types.len() > size);
    coverage.add_if(has_long_batch && expected.len() > 1, Situation::StreamedTypes);
    coverage.add_if(exchange.group_id.is_none() && !expected.is_empty(), Situation::UnknownGroup);
}

fn check_response(exchange: &Exchange, passed: &Passed, setup: &Setup, coverage: &mut Coverage) {
    // Padding replaces the bytes after the body, and a tap gets those while the relay drops them.
    let may_be_padded = matches!(exchange.api_key, ApiKey::METADATA | ApiKey::FIND_COORDINATOR);
    assert!(!passed.has_late_piece || may_be_padded && passed.frame != exchange.response.as_ref().unwrap().frame);
    if let Some((prefix, content)) = passed.frame.split_first_chunk() {
        assert_eq!(u32::from_be_bytes(*prefix) as usize, content.len());
    }
    let (reports, miss) = split_miss(exchange, exchange.remembered_group().as_deref(), &passed.reports);
    let Some(expected) = expected::in_response(exchange) else {
        let is_observed = exchange.api_key != ApiKey::FIND_COORDINATOR;
        assert_eq!(miss.is_some(), is_observed, "an invalid response is not missed");
        return;
    };
    frames::check_response(exchange, &passed.frame, setup, coverage);
    if passed.reports == expected {
        let has_reports = !reports.is_empty();
        coverage.add_if(has_reports && passed.frame.len() > setup.responses, Situation::StreamedResponse);
        coverage
            .add_if(has_reports && exchange.api_key == ApiKey::SHARE_ACKNOWLEDGE, Situation::FailedShareAcknowledge);
        return;
    }
    assert!(miss.is_some() && expected.starts_with(reports), "{:?} is not {expected:?}", passed.reports);
    match miss {
        Some(MissCause::ObserverBufferTooSmall { size }) => {
            assert_eq!(size, setup.observer);
            assert!(exchange.response.as_ref().unwrap().frame.len() > size);
        }
        Some(MissCause::NameTooLong) => assert!(expected::longest_name(exchange) > MAX_NAME_LEN),
        cause => panic!("{cause:?}"),
    }
    coverage.add(Situation::MissedResponse);
}

/// Splits off a final `Missed`, after it has checked the API and the group of that report.
fn split_miss<'r>(
    exchange: &Exchange,
    group_id: Option<&[u8]>,
    reports: &'r [Observed],
) -> (&'r [Observed], Option<MissCause>) {
    let [earlier @ .., last] = reports else { return (reports, None) };
    let Seen::Missed(api_key, cause) = last.report else { return (reports, None) };
    assert_eq!(api_key, exchange.api_key);
    assert_eq!(last.group_id, expected::group_of(exchange, group_id, &last.report));
    (earlier, Some(cause))
}

fn check_end(connection: &Connection, outcome: &Outcome, setup: &Setup) {
    let expected = connection.expected_error();
    let unfinished = connection.answered().nth(outcome.responses.passed.len());
    match outcome.end {
        End::Abandoned => {}
        End::Closed => {
            assert_eq!(expected, None);
            assert_eq!(outcome.requests.passed.len(), connection.exchanges.len());
            assert!(unfinished.is_none(), "a response is lost");
        }
        End::RequestFailed(error) => assert_eq!(Some(error), expected),
        End::ResponseFailed(error) if Some(error) == expected => {
            let lost = connection.answered().skip(outcome.responses.passed.len()).count();
            assert_eq!(lost, usize::from(error == RelayError::Truncated(Peer::Broker)));
        }
        End::ResponseFailed(error) => check_error(unfinished.expect("a response has failed"), error, setup),
    }
}

/// Only an invalid response, or a part that does not fit by itself, may end the connection.
fn check_error(exchange: &Exchange, error: RelayError, setup: &Setup) {
    let has_addresses = exchange.is_share() || matches!(exchange.api_key, ApiKey::METADATA | ApiKey::FIND_COORDINATOR);
    assert!(has_addresses, "{error}");
    if expected::in_response(exchange).is_none() {
        return;
    }
    assert_eq!(error, RelayError::ResponseBufferTooSmall { api_key: exchange.api_key, size: setup.responses });
    let held_len = exchange.response.as_ref().unwrap().layout.held_len;
    let address_len = if exchange.is_share() { 0 } else { ADDRESS_OVERHEAD + setup.host.len() };
    assert!(held_len.max(address_len) > setup.responses, "{held_len} bytes of {} fit", exchange.api_key);
}
