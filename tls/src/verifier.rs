//! Follows the server's authentication: its certificate, and then its signature of the handshake.

use crate::algorithms;
use crate::chain::{MAX_CHAIN_LEN, Requirements};
use crate::cipher::CipherSuite;
use crate::transcript::TranscriptHash;
use embedded_tls::{CertificateEntryRef, CertificateRef, CertificateVerifyRef, TlsError, TlsVerifier};
use heapless::Vec;
use kafka_view_client::NetworkError;
use rustls_pki_types::{CertificateDer, SubjectPublicKeyInfoDer};
use sha2::Digest;
use webpki::RawPublicKeyEntity;

/// The length of an RSA key of 4,096 bits in a certificate, with room for a long exponent.
const MAX_KEY_LEN: usize = 560;

pub(crate) struct Verifier<'a> {
    requirements: Requirements<'a>,
    state: Authentication,
}

#[allow(clippy::large_enum_variant, reason = "there is no heap")]
enum Authentication {
    AwaitingCertificate,
    /// The certificate is valid. The next record overwrites it, so this has a copy of its key.
    AwaitingSignature {
        key: Vec<u8, MAX_KEY_LEN>,
        transcript_hash: [u8; 32],
    },
    Authenticated,
    Failed(NetworkError),
}

impl<'a> Verifier<'a> {
    pub fn new(requirements: Requirements<'a>) -> Self {
        Verifier { requirements, state: Authentication::AwaitingCertificate }
    }

    /// Call this after the handshake, because embedded-tls does not notice if a server omits its certificate or its signature.
    pub fn is_authenticated(&self) -> bool {
        matches!(self.state, Authentication::Authenticated)
    }

    /// Why the verifier has ended the handshake, if it has.
    pub fn failure(&self) -> Option<NetworkError> {
        match self.state {
            Authentication::Failed(cause) => Some(cause),
            _ => None,
        }
    }

    fn on_certificate(
        &self,
        transcript: &TranscriptHash,
        message: &CertificateRef<'_>,
    ) -> Result<Authentication, NetworkError> {
        let Authentication::AwaitingCertificate = self.state else { return Err(NetworkError::TlsUnauthenticated) };
        let mut chain: Vec<CertificateDer<'_>, MAX_CHAIN_LEN> = Vec::new();
        for entry in &message.entries {
            let CertificateEntryRef::X509(der) = entry else { return Err(NetworkError::TlsInvalidCertificate) };
            chain.push(CertificateDer::from(*der)).map_err(|_| NetworkError::TlsInvalidCertificate)?;
        }
        let (leaf, intermediates) = chain.split_first().ok_or(NetworkError::TlsUnauthenticated)?;
        self.requirements.check(leaf, intermediates)?;
        let key = copy_public_key(leaf).ok_or(NetworkError::TlsAlgorithm)?;
        Ok(Authentication::AwaitingSignature { key, transcript_hash: transcript.clone().finalize().into() })
    }

    fn on_signature(&self, message: &CertificateVerifyRef<'_>) -> Result<Authentication, NetworkError> {
        let Authentication::AwaitingSignature { key, transcript_hash } = &self.state else {
            return Err(NetworkError::TlsUnauthenticated);
        };
        let algorithm = algorithms::for_handshake(message.signature_scheme).ok_or(NetworkError::TlsAlgorithm)?;
        let key = SubjectPublicKeyInfoDer::from(key.as_slice());
        let key = RawPublicKeyEntity::try_from(&key).map_err(|_| NetworkError::TlsInvalidCertificate)?;
        key.verify_signature(algorithm, &signed_content(transcript_hash), message.signature)
            .map_err(|_| NetworkError::TlsUnauthenticated)?;
        Ok(Authentication::Authenticated)
    }

    fn advance(&mut self, next: Result<Authentication, NetworkError>) -> Result<(), TlsError> {
        self.state = next.unwrap_or_else(Authentication::Failed);
        if self.failure().is_some() { Err(TlsError::InvalidCertificate) } else { Ok(()) }
    }
}

impl TlsVerifier<CipherSuite> for Verifier<'_> {
    /// embedded-tls passes only the name for SNI, which an IP address lacks. The requirements have either.
    fn set_hostname_verification(&mut self, _host: &str) -> Result<(), TlsError> {
        Ok(())
    }

    fn verify_certificate(&mut self, transcript: &TranscriptHash, message: CertificateRef<'_>) -> Result<(), TlsError> {
        self.advance(self.on_certificate(transcript, &message))
    }

    fn verify_signature(&mut self, message: CertificateVerifyRef<'_>) -> Result<(), TlsError> {
        self.advance(self.on_signature(&message))
    }
}

/// Copies a certificate's SubjectPublicKeyInfo. Without a heap, rustls-webpki reveals only its content, so this adds the header.
fn copy_public_key(certificate: &CertificateDer<'_>) -> Option<Vec<u8, MAX_KEY_LEN>> {
    use p256::pkcs8::der::{Encode, Tag, asn1::AnyRef};
    let content = webpki::anchor_from_trusted_cert(certificate).ok()?.subject_public_key_info;
    let mut buffer = [0; MAX_KEY_LEN];
    let key = AnyRef::new(Tag::Sequence, &content).ok()?.encode_to_slice(&mut buffer).ok()?;
    Vec::from_slice(key).ok()
}

/// What the server signs, according to section 4.4.3 of RFC 8446.
fn signed_content(transcript_hash: &[u8; 32]) -> [u8; 130] {
    let mut content = [b' '; 130];
    content[64..98].copy_from_slice(b"TLS 1.3, server CertificateVerify\0");
    content[98..].copy_from_slice(transcript_hash);
    content
}
