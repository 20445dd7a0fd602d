//! The requests that a connection sends by itself: ApiVersions, SaslHandshake and SaslAuthenticate.

use super::outgoing::encode_error;
use super::responses::decode;
use super::state::{Connection, Phase};
use super::versions::{ROW_LEN, Versions};
use crate::bytes::{Writer, copy};
use crate::error::{AuthError, Error, ProtocolError, Resource};
use crate::sasl::{Sasl, Step};
use crate::time::NEVER;
use kafka_view::messages::api_versions::ApiVersionsRequest;
use kafka_view::messages::sasl_authenticate::SaslAuthenticateRequest;
use kafka_view::messages::sasl_handshake::SaslHandshakeRequest;
use kafka_view::{ApiKey, ErrorCode, Str, frame};

/// From this version, SASL messages travel in Kafka requests.
const HANDSHAKE_VERSION: i16 = 1;

/// A broker disconnects a client that re-authenticates more often.
const MIN_SESSION_MS: u64 = 1000;

impl Connection<'_> {
    /// The broker's explanation of [`AuthError::Rejected`].
    #[must_use]
    pub fn rejection_message(&self) -> Option<Str<'_>> {
        let version = self.version(ApiKey::SASL_AUTHENTICATE, 0..=1).ok()?;
        decode::<SaslAuthenticateRequest<'_>>(self.failed_body(AuthError::Rejected)?, version).ok()?.error_message
    }

    /// The mechanisms that the broker listed with [`AuthError::Mechanism`].
    pub fn offered_mechanisms(&self) -> impl Iterator<Item = Str<'_>> {
        let body = self.failed_body(AuthError::Mechanism).unwrap_or_default();
        decode::<SaslHandshakeRequest<'_>>(body, HANDSHAKE_VERSION).unwrap_or_default().mechanisms.iter()
    }

    fn failed_body(&self, error: AuthError) -> Option<&[u8]> {
        self.incoming.body().ok()?.filter(|_| self.error() == Some(error.into()))
    }

    /// The uptime at which the login has to be renewed, if the broker limits its lifetime.
    #[must_use]
    pub fn reauthenticate_at(&self) -> Option<u64> {
        Some(self.reauthenticate_at).filter(|at| *at != NEVER)
    }

    /// Makes a new connection renew the login of a socket that a proxy has taken over. Call it before any I/O.
    ///
    /// It skips ApiVersions, which a broker refuses once the login has expired, and so is of no use for other requests.
    pub fn resume(&mut self) {
        if self.phase == Phase::Connecting && self.config.sasl.is_some() {
            self.versions = Versions::for_reauthentication();
        }
    }

    /// Continues the login, and checks the timers.
    #[inline(never)]
    pub(crate) fn update(&mut self, now: u64) {
        self.now = now;
        self.find_response();
        if let Err(error) = self.log_in() {
            self.fail(error);
        }
        self.check_timers();
    }

    fn log_in(&mut self) -> Result<(), Error> {
        match (self.phase, &self.config.sasl) {
            (Phase::Negotiating, Some(sasl)) if self.in_flight() == 0 && self.versions.is_complete() => {
                self.send_handshake(sasl)
            }
            (Phase::Negotiating, _) => self.negotiate(),
            (Phase::Handshaking | Phase::Authenticating, Some(sasl)) => self.authenticate(sasl),
            (_, Some(sasl)) if self.is_idle() && (self.reauthenticate_at..self.idle_at).contains(&self.now) => {
                self.send_handshake(sasl)
            }
            _ => Ok(()),
        }
    }

    #[inline(never)]
    fn negotiate(&mut self) -> Result<(), Error> {
        const API: ApiKey = ApiKey::API_VERSIONS;
        if self.in_flight() == 0 {
            let encoded = self.encode(&ApiVersionsRequest::default(), 0);
            self.enqueue(API, 0, 0, &encoded)?;
        }
        if self.incoming.body_len.is_none() {
            return Ok(());
        }
        while !self.versions.is_complete() {
            if self.incoming.left() < ROW_LEN {
                return Err(ProtocolError::Malformed(API).into());
            }
            let Some(row) = self.incoming.window.unread().first_chunk() else { return Ok(()) };
            self.versions.read_row(*row).map_err(|code| Error::Broker(API, code))?;
            self.incoming.window.consume(ROW_LEN);
        }
        if !self.incoming.skip() {
            return Ok(());
        }
        self.finish_step()?;
        match &self.config.sasl {
            Some(sasl) => self.send_handshake(sasl)?,
            None => self.become_ready(0),
        }
        Ok(())
    }

    /// Drops a response that has arrived. Stray bytes after it fail the connection.
    fn finish_step(&mut self) -> Result<(), Error> {
        self.finish_response();
        self.error().map_or(Ok(()), Err)
    }

    fn send_handshake(&mut self, sasl: &Sasl<'_>) -> Result<(), Error> {
        (self.phase, self.login_started_at) = (Phase::Handshaking, self.now);
        self.exchange.restart();
        let request = SaslHandshakeRequest { mechanism: sasl.mechanism().into(), ..Default::default() };
        let encoded = self.encode(&request, HANDSHAKE_VERSION);
        self.enqueue(ApiKey::SASL_HANDSHAKE, HANDSHAKE_VERSION, 0, &encoded).map(|_| ())
    }

    /// Reads the response to the handshake or to a SASL message, and sends the next message.
    #[inline(never)]
    fn authenticate(&mut self, sasl: &Sasl<'_>) -> Result<(), Error> {
        const API: ApiKey = ApiKey::SASL_AUTHENTICATE;
        let version = self.version(API, 0..=1)?;
        let body = self.incoming.body();
        if matches!(body, Ok(None)) {
            return Ok(());
        }
        // Both responses start with their error code, which counts even if its message is larger than the window.
        let code = self.incoming.window.unread().first_chunk().filter(|_| self.incoming.left() >= 2);
        let api = self.oldest().api;
        check(api, ErrorCode(i16::from_be_bytes(*code.ok_or(ProtocolError::Malformed(api))?)))?;

        // The message is the request's last field. The mechanism writes it in place, so a token needs no second buffer.
        let encoded = self.encode(&SaslAuthenticateRequest::default(), version);
        let start = encoded.map_err(|error| encode_error(API, &error))?;
        let response = match (self.phase, self.incoming.body()?) {
            (Phase::Authenticating, Some(body)) => decode::<SaslAuthenticateRequest<'_>>(body, version)?,
            _ => Default::default(),
        };
        let mut message = Writer::new(self.outgoing.buffer.get_mut(start..).unwrap_or_default());
        let step = sasl.respond(&mut self.exchange, response.auth_bytes, &mut message)?;
        let (end, lifetime_ms) = (start.saturating_add(message.len()), response.session_lifetime_ms);
        self.finish_step()?;
        if step == Step::Done {
            self.become_ready(lifetime_ms);
            return Ok(());
        }
        let request = self.outgoing.buffer.get_mut(..end).ok_or(Resource::RequestBuffer.needs(end))?;
        set_length_before(request, frame::PREFIX);
        set_length_before(request, start);
        self.phase = Phase::Authenticating;
        self.enqueue(API, version, 0, &Ok(end)).map(|_| ())
    }

    fn become_ready(&mut self, lifetime_ms: i64) {
        self.phase = Phase::Ready;
        // A re-authentication does not count as use.
        if self.reauthenticate_at == NEVER {
            self.idle_at = self.now + u64::from(self.config.max_idle_ms);
        }
        self.reauthenticate_at = match u64::try_from(lifetime_ms) {
            Ok(lifetime @ 1..) => (self.login_started_at + lifetime - lifetime / 4).max(self.now + MIN_SESSION_MS),
            _ => NEVER,
        };
    }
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
