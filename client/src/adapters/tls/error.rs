//! The errors of TLS, which are all `io::Error`s.

use super::diagnosis::{Wording, explain};
use core::error::Error;
use core::fmt;
use std::boxed::Box;
use std::io::{self, ErrorKind};

const WORDING: Wording = Wording {
    program: "the client",
    peer: "the broker",
    peer_file_stem: "broker",
    to_trust: "name its CA, or the certificate itself if it is self-signed, in ssl.ca.location or `Tls::from_ca_file`",
    to_match_host: "use one of its names in the bootstrap list and in the broker's advertised.listeners",
    to_identify: Some("set ssl.certificate.location and ssl.key.location, or call `Tls::with_identity_files`"),
    to_disable_tls: Some("use the broker's TLS port, or connect without TLS"),
};

/// Creates an error that a client sees as [`NetworkError::Tls`](crate::NetworkError::Tls).
pub(in crate::adapters) fn tls_error(error: impl Into<Box<dyn Error + Send + Sync>>) -> io::Error {
    io::Error::new(ErrorKind::InvalidData, error)
}

/// Gives an error of a handshake a message with the cause and the remedy. Its kind stays, and it becomes the `source`.
pub(in crate::adapters) fn explain_handshake_error(error: io::Error) -> io::Error {
    io::Error::new(error.kind(), HandshakeError(error))
}

/// Whether an error comes from [`explain_handshake_error`].
pub(in crate::adapters) fn is_handshake_error(error: &io::Error) -> bool {
    error.get_ref().is_some_and(|inner| inner.is::<HandshakeError>())
}

#[derive(Debug)]
struct HandshakeError(io::Error);

impl fmt::Display for HandshakeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&explain(&self.0, &WORDING))
    }
}

impl Error for HandshakeError {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        Some(&self.0)
    }
}
