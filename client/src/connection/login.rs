//! The requests that a connection sends by itself: ApiVersions, SaslHandshake and SaslAuthenticate.

use super::login_failure::{LoginFailure, LoginProgress};
use super::outgoing::encode_error;
use super::pipeline::{Phase, Pipeline, decode};
use super::versions::{ROW_LEN, Versions};
use crate::bytes::{Writer, copy};
use crate::error::{AuthError, Error, ProtocolError, Resource};
use crate::sasl::{Exchange, Sasl, Step};
use core::ops::RangeInclusive;
use kafka_view::messages::api_versions::ApiVersionsRequest;
use kafka_view::messages::sasl_authenticate::SaslAuthenticateRequest;
use kafka_view::messages::sasl_handshake::SaslHandshakeRequest;
use kafka_view::{ApiKey, ErrorCode, frame};

/// From this version, SASL messages travel in Kafka requests.
const HANDSHAKE_VERSION: i16 = 1;

/// In these versions, the SASL message is the request's last field, with a length of four bytes.
const AUTHENTICATE_VERSIONS: RangeInclusive<i16> = 0..=1;

pub(super) struct Login {
    started_at: u64,
    exchange: Exchange,
    versions: Versions,
}

impl Login {
    pub const fn new() -> Self {
        Login { started_at: 0, exchange: Exchange::new([0; 16]), versions: Versions::UNKNOWN }
    }

    /// Takes the secret from which SCRAM derives its nonces.
    pub fn seed(&mut self, seed: [u8; 16]) {
        self.exchange = Exchange::new(seed);
    }

    pub fn versions(&self) -> &Versions {
        &self.versions
    }

    /// Makes the next login start with ApiVersions.
    pub fn restart(&mut self) {
        self.versions = Versions::UNKNOWN;
    }

    /// Makes the next login start with the handshake.
    pub fn skip_versions(&mut self) {
        self.versions = Versions::for_reauthentication();
    }

    /// Reads the latest response of a login, and sends the next request. It also starts a re-authentication.
    pub fn advance(&mut self, pipeline: &mut Pipeline<'_>) -> Result<(), Error> {
        match (pipeline.phase(), &pipeline.config().sasl) {
            (Phase::Negotiating, Some(sasl)) if pipeline.in_flight().is_empty() && self.versions.is_complete() => {
                self.send_handshake(pipeline, sasl)
            }
            (Phase::Negotiating, _) => self.negotiate(pipeline),
            (Phase::Handshaking | Phase::Authenticating, Some(sasl)) => self.authenticate(pipeline, sasl),
            (_, Some(sasl)) if pipeline.is_idle() && pipeline.timers.needs_reauthentication() => {
                self.send_handshake(pipeline, sasl)
            }
            _ => Ok(()),
        }
    }

    /// Reads the response that has failed the connection. It is still in the window.
    pub fn failure<'a>(&self, pipeline: &'a Pipeline<'_>) -> Option<LoginFailure<'a>> {
        let body = pipeline.incoming.body().ok().flatten().unwrap_or_default();
        match pipeline.login_progress() {
            LoginProgress::Silent | LoginProgress::Greeted | LoginProgress::Unremarkable => None,
            LoginProgress::Rejected => {
                let version = self.versions.choose(ApiKey::SASL_AUTHENTICATE, AUTHENTICATE_VERSIONS).ok()?;
                let response = decode::<SaslAuthenticateRequest<'_>>(body, version).unwrap_or_default();
                Some(LoginFailure::Rejected(response.error_message))
            }
            LoginProgress::Mechanisms => {
                let response = decode::<SaslHandshakeRequest<'_>>(body, HANDSHAKE_VERSION).unwrap_or_default();
                Some(LoginFailure::Mechanisms(response.mechanisms))
            }
            LoginProgress::MayExpectTls => Some(LoginFailure::MayExpectTls),
            LoginProgress::MayExpectSasl => Some(LoginFailure::MayExpectSasl),
        }
    }

    fn negotiate(&mut self, pipeline: &mut Pipeline<'_>) -> Result<(), Error> {
        const API: ApiKey = ApiKey::API_VERSIONS;
        if pipeline.in_flight().is_empty() {
            let encoded = pipeline.encode(&ApiVersionsRequest::default(), 0);
            pipeline.enqueue(API, 0, 0, &encoded)?;
        }
        let incoming = &mut pipeline.incoming;
        if incoming.body_len().is_none() {
            return Ok(());
        }
        while !self.versions.is_complete() {
            if incoming.left() < ROW_LEN {
                return Err(ProtocolError::Malformed(API).into());
            }
            let Some(row) = incoming.unread().first_chunk() else { return Ok(()) };
            self.versions.read_row(*row).map_err(|code| Error::Broker(API, code))?;
            incoming.window().consume(ROW_LEN);
        }
        if !incoming.skip() {
            return Ok(());
        }
        finish_step(pipeline)?;
        match &pipeline.config().sasl {
            Some(sasl) => self.send_handshake(pipeline, sasl)?,
            None => self.complete(pipeline, 0),
        }
        Ok(())
    }

    fn send_handshake(&mut self, pipeline: &mut Pipeline<'_>, sasl: &Sasl<'_>) -> Result<(), Error> {
        debug!("logging in with {}", sasl.mechanism());
        pipeline.enter(Phase::Handshaking);
        self.started_at = pipeline.timers.now();
        self.exchange.restart();
        let request = SaslHandshakeRequest { mechanism: sasl.mechanism().into(), ..Default::default() };
        let encoded = pipeline.encode(&request, HANDSHAKE_VERSION);
        pipeline.enqueue(ApiKey::SASL_HANDSHAKE, HANDSHAKE_VERSION, 0, &encoded).map(drop)
    }

    /// Reads the response to the handshake or to a SASL message, and sends the next message.
    fn authenticate(&mut self, pipeline: &mut Pipeline<'_>, sasl: &Sasl<'_>) -> Result<(), Error> {
        const API: ApiKey = ApiKey::SASL_AUTHENTICATE;
        let version = self.versions.choose(API, AUTHENTICATE_VERSIONS)?;
        if matches!(pipeline.incoming.body(), Ok(None)) {
            return Ok(());
        }
        // Both responses start with their error code, which counts even if its message is larger than the window.
        let code = pipeline.incoming.unread().first_chunk().filter(|_| pipeline.incoming.left() >= 2);
        let api = pipeline.in_flight().oldest().api;
        check(api, ErrorCode(i16::from_be_bytes(*code.ok_or(ProtocolError::Malformed(api))?)))?;

        // The mechanism writes its message in place, so a token needs no second buffer.
        let encoded = pipeline.encode(&SaslAuthenticateRequest::default(), version);
        let start = encoded.map_err(|error| encode_error(API, &error))?;
        let phase = pipeline.phase();
        let (buffer, incoming) = pipeline.buffer_and_incoming();
        let response = match (phase, incoming.body()?) {
            (Phase::Authenticating, Some(body)) => decode::<SaslAuthenticateRequest<'_>>(body, version)?,
            _ => Default::default(),
        };
        let mut message = Writer::new(buffer.get_mut(start..).unwrap_or_default());
        let step = sasl.respond(&mut self.exchange, response.auth_bytes, &mut message)?;
        let (end, lifetime_ms) = (start.saturating_add(message.len()), response.session_lifetime_ms);
        finish_step(pipeline)?;
        if step == Step::Done {
            self.complete(pipeline, lifetime_ms);
            return Ok(());
        }
        let request = pipeline.buffer().get_mut(..end).ok_or(Resource::RequestBuffer.needs(end))?;
        set_length_before(request, frame::PREFIX);
        set_length_before(request, start);
        pipeline.enter(Phase::Authenticating);
        pipeline.enqueue(API, version, 0, &Ok(end)).map(drop)
    }

    fn complete(&self, pipeline: &mut Pipeline<'_>, lifetime_ms: i64) {
        pipeline.enter(Phase::Ready);
        pipeline.timers.logged_in(self.started_at, lifetime_ms, pipeline.config());
    }
}

/// Drops a response that has arrived. Stray bytes after it fail the connection.
fn finish_step(pipeline: &mut Pipeline<'_>) -> Result<(), Error> {
    pipeline.finish(pipeline.in_flight().oldest_id());
    pipeline.error().map_or(Ok(()), Err)
}

fn check(api: ApiKey, code: ErrorCode) -> Result<(), Error> {
    Err(match (api, code) {
        (_, ErrorCode::NONE) => return Ok(()),
        (_, ErrorCode::SASL_AUTHENTICATION_FAILED) => AuthError::Rejected.into(),
        (_, ErrorCode::UNSUPPORTED_SASL_MECHANISM) => AuthError::Mechanism.into(),
        (ApiKey::SASL_HANDSHAKE, ErrorCode::ILLEGAL_SASL_STATE) => AuthError::NotEnabled.into(),
        _ => Error::Broker(api, code),
    })
}

/// Writes the length of `request[start..]` into the four bytes before it.
fn set_length_before(request: &mut [u8], start: usize) {
    let length = i32::try_from(request.len().saturating_sub(start)).unwrap_or(i32::MAX);
    copy(request.get_mut(start.wrapping_sub(4)..).unwrap_or_default(), &length.to_be_bytes());
}
