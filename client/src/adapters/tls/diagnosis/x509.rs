//! Reads the fields of certificates and keys that rustls does not expose.

use pkcs8::{ObjectIdentifier, PrivateKeyInfo};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use x509_cert::certificate::{CertificateInner, Raw, TbsCertificateInner};
use x509_cert::der::Decode;

/// Larger certificates are verified, but not read here. Parsing a name takes quadratic time, and any peer can send one.
const MAX_CERTIFICATE_LEN: usize = 8 << 10;

pub type CertificateFields = TbsCertificateInner<Raw>;

/// Parses a certificate. Like the verifier, it accepts serial numbers of any length.
pub fn certificate_fields(certificate: &CertificateDer<'_>) -> Option<CertificateFields> {
    if certificate.len() > MAX_CERTIFICATE_LEN {
        return None;
    }
    Some(CertificateInner::from_der(certificate).ok()?.tbs_certificate)
}

/// Whether a key is for ECDSA.
pub fn is_ec(key: &PrivateKeyDer<'_>) -> bool {
    const EC_PUBLIC_KEY: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.10045.2.1");
    matches!(key, PrivateKeyDer::Sec1(_))
        || PrivateKeyInfo::from_der(key.secret_der()).is_ok_and(|key| key.algorithm.oid == EC_PUBLIC_KEY)
}
