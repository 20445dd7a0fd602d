//! TLS with rustls: the settings, the verification of brokers, and the explanations of failures.

pub mod diagnosis;
mod error;
mod pem;
mod settings;
mod verifier;

pub(super) use error::{explain_handshake_error, is_handshake_error, tls_error};
#[cfg(feature = "properties")]
pub(crate) use pem::{Pem, read_file};
pub use settings::Tls;
