//! Finds out whether a connection failed, and the likely cause.
//!
//! A broker has no error code for a request that it cannot parse or does not allow yet, and no response for a Produce
//! with acks=0. It closes the connection.

use super::advertised::Advertisement;
use super::alert::Alert;
use super::contents::and_more;
use super::entry::ClientId;
use super::exchange::{Exchange, OneWay, Pending};
use super::stream::Dir;
use crate::names::api_and_version;
use kafka_view::ApiKey;
use kafka_view::messages::header::RequestPreamble;
use serde_json::{Value, json};
use std::fmt;
use std::rc::Rc;

/// A client that closes the connection after waiting this many microseconds has probably timed out. The default
/// `request.timeout.ms` is 30 s. Clients that shut down close it sooner, often during a long poll.
const MIN_TIMEOUT: u64 = 20_000_000;

/// Requests up to this size are no reason to suspect the broker's limit: twice the default `max.request.size`.
const USUAL_SIZE: usize = 2 << 20;

/// A connection that failed.
#[derive(Debug)]
pub struct Failure {
    pub cause: Cause,
    /// The requests without a response, oldest first.
    pub unanswered: Vec<RequestPreamble>,
    /// The number of older requests without a response, which did not fit in memory.
    forgotten: usize,
    pub client_id: ClientId,
    evidence: Option<Evidence>,
}

/// What shows the cause, besides the unanswered requests.
#[derive(Debug)]
enum Evidence {
    /// The last Produce with acks=0 before the broker closed the connection.
    OneWay(RequestPreamble),
    Advertisement(Rc<Advertisement>),
    Alert(Alert),
}

/// What is known about a connection at its end, besides its messages.
pub struct Ending {
    /// The direction that was closed first, and when.
    pub closed: Option<(Dir, u64)>,
    /// Whether the connection was seen from its first byte.
    pub is_new: bool,
    /// The protocols that client and broker began with, unless that was Kafka's.
    pub foreign: (Option<Protocol>, Option<Protocol>),
    /// The size of the request that the client was still sending, or 0.
    pub unfinished: usize,
}

/// The likely cause of a failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Cause {
    BrokerProtocol(Protocol),
    ClientProtocol(Protocol),
    InvalidRequest,
    UnsupportedVersion,
    RequestTooLarge,
    AuthenticationFailed,
    SaslRequired,
    Rejected,
    Disconnected,
    Timeout,
    ProduceRefused,
    Unreached(Unreached),
    TlsAlert,
}

/// How an attempt to connect to an advertised address fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Unreached {
    Refused,
    Unreachable,
    Unanswered,
}

/// A protocol other than Kafka's.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Protocol {
    Tls,
    Http,
    Unknown,
}

impl Failure {
    pub(super) fn of(exchange: &Exchange, ending: &Ending) -> Option<Self> {
        let oldest = exchange.ignored().next();
        let mut evidence = None;
        let cause = match (ending.foreign, ending.closed) {
            ((_, Some(protocol)), _) if exchange.has_requests && !exchange.has_responses => {
                Cause::BrokerProtocol(protocol)
            }
            ((Some(protocol), None), Some((Dir::S2c, _))) if !exchange.has_requests => Cause::ClientProtocol(protocol),
            (_, Some((Dir::S2c, _))) if exchange.awaits_token() => Cause::AuthenticationFailed,
            (_, Some((Dir::S2c, time))) => {
                let of_oldest = oldest.map(|oldest| Cause::of_close(oldest, exchange, ending));
                match exchange.unconfirmed(time).filter(|_| !of_oldest.is_some_and(Cause::is_in_request)) {
                    Some(one_way) => {
                        evidence = Some(Evidence::OneWay(one_way.request));
                        Cause::of_one_way(one_way, exchange, ending)
                    }
                    None => of_oldest?,
                }
            }
            (_, Some((Dir::C2s, time))) => {
                let Pending { request, context, .. } = oldest?;
                // JoinGroup waits for the other members, which may take minutes.
                let is_late =
                    time.saturating_sub(context.time?) >= MIN_TIMEOUT && request.api_key != ApiKey::JOIN_GROUP;
                is_late.then_some(Cause::Timeout)?
            }
            (_, None) => return None,
        };
        let unanswered = match cause {
            Cause::BrokerProtocol(_) => exchange.unanswered().map(|(request, _)| request).collect(),
            _ => exchange.ignored().map(|pending| pending.request).collect(),
        };
        let client_id = exchange.client.clone().and_then(|it| it.id);
        Some(Failure { cause, unanswered, forgotten: exchange.forgotten_unanswered, client_id, evidence })
    }

    /// A client could not connect to an address that a broker had advertised.
    pub(super) fn unreached(how: Unreached, advertisement: Rc<Advertisement>) -> Self {
        let (client_id, evidence) = (advertisement.client_id.clone(), Some(Evidence::Advertisement(advertisement)));
        Failure { cause: Cause::Unreached(how), unanswered: Vec::new(), forgotten: 0, client_id, evidence }
    }

    /// A TLS handshake ended with an alert.
    pub(super) const fn alerted(alert: Alert) -> Self {
        let evidence = Some(Evidence::Alert(alert));
        Failure { cause: Cause::TlsAlert, unanswered: Vec::new(), forgotten: 0, client_id: None, evidence }
    }

    /// The number of requests without a response.
    pub const fn unanswered_count(&self) -> usize {
        self.forgotten + self.unanswered.len()
    }

    /// The requests on the failed connection that may have been lost, oldest first.
    pub fn requests(&self) -> impl Iterator<Item = RequestPreamble> {
        let one_way = if let Some(Evidence::OneWay(request)) = self.evidence { Some(request) } else { None };
        one_way.into_iter().chain(self.unanswered.iter().copied())
    }

    /// The APIs that the failure concerns.
    pub fn apis(&self) -> impl Iterator<Item = ApiKey> {
        let source = if let Some(Evidence::Advertisement(of)) = &self.evidence { Some(of.request) } else { None };
        source.into_iter().chain(self.requests()).map(|request| request.api_key)
    }

    /// The direction of the last thing that happened.
    pub const fn dir(&self) -> Dir {
        match (self.cause, &self.evidence) {
            (_, Some(Evidence::Alert(alert))) => alert.dir,
            (Cause::Timeout | Cause::Unreached(Unreached::Unanswered), _) => Dir::C2s,
            _ => Dir::S2c,
        }
    }

    pub fn json(&self) -> Value {
        let of_request = |request: &RequestPreamble| {
            json!({
                "api_key": request.api_key.0, "api_version": request.api_version, "api": request.api_key.name(),
                "correlation_id": request.correlation_id,
            })
        };
        let evidence = self.evidence.as_ref().map(|evidence| match evidence {
            Evidence::OneWay(request) => ("after", of_request(request)),
            Evidence::Advertisement(advertisement) => ("advertised", advertisement.json()),
            Evidence::Alert(alert) => ("alert", alert.json()),
        });
        let unanswered = self.unanswered.iter().map(of_request).collect();
        let forgotten = (self.forgotten > 0).then(|| ("forgotten", self.forgotten.into()));
        let always = [("cause", self.cause.key().into()), ("unanswered", unanswered)];
        always.into_iter().chain(forgotten).chain(evidence).collect()
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = |request: &RequestPreamble| api_and_version(request.api_key, request.api_version);
        match (&self.evidence, self.unanswered.as_slice()) {
            (Some(Evidence::Alert(alert)), _) => return write!(f, "the TLS handshake failed: {alert}"),
            (Some(Evidence::Advertisement(advertisement)), _) => write!(f, "to {advertisement}: ")?,
            (Some(Evidence::OneWay(request)), _) => write!(f, "after {} with acks=0: ", name(request))?,
            (None, []) => {}
            (None, [first, ..]) => write!(f, "no response to {}{}: ", name(first), and_more(self.unanswered_count()))?,
        }
        self.cause.fmt(f)
    }
}

impl Cause {
    /// Why a broker closed the connection. It reads one request at a time, so the oldest one is the suspect.
    fn of_close(oldest: &Pending, exchange: &Exchange, ending: &Ending) -> Self {
        let RequestPreamble { api_key, api_version, .. } = oldest.request;
        if oldest.is_invalid {
            Cause::InvalidRequest
        } else if exchange.is_unsupported(api_key, api_version) {
            Cause::UnsupportedVersion
        } else if ending.unfinished > USUAL_SIZE && exchange.ignored().count() == 1 {
            Cause::RequestTooLarge
        } else if matches!(api_key, ApiKey::SASL_HANDSHAKE | ApiKey::SASL_AUTHENTICATE) {
            Cause::AuthenticationFailed
        } else if !ending.is_new || exchange.is_admitted {
            Cause::Disconnected
        } else if api_key == ApiKey::API_VERSIONS {
            Cause::Rejected
        } else {
            Cause::SaslRequired
        }
    }

    /// Why a broker closed the connection right after a Produce with acks=0.
    fn of_one_way(one_way: &OneWay, exchange: &Exchange, ending: &Ending) -> Self {
        if one_way.is_invalid {
            Cause::InvalidRequest
        } else if exchange.is_unsupported(one_way.request.api_key, one_way.request.api_version) {
            Cause::UnsupportedVersion
        } else if ending.unfinished > USUAL_SIZE && exchange.ignored().next().is_none() {
            Cause::RequestTooLarge
        } else {
            Cause::ProduceRefused
        }
    }

    /// Whether the request itself shows why the broker did not accept it.
    const fn is_in_request(self) -> bool {
        matches!(self, Cause::InvalidRequest | Cause::UnsupportedVersion | Cause::RequestTooLarge)
    }

    /// Its name in JSON.
    pub const fn key(self) -> &'static str {
        match self {
            Cause::BrokerProtocol(Protocol::Tls) => "broker_tls",
            Cause::BrokerProtocol(Protocol::Http) => "broker_http",
            Cause::BrokerProtocol(Protocol::Unknown) => "broker_protocol",
            Cause::ClientProtocol(Protocol::Tls) => "client_tls",
            Cause::ClientProtocol(Protocol::Http) => "client_http",
            Cause::ClientProtocol(Protocol::Unknown) => "client_protocol",
            Cause::InvalidRequest => "invalid_request",
            Cause::UnsupportedVersion => "unsupported_version",
            Cause::RequestTooLarge => "request_too_large",
            Cause::AuthenticationFailed => "authentication_failed",
            Cause::SaslRequired => "sasl_required",
            Cause::Rejected => "rejected",
            Cause::Disconnected => "disconnected",
            Cause::Timeout => "timeout",
            Cause::ProduceRefused => "produce_refused",
            Cause::Unreached(Unreached::Refused) => "advertised_refused",
            Cause::Unreached(Unreached::Unreachable) => "advertised_unreachable",
            Cause::Unreached(Unreached::Unanswered) => "advertised_unanswered",
            Cause::TlsAlert => "tls_alert",
        }
    }
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const CLOSED: &str = "closed by the broker";
        const NO_WAY: &str = "check advertised.listeners, routes and firewalls";
        let (fact, guess) = match self {
            Cause::BrokerProtocol(Protocol::Tls) => ("answered in TLS", "set security.protocol to SSL or SASL_SSL"),
            Cause::BrokerProtocol(Protocol::Http) => ("answered in HTTP", "probably the wrong port, or an HTTP proxy"),
            Cause::BrokerProtocol(Protocol::Unknown) => ("answered in another protocol", "probably the wrong port"),
            Cause::ClientProtocol(Protocol::Tls) => (CLOSED, "the client uses TLS on a plaintext listener"),
            Cause::ClientProtocol(Protocol::Http) => (CLOSED, "the client speaks HTTP"),
            Cause::ClientProtocol(Protocol::Unknown) => (CLOSED, "the client's first bytes are not a request"),
            Cause::InvalidRequest => (CLOSED, "the request is invalid"),
            Cause::UnsupportedVersion => (CLOSED, "it probably does not support this API version"),
            Cause::RequestTooLarge => (CLOSED, "the request probably exceeds socket.request.max.bytes"),
            Cause::AuthenticationFailed => (CLOSED, "SASL authentication probably failed"),
            Cause::SaslRequired => (CLOSED, "the listener probably requires SASL"),
            Cause::Rejected => (CLOSED, "probably a TLS listener, a connection limit, or a proxy without a backend"),
            Cause::Disconnected => (CLOSED, "probably a restart, an expired SASL session, or a proxy's timeout"),
            Cause::Timeout => ("closed by the client", "the request probably timed out"),
            Cause::ProduceRefused => {
                (CLOSED, "it probably refused records, which acks=0 hides; acks=1 shows the error")
            }
            Cause::Unreached(Unreached::Refused) => ("refused", "advertised.listeners is wrong, or the broker is down"),
            Cause::Unreached(Unreached::Unreachable) => ("unreachable (ICMP)", NO_WAY),
            Cause::Unreached(Unreached::Unanswered) => ("no answer to SYN", NO_WAY),
            Cause::TlsAlert => ("ended by a TLS alert", "the handshake failed"),
        };
        write!(f, "{fact}; {guess}")
    }
}

impl Protocol {
    /// The protocol of a stream that begins with these bytes. As a frame length, they would exceed 300 MB.
    pub fn of(opening: &[u8]) -> Option<Self> {
        match opening.first_chunk()? {
            [0x14..=0x17, 3, 0..=4, _] => Some(Protocol::Tls),
            b"HTTP" | b"GET " | b"HEAD" | b"POST" | b"PUT " | b"PRI " => Some(Protocol::Http),
            [0x14..=0xff, ..] => Some(Protocol::Unknown),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::traffic::room::Room;

    #[test]
    fn the_json_counts_the_unanswered_requests_that_were_forgotten() {
        let mut exchange = Exchange::default();
        for id in 0..20 {
            exchange.request(
                &[0, 12, 0, 0, 0, 0, 0, id, 0xff, 0xff, 0, 0, 0, 0, 0, 0, 0, 0],
                id.into(),
                None,
                Room::FULL,
            );
        }
        let ending = Ending { closed: Some((Dir::S2c, 0)), is_new: true, foreign: (None, None), unfinished: 0 };
        assert_eq!(Failure::of(&exchange, &ending).unwrap().json().get("forgotten"), None);

        exchange.forget_oldest(exchange.held() - 1);
        let json = Failure::of(&exchange, &ending).unwrap().json();
        assert_eq!((&json["forgotten"], json["unanswered"].as_array().unwrap().len()), (&json!(1), 19));
    }
}
