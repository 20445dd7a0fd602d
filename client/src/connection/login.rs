//! The requests that a connection sends by itself: ApiVersions, SaslHandshake and SaslAuthenticate.
//!
//! The pipeline's [`ConnectionPhase`] says which of them is in flight. A re-authentication (KIP-368) repeats the two SASL
//! requests.

use super::login_failure::{LoginFailure, LoginProgress};
use super::outgoing::encode_error;
use super::pipeline::{ConnectionPhase, RequestPipeline, decode_response};
use super::versions::{API_VERSIONS_ROW_LEN, NodeApiVersions};
use crate::bytes::{CountingWriter, copy};
use crate::error::{AuthError, Error, ProtocolError, Resource};
use crate::sasl::{Sasl, SaslExchange, SaslProgress};
use core::ops::RangeInclusive;
use kafka_view::messages::api_versions::ApiVersionsRequest;
use kafka_view::messages::sasl_authenticate::SaslAuthenticateRequest;
use kafka_view::messages::sasl_handshake::SaslHandshakeRequest;
use kafka_view::{ApiKey, ErrorCode, Str, frame};

/// The version of SaslHandshake from which SASL messages are wrapped in SaslAuthenticate requests.
const HANDSHAKE_VERSION: i16 = 1;

/// In these versions, the SASL message is the request's last field, with a length of four bytes.
const AUTHENTICATE_VERSIONS: RangeInclusive<i16> = 0..=1;

/// Negotiates versions and authenticates.
pub(super) struct Login {
    /// When the latest SaslHandshake was sent. The login's lifetime counts from then.
    started_at: u64,
    exchange: SaslExchange,
    versions: NodeApiVersions,
}

impl Login {
    pub const fn new() -> Self {
        Login { started_at: 0, exchange: SaslExchange::new([0; 16]), versions: NodeApiVersions::UNKNOWN }
    }

    /// Sets the secret from which SCRAM derives its nonces.
    pub fn set_nonce_seed(&mut self, seed: [u8; 16]) {
        self.exchange = SaslExchange::new(seed);
    }

    pub fn versions(&self) -> &NodeApiVersions {
        &self.versions
    }

    /// Makes the next login start with ApiVersions.
    pub fn restart(&mut self) {
        self.versions = NodeApiVersions::UNKNOWN;
    }

    /// Makes the next login start with the handshake.
    pub fn skip_api_versions(&mut self) {
        self.versions = NodeApiVersions::for_reauthentication();
    }

    /// Reads the latest response of a login, and sends the next request. It also starts a re-authentication.
    pub fn advance(&mut self, pipeline: &mut RequestPipeline<'_>) -> Result<(), Error> {
        match (pipeline.phase(), &pipeline.config().sasl) {
            // A connection that knows the versions skips ApiVersions.
            (ConnectionPhase::Negotiating, _) if pipeline.in_flight().is_empty() && self.versions.is_complete() => {
                self.start_sasl_or_finish(pipeline)
            }
            (ConnectionPhase::Negotiating, _) => self.negotiate_versions(pipeline),
            (ConnectionPhase::Handshaking | ConnectionPhase::Authenticating, Some(sasl)) => {
                self.authenticate(pipeline, sasl)
            }
            (_, Some(sasl)) if pipeline.is_idle() && pipeline.timers.should_reauthenticate() => {
                self.send_handshake(pipeline, sasl)
            }
            _ => Ok(()),
        }
    }

    /// Explains a failed login. The response that has failed the connection is still in the window.
    pub fn failure<'a>(&self, pipeline: &'a RequestPipeline<'_>) -> Option<LoginFailure<'a>> {
        let body = pipeline.incoming.body().ok().flatten().unwrap_or_default();
        match pipeline.login_progress() {
            LoginProgress::NoResponse
            | LoginProgress::NoResponseAfterSkip
            | LoginProgress::ApiVersionsAnswered
            | LoginProgress::NothingToExplain => None,
            LoginProgress::Rejected => Some(LoginFailure::Rejected(sasl_error_message(body))),
            LoginProgress::UnsupportedMechanism => {
                let response = decode_response::<SaslHandshakeRequest<'_>>(body, HANDSHAKE_VERSION).unwrap_or_default();
                Some(LoginFailure::Mechanisms(response.mechanisms))
            }
            LoginProgress::MayExpectTls => Some(LoginFailure::MayExpectTls),
            LoginProgress::MayExpectSasl => Some(LoginFailure::MayExpectSasl),
        }
    }

    /// Sends ApiVersions, and reads its response as it arrives. Then starts SASL, or completes the login.
    fn negotiate_versions(&mut self, pipeline: &mut RequestPipeline<'_>) -> Result<(), Error> {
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
            if incoming.unread_response_len() < API_VERSIONS_ROW_LEN {
                return Err(ProtocolError::Malformed(API).into());
            }
            let Some(row) = incoming.unread().first_chunk() else { return Ok(()) };
            self.versions.read_row(*row).map_err(|code| Error::Broker(API, code))?;
            incoming.window().consume(API_VERSIONS_ROW_LEN);
        }
        let is_skipped = incoming.skip_body();
        if !is_skipped {
            return Ok(());
        }
        finish_request(pipeline)?;
        self.start_sasl_or_finish(pipeline)
    }

    fn start_sasl_or_finish(&mut self, pipeline: &mut RequestPipeline<'_>) -> Result<(), Error> {
        match &pipeline.config().sasl {
            Some(sasl) => self.send_handshake(pipeline, sasl)?,
            None => self.mark_connection_ready(pipeline, 0),
        }
        Ok(())
    }

    fn send_handshake(&mut self, pipeline: &mut RequestPipeline<'_>, sasl: &Sasl<'_>) -> Result<(), Error> {
        debug!("logging in with {}", sasl.mechanism());
        pipeline.set_phase(ConnectionPhase::Handshaking);
        self.started_at = pipeline.timers.now();
        self.exchange.start_login();
        let request = SaslHandshakeRequest { mechanism: sasl.mechanism().into(), ..Default::default() };
        let encoded = pipeline.encode(&request, HANDSHAKE_VERSION);
        pipeline.enqueue(ApiKey::SASL_HANDSHAKE, HANDSHAKE_VERSION, 0, &encoded).map(drop)
    }

    /// Reads the response to the handshake or to a SASL message, and sends the next message.
    fn authenticate(&mut self, pipeline: &mut RequestPipeline<'_>, sasl: &Sasl<'_>) -> Result<(), Error> {
        const API: ApiKey = ApiKey::SASL_AUTHENTICATE;
        let version = self.versions.highest_common_version(API, AUTHENTICATE_VERSIONS)?;
        if matches!(pipeline.incoming.body(), Ok(None)) {
            return Ok(());
        }
        check_sasl_error_code(pipeline)?;

        // The mechanism writes its message in place, so a token needs no second buffer.
        let encoded = pipeline.encode(&SaslAuthenticateRequest::default(), version);
        let message_start = encoded.map_err(|error| encode_error(API, &error))?;
        let phase = pipeline.phase();
        let (buffer, incoming) = pipeline.buffer_and_incoming();
        let response = match (phase, incoming.body()?) {
            (ConnectionPhase::Authenticating, Some(body)) => {
                decode_response::<SaslAuthenticateRequest<'_>>(body, version)?
            }
            // The handshake's response has no SASL message.
            _ => Default::default(),
        };
        let mut message = CountingWriter::new(buffer.get_mut(message_start..).unwrap_or_default());
        let progress = sasl.respond(&mut self.exchange, response.auth_bytes, &mut message)?;
        let request_len = message_start.saturating_add(message.len());
        let lifetime_ms = response.session_lifetime_ms;
        finish_request(pipeline)?;
        if progress == SaslProgress::Done {
            self.mark_connection_ready(pipeline, lifetime_ms);
            return Ok(());
        }
        let request = pipeline
            .request_buffer()
            .get_mut(..request_len)
            .ok_or(Resource::RequestBuffer.too_small_error(request_len))?;
        write_length_prefix(request, frame::PREFIX);
        write_length_prefix(request, message_start);
        pipeline.set_phase(ConnectionPhase::Authenticating);
        pipeline.enqueue(API, version, 0, &Ok(request_len)).map(drop)
    }

    /// Makes the connection ready. A `lifetime_ms` of 0 means that the login does not expire.
    fn mark_connection_ready(&self, pipeline: &mut RequestPipeline<'_>, lifetime_ms: i64) {
        pipeline.set_phase(ConnectionPhase::Ready);
        pipeline.timers.on_logged_in(self.started_at, lifetime_ms, pipeline.config());
    }
}

/// Drops the response that has arrived. Stray bytes after the response fail the connection.
fn finish_request(pipeline: &mut RequestPipeline<'_>) -> Result<(), Error> {
    pipeline.finish(pipeline.in_flight().oldest_id());
    pipeline.error().map_or(Ok(()), Err)
}

/// Checks the error code of a SaslHandshake or SaslAuthenticate response.
///
/// Both responses start with the code, so it can be read even if the error message is larger than the window.
fn check_sasl_error_code(pipeline: &RequestPipeline<'_>) -> Result<(), Error> {
    let api = pipeline.in_flight().oldest().api;
    let code = match pipeline.incoming.unread().first_chunk() {
        Some(bytes) if pipeline.incoming.unread_response_len() >= 2 => ErrorCode(i16::from_be_bytes(*bytes)),
        _ => return Err(ProtocolError::Malformed(api).into()),
    };
    match code {
        ErrorCode::NONE => Ok(()),
        ErrorCode::SASL_AUTHENTICATION_FAILED => Err(AuthError::Rejected.into()),
        ErrorCode::UNSUPPORTED_SASL_MECHANISM => Err(AuthError::Mechanism.into()),
        ErrorCode::ILLEGAL_SASL_STATE if api == ApiKey::SASL_HANDSHAKE => Err(AuthError::NotEnabled.into()),
        _ => Err(Error::Broker(api, code)),
    }
}

/// The error message of a SaslAuthenticate response, which follows the error code. The later fields are not read, because Azure
/// Event Hubs sends null for `auth_bytes`, which is not nullable.
fn sasl_error_message(body: &[u8]) -> Option<Str<'_>> {
    let (len, rest) = body.get(size_of::<i16>()..)?.split_first_chunk()?;
    let len = usize::try_from(i16::from_be_bytes(*len)).ok()?;
    rest.get(..len).map(Str::from)
}

/// Writes the length of `request[start..]` into the four bytes before `start`.
fn write_length_prefix(request: &mut [u8], start: usize) {
    let length = i32::try_from(request.len().saturating_sub(start)).unwrap_or(i32::MAX);
    copy(request.get_mut(start.wrapping_sub(4)..).unwrap_or_default(), &length.to_be_bytes());
}
