//! Explains why a certificate, a key or a handshake has failed, and how to repair it.
//!
//! This module is public only so that the gateway can give the same explanations. It is not part of the API, and any release may
//! change it.

#![allow(clippy::missing_errors_doc, missing_docs, reason = "the module is hidden from the documentation")]

mod defect;
mod format;
mod handshake;
mod repair;
mod x509;

pub use defect::Defect;
pub(super) use format::Format;
pub use handshake::{Wording, explain};
pub(super) use repair::{Content, Files, conversion_advice, ec_key_advice, reissue_advice};
pub(super) use x509::is_ec;
pub use x509::{CertificateFields, certificate_fields};

/// The problem with a key that rustls cannot load.
pub(super) const UNUSABLE_KEY: &str =
    "the key is damaged, or is not RSA with 2048 to 4096 bits, ECDSA P-256 or P-384, or Ed25519";
