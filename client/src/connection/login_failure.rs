//! Explains why a connection never came into use.
//!
//! A listener that expects TLS or SASL just closes the connection, so the hint comes from how far the connection got.

use crate::error::{AuthError, Error, NetworkError};
use core::fmt;
use kafka_view::{Array, Str};

/// The most mechanisms that an error message lists.
const MAX_DISPLAYED_MECHANISMS: usize = 16;

/// The details of a failed login, or the likely cause of a connection that closed before its first request was answered.
///
/// This value borrows the broker's response, which is kept only until the client connects that socket again. So ask for the
/// details right after the call that returned the error.
#[derive(Clone, Copy, Debug, PartialEq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum LoginFailure<'a> {
    /// The broker's explanation of [`AuthError::Rejected`], if it gave one that fits into the window.
    Rejected(Option<Str<'a>>),
    /// The mechanisms that the broker listed with [`AuthError::Mechanism`].
    Mechanisms(Array<'a, Str<'a>>),
    /// The peer closed the connection without answering ApiVersions, as it may if only one side uses TLS.
    MayExpectTls,
    /// The broker answered ApiVersions, and closed the connection at the next request, as a SASL listener does.
    MayExpectSasl,
}

impl LoginFailure<'_> {
    /// Whether this failure is the explanation of `error`.
    pub(crate) fn explains(&self, error: Error) -> bool {
        let explained: Error = match self {
            LoginFailure::Rejected(_) => AuthError::Rejected.into(),
            LoginFailure::Mechanisms(_) => AuthError::Mechanism.into(),
            LoginFailure::MayExpectTls | LoginFailure::MayExpectSasl => NetworkError::Closed.into(),
        };
        error == explained
    }
}

impl fmt::Display for LoginFailure<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            LoginFailure::Rejected(Some(message)) => write!(f, "the broker says {message:?}"),
            LoginFailure::Rejected(None) => f.write_str("the broker gives no reason"),
            LoginFailure::Mechanisms(offered) => {
                f.write_str("the broker offers ")?;
                f.debug_list().entries(offered.iter().take(MAX_DISPLAYED_MECHANISMS)).finish()
            }
            LoginFailure::MayExpectTls => {
                f.write_str("the peer closed the connection without answering, so it may expect TLS, or refuse it")
            }
            LoginFailure::MayExpectSasl => {
                f.write_str("the broker closed the connection after ApiVersions, so it may expect SASL")
            }
        }
    }
}

/// How far a connection has come, and which [`LoginFailure`] has ended it.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum LoginProgress {
    /// Nothing has been answered.
    NoResponse,
    /// Nothing has been answered, and ApiVersions is skipped. The same settings have worked before, so a close gives no hint.
    NoResponseAfterSkip,
    /// Only ApiVersions has been answered.
    ApiVersionsAnswered,
    /// Another request has been answered, or the connection has failed for another reason.
    NothingToExplain,
    Rejected,
    UnsupportedMechanism,
    MayExpectTls,
    MayExpectSasl,
}

impl LoginProgress {
    pub fn on_response(&mut self) {
        *self = if *self == LoginProgress::NoResponse {
            LoginProgress::ApiVersionsAnswered
        } else {
            LoginProgress::NothingToExplain
        };
    }

    /// Chooses the explanation of `error`. `is_request_without_sasl` says that a request was in flight, and
    /// the client has no SASL settings.
    pub fn on_failure(&mut self, error: Error, is_request_without_sasl: bool) {
        *self = match (error, *self) {
            (Error::Authentication(AuthError::Rejected), _) => LoginProgress::Rejected,
            (Error::Authentication(AuthError::Mechanism), _) => LoginProgress::UnsupportedMechanism,
            (Error::Network(NetworkError::Closed), LoginProgress::NoResponse) => LoginProgress::MayExpectTls,
            (Error::Network(NetworkError::Closed), LoginProgress::ApiVersionsAnswered) if is_request_without_sasl => {
                LoginProgress::MayExpectSasl
            }
            _ => LoginProgress::NothingToExplain,
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const WITH_SASL: bool = false;
    const WITHOUT_SASL: bool = true;

    #[test]
    fn only_an_early_close_gives_a_hint() {
        let closed = |answers, is_request_without_sasl| {
            let mut progress = LoginProgress::NoResponse;
            for _ in 0..answers {
                progress.on_response();
            }
            progress.on_failure(NetworkError::Closed.into(), is_request_without_sasl);
            progress
        };
        assert_eq!(
            [closed(0, WITH_SASL), closed(1, WITHOUT_SASL)],
            [LoginProgress::MayExpectTls, LoginProgress::MayExpectSasl]
        );
        assert_eq!([closed(1, WITH_SASL), closed(2, WITHOUT_SASL)], [LoginProgress::NothingToExplain; 2]);
    }
}
