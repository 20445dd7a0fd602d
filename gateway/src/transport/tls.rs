//! TLS towards clients and towards the cluster.

mod acceptor;
mod certificate;
mod clients;
mod connector;
mod handshake;
mod rival;
mod socket;
mod stream;

pub use acceptor::Acceptor;
pub use certificate::Certificate;
pub use clients::Clients;
pub use connector::{Connector, connector};
pub use handshake::{Peer, explain, late_alert};
pub use rival::{Restriction, SharedAuthority};
pub use stream::Stream;

use crate::config::SecretError;
use crate::config::text::{FileError, read_bytes};
use kafka_view_client::adapters::tls_diagnosis::Defect;
use kafka_view_client::adapters::tls_setup::{KeyPassword, Pem, defect_error, load_identity};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tokio_rustls::rustls;
use tokio_rustls::rustls::crypto::{CryptoProvider, ring};
use tokio_rustls::rustls::server::VerifierBuilderError;
use tokio_rustls::rustls::sign::CertifiedKey;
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
    Read(#[from] FileError),
    /// The message names the file.
    #[error(transparent)]
    Content(#[from] io::Error),
    #[error(transparent)]
    Password(#[from] SecretError),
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

fn read_pem(path: &Path) -> Result<Pem, FileError> {
    Ok(Pem::new(read_bytes(path)?, Some(path)).without_indented_sections())
}

/// Loads what the gateway presents to `peer`. A defect that is for the peer to judge only causes a warning.
fn identity(certificate: &Path, key: &Path, password: Option<&str>, peer: Peer) -> Result<CertifiedKey, Error> {
    const PROGRAM: &str = "the gateway";
    let certificate = read_pem(certificate)?;
    let key = read_pem(key)?;
    let password =
        password.map_or(KeyPassword::Missing("set key_password_file or key_password_env"), KeyPassword::Given);
    let identity = load_identity(&certificate, &key, password, &provider(), PROGRAM)?;
    if let Some(defect) = Defect::of_own(identity.end_entity_cert()?, peer == Peer::Client) {
        warn!("{}", defect_error(&certificate, &key, &defect, PROGRAM));
    }
    Ok(identity)
}

/// The smallest of the providers. It does not build C code with CMake, and Kafka's own clients use the same algorithms.
#[expect(deprecated, reason = "it lacks post-quantum algorithms, which Kafka lacks, too")]
fn provider() -> Arc<CryptoProvider> {
    Arc::new(ring::default_provider())
}
