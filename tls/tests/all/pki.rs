//! Generates certificate chains with the shapes of real ones. RSA keys take too long to generate, so `keys/` has some.

use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair, SignatureAlgorithm,
    date_time_ymd,
};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

pub const HOST: &str = "b1.kafka.example.com";

const RSA_2048: [&[u8]; 4] = [
    include_bytes!("keys/rsa-2048-1.der"),
    include_bytes!("keys/rsa-2048-2.der"),
    include_bytes!("keys/rsa-2048-3.der"),
    include_bytes!("keys/rsa-2048-4.der"),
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

    fn new(name: &str, key: Key, names: &[&str]) -> Self {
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
            Key::Rsa4096 => rsa(include_bytes!("keys/rsa-4096.der")),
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
        self.params.signed_by(&self.key, &Issuer::from_params(&issuer.params, &issuer.key)).unwrap().into()
    }

    pub fn self_signed(&self) -> CertificateDer<'static> {
        self.params.self_signed(&self.key).unwrap().into()
    }

    pub fn private_key(&self) -> PrivateKeyDer<'static> {
        PrivateKeyDer::Pkcs8(self.key.serialize_der().into())
    }
}

/// A broker and the CAs above it. Each is issued by the next, and the broker sends all but the last.
pub struct Pki {
    pub entities: Vec<Entity>,
    /// The entity that the client trusts.
    pub trusted: usize,
}

impl Pki {
    pub fn private_ca() -> Self {
        Pki::new(Key::P256, vec![Entity::ca("Issuing CA", Key::P256), Entity::ca("Root CA", Key::P256)])
    }

    /// The shapes that hosted clusters have, by name.
    pub fn shapes() -> Vec<(&'static str, Pki)> {
        let x1 = || Entity::ca("Root X1", Key::Rsa4096);
        let amazon = |trusted| {
            let cas = vec![
                Entity::ca("RSA 2048 M02", Key::Rsa2048(1)),
                Entity::ca("Root CA 1", Key::Rsa2048(2)),
                Entity::ca("Services Root G2", Key::Rsa2048(3)),
                Entity::ca("Class 2 Root", Key::Rsa4096),
            ];
            Pki { trusted, ..Pki::new(Key::Rsa2048(0), cas) }
        };
        vec![
            ("a private CA", Pki::private_ca()),
            ("Let's Encrypt, RSA", Pki::new(Key::Rsa2048(0), vec![Entity::ca("R10", Key::Rsa2048(1)), x1()])),
            ("Let's Encrypt, ECDSA", Pki::new(Key::P256, vec![Entity::ca("E5", Key::P384), x1()])),
            (
                "Let's Encrypt, only ECDSA",
                Pki::new(Key::P384, vec![Entity::ca("E5", Key::P384), Entity::ca("Root X2", Key::P384)]),
            ),
            ("Amazon, trusting the root that is sent cross-signed", amazon(2)),
            ("Amazon, trusting the cross-signer", amazon(3)),
        ]
    }

    /// Trusts the last of the CAs.
    pub fn new(key: Key, mut entities: Vec<Entity>) -> Self {
        entities.insert(0, Entity::leaf(key, &[HOST]));
        Pki { trusted: entities.len() - 1, entities }
    }

    pub fn leaf(&self) -> &Entity {
        &self.entities[0]
    }

    pub fn chain(&self) -> Vec<CertificateDer<'static>> {
        self.entities.windows(2).map(|pair| pair[0].issued_by(&pair[1])).collect()
    }

    pub fn root(&self) -> CertificateDer<'static> {
        self.entities[self.trusted].self_signed()
    }
}
