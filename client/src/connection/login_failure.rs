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
    /// The peer closed the connection without answering ApiVersions, as a TLS listener may.
    MayExpectTls,
    /// The broker answered ApiVersions, and closed the connection at the next request, as a SASL listener does.
    MayExpectSasl,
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
            LoginFailure::MayExpectTls => f.write_str("the peer answered nothing, so it may expect TLS"),
            LoginFailure::MayExpectSasl => f.write_str("the broker answered only ApiVersions, so it may expect SASL"),
        }
    }
}

/// How far a connection has come, and which [`LoginFailure`] has ended it.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum History {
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

impl History {
    pub fn answered(&mut self) {
        *self = if *self == History::Silent { History::Greeted } else { History::Unremarkable };
    }

    pub fn failed(&mut self, error: Error, uses_sasl: bool) {
        *self = match (error, *self) {
            (Error::Authentication(AuthError::Rejected), _) => History::Rejected,
            (Error::Authentication(AuthError::Mechanism), _) => History::Mechanisms,
            (Error::Network(NetworkError::Closed), History::Silent) => History::MayExpectTls,
            (Error::Network(NetworkError::Closed), History::Greeted) if !uses_sasl => History::MayExpectSasl,
            _ => History::Unremarkable,
        };
    }
}
