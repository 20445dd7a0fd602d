//! TLS with rustls: the settings, the verification of brokers, and the explanations of failures.

pub mod diagnosis;
mod error;
#[allow(clippy::missing_errors_doc, clippy::must_use_candidate, missing_docs, reason = "it is not part of the API")]
mod identity;
#[allow(clippy::missing_errors_doc, clippy::must_use_candidate, missing_docs, reason = "it is not part of the API")]
mod pem;
mod settings;
#[allow(clippy::missing_errors_doc, clippy::must_use_candidate, missing_docs, reason = "it is not part of the API")]
mod trust;
#[allow(clippy::missing_errors_doc, clippy::must_use_candidate, missing_docs, reason = "it is not part of the API")]
mod verifier;

pub(super) use error::{explain_handshake_error, is_handshake_error, tls_error};
#[cfg(feature = "properties")]
pub(crate) use pem::{Pem, read_file};
pub use settings::Tls;

/// Loading certificates and keys, and verifying brokers.
///
/// This module is public only so that the gateway does both in the same way. It is not part of the API, and any release may change
/// it.
pub mod setup {
    pub use super::identity::{defect_error, load_identity};
    pub use super::pem::{KeyPassword, Pem};
    pub use super::trust::{ChainVerifier, TrustedCertificates};
    pub use super::verifier::BrokerVerifier;
}
