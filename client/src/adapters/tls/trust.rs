//! The certificates that a program trusts, and which of them may vouch for others.

use super::diagnosis::Defect;
use super::pem::Pem;
use crate::adapters::issuer::may_issue;
use rustls::pki_types::CertificateDer;
use rustls::{Error, RootCertStore};
use std::io;
use std::sync::Arc;
use std::vec::Vec;

/// The certificates that are named as CAs.
pub struct TrustedCertificates {
    /// Only the subjects and the public keys.
    roots: RootCertStore,
    /// The whole certificates, where they are known. Only these can be a broker's own.
    pub certificates: Vec<CertificateDer<'static>>,
}

impl TrustedCertificates {
    pub fn from_roots(roots: RootCertStore) -> Self {
        TrustedCertificates { roots, certificates: Vec::new() }
    }

    pub fn from_pem(pem: &Pem) -> io::Result<Self> {
        let mut trusted = Self::from_roots(RootCertStore::empty());
        for certificate in pem.certificates()? {
            trusted.add(certificate).map_err(|_| pem.damage_error())?;
        }
        Ok(trusted)
    }

    /// Trusts those of the certificates that can be parsed.
    pub(super) fn skip_damaged(certificates: Vec<CertificateDer<'static>>) -> Self {
        let mut trusted = Self::from_roots(RootCertStore::empty());
        for certificate in certificates {
            let _ = trusted.add(certificate);
        }
        trusted
    }

    fn add(&mut self, certificate: CertificateDer<'static>) -> Result<(), Error> {
        self.roots.add(CertificateDer::from_slice(&certificate))?;
        self.certificates.push(certificate);
        Ok(())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.roots.is_empty()
    }
}

/// Verifies chains with rustls's verifier `V`, for a server or a client. A trusted certificate that is not a CA matches only itself.
#[derive(Debug)]
pub struct ChainVerifier<V: ?Sized> {
    /// The verifier that treats every trusted certificate as a CA.
    of_all: Arc<V>,
    issuers: Issuers<V>,
    trusted: Vec<CertificateDer<'static>>,
}

/// Which of the trusted certificates may issue others.
#[derive(Debug)]
enum Issuers<V: ?Sized> {
    All,
    /// A verifier that trusts only the certificates that may issue others.
    Some(Arc<V>),
    None,
}

impl<V: ?Sized> ChainVerifier<V> {
    /// `build` creates a verifier for some roots.
    pub fn new<E>(
        trusted: &TrustedCertificates,
        build: impl Fn(Arc<RootCertStore>) -> Result<Arc<V>, E>,
    ) -> Result<Self, E> {
        let issuing = Vec::from_iter(trusted.certificates.iter().filter(|certificate| may_issue(certificate)));
        let issuers = if issuing.len() == trusted.certificates.len() {
            Issuers::All
        } else if issuing.is_empty() {
            Issuers::None
        } else {
            let mut roots = RootCertStore::empty();
            roots.add_parsable_certificates(issuing.into_iter().cloned());
            Issuers::Some(build(roots.into())?)
        };
        let of_all = build(trusted.roots.clone().into())?;
        Ok(ChainVerifier { of_all, issuers, trusted: trusted.certificates.clone() })
    }

    /// Checks the chain of a peer's certificate. `verify` passes that certificate and some intermediates to a verifier.
    pub fn verify<T>(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        verify: impl Fn(&V, &[CertificateDer<'_>]) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let verified = verify(&self.of_all, intermediates)?;
        let issuing = Vec::from_iter(intermediates.iter().filter(|intermediate| may_issue(intermediate)).cloned());
        if issuing.len() < intermediates.len() && verify(&self.of_all, &issuing).is_err() {
            return Err(Defect::IntermediateIsNoAuthority.into_error());
        }
        match &self.issuers {
            Issuers::All => Ok(verified),
            Issuers::Some(_) | Issuers::None if self.is_trusted(certificate) => Ok(verified),
            Issuers::Some(of_issuers) if verify(of_issuers, &issuing).is_ok() => Ok(verified),
            Issuers::Some(_) | Issuers::None => Err(Defect::IssuerIsNoAuthority.into_error()),
        }
    }

    /// The verifier for everything but chains, such as the signature of a handshake.
    pub fn for_handshake(&self) -> &V {
        &self.of_all
    }

    /// Whether a certificate equals a trusted one.
    pub(super) fn is_trusted(&self, certificate: &CertificateDer<'_>) -> bool {
        self.trusted.iter().any(|trusted| trusted[..] == certificate[..])
    }
}
