//! TLS towards clients and towards the cluster.

mod acceptor;
mod certificate;
mod clients;
mod connector;
mod handshake;
mod pem;
mod socket;
mod stream;

pub use acceptor::Acceptor;
pub use certificate::Certificate;
pub use connector::{Connector, connector};
pub use handshake::{Peer, explain, late_alert};

use crate::config::SecretError;
use kafka_view_client::adapters::tls_diagnosis::{Defect, Files, UNUSABLE_KEY, ec_key_advice, is_ec, reissue_advice};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tokio_rustls::rustls;
use tokio_rustls::rustls::crypto::{CryptoProvider, ring};
use tokio_rustls::rustls::server::VerifierBuilderError;
use tokio_rustls::rustls::sign::{CertifiedKey, SingleCertAndKey};
use tracing::warn;

/// The longest wait for an expiry. Timers do not notice when the clock is set.
pub const CLOCK_CHECK_SECONDS: u64 = 60;

/// The most plaintext in a record.
const MAX_RECORD_LEN: usize = 16 << 10;

/// The number of sessions that can be resumed, for each listener and for the cluster.
const SESSIONS: usize = 256;

/// Why certificates or keys cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error(transparent)]
    Pem(#[from] pem::Error),
    #[error(transparent)]
    Password(#[from] SecretError),
    #[error("{}: the certificate {}{}", files.certificate.display(), defect.describe("the gateway"), reissue_advice(defect, files))]
    Certificate { files: Box<Files>, defect: Defect },
    #[error("{}: the key does not belong to the first certificate in {}, which must be the gateway's own", .0.key.display(), .0.certificate.display())]
    KeyMismatch(Files),
    #[error("{}: {UNUSABLE_KEY}", .0.key.display())]
    KeyType(Files),
    #[error("{}: {}", path.display(), ec_key_advice(path, *has_password))]
    EcKey { path: PathBuf, has_password: bool },
    #[error(
        "{}: a CRL is damaged, is a delta or indirect CRL, or is not version 2, which `openssl ca` writes only if crlnumber is set",
        .0.display()
    )]
    Crl(PathBuf),
    #[error(transparent)]
    Verifier(#[from] VerifierBuilderError),
    #[error(transparent)]
    Rustls(#[from] rustls::Error),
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
    let is_ec = is_ec(&key);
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
