//! What a certificate is made from. RSA keys take too long to generate, so `keys/` has some.

use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair, SignatureAlgorithm,
    date_time_ymd,
};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

const RSA_2048: [&[u8]; 4] = [
    include_bytes!("../keys/rsa-2048-1.der"),
    include_bytes!("../keys/rsa-2048-2.der"),
    include_bytes!("../keys/rsa-2048-3.der"),
    include_bytes!("../keys/rsa-2048-4.der"),
];

#[derive(Clone, Copy, Debug)]
pub enum Key {
    P256,
    P384,
    Ed25519,
    Rsa2048(usize),
    Rsa4096,
}

/// A subject with its key.
pub struct Entity {
    pub params: CertificateParams,
    pub key: KeyPair,
}

impl Entity {
    pub fn leaf(key: Key, names: &[&str]) -> Self {
        let mut leaf = Entity::new("broker", key, names);
        leaf.params.extended_key_usages =
            vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        leaf
    }

    pub fn ca(name: &str, key: Key) -> Self {
        let mut ca = Entity::new(name, key, &[]);
        ca.params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        ca
    }

    /// `name` is the common name, and `names` are the subjectAltNames.
    pub fn new(name: &str, key: Key, names: &[&str]) -> Self {
        let mut params = CertificateParams::new(names.iter().map(|name| name.to_string()).collect::<Vec<_>>()).unwrap();
        params.distinguished_name.push(DnType::CommonName, name);
        params.not_before = date_time_ymd(2020, 1, 1);
        params.not_after = date_time_ymd(2120, 1, 1);
        let rsa = |der: &[u8]| KeyPair::try_from(der);
        let key = match key {
            Key::P256 => KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256),
            Key::P384 => KeyPair::generate_for(&rcgen::PKCS_ECDSA_P384_SHA384),
            Key::Ed25519 => KeyPair::generate_for(&rcgen::PKCS_ED25519),
            Key::Rsa2048(index) => rsa(RSA_2048[index]),
            Key::Rsa4096 => rsa(include_bytes!("../keys/rsa-4096.der")),
        };
        Entity { params, key: key.unwrap() }
    }

    /// Makes an RSA key sign with another hash.
    pub fn signing_with(mut self, algorithm: &'static SignatureAlgorithm) -> Self {
        self.key = KeyPair::from_der_and_sign_algo(&self.private_key(), algorithm).unwrap();
        self
    }

    pub fn expire(&mut self) {
        self.params.not_after = date_time_ymd(2021, 1, 1);
    }

    pub fn issued_by(&self, issuer: &Entity) -> CertificateDer<'static> {
        self.params.signed_by(&self.key, &issuer.as_issuer()).unwrap().into()
    }

    pub fn self_signed(&self) -> CertificateDer<'static> {
        self.params.self_signed(&self.key).unwrap().into()
    }

    pub(crate) fn as_issuer(&self) -> Issuer<'_, &KeyPair> {
        Issuer::from_params(&self.params, &self.key)
    }

    pub fn private_key(&self) -> PrivateKeyDer<'static> {
        PrivateKeyDer::Pkcs8(self.key.serialize_der().into())
    }
}
