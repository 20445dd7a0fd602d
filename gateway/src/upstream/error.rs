//! Why the cluster cannot be used.

use crate::config::{self, Address, PLAINTEXT_REMEDY};
use crate::transport::tls;
use std::io;
use std::sync::Arc;

/// Why the cluster cannot be reached. One failed attempt answers many clients, so it can be cloned.
#[derive(Clone, Debug, thiserror::Error)]
pub enum Error {
    #[error("{0}: {1}")]
    Broker(Address, Arc<Cause>),
    #[error("no broker has answered in time")]
    Silent,
}

/// What went wrong with one broker.
#[derive(Debug, thiserror::Error)]
pub enum Cause {
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error("no answer in {0} s")]
    TimedOut(u64),
    #[error("this is the gateway itself: correct upstream.bootstrap, or advertised.listeners of the broker")]
    Loop,
    #[error("its host is no valid name for TLS: set upstream.tls.server_name")]
    ServerName,
    #[error("{}", tls::explain(.0, tls::Peer::Cluster))]
    Tls(io::Error),
    #[error("it speaks TLS on this port: add [upstream.tls]")]
    ExpectsTls,
    #[error("the secret of upstream.login would travel there unencrypted: {PLAINTEXT_REMEDY}")]
    PlaintextSecret,
    #[error("it does not speak Kafka on this port")]
    NotKafka,
    #[error("it closed the connection without an answer")]
    Closed,
    #[error("it closed the connection without an answer; if it expects TLS, add [upstream.tls]")]
    ClosedPlaintext,
    #[error("the cluster does not offer {wanted}, but {}", offered.join(", "))]
    Mechanism { wanted: &'static str, offered: Vec<String> },
    #[error("the cluster refuses the login of {user}: {message}")]
    PasswordRejected { user: String, message: String },
    #[error("the cluster refuses the token in upstream.login.token_file: {message}")]
    TokenRejected { message: String },
    #[error("the login was interrupted")]
    Interrupted,
    #[error(transparent)]
    Client(#[from] kafka_view_client::Error),
}

impl Error {
    /// Whether trying again is unlikely to help before a setting, a secret or a certificate changes.
    pub fn needs_operator(&self) -> bool {
        matches!(self, Error::Broker(_, cause) if cause.needs_operator())
    }
}

impl Cause {
    pub fn needs_operator(&self) -> bool {
        match self {
            Cause::Loop | Cause::ServerName | Cause::ExpectsTls | Cause::Mechanism { .. } => true,
            Cause::PasswordRejected { .. } | Cause::TokenRejected { .. } | Cause::PlaintextSecret => true,
            // Other kinds come from a link that breaks during the handshake.
            Cause::Tls(error) => matches!(error.kind(), io::ErrorKind::InvalidData | io::ErrorKind::Other),
            Cause::Client(error) => !error.is_retriable(),
            Cause::Io(_) | Cause::TimedOut(_) | Cause::NotKafka | Cause::Interrupted => false,
            Cause::Closed | Cause::ClosedPlaintext => false,
        }
    }

    pub fn is_timeout(&self) -> bool {
        matches!(self, Cause::TimedOut(_) | Cause::Client(kafka_view_client::Error::TimedOut))
    }

    pub fn at(self, address: &Address) -> Error {
        Error::Broker(address.clone(), Arc::new(self))
    }
}

/// Why the gateway cannot use the cluster until a setting, a secret or a certificate changes.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub enum Misconfiguration {
    /// The message of an [`Error`] that needs an operator.
    #[error("{0}")]
    Connection(String),
    #[error("the cluster hangs up after ApiVersions, as it does if it needs a login: add [upstream.login]")]
    MissingLogin,
}

impl Misconfiguration {
    pub(super) fn of(error: &Error) -> Option<Self> {
        error.needs_operator().then(|| Misconfiguration::Connection(error.to_string()))
    }
}

/// Why a file or secret of `[upstream]` cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum SetupError {
    #[error(transparent)]
    Secret(#[from] config::SecretError),
    #[error(transparent)]
    Tls(#[from] tls::Error),
}
