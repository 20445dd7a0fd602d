//! What is known about a connection that never came into use.

use crate::error::{AuthError, Error, NetworkError};
use core::fmt;
use kafka_view::{Array, Str};

/// The most mechanisms in a message.
const MAX_SHOWN: usize = 16;

/// The details of a failed login, or the likely cause of a connection that closed before its first request was answered.
///
/// It borrows the broker's response, which stays until the client connects that socket again. So ask for it right after
/// the call that returned the error.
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
    /// Whether it goes with an error of this kind.
    pub(crate) fn explains(&self, error: Error) -> bool {
        error
            == match self {
                LoginFailure::Rejected(_) => AuthError::Rejected.into(),
                LoginFailure::Mechanisms(_) => AuthError::Mechanism.into(),
                LoginFailure::MayExpectTls | LoginFailure::MayExpectSasl => NetworkError::Closed.into(),
            }
    }
}

impl fmt::Display for LoginFailure<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            LoginFailure::Rejected(Some(message)) => write!(f, "the broker says {message:?}"),
            LoginFailure::Rejected(None) => f.write_str("the broker gives no reason"),
            LoginFailure::Mechanisms(offered) => {
                f.write_str("the broker offers ")?;
                f.debug_list().entries(offered.iter().take(MAX_SHOWN)).finish()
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
    Silent,
    /// Only ApiVersions has been answered.
    Greeted,
    /// Another request has been answered, or the connection has failed for another reason.
    Unremarkable,
    Rejected,
    Mechanisms,
    MayExpectTls,
    MayExpectSasl,
}

impl LoginProgress {
    pub fn answered(&mut self) {
        *self = if *self == LoginProgress::Silent { LoginProgress::Greeted } else { LoginProgress::Unremarkable };
    }

    /// `lacks_login` says that a request was in flight, and the client has no SASL settings.
    pub fn failed(&mut self, error: Error, lacks_login: bool) {
        *self = match (error, *self) {
            (Error::Authentication(AuthError::Rejected), _) => LoginProgress::Rejected,
            (Error::Authentication(AuthError::Mechanism), _) => LoginProgress::Mechanisms,
            (Error::Network(NetworkError::Closed), LoginProgress::Silent) => LoginProgress::MayExpectTls,
            (Error::Network(NetworkError::Closed), LoginProgress::Greeted) if lacks_login => {
                LoginProgress::MayExpectSasl
            }
            _ => LoginProgress::Unremarkable,
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_early_close_gives_a_hint() {
        let closed = |answers, lacks_login| {
            let mut progress = LoginProgress::Silent;
            (0..answers).for_each(|_| progress.answered());
            progress.failed(NetworkError::Closed.into(), lacks_login);
            progress
        };
        assert_eq!([closed(0, false), closed(1, true)], [LoginProgress::MayExpectTls, LoginProgress::MayExpectSasl]);
        assert_eq!([closed(1, false), closed(2, true)], [LoginProgress::Unremarkable; 2]);
    }
}
