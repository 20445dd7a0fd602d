//! The settings for TLS with rustls, and the parsing of certificates and keys in PEM format.

use core::fmt;
use rustls::crypto::{CryptoProvider, ring};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{ClientConfig, ClientConnection, RootCertStore, client::Resumption};
use std::io::{self, ErrorKind};
use std::path::Path;
use std::string::String;
use std::sync::Arc;
use std::vec::Vec;
use std::{format, fs};

/// TLS settings: the trusted CAs, and an optional client certificate. Pass it to `with_tls` of a network.
///
/// ```no_run
/// use kafka_view_client::adapters::{StdNetwork, Tls};
///
/// let tls = Tls::from_ca_file("ca.pem")?.with_identity_files("service.cert", "service.key")?;
/// let network = StdNetwork::new()?.with_tls(tls);
/// # Ok::<(), std::io::Error>(())
/// ```
///
/// It always verifies a broker's certificate and host name, and uses TLS 1.3 or 1.2. The cryptography is the default
/// provider of rustls if the program has installed one, and otherwise ring. Errors never quote a key.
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
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(found.certs);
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
            return Self::from_ca_pem(&read_file(path)?).map_err(|error| add_path_to_error(path, &error));
        }
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(rustls_native_certs::load_certs_from_paths(None, Some(path)).certs);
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
        let mut roots = RootCertStore::empty();
        for certificate in parse_certificates(pem)? {
            roots.add(certificate).map_err(|_| tls_error("a certificate is damaged"))?;
        }
        Self::from_roots(roots)
    }

    /// Adds a client certificate (mTLS) from PEM files, which can be the same file.
    ///
    /// # Errors
    ///
    /// A file cannot be read, or [`with_identity_pem`](Self::with_identity_pem) fails.
    pub fn with_identity_files(self, certificate: impl AsRef<Path>, key: impl AsRef<Path>) -> io::Result<Self> {
        let certificate = certificate.as_ref();
        let key = key.as_ref();
        let chain =
            parse_certificates(&read_file(certificate)?).map_err(|error| add_path_to_error(certificate, &error))?;
        self.with_identity(chain, &read_file(key)?).map_err(|error| add_path_to_error(key, &error))
    }

    /// Adds a client certificate (mTLS), followed by its intermediate CAs, and its key.
    ///
    /// # Errors
    ///
    /// The certificate or the key is missing or damaged, the key is encrypted, or the two do not belong together.
    pub fn with_identity_pem(self, certificate: &[u8], key: &[u8]) -> io::Result<Self> {
        self.with_identity(parse_certificates(certificate)?, key)
    }

    fn with_identity(mut self, chain: Vec<CertificateDer<'static>>, key: &[u8]) -> io::Result<Self> {
        let identity = CertifiedKey::from_der(chain, parse_private_key(key)?, self.0.crypto_provider());
        let identity = identity.map_err(|error| match error {
            rustls::Error::InconsistentKeys(_) => tls_error("the key does not belong to the first certificate"),
            rustls::Error::InvalidCertificate(_) => tls_error("the key's certificate is damaged, or is not X.509 v3"),
            _ => {
                tls_error("the key is damaged, or is not RSA with 2048 to 4096 bits, ECDSA P-256 or P-384, or Ed25519")
            }
        })?;
        Arc::make_mut(&mut self.0).client_auth_cert_resolver = Arc::new(SingleCertAndKey::from(identity));
        Ok(self)
    }

    fn from_roots(roots: RootCertStore) -> io::Result<Self> {
        #[allow(deprecated, reason = "ring has no post-quantum key exchange, and Kafka needs none")]
        let provider = CryptoProvider::get_default().cloned().unwrap_or_else(|| ring::default_provider().into());
        let builder = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
        let mut config = builder.map_err(io::Error::other)?.with_root_certificates(roots).with_no_client_auth();
        // A resumed session is not verified again, so it would outlive the broker's certificate.
        config.resumption = Resumption::disabled();
        Ok(Tls(config.into()))
    }

    /// Starts a handshake with the broker of this name or IP address.
    pub(super) fn start_handshake(&self, name: &str) -> io::Result<ClientConnection> {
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

fn parse_certificates(pem: &[u8]) -> io::Result<Vec<CertificateDer<'static>>> {
    match Result::<Vec<_>, _>::from_iter(CertificateDer::pem_slice_iter(normalize_pem(pem).as_bytes())) {
        Ok(found) if !found.is_empty() => Ok(found),
        Ok(_) => Err(tls_error("no certificate in PEM format; convert JKS, PKCS #12 and DER with keytool or openssl")),
        Err(_) => Err(tls_error("a PEM section is damaged or cut off")),
    }
}

fn parse_private_key(pem: &[u8]) -> io::Result<PrivateKeyDer<'static>> {
    let text = normalize_pem(pem);
    if text.contains("BEGIN ENCRYPTED") || text.contains("4,ENCRYPTED") {
        return Err(tls_error("the key is encrypted; decrypt it with `openssl pkey`"));
    }
    // The PEM parser's error is discarded, because it may quote the key.
    PrivateKeyDer::from_pem_slice(text.as_bytes()).map_err(|_| tls_error("no complete private key in PEM format"))
}

/// Puts each `BEGIN` and `END` boundary on a line of its own, and removes other whitespace.
///
/// This repairs common damage to PEM text: a byte order mark from an editor, indentation from YAML, and lines that a properties
/// file has joined.
fn normalize_pem(pem: &[u8]) -> String {
    let text = String::from_utf8_lossy(pem);
    let mut normalized = String::new();
    for part in text.split("-----") {
        if part.starts_with("BEGIN ") || part.starts_with("END ") {
            normalized += &format!("\n-----{part}-----\n");
        } else {
            normalized.extend(part.split_whitespace());
        }
    }
    normalized
}

/// Reads a file. An error names the file.
pub(crate) fn read_file(path: &Path) -> io::Result<Vec<u8>> {
    fs::read(path).map_err(|error| add_path_to_error(path, &error))
}

/// Adds the path to an error's message. If PEM text was passed in place of a path, it is left out, because it may contain a key.
fn add_path_to_error(path: &Path, error: &io::Error) -> io::Error {
    let name = path.to_string_lossy();
    let name = if name.contains("-----BEGIN") { "PEM text in place of a path" } else { &name };
    io::Error::new(error.kind(), format!("{name}: {error}"))
}

/// Creates an error that a client sees as [`NetworkError::Tls`](crate::NetworkError::Tls).
pub(super) fn tls_error(error: impl Into<std::boxed::Box<dyn core::error::Error + Send + Sync>>) -> io::Error {
    io::Error::new(ErrorKind::InvalidData, error)
}
