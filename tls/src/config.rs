//! Whom a device trusts, and how it identifies itself.

use crate::buffer::SEND_LEN;
use crate::error::ConfigError;
use core::fmt;
use embedded_tls::TLS_RECORD_OVERHEAD;
use p256::SecretKey;
use p256::ecdsa::signature::Signer;
use p256::ecdsa::{DerSignature, SigningKey};
use p256::pkcs8::DecodePrivateKey;
use rustls_pki_types::CertificateDer;

/// The settings of a [`TlsConnector`](crate::TlsConnector).
#[derive(Clone, Copy)]
#[must_use]
pub struct TlsConfig<'a> {
    pub(crate) roots: &'a [&'a [u8]],
    pub(crate) date_policy: DatePolicy,
    pub(crate) identity: Option<ClientIdentity<'a>>,
}

/// Whether connecting needs a date. If the clock has one, the expiry is always checked.
#[derive(Clone, Copy, Debug)]
pub(crate) enum DatePolicy {
    /// Without a date, connecting fails.
    Required,
    /// Without a date, the expiry goes unchecked.
    Optional,
}

#[derive(Clone, Copy)]
pub(crate) struct ClientIdentity<'a> {
    pub certificate: &'a [u8],
    /// A trait object, so that a program without a client certificate does not link the code for signing.
    pub signer: &'a dyn Signer<DerSignature>,
}

impl<'a> TlsConfig<'a> {
    /// Trusts these root CAs, each a certificate in DER. A broker's own self-signed certificate may be one of them. A root that
    /// is not marked as a CA matches only itself.
    pub const fn new(roots: &'a [&'a [u8]]) -> Self {
        TlsConfig { roots, date_policy: DatePolicy::Required, identity: None }
    }

    /// Leaves the expiry of certificates unchecked while the clock has no date. Otherwise, connecting fails until it has one.
    ///
    /// The chain and the name are still verified. But anyone who has the key of an expired certificate for the broker's name can
    /// then pose as the broker.
    pub const fn ignore_expiry_without_date(mut self) -> Self {
        self.date_policy = DatePolicy::Optional;
        self
    }

    /// Presents this certificate to a broker that asks for one (mTLS).
    pub const fn with_client_certificate(mut self, client: &'a ClientCertificate<'a>) -> Self {
        self.identity = Some(ClientIdentity { certificate: client.certificate, signer: &client.key });
        self
    }

    pub(crate) fn validate(&self) -> Result<(), ConfigError> {
        if self.roots.is_empty() {
            return Err(ConfigError::NoRoots);
        }
        for (index, root) in self.roots.iter().enumerate() {
            refuse_pem(root)?;
            webpki::anchor_from_trusted_cert(&CertificateDer::from(*root))
                .map_err(|_| ConfigError::InvalidRoot(index))?;
        }
        Ok(())
    }
}

impl fmt::Debug for TlsConfig<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TlsConfig")
            .field("roots", &self.roots.len())
            .field("date_policy", &self.date_policy)
            .field("has_client_certificate", &self.identity.is_some())
            .finish()
    }
}

/// A device's own certificate, with its P-256 key.
///
/// No intermediate certificates are sent with it, so the broker has to trust the CA that issued it.
pub struct ClientCertificate<'a> {
    certificate: &'a [u8],
    key: SigningKey,
}

impl<'a> ClientCertificate<'a> {
    /// The length of the longest certificate, in bytes.
    pub const MAX_LEN: usize = SEND_LEN - TLS_RECORD_OVERHEAD;

    /// Pairs a certificate with its private key. Both are in DER, and the key is in PKCS #8 or SEC 1.
    ///
    /// # Errors
    ///
    /// The key is not an unencrypted P-256 key, or the certificate is for another key or is too long.
    pub fn new(certificate: &'a [u8], key: &[u8]) -> Result<Self, ConfigError> {
        refuse_pem(certificate)?;
        refuse_pem(key)?;
        if certificate.len() > Self::MAX_LEN {
            return Err(ConfigError::ClientCertificateTooLong);
        }
        let key = SecretKey::from_pkcs8_der(key).or_else(|_| SecretKey::from_sec1_der(key));
        let key = SigningKey::from(key.map_err(|_| ConfigError::InvalidClientKey)?);

        // A search is enough to notice a mix-up. Parsing would refuse certificates of version 1, which brokers accept.
        let public_key = key.verifying_key().to_encoded_point(false);
        if !certificate.windows(public_key.len()).any(|bytes| bytes == public_key.as_bytes()) {
            return Err(ConfigError::ClientKeyMismatch);
        }
        Ok(ClientCertificate { certificate, key })
    }
}

impl fmt::Debug for ClientCertificate<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ClientCertificate").finish_non_exhaustive()
    }
}

fn refuse_pem(bytes: &[u8]) -> Result<(), ConfigError> {
    const MARKER: &[u8] = b"-----BEGIN ";
    if bytes.windows(MARKER.len()).any(|window| window == MARKER) { Err(ConfigError::Pem) } else { Ok(()) }
}
