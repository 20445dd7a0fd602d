//! Which client certificates a listener admits: `client_ca`, `client_crl` and `client_subjects`.

use super::certificate::Certificate;
use super::rival::{Overlap, PublicKey, Restriction, Rival, RivalsClient, SharedAuthority};
use super::{Error, provider, read_pem};
use crate::config::{Listener, Subject};
use kafka_view_client::adapters::tls_diagnosis::{CertificateFields, certificate_fields};
use kafka_view_client::adapters::tls_setup::{ChainVerifier, TrustedCertificates};
use std::cmp::Reverse;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use tokio_rustls::rustls::pki_types::{CertificateDer, CertificateRevocationListDer, UnixTime};
use tokio_rustls::rustls::server::danger::ClientCertVerifier;
use tokio_rustls::rustls::server::{VerifierBuilderError, WebPkiClientVerifier};
use tokio_rustls::rustls::{self, CertificateError, DistinguishedName, OtherError};
use tracing::warn;
use x509_cert::crl::{CertificateList, TbsCertList};
use x509_cert::der::Decode;

type Authority = CertificateFields;

/// The clients of a listener with mTLS.
#[derive(Debug)]
pub struct Clients {
    listen: SocketAddr,
    /// Checks everything but the subject.
    verifier: ChainVerifier<dyn ClientCertVerifier>,
    /// The names of the CAs, by which a client chooses its certificate.
    pub(super) hints: Arc<[DistinguishedName]>,
    keys: Vec<PublicKey>,
    /// The fields of the trusted certificates that are small enough to be parsed.
    authorities: Vec<Authority>,
    subjects: Option<Vec<Subject>>,
    rivals: Vec<Rival>,
}

impl Clients {
    /// Reads the files. `None` if clients need no certificate.
    pub fn new(listener: &Listener) -> Result<Option<Self>, Error> {
        let Listener { listen, tls: Some(ref config), .. } = *listener else { return Ok(None) };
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
        let keys = trusted.certificates.iter().filter_map(PublicKey::of).collect();
        let subjects = config.client_subjects.clone();
        Ok(Some(Clients { listen, verifier, hints, keys, authorities, subjects, rivals: Vec::new() }))
    }

    /// Describes another listener, whose clients would escape `restriction` here. Fails if the configuration alone shows that
    /// they would be admitted.
    pub fn rival(&self, theirs: &Clients, restriction: Restriction) -> Result<Rival, SharedAuthority> {
        let listen = theirs.listen;
        let shares_authority = self.keys.iter().any(|key| theirs.keys.contains(key));
        let overlap = match &self.subjects {
            None if shares_authority || self.trusts_issuer_of(theirs) => Some(Overlap::Everyone),
            Some(subjects) if shares_authority => subjects
                .iter()
                .filter(|entry| !restriction.is_waived_by(entry))
                .find_map(|wildcard| Overlap::of_wildcard(wildcard, subjects, theirs.subjects.as_deref())),
            None | Some(_) => None,
        };
        match overlap {
            Some(overlap) => Err(SharedAuthority { own: self.listen, other: listen, restriction, overlap }),
            None => Ok(Rival { listen, restriction, keys: theirs.keys.clone() }),
        }
    }

    /// Makes the listener refuse the clients of these rivals.
    pub fn excluding(self, rivals: Vec<Rival>) -> Self {
        Clients { rivals, ..self }
    }

    /// Checks that the listener admits a certificate at this time.
    pub fn verify(&self, certificate: &Certificate, now: UnixTime) -> Result<(), rustls::Error> {
        self.verify_chain(&certificate.own, &certificate.intermediates, now)?;
        let entries = self.matching_entries(certificate)?;
        let is_waived = |rival: &Rival| entries.iter().any(|entry| rival.restriction.is_waived_by(entry));
        self.verify_chain_avoids(
            &Vec::from_iter(self.rivals.iter().filter(|rival| !is_waived(rival))),
            certificate,
            now,
        )
    }

    /// The entries of `client_subjects` that match a certificate. Fails if the listener has that list, and no entry matches.
    fn matching_entries(&self, certificate: &Certificate) -> Result<Vec<&Subject>, CertificateError> {
        let Some(subjects) = &self.subjects else { return Ok(Vec::new()) };
        let name = certificate.subject().ok_or(CertificateError::ApplicationVerificationFailure)?;
        let entries = Vec::from_iter(subjects.iter().filter(|entry| entry.matches(&name)));
        if entries.is_empty() { Err(CertificateError::ApplicationVerificationFailure) } else { Ok(entries) }
    }

    fn verify_chain(
        &self,
        own: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<(), rustls::Error> {
        self.verifier.verify(own, intermediates, |verifier, intermediates| {
            verifier.verify_client_cert(own, intermediates, now).map(drop)
        })
    }

    /// Checks that a valid chain still holds without the CAs of these rivals. If not, a rival's CA is nearer to the client.
    ///
    /// Whether the rival admits the client does not matter, or revoking a certificate there would open this listener to it.
    fn verify_chain_avoids(
        &self,
        rivals: &[&Rival],
        certificate: &Certificate,
        now: UnixTime,
    ) -> Result<(), rustls::Error> {
        let mut nearer_rival = None;
        let mut neutral = Vec::new();
        for intermediate in &certificate.intermediates {
            let Some(key) = PublicKey::of(intermediate) else { continue };
            match rivals.iter().find(|rival| rival.keys.contains(&key)) {
                Some(rival) => nearer_rival = nearer_rival.or(Some(*rival)),
                None => neutral.push(CertificateDer::from_slice(intermediate)),
            }
        }
        let Some(&Rival { listen, restriction, .. }) = nearer_rival else { return Ok(()) };
        self.verify_chain(&certificate.own, &neutral, now)
            .map_err(|_| CertificateError::Other(OtherError(Arc::new(RivalsClient { listen, restriction }))).into())
    }

    fn trusts_issuer_of(&self, other: &Clients) -> bool {
        let mut issued = other.authorities.iter().filter(|other| other.issuer != other.subject);
        issued.any(|other| self.authorities.iter().any(|own| own.subject == other.issuer))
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
