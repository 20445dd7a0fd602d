//! Keeps the clients of a restricted listener out of the listeners that would lift its restriction.
//!
//! A listener and its rival can get the same client in two ways. If they trust the same CA, the configuration shows that, and is
//! refused. If the rival's CA lies below the listener's, only a client's chain shows that, and the handshake is refused.

use crate::config::Subject;
use std::fmt;
use std::net::SocketAddr;
use tokio_rustls::rustls::RootCertStore;
use tokio_rustls::rustls::pki_types::{CertificateDer, Der};

/// A setting that limits what the clients of a listener may do.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Restriction {
    Prefix,
    ReadOnly,
    Spool,
    Apis,
}

/// Another listener, whose clients would escape a restriction at this one.
#[derive(Debug)]
pub struct Rival {
    pub(super) listen: SocketAddr,
    pub(super) restriction: Restriction,
    /// The keys in its `client_ca`.
    pub(super) keys: Vec<PublicKey>,
}

/// What identifies a CA, because it stays the same if the CA's certificate is renewed, renamed or cross-signed.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct PublicKey(Der<'static>);

/// How the subjects of a listener fail to tell its own clients from those of a rival.
#[derive(Debug)]
pub(super) enum Overlap {
    /// The listener has no `client_subjects`.
    Everyone,
    /// `theirs` is `None` if the rival has no `client_subjects`.
    Wildcard { own: String, theirs: Option<String> },
}

/// Why a configuration is refused.
#[derive(Debug, thiserror::Error)]
#[error(
    "listener {own} would admit the clients of listener {other}, who would escape their {restriction}, because the two share a CA: \
     put only each listener's own CA into its client_ca, or {}", self.remedy()
)]
pub struct SharedAuthority {
    pub(super) own: SocketAddr,
    pub(super) other: SocketAddr,
    pub(super) restriction: Restriction,
    pub(super) overlap: Overlap,
}

/// Why a handshake is refused. The message continues "the certificate".
#[derive(Debug, thiserror::Error)]
#[error(
    "comes from a CA of listener {listen}, and would escape its {restriction} here: \
     to admit it anyway, list its exact subject in listener.tls.client_subjects, along with this listener's own clients"
)]
pub(super) struct RivalsClient {
    pub listen: SocketAddr,
    pub restriction: Restriction,
}

impl Restriction {
    /// Whether this entry of a listener's `client_subjects` shows that the operator lets its clients escape the restriction.
    ///
    /// Within a tenant, any entry does. Across tenants, only an exact subject does.
    pub(super) fn is_waived_by(self, entry: &Subject) -> bool {
        self != Restriction::Prefix || entry.is_exact()
    }
}

impl Overlap {
    /// How `wildcard`, one of a listener's `own` subjects, takes in clients that the operator has given only to a rival.
    pub(super) fn of_wildcard(wildcard: &Subject, own: &[Subject], theirs: Option<&[Subject]>) -> Option<Self> {
        let is_on_both_lists =
            |theirs: &Subject| theirs.is_exact() && own.iter().any(|own| own.is_exact() && own.overlaps(theirs));
        let theirs = match theirs {
            Some(theirs) => Some(theirs.iter().find(|theirs| wildcard.overlaps(theirs) && !is_on_both_lists(theirs))?),
            None => None,
        };
        Some(Overlap::Wildcard { own: wildcard.as_str().into(), theirs: theirs.map(|theirs| theirs.as_str().into()) })
    }
}

impl PublicKey {
    /// Reads a certificate of any size with the verifier's parser. If that fails, the certificate is in no chain.
    pub fn of(certificate: &CertificateDer<'_>) -> Option<Self> {
        let mut store = RootCertStore::empty();
        store.add(CertificateDer::from_slice(certificate)).ok()?;
        Some(PublicKey(store.roots.pop()?.subject_public_key_info))
    }
}

impl SharedAuthority {
    fn remedy(&self) -> String {
        let add_subjects = |listener| {
            format!(
                "add `client_subjects = [\"CN=...\"]` with the subjects of its own clients to the [listener.tls] of {listener}"
            )
        };
        match &self.overlap {
            Overlap::Everyone => add_subjects(self.own),
            Overlap::Wildcard { theirs: None, .. } => add_subjects(self.other),
            Overlap::Wildcard { own, theirs: Some(theirs) } => format!(
                "change {own:?} in the client_subjects of {}, or {theirs:?} in those of {}, so that they do not overlap; \
                 to share a client, list its exact subject on both",
                self.own, self.other
            ),
        }
    }
}

impl fmt::Display for Restriction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Restriction::Prefix => "prefix",
            Restriction::ReadOnly => "read_only",
            Restriction::Spool => "spool",
            Restriction::Apis => "apis",
        })
    }
}
