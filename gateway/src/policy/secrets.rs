//! Keeps a client's password or token off a link to the cluster that would expose it.

use super::guard::{Allowed, Denied, Verdict};
use kafka_view::messages::header::{RequestHeaderView, RequestPreamble};
use kafka_view::messages::sasl_handshake::SaslHandshakeRequestView;
use kafka_view::{ApiKey, Decode, ErrorCode};

/// The mechanisms that prove a secret without sending it. Any other one may send it.
const SAFE_MECHANISMS: [&str; 3] = ["SCRAM-SHA-256", "SCRAM-SHA-512", "GSSAPI"];

/// What the SASL tokens of a connection contain, according to its latest handshake.
#[derive(Clone, Copy, Default, PartialEq)]
pub enum Tokens {
    #[default]
    MayHoldSecret,
    HoldOnlyProof,
}

impl Tokens {
    /// Guards a SaslHandshake or SaslAuthenticate request that would cross an exposed link.
    ///
    /// A handshake holds no secret, and its response has no room for a reason, so the refusal waits for the first token. After
    /// version 0 of the handshake, however, tokens are not requests, and cannot be refused.
    pub fn guard(&mut self, request: RequestPreamble, content: &[u8]) -> Verdict {
        let is_handshake = request.api_key == ApiKey::SASL_HANDSHAKE;
        if is_handshake {
            let (_, body) = RequestHeaderView::split(content)?;
            let (handshake, _) = SaslHandshakeRequestView::decode_prefix(body, request.api_version)?;
            let is_safe = SAFE_MECHANISMS.iter().any(|name| handshake.mechanism == *name);
            *self = if is_safe { Tokens::HoldOnlyProof } else { Tokens::MayHoldSecret };
        }
        match self {
            Tokens::HoldOnlyProof => Ok(Allowed),
            Tokens::MayHoldSecret if !is_handshake => Err(Denied::Refused(ErrorCode::SASL_AUTHENTICATION_FAILED)),
            Tokens::MayHoldSecret if request.api_version == 0 => {
                Err(Denied::Refused(ErrorCode::UNSUPPORTED_SASL_MECHANISM))
            }
            Tokens::MayHoldSecret => Ok(Allowed),
        }
    }
}
