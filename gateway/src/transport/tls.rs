//! TLS towards clients and towards the cluster.

mod defect;
mod handshake;
mod pem;
mod repair;

pub use handshake::{Peer, explain, late_alert};

use crate::config::{ListenerTls, SecretError, UpstreamTls};
use defect::Defect;
use repair::Files;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tokio_rustls::rustls::crypto::{CryptoProvider, ring};
use tokio_rustls::rustls::server::{VerifierBuilderError, WebPkiClientVerifier};
use tokio_rustls::rustls::sign::{CertifiedKey, SingleCertAndKey};
use tokio_rustls::rustls::{self, ClientConfig, RootCertStore, ServerConfig};
use tokio_rustls::{TlsAcceptor, TlsConnector};
use tracing::warn;

/// The most that encryption adds to a record: the explicit nonce and the tag of AES-GCM in TLS 1.2.
const RECORD_EXPANSION: usize = 8 + 16;

/// The largest record before encryption. rustls counts the header as part of a fragment.
const MAX_FRAGMENT_SIZE: usize = 5 + (16 << 10);

/// Why certificates or keys cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error(transparent)]
    Pem(#[from] pem::Error),
    #[error(transparent)]
    Password(#[from] SecretError),
    #[error("{}: the certificate {defect}{}", files.certificate.display(), repair::advice(defect, files))]
    Certificate { files: Box<Files>, defect: Defect },
    #[error("{}: the key does not belong to the first certificate in {}, which must be the gateway's own", .0.key.display(), .0.certificate.display())]
    KeyMismatch(Files),
    #[error("{}: the key is damaged, or is not RSA with 2048 to 4096 bits, ECDSA P-256 or P-384, or Ed25519", .0.key.display())]
    KeyType(Files),
    #[error(
        "{}: an EC key must name the curve P-256 or P-384, and include its public key, which keytool omits; rewrite it: `{}`",
        path.display(),
        repair::complete_ec_key(path, *has_password)
    )]
    EcKey { path: PathBuf, has_password: bool },
    #[error(transparent)]
    Verifier(#[from] VerifierBuilderError),
    #[error(transparent)]
    Rustls(#[from] rustls::Error),
}

pub type Connector = TlsConnector;

/// For connections to the cluster.
pub fn connector(config: &UpstreamTls) -> Result<TlsConnector, Error> {
    let roots = match &config.ca {
        Some(path) => pem::authorities(path)?,
        None => RootCertStore { roots: webpki_roots::TLS_SERVER_ROOTS.to_vec() },
    };
    let builder = ClientConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()?
        .with_root_certificates(roots);
    let client = match (&config.certificate, &config.key) {
        (Some(certificate), Some(key)) => {
            builder.with_client_cert_resolver(identity(certificate, key, config.key_password()?, Peer::Cluster)?)
        }
        _ => builder.with_no_client_auth(),
    };
    Ok(TlsConnector::from(Arc::new(client)))
}

/// For connections from clients.
pub fn acceptor(config: &ListenerTls) -> Result<TlsAcceptor, Error> {
    let verifier = match &config.client_ca {
        Some(path) => {
            WebPkiClientVerifier::builder_with_provider(pem::authorities(path)?.into(), provider()).build()?
        }
        None => WebPkiClientVerifier::no_client_auth(),
    };
    let mut server = ServerConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()?
        .with_client_cert_verifier(verifier)
        .with_cert_resolver(identity(&config.certificate, &config.key, config.key_password()?, Peer::Client)?);
    server.max_fragment_size =
        config.max_record_size.map(|size| size.saturating_sub(RECORD_EXPANSION).min(MAX_FRAGMENT_SIZE));
    Ok(TlsAcceptor::from(Arc::new(server)))
}

/// Loads what the gateway presents to `peer`. A defect that is for the peer to judge only causes a warning.
fn identity(
    certificate: &Path,
    key: &Path,
    password: Option<String>,
    peer: Peer,
) -> Result<Arc<SingleCertAndKey>, Error> {
    let files = || Files { certificate: certificate.into(), key: key.into() };
    let defective = |defect| Error::Certificate { files: files().into(), defect };
    let (chain, key) = (pem::certificates(certificate)?, pem::private_key(key, password.as_deref())?);
    let is_ec = pem::is_ec(&key);
    let identity = CertifiedKey::from_der(chain, key, &provider()).map_err(|error| match error {
        rustls::Error::InvalidCertificate(reason) => defective(Defect::from(&reason)),
        rustls::Error::InconsistentKeys(_) => Error::KeyMismatch(files()),
        _ if is_ec => Error::EcKey { path: files().key, has_password: password.is_some() },
        _ => Error::KeyType(files()),
    })?;
    if let Some(defect) = Defect::of_own(identity.end_entity_cert()?, peer == Peer::Client) {
        warn!("{}", defective(defect));
    }
    Ok(Arc::new(identity.into()))
}

/// The smallest of the providers. It does not build C code with CMake, and Kafka's own clients use the same algorithms.
#[expect(deprecated, reason = "it lacks post-quantum algorithms, which Kafka lacks, too")]
fn provider() -> Arc<CryptoProvider> {
    Arc::new(ring::default_provider())
}
