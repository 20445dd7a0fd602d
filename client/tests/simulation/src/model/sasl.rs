//! Logins and their expiry (KIP-368), as in `SaslServerAuthenticator` and `KafkaChannel`.
//!
//! With SCRAM the model is an impostor that does not know the password. Real brokers test the honest exchange.

use super::cluster::Cluster;
use super::profile::Quirk;
use super::request::{Reply, Request, code, require};
use kafka_view::messages::sasl_authenticate::{SaslAuthenticateRequestView, SaslAuthenticateResponse};
use kafka_view::messages::sasl_handshake::{SaslHandshakeRequestView, SaslHandshakeResponse};
use kafka_view::{ApiKey, ErrorCode};

pub const USER: &str = "device";
pub const PASSWORD: &str = "device-secret";
pub const TOKEN: &str = "header.claims.signature";

/// What the model offers.
const MECHANISMS: [&str; 3] = ["PLAIN", "SCRAM-SHA-256", "OAUTHBEARER"];

const MIN_REAUTHENTICATION_INTERVAL_MS: u64 = 1000;

#[derive(Default)]
pub(super) struct Login {
    state: State,
    next_handshake_at: u64,
    is_reauthenticating: bool,
}

#[derive(Default, PartialEq)]
enum State {
    #[default]
    New,
    Exchanging(String),
    ValidUntil(u64),
    Failed,
}

impl Login {
    pub fn has_failed(&self) -> bool {
        self.state == State::Failed
    }

    pub fn admits(&self, cluster: &Cluster, request: &Request<'_>) -> bool {
        let admits = match self.state {
            State::New => cluster.sasl_lifetime_ms.is_none() || request.api == ApiKey::API_VERSIONS,
            State::ValidUntil(end) => request.started_at <= end,
            _ => false,
        };
        if !admits {
            event!("no SASL session", "c{}", request.connection);
        }
        admits
    }

    pub fn handshake(&mut self, cluster: &Cluster, request: &Request<'_>) -> Reply {
        let view: SaslHandshakeRequestView = request.decode();
        let is_expected = cluster.sasl_lifetime_ms.is_some() && cluster.now >= self.next_handshake_at;
        let result = request.check().and(require(is_expected, ErrorCode::ILLEGAL_SASL_STATE));
        if self.state != State::New {
            event!("re-authentication", "{result:?}");
            self.is_reauthenticating = true;
            self.next_handshake_at = cluster.now + MIN_REAUTHENTICATION_INTERVAL_MS;
        }
        let mechanisms = MECHANISMS.map(Into::into);
        let result = result.and(require(mechanisms.contains(&view.mechanism), ErrorCode::UNSUPPORTED_SASL_MECHANISM));
        self.state = result.map_or(State::Failed, |()| State::Exchanging(view.mechanism.to_string()));
        request.reply(&SaslHandshakeResponse {
            error_code: code(&result),
            mechanisms: (&mechanisms).into(),
            ..Default::default()
        })
    }

    pub fn authenticate(&mut self, cluster: &Cluster, request: &Request<'_>) -> Reply {
        let State::Exchanging(mechanism) = &self.state else { return Reply::Close };
        let message = String::from_utf8_lossy(request.decode::<SaslAuthenticateRequestView>().auth_bytes);
        let expected = match mechanism.as_str() {
            "PLAIN" => format!("\0{USER}\0{PASSWORD}"),
            "OAUTHBEARER" => format!("n,,\x01auth=Bearer {TOKEN}\x01\x01"),
            _ => {
                let challenge = match message.strip_prefix(&format!("n,,n={USER},r=")) {
                    Some(nonce) => format!("r={nonce}server,s=c2FsdA==,i=4096"),
                    None => format!("v={}=", "A".repeat(43)),
                };
                return request
                    .reply(&SaslAuthenticateResponse { auth_bytes: challenge.as_bytes(), ..Default::default() });
            }
        };
        let has_other_principal = self.is_reauthenticating && cluster.rejects_reauthentication;
        if has_other_principal {
            event!("re-authentication rejected", "c{}", request.connection);
        }
        let is_accepted = message == expected && !has_other_principal;
        let result = request.check().and(require(is_accepted, ErrorCode::SASL_AUTHENTICATION_FAILED));
        let lifetime = cluster.sasl_lifetime_ms.unwrap_or(0);
        let end = if lifetime == 0 { u64::MAX } else { cluster.now + lifetime };
        self.state = result.map_or(State::Failed, |()| State::ValidUntil(end));
        let mut reply = request.reply(&SaslAuthenticateResponse {
            error_code: code(&result),
            error_message: result.err().map(|_| "Wrong\npassword".into()),
            session_lifetime_ms: lifetime as i64,
            ..Default::default()
        });
        if let (Reply::Frame(frame), Err(_), Some(Quirk::NullAuthBytes)) = (&mut reply, result, cluster.quirk) {
            let end = frame.len() - if request.version == 0 { 0 } else { size_of_val(&lifetime) };
            frame[end - 4..end].fill(0xff);
        }
        reply
    }
}
