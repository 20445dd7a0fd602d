//! What is wrong with a certificate, in an operator's terms.

use tokio_rustls::rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use tokio_rustls::rustls::server::ParsedCertificate;
use tokio_rustls::rustls::{CertificateError, Error, RootCertStore};

/// Maximum number of a certificate's names in a message.
const MAX_LISTED: usize = 8;

/// The messages continue "the certificate".
#[derive(Debug, thiserror::Error)]
pub enum Defect {
    #[error("is X.509 version 1, but the gateway needs version 3")]
    Version1,
    /// Holds the name that was looked for, if any.
    #[error("has no subjectAltName, and current TLS libraries ignore the common name")]
    NoAltName(Option<ServerName<'static>>),
    #[error("is for another host: its subjectAltName has {}, but not {}", names.join(", "), expected.to_str())]
    OtherHost { expected: ServerName<'static>, names: Vec<String> },
    #[error("is only good for an authority, because it has the basic constraint CA:TRUE instead of CA:FALSE")]
    Authority,
    #[error("is signed by an unknown authority, or comes without its intermediate certificates")]
    UnknownIssuer,
    #[error(
        "has a signature that does not verify: another authority of the same name signed it, or an RSA key has fewer than 2048 bits"
    )]
    Signature,
    #[error("is signed with an unsupported algorithm, such as SHA-1, DSA or ECDSA P-521")]
    Algorithm,
    #[error("has an extendedKeyUsage without serverAuth for a server, or without clientAuth for a client")]
    Purpose,
    #[error("has expired: renew it, or correct this machine's clock")]
    Expired,
    #[error("is not valid yet: correct this machine's clock")]
    NotValidYet,
    #[error("is revoked by listener.tls.client_crl, or one of its intermediate certificates is")]
    Revoked,
    #[error("cannot be checked for revocation: listener.tls.client_crl needs a CRL from each CA in its chain")]
    NoCrl,
    #[error("has a subject that is not in listener.tls.client_subjects")]
    Subject,
    #[error("is damaged: it is not valid X.509")]
    Damaged,
    #[error("is not valid: {0}")]
    Other(CertificateError),
}

impl Defect {
    /// What peers are likely to hold against one of the gateway's certificates.
    pub fn of_own(certificate: &CertificateDer<'_>, is_server: bool) -> Option<Self> {
        let defect = |result| match result {
            Err(Error::InvalidCertificate(reason)) => Some(Defect::from(&reason)),
            _ => None,
        };
        let certificate = ParsedCertificate::try_from(certificate).ok()?;
        // Both checks fail. Their errors tell the validity and the names, which saves a second X.509 parser.
        let chain =
            verify_server_cert_signed_by_trust_anchor(&certificate, &RootCertStore::empty(), &[], UnixTime::now(), &[]);
        let name = verify_server_name(&certificate, &"invalid".try_into().ok()?);
        match (defect(chain), defect(name)) {
            (defect @ Some(Defect::Expired | Defect::NotValidYet), _) => defect,
            (_, Some(Defect::NoAltName(_))) if is_server => Some(Defect::NoAltName(None)),
            _ => None,
        }
    }
}

impl From<&CertificateError> for Defect {
    fn from(error: &CertificateError) -> Self {
        use CertificateError::*;
        match error {
            UnknownIssuer => Defect::UnknownIssuer,
            BadSignature => Defect::Signature,
            Revoked => Defect::Revoked,
            UnknownRevocationStatus => Defect::NoCrl,
            ApplicationVerificationFailure => Defect::Subject,
            BadEncoding => Defect::Damaged,
            Expired | ExpiredContext { .. } => Defect::Expired,
            NotValidYet | NotValidYetContext { .. } => Defect::NotValidYet,
            InvalidPurpose | InvalidPurposeContext { .. } => Defect::Purpose,
            UnsupportedSignatureAlgorithmContext { .. } | UnsupportedSignatureAlgorithmForPublicKeyContext { .. } => {
                Defect::Algorithm
            }
            NotValidForNameContext { expected, presented } if presented.is_empty() => {
                Defect::NoAltName(Some(expected.clone()))
            }
            NotValidForNameContext { expected, presented } => {
                let names = presented.iter().take(MAX_LISTED).map(|name| bare(name).into()).collect();
                Defect::OtherHost { expected: expected.clone(), names }
            }
            // rustls has no variants for these errors of webpki.
            Other(reason) if reason.0.to_string() == "UnsupportedCertVersion" => Defect::Version1,
            Other(reason) if reason.0.to_string() == "CaUsedAsEndEntity" => Defect::Authority,
            other => Defect::Other(other.clone()),
        }
    }
}

/// Takes the host out of `DnsName("host")` or `IpAddress(host)`.
fn bare(name: &str) -> &str {
    name.split_once('(').map_or(name, |(_, host)| host.trim_matches(['"', ')']))
}
