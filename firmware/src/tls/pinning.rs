//! Accepts one certificate, with a P-256 key. Its names, dates and issuer do not matter.

use core::str::FromStr;
use embedded_tls::{
    Aes128GcmSha256, CertificateEntryRef, CertificateRef, CertificateVerifyRef, SignatureScheme, TlsError, TlsVerifier,
};
use hex::FromHexError;
use p256::ecdsa::{Signature, VerifyingKey, signature::DigestVerifier};
use sha2::{Digest, Sha256};

/// The DER that precedes an uncompressed P-256 key: the OID of the curve, and the header of a bit string.
const KEY_PREFIX: &[u8] = b"\x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07\x03\x42\x00";
const KEY_LEN: usize = 65;

/// The SHA-256 hash of a certificate in DER.
#[derive(Clone, Copy)]
pub struct Fingerprint(pub [u8; 32]);

impl FromStr for Fingerprint {
    type Err = FromHexError;

    fn from_str(text: &str) -> Result<Self, FromHexError> {
        let mut hash = [0; 32];
        hex::decode_to_slice(text, &mut hash).map(|()| Fingerprint(hash))
    }
}

/// How far the server has proved its identity.
pub enum Verifier {
    Expecting(Fingerprint),
    /// It has sent the certificate, and still has to sign `message`.
    Presented {
        key: VerifyingKey,
        message: Sha256,
    },
    Verified,
}

impl Verifier {
    /// Call this after the handshake: `embedded-tls` does not notice if a server omits its certificate or signature.
    pub fn finish(&self) -> Result<(), TlsError> {
        if matches!(self, Verifier::Verified) { Ok(()) } else { Err(TlsError::InvalidHandshake) }
    }
}

impl TlsVerifier<Aes128GcmSha256> for Verifier {
    fn set_hostname_verification(&mut self, _host: &str) -> Result<(), TlsError> {
        Ok(())
    }

    fn verify_certificate(&mut self, transcript: &Sha256, chain: CertificateRef) -> Result<(), TlsError> {
        let (Verifier::Expecting(pinned), Some(CertificateEntryRef::X509(der))) = (&self, chain.entries.first()) else {
            return Err(TlsError::InvalidHandshake);
        };
        if Sha256::digest(der)[..] != pinned.0 {
            return Err(TlsError::InvalidCertificate);
        }
        // These bytes are trusted, so a search can replace an X.509 parser.
        let key = der.windows(KEY_PREFIX.len() + KEY_LEN).find_map(|bytes| bytes.strip_prefix(KEY_PREFIX));
        let key =
            key.and_then(|key| VerifyingKey::from_sec1_bytes(key).ok()).ok_or(TlsError::InvalidSignatureScheme)?;
        // RFC 8446, section 4.4.3.
        let message = Sha256::new_with_prefix([b' '; 64])
            .chain_update(b"TLS 1.3, server CertificateVerify\0")
            .chain_update(transcript.clone().finalize());
        *self = Verifier::Presented { key, message };
        Ok(())
    }

    fn verify_signature(&mut self, proof: CertificateVerifyRef) -> Result<(), TlsError> {
        let Verifier::Presented { key, message } = self else { return Err(TlsError::InvalidHandshake) };
        if proof.signature_scheme != SignatureScheme::EcdsaSecp256r1Sha256 {
            return Err(TlsError::InvalidSignatureScheme);
        }
        Signature::from_der(proof.signature)
            .and_then(|signature| key.verify_digest(message.clone(), &signature))
            .map_err(|_| TlsError::InvalidSignature)?;
        *self = Verifier::Verified;
        Ok(())
    }
}
