//! The settings for TLS: which certificates to trust, and which to present.

use super::error::tls_error;
use super::identity::RenewableIdentity;
use super::pem::{Pem, add_path_to_error};
use super::trust::TrustedCertificates;
use super::verifier::BrokerVerifier;
use core::fmt;
use rustls::client::Resumption;
use rustls::crypto::{CryptoProvider, ring};
use rustls::pki_types::ServerName;
use rustls::{ClientConfig, ClientConnection};
use std::path::Path;
use std::string::String;
use std::sync::Arc;
use std::{format, io};

/// TLS settings: the trusted CAs, and an optional client certificate. Pass it to [`Client::tls`](crate::Client::tls).
///
/// ```no_run
/// use kafka_view_client::{Client, adapters::Tls};
///
/// let tls = Tls::from_ca_file("ca.pem")?.with_identity_files("service.cert", "service.key")?;
/// let client = Client::new("kafka.example.com:9093").tls(tls);
/// # Ok::<(), std::io::Error>(())
/// ```
///
/// It always verifies a broker's certificate and host name, and uses TLS 1.3 or 1.2. The cryptography is the default
/// provider of rustls if the program has installed one, and otherwise ring. Errors never quote a key.
///
/// To trust a broker with a self-signed certificate, name that certificate as the CA. Its dates and its name are still verified.
/// If it has no subjectAltName, its common name must be the broker's host. A trusted certificate that is not marked as a CA
/// matches only itself.
///
/// If a handshake fails, the [`ClientError`](crate::ClientError) gives the cause and the remedy. Without a `Client`, pass the
/// settings to `with_tls` of a network, whose `last_error` gives the same explanation.
#[derive(Clone)]
pub struct Tls(Arc<ClientConfig>);

impl Tls {
    /// Trusts the system's CAs, or those in `SSL_CERT_FILE` and `SSL_CERT_DIR`.
    ///
    /// # Errors
    ///
    /// The system has none.
    pub fn from_system_roots() -> io::Result<Self> {
        let found = rustls_native_certs::load_native_certs();
        let roots = TrustedCertificates::skip_damaged(found.certs);
        if roots.is_empty() {
            let cause = found.errors.first().map(|error| format!(" ({error})")).unwrap_or_default();
            return Err(tls_error(format!("the system has no CA certificates{cause}; install ca-certificates")));
        }
        Self::from_roots(roots)
    }

    /// Trusts only the CAs in a PEM file, or in the PEM files of a directory.
    ///
    /// # Errors
    ///
    /// It cannot be read, or has no valid certificates.
    pub fn from_ca_file(path: impl AsRef<Path>) -> io::Result<Self> {
        let path = path.as_ref();
        if !path.is_dir() {
            return Self::from_ca(&Pem::from_file(path)?);
        }
        let roots =
            TrustedCertificates::skip_damaged(rustls_native_certs::load_certs_from_paths(None, Some(path)).certs);
        if roots.is_empty() {
            Err(add_path_to_error(path, &tls_error("no PEM file has a certificate")))
        } else {
            Self::from_roots(roots)
        }
    }

    /// Trusts only the CAs in this PEM text.
    ///
    /// # Errors
    ///
    /// It has no valid certificates.
    pub fn from_ca_pem(pem: &[u8]) -> io::Result<Self> {
        Self::from_ca(&Pem::from_text(pem))
    }

    /// Adds a client certificate (mTLS) from PEM files, which can be the same file.
    ///
    /// The files are read again for each new connection, so a renewal needs no restart. While they are unreadable or do not belong
    /// together, the client logs a warning and keeps the previous pair.
    ///
    /// # Errors
    ///
    /// A file cannot be read, or [`with_identity_pem`](Self::with_identity_pem) fails.
    pub fn with_identity_files(self, certificate: impl AsRef<Path>, key: impl AsRef<Path>) -> io::Result<Self> {
        self.with_identity(Pem::from_file(certificate.as_ref())?, Pem::from_file(key.as_ref())?, None)
    }

    /// Like [`with_identity_files`](Self::with_identity_files), for a key that is encrypted with PKCS#8 and PBES2, as
    /// `openssl pkcs8 -topk8` writes it.
    ///
    /// # Errors
    ///
    /// The errors of `with_identity_files`, or the password does not decrypt the key.
    pub fn with_encrypted_identity_files(
        self,
        certificate: impl AsRef<Path>,
        key: impl AsRef<Path>,
        password: &str,
    ) -> io::Result<Self> {
        self.with_identity(Pem::from_file(certificate.as_ref())?, Pem::from_file(key.as_ref())?, Some(password))
    }

    /// Adds a client certificate (mTLS), followed by its intermediate CAs, and its key.
    ///
    /// # Errors
    ///
    /// The certificate or the key is missing or damaged, the key is encrypted, or the two do not belong together.
    pub fn with_identity_pem(self, certificate: &[u8], key: &[u8]) -> io::Result<Self> {
        self.with_identity(Pem::from_text(certificate), Pem::from_text(key), None)
    }

    pub(crate) fn with_identity(mut self, certificate: Pem, key: Pem, password: Option<&str>) -> io::Result<Self> {
        let identity = RenewableIdentity::new(certificate, key, password, Arc::clone(self.0.crypto_provider()))?;
        Arc::make_mut(&mut self.0).client_auth_cert_resolver = Arc::new(identity);
        Ok(self)
    }

    fn from_ca(pem: &Pem) -> io::Result<Self> {
        Self::from_roots(TrustedCertificates::from_pem(pem)?)
    }

    fn from_roots(roots: TrustedCertificates) -> io::Result<Self> {
        #[allow(deprecated, reason = "ring has no post-quantum key exchange, and Kafka needs none")]
        let provider = CryptoProvider::get_default().cloned().unwrap_or_else(|| ring::default_provider().into());
        let verifier = BrokerVerifier::new(roots, Arc::clone(&provider)).map_err(io::Error::other)?;
        let mut config = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .map_err(io::Error::other)?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(verifier))
            .with_no_client_auth();
        // A resumed session is not verified again, so it would outlive the broker's certificate.
        config.resumption = Resumption::disabled();
        Ok(Tls(config.into()))
    }

    /// Starts a handshake with the broker of this name or IP address.
    pub(in crate::adapters) fn start_handshake(&self, name: &str) -> io::Result<ClientConnection> {
        let name = ServerName::try_from(String::from(name)).map_err(tls_error)?;
        ClientConnection::new(Arc::clone(&self.0), name).map_err(tls_error)
    }
}

impl fmt::Debug for Tls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Tls")
            .field("has_identity", &self.0.client_auth_cert_resolver.has_certs())
            .finish_non_exhaustive()
    }
}
