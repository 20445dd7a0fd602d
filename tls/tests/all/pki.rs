//! Generates certificate chains with the shapes of real ones.

use rustls::pki_types::CertificateDer;
use test_certificates::{Entity, Key};

pub const HOST: &str = "b1.kafka.example.com";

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
