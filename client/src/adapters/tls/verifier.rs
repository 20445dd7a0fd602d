//! Verifies a broker's certificate: by its chain to a trusted CA, or as a self-signed certificate that is itself trusted.
//!
//! webpki refuses the self-signed certificates that tools make by default. OpenSSL's have the constraint CA:TRUE, and neither
//! OpenSSL's nor keytool's have a subjectAltName. A certificate that equals a trusted one byte for byte needs no chain, so only its
//! dates, its purpose and its name are left to check. As with any certificate, the handshake proves that the broker has the key.

use super::diagnosis::{CertificateFields, Defect, certificate_fields};
use super::trust::{ChainVerifier, TrustedCertificates};
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{VerifierBuilderError, WebPkiServerVerifier, verify_server_name};
use rustls::crypto::CryptoProvider;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, DigitallySignedStruct, Error, SignatureScheme};
use std::string::ToString;
use std::sync::Arc;
use std::vec::Vec;
use x509_cert::Version;
use x509_cert::der::oid::db::rfc4519::COMMON_NAME;
use x509_cert::der::oid::db::rfc5280::ID_KP_SERVER_AUTH;
use x509_cert::ext::pkix::{ExtendedKeyUsage, SubjectAltName};

#[derive(Debug)]
pub struct BrokerVerifier {
    chains: ChainVerifier<WebPkiServerVerifier>,
}

impl BrokerVerifier {
    pub fn new(trusted: TrustedCertificates, provider: Arc<CryptoProvider>) -> Result<Self, VerifierBuilderError> {
        let build = |roots| WebPkiServerVerifier::builder_with_provider(roots, Arc::clone(&provider)).build();
        Ok(BrokerVerifier { chains: ChainVerifier::new(&trusted, build)? })
    }
}

impl ServerCertVerifier for BrokerVerifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        host: &ServerName<'_>,
        ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let verify = |webpki: &WebPkiServerVerifier, intermediates: &[CertificateDer<'_>]| {
            webpki.verify_server_cert(certificate, intermediates, host, ocsp_response, now)
        };
        let reason = match self.chains.verify(certificate, intermediates, verify) {
            Err(Error::InvalidCertificate(reason)) => reason,
            result => return result,
        };
        let Some(fields) = certificate_fields(certificate).filter(|fields| fields.issuer == fields.subject) else {
            return match Defect::from(&reason) {
                Defect::Authority => Err(Defect::IssuedAuthority.into_error()),
                _ => Err(reason.into()),
            };
        };
        if self.chains.is_trusted(certificate) {
            verify_self_signed(certificate, &fields, host, now)?;
            return Ok(ServerCertVerified::assertion());
        }
        match Defect::from(&reason) {
            // CA:TRUE would be no obstacle if the certificate were trusted.
            Defect::Authority => Err(CertificateError::UnknownIssuer.into()),
            _ => Err(reason.into()),
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.chains
            .for_handshake()
            .verify_tls12_signature(message, certificate, signature)
            .map_err(blame_handshake_signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.chains
            .for_handshake()
            .verify_tls13_signature(message, certificate, signature)
            .map_err(blame_handshake_signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.chains.for_handshake().supported_verify_schemes()
    }
}

/// Checks a self-signed certificate that is among the trusted ones.
fn verify_self_signed(
    certificate: &CertificateDer<'_>,
    fields: &CertificateFields,
    host: &ServerName<'_>,
    now: UnixTime,
) -> Result<(), Error> {
    // rustls could not verify the handshake's signature.
    if fields.version != Version::V3 {
        return Err(self_signed_error(Defect::Version1));
    }
    // This also refuses unknown critical extensions.
    let parsed = ParsedCertificate::try_from(certificate)?;
    verify_dates(fields, now)?;
    verify_purpose(fields)?;
    match fields.get::<SubjectAltName>() {
        Ok(None) => verify_common_name(fields, host),
        _ => verify_server_name(&parsed, host),
    }
}

fn verify_dates(fields: &CertificateFields, now: UnixTime) -> Result<(), Error> {
    if now.as_secs() < fields.validity.not_before.to_unix_duration().as_secs() {
        return Err(CertificateError::NotValidYet.into());
    }
    if now.as_secs() > fields.validity.not_after.to_unix_duration().as_secs() {
        return Err(CertificateError::Expired.into());
    }
    Ok(())
}

fn verify_purpose(fields: &CertificateFields) -> Result<(), Error> {
    match fields.get::<ExtendedKeyUsage>() {
        Ok(None) => Ok(()),
        Ok(Some((_, purposes))) if purposes.0.contains(&ID_KP_SERVER_AUTH) => Ok(()),
        Ok(Some(_)) => Err(self_signed_error(Defect::Purpose)),
        Err(_) => Err(CertificateError::BadEncoding.into()),
    }
}

/// Checks that a common name of the subject is the host. Wildcards do not match.
fn verify_common_name(fields: &CertificateFields, host: &ServerName<'_>) -> Result<(), Error> {
    let name = host.to_str();
    let name = name.strip_suffix('.').unwrap_or(&name);
    let attributes = fields.subject.0.iter().flat_map(|part| part.0.iter());
    let mut common_names = attributes.filter(|attribute| attribute.oid == COMMON_NAME);
    if common_names.any(|common_name| common_name.value.value().eq_ignore_ascii_case(name.as_bytes())) {
        return Ok(());
    }
    Err(self_signed_error(Defect::OtherCommonName { expected: host.to_owned(), subject: fields.subject.to_string() }))
}

fn self_signed_error(defect: Defect) -> Error {
    Defect::SelfSigned(defect.into()).into_error()
}

/// rustls has one error for a bad signature on a certificate and in a handshake, but their causes differ.
fn blame_handshake_signature(error: Error) -> Error {
    match error {
        Error::InvalidCertificate(CertificateError::BadSignature) => Defect::HandshakeSignature.into_error(),
        other => other,
    }
}
