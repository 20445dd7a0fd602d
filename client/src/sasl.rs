//! SASL mechanisms. Each is called through a function pointer, so a program links only the mechanisms that it uses.

mod exchange;
mod oauth;
mod plain;
#[cfg(feature = "scram")]
mod scram;
#[cfg(test)]
mod tests;

use crate::bytes::CountingWriter;
use crate::error::AuthError;
#[cfg(feature = "std")]
use alloc::{boxed::Box, string::String};
use core::fmt;
pub use exchange::TokenSource;
use exchange::{SaslCredentials, SaslRespondFn};
pub(crate) use exchange::{SaslExchange, SaslProgress};

/// A SASL mechanism with its credentials. `Debug` and `defmt` show only the mechanism.
#[derive(Clone, Copy)]
pub struct Sasl<'a> {
    mechanism: &'static str,
    respond: SaslRespondFn,
    credentials: SaslCredentials<'a>,
}

impl<'a> Sasl<'a> {
    /// PLAIN (RFC 4616). It sends the password in clear text, so use it over TLS.
    #[must_use]
    pub const fn plain(user: &'a str, password: &'a str) -> Self {
        Self::with_password("PLAIN", plain::respond, user, password)
    }

    /// SCRAM-SHA-256 (RFC 7677). Like Kafka, it does not normalize the password with SASLprep.
    #[cfg(feature = "scram")]
    #[must_use]
    pub const fn scram_sha_256(user: &'a str, password: &'a str) -> Self {
        Self::with_password("SCRAM-SHA-256", scram::SHA_256, user, password)
    }

    /// SCRAM-SHA-512. Like Kafka, it does not normalize the password with SASLprep.
    #[cfg(feature = "scram")]
    #[must_use]
    pub const fn scram_sha_512(user: &'a str, password: &'a str) -> Self {
        Self::with_password("SCRAM-SHA-512", scram::SHA_512, user, password)
    }

    /// OAUTHBEARER (RFC 7628). It gets the current token from `token` at each login and re-authentication. Use it over TLS.
    #[must_use]
    pub const fn oauth_bearer(token: &'a dyn TokenSource) -> Self {
        let credentials = SaslCredentials { user: "", password: "", token: Some(token) };
        Sasl { mechanism: "OAUTHBEARER", respond: oauth::respond, credentials }
    }

    const fn with_password(mechanism: &'static str, respond: SaslRespondFn, user: &'a str, password: &'a str) -> Self {
        Sasl { mechanism, respond, credentials: SaslCredentials { user, password, token: None } }
    }

    /// The mechanism's name, such as `PLAIN`.
    #[must_use]
    pub const fn mechanism(&self) -> &'static str {
        self.mechanism
    }

    /// Whether an eavesdropper on a link without TLS can read the password or the token.
    #[cfg(feature = "std")]
    pub(crate) fn reveals_secret(&self) -> bool {
        !self.mechanism.starts_with("SCRAM-")
    }

    /// Writes the answer to the broker's challenge, or reports that the login is done. For the first message, `challenge` is
    /// empty.
    pub(crate) fn respond(
        &self,
        exchange: &mut SaslExchange,
        challenge: &[u8],
        out: &mut CountingWriter<'_>,
    ) -> Result<SaslProgress, AuthError> {
        let progress = (self.respond)(&self.credentials, exchange, challenge, out);
        exchange.messages_sent = exchange.messages_sent.saturating_add(1);
        progress
    }
}

/// A [`Sasl`] that owns its credentials.
#[cfg(feature = "std")]
pub(crate) struct OwnedSasl {
    mechanism: &'static str,
    respond: SaslRespondFn,
    user: String,
    password: String,
    token: Option<Box<dyn TokenSource + Send>>,
}

#[cfg(feature = "std")]
impl OwnedSasl {
    /// Copies the credentials. Returns `None` if the token source cannot be cloned.
    pub fn new(sasl: &Sasl<'_>) -> Option<Self> {
        let Sasl { mechanism, respond, credentials } = *sasl;
        let token = match credentials.token {
            Some(source) => Some(source.clone_boxed()?),
            None => None,
        };
        Some(OwnedSasl {
            mechanism,
            respond,
            user: credentials.user.into(),
            password: credentials.password.into(),
            token,
        })
    }

    pub fn as_sasl(&self) -> Sasl<'_> {
        let token = self.token.as_deref().map(|source| source as &dyn TokenSource);
        let credentials = SaslCredentials { user: &self.user, password: &self.password, token };
        Sasl { mechanism: self.mechanism, respond: self.respond, credentials }
    }
}

impl fmt::Debug for Sasl<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Sasl({})", self.mechanism)
    }
}

#[cfg(feature = "defmt")]
impl defmt::Format for Sasl<'_> {
    fn format(&self, f: defmt::Formatter<'_>) {
        defmt::write!(f, "Sasl({=str})", self.mechanism);
    }
}
