//! What embedded-tls asks for during a handshake: random numbers, the verifier and the client's identity.

use crate::cipher::CipherSuite;
use crate::config::ClientIdentity;
use crate::error::ClientAuth;
use crate::verifier::Verifier;
use embedded_tls::{Certificate, CryptoProvider, SignatureScheme, TlsError, TlsVerifier};
use p256::ecdsa::DerSignature;
use p256::ecdsa::signature::{self, Signer, SignerMut};
use rand_core::{CryptoRng, CryptoRngCore, RngCore, impls};

pub(crate) struct Provider<'a> {
    random: &'a mut dyn FnMut(&mut [u8]),
    verifier: Verifier<'a>,
    identity: Option<ClientIdentity<'a>>,
    client_auth: ClientAuth,
}

impl<'a> Provider<'a> {
    pub fn new(
        random: &'a mut dyn FnMut(&mut [u8]),
        verifier: Verifier<'a>,
        identity: Option<ClientIdentity<'a>>,
    ) -> Self {
        Provider { random, verifier, identity, client_auth: ClientAuth::Settled }
    }

    pub fn client_auth(&self) -> ClientAuth {
        self.client_auth
    }

    pub fn into_verifier(self) -> Verifier<'a> {
        self.verifier
    }
}

impl CryptoProvider for Provider<'_> {
    type CipherSuite = CipherSuite;
    type Signature = DerSignature;

    fn rng(&mut self) -> impl CryptoRngCore {
        ClosureRng(&mut *self.random)
    }

    fn verifier(&mut self) -> Result<&mut impl TlsVerifier<CipherSuite>, TlsError> {
        Ok(&mut self.verifier)
    }

    fn client_cert(&mut self) -> Option<Certificate<impl AsRef<[u8]>>> {
        // A server that has skipped its own authentication must not learn who the client is.
        if !self.verifier.is_authenticated() {
            return None;
        }
        self.client_auth = ClientAuth::AwaitingVerdict;
        Some(Certificate::X509(self.identity?.certificate))
    }

    fn signer(&mut self) -> Result<(impl SignerMut<DerSignature>, SignatureScheme), TlsError> {
        let identity = self.identity.ok_or(TlsError::InvalidPrivateKey)?;
        Ok((identity, SignatureScheme::EcdsaSecp256r1Sha256))
    }
}

impl Signer<DerSignature> for ClientIdentity<'_> {
    fn try_sign(&self, message: &[u8]) -> Result<DerSignature, signature::Error> {
        self.signer.try_sign(message)
    }
}

/// The application's `random` closure, behind the traits that embedded-tls needs.
struct ClosureRng<'a>(&'a mut dyn FnMut(&mut [u8]));

impl CryptoRng for ClosureRng<'_> {}

impl RngCore for ClosureRng<'_> {
    fn next_u32(&mut self) -> u32 {
        impls::next_u32_via_fill(self)
    }

    fn next_u64(&mut self) -> u64 {
        impls::next_u64_via_fill(self)
    }

    fn fill_bytes(&mut self, bytes: &mut [u8]) {
        self.0(bytes);
    }

    fn try_fill_bytes(&mut self, bytes: &mut [u8]) -> Result<(), rand_core::Error> {
        self.fill_bytes(bytes);
        Ok(())
    }
}
