//! Which client certificates a listener admits: `client_ca`, `client_crl` and `client_subjects`.

use super::certificate::Certificate;
use super::{Error, provider, read_pem};
use crate::config::{ListenerTls, Subject};
use kafka_view_client::adapters::tls_diagnosis::{CertificateFields, certificate_fields};
use kafka_view_client::adapters::tls_setup::{ChainVerifier, TrustedCertificates};
use std::cmp::Reverse;
use std::path::Path;
use std::sync::Arc;
use tokio_rustls::rustls::pki_types::{CertificateDer, CertificateRevocationListDer, UnixTime};
use tokio_rustls::rustls::server::danger::ClientCertVerifier;
use tokio_rustls::rustls::server::{VerifierBuilderError, WebPkiClientVerifier};
use tokio_rustls::rustls::{self, CertificateError, DistinguishedName};
use tracing::warn;
use x509_cert::crl::{CertificateList, TbsCertList};
use x509_cert::der::Decode;

type Authority = CertificateFields;

/// The clients of a listener with mTLS.
#[derive(Debug)]
pub struct Clients {
    /// Checks everything but the subject.
    verifier: ChainVerifier<dyn ClientCertVerifier>,
    /// The names of the CAs, by which a client chooses its certificate.
    pub(super) hints: Arc<[DistinguishedName]>,
    certificates: Vec<CertificateDer<'static>>,
    /// The fields of those certificates that are small enough to be parsed.
    authorities: Vec<Authority>,
    subjects: Option<Vec<Subject>>,
}

impl Clients {
    /// Reads the files. `None` if clients need no certificate.
    pub(super) fn new(config: &ListenerTls) -> Result<Option<Self>, Error> {
        let Some(path) = &config.client_ca else { return Ok(None) };
        let trusted = TrustedCertificates::from_pem(&read_pem(path)?)?;
        let authorities: Vec<_> = trusted.certificates.iter().filter_map(certificate_fields).collect();
        let crls = config.client_crl.as_deref().map(|path| revocations(path, &authorities)).transpose()?;
        let build = |roots| {
            let builder = WebPkiClientVerifier::builder_with_provider(roots, provider());
            builder.with_crls(crls.iter().flatten().cloned()).build()
        };
        let verifier = ChainVerifier::new(&trusted, build).map_err(|error| match (error, &config.client_crl) {
            (VerifierBuilderError::InvalidCrl(_), Some(path)) => Error::Crl(path.clone()),
            (other, _) => other.into(),
        })?;
        let hints = verifier.for_handshake().root_hint_subjects().into();
        let certificates = trusted.certificates;
        Ok(Some(Clients { verifier, hints, certificates, authorities, subjects: config.client_subjects.clone() }))
    }

    /// Checks that the listener admits a certificate at this time.
    pub fn verify(&self, certificate: &Certificate, now: UnixTime) -> Result<(), rustls::Error> {
        let Certificate { own, intermediates } = certificate;
        self.verifier.verify(own, |verifier| verifier.verify_client_cert(own, intermediates, now))?;
        let Some(subjects) = &self.subjects else { return Ok(()) };
        match certificate.subject() {
            Some(name) if subjects.iter().any(|subject| subject.matches(&name)) => Ok(()),
            _ => Err(CertificateError::ApplicationVerificationFailure.into()),
        }
    }

    /// Whether it admits everyone from one of the other's CAs, because it trusts that CA or its issuer.
    pub fn include(&self, other: &Clients) -> bool {
        let covers = |own: &Authority, other: &Authority| {
            own.subject_public_key_info == other.subject_public_key_info
                || own.subject == other.issuer && other.issuer != other.subject
        };
        let shares_certificate = self.certificates.iter().any(|own| other.certificates.contains(own));
        let covers_authority =
            self.authorities.iter().any(|own| other.authorities.iter().any(|other| covers(own, other)));
        self.subjects.is_none() && (shares_certificate || covers_authority)
    }
}

/// Reads the CRLs, and warns of those that are missing or overdue.
fn revocations(path: &Path, authorities: &[Authority]) -> Result<Vec<CertificateRevocationListDer<'static>>, Error> {
    let mut lists = Vec::new();
    for der in read_pem(path)?.revocation_lists()?.into_iter().rev() {
        let list = CertificateList::from_der(&der).map_err(|_| Error::Crl(path.into()))?;
        let TbsCertList { issuer, this_update, next_update, .. } = list.tbs_cert_list;
        lists.push((der, issuer, this_update, next_update));
    }
    // The verifier takes the first CRL of an issuer, so that has to be the newest, or else the last in the file.
    lists.sort_by_key(|(_, _, this_update, _)| Reverse(this_update.to_unix_duration()));
    for Authority { subject, .. } in authorities {
        match lists.iter().find(|(_, issuer, ..)| issuer == subject) {
            None => warn!("{}: there is no CRL from {subject}, so the clients of that CA are refused", path.display()),
            Some((.., Some(due))) if due.to_unix_duration().as_secs() < UnixTime::now().as_secs() => {
                warn!("{}: the CRL from {subject} was due for an update on {due}, and still applies", path.display())
            }
            Some(_) => {}
        }
    }
    Ok(lists.into_iter().map(|(der, ..)| der).collect())
}
