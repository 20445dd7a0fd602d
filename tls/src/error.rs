//! The crate's errors, and the causes that the client gets for those of embedded-tls.

use crate::buffer::MIN_BUFFER_LEN;
use core::fmt;
use embedded_io_async::ErrorKind;
use embedded_tls::TlsError;
use embedded_tls::alert::AlertDescription;
use kafka_view_client::NetworkError;

/// Why a connector or a client certificate cannot be created.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ConfigError {
    /// The list of root CAs is empty.
    NoRoots,
    /// The root CA at this index is not one certificate in DER.
    InvalidRoot(usize),
    /// A certificate or key is in PEM.
    Pem,
    /// A buffer is shorter than [`MIN_BUFFER_LEN`].
    BufferTooSmall,
    /// The random number generator returns the same bytes again.
    NotRandom,
    /// The client's key is not an unencrypted P-256 key in PKCS #8 or SEC 1.
    InvalidClientKey,
    /// The client's certificate does not contain the public key of the client's key.
    ClientKeyMismatch,
    /// The client's certificate is longer than [`ClientCertificate::MAX_LEN`](crate::ClientCertificate::MAX_LEN).
    ClientCertificateTooLong,
}

impl fmt::Display for ConfigError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ConfigError::NoRoots => f.write_str("TLS needs at least one root CA"),
            ConfigError::InvalidRoot(index) => write!(f, "root CA {index} is not one certificate in DER"),
            ConfigError::Pem => f.write_str("a certificate or key is in PEM; convert it with openssl's -outform der"),
            ConfigError::BufferTooSmall => write!(f, "a TLS buffer needs at least {MIN_BUFFER_LEN} bytes"),
            ConfigError::NotRandom => f.write_str("the random number generator repeats itself"),
            ConfigError::InvalidClientKey => f.write_str("the client's key is not an unencrypted P-256 key in DER"),
            ConfigError::ClientKeyMismatch => f.write_str("the client's certificate is for another key"),
            ConfigError::ClientCertificateTooLong => f.write_str("the client's certificate is too long"),
        }
    }
}

impl core::error::Error for ConfigError {}

/// Why the transport has failed. embedded-tls passes on only the `kind`, so each variant has its own.
#[derive(Clone, Copy, Debug)]
pub(crate) enum TransportError {
    Closed,
    TimedOut,
    /// The peer has sent something other than a TLS record of the expected type.
    InvalidRecord,
    /// The handshake does not fit into the receive buffer.
    BufferTooSmall,
    /// embedded-tls does not read records in the way that the transport relies on.
    UnexpectedRead,
}

impl From<NetworkError> for TransportError {
    fn from(error: NetworkError) -> Self {
        if error == NetworkError::TimedOut { TransportError::TimedOut } else { TransportError::Closed }
    }
}

impl fmt::Display for TransportError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}

impl core::error::Error for TransportError {}

impl embedded_io_async::Error for TransportError {
    fn kind(&self) -> ErrorKind {
        match self {
            TransportError::Closed => ErrorKind::ConnectionReset,
            TransportError::TimedOut => ErrorKind::TimedOut,
            TransportError::InvalidRecord => ErrorKind::InvalidData,
            TransportError::BufferTooSmall => ErrorKind::OutOfMemory,
            TransportError::UnexpectedRead => ErrorKind::Unsupported,
        }
    }
}

/// Whether the server may still refuse the client's certificate, or the lack of one.
#[derive(Clone, Copy)]
pub(crate) enum ClientAuth {
    /// The server has asked for a certificate, and has sent neither a session ticket nor data since.
    AwaitingVerdict,
    /// The server has not asked, or it has accepted the answer.
    Settled,
}

impl ClientAuth {
    /// Refines the cause of a lost connection. A server that refuses a certificate closes the connection at once, so a slow
    /// device often fails to write before it gets to read the alert.
    pub fn explain(self, cause: NetworkError) -> NetworkError {
        match (self, cause) {
            (ClientAuth::AwaitingVerdict, NetworkError::Closed | NetworkError::TlsInterrupted) => {
                NetworkError::TlsClientAuthInterrupted
            }
            _ => cause,
        }
    }
}

/// The cause of a failed handshake, unless the verifier knows a better one.
pub(crate) fn handshake_cause(error: TlsError) -> NetworkError {
    match error {
        TlsError::Io(ErrorKind::ConnectionReset) => NetworkError::TlsInterrupted,
        TlsError::Io(ErrorKind::TimedOut) => NetworkError::TimedOut,
        TlsError::InsufficientSpace | TlsError::Io(ErrorKind::OutOfMemory) => NetworkError::TlsBufferTooSmall,
        TlsError::HandshakeAborted(_, description) => match description {
            AlertDescription::ProtocolVersion => NetworkError::TlsVersion,
            AlertDescription::HandshakeFailure | AlertDescription::InsufficientSecurity => NetworkError::TlsAlgorithm,
            AlertDescription::UnrecognizedName => NetworkError::TlsWrongName,
            AlertDescription::CloseNotify | AlertDescription::UserCanceled | AlertDescription::InternalError => {
                NetworkError::TlsInterrupted
            }
            _ => NetworkError::Tls,
        },
        // Java looks for a certificate that suits the client only after its ServerHello, so its refusal is encrypted. The cipher and
        // the transport let no other record cause this error.
        TlsError::InvalidRecord => NetworkError::TlsAlgorithm,
        // A record was damaged on its way, or the server has given up for another reason. Another attempt may succeed.
        TlsError::CryptoError => NetworkError::TlsInterrupted,
        _ => NetworkError::Tls,
    }
}

/// The cause of an error after the handshake. A new connection repairs most of them, such as a damaged record.
pub(crate) fn stream_cause(error: TlsError) -> NetworkError {
    match error {
        TlsError::InsufficientSpace => NetworkError::TlsBufferTooSmall,
        TlsError::Io(ErrorKind::TimedOut) => NetworkError::TimedOut,
        TlsError::Io(ErrorKind::Unsupported) => NetworkError::Tls,
        _ => NetworkError::Closed,
    }
}

/// The cause of an alert after the handshake. In TLS 1.3, the client's handshake ends before the server judges its certificate.
pub(crate) fn alert_cause(alert: &[u8]) -> NetworkError {
    use AlertDescription::{
        AccessDenied, BadCertificate, CertificateExpired, CertificateRequired, CertificateRevoked, CertificateUnknown,
        UnknownCa, UnsupportedCertificate,
    };
    match alert.get(1).and_then(|description| AlertDescription::of(*description)) {
        Some(
            AccessDenied
            | BadCertificate
            | CertificateExpired
            | CertificateRequired
            | CertificateRevoked
            | CertificateUnknown
            | UnknownCa
            | UnsupportedCertificate,
        ) => NetworkError::TlsClientCertificate,
        _ => NetworkError::Closed,
    }
}
