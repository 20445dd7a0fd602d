//! What is wrong with a certificate, in an operator's terms.

use core::fmt;
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, Error, OtherError, RootCertStore};
use std::boxed::Box;
use std::format;
use std::string::{String, ToString};
use std::sync::Arc;
use std::vec::Vec;

/// The maximum number of a certificate's names in a message.
const MAX_LISTED_NAMES: usize = 8;

/// Why a certificate is refused.
#[derive(Clone, Debug)]
pub enum Defect {
    Version1,
    /// Holds the name that was looked for, if any.
    NoAltName(Option<ServerName<'static>>),
    OtherHost {
        expected: ServerName<'static>,
        names: Vec<String>,
    },
    /// The certificate has no subjectAltName, and its common name is not this host.
    OtherCommonName {
        expected: ServerName<'static>,
        subject: String,
    },
    /// The certificate has CA:TRUE, and may be self-signed.
    Authority,
    /// The certificate has CA:TRUE, and is known to come from another CA.
    IssuedAuthority,
    UnknownIssuer,
    /// The chain ends at a trusted certificate that may not issue others.
    IssuerIsNoAuthority,
    /// The chain needs an intermediate certificate whose key usage forbids issuing others.
    IntermediateIsNoAuthority,
    Signature,
    /// The peer's signature in the handshake does not match the certificate's public key.
    HandshakeSignature,
    Algorithm,
    Purpose,
    Expired,
    NotValidYet,
    Damaged,
    /// A defect of a self-signed certificate, which no CA can reissue.
    SelfSigned(Box<Defect>),
    Other(CertificateError),
}

impl Defect {
    /// What peers are likely to hold against one of this program's own certificates.
    pub fn of_own(certificate: &CertificateDer<'_>, is_server: bool) -> Option<Self> {
        let defect = |result| match result {
            Err(Error::InvalidCertificate(reason)) => Some(Defect::from(&reason)),
            _ => None,
        };
        let certificate = ParsedCertificate::try_from(certificate).ok()?;
        // Both checks fail. Their errors tell the validity and the names.
        let chain =
            verify_server_cert_signed_by_trust_anchor(&certificate, &RootCertStore::empty(), &[], UnixTime::now(), &[]);
        let name = verify_server_name(&certificate, &"invalid".try_into().ok()?);
        match (defect(chain), defect(name)) {
            (defect @ Some(Defect::Expired | Defect::NotValidYet), _) => defect,
            (_, Some(Defect::NoAltName(_))) if is_server => Some(Defect::NoAltName(None)),
            _ => None,
        }
    }

    /// Continues a sentence that starts with "the certificate". `program` names the reader's side, as in "the client".
    pub fn describe(&self, program: &str) -> String {
        match self {
            Defect::Version1 => format!("is X.509 version 1, but {program} needs version 3"),
            Defect::NoAltName(_) => "has no subjectAltName, and current TLS libraries ignore the common name".into(),
            Defect::OtherHost { expected, names } => {
                let names = names.join(", ");
                format!("is for another host: its subjectAltName has {names}, but not {}", expected.to_str())
            }
            Defect::OtherCommonName { expected, subject } => {
                let host = expected.to_str();
                format!("is for another host: it has no subjectAltName, and its subject \"{subject}\" lacks CN={host}")
            }
            Defect::Authority | Defect::IssuedAuthority => {
                "is only good for an authority, because it has the basic constraint CA:TRUE instead of CA:FALSE".into()
            }
            Defect::UnknownIssuer => {
                "is signed by an unknown authority, or comes without its intermediate certificates".into()
            }
            Defect::IssuerIsNoAuthority => "is signed by a trusted certificate that is not a CA, and so matches only itself: \
                                            reissue the signer's certificate with CA:TRUE and the key usage keyCertSign, \
                                            or if this one is self-signed, trust it instead"
                .into(),
            Defect::IntermediateIsNoAuthority => "depends on an intermediate certificate that may not sign others: \
                                                  reissue that one with the key usage keyCertSign"
                .into(),
            Defect::Signature => "has a signature that does not verify: another authority of the same name signed it, \
                                  or an RSA key has fewer than 2048 bits"
                .into(),
            Defect::HandshakeSignature => {
                "does not belong to the key that signed the handshake, or has an RSA key of fewer than 2048 bits".into()
            }
            Defect::Algorithm => "is signed with an unsupported algorithm, such as SHA-1, DSA or ECDSA P-521".into(),
            Defect::Purpose => {
                "has an extendedKeyUsage without serverAuth for a server, or without clientAuth for a client".into()
            }
            Defect::Expired => "has expired: renew it, or correct this machine's clock".into(),
            Defect::NotValidYet => "is not valid yet: correct this machine's clock".into(),
            Defect::Damaged => "is damaged: it is not valid X.509".into(),
            Defect::SelfSigned(defect) => defect.describe(program),
            Defect::Other(error) => format!("is not valid: {error}"),
        }
    }

    /// Wraps the defect in the error that a verifier returns. `Defect::from` unwraps it.
    pub(crate) fn into_error(self) -> Error {
        CertificateError::Other(OtherError(Arc::new(DefectError(self)))).into()
    }
}

impl From<&CertificateError> for Defect {
    fn from(error: &CertificateError) -> Self {
        use CertificateError::*;
        match error {
            UnknownIssuer => Defect::UnknownIssuer,
            BadSignature => Defect::Signature,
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
                let names = presented.iter().take(MAX_LISTED_NAMES).map(|name| bare_host(name).into()).collect();
                Defect::OtherHost { expected: expected.clone(), names }
            }
            // rustls has no variants for these errors of webpki.
            Other(reason) if reason.0.to_string() == "UnsupportedCertVersion" => Defect::Version1,
            Other(reason) if reason.0.to_string() == "CaUsedAsEndEntity" => Defect::Authority,
            Other(reason) => match reason.0.downcast_ref() {
                Some(DefectError(defect)) => defect.clone(),
                None => Defect::Other(error.clone()),
            },
            _ => Defect::Other(error.clone()),
        }
    }
}

/// Carries a defect that the client's own verifier has found through rustls.
#[derive(Debug)]
struct DefectError(Defect);

impl fmt::Display for DefectError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the certificate {}", self.0.describe("the client"))
    }
}

impl core::error::Error for DefectError {}

/// Takes the host out of `DnsName("host")` or `IpAddress(host)`.
fn bare_host(name: &str) -> &str {
    name.split_once('(').map_or(name, |(_, host)| host.trim_matches(['"', ')']))
}
