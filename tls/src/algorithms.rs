//! RustCrypto's signature algorithms, in the form that rustls-webpki calls.

use core::fmt;
use embedded_tls::SignatureScheme;
use rustls_pki_types::{AlgorithmIdentifier, InvalidSignature, SignatureVerificationAlgorithm, alg_id};
use sha2::{Digest, Sha256};
#[cfg(any(feature = "p384", feature = "rsa"))]
use sha2::{Sha384, Sha512};

/// The algorithms with which a CA may sign certificates.
pub(crate) const FOR_CERTIFICATES: &[&dyn SignatureVerificationAlgorithm] = &[
    &P256_SHA256,
    // SHA-384 and SHA-512 would cost flash that a chain of P-256 keys rarely needs.
    #[cfg(any(feature = "p384", feature = "rsa"))]
    &Algorithm { key: alg_id::ECDSA_P256, signature: alg_id::ECDSA_SHA384, verify: verify_p256::<Sha384> },
    #[cfg(any(feature = "p384", feature = "rsa"))]
    &Algorithm { key: alg_id::ECDSA_P256, signature: alg_id::ECDSA_SHA512, verify: verify_p256::<Sha512> },
    #[cfg(feature = "p384")]
    &P384_SHA384,
    #[cfg(feature = "p384")]
    &Algorithm { key: alg_id::ECDSA_P384, signature: alg_id::ECDSA_SHA256, verify: verify_p384::<Sha256> },
    #[cfg(feature = "p384")]
    &Algorithm { key: alg_id::ECDSA_P384, signature: alg_id::ECDSA_SHA512, verify: verify_p384::<Sha512> },
    #[cfg(feature = "rsa")]
    &rsa_algorithm(alg_id::RSA_PKCS1_SHA256, verify_rsa_pkcs1::<Sha256>),
    #[cfg(feature = "rsa")]
    &rsa_algorithm(alg_id::RSA_PKCS1_SHA384, verify_rsa_pkcs1::<Sha384>),
    #[cfg(feature = "rsa")]
    &rsa_algorithm(alg_id::RSA_PKCS1_SHA512, verify_rsa_pkcs1::<Sha512>),
    #[cfg(feature = "rsa")]
    &RSA_PSS_SHA256,
    #[cfg(feature = "rsa")]
    &RSA_PSS_SHA384,
    #[cfg(feature = "rsa")]
    &RSA_PSS_SHA512,
];

/// The algorithm with which a server has signed the handshake. TLS 1.3 does not allow PKCS #1 v1.5 here.
pub(crate) fn for_handshake(scheme: SignatureScheme) -> Option<&'static dyn SignatureVerificationAlgorithm> {
    match scheme {
        SignatureScheme::EcdsaSecp256r1Sha256 => Some(&P256_SHA256),
        #[cfg(feature = "p384")]
        SignatureScheme::EcdsaSecp384r1Sha384 => Some(&P384_SHA384),
        #[cfg(feature = "rsa")]
        SignatureScheme::RsaPssRsaeSha256 => Some(&RSA_PSS_SHA256),
        #[cfg(feature = "rsa")]
        SignatureScheme::RsaPssRsaeSha384 => Some(&RSA_PSS_SHA384),
        #[cfg(feature = "rsa")]
        SignatureScheme::RsaPssRsaeSha512 => Some(&RSA_PSS_SHA512),
        _ => None,
    }
}

const P256_SHA256: Algorithm =
    Algorithm { key: alg_id::ECDSA_P256, signature: alg_id::ECDSA_SHA256, verify: verify_p256::<Sha256> };
#[cfg(feature = "p384")]
const P384_SHA384: Algorithm =
    Algorithm { key: alg_id::ECDSA_P384, signature: alg_id::ECDSA_SHA384, verify: verify_p384::<Sha384> };
#[cfg(feature = "rsa")]
const RSA_PSS_SHA256: Algorithm = rsa_algorithm(alg_id::RSA_PSS_SHA256, verify_rsa_pss::<Sha256>);
#[cfg(feature = "rsa")]
const RSA_PSS_SHA384: Algorithm = rsa_algorithm(alg_id::RSA_PSS_SHA384, verify_rsa_pss::<Sha384>);
#[cfg(feature = "rsa")]
const RSA_PSS_SHA512: Algorithm = rsa_algorithm(alg_id::RSA_PSS_SHA512, verify_rsa_pss::<Sha512>);

/// Returns `Some` if the signature is valid.
type Verify = fn(key: &[u8], message: &[u8], signature: &[u8]) -> Option<()>;

struct Algorithm {
    key: AlgorithmIdentifier,
    signature: AlgorithmIdentifier,
    verify: Verify,
}

impl SignatureVerificationAlgorithm for Algorithm {
    fn public_key_alg_id(&self) -> AlgorithmIdentifier {
        self.key
    }

    fn signature_alg_id(&self) -> AlgorithmIdentifier {
        self.signature
    }

    fn verify_signature(&self, key: &[u8], message: &[u8], signature: &[u8]) -> Result<(), InvalidSignature> {
        (self.verify)(key, message, signature).ok_or(InvalidSignature)
    }
}

impl fmt::Debug for Algorithm {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Algorithm")
    }
}

fn verify_p256<D: Digest>(key: &[u8], message: &[u8], signature: &[u8]) -> Option<()> {
    use p256::ecdsa::{Signature, VerifyingKey, signature::hazmat::PrehashVerifier};
    let key = VerifyingKey::from_sec1_bytes(key).ok()?;
    let signature = Signature::from_der(signature).ok()?;
    key.verify_prehash(&D::digest(message), &signature).ok()
}

#[cfg(feature = "p384")]
fn verify_p384<D: Digest>(key: &[u8], message: &[u8], signature: &[u8]) -> Option<()> {
    use p384::ecdsa::{Signature, VerifyingKey, signature::hazmat::PrehashVerifier};
    let key = VerifyingKey::from_sec1_bytes(key).ok()?;
    let signature = Signature::from_der(signature).ok()?;
    key.verify_prehash(&D::digest(message), &signature).ok()
}

#[cfg(feature = "rsa")]
const fn rsa_algorithm(signature: AlgorithmIdentifier, verify: Verify) -> Algorithm {
    Algorithm { key: alg_id::RSA_ENCRYPTION, signature, verify }
}

#[cfg(feature = "rsa")]
fn verify_rsa_pkcs1<D: Digest + rsa::pkcs8::AssociatedOid>(key: &[u8], message: &[u8], signature: &[u8]) -> Option<()> {
    parse_rsa_key(key, signature)?.verify(rsa::Pkcs1v15Sign::new::<D>(), &D::digest(message), signature).ok()
}

#[cfg(feature = "rsa")]
fn verify_rsa_pss<D>(key: &[u8], message: &[u8], signature: &[u8]) -> Option<()>
where
    D: Digest + sha2::digest::DynDigest + Send + Sync + 'static,
{
    parse_rsa_key(key, signature)?.verify(rsa::Pss::new::<D>(), &D::digest(message), signature).ok()
}

/// Refuses weak keys. It checks all lengths before anything is allocated, so that a peer cannot exhaust a small heap.
#[cfg(feature = "rsa")]
fn parse_rsa_key(der: &[u8], signature: &[u8]) -> Option<rsa::RsaPublicKey> {
    use rsa::BigUint;
    const MIN_BITS: usize = 2048;
    const MAX_BITS: usize = 4096;

    let key = rsa::pkcs1::RsaPublicKey::try_from(der).ok()?;
    let modulus = key.modulus.as_bytes();
    let exponent = key.public_exponent.as_bytes();
    if modulus.len() > MAX_BITS / 8 || exponent.len() > size_of::<u64>() || signature.len() != modulus.len() {
        return None;
    }
    let modulus = BigUint::from_bytes_be(modulus);
    if modulus.bits() < MIN_BITS {
        return None;
    }
    rsa::RsaPublicKey::new(modulus, BigUint::from_bytes_be(exponent)).ok()
}
