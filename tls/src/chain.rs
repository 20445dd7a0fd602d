//! Verifies a server's certificate chain with rustls-webpki.

use crate::algorithms;
use core::time::Duration;
use heapless::Vec;
use kafka_view_client::NetworkError;
use kafka_view_client::adapters::issuer::may_issue;
use rustls_pki_types::{CertificateDer, ServerName, UnixTime};
use webpki::{EndEntityCert, Error, KeyUsage, VerifiedPath};

/// embedded-tls refuses longer chains.
pub(crate) const MAX_CHAIN_LEN: usize = 16;

/// How many intermediates may repeat the subject of an earlier one, as a renewed or cross-signed certificate does.
const MAX_REPEATED_SUBJECTS: usize = 2;

/// What a server's certificate has to satisfy.
pub(crate) struct Requirements<'a> {
    pub roots: &'a [&'a [u8]],
    pub name: ServerName<'a>,
    /// `None` leaves the expiry unchecked.
    pub date: Option<UnixTime>,
}

impl Requirements<'_> {
    /// Checks that `leaf` leads to a root through any of the `intermediates`, and that it is valid for the name.
    pub fn check(&self, leaf: &CertificateDer<'_>, intermediates: &[CertificateDer<'_>]) -> Result<(), NetworkError> {
        let leaf = EndEntityCert::try_from(leaf).map_err(cause)?;
        self.check_against_any_root(&leaf, &limit_paths(intermediates)).map_err(cause)?;
        leaf.verify_is_valid_for_subject_name(&self.name).map_err(cause)
    }

    /// Tries the roots one by one, so that their number needs no limit. A root that the chain does not name costs no arithmetic.
    fn check_against_any_root(
        &self,
        leaf: &EndEntityCert<'_>,
        intermediates: &[CertificateDer<'_>],
    ) -> Result<(), Error> {
        let mut most_specific = Error::UnknownIssuer;
        for root in self.roots {
            let result = match self.date {
                Some(date) => check_path(leaf, intermediates, root, date),
                None => check_path_at_any_date(leaf, intermediates, root),
            };
            match result {
                Ok(()) => return Ok(()),
                Err(Error::UnknownIssuer) => {}
                Err(error) => most_specific = error,
            }
        }
        Err(most_specific)
    }
}

/// Leaves out copies, and the intermediates that repeat a subject too often.
///
/// Each repeated subject multiplies the possible paths. rustls-webpki would try 200,000 of them, or check 100 signatures, for each
/// root. A peer needs no key to cause that, and it would block a microcontroller for minutes.
fn limit_paths<'a>(intermediates: &'a [CertificateDer<'_>]) -> Vec<CertificateDer<'a>, MAX_CHAIN_LEN> {
    let mut kept: Vec<CertificateDer<'a>, MAX_CHAIN_LEN> = Vec::new();
    let mut repeated_subjects = 0;
    for certificate in intermediates {
        if kept.contains(certificate) {
            continue;
        }
        if kept.iter().any(|earlier| have_same_subject(earlier, certificate)) {
            if repeated_subjects == MAX_REPEATED_SUBJECTS {
                continue;
            }
            repeated_subjects += 1;
        }
        if kept.push(CertificateDer::from(certificate.as_ref())).is_err() {
            break;
        }
    }
    kept
}

/// A certificate that cannot be parsed has no subject, and is in no path.
fn have_same_subject(first: &CertificateDer<'_>, second: &CertificateDer<'_>) -> bool {
    match (EndEntityCert::try_from(first), EndEntityCert::try_from(second)) {
        (Ok(first), Ok(second)) => first.subject() == second.subject(),
        _ => false,
    }
}

/// rustls-webpki always checks the dates, so this finds the first moment at which the whole chain was valid.
fn check_path_at_any_date(
    leaf: &EndEntityCert<'_>,
    intermediates: &[CertificateDer<'_>],
    root: &[u8],
) -> Result<(), Error> {
    let mut date = UnixTime::since_unix_epoch(Duration::ZERO);
    loop {
        match check_path(leaf, intermediates, root, date) {
            // The date only increases, so each certificate causes this at most once.
            Err(Error::CertNotValidYet { not_before, .. }) => date = not_before,
            result => return result,
        }
    }
}

fn check_path(
    leaf: &EndEntityCert<'_>,
    intermediates: &[CertificateDer<'_>],
    root: &[u8],
    date: UnixTime,
) -> Result<(), Error> {
    let root = CertificateDer::from(root);
    let anchors = [webpki::anchor_from_trusted_cert(&root)?];
    let usage = KeyUsage::server_auth();
    let algorithms = algorithms::FOR_CERTIFICATES;
    match leaf.verify_for_usage(algorithms, &anchors, intermediates, date, usage, None, Some(&check_intermediates)) {
        Ok(_) if leaf.der() == root || may_issue(&root) => Ok(()),
        Ok(_) => Err(Error::EndEntityUsedAsCa),
        // `openssl req -x509` marks a self-signed certificate as a CA. rustls-webpki objects to that after it has checked the
        // dates. Such a certificate needs no further proof if it is itself a root.
        Err(Error::CaUsedAsEndEntity) if leaf.der() == root => Ok(()),
        Err(Error::CaUsedAsEndEntity) if leaf.issuer() == leaf.subject() => Err(Error::UnknownIssuer),
        Err(error) => Err(error),
    }
}

/// rustls-webpki ignores the key usage of intermediates. After an error from here, it tries the other paths.
fn check_intermediates(path: &VerifiedPath<'_>) -> Result<(), Error> {
    let may_all_issue = path.intermediate_certificates().all(|intermediate| may_issue(&intermediate.der()));
    if may_all_issue { Ok(()) } else { Err(Error::EndEntityUsedAsCa) }
}

fn cause(error: Error) -> NetworkError {
    match error {
        Error::UnknownIssuer => NetworkError::TlsUnknownCa,
        Error::CertNotValidForName(_) => NetworkError::TlsWrongName,
        Error::CertExpired { .. } => NetworkError::TlsExpired,
        Error::CertNotValidYet { .. } => NetworkError::TlsNotYetValid,
        Error::UnsupportedSignatureAlgorithmContext(_) | Error::UnsupportedSignatureAlgorithmForPublicKeyContext(_) => {
            NetworkError::TlsAlgorithm
        }
        _ => NetworkError::TlsInvalidCertificate,
    }
}
